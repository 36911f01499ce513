#!/bin/sh
# Formats the log directory of a cluster node if it is new, and then runs the broker as process 1.
#
# CLUSTER_ID and STORAGE_FORMAT_ARGS are the names in Apache Kafka's image, and the other two are Bitnami's. Without an
# id, the nodes agree on a random one.
set -ef
id=${CLUSTER_ID:-${KAFKA_CLUSTER_ID:-$KAFKA_KRAFT_CLUSTER_ID}}
millrace format --ignore-formatted ${id:+"--cluster-id=$id"} $STORAGE_FORMAT_ARGS "$@" >&2
exec millrace start "$@"
