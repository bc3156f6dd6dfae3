{{- define "shortline.name" -}}
{{- if contains .Chart.Name .Release.Name }}{{ .Release.Name | trunc 52 | trimSuffix "-" }}
{{- else }}{{ printf "%s-%s" .Release.Name .Chart.Name | trunc 52 | trimSuffix "-" }}
{{- end }}
{{- end }}

{{- define "shortline.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "shortline.labels" -}}
{{ include "shortline.selector" . }}
app.kubernetes.io/version: {{ .Values.image.tag | trunc 63 | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version }}
{{- end }}

{{/* The secrets that are set, as variables. */}}
{{- define "shortline.secrets" -}}
{{- range $name, $value := .Values.secrets }}
{{- if $value }}
SHORTLINE_{{ $name | upper | replace "-" "_" }}: {{ include "shortline.setting" $value | quote }}
{{- end }}
{{- end }}
{{- end }}

{{/* Formats a setting for a flag: lists and maps with commas, numbers without an exponent. */}}
{{- define "shortline.setting" -}}
{{- if kindIs "map" . }}
{{- $pairs := list }}
{{- range $k, $v := . }}{{ $pairs = append $pairs (printf "%s=%s" $k (include "shortline.setting" $v)) }}{{ end }}
{{- join "," $pairs }}
{{- else if kindIs "slice" . }}{{ join "," . }}
{{- else if kindIs "string" . }}{{ . }}
{{- else }}{{ toJson . }}
{{- end }}
{{- end }}
