"""Debezium copies two tables of PostgreSQL to upsert tables, through schema changes and broker kills. Each reader must see the database's rows."""

import argparse
import json
import os
import random
import time
from contextlib import ExitStack
from datetime import date
from decimal import Decimal
from pathlib import Path
from typing import Any

from cluster import Cluster, eventually
from confluent_kafka.schema_registry import Schema
from connect import JSON, Connect, avro_converters
from main import run_step
from postgres import Database, start_postgres
from readers import Catalog, DuckDB, PyIceberg, Reader, Row, Spark, start_spark

KEYS = 3000


def topic(table: str) -> str:
    return f"shop.public.{table}"


class Shop:
    """customers travels as Avro with tombstones. orders travels as plain JSON without them, in three compacted partitions."""

    def __init__(self, cluster: Cluster, database: Database, catalog: Catalog, spark: Any) -> None:
        self.cluster, self.database, self.random = cluster, database, random.Random(1)
        self.spark = Spark(spark, catalog) if spark else None
        self.readers: list[Reader] = [PyIceberg(catalog), DuckDB(catalog), *([self.spark] if self.spark else [])]
        # The expression for each column that is compared.
        self.columns = {
            "customers": {"id": "id", "name": "name", "balance": "balance::text", "visits": "visits", "score": "score::text", "note": "note",
                          "born": "born::text", "seen": "to_char(seen, 'YYYY-MM-DD HH24:MI:SS.US')"},
            "orders": {"id": "id", "state": "state", "items": "items"},
        }

    def create(self) -> list[dict[str, str]]:
        """Returns the properties of the connectors."""
        self.database.run(f"""
            CREATE TABLE customers (id int PRIMARY KEY, name text, balance numeric(12, 2), visits int, score int, note text, born date, seen timestamp);
            CREATE TABLE orders (id bigint PRIMARY KEY, state text, items int);
            INSERT INTO customers SELECT n, 'Zoë ' || n, n / 7.0, 0, n, 'new', date '1960-01-01' + n, now() FROM generate_series(1, {KEYS}) n;
            INSERT INTO orders SELECT n, 'open', 1 FROM generate_series(1, {KEYS}) n""")
        table = "-c table.enable=true -c table.mode=upsert -c table.commit.interval.ms=500"
        self.cluster.cli(f"topic create {topic('customers')} --partitions 1 {table} -c table.key=payload")
        self.register_orders()
        self.cluster.cli(f"topic create {topic('orders')} --partitions 3 {table} -c table.columns=latest -c cleanup.policy=compact"
                         " -c segment.ms=2000 -c min.cleanable.dirty.ratio=0.01")
        registry = self.cluster.registry()
        registry.set_compatibility(f"{topic('customers')}-value", "NONE")  # a column changes from int to text
        plain = {"tombstones.on.delete": "false"}
        for part in ("key", "value"):
            plain |= {f"{part}.converter": JSON, f"{part}.converter.schemas.enable": "false"}
        converters = {"customers": avro_converters(self.cluster), "orders": plain}
        return [self.database.connector(table, "shop", table) | properties for table, properties in converters.items()]

    def register_orders(self) -> None:
        columns = {name: {"type": ["integer" if name in ("id", "items") else "string", "null"]} for name in self.columns["orders"]}
        row = {"type": ["object", "null"], "properties": columns, "additionalProperties": False}
        event = {"type": "object", "properties": {"before": row, "after": row, "source": {}, "op": {"type": "string"}}}
        self.cluster.registry().register_schema(f"{topic('orders')}-value", Schema(json.dumps(event), "JSON"))

    def change_rows(self, rounds: int) -> None:
        """Inserts, updates and deletes rows, changes primary keys, and rolls some changes back."""
        for _ in range(rounds):
            n, m = self.random.randrange(2 * KEYS), self.random.randrange(7, 40)
            self.database.run(f"""
                INSERT INTO customers (id, name, visits) SELECT k, 'guest', 1 FROM generate_series({n}, {n} + 60) k
                    ON CONFLICT (id) DO UPDATE SET visits = customers.visits + 1;
                UPDATE customers SET balance = balance - 0.01, seen = clock_timestamp() WHERE id % {m} = {n % m};
                DELETE FROM customers WHERE id % 97 = {n % 97};
                UPDATE customers SET id = -id WHERE id % 211 = {n % 211} AND -id NOT IN (SELECT id FROM customers);
                BEGIN; DELETE FROM orders WHERE id < 100; ROLLBACK;
                INSERT INTO orders (id, state, items) SELECT k, 'open', 1 FROM generate_series({n}, {n} + 60) k ON CONFLICT (id) DO UPDATE SET state = 'again';
                UPDATE orders SET items = items + 1 WHERE id % {m} = {n % m};
                DELETE FROM orders WHERE id % 89 = {n % 89}""")
            time.sleep(0.3)

    def view(self, table: str, row: Row) -> Row:
        """A column whose type has changed continues in one with the suffix _2."""
        assert row["kafka_error"] is None, f"{table}: got the error row {row}, want none"
        values: Row = {name: row.get(name) if row.get(f"{name}_2") is None else row[f"{name}_2"] for name in self.columns[table]}
        if values.get("seen"):
            values["seen"] = values["seen"].isoformat(" ", "microseconds")
        return {name: str(v) if isinstance(v, Decimal | date) or (name == "score" and v is not None) else v for name, v in values.items()}

    def compare(self, reader: Reader, table: str, where: str = "true") -> int:
        columns = ", ".join(f"{expression} AS {name}" for name, expression in self.columns[table].items())
        want = self.database.rows(f"SELECT {columns} FROM {table} WHERE {where} ORDER BY id")
        got = sorted((self.view(table, row) for row in reader.read(topic(table), where)), key=lambda row: row["id"])
        first = next((pair for pair in zip(got, want, strict=False) if pair[0] != pair[1]), None)
        assert got == want, f"{type(reader).__name__}, {table}: got {len(got)} rows, want {len(want)}; the first that differ: {first}"
        return len(got)

    def check(self) -> None:
        for table in self.columns:
            def caught_up(table: str = table) -> None:
                status = self.cluster.status(topic(table))
                assert status["state"] == "active" and status["rows"] > 0 and status["lag"] == 0, f"got {status}, want an active table without lag"
                self.compare(self.readers[0], table)

            eventually(caught_up)
            counts = [self.compare(reader, table) for reader in self.readers]
            for reader in self.readers:
                self.compare(reader, table, "id >= 1000 AND id < 1200")
            print(f"        {table}: {counts[0]} rows equal the database's in {len(counts)} readers")


