"""Debezium, at its defaults, copies tables with every common column type from PostgreSQL and MariaDB, through migrations and kills.

In DuckDB, EXCEPT between each source and its table must be empty both ways. The table's columns are compared as they are.
"""

import argparse
import time
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path
from random import Random

import pyarrow
import requests
from cluster import Cluster, eventually
from columns import MARIADB, POSTGRES, WORDS, Column, decimal, integer, quoted
from connect import Connect, avro_converters
from identities import check_identities
from main import run_step
from mariadb import MariaDB, start_mariadb
from page import follow_page, open_shell
from postgres import Database, start_postgres
from readers import start_duckdb
from recipe import check_recipe

ROWS = 60


@dataclass
class Source:
    """A table of a database, and the topics that have its changes."""

    database: Database | MariaDB
    name: str
    topics: list[str]
    columns: list[Column]
    # With large values and PostgreSQL's default replica identity, an update of the key loses them.
    loses_values: bool = False
    key_type: str = "INTEGER"
    ids: list[int] = field(default_factory=list)
    moved: set[int] = field(default_factory=set)
    last_id: int = 0

    def create(self, r: Random) -> None:
        self.database.run(f"CREATE TABLE {self.name} (id int PRIMARY KEY, {', '.join(f'{c.name} {c.source_type}' for c in self.columns)})")
        self.database.run(";".join(self.insert(r, None) for _ in range(ROWS)))

    def new_id(self) -> int:
        self.last_id += 1
        return self.last_id

    def insert(self, r: Random, key: int | None) -> str:
        self.ids.append(key or self.new_id())
        values = ", ".join(random_value(r, c) for c in self.columns)
        return f"INSERT INTO {self.name} (id, {', '.join(c.name for c in self.columns)}) VALUES ({self.ids[-1]}, {values})"

    def statement(self, r: Random) -> str:
        key, choice = r.choice(self.ids), r.random()
        delete = f"DELETE FROM {self.name} WHERE id = {key}"
        if choice < 0.6:
            changes = ", ".join(f"{c.name} = {random_value(r, c)}" for c in r.sample(self.columns, r.randint(1, 3)))
            return f"UPDATE {self.name} SET {changes} WHERE id = {key}"
        if choice < 0.75 or len(self.ids) < 10:
            return self.insert(r, None)
        if choice < 0.8:
            return f"BEGIN; {delete}; ROLLBACK"
        self.ids.remove(key)
        if choice < 0.9:
            return delete
        if choice < 0.95:
            return f"{delete}; {self.insert(r, key)}"
        self.ids.append(self.new_id())
        self.moved.add(self.ids[-1])
        return f"UPDATE {self.name} SET id = {self.ids[-1]} WHERE id = {key}"

    def alter_type(self, name: str, source_type: str) -> None:
        clause = f"MODIFY {name} {source_type}" if isinstance(self.database, MariaDB) else f"ALTER {name} TYPE {source_type}"
        self.database.run(f"ALTER TABLE {self.name} {clause}")

    def retype(self, column: Column) -> None:
        self.alter_type(column.name, column.source_type)
        self.columns = [column if c.name == column.name else c for c in self.columns]


def random_value(r: Random, column: Column) -> str:
    return "NULL" if r.random() < 0.1 else column.value(r)


