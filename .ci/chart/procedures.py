"""Runs the manual's procedures on a real Kubernetes cluster, under load: procedures.py OLD_TREE BINARY [SCENARIO...], through "run"."""

import base64
import json
import os
import sys
import time
import urllib.error
import urllib.request
from pathlib import Path

import yaml
from apply_job import JOB, check_apply, prepare_apply
from cluster import ZONES, Cluster, node_address
from confluent_kafka.admin import AdminClient
from images import dockerfile_config, write_image
from load import Load
from release import (
    BOOTSTRAP,
    CHART,
    PODS,
    Operator,
    await_ready,
    broker_files,
    identities,
    pods,
    ready,
    restarts,
    secret,
    served_certificates,
    step,
)
from shell import PATIENCE, attempt, get, run, until, want
from standins import Controllers

STATE, TREE, OLD_TREE, BINARY = Path(os.environ["STATE"]), Path.cwd(), Path(sys.argv[1]), Path(sys.argv[2]).resolve()
OLD_BINARY = OLD_TREE / "millrace-binary"
OUTSIDE = ",".join(f"kafka-{n}.example.com:9094" for n in range(3))


def settled(operator, load, count=3, container="admin"):
    await_ready(count)
    want("brokers", len(operator.brokers(container)), count)
    want("containers that have exited", {name: restarts(pod) for name, pod in pods().items() if restarts(pod)}, {})
    load.check()


def advertised(settings):
    brokers = AdminClient(settings | {"log_level": 0}).list_topics(timeout=PATIENCE).brokers
    return [f"{brokers[n].host}:{brokers[n].port}" for n in sorted(brokers)]


def scrape(address, login=None):
    headers = {"Authorization": "Basic " + base64.b64encode(login.encode()).decode()} if login else {}
    try:
        with urllib.request.urlopen(urllib.request.Request(f"http://{address}:9644/metrics", headers=headers), timeout=PATIENCE) as response:
            return response.status
    except urllib.error.HTTPError as error:
        return error.code


def check_own_keys():
    for name, pod in pods().items():
        own = f"secure/node-{name[-1]}/"
        files = broker_files(pod)
        want(f"{name} has its peer key", own + "peer.pem" in files, True)
        want(f"other files of {name}", {file for file in files if not file.startswith(own)}, {"metrics/logins"} | (files & {"metrics/username", "metrics/password"}))


def check_racks(operator, container="admin"):
    want("racks", [broker["rack"] for broker in operator.brokers(container)], [ZONES[int(pod["spec"]["nodeName"][-1])] for pod in pods().values()])


def check_renewal(renew):
    before, old = identities(), served_certificates()
    renew()
    until("the brokers serve new certificates", lambda: not set(old) & set(served_certificates()))
    want("the pods after the renewal", identities(), before)


def check_wal_volumes():
    for name in pods():
        data, wal = (STATE / "volumes" / get("pvc", f"{kind}-{name}")["spec"]["volumeName"] / "broker" for kind in ("data", "wal"))
        want(f"WAL files of {name} on its data volume", list(data.glob("wal/*")), [])
        want(f"{name} has a WAL on its WAL volume", (wal / "pairing").exists(), True)


def check_monitoring():
    monitor = get("servicemonitor", "millrace")["spec"]
    (service,) = get("services", "--selector=" + ",".join(f"{k}={v}" for k, v in monitor["selector"]["matchLabels"].items()))["items"]
    want("the job", service["metadata"]["labels"][monitor["jobLabel"]], "millrace")
    (endpoint,) = monitor["endpoints"]
    want("the scraped port", [port["port"] for port in service["spec"]["ports"] if port["name"] == endpoint["port"]], [9644])
    login = ":".join(secret(**endpoint["basicAuth"][part]) for part in ("username", "password"))
    want("scrapes", [scrape(pod["status"]["podIP"], login) for pod in pods().values()], [200] * 3)
    run("promtool", "check", "rules", "/dev/stdin", text=json.dumps(get("prometheusrule", "millrace")["spec"]))