def initial_snapshot(shop: Shop) -> None:
    shop.check()


def row_changes(shop: Shop) -> None:
    shop.change_rows(12)
    shop.check()


def schema_changes_and_kills(shop: Shop) -> None:
    shop.columns["customers"]["email"] = "email"
    del shop.columns["customers"]["note"]
    shop.columns["orders"]["coupon"] = "coupon"
    shop.register_orders()
    changes = [
        "ALTER TABLE customers ADD email text; UPDATE customers SET email = id || '@example.com' WHERE id % 3 = 0",
        "ALTER TABLE customers ALTER visits TYPE bigint, DROP note; UPDATE customers SET visits = visits + 5000000000 WHERE id % 5 = 0",
        "ALTER TABLE orders ADD coupon text; UPDATE orders SET coupon = 'c' || id WHERE id % 4 = 0",
        "ALTER TABLE customers ALTER id TYPE bigint; UPDATE customers SET name = upper(name) WHERE id % 2 = 0",  # the key gets another schema id
        "ALTER TABLE customers ALTER score TYPE text; UPDATE customers SET score = 'high' WHERE id % 7 = 0",
        "DELETE FROM customers WHERE id BETWEEN 500 AND 900; DELETE FROM orders WHERE id BETWEEN 500 AND 900",
    ]
    for i, change in enumerate(changes):
        victims = list(shop.cluster.nodes) if i == 4 else [i % 3 + 1]
        shop.database.run(change)
        shop.change_rows(2)
        shop.cluster.kill(*victims)
        shop.change_rows(2)
        shop.cluster.start(*victims)
    shop.check()