class Lake:
    def __init__(self, cluster: Cluster, postgres: Database, mariadb: MariaDB, seed: int) -> None:
        self.cluster, self.postgres, self.random = cluster, postgres, Random(seed)
        self.kinds = Source(postgres, "kinds", ["json.public.kinds", "avro.public.kinds"], list(POSTGRES), loses_values=True)
        self.whole = Source(postgres, "whole", ["json.public.whole", "avro.public.whole"], list(POSTGRES))
        self.emptied = Source(postgres, "emptied", ["avro.public.emptied"], POSTGRES[:4])
        self.maria = Source(mariadb, "kinds", ["maria.shop.kinds"], list(MARIADB))
        self.sources = [self.kinds, self.whole, self.emptied, self.maria]
        postgres.run("CREATE TYPE mood AS ENUM ('calm', 'glad')")
        for source in self.sources:
            source.create(self.random)
            layout = "--partitions 3 -c cleanup.policy=compact -c segment.ms=2000" if source is self.whole else "--partitions 1"
            for topic in source.topics:
                cluster.cli(f"topic create {topic} {layout} -c table.enable=true -c table.mode=upsert -c table.commit.interval.ms=1000")
        postgres.run("ALTER TABLE whole REPLICA IDENTITY FULL")
        cluster.registry().set_compatibility(level="NONE")  # a column changes from int to text
        # Only the connector for Avro has further properties: a converter, and events for TRUNCATE.
        avro = postgres.connector("avro", "avro", "kinds", "whole", "emptied") | avro_converters(cluster) | {"skipped.operations": "none"}
        self.connectors = [postgres.connector("json", "json", "kinds", "whole"), avro, mariadb.connector("maria", cluster.listen)]
        self.db = start_duckdb()
        self.db.execute(f"ATTACH '' AS lake (TYPE iceberg, ENDPOINT 'http://{cluster.http[0]}/iceberg', ACCESS_DELEGATION_MODE 'none', AUTHORIZATION_TYPE 'none')")

    def change_rows(self, statements: int) -> None:
        for source in self.sources:
            source.database.run(";".join(source.statement(self.random) for _ in range(statements)))

    def check(self) -> None:
        for source in self.sources:
            columns = [Column("id", "", source.key_type, str), *source.columns]
            rows = source.database.texts(source.name, [c.export.replace("{}", c.name) for c in columns])
            self.db.register("texts", pyarrow.table({c.name: pyarrow.array([row[i] for row in rows], pyarrow.string()) for i, c in enumerate(columns)}))
            self.db.execute(f"CREATE OR REPLACE TABLE source AS SELECT {', '.join(f'CAST({c.name} AS {c.duckdb_type}) AS {c.name}' for c in columns)} FROM texts")
            for topic in source.topics:
                self.await_equal(source, topic, columns)

    def await_equal(self, source: Source, topic: str, columns: list[Column]) -> None:
        def equal() -> None:
            status = self.cluster.status(topic)
            assert status["state"] == "active" and status["rows"] == len(source.ids) and status["lag"] == 0, f"got {status}, want {len(source.ids)} rows"
            self.db.execute(f'CREATE OR REPLACE TABLE stored AS FROM lake.millrace."{topic}"')
            marked = self.compare(source, topic, columns)
            counts = status["errorRows"], status.get("incompleteRows", 0)
            assert counts == (marked, marked), f"{topic}: got {status}, want {marked} error rows, all of them incomplete"
            print(f"        {topic}: {len(source.ids) - marked} rows equal the database's, {marked} are marked")

        eventually(equal)

    def compare(self, source: Source, topic: str, columns: list[Column]) -> int:
        """Returns the number of marked rows."""
        types = {row[0]: row[1] for row in self.db.execute("DESCRIBE stored").fetchall()}
        names = {c.name: f"{c.name}_2" if c.retyped and types.get(c.name) != c.duckdb_type else c.name for c in columns}
        wrong = {c.name: (types.get(names[c.name]), c.duckdb_type) for c in columns if types.get(names[c.name]) != c.duckdb_type}
        assert not wrong, f"{topic}: the columns' types are (got, want): {wrong}"
        marked = dict(self.db.execute("SELECT id, kafka_error FROM stored WHERE kafka_error IS NOT NULL").fetchall())
        excused = source.moved if source.loses_values else set()
        unexpected = {key: reason for key, reason in marked.items() if key not in excused or "REPLICA IDENTITY FULL" not in reason}
        assert not unexpected, f"{topic}: got the errors {unexpected}, want only marks after an update of the key"
        unmarked = f"WHERE id NOT IN ({', '.join(map(str, [0, *marked]))})"

        def differences(some: list[Column]) -> list[tuple[object, ...]]:
            want = f"SELECT {', '.join(c.name for c in some)} FROM source {unmarked}"
            got = f"SELECT {', '.join(names[c.name] for c in some)} FROM stored {unmarked}"
            both = f"(SELECT 'got', * FROM ({got} EXCEPT ALL {want})) UNION ALL (SELECT 'want', * FROM ({want} EXCEPT ALL {got}))"
            return list(self.db.execute(f"SELECT left(COLUMNS(*)::VARCHAR, 70) FROM ({both}) ORDER BY 2, 1 LIMIT 4").fetchall())

        assert not differences(columns), f"{topic} differs: { {c.name: rows for c in columns[1:] if (rows := differences([columns[0], c]))} }"
        return len(marked)