def evict(name):
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
    return attempt("kubectl", "create", f"--raw=/api/v1/namespaces/default/pods/{name}/eviction", "--filename=-", text=json.dumps(eviction))


def roll_with_a_broker_down(operator, load):
    step("evicting a pod that cannot be scheduled again")
    zone = "--selector=topology.kubernetes.io/zone=" + ZONES[int(pods()["millrace-0"]["spec"]["nodeName"][-1])]
    run("kubectl", "cordon", zone)
    until("the eviction is allowed", lambda: evict("millrace-0").returncode == 0)
    until("its successor is pending", lambda: pods().get("millrace-0", {}).get("status", {}).get("phase") == "Pending")
    want("a second eviction is refused", "disruption budget" in evict("millrace-1").stderr, True)

    step("a rollout waits for it")
    run("kubectl", "rollout", "restart", "statefulset/millrace")
    waiting = until("the rollout deletes a pod", lambda: "deletionTimestamp" in (pod := pods()["millrace-2"])["metadata"] and pod)
    time.sleep(25)  # longer than the hook waits for a broker that cannot tell
    want("the deleted pod", pods()["millrace-2"]["metadata"]["uid"], waiting["metadata"]["uid"])
    load.check()
    run("kubectl", "uncordon", zone)
    operator.type("kubectl rollout status statefulset/millrace")
    settled(operator, load)


def stop_despite_downtime(operator, load):
    step("ending the wait by hand, and without a quorum")
    run("kubectl", "cordon", "--selector=topology.kubernetes.io/zone")
    run("kubectl", "delete", "pod", "millrace-0")
    run("kubectl", "delete", "pod", "millrace-1", "--wait=false")
    load.check()
    attempt("kubectl", "exec", "millrace-1", "--", "/millrace", "pod", "stop-now")  # the command may end with its container
    until("the pod is replaced", lambda: pods().get("millrace-1", {}).get("status", {}).get("phase") == "Pending")
    run("kubectl", "delete", "pod", "millrace-2", f"--timeout={PATIENCE}s")
    want("an event of the unchecked stop", "FailedPreStopHook" in run("kubectl", "events", "--for=pod/millrace-2"), True)
    run("kubectl", "uncordon", "--selector=topology.kubernetes.io/zone")
    settled(operator, load, container="broker")


def restart_all(operator, load):
    step("killing all pods, which return at new addresses")
    old = {pod["status"]["podIP"] for pod in pods().values()}
    run("kubectl", "delete", "pods", PODS, "--now")
    settled(operator, load)
    want("addresses that were kept", old & {pod["status"]["podIP"] for pod in pods().values()}, set())


def upgrade(operator, _):
    operator.use(OLD_TREE, OLD_BINARY)
    operator.follow("Installing", lambda script: script.replace("helm install", "helm install --set image.tag=old"))
    load = Load("orders", operator.client_settings())
    operator.follow("Pinning the cluster")
    settled(operator, load)
    operator.use(TREE, BINARY)
    operator.follow("Upgrading")
    settled(operator, load)
    check_own_keys()
    before = identities()
    operator.follow("Adding brokers")
    settled(operator, load, 5)
    run("kubectl", "exec", "millrace-0", "-c", "admin", "--", "/millrace", "balance", "now", "--wait", f"--timeout={PATIENCE}s")
    want("brokers without replicas", [b["broker"] for b in operator.brokers() if not b["replicas"]], [])
    operator.follow("Removing a broker")
    operator.follow("Removing a broker", lambda script: script.replace("4", "3"))
    settled(operator, load)
    want("the first pods after scaling", identities(), before)
    roll_with_a_broker_down(operator, load)
    restart_all(operator, load)
    load.finish()
    operator.uninstall()


