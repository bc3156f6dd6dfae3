apiVersion: v1
kind: Service
metadata:
  name: {{ include "shortline.name" . }}
  labels: {{- include "shortline.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- if ne .Values.service.type "ClusterIP" }}
  externalTrafficPolicy: Local # keeps client addresses, which rate limits need
  {{- end }}
  selector: {{- include "shortline.selector" . | nindent 4 }}
  ports:
    - {name: http, port: {{ .Values.service.port }}, targetPort: http}
---
# Gives the pods DNS names, and lets Prometheus find each pod.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "shortline.name" . }}-nodes
  labels:
    {{- include "shortline.labels" . | nindent 4 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "shortline.selector" . | nindent 4 }}
  ports:
    - {name: admin, port: 8081, targetPort: admin}
{{- if .Values.voter.enabled }}
---
# Other regions reach the voter here. It cannot become ready until they do.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "shortline.name" . }}-peers
  labels: {{- include "shortline.labels" . | nindent 4 }}
  {{- with .Values.voter.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: LoadBalancer
  publishNotReadyAddresses: true
  selector: {{- include "shortline.selector" . | nindent 4 }}
  ports:
    - {name: control, port: 8090}
    - {name: gossip, port: 7946}
{{- end }}
