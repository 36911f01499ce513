{{- if .Values.networkPolicy.enabled -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "millrace.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "millrace.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "millrace.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "millrace.selector" . | nindent 14 }}
    {{- range $port := list "clients" "http" }}
    - ports: [{ port: {{ $port }} }]
      {{- with get $.Values.networkPolicy $port }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- end }}
    {{- with get .Values.settings "millrace.schema.registry.listener" }}
    - ports: [{ port: {{ splitList ":" . | last }} }]
      {{- with $.Values.networkPolicy.clients }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- end }}
    {{- if .Values.external.type }}
    - ports: [{ port: external }]
    {{- end }}
{{- end }}
