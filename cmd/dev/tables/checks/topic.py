"""Produces records, and remembers the rows that their table must have."""

from datetime import UTC, datetime, timedelta
from typing import Any

from cluster import PATIENCE_SECONDS, Cluster, eventually
from compare import Filter, same, same_rows
from confluent_kafka import Producer
from readers import PyIceberg, Reader, Row

PARTITIONS = 3
# Records are a minute apart, and record 30 is the first of a new day.
START = datetime(2024, 2, 28, 23, 30, tzinfo=UTC)
MIDNIGHT = START + timedelta(minutes=30)
HEADERS: list[Any] = [[], [("trace", b"\x00\xff")], [("a", b"1"), ("a", None), ("ü", b"")], []]

BASE_FILTERS = [Filter("kafka_offset", "=", 7), Filter("kafka_partition", ">", 1), Filter("kafka_key", "IS NULL"),
                Filter("kafka_timestamp", "<", MIDNIGHT), Filter("kafka_timestamp", "=", MIDNIGHT)]


class Topic:
    def __init__(self, cluster: Cluster, name: str, *configs: str) -> None:
        self.cluster, self.name = cluster, name
        self.producer = Producer(cluster.client_config() | {"enable.idempotence": True, "compression.type": "lz4", "allow.auto.create.topics": False})
        self.rows: list[Row] = []
        self.sent = 0
        flags = " ".join(f"-c {config}" for config in ("retention.ms=-1", "table.commit.interval.ms=300", *configs))
        cluster.cli(f"topic create {name} -p {PARTITIONS} {flags}")

    def set(self, *configs: str) -> None:
        self.cluster.cli(f"config alter topic {self.name} " + " ".join(f"--set {config}" for config in configs))

    def send(self, value: bytes | None, columns: Row) -> None:
        n = self.sent
        self.sent += 1
        key = [f"key-{n % 11}".encode(), b"\xff" * 40, None, b"", b"\x00"][n % 5]
        at, headers = START + timedelta(minutes=n, milliseconds=n % 10), HEADERS[n % len(HEADERS)]
        row = {"kafka_key": key, "kafka_timestamp": at, "kafka_headers": [{"key": k, "value": v} for k, v in headers]} | columns

        def delivered(error: Any, message: Any) -> None:
            same(error, None, f"error of record {n} of {self.name}")
            self.rows.append(row | {"kafka_partition": message.partition(), "kafka_offset": message.offset()})

        self.producer.produce(self.name, value, key, partition=n % PARTITIONS, timestamp=round(at.timestamp() * 1000), headers=headers, on_delivery=delivered)

    def send_raw(self, count: int) -> None:
        for n in range(self.sent, self.sent + count):
            value = [f"record {n}".encode(), None, b"", bytes(range(255, -1, -1))][n % 4]
            self.send(value, {"kafka_value": value})

    def flush(self) -> None:
        same(self.producer.flush(PATIENCE_SECONDS), 0, f"undelivered records of {self.name}")

    def await_table(self) -> None:
        """Waits until the brokers report enough rows. From then on, a query gets no second try."""
        self.flush()

        def complete() -> None:
            status = self.cluster.status(self.name)
            assert status["state"] == "active" and not status.get("rebuilding") and status["rows"] >= len(self.rows), (
                f"got {status}, want an active table of {len(self.rows)} rows")

        eventually(complete)

    def check(self, reader: Reader, where: Filter | None = None) -> None:
        what = f"{type(reader).__name__}, table {self.name}"
        substitutes = reader.null_substitutes(self.name) if isinstance(reader, PyIceberg) else {}
        rows = [substitutes | row for row in self.rows]
        if where is None:
            same_rows(reader.read(self.name), rows, what)
            return
        want = [row for row in rows if where.accepts(row)]
        assert 0 < len(want) < len(self.rows), f"{what}: {where.sql()} selects {len(want)} produced rows, want some but not all"
        same_rows(reader.read(self.name, where.sql()), want, f"{what} WHERE {where.sql()}")
