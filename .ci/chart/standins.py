"""Stand-ins for kubectl and helm: standins.py kubectl|helm ARGUMENTS.

They know only the commands of docs/deploy/kubernetes.md, and share the directory $CHART_STATE with cluster.py:

    manifest.yaml    the installed release, as the real Helm renders it
    settled          a copy of the manifest, once all pods match it and are ready
    secrets/NAME/    a file for each key
    claims/NAME/     a volume; NAME.deleted marks it for deletion once no pod uses it
    pods/NAME.json   the command prefix that enters a pod; NAME.deleted asks for the pod's deletion
"""

import json
import os
import shutil
import subprocess
import sys
import time
from pathlib import Path


def wait(what, holds):
    deadline = time.monotonic() + 240
    while not holds():
        if time.monotonic() > deadline:
            sys.exit(f"timed out waiting until {what}")
        time.sleep(0.1)


def read(path):
    try:
        return path.read_text()
    except FileNotFoundError:
        return None


def write(path, text):
    path.with_suffix(".new").write_text(text)
    path.with_suffix(".new").rename(path)


def create_secret(directory, source):
    directory.mkdir()
    match source.split("=", 2):
        case ["--from-literal", key, value]:
            (directory / key).write_text(value)
        case ["--from-file", key, path]:
            shutil.copy(path, directory / key)
        case ["--from-file", path]:
            for file in filter(Path.is_file, Path(path).iterdir()):
                shutil.copy(file, directory)
        case _:
            sys.exit(f"the stand-in for kubectl does not know the source {source}")


def delete(target, block=True):
    if not target.exists():
        sys.exit(f"{target.name} does not exist")
    marker = target.with_suffix(".deleted")
    marker.touch()
    if block:
        wait(f"{target.name} is deleted", lambda: not marker.exists())


def kubectl(state, args):
    match args:
        case ["create", "secret", "generic", name, source]:
            create_secret(state / "secrets" / name, source)
        case ["rollout", "status", "statefulset/millrace"]:
            wait("the pods are up to date and ready", lambda: read(state / "settled") == read(state / "manifest.yaml"))
        case ["exec", pod, "--", *command]:
            enter = json.loads((state / "pods" / f"{pod}.json").read_text())
            os.execvp(enter[0], enter + command)
        case ["wait", "--for=delete", pod, _]:
            wait(f"{pod} is gone", lambda: not (state / "pods" / f"{pod.removeprefix('pod/')}.json").exists())
        case ["delete", "pod", pod]:
            delete(state / "pods" / f"{pod}.json")
        case ["delete", "pvc", "--selector", "app.kubernetes.io/instance=millrace"]:
            for claim in list((state / "claims").iterdir()):
                delete(claim)
        case ["delete", "pvc", name, *flags] if flags in ([], ["--wait=false"]):
            delete(state / "claims" / name, block=not flags)
        case _:
            sys.exit(f"the stand-in for kubectl does not know: {args}")


def helm(state, args):
    match args:
        case ["install", name, chart, *values]:
            pass
        case ["upgrade", name, chart, "--reuse-values", *values]:
            values = json.loads((state / "values.json").read_text()) + values
        case ["uninstall", _, "--wait"]:
            (state / "manifest.yaml").unlink()
            return wait("the pods are gone", lambda: not any((state / "pods").iterdir()))
        case _:
            sys.exit(f"the stand-in for helm does not know: {args}")
    command = [os.environ["CHART_HELM"], "template", name, chart, "--namespace=default", *values]
    write(state / "manifest.yaml", subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE).stdout)
    write(state / "values.json", json.dumps(values))


if __name__ == "__main__":
    {"kubectl": kubectl, "helm": helm}[sys.argv[1]](Path(os.environ["CHART_STATE"]), sys.argv[2:])
