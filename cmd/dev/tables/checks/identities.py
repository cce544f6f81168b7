"""PostgreSQL tables whose events are ambiguous. Each table must be right, mark its rows, or pause with a remedy that works."""

from contextlib import ExitStack
from pathlib import Path
from random import Random

from cluster import Cluster, eventually
from columns import POSTGRES
from connect import Connect, avro_converters
from main import run_step
from postgres import Database, start_postgres
from readers import start_duckdb

TEXT = "__debezium_unavailable_value"
LARGE = "(SELECT string_agg(md5(g::text), '') FROM generate_series(1, 300) g)"
# Debezium has no placeholder for arrays of these types.
ELEMENTS = {"float8": "random()", "int2": "g::int2", "mood": "'calm'::mood", "timestamptz": "now()"}
ARRAYS = ", ".join(f"v_{name} {name}[]" for name in ELEMENTS)
REQUIRED = ", ".join(f"{c.name} {c.source_type} NOT NULL" for c in POSTGRES if not c.source_type.endswith("[]"))
# Each table has its columns and its replica identity.
TABLES = {
    "deferred": ("id int PRIMARY KEY DEFERRABLE, v text", "FULL"),
    "indexed": ("id serial PRIMARY KEY, v text NOT NULL UNIQUE", "USING INDEX indexed_v_key"),
    "uuids": ("id uuid PRIMARY KEY DEFAULT gen_random_uuid(), v int NOT NULL UNIQUE, n int DEFAULT 3", "USING INDEX uuids_v_key"),
    "zero": (f"id int PRIMARY KEY, n int DEFAULT 3, p point NOT NULL, {REQUIRED}", "DEFAULT"),
    "zero_full": (f"id int PRIMARY KEY, n int NOT NULL DEFAULT 3, p point NOT NULL, {REQUIRED}", "FULL"),
    "texts": ("id int PRIMARY KEY, v text", "DEFAULT"),
    "texts_full": ("id int PRIMARY KEY, v text", "FULL"),
    "arrays": (f"id int PRIMARY KEY, {ARRAYS}", "DEFAULT"),
}


def topics(table: str) -> list[str]:
    return [f"{prefix}.public.{table}" for prefix in ("json", "avro")]


class Tables:
    def __init__(self, cluster: Cluster, postgres: Database) -> None:
        self.cluster, self.postgres = cluster, postgres
        postgres.run("CREATE TYPE mood AS ENUM ('calm', 'glad')")
        for table, (columns, identity) in TABLES.items():
            postgres.run(f"CREATE TABLE {table} ({columns}); ALTER TABLE {table} REPLICA IDENTITY {identity}")
            for topic in topics(table):
                cluster.cli(f"topic create {topic} --partitions 1 -c table.enable=true -c table.mode=upsert -c table.commit.interval.ms=1000")
        postgres.run("INSERT INTO deferred VALUES (1, 'a'), (2, 'a'), (3, 'c')")
        self.db = start_duckdb()
        self.db.execute(f"ATTACH '' AS lake (TYPE iceberg, ENDPOINT 'http://{cluster.http[0]}/iceberg', ACCESS_DELEGATION_MODE 'none', AUTHORIZATION_TYPE 'none')")

    def await_rows(self, table: str, columns: str, want: list[tuple[object, ...]]) -> None:
        def equal() -> None:
            for topic in topics(table):
                status = self.cluster.status(topic)
                assert (status["state"], status["lag"], status["rows"]) == ("active", 0, len(want)), f"got {status}, want {len(want)} rows"
                got = self.db.execute(f'SELECT {columns} FROM lake.millrace."{topic}" ORDER BY id').fetchall()
                assert got == want, f"{topic}: got {got}, want {want}"
                self.cluster.cli(f"table verify {topic}", status=1 if status.get("incompleteRows") else 0)

        eventually(equal)

    def await_equal(self, table: str, columns: str) -> None:
        rows = self.postgres.rows(f"SELECT {columns} FROM {table} ORDER BY id")
        self.await_rows(table, f"{columns}, kafka_error", [(*row.values(), None) for row in rows])

    def await_pause(self, table: str, reason: str) -> None:
        def paused() -> None:
            for topic in topics(table):
                status = self.cluster.status(topic)
                assert status["state"] == "paused" and reason in status["reason"], f"got {status}, want a pause for {reason}"
                try:
                    result = self.cluster.cli(f"table verify {topic}")
                except AssertionError as failure:
                    result = failure
                assert reason in str(result), f"verify {topic}: got {result}, want a failure for {reason}"

        eventually(paused)

    def start_again(self, table: str) -> None:
        """An update of every row does the same as a snapshot."""
        for topic in topics(table):
            for command in ("topic delete-records {} --before end", "table rebuild {}", "table describe {} --wait --timeout 5m", "table accept-gaps {}"):
                self.cluster.cli(command.format(topic))
        self.postgres.run(f"UPDATE {table} SET v = v")


