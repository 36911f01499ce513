# Adds the settings that differ between pods, formats an empty volume, and runs the broker as process 1.
# Without CLUSTER_ID, an empty pod takes the id of the controllers, and pod 0 of a new cluster makes a random one.
set -eu
export KAFKA_PROCESS_ROLES=broker
if [ "$KAFKA_NODE_ID" -lt "$CONTROLLERS" ]; then
  KAFKA_PROCESS_ROLES=broker,controller
  KAFKA_LISTENERS="$KAFKA_LISTENERS,CONTROLLER://:9093"
  KAFKA_ADVERTISED_LISTENERS="$KAFKA_ADVERTISED_LISTENERS,CONTROLLER://$POD_HOST:9093"
fi
if [ -n "${EXTERNAL_HOST-}" ]; then
  case "$EXTERNAL_HOST" in *:*) EXTERNAL_HOST="[$EXTERNAL_HOST]" ;; esac
  port=$((EXTERNAL_PORT + EXTERNAL_PORT_STEP * KAFKA_NODE_ID))
  KAFKA_ADVERTISED_LISTENERS="$KAFKA_ADVERTISED_LISTENERS,EXTERNAL://$EXTERNAL_HOST:$port"
fi
if [ -z "${KAFKA_BROKER_RACK-unused}" ]; then
  echo 'racks.fromZones: this pod has no label topology.kubernetes.io/zone. Kubernetes 1.35 copies it from a node that has it.' >&2
  exit 1
fi
quorum=--no-initial-controllers
if [ "$KAFKA_NODE_ID" = 0 ]; then quorum=--standalone-if-new; fi
settings=/etc/millrace/config/server.properties
millrace format ${CLUSTER_ID:+"--cluster-id=$CLUSTER_ID"} --config "$settings" --ignore-formatted "$quorum"
exec millrace start "$settings"
