"""The steps of a run. Later steps build on the topics of every_type."""

import os
import subprocess
import sys
import time
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import requests
from cluster import PASSWORD, PATIENCE_SECONDS, Cluster, eventually
from compare import Containing, same, same_rows
from confluent_kafka import Producer
from formats import AvroTopic, JSONTopic, ProtobufTopic
from readers import Catalog, DuckDB, PyIceberg, Reader, Spark, start_duckdb
from topic import BASE_FILTERS, PARTITIONS, Topic

ENABLE = "table.enable=true"


class Setup:
    """A running cluster with its topics and readers."""

    def __init__(self, cluster: Cluster, catalog: Catalog, session: Any) -> None:
        self.cluster, self.catalog = cluster, catalog
        self.pyiceberg = PyIceberg(catalog)
        self.readers: list[Reader] = [self.pyiceberg, DuckDB(catalog)]
        if session:
            self.spark = Spark(session, catalog)
            self.readers.append(self.spark)
        self.typed = [AvroTopic(cluster, "avro"), ProtobufTopic(cluster, "protobuf"), JSONTopic(cluster, "json")]
        self.raw = Topic(cluster, "Raw.events-1", "table.partitioning=hour", "table.merge.enable=false")
        self.topics = [*self.typed, self.raw]

    def send(self, count: int) -> None:
        for topic in self.typed:
            topic.send_typed(count)
        self.raw.send_raw(count)

    def read(self, topic: Topic) -> None:
        topic.await_table()
        for reader in self.readers:
            topic.check(reader)

    def check(self, *topics: Topic) -> None:
        for topic in topics:
            self.read(topic)
            self.cluster.cli(f"table verify {topic.name}")

    def head(self, topic: Topic) -> Any:
        return self.pyiceberg.load(topic.name).current_snapshot()


def every_type(s: Setup) -> None:
    """Half of the records are older than their table."""
    s.send(60)
    for topic in s.topics:
        topic.flush()
        topic.set(ENABLE)
    for typed in s.typed:
        typed.send(None, {})
        truncated = typed.encode(typed.sample(1)[0])[:-1]
        for bad in (b"no schema id", b"\x00\x7f\xff\xff\xff\x00", truncated):
            typed.send(bad, {"kafka_value": bad, "kafka_error": Containing("schema")})
    s.send(60)
    s.check(*s.topics)
    for reader in s.readers:
        same(reader.tables(), sorted(topic.name for topic in s.topics), f"tables that {type(reader).__name__} lists")


def described_connections(s: Setup) -> None:
    """Runs the lines that `table describe` prints, with their placeholders filled in."""
    described = s.cluster.cli(f"table describe {s.raw.name}")
    secrets = {"ACCESS_KEY": os.environ["AWS_ACCESS_KEY_ID"], "SECRET_KEY": os.environ["AWS_SECRET_ACCESS_KEY"], "USER": "admin", "PASSWORD": PASSWORD}
    # Without these, an engine would contact AWS.
    required = [s.catalog.s3, os.environ["AWS_REGION"]] if described["storage"]["url"].startswith("s3:") else []
    scripts = {}
    for reader in described["readers"]:
        script = "\n".join([*reader["connect"], reader["query"]])
        for text in [*required, "http://127.0.0.1:"]:
            same(script, Containing(text), f"lines for {reader['name']}")
        assert "HTTP-ADDRESS" not in script, f"got {script}, want a broker's address"
        for placeholder, value in secrets.items():
            script = script.replace(placeholder, value)
        scripts[reader["name"]] = script
    same(len(start_duckdb().execute(scripts["duckdb"]).fetchall()), 10, "rows of DuckDB's query")
    same(subprocess.check_output([sys.executable, "-c", scripts["pyiceberg"]], text=True), Containing("kafka_offset: [["), "output of pyiceberg's query")


def latest_row_query(s: Setup) -> None:
    """Runs the manual's query on one partition, since this producer spreads each key over all of them."""
    query = Path("docs/tables.md").read_text().split("```sql")[1].split("```")[0]
    source = f'(FROM lake.millrace."{s.raw.name}" WHERE kafka_partition = 0)'
    latest = {row["kafka_key"]: row for row in s.raw.rows if row["kafka_partition"] == 0 and row["kafka_key"] is not None}
    want = [row | {"newest": 1} for row in latest.values() if row["kafka_value"] is not None]
    same_rows(DuckDB(s.catalog).sql(query.replace("lake.millrace.orders", source)), want, "latest rows")


