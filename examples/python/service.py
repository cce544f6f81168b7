"""The correct service: it turns each order into an invoice and a notification, exactly once."""

import logging
import os
import threading
from collections.abc import Callable, Iterator
from typing import Any

from confluent_kafka import Consumer, KafkaException, Message, Producer, TopicPartition

# This must differ between instances of the service, and stay the same across restarts.
INSTANCE = "billing-1"

CONNECTION: dict[str, Any] = {
    "bootstrap.servers": os.environ.get("MILLRACE_BROKERS", "127.0.0.1:9092"),
    "reconnect.backoff.max.ms": 1000,  # find a restarted broker quickly
}

log = logging.getLogger("billing")
stopping = threading.Event()


def new_consumer() -> Consumer:
    consumer = Consumer(CONNECTION | {
        "group.id": "billing",
        "group.instance.id": INSTANCE,  # a restart does not wait for the session timeout
        "enable.auto.commit": False,
        "auto.offset.reset": "earliest",
        "isolation.level": "read_committed",
    })
    consumer.subscribe(["orders"])
    return consumer


def batches(consumer: Consumer) -> Iterator[list[Message]]:
    """Yields orders until the service stops. The client recovers from fetch errors by itself."""
    try:
        while not stopping.is_set():
            orders = []
            for message in consumer.consume(500, timeout=0.1):
                if (error := message.error()) is None:
                    orders.append(message)
                elif error.fatal():
                    raise KafkaException(error)
                else:
                    log.warning("fetching: %s", error)
            if orders:
                yield orders
    finally:
        consumer.close()


def send_invoice(producer: Producer, order: Message) -> None:
    producer.produce("invoices", key=order.key(), value=(order.value() or b"").upper(), headers=order.headers() or [])


def send_notification(producer: Producer, order: Message) -> None:
    producer.produce("notifications", key=order.key(), value=b"order %s was billed" % (order.key() or b""))


def exactly_once() -> None:
    """Writes all effects of an order in the transaction that commits its offset."""

    def process(producer: Producer, orders: list[Message]) -> None:
        for order in orders:
            send_invoice(producer, order)
            send_notification(producer, order)

    transact(process)


def transact(process: Callable[[Producer, list[Message]], None]) -> None:
    """Commits what process writes together with the offsets of its input."""
    producer = Producer(CONNECTION | {"transactional.id": INSTANCE})
    retry(producer.init_transactions)  # aborts the transaction of a crashed predecessor
    consumer = new_consumer()
    for orders in batches(consumer):
        producer.begin_transaction()
        try:
            process(producer, orders)
            positions = consumer.position(consumer.assignment())
            retry(producer.send_offsets_to_transaction, positions, consumer.consumer_group_metadata())
            retry(producer.commit_transaction)
        except KafkaException as e:
            if e.args[0].fatal():
                raise
            log.warning("aborting: %s", e)
            retry(producer.abort_transaction)
            rewind(consumer, orders)


def retry(call: Callable[..., None], *args: object) -> None:
    """Repeats a transactional call until its outcome is known."""
    while True:
        try:
            return call(*args)
        except KafkaException as e:
            if not e.args[0].retriable():
                raise
            log.warning("retrying: %s", e)


def rewind(consumer: Consumer, orders: list[Message]) -> None:
    """Makes the consumer deliver the orders again."""
    for assigned in consumer.assignment():
        if offsets := [order.offset() or 0 for order in orders if order.partition() == assigned.partition]:
            consumer.seek(TopicPartition(assigned.topic, assigned.partition, offsets[0]))