def production(operator, _):
    operator.follow("Installing")
    load = Load("orders", operator.client_settings())
    want("zones with a broker", {ZONES[int(pod["spec"]["nodeName"][-1])] for pod in pods().values()}, set(ZONES.values()))
    want("a client without credentials is served", attempt(BINARY, "topic", "list", f"--brokers={BOOTSTRAP}").returncode == 0, False)
    want("the status of /metrics without a login", scrape(pods()["millrace-0"]["status"]["podIP"]), 401)
    operator.follow("Pinning the cluster")
    check_renewal(lambda: operator.follow("Renewing certificates"))
    operator.upgrade(prepare_apply(operator))
    check_apply(load.settings)
    operator.follow("Zones")
    check_racks(operator)
    operator.follow("Access from outside")
    want("external addresses", advertised(operator.client_settings(OUTSIDE)), OUTSIDE.split(","))
    outside = Load("outside", operator.client_settings(OUTSIDE))
    operator.follow("A WAL volume")
    settled(operator, load)
    check_wal_volumes()
    operator.follow("Monitoring and network policy")
    check_monitoring()
    check_own_keys()
    operator.follow("Replacing a volume")
    await_ready(3)
    load.finish()
    outside.finish()

    pinned = operator.type("helm get values millrace --output=json")
    operator.follow("Uninstalling")
    step("pinned brokers refuse empty volumes")
    run("helm", "install", "millrace", CHART, "--values=-", "--no-hooks", text=pinned)  # the Job would wait for the brokers
    until("a broker refuses", lambda: "never creates a cluster" in attempt("kubectl", "logs", PODS).stdout)
    want("ready pods on empty volumes", [name for name, pod in pods().items() if ready(pod)], [])
    operator.uninstall()


def cert_manager(operator, controllers):
    flags = "--set serviceAccount.create=true,external.type=LoadBalancer,http.apis=true --set-json 'external.host=\"kafka-{id}.example.com\"'"
    flags += " " + prepare_apply(operator)
    operator.follow("Installing with cert-manager", lambda script: script.replace("helm install", f"helm install {flags}"))
    load = Load("orders", {
        "bootstrap.servers": OUTSIDE, "security.protocol": "SASL_SSL", "ssl.ca.pem": secret("millrace-server-0", "ca.crt"),
        "sasl.mechanism": "SCRAM-SHA-512", "sasl.username": "admin", "sasl.password": secret("millrace-admin", "password"),
    })
    check_own_keys()
    check_wal_volumes()
    check_apply(load.settings)
    step("renewing the certificates")
    check_renewal(controllers.renew)
    roll_with_a_broker_down(operator, load)
    load.finish()
    operator.uninstall()


def plaintext(operator, _):
    operator.follow("Installing without TLS")
    load = Load("orders", {"bootstrap.servers": BOOTSTRAP})
    operator.upgrade(prepare_apply(operator))
    check_apply(load.settings)
    step("node ports and racks")
    operator.upgrade("--set serviceAccount.create=true,rack.nodeLabel=topology.kubernetes.io/zone "
                     "--set external.type=NodePort,external.firstNodePort=30100,external.allowPlaintext=true")
    check_racks(operator, "broker")
    ports = [f"{node_address(pod['spec']['nodeName'][-1])}:3010{name[-1]}" for name, pod in pods().items()]
    want("external addresses", advertised({"bootstrap.servers": ports[0]}), ports)
    Load("outside", {"bootstrap.servers": ports[0]}).finish()
    stop_despite_downtime(operator, load)
    load.finish()
    step("uninstalling does not wait for a broker that is down")
    run("kubectl", "cordon", "--selector=topology.kubernetes.io/zone")
    run("kubectl", "delete", "pod", "millrace-0")
    operator.uninstall()
    run("kubectl", "uncordon", "--selector=topology.kubernetes.io/zone")

    step("the manifest without Helm")
    operator.type("kubectl create secret generic millrace-peers --from-literal=secret=0123456789abcdef\n"
                  "kubectl apply -f docs/deploy/kubernetes/millrace.yaml\nkubectl rollout status statefulset/millrace")
    Load("orders", {"bootstrap.servers": BOOTSTRAP}).finish()
    operator.type("kubectl delete -f docs/deploy/kubernetes/millrace.yaml\nkubectl delete pvc,secrets --all")