def tiered_records(s: Setup) -> None:
    topic = Topic(s.cluster, "tiered", "remote.storage.enable=true", "local.retention.ms=1000")
    topic.send_raw(300)
    topic.flush()

    def only_in_bucket() -> None:
        usage = [(t["localBytes"], t["remoteBytes"] > 0) for t in s.cluster.cli("remote status")["topics"] if t["topic"] == topic.name]
        same(usage, [(0, True)], "local bytes, and whether the bucket has any")

    eventually(only_in_bucket)
    topic.set(ENABLE)
    topic.send_raw(30)
    s.check(topic)


def transactions(s: Setup) -> None:
    topic = Topic(s.cluster, "transactions")
    topic.producer = producer = Producer(s.cluster.client_config() | {"transactional.id": "tables", "transaction.timeout.ms": 600_000})
    producer.init_transactions(PATIENCE_SECONDS)
    for end in ("commit", "abort", "commit", "commit later", "abort", "commit"):
        before = len(topic.rows)
        producer.begin_transaction()
        topic.send_raw(20)
        topic.flush()
        topic.rows, pending = topic.rows[:before], topic.rows[before:]
        if end == "commit later":
            topic.set(ENABLE)
            s.check(topic)
        if end == "abort":
            producer.abort_transaction(PATIENCE_SECONDS)
        else:
            producer.commit_transaction(PATIENCE_SECONDS)
            topic.rows += pending
    s.check(topic)


def schema_changes(s: Setup) -> None:
    """A producer of the old schema keeps writing after the change."""
    for topic in s.typed:
        for version in (2, 1, 2):
            topic.use(version)
            topic.send_typed(20)
    s.check(*s.typed)


def kills(s: Setup) -> None:
    """Kills the committer, and then all brokers, while records arrive and commits follow each other closely."""
    def load() -> None:
        for _ in range(12):
            time.sleep(0.05)
            s.send(3)

    for topic in s.topics:
        topic.set("table.commit.interval.ms=100")
    controller = s.cluster.cli("cluster describe")["controller"]
    load()
    s.cluster.kill(controller)
    load()
    for topic in s.topics:
        topic.await_table()
    s.cluster.start(controller)
    load()
    s.cluster.kill(*s.cluster.nodes)
    s.cluster.start(*s.cluster.nodes)
    s.send(3)
    s.check(*s.topics)
    for topic in s.topics:
        topic.set("table.commit.interval.ms=500")


def filtered_queries(s: Setup) -> None:
    for reader in s.readers:
        for where in BASE_FILTERS:
            s.raw.check(reader, where)
        for topic in s.typed:
            for where in topic.filters:
                topic.check(reader, where)
    files = list(s.pyiceberg.load(s.raw.name).scan(row_filter="kafka_offset = 7").plan_files())
    assert len(files) <= PARTITIONS, f"a query for one offset reads {len(files)} files, want at most one for each of {PARTITIONS} partitions"


def append_until_merged(s: Setup, topic: Topic, send: Callable[[int], None]) -> None:
    since = s.head(topic).sequence_number

    def merged() -> None:
        send(3)
        snapshots = [snapshot for snapshot in s.pyiceberg.load(topic.name).snapshots() if snapshot.sequence_number > since]
        assert any(snapshot.summary["deleted-data-files"] not in (None, "0") for snapshot in snapshots), (
            f"got {len(snapshots)} new snapshots of {topic.name}, want one that merges files")

    eventually(merged)


def maintenance(s: Setup) -> None:
    topic = s.typed[1]
    append_until_merged(s, topic, topic.send_typed)
    old = s.head(topic).sequence_number
    topic.set("table.snapshot.retention.ms=1000")

    def expired() -> None:
        topic.send_typed(1)
        oldest = min(snapshot.sequence_number for snapshot in s.pyiceberg.load(topic.name).snapshots())
        assert oldest > old, f"the oldest snapshot has sequence number {oldest}, want more than {old}"

    eventually(expired)
    topic.set("table.snapshot.retention.ms=-1")
    s.check(topic)