def deferrable_key(t: Tables) -> None:
    t.await_equal("deferred", "id, v")
    t.postgres.run("UPDATE deferred SET id = id + 10")
    t.await_equal("deferred", "id, v")
    t.postgres.run("UPDATE deferred SET id = id + 1")
    t.await_pause("deferred", "DEFERRABLE")
    t.postgres.run("ALTER TABLE deferred DROP CONSTRAINT deferred_pkey, ADD PRIMARY KEY (id)")
    t.start_again("deferred")
    t.await_equal("deferred", "id, v")


def identity_using_index(t: Tables) -> None:
    t.postgres.run("INSERT INTO indexed VALUES (0, 'a'), (1, 'b'), (2, 'c'); DELETE FROM indexed WHERE id = 1")
    t.postgres.run("INSERT INTO uuids (v) VALUES (1), (2); DELETE FROM uuids WHERE v = 1")
    for table in ("indexed", "uuids"):
        t.await_pause(table, "USING INDEX")
    t.postgres.run("ALTER TABLE indexed REPLICA IDENTITY FULL")
    t.start_again("indexed")
    t.postgres.run("DELETE FROM indexed WHERE id = 0")
    t.await_equal("indexed", "id, v")


def real_key_of_zero(t: Tables) -> None:
    """Neither Debezium's filler nor the real value of any type may look like that of another row."""
    r = Random(1)
    for table in ("zero", "zero_full"):
        for key in [0] * 10 + [1]:
            values = ", ".join(c.value(r) for c in POSTGRES if not c.source_type.endswith("[]"))
            t.postgres.run(f"DELETE FROM {table}; INSERT INTO {table} VALUES ({key}, 4, '(1,2)', {values})")
        t.await_equal(table, "id")


def placeholder_as_value(t: Tables) -> None:
    for table, last in (("texts", 3), ("texts_full", 4)):
        t.postgres.run(f"INSERT INTO {table} VALUES (1, '{TEXT}'), (2, 'short'), (3, NULL), (4, {LARGE}), (5, {LARGE});"
                       f"UPDATE {table} SET v = '{TEXT}' WHERE id <= {last}; UPDATE {table} SET id = id; INSERT INTO {table} VALUES (6, 'end')")
    t.await_equal("texts_full", "id, v")
    rows = t.postgres.rows("SELECT id, CASE WHEN id NOT IN (2, 3) THEN v END AS v, id IN (2, 3) AS marked FROM texts ORDER BY id")
    t.await_rows("texts", "id, v, kafka_error IS NOT NULL", [tuple(row.values()) for row in rows])


def arrays_without_placeholder(t: Tables) -> None:
    values = ", ".join(f"array_agg({value})" for value in ELEMENTS.values())
    t.postgres.run(";".join(f"ALTER TABLE arrays ALTER v_{name} SET STORAGE EXTERNAL" for name in ELEMENTS))
    for key, length in enumerate([1500, 2, 0, 1500], 1):
        t.postgres.run(f"INSERT INTO arrays SELECT {key}, {values} FROM generate_series(1, {length}) g")
    t.postgres.run("UPDATE arrays SET id = id WHERE id < 4; UPDATE arrays SET v_float8 = NULL WHERE id = 2; UPDATE arrays SET id = 5 WHERE id = 4")
    names = ", ".join(f"v_{name}" for name in ELEMENTS)
    t.await_rows("arrays", f"id, contains(kafka_error, '{names}')", [(1, True), (2, None), (3, None), (5, True)])
    t.postgres.run("ALTER TABLE arrays REPLICA IDENTITY FULL; UPDATE arrays SET id = id + 10")
    t.await_equal("arrays", "id, v_float8, v_int2, v_mood")


def check_identities(millrace: str, debezium: Path, work: Path, addresses: list[str]) -> None:
    with ExitStack() as running:
        cluster = running.enter_context(Cluster(millrace, work, addresses[:3], [f"table.url=file://{work}/lake"]))
        (work / "lake").mkdir()
        cluster.start(*cluster.nodes)
        postgres = running.enter_context(start_postgres(addresses[3], work / "postgres.log"))
        tables = Tables(cluster, postgres)
        connectors = [postgres.connector("json", "json", *TABLES), postgres.connector("avro", "avro", *TABLES) | avro_converters(cluster)]
        running.enter_context(Connect(debezium, addresses[4], cluster, connectors))
        for step in (deferrable_key, identity_using_index, real_key_of_zero, placeholder_as_value, arrays_without_placeholder):
            run_step("identities", step, tables)
