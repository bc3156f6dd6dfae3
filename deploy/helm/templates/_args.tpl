{{/* A node's command line, and the checks of its values. */}}
{{- define "shortline.args" -}}
{{- $database := or .Values.secrets.postgres .Values.existingSecret .Values.extraEnv }}
{{- if and (gt (int .Values.replicaCount) 1) (not $database) }}
{{- fail "replicaCount: several nodes need PostgreSQL; set secrets.postgres or existingSecret" }}
{{- end }}
{{- if and .Values.voter.enabled (ne (int .Values.replicaCount) 1) }}
{{- fail "voter.enabled: one node votes for its region; set replicaCount to 1, and install others as another release" }}
{{- end }}
{{- $default := dict "log-format" "json" }}
{{- if .Values.ingress.enabled }}
{{- $host := first .Values.ingress.hosts | required "ingress.hosts: name one, such as stores.example.org" }}
{{- $scheme := .Values.ingress.tls | empty | ternary "http" "https" }}
{{- $_ := set $default "advertise-url" (printf "%s://%s" $scheme $host) }}
{{- /* Otherwise all clients would share the rate limits of the ingress controller's address. */}}
{{- $private := list "10.0.0.0/8" "172.16.0.0/12" "192.168.0.0/16" "100.64.0.0/10" "fc00::/7" }}
{{- $_ := set $default "trust-proxy" $private }}
{{- end }}
{{- $fixed := dict "listen" ":8080" "admin-listen" ":8081" "data" "/var/lib/shortline" }}
{{- if .Values.voter.enabled }}
{{- $_ := set $fixed "control-listen" "$(POD_IP):8090" }}
{{- end }}
{{- if .Values.clusterTLS.existingSecret }}
{{- $_ := set $fixed "cluster-tls-ca" "/etc/shortline/tls/ca.crt" }}
{{- $_ := set $fixed "cluster-tls-cert" "/etc/shortline/tls/tls.crt" }}
{{- $_ := set $fixed "cluster-tls-key" "/etc/shortline/tls/tls.key" }}
{{- end }}
{{- $args := list "serve" }}
{{- range $name, $value := mergeOverwrite $default .Values.config $fixed }}
{{- $args = append $args (printf "--%s=%s" $name (include "shortline.setting" $value)) }}
{{- end }}
{{- toYaml $args }}
{{- end }}