def rebuild(s: Setup) -> None:
    topic = s.typed[2]

    def files() -> set[str]:
        return {task.file.file_path for task in s.pyiceberg.load(topic.name).scan().plan_files()}

    old = files()
    s.cluster.cli(f"table rebuild {topic.name} --yes")
    topic.send_typed(3)
    s.check(topic)
    same(files() & old, set(), "files from before the rebuild")


def access_control(s: Setup) -> None:
    def status(method: str, table: str, login: tuple[str, str] | None) -> int:
        return requests.request(method, f"{s.catalog.url}/v1/namespaces/millrace/tables/{table}", auth=login, timeout=30).status_code

    analyst = ("analyst", PASSWORD)
    same(status("GET", "avro", None), 401, "status without credentials")
    same(status("GET", "avro", ("admin", "wrong")), 401, "status with a wrong password")
    same(status("GET", "avro", analyst), 403, "status without an ACL")
    same(status("DELETE", "avro", ("admin", PASSWORD)), 403, "status of dropping a table")
    s.cluster.cli("acl allow analyst read avro")
    eventually(lambda: same(status("GET", "avro", analyst), 200, "status with READ"))
    same(status("GET", "json", analyst), 403, "status for another topic")
    for engine in (PyIceberg, DuckDB):
        reader = engine(replace(s.catalog, user="analyst"))
        same(reader.tables(), ["avro"], f"tables that {engine.__name__} lists for the analyst")
        s.typed[0].check(reader)


def deleted_topic(s: Setup) -> None:
    s.cluster.cli(f"topic delete {s.raw.name} --yes")
    # A commit of another table shows that the committer has run since.
    s.typed[0].send_typed(3)
    s.typed[0].await_table()
    for reader in s.readers:
        s.raw.check(reader)


def roll_back(s: Setup, rollback: Callable[[str, int], object]) -> None:
    """The rows that a rollback removes come from the log again."""
    topic = s.typed[0]
    topic.set("table.merge.enable=false")  # a merge would conflict with the user's commit
    target = s.head(topic).snapshot_id
    topic.send_typed(30)
    topic.await_table()
    rollback(topic.name, target)
    topic.send_typed(3)
    s.check(topic)


def rollback_by_pyiceberg(s: Setup) -> None:
    roll_back(s, lambda table, target: s.pyiceberg.load(table).manage_snapshots().rollback_to_snapshot(target).commit())


def rollback_by_spark(s: Setup) -> None:
    roll_back(s, lambda table, target: s.spark.call("rollback_to_snapshot", table, f"snapshot_id => {target}L"))


def rewrite_and_expiry_by_spark(s: Setup) -> None:
    """The main branch keeps no snapshot or data file of Millrace's, and the restarted brokers remember no offsets."""
    for topic in s.typed:
        topic.set("table.merge.enable=false")
    s.cluster.kill(*s.cluster.nodes)
    for topic in s.typed:
        s.spark.call("rewrite_data_files", topic.name, "options => map('rewrite-all', 'true')")
        s.spark.call("expire_snapshots", topic.name, "older_than => TIMESTAMP '2999-01-01 00:00:00'", "retain_last => 1")
        head = s.head(topic)
        same(head.summary["engine-name"], "spark", "writer of the current snapshot")
        same(s.pyiceberg.load(topic.name).snapshot_by_id(head.parent_snapshot_id), None, "its parent")
    s.cluster.start(*s.cluster.nodes)
    for topic in s.typed:
        topic.set("table.merge.enable=true")
        append_until_merged(s, topic, topic.send_typed)
    s.check(*s.typed)


def row_deletes_by_spark(s: Setup) -> None:
    """Rows that a user removed with position deletes stay removed when there are enough files to merge."""
    topic = Topic(s.cluster, "deletes", ENABLE)
    topic.send_raw(60)
    topic.await_table()
    table = f"{s.spark.name}.millrace.{topic.name}"
    s.spark.session.sql(f"ALTER TABLE {table} SET TBLPROPERTIES ('write.delete.mode' = 'merge-on-read')")
    s.spark.session.sql(f"DELETE FROM {table} WHERE kafka_offset = 15")
    same(s.head(topic).summary["total-position-deletes"], str(PARTITIONS), "position deletes")
    for _ in range(15):
        topic.send_raw(3)
        topic.await_table()
    topic.rows = [row for row in topic.rows if row["kafka_offset"] != 15]
    s.read(topic)
