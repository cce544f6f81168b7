"""A service at its client's defaults: service.py BROKERS GROUP NAME [REGISTRY]. migration_clients.go describes it.

With a registry it uses librdkafka and Avro, and otherwise kafka-python. Each has its own virtual environment.
"""

import itertools
import select
import sys
from collections.abc import Iterator
from typing import Any

SCHEMA = '{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "string"}]}'


def keys(name: str) -> Iterator[str]:
    """Yields five keys a second, until the input ends."""
    for number in itertools.count():
        if select.select([sys.stdin], [], [], 0.2)[0]:
            return
        yield f"{name}:{number}"


def report(kind: str, text: object) -> None:
    sys.stdout.write(f"{kind} {text}\n")
    sys.stdout.flush()


def run_librdkafka(brokers: str, group: str, name: str, url: str) -> None:
    from confluent_kafka import Consumer, Producer
    from confluent_kafka.schema_registry import SchemaRegistryClient
    from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
    from confluent_kafka.serialization import MessageField, SerializationContext

    def delivered(error: Any, message: Any) -> None:
        report("failed" if error else "acked", error or message.key().decode())

    encode = AvroSerializer(SchemaRegistryClient({"url": url}), SCHEMA)
    decode = AvroDeserializer(SchemaRegistryClient({"url": url}))
    context = SerializationContext(group, MessageField.VALUE)
    producer = Producer({"bootstrap.servers": brokers})
    consumer = Consumer({"bootstrap.servers": brokers, "group.id": group})
    consumer.subscribe([group, "quiet"])
    for key in keys(name):
        producer.produce(group, encode({"id": key}, context), key, on_delivery=delivered)
        producer.poll(0)
        while (message := consumer.poll(0)) is not None:
            if message.error():
                report("failed", message.error())
            elif message.topic() == group:
                report("read", decode(message.value(), context)["id"])
            else:
                report("read", message.key().decode())
    consumer.close()
    producer.flush()


def run_kafka_python(brokers: str, group: str, name: str) -> None:
    from kafka import KafkaConsumer, KafkaProducer

    producer = KafkaProducer(bootstrap_servers=brokers)
    consumer = KafkaConsumer(group, "quiet", bootstrap_servers=brokers, group_id=group)
    for key in keys(name):
        producer.send(group, key.encode(), key.encode()).get()
        report("acked", key)
        for records in consumer.poll(100).values():
            for record in records:
                report("read", record.key.decode())
    consumer.close()
    producer.close()


if __name__ == "__main__":
    sys.excepthook = lambda _kind, error, _trace: report("failed", repr(error))
    if sys.argv[2] == "librdkafka":
        run_librdkafka(*sys.argv[1:])
    else:
        run_kafka_python(*sys.argv[1:])
