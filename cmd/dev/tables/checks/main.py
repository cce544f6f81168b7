"""Runs the checks of each setup in order, until one fails. The Go program of the parent directory starts it."""

import argparse
import json
import os
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import scenarios as s
from cluster import PASSWORD, Cluster
from readers import Catalog, start_spark

Step = Callable[[s.Setup], None]

CLUSTER: list[Step] = [s.every_type, s.described_connections, s.tiered_records, s.transactions, s.schema_changes,
                       s.kills, s.filtered_queries, s.maintenance, s.rebuild]
STEPS: dict[str, list[Step]] = {
    "built-in": [*CLUSTER, s.access_control, s.deleted_topic],
    "reference": [*CLUSTER, s.rollback_by_pyiceberg, s.deleted_topic],
    "directory": [s.every_type, s.described_connections, s.latest_row_query, s.deleted_topic],
}
SPARK_STEPS: dict[str, list[Step]] = {"reference": [s.rollback_by_spark, s.rewrite_and_expiry_by_spark, s.row_deletes_by_spark]}


def report(outcome: str) -> None:
    """Counts a step for the CI runner, as cmd/internal/gate does."""
    if path := os.environ.get("MILLRACE_COUNTS"):
        with Path(path).open("a") as counts:
            print(json.dumps({outcome: 1}), file=counts)


def run_step(setup: str, step: Callable[..., object], *args: object) -> None:
    began, outcome = time.monotonic(), "failed"
    try:
        step(*args)
        outcome = "passed"
    finally:
        report(outcome)
        print(f"{outcome}  {setup}: {step.__name__.replace('_', ' ')} ({time.monotonic() - began:.1f} s)")


def run(name: str, args: argparse.Namespace, spark: Any) -> None:
    # The producers of an earlier setup may still try its addresses.
    addresses = args.addresses.split(",")[list(STEPS).index(name)::len(STEPS)]
    server = f"region={os.environ['AWS_REGION']}&endpoint=http://{args.s3}"
    configs = [f"table.url=s3://logs/{name}/lake?{server}", f"remote.storage.url=s3://logs/{name}/log?{server}"]
    configs.append("remote.delete.grace.ms=5000")  # after the restarts, older snapshots would stay for a day
    url, secured = f"http://{addresses[2]}/iceberg", name == "built-in"
    if name == "directory":
        addresses, configs = addresses[:3], []
    if name == "reference":
        url = f"http://{args.catalog}"
        configs.append(f"table.catalog.url={url}")
    with Cluster(args.millrace, args.dir / name, addresses, configs, secured) as cluster:
        cluster.start(*cluster.nodes)
        setup = s.Setup(cluster, Catalog(name.replace("-", "_"), url, args.s3, "admin" if secured else "", PASSWORD), spark)
        for step in STEPS[name] + (SPARK_STEPS.get(name, []) if spark else []):
            run_step(name, step, setup)
            cluster.check_ready()


def main() -> None:
    parser = argparse.ArgumentParser()
    for flag in ("--millrace", "--s3", "--catalog", "--addresses"):
        parser.add_argument(flag, required=True)
    parser.add_argument("--dir", type=Path, required=True)
    parser.add_argument("--spark", type=Path)
    parser.add_argument("setups", nargs="*", default=list(STEPS))
    args = parser.parse_args()
    if unknown := set(args.setups) - set(STEPS):
        parser.error(f"unknown setups {sorted(unknown)}: want some of {list(STEPS)}")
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
