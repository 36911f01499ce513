# Three nodes with replication factor 3: docker compose -f examples/container/compose.yaml up
#
# Clients on this machine connect to localhost:19092, 29092 and 39092; those in other containers to node-1:9092.
# At their first start, which needs all three, the nodes agree on a random cluster id. Their volumes keep it.
x-node: &node
  image: millrace
  restart: unless-stopped
  # A clean shutdown hands over leadership and fsyncs.
  stop_grace_period: 60s
  ulimits:
    nofile: 1048576

x-environment: &environment
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@node-1:9093,2@node-2:9093,3@node-3:9093
  KAFKA_LISTENERS: INSIDE://:9092,CONTROLLER://:9093,OUTSIDE://:9094
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT,OUTSIDE:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE

services:
  node-1:
    <<: *node
    hostname: node-1
    environment:
      <<: *environment
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: INSIDE://node-1:9092,OUTSIDE://localhost:19092
    ports: ['127.0.0.1:19092:9094']
    volumes: ['node-1:/var/lib/millrace']
  node-2:
    <<: *node
    hostname: node-2
    environment:
      <<: *environment
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: INSIDE://node-2:9092,OUTSIDE://localhost:29092
    ports: ['127.0.0.1:29092:9094']
    volumes: ['node-2:/var/lib/millrace']
  node-3:
    <<: *node
    hostname: node-3
    environment:
      <<: *environment
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: INSIDE://node-3:9092,OUTSIDE://localhost:39092
    ports: ['127.0.0.1:39092:9094']
    volumes: ['node-3:/var/lib/millrace']

volumes:
  node-1:
  node-2:
  node-3:
