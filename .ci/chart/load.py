"""A producer and a consumer that run throughout a scenario, and the comparison of what they saw."""

import itertools
import threading

from confluent_kafka import (
    OFFSET_BEGINNING,
    Consumer,
    KafkaError,
    KafkaException,
    Producer,
    TopicPartition,
)
from confluent_kafka.admin import AdminClient, NewTopic
from shell import PATIENCE, until, want

PARTITIONS = 6


def value(number):
    return f"{number:09d} ".encode() * 20


def end_offset(consumer, partition):
    """Retries while the leader changes, as after a rollout. librdkafka does not retry this request."""
    def watermarks():
        try:
            return consumer.get_watermark_offsets(partition, timeout=PATIENCE)
        except KafkaException as error:
            if error.args[0].code() not in (KafkaError.NOT_LEADER_FOR_PARTITION, KafkaError.LEADER_NOT_AVAILABLE):
                raise
            return None
    return until(f"{partition} has a leader", watermarks)[1]


class Load:
    def __init__(self, topic, settings):
        self.topic = topic
        self.settings = settings | {"log_level": 0, "socket.connection.setup.timeout.ms": 5000, "reconnect.backoff.max.ms": 1000}
        # The values by partition and offset.
        self.acknowledged: dict[tuple, bytes] = {}
        self.consumed: dict[tuple, bytes] = {}
        self.errors: list[str] = []
        self.sent, self.pause = 0, 0.0
        admin = AdminClient(self.settings)
        admin.create_topics([NewTopic(topic, PARTITIONS, 3)], request_timeout=PATIENCE)[topic].result()
        self.producer = Producer(self.settings | {"enable.idempotence": True, "message.timeout.ms": 0})
        self.stopping = threading.Event()
        self.threads = [threading.Thread(target=work, daemon=True) for work in (self.produce, self.consume)]
        for thread in self.threads:
            thread.start()

    def produce(self):
        for number in itertools.count():
            self.producer.produce(self.topic, value(number), partition=number % PARTITIONS, on_delivery=self.delivered)
            self.sent += 1
            self.producer.poll(0)
            if self.stopping.wait(0.02):
                self.producer.flush(PATIENCE)
                return

    def delivered(self, error, record):
        place = (record.partition(), record.offset())
        if error or place in self.acknowledged:
            self.errors.append(f"producing {record.value()[:9]} at {place}: {error or 'the offset was acknowledged before'}")
            return
        self.acknowledged[place] = record.value()
        self.pause = max(self.pause, record.latency())

    def reader(self):
        consumer = Consumer(self.settings | {"group.id": "check", "enable.auto.commit": False, "auto.offset.reset": "error"})
        consumer.assign([TopicPartition(self.topic, p, OFFSET_BEGINNING) for p in range(PARTITIONS)])
        return consumer

    def consume(self):
        consumer = self.reader()
        while not self.stopping.wait(0.1):
            for record in consumer.consume(1000, 0):
                if not record.error():
                    self.consumed[record.partition(), record.offset()] = record.value()
                elif record.error().code() == KafkaError._AUTO_OFFSET_RESET:
                    self.errors.append(f"consuming: {record.error()}")
        consumer.close()

    def read_all(self):
        """Reads up to the present end offsets. Under load, a consumer may never get an end-of-partition event."""
        consumer, records = self.reader(), {}
        last = {(p, end_offset(consumer, TopicPartition(self.topic, p)) - 1) for p in range(PARTITIONS)}

        def read():
            for record in consumer.consume(100_000, 0.5):
                if not record.error():
                    records[record.partition(), record.offset()] = record.value()
            return last <= records.keys()
        until("the topic is read", read)
        consumer.close()
        return records

    def progress(self):
        """Waits until a record that is produced from now on has been acknowledged and consumed in every partition."""
        wanted = {value(self.sent + n) for n in range(PARTITIONS)}
        until("new records are acknowledged and consumed",
              lambda: self.errors or (wanted <= set(self.acknowledged.copy().values()) and wanted <= set(self.consumed.copy().values())))
        want("the clients' errors", self.errors, [])

    def check(self):
        """Compares the log with what was acknowledged and consumed."""
        self.progress()
        acknowledged, consumed = self.acknowledged.copy(), self.consumed.copy()
        log = self.read_all()
        want("acknowledged records that are lost or changed", sorted(p for p, v in acknowledged.items() if log.get(p) != v), [])
        want("consumed records that are lost or changed", sorted(p for p, v in consumed.items() if log.get(p) != v), [])
        want("records that are duplicated or out of order", [(p, o) for (p, o), v in log.items() if v != value(o * PARTITIONS + p)], [])
        print(f"   {len(acknowledged)} acknowledged records are intact; the slowest took {self.pause:.1f} s", flush=True)
        self.pause = 0.0

    def finish(self):
        self.check()
        self.stopping.set()
        for thread in self.threads:
            thread.join()
        # An open producer would auto-create its topic in the next cluster at the same address.
        self.producer.close()
        want("acknowledged records", len(self.acknowledged), self.sent)
