{{- if .Values.metrics.serviceMonitor.enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "millrace.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "millrace.labels" . | fromYaml | merge (deepCopy .Values.metrics.serviceMonitor.labels) | toYaml | nindent 4 }}
spec:
  # The alert rules expect a job named millrace.
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
      {{- include "millrace.selector" . | nindent 6 }}
      app.kubernetes.io/component: nodes
  endpoints:
    - port: http
      path: /metrics
      interval: {{ .Values.metrics.serviceMonitor.interval }}
      {{- with .Values.tls.secret }}
      scheme: https
      tlsConfig:
        serverName: {{ include "millrace.name" $ }}.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}
        {{- $ca := $.Values.tls.ca }}
        {{- if not $ca.system }}
        ca:
          {{ empty $ca.configMap | ternary "secret" "configMap" }}: { name: {{ or $ca.configMap $ca.secret . | quote }}, key: {{ $ca.key | quote }} }
        {{- end }}
      {{- end }}
      {{- with .Values.metrics.tokenSecret }}
      authorization:
        credentials: { name: {{ . | quote }}, key: token }
      {{- end }}
{{- end }}
