"""A MariaDB server with a binary log."""

import json
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from cluster import eventually


class MariaDB:
    def __init__(self, address: str) -> None:
        self.host, self.port = address.split(":")

    def run(self, sql: str) -> str:
        args = ["mariadb", "--no-defaults", "-NBr", "--default-character-set=utf8mb4", "-h", self.host, "-P", self.port, "-u", "root"]
        done = subprocess.run(args, input=f"CREATE DATABASE IF NOT EXISTS shop; USE shop; {sql}", capture_output=True, text=True, check=False)
        assert done.returncode == 0, f"mariadb: got status {done.returncode}, want 0\n{done.stderr[-500:]}"
        return done.stdout

    def texts(self, table: str, expressions: list[str]) -> list[list[str | None]]:
        """Returns the value of each expression in each row, as text."""
        items = ", ".join(f"concat('', {expression})" for expression in expressions)
        return [json.loads(line) for line in self.run(f"SELECT json_array({items}) FROM {table}").split("\n") if line]

    def connector(self, name: str, brokers: list[str]) -> dict[str, str]:
        """Returns what Debezium needs to capture the database. Its other properties keep their defaults."""
        return {
            "name": name, "connector.class": "io.debezium.connector.mariadb.MariaDbConnector", "topic.prefix": name,
            "database.hostname": self.host, "database.port": self.port, "database.user": "root", "database.server.id": "2",
            "database.include.list": "shop", "schema.history.internal.kafka.topic": f"{name}-history",
            "schema.history.internal.kafka.bootstrap.servers": ",".join(brokers),
        }


@contextmanager
def start_mariadb(address: str, log: Path) -> Iterator[MariaDB]:
    database = MariaDB(address)
    program = shutil.which("mariadbd", path=os.environ["PATH"] + ":/usr/sbin")
    if not program:
        raise SystemExit("mariadbd is missing: install MariaDB 10.11 or later")
    with tempfile.TemporaryDirectory(prefix="millrace-mariadb-") as data, log.open("wb") as out:
        common = ["--no-defaults", f"--datadir={data}", "--innodb-log-file-size=16M", *(["--user=root"] if os.geteuid() == 0 else [])]
        subprocess.run(["mariadb-install-db", *common, "--auth-root-authentication-method=normal", "--skip-test-db"], check=True, stdout=out, stderr=out)
        server = subprocess.Popen([program, *common, f"--bind-address={database.host}", f"--port={database.port}", f"--socket={data}/socket",
                                   "--log-bin=binlog", "--binlog-format=ROW", "--server-id=1", "--default-time-zone=+00:00",
                                   "--character-set-server=utf8mb4", "--innodb-flush-log-at-trx-commit=0"], stdout=out, stderr=out)
        try:
            eventually(lambda: database.run("SELECT 1"))
            yield database
        finally:
            server.kill()
            server.wait()
