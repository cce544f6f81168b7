"""The work of a producer and of consumers with librdkafka, once for each line TOPIC API PROTOCOL. It answers OUTCOME and what was told.

PROTOCOL is that of the group. With read, or minimum, there is only a consumer without a group; with follow, only one with a group.
With admin there is an administrator, with transactions a producer that has them."""

import sys
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition

import answers_more

LIMIT = 10
TRIES = 10
BASE = {"bootstrap.servers": sys.argv[1], "client.id": sys.argv[2], "retry.backoff.ms": 20, "retry.backoff.max.ms": 100,
        "topic.metadata.refresh.fast.interval.ms": 50, "log_level": 0}


class Ended(Exception):
    """The client does not go on."""


class Work:
    def __init__(self):
        self.told = None  # the first error that the application got

    def note(self, error):
        if error.fatal() or error.code() == KafkaError._FATAL:
            raise Ended(str(error))
        self.told = self.told or error.name()

    def send(self, producer, topic, value):
        for _ in range(TRIES):
            done = []
            try:
                producer.produce(topic, value, partition=0, on_delivery=lambda error, _: done.append(error))
            except KafkaException as e:  # what is known of the topic already; it is asked about again after a second
                self.note(e.args[0])
                time.sleep(0.5)
                continue
            producer.flush(LIMIT + 2)
            if not done:
                break
            if done[0] is None:
                return
            self.note(done[0])
        raise Ended("the producer sends nothing any more")

    def consumer(self, **more):
        return Consumer({**BASE, "group.id": "none", "enable.auto.commit": False, "auto.offset.reset": "earliest", "fetch.wait.max.ms": 100,
                         "fetch.error.backoff.ms": 20, **{k.replace("_", "."): v for k, v in more.items()}})

    def read(self, consumer, *values):
        """Polls until all values have come; a record may come again."""
        missing = set(values)
        end = time.monotonic() + LIMIT
        while missing:
            if time.monotonic() > end:
                raise Ended("the consumer reads nothing any more")
            self.poll(consumer, missing)

    def poll(self, consumer, missing):
        message = consumer.poll(0.1)
        if message is None:
            return
        if message.error():
            self.note(message.error())
        else:
            missing.discard(message.value().decode())

    def commit(self, consumer, topic, offset):
        for _ in range(TRIES):
            try:
                for done in consumer.commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=False):
                    if done.error:
                        raise KafkaException(done.error)
                return
            except KafkaException as e:
                self.note(e.args[0])
                self.stay(consumer)  # a member that was sent away joins again
        raise Ended("the consumer commits nothing any more")

    def stay(self, consumer):
        """Polls for a few heartbeats."""
        end = time.monotonic() + 0.5
        while time.monotonic() < end:
            self.poll(consumer, set())

    def alone(self, topic, offset=0, **more):
        alone = self.consumer(**more)
        alone.assign([TopicPartition(topic, 0, offset)])
        self.read(alone, "0", "1", "2")
        alone.close()

    def all(self, topic, api, protocol):
        if protocol == "admin":
            return answers_more.administer(self, BASE, topic, api)
        if protocol == "transactions":
            return answers_more.transact(self, BASE, topic)
        if protocol == "read":
            return self.alone(topic)
        if protocol == "minimum":
            return self.alone(topic, fetch_min_bytes=1000000, max_partition_fetch_bytes=1000000, fetch_wait_max_ms=4000)
        producer = Producer({**BASE, "linger.ms": 0, "message.timeout.ms": LIMIT * 1000, "enable.idempotence": api == "InitProducerId"})
        if protocol != "follow":
            for i in range(3):
                self.send(producer, topic, str(i))
            self.alone(topic, 0 if api != "ListOffsets" else -2)
        group = {"group_protocol": "consumer"} if protocol == "consumer" else {"session_timeout_ms": 1500, "heartbeat_interval_ms": 100}
        member = self.consumer(group_id=topic, **group)
        member.subscribe([topic])
        self.read(member, "0", "1", "2")
        self.commit(member, topic, 3)
        if api == "Heartbeat":
            self.stay(member)
            self.send(producer, topic, "3")
            self.read(member, "3")
            self.commit(member, topic, 4)
        member.close()


def say(outcome, told):
    print(outcome, " ".join((told or "").split()), sep="\t", flush=True)


for line in sys.stdin:
    work = Work()
    try:
        work.all(*line.rstrip("\n").split("\t"))
        say("reports" if work.told else "goes on", work.told)
    except Exception as e:  # whatever the client raises is what came of the answer
        say("ends", f"{e!r}" + (f", after {work.told}" if work.told else ""))  # here, since the consumer may hang when it is closed
