"""Runs librdkafka's share consumers for the checks in ../shares.go. The protocol is described in ../share_driver.go."""

import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import harness
from confluent_kafka import AcknowledgeType, KafkaException, ShareConsumer

POLL_SECONDS = 0.2
output = threading.Lock()


class Member:
    """A share consumer, and the thread that uses it."""

    consumer: ShareConsumer
    topic: str

    def __init__(self, name: str) -> None:
        self.name = name
        self.thread = ThreadPoolExecutor(1)

    def answer(self, command: str, args: list[str]) -> None:
        try:
            words = ["ok", *self.run(command, args)]
        except Exception as e:  # noqa: BLE001 - any exception is the result of the command
            words = ["error", repr(e)]
        with output:
            print(self.name, *words, flush=True)

    def run(self, command: str, args: list[str]) -> list[str]:
        if command == "join":
            group, self.topic, mode, _ = args
            config = {"bootstrap.servers": harness.BROKERS, "group.id": group, "share.acknowledgement.mode": mode}
            self.consumer = ShareConsumer(config | harness.librdkafka())
            self.consumer.subscribe([self.topic])
        elif command == "poll":
            return self.poll()
        elif command == "commit":
            self.commit(args)
        elif command == "close":
            self.consumer.close()
        else:
            raise ValueError(f"unknown command {command}")
        return []

    def poll(self) -> list[str]:
        deliveries = []
        for m in self.consumer.poll(POLL_SECONDS):
            if m.error():
                raise KafkaException(m.error())
            deliveries.append(f"{m.partition()}:{m.offset()}:{m.delivery_count()}:{m.value().decode()}")
        return deliveries

    def commit(self, acks: list[str]) -> None:
        for ack in acks:
            partition, offset, kind = ack.split(":")
            self.consumer.acknowledge_offset(self.topic, int(partition), int(offset), AcknowledgeType[kind])
        for failure in self.consumer.commit_sync().values():
            if failure is not None:
                raise KafkaException(failure)


def main() -> None:
    members: dict[str, Member] = {}
    for line in sys.stdin:
        name, command, *args = line.split()
        if name not in members:
            members[name] = Member(name)
        members[name].thread.submit(members[name].answer, command, args)
    harness.done()


main()
