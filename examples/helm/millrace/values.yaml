# docs/kubernetes.md explains these values.

image:
  # Required: where you have pushed the image of examples/container/Dockerfile.
  repository: ''
  # The default is the chart's appVersion.
  tag: ''
  pullPolicy: IfNotPresent
  pullSecrets: []

# Every pod is a broker, and the first `controllers` pods are controllers too. Choose `controllers` once: 1, 3 or 5.
replicas: 3
controllers: 3

# By default the pods agree on a random id at their first start, and their volumes keep it. It cannot change.
clusterId: ''
clusterDomain: cluster.local

# Broker settings, such as `num.partitions: 6`.
settings: {}
# Further variables of the container, such as KAFKA_MILLRACE_HTTP_TOKEN from a secret.
env: []
envFrom: []
# Further volumes of the pods, such as a shared directory for tiered storage, and where the container has them.
extraVolumes: []
extraVolumeMounts: []

serviceAccount:
  create: false
  # The default is the name of the StatefulSet with `create`, and otherwise the namespace's default account.
  name: ''
  # These go to the created account, for example to give it a cloud role for the tier's bucket.
  annotations: {}

networkPolicy:
  # Only the pods themselves reach their controller and internal ports.
  enabled: true
  # The peers that may reach the clients' port with the schema registry, and the HTTP port. With none, all may.
  clients: []
  http: []

storage:
  size: 20Gi
  # The default is the default storage class.
  className: ''

# The broker sizes itself to the limits.
resources:
  requests: { cpu: '1', memory: 2Gi }
  limits: { memory: 2Gi }

racks:
  # Spreads the pods over zones, and sets broker.rack to the zone. It needs Kubernetes 1.35.
  fromZones: false

tls:
  # A secret with tls.key, tls.crt and ca.crt. With it, all ports use TLS. It needs metrics.tokenSecret.
  secret: ''
  # An entry of that secret with both the key and the certificate, such as tls-combined.pem. Renewing it needs no restart.
  combinedKey: ''
  # For a secret without ca.crt, name one of these three. `system` trusts the public authorities, and cannot be used with users.
  ca:
    secret: ''
    configMap: ''
    system: false
    # The entry that has the authority.
    key: ca.crt

# Allows a cluster without users.secret, in which whoever reaches a pod may do everything.
allowAnonymous: false

users:
  # A secret with a password for each of `names`. With it, clients must log in and ACLs apply.
  # It needs tls.secret.
  secret: ''
  names: []
  superUsers: []
  # The subject of the certificate in tls.secret, by which the nodes know each other.
  nodeSubject: CN=millrace-node

external:
  # NodePort or LoadBalancer creates a service for each pod, and one to bootstrap from.
  type: ''
  # The name that a pod advertises. {id} is its node id. With NodePort, the default is the address of the pod's Kubernetes node.
  host: ''
  # With NodePort, this is the bootstrap port, and pod N has the port nodePort + 1 + N.
  nodePort: 30092
  # The annotations of these services. {id} is the node id, or "bootstrap".
  annotations: {}
  # With LoadBalancer, the address ranges that may connect.
  sourceRanges: []
  # Also allows access from outside without users.secret, so that whoever connects may do everything.
  allowAnonymous: false

metrics:
  # A secret whose entry `token` protects /metrics. The ServiceMonitor sends it.
  tokenSecret: ''
  serviceMonitor:
    enabled: false
    interval: 30s
    labels: {}

# A pod of several is not ready until it has run this long, so updates wait. DNS caches may still have its old address.
minReadySeconds: 30
# Before a pod stops, it waits up to this long for `millrace cluster can-stop` to agree. With 0 it does not ask.
stopWaitSeconds: 300
# The time for the shutdown itself, after that wait.
terminationGracePeriodSeconds: 60
# Every object and pod gets `labels`.
labels: {}
podLabels: {}
podAnnotations: {}
priorityClassName: ''
nodeSelector: {}
tolerations: []
# `required` never puts two pods on one Kubernetes node. `preferred` does if it must.
antiAffinity: required
