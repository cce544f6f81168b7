# An older style: one broker beside ZooKeeper, listeners derived from the advertised ones, and topics from a variable.
version: "3"
services:
  zookeeper:
    image: zookeeper
  kafka:
    image: millrace
    depends_on: [zookeeper]
    ports: ["29092:29092"]
    environment:
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      MILLRACE_ZOOKEEPER_CONNECT: "" # this is the only broker
      KAFKA_BROKER_ID: 1
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka:9092,OUTSIDE://localhost:29092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false"
      KAFKA_CREATE_TOPICS: orders:4:1,prices:1:1:compact
