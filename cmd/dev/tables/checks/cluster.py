"""Broker processes, and the clients' view of them."""

import json
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, Self

import requests
from confluent_kafka.schema_registry import SchemaRegistryClient

PASSWORD = "not-a-secret"
PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"
PATIENCE_SECONDS = 300


def eventually(check: Callable[[], object]) -> None:
    """Repeats a check until it passes, and raises its last failure if it never does."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    while True:
        try:
            check()
            return
        except (AssertionError, requests.RequestException):
            if time.monotonic() > deadline:
                raise
            time.sleep(0.4)


class Cluster:
    """Each broker takes three addresses. A secured cluster has the super user admin, and the user analyst without ACLs."""

    def __init__(self, binary: str, work: Path, addresses: list[str], configs: list[str], secured: bool = False) -> None:
        self.binary, self.work, self.configs, self.secured = binary, work, configs, secured
        self.listen, self.peers, self.http = addresses[0::3], addresses[1::3], addresses[2::3]
        self.nodes = range(1, len(self.listen) + 1)
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        work.mkdir()
        login = f'security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config={PLAIN} username="admin" password="{PASSWORD}";\n'
        (work / "client.properties").write_text(login if secured else "")
        (work / "secret").write_text(PASSWORD * 4)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        self.kill(*self.processes)
        if failure:
            for log in sorted(self.work.glob("*.log")):
                print(f"end of {log}:\n{log.read_text()[-1500:]}")

    def command(self, node: int) -> list[str]:
        args = [self.binary, "start", f"--data={self.work}/{node}", f"--http={self.http[node - 1]}"]
        if len(self.nodes) > 1:
            peers = ",".join(f"{n}@{self.peers[n - 1]}" for n in self.nodes)
            args += [f"--node-id={node}", f"--peers={peers}", f"--secret-file={self.work}/secret"]
        configs = [f"listeners={'SASL_' if self.secured else ''}PLAINTEXT://{self.listen[node - 1]}", *self.configs]
        if self.secured:
            configs += [
                "sasl.enabled.mechanisms=PLAIN",
                f'listener.name.sasl_plaintext.plain.sasl.jaas.config={PLAIN} user_admin="{PASSWORD}" user_analyst="{PASSWORD}";',
                "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                "super.users=User:admin",
            ]
        return args + [f"--override={config}" for config in configs]

    def start(self, *nodes: int) -> None:
        for node in nodes:
            with (self.work / f"{node}.log").open("ab") as log:
                self.processes[node] = subprocess.Popen(self.command(node), stdout=log, stderr=log)
        eventually(self.check_ready)

    def check_ready(self) -> None:
        for node, process in self.processes.items():
            if process.poll() is not None:
                raise RuntimeError(f"broker {node} exited with status {process.returncode}")
            requests.get(f"http://{self.http[node - 1]}/readyz", timeout=10).raise_for_status()

    def kill(self, *nodes: int) -> None:
        for node in nodes:
            process = self.processes.pop(node)
            process.kill()
            process.wait()

    def cli(self, line: str, status: int = 0) -> Any:
        """Runs a millrace command, which must exit with the status, and returns its JSON."""
        brokers = ",".join(self.listen[node - 1] for node in self.processes)
        args = [self.binary, *line.split(), "--json", f"--brokers={brokers}", f"--client-config={self.work}/client.properties"]
        done = subprocess.run(args, capture_output=True, text=True, check=False, stdin=subprocess.DEVNULL)
        assert done.returncode == status, f"millrace {line}: got status {done.returncode}, want {status}\n{done.stdout}{done.stderr}"
        return json.loads(done.stdout)

    def status(self, topic: str) -> Any:
        found = [table for table in self.cli("table list")["tables"] if table["topic"] == topic]
        assert found, f"table list lacks {topic}"
        return found[0]

    def client_config(self) -> dict[str, Any]:
        config: dict[str, Any] = {"bootstrap.servers": ",".join(self.listen), "reconnect.backoff.max.ms": 500, "log_level": 2}
        if self.secured:
            config |= {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.username": "admin", "sasl.password": PASSWORD}
        return config

    def registry(self) -> Any:
        login = {"basic.auth.user.info": f"admin:{PASSWORD}"} if self.secured else {}
        return SchemaRegistryClient({"url": f"http://{self.http[0]}"} | login)