def rewrite_by_spark(shop: Shop) -> None:
    assert shop.spark
    for table in shop.columns:
        shop.cluster.cli(f"config alter topic {topic(table)} --set table.merge.enable=false")
    shop.change_rows(3)
    shop.check()
    for table in shop.columns:
        result = shop.spark.call("rewrite_data_files", f"`{topic(table)}`", "options => map('rewrite-all', 'true')")
        assert result["rewritten_data_files_count"] > 0, f"got {result}, want rewritten files"
        shop.cluster.cli(f"config alter topic {topic(table)} --set table.merge.enable=true")
    shop.change_rows(8)
    shop.check()


def dropped_column_warning(shop: Shop) -> None:
    warnings = shop.cluster.status(topic("customers")).get("warnings", [])
    assert len(warnings) == 1 and 'null in "note";' in warnings[0], f"got {warnings}, want one about the column note"
    shop.cluster.cli(f"table accept-warnings {topic('customers')}")


def verification(shop: Shop) -> None:
    for table in shop.columns:
        want = shop.database.rows(f"SELECT count(*) FROM {table}")[0]["count"]
        result, status = shop.cluster.cli(f"table verify {topic(table)}"), shop.cluster.status(topic(table))
        assert result["matched"] == want == status["rows"], f"got {result} and {status}, want {want} rows"
        assert not status.get("warnings"), f"got {status}, want no warnings"


def run(name: str, args: argparse.Namespace, spark: Any) -> None:
    addresses = args.addresses.split(",")[name == "reference"::2]
    configs = [f"table.url=s3://logs/{name}/lake?region={os.environ['AWS_REGION']}&endpoint=http://{args.s3}", "log.cleaner.backoff.ms=1000"]
    url, steps = f"http://{addresses[2]}/iceberg", [initial_snapshot, row_changes, schema_changes_and_kills]
    if name == "reference":
        url = f"http://{args.catalog}"
        configs.append(f"table.catalog.url={url}")
        steps += [rewrite_by_spark] if spark else []
    with ExitStack() as running:
        cluster = running.enter_context(Cluster(args.millrace, args.dir / name, addresses[:9], configs))
        cluster.start(*cluster.nodes)
        database = running.enter_context(start_postgres(addresses[9], cluster.work / "postgres.log"))
        shop = Shop(cluster, database, Catalog(name.replace("-", "_"), url, args.s3), spark)
        running.enter_context(Connect(args.debezium, addresses[10], cluster, shop.create()))
        for step in [*steps, dropped_column_warning, verification]:
            run_step(name, step, shop)


def main() -> None:
    parser = argparse.ArgumentParser()
    for flag in ("--millrace", "--s3", "--catalog", "--addresses"):
        parser.add_argument(flag, required=True)
    for flag in ("--dir", "--debezium"):
        parser.add_argument(flag, type=Path, required=True)
    parser.add_argument("--spark", type=Path)
    parser.add_argument("setups", nargs="*", default=["built-in", "reference"])
    args = parser.parse_args()
    if unknown := set(args.setups) - {"built-in", "reference"}:
        parser.error(f"unknown setups {sorted(unknown)}: want built-in or reference")
    if not __debug__:
        parser.error("PYTHONOPTIMIZE disables the assertions")
    spark = start_spark(args.spark, args.dir) if args.spark else None
    try:
        for name in args.setups:
            run(name, args, spark)
    finally:
        if spark:
            spark.stop()


if __name__ == "__main__":
    main()
