"""Runs other people's systems against a Millrace that is killed in the middle, and compares what comes out with what went in.

    run.py SYSTEM... [--millrace FILE] [--port N] [--count N]

Each system copies lines from a topic, a file or a socket into a topic; its configuration lies beside this file. The lines come all
the time. Halfway the broker is killed with SIGKILL, and started again. A line that is missing in the end is a failure. Lines may come
twice, since these systems promise at least once; they are counted.
"""

import argparse
import collections
import importlib.metadata
import os
import pathlib
import re
import signal
import socket
import string
import subprocess
import sys
import tempfile
import threading
import time

sys.dont_write_bytecode = True
HERE = pathlib.Path(__file__).resolve().parent
BUILD = HERE.parent.parent.parent.parent / "build" / "ecosystem"
DEADLINE = 120


def until(what, check, alive=lambda: True):
    end = time.monotonic() + DEADLINE
    while not (got := check()):
        if not alive():
            raise RuntimeError("it has ended")
        if time.monotonic() > end:
            raise RuntimeError(f"not within {DEADLINE} s: {what}")
        time.sleep(0.1)
    return got


class Broker:
    """One broker and its commands."""

    def __init__(self, binary, port, directory):
        self.binary, self.port, self.directory = binary, port, directory
        self.address = f"127.0.0.1:{port}"
        self.process = None

    def start(self):
        line = [self.binary, "start", "--listen", self.address, "--http", "", "--data", f"{self.directory}/data",
                "--override", "group.initial.rebalance.delay.ms=0"]
        self.process = subprocess.Popen(line, stdout=subprocess.DEVNULL, stderr=open(f"{self.directory}/broker.log", "a"))
        until("the broker listens", self.listens)

    def listens(self):
        if self.process.poll() is not None:
            raise RuntimeError(f"the broker ended with {self.process.returncode}")
        with socket.socket() as s:
            return s.connect_ex(("127.0.0.1", self.port)) == 0

    def kill(self):
        self.process.send_signal(signal.SIGKILL)
        self.process.wait()

    def command(self, *words):
        return [self.binary, *words, "--brokers", self.address]

    def values(self, topic):
        """What the topic holds."""
        line = self.command("consume", topic, "--from-beginning", "--until-end")
        return subprocess.run(line, check=True, capture_output=True, text=True, errors="replace").stdout


# Where the lines go in: each takes the broker and the directory, and gives a file to write them to.


def topic(broker, directory):
    return subprocess.Popen(broker.command("produce", "in"), stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True).stdin


def file(broker, directory):
    return open(f"{directory}/in.log", "a")


class Values:
    """Lines for collectd's socket: each is the name of a value."""

    def __init__(self, broker, directory):
        self.socket = socket.socket(socket.AF_UNIX)
        until("collectd listens", lambda: self.socket.connect_ex(f"{directory}/socket") == 0)
        self.answers = self.socket.makefile("r")

    def write(self, lines):
        for line in lines.splitlines():
            self.socket.sendall(f"PUTVAL host/lines/gauge-{line} N:1\n".encode())
            if not (said := self.answers.readline()).startswith("0"):
                raise RuntimeError(f"collectd says {said}")

    def flush(self):
        pass

    def close(self):
        self.socket.close()


class Tasks:
    """Lines as arguments of Celery's tasks."""

    def __init__(self, broker, directory):
        os.environ["BROKER"] = broker.address
        import celery_app
        self.copy = celery_app.copy

    def write(self, lines):
        for line in lines.splitlines():
            self.copy.delay(line)

    def flush(self):
        pass

    def close(self):
        pass


PYTHON = [sys.executable]
JAVA = ["java", "-cp", f"{BUILD}/classes:{BUILD}/dependency/*"]
SYSTEMS = {
    "rsyslog": (file, ["rsyslogd", "-n", "-i", "$dir/pid", "-f", "$dir/rsyslog.conf"]),
    "syslog-ng": (file, ["syslog-ng", "-F", "--no-caps", "-f", "$dir/syslog-ng.conf", "-R", "$dir/persist", "-p", "$dir/pid", "-c", "$dir/control"]),
    "collectd": (Values, ["collectd", "-f", "-C", "$dir/collectd.conf"]),
    "telegraf": (topic, ["telegraf", "--config", "$dir/telegraf.conf"]),
    "otelcol": (topic, ["otelcol", "--config", "$dir/otelcol.yaml"]),
    "nestjs": (topic, ["node", "$here/nestjs.js", "$broker"]),
    "spring": (topic, JAVA + ["SpringCopy", "$broker"]),
    "camel": (topic, JAVA + ["CamelCopy", "$broker"]),
    "faust": (topic, PYTHON + ["$here/faust_app.py", "worker", "-l", "warn", "--without-web"]),
    "quix": (topic, PYTHON + ["$here/quix_app.py"]),
    "bytewax": (topic, PYTHON + ["-m", "bytewax.run", "$here/bytewax_app.py", "-r", "$dir/recovery", "-s", "1", "-b", "0"]),
    "celery": (Tasks, PYTHON + ["-m", "celery", "-A", "celery_app", "worker", "-P", "solo", "-l", "warning"]),
}


