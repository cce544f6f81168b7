"""A PostgreSQL server with logical decoding."""

import json
import os
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from cluster import eventually


def server_program(name: str) -> str:
    """Debian keeps the server's programs outside PATH."""
    found = [shutil.which(name), *sorted(Path("/usr/lib/postgresql").glob(f"*/bin/{name}"), reverse=True)]
    if not any(found):
        raise SystemExit(f"{name} is missing: install PostgreSQL 15 or later")
    return str(next(path for path in found if path))


class Database:
    def __init__(self, address: str) -> None:
        self.host, self.port = address.split(":")

    def run(self, sql: str) -> str:
        args = ["psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-h", self.host, "-p", self.port, "-U", "postgres", "postgres"]
        done = subprocess.run(args, input=sql, capture_output=True, text=True, check=False)
        assert done.returncode == 0, f"psql: got status {done.returncode}, want 0\n{done.stderr}"
        return done.stdout

    def rows(self, query: str) -> list[dict[str, Any]]:
        return list(json.loads(self.run(f"SELECT coalesce(json_agg(r), '[]') FROM ({query}) r")))

    def texts(self, table: str, expressions: list[str]) -> list[list[str | None]]:
        """Returns the value of each expression in each row, as text."""
        items = ", ".join(f"({expression})::text" for expression in expressions)
        return [json.loads(line) for line in self.run(f"SET TimeZone = 'UTC'; SELECT to_json(ARRAY[{items}]) FROM {table}").split("\n") if line]

    def connector(self, name: str, prefix: str, *tables: str) -> dict[str, str]:
        """Returns what Debezium needs to capture some tables. Its other properties keep their defaults."""
        return {
            "name": name, "connector.class": "io.debezium.connector.postgresql.PostgresConnector", "plugin.name": "pgoutput",
            "database.hostname": self.host, "database.port": self.port, "database.user": "postgres", "database.dbname": "postgres",
            "topic.prefix": prefix, "table.include.list": ",".join(f"public.{table}" for table in tables), "slot.name": name,
            "publication.name": name, "publication.autocreate.mode": "filtered", "custom.metric.tags": f"connector={name}",
        }


@contextmanager
def start_postgres(address: str, log: Path) -> Iterator[Database]:
    database = Database(address)
    user = "nobody" if os.geteuid() == 0 else None  # the server refuses to run as root
    with tempfile.TemporaryDirectory(prefix="millrace-postgres-") as data, log.open("wb") as out:
        if user:
            shutil.chown(data, user)
        options: dict[str, Any] = {"user": user, "cwd": data, "stdout": out, "stderr": out}
        subprocess.run([server_program("initdb"), "-D", data, "-U", "postgres", "-A", "trust", "-E", "UTF8", "--no-sync"], check=True, **options)
        server = subprocess.Popen([server_program("postgres"), "-D", data, "-h", database.host, "-p", database.port, "-k", data,
                                   "-c", "wal_level=logical", "-c", "fsync=off"], **options)
        try:
            eventually(lambda: database.run("SELECT 1"))
            yield database
        finally:
            server.send_signal(signal.SIGQUIT)
            server.wait()
