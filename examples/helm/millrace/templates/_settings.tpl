{{/* The settings that the chart owns, as YAML. Nothing here depends on `replicas`, so that scaling restarts no pod. */}}
{{- define "millrace.ownSettings" }}
{{- $inside := .Values.tls.secret | empty | ternary "PLAINTEXT" "SSL" }}
{{- $clients := .Values.users.secret | empty | ternary $inside "SASL_SSL" }}
{{- $servers := list }}
{{- range until (int .Values.controllers) }}
  {{- $servers = append $servers (printf "%s-%d.%s:9093" (include "millrace.name" $) . (include "millrace.domain" $)) }}
{{- end }}
# The root of a volume may have lost+found.
log.dirs: /var/lib/millrace/data
controller.listener.names: CONTROLLER
controller.quorum.bootstrap.servers: {{ join "," $servers }}
controller.quorum.auto.join.enable: true
inter.broker.listener.name: INTERNAL
listener.security.protocol.map: CLIENTS:{{ $clients }},EXTERNAL:{{ $clients }},INTERNAL:{{ $inside }},CONTROLLER:{{ $inside }}
{{- if .Values.tls.secret }}
config.providers: secret
config.providers.secret.class: org.apache.kafka.common.config.provider.DirectoryConfigProvider
millrace.http.ssl: true
{{- with .Values.tls.ca }}
{{- if not .system }}
ssl.truststore.type: PEM
ssl.truststore.location: /etc/millrace/{{ or .secret .configMap | empty | ternary "tls" "ca" }}/{{ .key }}
{{- end }}
{{- end }}
ssl.keystore.type: PEM
{{- with .Values.tls.combinedKey }}
ssl.keystore.location: /etc/millrace/tls/{{ . }}
{{- else }}
ssl.keystore.key: ${secret:/etc/millrace/tls:tls.key}
ssl.keystore.certificate.chain: ${secret:/etc/millrace/tls:tls.crt}
{{- end }}
{{- end }}
{{- if .Values.users.secret }}
{{- $supers := list (printf "User:%s" .Values.users.nodeSubject) }}
{{- range .Values.users.superUsers }}{{ $supers = append $supers (printf "User:%s" .) }}{{ end }}
# It applies to the listeners without SASL, which are those of the nodes.
ssl.client.auth: required
sasl.enabled.mechanisms: PLAIN,SCRAM-SHA-512,SCRAM-SHA-256
{{- range .Values.external.type | empty | ternary (list "clients") (list "clients" "external") }}
listener.name.{{ . }}.plain.sasl.jaas.config: org.apache.kafka.common.security.plain.PlainLoginModule required
  {{- range $.Values.users.names }} user_{{ . }}="${secret:/etc/millrace/users:{{ . }}}"{{ end }};
{{- end }}
authorizer.class.name: org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users: {{ join ";" $supers | quote }}
millrace.security.required: true
{{- end }}
{{- end }}

{{- define "millrace.properties" }}
{{- $own := include "millrace.ownSettings" . | fromYaml }}
{{- $ofPod := list "node.id" "broker.id" "process.roles" "listeners" "advertised.listeners" "log.dir" "metadata.log.dir" }}
{{- $ofPod = concat $ofPod (list "controller.quorum.voters" "millrace.http.listener" "millrace.http.ssl") }}
{{- if .Values.racks.fromZones }}{{ $ofPod = append $ofPod "broker.rack" }}{{ end }}
{{- range keys .Values.settings }}
  {{- if or (hasKey $own .) (has . $ofPod) }}{{ fail (printf "settings has %s, which the chart sets itself" .) }}{{ end }}
{{- end }}
{{- $copies := min 3 .Values.controllers }}
{{- $inSync := min 2 .Values.controllers }}
{{- $all := dict "default.replication.factor" $copies "min.insync.replicas" $inSync }}
{{- $_ := set $all "offsets.topic.replication.factor" $copies }}
{{- $_ := set $all "transaction.state.log.replication.factor" $copies }}
{{- $_ := set $all "transaction.state.log.min.isr" $inSync }}
{{- $_ := set $all "share.coordinator.state.topic.replication.factor" $copies }}
{{- $_ := set $all "share.coordinator.state.topic.min.isr" $inSync }}
{{- /* A pod waits for the others instead of crashing, which would delay its next start. */}}
{{- $_ := set $all "initial.broker.registration.timeout.ms" 3600000 }}
{{- range list .Values.settings $own }}
  {{- range $key, $value := . }}{{ $_ := set $all $key $value }}{{ end }}
{{- end }}
{{- range $key, $value := $all }}
{{- /* Helm reads numbers as floats, and would print 6.048e+08. */}}
{{ $key }}={{ kindIs "string" $value | ternary $value (toJson $value) | replace "\\" "\\\\" | replace "\n" "\\n" }}
{{- end }}
{{- end }}

{{/* A command in a pod reaches the INTERNAL listener with the node's own certificate. */}}
{{- define "millrace.clientProperties" }}
security.protocol={{ .Values.tls.secret | empty | ternary "PLAINTEXT" "SSL" }}
{{- range $key, $value := include "millrace.ownSettings" . | fromYaml }}
{{- if regexMatch "^(config[.]providers|ssl[.](key|trust)store)" $key }}
{{ $key }}={{ $value }}
{{- end }}
{{- end }}
{{- end }}
