"""One instance of a service at librdkafka's defaults: instance.py BROKERS TOPIC NAME KEY=VALUE...

It runs until its input ends. migration_instances.go describes its output.
"""

import select
import sys
from typing import Any

from confluent_kafka import Consumer, KafkaError, Message, Producer


def delivered(error: KafkaError | None, message: Message) -> None:
    if error:
        print("failed", error, flush=True)
    else:
        print("acked", (message.value() or b"").decode(), f"{message.partition()}/{message.offset()}", flush=True)


def main() -> None:
    brokers, topic, name, *security = sys.argv[1:]
    config: dict[str, Any] = {"bootstrap.servers": brokers, **dict(pair.split("=", 1) for pair in security)}
    producers = {f"plain-{name}": Producer(config), name: Producer({**config, "enable.idempotence": True})}
    consumer = Consumer({**config, "group.id": "librdkafka", "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    count = 0
    while not select.select([sys.stdin], [], [], 0.1)[0]:
        for writer, producer in producers.items():
            value = f"{writer}:{count}".encode()
            producer.produce(topic, value, value, on_delivery=delivered)
            producer.poll(0)
        count += 1
        while (message := consumer.poll(0)) is not None:
            if message.error():
                print("failed", message.error(), flush=True)
            else:
                print("read librdkafka", f"{message.partition()}/{message.offset()}", flush=True)
    consumer.close()
    for producer in producers.values():
        producer.flush()


if __name__ == "__main__":
    main()
