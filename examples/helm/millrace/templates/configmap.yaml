{{- include "millrace.check" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "millrace.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "millrace.labels" . | nindent 4 }}
data:
  server.properties: |
    {{- include "millrace.properties" . | trim | nindent 4 }}
  client.properties: |
    {{- include "millrace.clientProperties" . | trim | nindent 4 }}
