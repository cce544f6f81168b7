"""Three classic mistakes, which `millrace chaos` finds."""

from typing import Any

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer
from service import (
    CONNECTION,
    batches,
    log,
    new_consumer,
    send_invoice,
    send_notification,
    transact,
)


def commit_before_processing() -> None:
    """Loses the orders that it holds when it crashes."""
    consumer, producer = new_consumer(), new_producer({"enable.idempotence": True})
    for orders in batches(consumer):
        commit(consumer)  # BUG: this belongs after the write
        bill(producer, orders)


def no_idempotence() -> None:
    """Writes an invoice twice when the response to its write is lost."""
    consumer = new_consumer()
    producer = new_producer({"enable.idempotence": False})  # BUG, and librdkafka's default: the broker cannot recognize a retry
    for orders in batches(consumer):
        bill(producer, orders)
        commit(consumer)


def aborted_side_effects() -> None:
    """Notifies customers of invoices that an abort takes back, and then notifies them again."""
    notifier = new_producer({"enable.idempotence": True})  # BUG: its writes are outside the transaction

    def process(producer: Producer, orders: list[Message]) -> None:
        for order in orders:
            send_invoice(producer, order)
            send_notification(notifier, order)
        notifier.flush()

    transact(process)


def new_producer(settings: dict[str, Any]) -> Producer:
    """Returns a producer without transactions, whose flush raises an exception if a write has failed."""

    def check(error: KafkaError | None, _: Message) -> None:
        if error is not None:
            raise KafkaException(error)

    return Producer(CONNECTION | {"on_delivery": check} | settings)


def bill(producer: Producer, orders: list[Message]) -> None:
    for order in orders:
        send_invoice(producer, order)
    producer.flush()


def commit(consumer: Consumer) -> None:
    """Only logs a failure, because the next commit covers these offsets too."""
    try:
        consumer.commit(asynchronous=False)
    except KafkaException as e:
        log.warning("committing: %s", e)
