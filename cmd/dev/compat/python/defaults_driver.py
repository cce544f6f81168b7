"""Runs producers and consumers at a library's defaults: defaults_driver.py LIBRARY.

differences_clients.go describes the commands. Each is a method of the library's class.
"""

import asyncio
import inspect
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import aiokafka
import confluent_kafka
import kafka

MAX_THREADS = 64  # more than the members that can block at a time


def parse(record: str) -> dict[str, Any]:
    key, value = record.split("=", 1)
    return {"key": key.encode() or None, "value": value.encode()}


class Librdkafka:
    def open(self, brokers: str, name: str, mode: str) -> None:
        config: dict[str, Any] = {"bootstrap.servers": brokers, "client.id": name, "enable.idempotence": True}
        if mode == "transactional":
            config["transactional.id"] = name
        self.producer = confluent_kafka.Producer(config)
        self.results: list[Any] = []
        if mode == "transactional":
            self.producer.init_transactions()

    def begin(self) -> None:
        self.results.clear()
        self.producer.begin_transaction()

    def send(self, topic: str, *records: str) -> None:
        for record in records:
            self.producer.produce(topic, **parse(record), on_delivery=lambda error, _: self.results.append(error))

    def flush(self) -> None:
        self.producer.flush()
        errors = [error for error in self.results if error]
        self.results.clear()
        if errors:
            raise confluent_kafka.KafkaException(errors[0])

    def commit(self) -> None:
        self.producer.commit_transaction()

    def abort(self) -> None:
        self.producer.abort_transaction()

    def close(self) -> None:
        del self.producer

    def consume(self, brokers: str, group: str, topic: str, count: str) -> list[bytes]:
        config = {"bootstrap.servers": brokers, "client.id": group, "group.id": group, "auto.offset.reset": "earliest"}
        consumer = confluent_kafka.Consumer(config)
        try:
            consumer.subscribe([topic])
            values: list[bytes] = []
            while len(values) < int(count):
                for message in consumer.consume(timeout=0.2):
                    if message.error():
                        raise confluent_kafka.KafkaException(message.error())
                    values.append(message.value())
            return values
        finally:
            consumer.close()


class KafkaPython:
    def open(self, brokers: str, name: str, mode: str) -> None:
        transactional_id = name if mode == "transactional" else None
        self.producer = kafka.KafkaProducer(
            bootstrap_servers=brokers.split(","), client_id=name, enable_idempotence=True,
            transactional_id=transactional_id)
        self.pending: list[Any] = []
        if transactional_id:
            self.producer.init_transactions()

    def begin(self) -> None:
        self.pending.clear()
        self.producer.begin_transaction()

    def send(self, topic: str, *records: str) -> None:
        self.pending += [self.producer.send(topic, **parse(record)) for record in records]

    def flush(self) -> None:
        results, self.pending = self.pending, []
        self.producer.flush()
        for result in results:
            result.get()

    def commit(self) -> None:
        self.producer.commit_transaction()

    def abort(self) -> None:
        self.producer.abort_transaction()

    def close(self) -> None:
        self.producer.close()

    def consume(self, brokers: str, group: str, topic: str, count: str) -> list[bytes]:
        consumer = kafka.KafkaConsumer(
            topic, bootstrap_servers=brokers.split(","), client_id=group, group_id=group, auto_offset_reset="earliest")
        try:
            return [next(consumer).value for _ in range(int(count))]
        finally:
            consumer.close()


class Aiokafka:
    async def open(self, brokers: str, name: str, mode: str) -> None:
        self.producer = aiokafka.AIOKafkaProducer(
            bootstrap_servers=brokers.split(","), client_id=name, enable_idempotence=True,
            transactional_id=name if mode == "transactional" else None)
        self.pending: list[Any] = []
        await self.producer.start()

    async def begin(self) -> None:
        self.pending.clear()
        await self.producer.begin_transaction()

    async def send(self, topic: str, *records: str) -> None:
        self.pending += [await self.producer.send(topic, **parse(record)) for record in records]

    async def flush(self) -> None:
        results, self.pending = self.pending, []
        await asyncio.gather(*results)

    async def commit(self) -> None:
        await self.producer.commit_transaction()

    async def abort(self) -> None:
        await self.producer.abort_transaction()

    async def close(self) -> None:
        await self.producer.stop()

    async def consume(self, brokers: str, group: str, topic: str, count: str) -> list[bytes]:
        async with aiokafka.AIOKafkaConsumer(
                topic, bootstrap_servers=brokers.split(","), client_id=group, group_id=group,
                auto_offset_reset="earliest") as consumer:
            return [(await consumer.getone()).value for _ in range(int(count))]


async def answer(member: object, name: str, command: str, args: list[str]) -> None:
    try:
        method = getattr(member, command)
        result = method(*args) if inspect.iscoroutinefunction(method) else asyncio.to_thread(method, *args)
        print(name, "ok", b" ".join(await result or []).decode(), flush=True)
    except Exception as error:  # noqa: BLE001 - any error of the library is the answer
        print(name, "error", *repr(error).split(), flush=True)


async def main() -> None:
    library = {"confluent-kafka-python": Librdkafka, "kafka-python": KafkaPython, "aiokafka": Aiokafka}[sys.argv[1]]
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(MAX_THREADS))
    members: dict[str, object] = {}
    async with asyncio.TaskGroup() as tasks:
        while line := await asyncio.to_thread(sys.stdin.readline):
            name, command, *args = line.split()
            tasks.create_task(answer(members.setdefault(name, library()), name, command, args))
        os._exit(0)  # a client that hangs must not keep the process


asyncio.run(main())
