# Three combined broker and controller nodes: docker compose -f docs/compose.yaml up
# Clients on the host connect to localhost:9092, :9093 and :9094; other containers to kafka-1:9092, kafka-2:9092 and kafka-3:9092.
x-node: &node
  build: ..  # to run apache/kafka:4.4.0 instead, remove this line and change the image
  image: kcli-kafka

x-environment: &all
  CLUSTER_ID: GroKzipzQXW56Q9_12xD8Q
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka-1:9093,2@kafka-2:9093,3@kafka-3:9093
  KAFKA_LISTENERS: INSIDE://:9092,OUTSIDE://:19092,CONTROLLER://:9093
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_LOG_DIRS: /var/lib/kafka/data
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2

services:
  kafka-1:
    <<: *node
    ports: ["9092:19092"]
    volumes: ["kafka-1:/var/lib/kafka/data"]
    environment:
      <<: *all
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka-1:9092,OUTSIDE://localhost:9092
  kafka-2:
    <<: *node
    ports: ["9093:19092"]
    volumes: ["kafka-2:/var/lib/kafka/data"]
    environment:
      <<: *all
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka-2:9092,OUTSIDE://localhost:9093
  kafka-3:
    <<: *node
    ports: ["9094:19092"]
    volumes: ["kafka-3:/var/lib/kafka/data"]
    environment:
      <<: *all
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka-3:9092,OUTSIDE://localhost:9094

volumes: {kafka-1: {}, kafka-2: {}, kafka-3: {}}
