{{- $name := include "millrace.name" . }}
{{- $external := .Values.external }}
{{- if $external.type }}
{{- range $place, $id := prepend (until (int .Values.replicas) | toStrings) "bootstrap" }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-external-{{ $id }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "millrace.labels" $ | nindent 4 }}
  {{- with $external.annotations }}
  annotations:
    {{- range $key, $value := . }}
    {{ $key | quote }}: {{ replace "{id}" $id $value | quote }}
    {{- end }}
  {{- end }}
spec:
  type: {{ $external.type }}
  {{- with $external.sourceRanges }}
  loadBalancerSourceRanges: {{- toYaml . | nindent 4 }}
  {{- end }}
  # A pod that is not ready may still lead partitions.
  publishNotReadyAddresses: {{ ne $id "bootstrap" }}
  selector:
    {{- include "millrace.selector" $ | nindent 4 }}
    {{- if ne $id "bootstrap" }}
    statefulset.kubernetes.io/pod-name: {{ $name }}-{{ $id }}
    {{- end }}
  ports:
    - name: external
      port: 9092
      targetPort: external
      {{- if eq $external.type "NodePort" }}
      nodePort: {{ add $external.nodePort $place }}
      {{- end }}
{{- end }}
{{- end }}
