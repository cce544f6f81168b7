"""The chart's Job that runs `millrace apply`, with the values of the manual's example."""

import json
import re
from pathlib import Path

import yaml
from confluent_kafka.admin import AdminClient
from release import CHART, identities, step
from shell import PATIENCE, attempt, get, run, want

JOB = "millrace-apply"
TOPIC = "invoices"  # the example's own topic is the one that the load uses
PASSWORD = "a password with $(HOME) in it"
EXIT_REFUSED = 6


def example_values():
    section = Path("docs/apply.md").read_text().split("## From the Helm chart")[1]
    return yaml.safe_load(re.findall(r"(?ms)^```yaml\n(.*?)^```$", section)[0].replace("orders", TOPIC))


def prepare_apply(operator):
    """Creates the example's Secret, and returns the flag that gives Helm its values."""
    run("kubectl", "create", "secret", "generic", "shop-passwords", f"--from-literal=CHECKOUT_PASSWORD={PASSWORD}")
    (operator.home / "apply.yaml").write_text(json.dumps(example_values()))
    return "--values apply.yaml"


def upgrade(values):
    return attempt("helm", "upgrade", "millrace", CHART, "--reuse-values", "--values=-", text=json.dumps(values))


def exit_codes():
    selector = "--selector=batch.kubernetes.io/controller-uid=" + get("job", JOB)["metadata"]["uid"]
    return [pod["status"]["containerStatuses"][0]["state"]["terminated"]["exitCode"] for pod in get("pods", selector)["items"]]


def partitions(settings):
    topics = AdminClient(settings).list_topics(timeout=PATIENCE).topics
    return len(topics[TOPIC].partitions) if TOPIC in topics else None


def check_applied(settings):
    want("the applied topic's partitions", partitions(settings), 6)
    want("the password is in the Job's log", PASSWORD in run("kubectl", "logs", f"job/{JOB}"), False)
    if "sasl.username" in settings:
        user = AdminClient(settings | {"sasl.username": "checkout", "sasl.password": PASSWORD})
        want("the topics that the applied user sees without ACLs", user.list_topics(timeout=PATIENCE).topics, {})


def check_apply(settings):
    """Checks a release that was given the values of prepare_apply, and prunes its topic."""
    step("the Job has applied the file")
    check_applied(settings)
    before = identities()

    step("pruning a topic without consent fails the release")
    values = example_values()
    files = values["apply"]["files"]
    files["shop.yaml"] = re.sub(r"(?m)^topics:.*\n", "", files["shop.yaml"])
    want("the upgrade succeeded", upgrade(values).returncode == 0, False)
    want("the exit codes of the Job's pods", exit_codes(), [EXIT_REFUSED])
    want("the partitions after the refusal", partitions(settings), 6)

    step("pruning it with consent")
    values["apply"]["args"].append(f"--allow-data-loss={TOPIC}")
    result = upgrade(values)
    want(f"the exit code of the upgrade ({result.stderr})", result.returncode, 0)
    want("the partitions after pruning", partitions(settings), None)
    want("the brokers after the changes of the file", identities(), before)
