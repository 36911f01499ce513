{{- $name := include "millrace.name" . -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "millrace.labels" . | nindent 4 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  # The pods need each other's names to become ready.
  publishNotReadyAddresses: true
  selector: {{- include "millrace.selector" . | nindent 4 }}
  ports:
    - { name: clients, port: 9092, targetPort: clients }
    - { name: controller, port: 9093, targetPort: controller }
    - { name: internal, port: 9094, targetPort: internal }
    - { name: http, port: 9644, targetPort: http }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "millrace.labels" . | nindent 4 }}
spec:
  selector: {{- include "millrace.selector" . | nindent 4 }}
  ports:
    - { name: clients, port: 9092, targetPort: clients }
