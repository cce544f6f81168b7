"""The Helm release "millrace" as its operator sees it: a shell for the manual's commands, and the state of the pods."""

import base64
import json
import os
import re
import shutil
import ssl
import subprocess
import time
from pathlib import Path

from shell import PATIENCE, attempt, get, run, until, want

CHART = "docs/deploy/helm/millrace"
PODS = "--selector=app.kubernetes.io/name=millrace,app.kubernetes.io/instance=millrace"
BOOTSTRAP = "millrace.default.svc:9092"
BEGAN = time.monotonic()


def step(what):
    print(f"== {time.monotonic() - BEGAN:.0f} s: {what}", flush=True)


def procedures(tree):
    """Returns the commands of the manual's sections, by heading."""
    text = "".join(page.read_text() for page in sorted((tree / "docs/deploy").glob("kubernetes*.md")))
    return {s.split("\n")[0]: "".join(re.findall(r"(?ms)^```\n(.*?)^```$", s)) for s in re.split(r"(?m)^## ", text) if "```" in s}


def pods():
    return {pod["metadata"]["name"]: pod for pod in get("pods", PODS)["items"]}


def identities():
    """Returns what changes when a pod or one of its containers restarts."""
    return {name: (pod["metadata"]["uid"], restarts(pod)) for name, pod in pods().items()}


def restarts(pod):
    return sum(c["restartCount"] for kind in ("initContainerStatuses", "containerStatuses") for c in pod["status"].get(kind, []))


def ready(pod):
    return "deletionTimestamp" not in pod["metadata"] and any(c["type"] == "Ready" and c["status"] == "True" for c in pod["status"].get("conditions", []))


def await_ready(count):
    until(f"{count} pods are ready", lambda: [ready(pod) for pod in pods().values()] == [True] * count)


def secret(name, key):
    return base64.b64decode(get("secret", name)["data"][key]).decode()


def served_certificates():
    return [ssl.get_server_certificate((pod["status"]["podIP"], 9092)) for pod in pods().values()]


def broker_files(pod):
    """Returns the files below /etc/millrace that a broker's process can see."""
    container = next(c for c in pod["status"]["containerStatuses"] if c["name"] == "broker")["containerID"].split("//")[1]
    process = next(p for p in Path("/proc").glob("[0-9]*") if container in attempt("cat", p / "cgroup").stdout)
    root = process / "root/etc/millrace"
    return {str(path.relative_to(root)) for path in root.rglob("*") if path.is_file() and "/.." not in str(path)}


class Operator:
    def __init__(self, state):
        self.home = state / "operator"
        self.followed: set[str] = set()
        self.scripts: dict[str, str] = {}
        (self.home / "bin").mkdir(parents=True)

    def use(self, tree, binary):
        """Selects the version of the manual, the chart and the command line."""
        for link, target in ((self.home / "docs", tree / "docs"), (self.home / "bin/millrace", binary)):
            link.unlink(missing_ok=True)
            link.symlink_to(target)
        self.scripts = procedures(tree)

    def type(self, script):
        environment = os.environ | {"PATH": f"{self.home}/bin:{os.environ['PATH']}"}
        result = subprocess.run(["bash", "-e", "-o", "pipefail", "-c", script], cwd=self.home, env=environment, timeout=PATIENCE,
                                text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        want(f"the exit code of\n{script}\nwhich printed\n{result.stdout}\n", result.returncode, 0)
        return result.stdout

    def follow(self, heading, edit=lambda script: script):
        step(heading)
        self.followed.add(heading)
        self.type(edit(self.scripts[heading]))

    def upgrade(self, flags):
        self.type(f"helm upgrade millrace {CHART} --reuse-values {flags}\nkubectl rollout status statefulset/millrace")

    def client_settings(self, bootstrap=BOOTSTRAP):
        lines = (self.home / "secure/clients/admin.librdkafka.properties").read_text().splitlines()
        return dict(line.split("=", 1) for line in lines if line and not line.startswith("#")) | {"bootstrap.servers": bootstrap}

    def brokers(self, container="admin"):
        """Waits until the cluster is healthy, and describes its brokers."""
        millrace = ("kubectl", "exec", "millrace-0", "-c", container, "--", "/millrace", "cluster")
        run(*millrace, "health", "--wait", f"--timeout={PATIENCE}s")
        return json.loads(run(*millrace, "describe", "--json"))["brokers"]

    def uninstall(self):
        self.follow("Uninstalling")
        until("the pods are gone", lambda: not pods())
        want("remaining claims and Jobs", get("pvc,jobs")["items"], [])
        run("kubectl", "delete", "secrets", "--all")
        shutil.rmtree(self.home / "secure", ignore_errors=True)