def directories() -> list[str]:
    """Returns the id of each broker's data directory."""
    volumes = (STATE / "volumes" / get("pvc", f"data-{name}")["spec"]["volumeName"] for name in pods())
    return [json.loads((volume / "broker/meta").read_text())["directory.id"] for volume in volumes]


def replacement(operator: Operator, _: Controllers) -> None:
    flags = "--set autoReplace.enabled=true,autoReplace.delaySeconds=15,storage.wal.size=4Gi"
    operator.follow("Installing", lambda script: script.replace("helm install", f"helm install {flags}"))
    load = Load("orders", operator.client_settings())
    operator.follow("Pinning the cluster")
    settled(operator, load)
    first = directories()

    step("a bind mount may be an empty mount point, so the broker waits")
    run("kubectl", "delete", "pvc", "data-millrace-2", "wal-millrace-2", "--wait=false")
    run("kubectl", "delete", "pod", "millrace-2")
    health = ("kubectl", "exec", "millrace-0", "-c", "admin", "--", "/millrace", "cluster", "health", "--json")
    until("the health has the reason", lambda: ".millrace-volume" in attempt(*health).stdout)
    time.sleep(20)  # longer than the delay
    want("the log has the reason", ".millrace-volume" in run("kubectl", "logs", "millrace-2"), True)
    want("the broker is ready", ready(pods()["millrace-2"]), False)
    load.check()

    step("marking all volumes")
    for volume in (STATE / "volumes").iterdir():
        (volume / ".millrace-volume").touch()
    settled(operator, load)

    operator.follow("Replacing volumes automatically")
    settled(operator, load)
    want("the brokers with their first directory", [now == before for now, before in zip(directories(), first, strict=True)], [True, False, False])

    step("the two replaced brokers have all records")
    run("kubectl", "cordon", "--selector=topology.kubernetes.io/zone")
    run("kubectl", "delete", "pod", "millrace-0")
    load.finish()
    operator.uninstall()
    run("kubectl", "uncordon", "--selector=topology.kubernetes.io/zone")


SCENARIOS = {scenario.__name__: scenario for scenario in (upgrade, production, cert_manager, plaintext, replacement)}


def report():
    print(attempt("kubectl", "get", "pods,pvc", "--output=wide").stdout)
    print(attempt("kubectl", "events", "--types=Warning").stdout[-4000:])
    print(attempt("kubectl", "logs", f"job/{JOB}", "--all-containers", "--tail=30").stdout)
    print(attempt("kubectl", "logs", PODS, "--all-containers", "--ignore-errors", "--prefix", "--tail=15").stdout, flush=True)


def main():
    scenarios = [SCENARIOS[name] for name in sys.argv[3:] or SCENARIOS]
    step("starting Kubernetes")
    cluster, operator = Cluster(STATE), Operator(STATE)
    version = yaml.safe_load((TREE / CHART / "Chart.yaml").read_text())["appVersion"]
    images = [(version, TREE, BINARY)]
    if upgrade in scenarios:
        images.append(("old", OLD_TREE, OLD_BINARY))
    for tag, tree, binary in images:
        write_image(cluster.images / f"{tag}.tar", f"millrace:{tag}", binary, dockerfile_config((tree / "docs/deploy/Dockerfile").read_text()))
    cluster.start()
    controllers = Controllers(STATE)
    try:
        for scenario in scenarios:
            operator.use(TREE, BINARY)
            scenario(operator, controllers)
    except BaseException:
        report()
        raise
    if len(scenarios) == len(SCENARIOS):
        want("procedures that were not run", set(operator.scripts) - operator.followed, set())
    step("no acknowledged record was lost")


main()
