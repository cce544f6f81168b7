"""An exactly-once job of librdkafka: job.py BROKERS NAME SECONDS.

It copies numbers from NAME-in to NAME-out, one in each transaction, with a pause of SECONDS after each. It prints a line
for each commit. When its standard input ends, it checks that NAME-out has each copied number exactly once.
"""

import select
import sys

from confluent_kafka import (
    OFFSET_BEGINNING,
    Consumer,
    KafkaError,
    KafkaException,
    Producer,
    TopicPartition,
)

NUMBERS = 10_000
TIMEOUT = 60


class Job:
    def __init__(self, brokers: str, name: str) -> None:
        self.source, self.sink = name + "-in", name + "-out"
        self.config = {"bootstrap.servers": brokers, "log_level": 0}
        feeder = Producer(self.config)
        for number in range(NUMBERS):
            feeder.produce(self.source, str(number), partition=0)
        if feeder.flush(TIMEOUT):
            sys.exit("the input was not written")
        self.consumer = Consumer(self.config | {"group.id": name, "enable.auto.commit": False, "auto.offset.reset": "earliest"})
        self.consumer.subscribe([self.source])
        self.producer = Producer(self.config | {"transactional.id": name})
        self.producer.init_transactions(TIMEOUT)

    def copy_one(self) -> int:
        """Commits one transaction, and returns the offset after its record. Any error ends the job."""
        record = self.consumer.poll(TIMEOUT)
        if record is None:
            sys.exit("got no input")
        if error := record.error():
            raise KafkaException(error)
        end = int(record.value() or b"") + 1  # each number is its offset
        self.producer.begin_transaction()
        self.producer.produce(self.sink, record.value(), partition=0)
        position = [TopicPartition(self.source, 0, end)]
        self.producer.send_offsets_to_transaction(position, self.consumer.consumer_group_metadata(), TIMEOUT)
        self.producer.commit_transaction(TIMEOUT)
        return end

    def copied(self, at_least: int) -> list[int]:
        """Returns the committed numbers of the output. The last marker may be written after its commit has returned."""
        reader = Consumer(self.config | {"group.id": "unused", "enable.auto.commit": False, "enable.partition.eof": True})
        reader.assign([TopicPartition(self.sink, 0, OFFSET_BEGINNING)])
        numbers: list[int] = []
        while (record := reader.poll(TIMEOUT)) is not None:
            error = record.error()
            if error is None:
                numbers.append(int(record.value() or b""))
            elif error.code() != KafkaError._PARTITION_EOF:
                raise KafkaException(error)
            elif len(numbers) >= at_least:
                break
        reader.close()
        return numbers


def main() -> None:
    brokers, name, seconds = sys.argv[1:]
    job = Job(brokers, name)
    while True:
        end = job.copy_one()
        print("committed", end, flush=True)
        if select.select([sys.stdin], [], [], float(seconds))[0]:
            break
    job.consumer.close()
    if (got := job.copied(end)) != list(range(end)):
        sys.exit(f"got the numbers {got}, want each from 0 to {end - 1} once")


if __name__ == "__main__":
    main()
