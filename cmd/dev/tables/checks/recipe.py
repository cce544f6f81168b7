"""Follows docs/database-to-lake.md on a database with partitioned and keyless tables, defaults and generated columns.

Only the ports and the list of tables differ from the page. The remedies are the blocks of docs/debezium.md.
"""

import json
from pathlib import Path
from typing import Any

from cluster import eventually
from main import run_step
from page import RECIPE, Shell, blocks, follow_page, open_shell
from readers import start_duckdb

SCHEMA = """
CREATE TABLE visits (id int, region int, n int, body text,
    "größe, (2)" int GENERATED ALWAYS AS (2 * n) STORED, PRIMARY KEY (id, region)) PARTITION BY LIST (region);
CREATE TABLE visits_0 PARTITION OF visits FOR VALUES IN (0);
CREATE TABLE visits_1 PARTITION OF visits FOR VALUES IN (1) PARTITION BY RANGE (id);
CREATE TABLE visits_1_rest PARTITION OF visits_1 DEFAULT;
INSERT INTO visits SELECT i, i % 2, i, (SELECT string_agg(md5(g::text), '') FROM generate_series(i, 300) g)
    FROM generate_series(1, 20) i;
CREATE TABLE "Defaults" (id int PRIMARY KEY, n int DEFAULT 7, since date DEFAULT now(),
    token uuid DEFAULT gen_random_uuid(), fee numeric(6, 2) DEFAULT 10, active boolean DEFAULT true);
INSERT INTO "Defaults" SELECT generate_series(1, 10);
INSERT INTO "Defaults" SELECT generate_series(11, 20), NULL, NULL, NULL, NULL, NULL;
CREATE TABLE lines (id int PRIMARY KEY, n int, amount int GENERATED ALWAYS AS (10 * n) STORED);
CREATE TABLE keyless (id int, n int);
CREATE TABLE "Lines" (id int, n int);
CREATE TABLE shared (id int PRIMARY KEY, n int, secret text);
CREATE PUBLICATION another FOR TABLE shared (id, n);
CREATE TABLE "two words" (id int PRIMARY KEY);
INSERT INTO lines SELECT i, i FROM generate_series(1, 20) i;
INSERT INTO keyless SELECT id, n FROM lines;
INSERT INTO "Lines" SELECT id, n FROM lines;
"""
COPIED = {
    "visits": ["id", "region", "n", "body"],
    "Defaults": ["id", "n", "since", "token", "fee", "active"],
    "lines": ["id", "n"],
}
REMEDIES = Path("docs/debezium.md")


def cli(shell: Shell, command: str) -> Any:
    return json.loads(shell.run(f"millrace {command} --json 2> /dev/null"))


def query(shell: Shell, sql: str) -> list[list[Any]]:
    with start_duckdb() as db:
        db.execute((shell.work / "lake.sql").read_text())
        return [list(row) for row in db.execute(sql).fetchall()]


def await_equal(shell: Shell, table: str, columns: list[str]) -> None:
    want = sorted(shell.postgres.texts(f'"{table}"', [*columns, "NULL"]), key=str)

    def equal() -> None:
        status = cli(shell, f"table describe shop.public.{table}")
        assert status["rows"] == len(want) and not status.get("warnings"), f"got {status}, want {len(want)} rows"
        names = [c["name"] for c in status["columns"] if not c["name"].startswith("kafka_")]
        assert names == columns, f"{table}: got the columns {names}, want {columns}"
        items = ", ".join(f"{name}::text" for name in [*columns, "kafka_error"])
        got = sorted(query(shell, f'SELECT {items} FROM lake.millrace."shop.public.{table}"'), key=str)
        assert got == want, f"{table}: got {got}, want {want}"

    eventually(equal)
    cli(shell, f"table verify shop.public.{table}")


def await_warning(shell: Shell, kind: str, text: str) -> str:
    """Waits for the only warning of all tables, which must be about lines, and returns it."""
    def warnings() -> list[str]:
        return [warning for table in cli(shell, "table list")["tables"] for warning in table.get("warnings", [])]

    def warned() -> None:
        got = warnings()
        assert len(got) == 1 and text in got[0], f"got the warnings {got}, want one with {text}"
        for command, want in (("table verify shop.public.lines && exit 1; test $? = 1", text), ("cluster health --json", kind)):
            output = shell.run(f"millrace {command}")
            assert want in output, f"{command}: got {output}, want {want}"

    eventually(warned)
    return warnings()[0]


def take_snapshot(shell: Shell, kind: str) -> None:
    shell.postgres.run(blocks(REMEDIES, "sql")[0].replace("orders", "lines").replace("incremental", kind))


