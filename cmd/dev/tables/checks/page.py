"""Runs the commands of docs/database-to-lake.md, with other ports. As a program, it stands in for DuckDB's command line."""

import argparse
import os
import re
import shlex
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from cluster import PATIENCE_SECONDS
from connect import java_command
from postgres import Database, start_postgres
from readers import start_duckdb

RECIPE = Path("docs/database-to-lake.md")


def write_programs(directory: Path, millrace: str, debezium: Path, addresses: list[str]) -> None:
    """The programs that the page expects in PATH. They add only other ports, and a file with the worker's pid."""
    _, kafka, http, rest = addresses
    programs = {
        "millrace": f'[ "$1" != start ] || set -- "$@" --listen={kafka} --http={http}\nexec {shlex.quote(millrace)} "$@"',
        "connect-standalone.sh": f'echo $$ > connect.pid\necho listeners=http://{rest} >> "$1"\n'
                                 f'exec {shlex.join(java_command(debezium))} "$@"',
        "duckdb": f'exec {shlex.join([sys.executable, "-B", os.path.abspath(__file__)])} "$@"',
    }
    directory.mkdir()
    for name, script in programs.items():
        (directory / name).write_text(f"#!/bin/sh\n{script}\n")
        (directory / name).chmod(0o755)


def blocks(page: Path, language: str) -> list[str]:
    return re.findall(rf"```{language}\n(.*?)```", page.read_text(), re.DOTALL)


class Shell:
    """Runs scripts in the reader's directory. What they start in the background runs until close."""

    def __init__(self, work: Path, postgres: Database, brokers: str) -> None:
        self.work, self.postgres, self.brokers = work, postgres, brokers
        # The scripts join the process group of this process, which only waits.
        self.group = subprocess.Popen(["cat"], stdin=subprocess.PIPE, process_group=0)
        self.scripts = 0

    def steps(self, tables: list[str]) -> list[str]:
        names = ",".join(f"public.{table}" for table in tables)
        changes = {"5432": self.postgres.port, "localhost:9092": self.brokers, "'public.orders'": f"'{names}'"}
        return [re.sub("|".join(changes), lambda match: changes[match[0]], step) for step in blocks(RECIPE, "sh")]

    def run(self, script: str) -> str:
        self.scripts += 1
        log = self.work / f"script-{self.scripts}.log"
        environment = os.environ | {"PATH": f"{self.work}/bin:{os.environ['PATH']}", "MILLRACE_BROKERS": self.brokers}
        with log.open("wb") as out:
            status = subprocess.call(["bash", "-ec", script], cwd=self.work, env=environment, stdin=subprocess.DEVNULL,
                                     stdout=out, stderr=out, process_group=self.group.pid, timeout=PATIENCE_SECONDS)
        assert status == 0, f"{script}: got status {status}, want 0\n{log.read_text()}"
        return log.read_text()

    def close(self) -> None:
        os.killpg(self.group.pid, signal.SIGKILL)
        self.group.communicate()


@contextmanager
def open_shell(millrace: str, debezium: Path, work: Path, addresses: list[str]) -> Iterator[Shell]:
    (work / "plugins").mkdir(parents=True)
    write_programs(work / "bin", os.path.abspath(millrace), debezium, addresses)
    with start_postgres(addresses[0], work / "postgres.log") as db, closing(Shell(work, db, addresses[1])) as shell:
        yield shell


def follow_page(shell: Shell, tables: list[str]) -> str:
    output, results = shell.run("".join(shell.steps(tables))), blocks(RECIPE, "text")
    assert results and all(result in output for result in results), f"got\n{output}\nwant {results}"
    return output


def duckdb_command() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("-init", type=Path, required=True)
    parser.add_argument("-csv", action="store_true", required=True)
    parser.add_argument("-c", required=True)
    args = parser.parse_args()
    db = start_duckdb()
    db.execute(args.init.read_text())
    result = db.execute(args.c)
    for row in [[column[0] for column in result.description], *result.fetchall()]:
        print(",".join(map(str, row)))


if __name__ == "__main__":
    duckdb_command()
