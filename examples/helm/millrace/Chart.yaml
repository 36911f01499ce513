apiVersion: v2
name: millrace
description: A durable, partitioned, replicated log that speaks the Kafka protocol
type: application
version: 0.7.0
appVersion: 0.7.0
# A pod reads its node id from the label apps.kubernetes.io/pod-index.
kubeVersion: '>=1.29.0-0'
