# Three brokers on one machine, for experiments. From the repository root:
#   head -c 32 /dev/urandom | base64 > docs/deploy/secret
#   docker compose -f docs/deploy/compose.yaml up --build
# Clients on this machine use localhost:19092,localhost:19093,localhost:19094; docker compose stop waits for a graceful shutdown.
# The console is at http://localhost:19644/ui/, and the Schema Registry and the REST proxy at http://localhost:19644.
# There is no authentication. --http-apis=on is needed because published ports do not arrive over the container's loopback; it is
# the 127.0.0.1 in "ports" that keeps other machines out.
name: millrace

x-broker: &broker
  build: {context: ../.., dockerfile: docs/deploy/Dockerfile}
  image: millrace
  restart: on-failure
  stop_grace_period: 90s
  ulimits: {nofile: 1048576}
  secrets: [peers]

services:
  one:
    <<: *broker
    command: [start, --node-id, "1", --peers, "1@one:9192,2@two:9192,3@three:9192", --secret-file, /run/secrets/peers, --data, /data, --listen, "0.0.0.0:9092", --advertise, "localhost:19092", --http, "0.0.0.0:9644", --http-apis=on, --rack, a]
    ports: ["127.0.0.1:19092:9092", "127.0.0.1:19644:9644"]
    volumes: ["one:/data"]
  two:
    <<: *broker
    command: [start, --node-id, "2", --peers, "1@one:9192,2@two:9192,3@three:9192", --secret-file, /run/secrets/peers, --data, /data, --listen, "0.0.0.0:9092", --advertise, "localhost:19093", --http, "0.0.0.0:9644", --http-apis=on, --rack, b]
    ports: ["127.0.0.1:19093:9092", "127.0.0.1:19645:9644"]
    volumes: ["two:/data"]
  three:
    <<: *broker
    command: [start, --node-id, "3", --peers, "1@one:9192,2@two:9192,3@three:9192", --secret-file, /run/secrets/peers, --data, /data, --listen, "0.0.0.0:9092", --advertise, "localhost:19094", --http, "0.0.0.0:9644", --http-apis=on, --rack, c]
    ports: ["127.0.0.1:19094:9092", "127.0.0.1:19646:9644"]
    volumes: ["three:/data"]

volumes: {one: {}, two: {}, three: {}}

secrets:
  peers: {file: ./secret}