def initial_snapshot(lake: Lake, _: Connect) -> None:
    lake.check()
    # Until an update or a delete has shown the replica identity, a null array after an update of the key is marked.
    lake.postgres.run("UPDATE whole SET small = 1")
    lake.check()


def row_changes(lake: Lake, _: Connect) -> None:
    for _round in range(4):
        lake.change_rows(40)
        time.sleep(1)  # so that the rows are spread over commits
    lake.check()


def migrate(source: Source, step: int) -> None:
    if step == 0:
        source.database.run(f"ALTER TABLE {source.name} ADD email varchar(40); ALTER TABLE {source.name} DROP note")
        source.columns = [c for c in source.columns if c.name != "note"] + [Column("email", "varchar(40)", "VARCHAR", WORDS)]
    elif step == 1:
        source.retype(Column("visits", "bigint", "BIGINT", integer(-2**63, 2**63 - 1)))
        source.retype(Column("price", "decimal(20, 2)", "DECIMAL(20,2)", decimal(20, 2)))
    else:
        # A change of type sends no events, so the update moves every value to the new column.
        source.retype(Column("score", "text", "VARCHAR", quoted("high", "low"), retyped=True))
        source.database.run(f"UPDATE {source.name} SET score = concat('level ', score)")


def migrations_and_kills(lake: Lake, connect: Connect) -> None:
    for step, victims in enumerate([[2], [1], [1, 2, 3]]):
        for source in (lake.kinds, lake.whole, lake.maria):
            migrate(source, step)
        lake.change_rows(20)
        time.sleep(1)
        lake.cluster.kill(*victims)
        lake.change_rows(20)
        lake.cluster.start(*victims)
    lake.check()
    lake.change_rows(20)
    time.sleep(0.5)
    connect.kill()
    lake.change_rows(20)
    connect.start()
    lake.check()


def key_migration(lake: Lake, _: Connect) -> None:
    for source in (lake.kinds, lake.maria):
        source.alter_type("id", "bigint")
        source.key_type, source.last_id = "BIGINT", 2**40
    lake.change_rows(30)
    lake.postgres.run("ALTER TABLE kinds ALTER id SET DEFAULT 0")
    lake.change_rows(30)
    lake.check()


def truncation(lake: Lake, _: Connect) -> None:
    lake.postgres.run("TRUNCATE emptied")
    lake.emptied.ids.clear()
    lake.postgres.run(";".join(lake.emptied.insert(lake.random, None) for _ in range(12)))
    lake.check()


