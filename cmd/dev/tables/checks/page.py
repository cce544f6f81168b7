"""Runs the commands of docs/database-to-lake.md, with other ports. As a program, it stands in for DuckDB's command line."""

import argparse
import os
import re
import shlex
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

from cluster import PATIENCE_SECONDS
from connect import java_command
from postgres import start_postgres
from readers import start_duckdb


def write_programs(directory: Path, millrace: str, debezium: Path, addresses: list[str]) -> None:
    """The programs that the page expects in PATH. They add only what keeps them off the default ports."""
    _, kafka, http, rest = addresses
    programs = {
        "millrace": f'[ "$1" != start ] || set -- "$@" --listen={kafka} --http={http}\nexec {shlex.quote(millrace)} "$@"',
        "connect-standalone.sh": f'echo listeners=http://{rest} >> "$1"\nexec {shlex.join(java_command(debezium))} "$@"',
        "duckdb": f'exec {shlex.join([sys.executable, "-B", os.path.abspath(__file__)])} "$@"',
    }
    directory.mkdir()
    for name, script in programs.items():
        (directory / name).write_text(f"#!/bin/sh\n{script}\n")
        (directory / name).chmod(0o755)


def follow_page(millrace: str, debezium: Path, work: Path, addresses: list[str]) -> None:
    page = Path("docs/database-to-lake.md").read_text()
    script = "".join(re.findall(r"```sh\n(.*?)```", page, re.DOTALL))
    script = script.replace("5432", addresses[0].split(":")[1]).replace("localhost:9092", addresses[1])
    (work / "plugins").mkdir(parents=True)
    write_programs(work / "bin", millrace, debezium, addresses)
    environment = os.environ | {"PATH": f"{work}/bin:{os.environ['PATH']}", "MILLRACE_BROKERS": addresses[1]}
    log = work / "page.log"
    with start_postgres(addresses[0], work / "postgres.log"), log.open("wb") as out:
        # The page leaves the broker and the worker running. They are in the shell's process group.
        shell = subprocess.Popen(["bash", "-ec", script], cwd=work, env=environment, stdin=subprocess.DEVNULL, stdout=out, stderr=out, start_new_session=True)
        try:
            status = shell.wait(PATIENCE_SECONDS)
        finally:
            with suppress(ProcessLookupError):
                os.killpg(shell.pid, signal.SIGKILL)
    output, results = log.read_text(), re.findall(r"```text\n(.*?)```", page, re.DOTALL)
    assert status == 0 and results and all(result in output for result in results), f"got status {status} and\n{output}\nwant 0 and {results}"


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