def run(name, binary, port, count):
    source, line = SYSTEMS[name]
    with tempfile.TemporaryDirectory(prefix="millrace-ecosystem-") as directory:
        words = {"dir": directory, "here": str(HERE), "broker": f"127.0.0.1:{port}"}
        for f in HERE.glob("*.conf"), HERE.glob("*.yaml"):
            for config in f:
                text = string.Template(config.read_text()).safe_substitute(words)
                pathlib.Path(directory, config.name).write_text(text)
        broker = Broker(binary, port, directory)
        broker.start()
        system = None
        try:
            for t in "in", "out":
                subprocess.run(broker.command("topic", "create", t, "--partitions", "3"), check=True, stdout=subprocess.DEVNULL)
            pathlib.Path(directory, "in.log").touch()
            if "bytewax" in name:
                os.mkdir(f"{directory}/recovery")
                subprocess.run(PYTHON + ["-m", "bytewax.recovery", f"{directory}/recovery", "1"], check=True)
            log = open(f"{directory}/system.log", "w+")
            line = [string.Template(w).substitute(words) for w in line]
            environment = os.environ | {"BROKER": broker.address, "DIR": directory, "PYTHONPATH": str(HERE), "PYTHONDONTWRITEBYTECODE": "1"}
            system = subprocess.Popen(line, stdout=log, stderr=log, cwd=directory, env=environment)
            try:
                say("ok", name, compare(broker, source, directory, count, lambda: system.poll() is None))
            except Exception as e:
                log.seek(0)
                raise RuntimeError(f"{e}; it says: {log.read()[-1500:]}")
        finally:
            if system:
                system.terminate()
                try:
                    system.wait(10)
                except subprocess.TimeoutExpired:
                    system.kill()
                    system.wait()
            broker.kill()


def compare(broker, source, directory, count, alive):
    """Feeds the lines, kills the broker halfway, and waits until all lines are in the topic out."""
    lines = [f"line-{i:06}" for i in range(1, count + 1)]

    def came():
        return collections.Counter(re.findall(r"line-\d{6}", broker.values("out")))

    sink = source(broker, directory)
    sink.write(lines[0] + "\n")
    sink.flush()
    until("the first line has come", came, alive)
    for i in range(1, count, 20):
        sink.write("\n".join(lines[i:i + 20]) + "\n")
        sink.flush()
        time.sleep(0.01)
        if i <= count // 2 < i + 20:
            broker.kill()
            back = threading.Timer(1, broker.start)
            back.start()
    sink.close()
    back.join()
    try:
        until("all lines have come", lambda: len(came()) == count, alive)
    except RuntimeError as e:
        got = came()
        missing = [line for line in lines if line not in got]
        raise RuntimeError(f"{e}: {len(missing)} of {count} are missing, the first {missing[:3]}")
    got = came()
    return f"{count} lines in, {len(got)} out, {got.total() - len(got)} twice"


def say(status, name, what):
    """A line as cmd/dev/compat reads it."""
    print(status, "systems", name, " ".join(str(what).split()), sep="\t", flush=True)


def versions(systems):
    """The versions of those that are Python's packages."""
    packages = {"faust": "faust-streaming", "quix": "quixstreams", "bytewax": "bytewax", "celery": "celery"}
    return [f"{s} {importlib.metadata.version(packages[s])}" for s in systems if s in packages]


def free():
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        return s.getsockname()[1]


def main():
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("systems", nargs="+", choices=SYSTEMS, metavar="SYSTEM", help=", ".join(SYSTEMS))
    p.add_argument("--millrace", default="build/millrace", help="the broker's binary")
    p.add_argument("--port", type=int, default=0, help="of the broker; any free one without it")
    p.add_argument("--count", type=int, default=10_000)
    a = p.parse_args()
    print("version", ", ".join(versions(a.systems)) or "-", sep="\t", flush=True)
    for name in a.systems:
        try:
            run(name, os.path.abspath(a.millrace), a.port or free(), a.count)
        except (RuntimeError, subprocess.CalledProcessError, OSError) as e:
            say("FAIL", name, e)


if __name__ == "__main__":
    main()
