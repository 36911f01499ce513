#!/bin/sh
# Formats the log directory of a cluster node if it is new, and then runs the broker as process 1.
set -e
if [ -n "$CLUSTER_ID" ]; then millrace format --cluster-id "$CLUSTER_ID" --ignore-formatted; fi
exec millrace start "$@"
