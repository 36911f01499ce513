{{- $name := include "millrace.name" . -}}
{{- $external := .Values.external -}}
{{- $scheme := .Values.tls.secret | empty | ternary "HTTP" "HTTPS" -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "millrace.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.replicas }}
  # No pod is ready without a quorum, so they must start together. Updates still take one pod at a time.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels: {{- include "millrace.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "millrace.selector" . | nindent 8 }}
        {{- with merge (dict) .Values.podLabels .Values.labels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        checksum/settings: {{ include "millrace.properties" . | sha256sum | quote }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- with include "millrace.serviceAccount" . }}
      serviceAccountName: {{ . | quote }}
      {{- end }}
      automountServiceAccountToken: false
      # A service named kafka would add variables that look like settings, such as KAFKA_PORT.
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ add .Values.stopWaitSeconds .Values.terminationGracePeriodSeconds }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ . | quote }}
        {{- end }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . | quote }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "millrace.selector" . | nindent 18 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "millrace.selector" . | nindent 20 }}
          {{- end }}
      {{- if .Values.racks.fromZones }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {{- include "millrace.selector" . | nindent 14 }}
      {{- end }}
      containers:
        - name: millrace
          image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          # Kubernetes reads $$ as $, and would expand a $(NAME) of its own.
          command:
            - sh
            - -c
            - |
              {{- .Files.Get "files/start.sh" | trim | replace "$(" "$$(" | nindent 14 }}
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_HOST
              value: $(POD_NAME).{{ include "millrace.domain" . }}
            {{- with .Values.clusterId }}
            - name: CLUSTER_ID
              value: {{ . | quote }}
            {{- end }}
            - name: CONTROLLERS
              value: {{ .Values.controllers | quote }}
            - name: KAFKA_NODE_ID
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" } }
            - name: KAFKA_LISTENERS
              value: CLIENTS://:9092,INTERNAL://:9094{{ if $external.type }},EXTERNAL://:9095{{ end }}
            - name: KAFKA_ADVERTISED_LISTENERS
              value: CLIENTS://$(POD_HOST):9092,INTERNAL://$(POD_HOST):9094
            - name: KAFKA_MILLRACE_HTTP_LISTENER
              value: 0.0.0.0:9644
            {{- if .Values.racks.fromZones }}
            - name: KAFKA_BROKER_RACK
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
            {{- end }}
            {{- if $external.type }}
            {{- $isNodePort := eq $external.type "NodePort" }}
            - name: EXTERNAL_HOST
              {{- if $external.host }}
              value: {{ $external.host | replace "{id}" "$(KAFKA_NODE_ID)" | quote }}
              {{- else }}
              valueFrom: { fieldRef: { fieldPath: status.hostIP } }
              {{- end }}
            - name: EXTERNAL_PORT
              value: {{ $isNodePort | ternary (add1 $external.nodePort) 9092 | quote }}
            - name: EXTERNAL_PORT_STEP
              value: {{ $isNodePort | ternary 1 0 | quote }}
            {{- end }}
            {{- with .Values.metrics.tokenSecret }}
            - name: KAFKA_MILLRACE_HTTP_METRICS_TOKEN
              valueFrom: { secretKeyRef: { name: {{ . | quote }}, key: token } }
            {{- end }}
            {{- with .Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          {{- with .Values.envFrom }}
          envFrom: {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - { name: clients, containerPort: 9092 }
            - { name: controller, containerPort: 9093 }
            - { name: internal, containerPort: 9094 }
            {{- if $external.type }}
            - { name: external, containerPort: 9095 }
            {{- end }}
            - { name: http, containerPort: 9644 }
          {{- if .Values.stopWaitSeconds }}
          # Kubernetes stops the pod whatever the verdict is, and shows a negative one as an event.
          lifecycle:
            preStop:
              exec:
                command:
                  - sh
                  - -c
                  - >-
                    exec timeout {{ .Values.stopWaitSeconds }} millrace cluster can-stop "$KAFKA_NODE_ID" --wait {{ max 0 (sub .Values.stopWaitSeconds 10) }}
                    --bootstrap "$POD_HOST:9094" --command-config /etc/millrace/config/client.properties
          {{- end }}
          # The port opens after recovery and registration, which may take an hour before the pod is restarted.
          startupProbe:
            httpGet: { path: /livez, port: http, scheme: {{ $scheme }} }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1800
          livenessProbe:
            httpGet: { path: /livez, port: http, scheme: {{ $scheme }} }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http, scheme: {{ $scheme }} }
            {{- if gt (int .Values.controllers) 1 }}
            # With parallel pods, not every Kubernetes obeys the StatefulSet's own minReadySeconds. All wait for readiness.
            initialDelaySeconds: {{ .Values.minReadySeconds }}
            {{- end }}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - { name: data, mountPath: /var/lib/millrace }
            - { name: config, mountPath: /etc/millrace/config, readOnly: true }
            {{- if .Values.tls.secret }}
            - { name: tls, mountPath: /etc/millrace/tls, readOnly: true }
            {{- end }}
            {{- if .Values.users.secret }}
            - { name: users, mountPath: /etc/millrace/users, readOnly: true }
            {{- end }}
            {{- if or .Values.tls.ca.secret .Values.tls.ca.configMap }}
            - { name: ca, mountPath: /etc/millrace/ca, readOnly: true }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - name: config
          configMap: { name: {{ $name }} }
        {{- with .Values.tls.secret }}
        - name: tls
          secret: { secretName: {{ . | quote }}, defaultMode: 288 } # 0440
        {{- end }}
        {{- with .Values.users.secret }}
        - name: users
          secret: { secretName: {{ . | quote }}, defaultMode: 288 } # 0440
        {{- end }}
        {{- with .Values.tls.ca }}
        {{- if .secret }}
        # The secret may have the authority's key too, which the pods must not get.
        - name: ca
          secret: { secretName: {{ .secret | quote }}, items: [{ key: {{ .key | quote }}, path: {{ .key | quote }} }] }
        {{- else if .configMap }}
        - name: ca
          configMap: { name: {{ .configMap | quote }} }
        {{- end }}
        {{- end }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