def verification_and_rebuild(lake: Lake, _: Connect) -> None:
    topics = [(source, topic) for source in lake.sources for topic in source.topics]
    for source, topic in topics:
        dropped = [] if source is lake.emptied else ['"note"']
        marked = lake.cluster.status(topic).get("incompleteRows", 0)
        result = lake.cluster.cli(f"table verify {topic}", status=1 if dropped or marked else 0)
        assert result["matched"] == len(source.ids), f"{topic}: got {result}, want {len(source.ids)} matching rows"
        warned = [warning.split(";")[0].split(" null in ")[-1] for warning in result.get("warnings", [])]
        want = dropped + ([f"the table of {topic} has rows that lack large values: {marked}"] if marked else [])
        assert warned == want, f"{topic}: got {result}, want only the warnings {want}"
        lake.cluster.cli(f"table rebuild {topic}")
    for _source, topic in topics:
        lake.cluster.cli(f"table describe {topic} --wait --timeout 5m")
    lake.check()


def replica_identity_full(lake: Lake, _: Connect) -> None:
    """Follows the advice in the marked rows. An update of every row does the same as a snapshot."""
    def warned() -> bool:
        return any(problem["kind"] == "table-incomplete-rows" for problem in lake.cluster.cli("cluster health").get("warnings") or [])

    def cleared() -> None:
        assert not warned(), "got the warning table-incomplete-rows, want none"

    marked = lake.cluster.status(lake.kinds.topics[0]).get("incompleteRows", 0)
    assert warned() == (marked > 0), f"with {marked} marked rows, cluster health warns: {warned()}"
    lake.postgres.run("ALTER TABLE kinds REPLICA IDENTITY FULL; UPDATE kinds SET small = 1")
    lake.kinds.loses_values = False
    lake.change_rows(40)
    lake.check()
    eventually(cleared)


def copy_databases(args: argparse.Namespace, addresses: list[str]) -> None:
    (args.dir / "lake").mkdir()
    configs = [f"table.url=file://{args.dir}/lake", "log.cleaner.backoff.ms=1000"]
    with ExitStack() as running:
        cluster = running.enter_context(Cluster(args.millrace, args.dir / "databases", addresses[:9], configs))
        cluster.start(*cluster.nodes)
        postgres = running.enter_context(start_postgres(addresses[9], cluster.work / "postgres.log"))
        mariadb = running.enter_context(start_mariadb(addresses[10], cluster.work / "mariadb.log"))
        lake = Lake(cluster, postgres, mariadb, args.seed)
        connect = running.enter_context(Connect(args.debezium, addresses[11], cluster, lake.connectors))
        for step in (initial_snapshot, row_changes, migrations_and_kills, key_migration, truncation, verification_and_rebuild, replica_identity_full):
            run_step(f"databases, seed {args.seed}", step, lake, connect)
        states = requests.get(f"http://{addresses[11]}/connectors?expand=status", timeout=60).text
        assert "FAILED" not in states, f"got {states}, want running connectors"


def main() -> None:
    parser = argparse.ArgumentParser()
    for flag in ("--millrace", "--addresses"):
        parser.add_argument(flag, required=True)
    for flag in ("--dir", "--debezium"):
        parser.add_argument(flag, type=Path, required=True)
    parser.add_argument("--seed", type=int, required=True)
    parser.add_argument("parts", nargs="*", default=["page", "recipe", "identities", "workload"])
    args = parser.parse_args()
    if unknown := set(args.parts) - {"page", "recipe", "identities", "workload"}:
        parser.error(f"unknown parts {sorted(unknown)}: want page, recipe, identities or workload")
    if not __debug__:
        parser.error("PYTHONOPTIMIZE disables the assertions")
    addresses = args.addresses.split(",")
    if "page" in args.parts:
        with open_shell(args.millrace, args.debezium, args.dir / "page", addresses[12:16]) as shell:
            run_step("databases", follow_page, shell, ["orders"])
    if "recipe" in args.parts:
        check_recipe(args.millrace, args.debezium, args.dir / "recipe", addresses[21:25])
    if "identities" in args.parts:
        check_identities(args.millrace, args.debezium, args.dir / "identities", addresses[16:21])
    if "workload" in args.parts:
        copy_databases(args, addresses)


if __name__ == "__main__":
    main()
