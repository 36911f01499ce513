{{/* The rules between values. values.schema.json has those of each value. */}}
{{- define "millrace.check" }}
{{- if gt (len (include "millrace.name" .)) 44 }}
  {{- fail "the name of the release is too long: with -millrace it may have 44 characters" }}
{{- end }}
{{- if not (regexMatch "^[a-z][a-z0-9-]*$" .Release.Name) }}
  {{- fail "the name of the release becomes that of services: it must begin with a letter, and have no dots" }}
{{- end }}
{{- with .Values }}
{{- if not .image.repository }}
  {{- fail "image.repository is required: build examples/container/Dockerfile, and push it to your registry" }}
{{- end }}
{{- if lt (int .replicas) (int .controllers) }}
  {{- fail "replicas is less than controllers: for a single pod, set both to 1" }}
{{- end }}
{{- if and (eq (int .controllers) 1) (gt (int .replicas) 1) }}
  {{- fail "several replicas need 3 or 5 controllers: a sole controller that loses its volume would found a new cluster" }}
{{- end }}
{{- if and (or .users.secret .tls.combinedKey) (not .tls.secret) }}
  {{- fail "users.secret and tls.combinedKey need tls.secret" }}
{{- end }}
{{- $authorities := compact (list .tls.ca.secret .tls.ca.configMap .tls.ca.system) }}
{{- if gt (len $authorities) (empty .tls.secret | ternary 0 1) }}
  {{- fail "tls.ca needs tls.secret, and takes one of secret, configMap and system" }}
{{- end }}
{{- if and .tls.ca.system .users.secret }}
  {{- fail "users.secret cannot be used with tls.ca.system: any public authority could make a super user" }}
{{- end }}
{{- if and .serviceAccount.annotations (not .serviceAccount.create) }}
  {{- fail "serviceAccount.annotations needs serviceAccount.create" }}
{{- end }}
{{- if and (or .networkPolicy.clients .networkPolicy.http) (not .networkPolicy.enabled) }}
  {{- fail "the peers of networkPolicy need networkPolicy.enabled" }}
{{- end }}
{{- range keys .labels .podLabels }}
  {{- if regexMatch "^app.kubernetes.io/(name|instance|version|managed-by|component)$" . }}{{ fail (printf "the chart sets the label %s itself" .) }}{{ end }}
{{- end }}
{{- range .extraVolumes }}
  {{- if has .name (list "data" "config" "tls" "ca" "users") }}{{ fail (printf "the chart has a volume named %s itself" .name) }}{{ end }}
{{- end }}
{{- if ne (empty .users.secret) (empty .users.names) }}
  {{- fail "users.secret and users.names need each other" }}
{{- end }}
{{- if and (or .tls.secret (get .settings "authorizer.class.name")) (not .metrics.tokenSecret) }}
  {{- fail "a cluster with TLS or an authorizer needs metrics.tokenSecret: its nodes serve /metrics only with that token" }}
{{- end }}
{{- if not (or .users.secret .allowAnonymous) }}
  {{- fail "any pod could read and delete all records: set tls.secret and users.secret, or accept that with allowAnonymous: true" }}
{{- end }}
{{- range .users.superUsers }}
  {{- if not (has . $.Values.users.names) }}{{ fail (printf "users.superUsers has %s, and users.names does not" .) }}{{ end }}
{{- end }}
{{- if and .external.type (not .users.secret) (not .external.allowAnonymous) }}
  {{- fail "whoever connects from outside could do everything: set users.secret, or external.allowAnonymous" }}
{{- end }}
{{- if and (eq .external.type "LoadBalancer") (not (contains "{id}" .external.host)) }}
  {{- fail "with LoadBalancer, external.host needs {id}: each pod has an address of its own" }}
{{- end }}
{{- if and .external.sourceRanges (ne .external.type "LoadBalancer") }}
  {{- fail "external.sourceRanges works only with external.type=LoadBalancer" }}
{{- end }}
{{- end }}
{{- end }}