def first_snapshot(shell: Shell) -> None:
    shell.postgres.run(SCHEMA)
    output = follow_page(shell, ["orders", "keyless", "shared", "two words", *COPIED])
    for what in ("table public.keyless", "table public.two words", "generated column public.lines.amount"):
        assert f"left out: {what}" in output, f"got {output}, want {what} left out"
    for table in COPIED:
        cli(shell, f"config alter topic shop.public.{table} --set table.commit.interval.ms=1000")
    for table, columns in COPIED.items():
        await_equal(shell, table, columns)


def shorter_list_drops_no_table(shell: Shell) -> None:
    shell.run(shell.steps(["orders"])[1])
    got = set((shell.work / "tables.txt").read_text().split())
    assert got == {f"public.{table}" for table in ["orders", *COPIED]}, f"got {got}, want orders and {list(COPIED)}"


def changes_of_every_table(shell: Shell) -> None:
    for table in [*COPIED, "keyless", "Lines", "shared"]:
        shell.postgres.run(f'UPDATE "{table}" SET n = n + 1 WHERE id % 3 = 0; DELETE FROM "{table}" WHERE id % 7 = 0')
    if int(shell.postgres.run("SHOW server_version_num")) >= 180000:
        # Without REPLICA IDENTITY FULL, an update of the key can leave out a large value.
        shell.postgres.run("UPDATE visits SET body = 'small' WHERE id < 5")
    shell.postgres.run("""UPDATE visits SET region = 1 - region WHERE id < 5; INSERT INTO visits VALUES (21, 1, 0, 'a');
        UPDATE "Defaults" SET since = NULL, fee = NULL WHERE id < 5;
        TRUNCATE lines; INSERT INTO lines SELECT i, -i FROM generate_series(1, 12) i""")
    for table, columns in COPIED.items():
        await_equal(shell, table, columns)


def wal_of_other_tables(shell: Shell) -> None:
    written = shell.postgres.run("UPDATE keyless SET n = 0; SELECT pg_current_wal_lsn()").strip()

    def released() -> None:
        behind = shell.postgres.rows(f"SELECT * FROM pg_replication_slots WHERE confirmed_flush_lsn < '{written}'")
        assert not behind, f"got {behind}, want a slot at {written} or later"

    eventually(released)


def incremental_snapshot(shell: Shell) -> None:
    shell.postgres.run("ALTER TABLE lines ADD unit text DEFAULT 'kg'")
    take_snapshot(shell, "incremental")
    await_warning(shell, "table-missing-columns", 'older rows wrongly have null in "unit"')
    cli(shell, "table accept-warnings shop.public.lines")
    await_equal(shell, "lines", ["id", "n", "unit"])


def lost_slot(shell: Shell) -> None:
    shell.run('kill -9 "$(cat connect.pid)"; rm -f connect.offsets')
    eventually(lambda: shell.postgres.run(blocks(RECIPE, "sql")[0]))
    shell.postgres.run("DELETE FROM lines WHERE id IN (2, 5)")
    _, prepare, _, connect, *_ = shell.steps(["orders", *COPIED])
    shell.run(prepare + connect)
    condition = await_warning(shell, "table-unrepeated-rows", "keeps 2 rows").split("(")[1].split(")")[0]
    got = query(shell, f'SELECT id FROM lake.millrace."shop.public.lines" {condition} ORDER BY id')
    assert got == [[2], [5]], f"{condition}: got {got}, want the deleted rows"
    start_again = next(block for block in blocks(REMEDIES, "sh") if "delete-records" in block)
    shell.run(start_again.replace("orders", "lines"))
    take_snapshot(shell, "incremental")
    await_equal(shell, "lines", ["id", "n", "unit"])


def new_generated_column(shell: Shell) -> None:
    def arrived() -> None:
        columns = cli(shell, "table describe shop.public.lines")["columns"]
        assert any(c["name"] == "tax" for c in columns), f"got {columns}, want tax"

    shell.postgres.run("ALTER TABLE lines ADD tax int GENERATED ALWAYS AS (n + 1) STORED")
    shell.postgres.run("ALTER TABLE orders ADD tax int GENERATED ALWAYS AS (id) STORED; UPDATE orders SET note = ''")
    take_snapshot(shell, "blocking")
    eventually(arrived)
    shell.postgres.run("UPDATE lines SET n = 0 WHERE id = 1")
    await_warning(shell, "table-missing-columns", 'null in "tax"')
    cli(shell, "table accept-warnings shop.public.lines")
    result = cli(shell, "table verify shop.public.lines")
    assert "warnings" not in result, f"got {result}, want no warnings"


def check_recipe(millrace: str, debezium: Path, work: Path, addresses: list[str]) -> None:
    with open_shell(millrace, debezium, work, addresses) as shell:
        for step in (first_snapshot, changes_of_every_table, wal_of_other_tables, incremental_snapshot, lost_slot,
                     new_generated_column, shorter_list_drops_no_table):
            run_step("recipe", step, shell)
