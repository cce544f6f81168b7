"""Checks what the Helm chart renders, and validates it against the Kubernetes schemas. procedures.py applies it to a cluster."""

import json
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

import kubernetes_validate
import yaml
from shell import attempt, run, want

CHART, OLD_CHART = "docs/deploy/helm/millrace", "8bd45b27"
KUBERNETES_VERSIONS = ("1.28", "1.37")
PINNED = "--set-string=clusterId=-0123456789abcdefghi_A"
ALL_VALUES = {
    "image": {"repository": "registry.example/millrace", "tag": "1.2", "pullSecrets": ["pull"]},
    "metrics": {"open": True}, "storage": {"className": "fast"}, "antiAffinityKey": "",
    "config": {"log.retention.ms": 604800000, "auto.create.topics.enable": False, "broker.rack": 'a: "$(POD)" #'},
    "nodeSelector": {"disk": "ssd"}, "tolerations": [{"key": "log", "operator": "Exists"}], "podAnnotations": {"a": "1"},
}
ISSUERS = {"clientIssuer": {"name": "clients"}, "peerIssuer": {"name": "brokers", "kind": "ClusterIssuer"}}
PRODUCTION = {
    "serviceAccount": {"create": True}, "rack": {"nodeLabel": "topology.kubernetes.io/zone"}, "security": {"certManager": ISSUERS},
    "external": {"type": "LoadBalancer", "host": "k{id}.example", "annotations": {"name": "k{id}"}, "sourceRanges": ["192.0.2.0/24"]},
    "storage": {"wal": {"size": "4Gi", "className": "fast"}}, "networkPolicy": {"enabled": True}, "http": {"apis": True},
    "metrics": {"serviceMonitor": {"enabled": True}, "rules": {"enabled": True}},
}
CUSTOM_KINDS = ("Certificate", "ServiceMonitor", "PrometheusRule")


def expand(text, variables):
    """Expands $(NAME) and $$ as Kubernetes does."""
    return re.sub(r"\$\$|\$\((\w+)\)", lambda m: "$" if m[0] == "$$" else variables.get(m[1], m[0]), text)


def by_kind(manifest):
    objects: dict[str, list] = {}
    for one in filter(None, yaml.safe_load_all(manifest)):
        objects.setdefault(one["kind"], []).append(one)
    return objects


def template(*flags, values=None, chart=CHART):
    command = ["helm", "template", "log", chart, "--namespace=streams", "--values=-", *flags]
    return subprocess.run(command, input=json.dumps(values or {}), text=True, capture_output=True, check=False)


def pod_template(*flags, values=None):
    result = template(*flags, values=values)
    want(f"errors of helm template {flags}", result.returncode and result.stderr, 0)
    validate(result.stdout)
    return by_kind(result.stdout)["StatefulSet"][0]["spec"]["template"]


validated: set[str] = set()


def validate(manifest):
    for one in filter(None, yaml.safe_load_all(manifest)):
        if repr(one) not in validated and one["kind"] not in CUSTOM_KINDS:
            validated.add(repr(one))
            for version in KUBERNETES_VERSIONS:
                kubernetes_validate.validate(one, version, strict=True)


def check_rendering():
    subprocess.run(["helm", "lint", "--strict", "--quiet", CHART], check=True)
    validate(Path("docs/deploy/kubernetes/millrace.yaml").read_text())
    for security in ("--set=security.enabled=true", "--set=security.enabled=false"):
        want("the pod template after scaling", pod_template(security, PINNED, "--set=replicas=7"), pod_template(security, PINNED))
    arguments = [expand(a, {"POD": "log-0"}) for a in pod_template(values=ALL_VALUES)["spec"]["containers"][0]["args"]]
    want("the broker configs", arguments[-3:],
         ["--override=auto.create.topics.enable=false", '--override=broker.rack=a: "$(POD)" #', "--override=log.retention.ms=604800000"])
    for security, flag, scheme in (("true", "millrace.http.keystore.location", "HTTPS"), ("false", "--http-apis=on", None)):
        container = pod_template(f"--set=security.enabled={security}", "--set=http.apis=true")["spec"]["containers"][0]
        want(f"http.apis gives {flag}", any(flag in a for a in container["args"]), True)
        want("the probes' schemes", [container[p]["httpGet"].get("scheme") for p in ("startupProbe", "livenessProbe", "readinessProbe")], [scheme] * 3)
    for flags, cause in ((["--set=replicas=2"], "replicas"), (["--set=replicas=4"], "need clusterId"), (["--set=clusterId=prod"], "clusterId"),
                         ([PINNED, "--set=replicas=10"], "security.maxReplicas"), (["--set=security.enable=false"], "enable")):
        result = template(*flags)
        want(f"{flags} is refused because of {cause} ({result.stderr})", result.returncode != 0 and cause in result.stderr, True)


def check_store_example(values: dict, security: str) -> None:
    pod = pod_template(security, values=values)
    container = pod["spec"]["containers"][0]
    for name, got in (("extraEnv", container["env"]), ("extraEnvFrom", container.get("envFrom")),
                      ("extraVolumeMounts", container["volumeMounts"]), ("extraVolumes", pod["spec"]["volumes"])):
        if name in values:
            want(name, got[-len(values[name]):], values[name])
    for name, value in values.get("config", {}).items():
        want(name, container["args"][-1], f"--override={name}={value}")
    objects = by_kind(template(security, values=values).stdout)
    selector = {"app.kubernetes.io/name": "millrace", "app.kubernetes.io/instance": "log"}
    want("the selector", objects["StatefulSet"][0]["spec"]["selector"]["matchLabels"], selector)
    want("the pod's labels", pod["metadata"]["labels"], selector | values.get("podLabels", {}))
    if "serviceAccount" in values:
        account = objects["ServiceAccount"][0]["metadata"]
        want("the pod's account", pod["spec"]["serviceAccountName"], account["name"])
        want("its annotations", account.get("annotations"), values["serviceAccount"].get("annotations"))


def check_store_access():
    """Renders the examples of the manual."""
    examples = [yaml.safe_load(text) for text in re.findall(r"(?ms)^```yaml\n(.*?)^```$", Path("docs/object-stores.md").read_text())]
    for values in examples:
        for security in ("--set=security.enabled=true", "--set=security.enabled=false"):
            check_store_example(values, security)
    azure = next(values for values in examples if "podLabels" in values)
    for labels, cause in (({}, "needs podLabels"), ({"azure.workload.identity/use": True}, "string"), ({"app.kubernetes.io/name": "a"}, "selects")):
        result = template(values=azure | {"podLabels": labels})
        want(f"podLabels {labels} are refused because of {cause} ({result.stderr})", result.returncode != 0 and cause in result.stderr, True)
    for flag, existing in (("--set=serviceAccount.name=mine", "mine"), ("--set=serviceAccount=null", None)):
        want(f"the account with {flag}", pod_template(flag)["spec"].get("serviceAccountName"), existing)
        want(f"{flag} creates one", "kind: ServiceAccount" in template(flag).stdout, False)
    for flag, cause in (("--set=serviceAccount.annotations.a=b", "serviceAccount.create"), ("--set=extraEnv[0].name=ORDINAL", "extraEnv")):
        result = template(flag)
        want(f"{flag} is refused because of {cause} ({result.stderr})", result.returncode != 0 and cause in result.stderr, True)


def check_production():
    want("the pod template after scaling", pod_template(PINNED, "--set=replicas=7", values=PRODUCTION), pod_template(PINNED, values=PRODUCTION))
    for values in ({}, PRODUCTION):
        mounts = {m["name"] for m in pod_template(values=values)["spec"]["containers"][0]["volumeMounts"]}
        want("the broker's volumes", mounts - {"wal"}, {"data", "own", "metrics"})
    objects = by_kind(template(values=PRODUCTION).stdout)
    want("annotations", [s["metadata"]["annotations"]["name"] for s in objects["Service"] if "type" in s["spec"]], ["k0", "k1", "k2"])
    for rule in (rule for group in objects["PrometheusRule"][0]["spec"]["groups"] for rule in group["rules"]):
        want(f"metrics of other releases in {rule['alert']}", re.findall(r'millrace_\w+\b(?!\{namespace="streams",service="log-brokers")', rule["expr"]), [])
    for flags, wanted in (([], [9094]), (["--set-json=networkPolicy.clients=[]"], [9094]), (["--set=external=null"], [])):
        rules = by_kind(template(*flags, values=PRODUCTION).stdout)["NetworkPolicy"][0]["spec"]["ingress"]
        want(f"ports that are open to everyone with {flags}", [p["port"] for rule in rules if not rule.get("from") for p in rule["ports"]], wanted)
    want("a hook with waitSeconds=0", "lifecycle" in pod_template("--set=rollout.waitSeconds=0")["spec"]["containers"][0], False)
    references = {"ssl.key.password": "${env:KEY}", "sasl.jaas.config": 'M required user_a="${env:A}";'}
    want("errors for references to secrets", template(values={"config": references}).stderr, "")
    for url in ("az://c/p?account=a&sig=S", "s3://AKIA:S/abc@b/p", "https://TOKEN@h/x", "https://h/x?access_token=S",
                "s3://b/p?endpoint=https%3A%2F%2Fa%3Ab%40h", "s3://b?X-Amz-Signature=S"):
        want(f"a refusal of {url}", "MILLRACE_TABLE_URL" in template(values={"config": {"table.url": url}}).stderr, True)
    for url in ("s3://b/p@q?endpoint=http://h:9000&region=r&sse=aws:kms&sse-kms-key-id=arn:aws:kms:r:1:key/k", "gs://b?kms-key=projects/p",
                "az://c/p?account=a&sas-file=/s&key-file=/k", "abfss://c@a.dfs.core.windows.net/p", "https://h:8443/a@b?token=${env:T}"):
        want(f"errors for {url}", template(values={"config": {"table.url": url}}).stderr, "")
    want("a spread without a key", "topologySpreadConstraints" in pod_template("--set=topologySpread.key=")["spec"], False)
    for setting, cause in (
        ("serviceAccount.create=false", "serviceAccount.name"), ("external.host=", "needs external.host"), ("external.host=k.example", "{id}"),
        ("external.type=", "need external.type"), ("external.type=NodePort", "sourceRanges"), ("security.enabled=false", "security.enabled"),
        ("security.enabled=false,security.certManager=null", "allowPlaintext"), ("storage.wal.size=", "needs storage.wal.size"),
        ("security.certManager.peerIssuer.name=clients,security.certManager.peerIssuer.kind=Issuer", "different issuers"),
        (r"config.broker\.rack=a", "broker.rack"), ("config.listeners=a", "listeners"), (r"config.wal\.dir=a", "wal.dir"),
        (r"config.millrace\.sso\.client\.secret=a", "MILLRACE_MILLRACE_SSO_CLIENT_SECRET"),
        (r"config.table\.catalog\.token=a", "MILLRACE_TABLE_CATALOG_TOKEN"), (r"config.delegation\.token\.secret\.key=1", "SECRET_KEY"),
        (r"config.listener\.name\.a_b\.plain\.sasl\.jaas\.config=M required user_a=b;", "MILLRACE_LISTENER_NAME_A__B_PLAIN"),
        (r"config.ssl\.key\.password=${env:A}b", "MILLRACE_SSL_KEY_PASSWORD"), (r"config.table\.catalog\.url=https://a:b@c", "CATALOG_URL"),
        ("metrics.serviceMonitor.enabled=false", "needs metrics.serviceMonitor"), ("image.tag=0.1.0", "image.tag"),
    ):
        result = template(f"--set={setting}", values=PRODUCTION)
        want(f"{setting} is refused because of {cause} ({result.stderr})", result.returncode != 0 and cause in result.stderr, True)


def claims(*flags: str, chart: str | Path = CHART) -> list[dict]:
    return by_kind(template(*flags, chart=chart).stdout)["StatefulSet"][0]["spec"]["volumeClaimTemplates"]


def claim(name: str, size: str) -> dict:
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}}
    return {"metadata": {"name": name}, "spec": spec}


def check_wal_volume() -> None:
    """Claims cannot change, so those of released charts are fixed here. The manual's installation has both."""
    want("the default claims", claims(), [claim("data", "100Gi")])
    page = Path("docs/deploy/kubernetes-production.md").read_text().replace("\\\n", "")
    (command,) = re.findall(rf"(?m)^helm install millrace {CHART} (.*)$", page)
    flags = command.split()
    want("the claims of the production example", claims(*flags), [claim("data", "100Gi"), claim("wal", "4Gi")])
    pod = pod_template(*flags)["spec"]
    # A mount inside /data would hide the WAL of an existing release, which the init container must move.
    for container in (pod["initContainers"][0], pod["containers"][0]):
        mounts = {m["name"]: m["mountPath"] for m in container["volumeMounts"] if m["name"] in ("data", "wal")}
        want(f"the volumes of {container['name']}", mounts, {"data": "/data", "wal": "/wal"})
        directories = [a for a in container["args"] if a.startswith(("--data=", "--wal-dir="))]
        want(f"the directories of {container['name']}", directories, ["--data=/data/broker", "--wal-dir=/wal/broker"])


def check_auto_replace() -> None:
    def configs(*flags: str) -> list[str]:
        arguments = pod_template(*flags)["spec"]["containers"][0]["args"]
        return [a.removeprefix("--override=broker.auto.replace.") for a in arguments if "broker.auto.replace." in a]

    enabled = "--set=autoReplace.enabled=true"
    want("the configs by default", configs(PINNED), [])
    want("the configs of a new cluster", configs(enabled), [])
    want("the configs", configs(PINNED, enabled), ["enable=true", "delay.ms=300000", "mount.points=/data"])
    want("the configs with a WAL volume", configs(PINNED, enabled, "--set=storage.wal.size=4Gi,autoReplace.delaySeconds=3600"),
         ["enable=true", "delay.ms=3600000", "mount.points=/data,/wal"])
    result = template(r"--set=config.broker\.auto\.replace\.enable=true")
    want(f"the config is refused ({result.stderr})", "use autoReplace" in result.stderr, True)


def check_kafka_rules() -> None:
    values = {"metrics": {"serviceMonitor": {"enabled": True, "interval": "15s"}, "kafkaRules": {"enabled": True, "labels": {"role": "rules"}}}}

    def endpoint(*flags: str) -> dict:
        return by_kind(template(*flags, values=values).stdout)["ServiceMonitor"][0]["spec"]["endpoints"][0]

    (rules,) = by_kind(template(values=values).stdout)["PrometheusRule"]
    want("the label that Prometheus selects", rules["metadata"]["labels"]["role"], "rules")
    groups = rules["spec"]["groups"]
    want("the intervals of the rules", {group["interval"] for group in groups}, {"15s"})
    rendered = [rule for group in groups for rule in group["rules"]]
    originals = [rule for group in yaml.safe_load(Path("docs/kafka-rules.yml").read_text())["groups"] for rule in group["rules"]]
    selector = 'namespace="streams",service="log-brokers"'
    for rule, original in zip(rendered, originals, strict=True):
        want(f"metrics of other releases in {rule['record']}", re.findall(rf"millrace[_:][\w:]+(?![\w:]|\{{{selector})", rule["expr"]), [])
        want("the rule without the selector", rule | {"expr": rule["expr"].replace(f"{{{selector}}}", "").replace(f"{selector},", "")}, original)
    want("the target labels", {r["targetLabel"]: r.get("replacement") for r in endpoint()["relabelings"]},
         {"instance": None, "kubernetes_pod_name": "${1}-kafka-${2}", "strimzi_io_cluster": "log",
          "strimzi_io_name": "log-kafka", "strimzi_io_kind": "Kafka"})
    want("the parameters of a scrape", endpoint()["params"], {"partitions": ["true"]})
    for flag in ("--set=metrics.kafkaRules.partitions=false", "--set=metrics.kafkaRules.enabled=false"):
        want(f"the parameters with {flag}", endpoint(flag).get("params"), None)
    both = by_kind(template("--set=metrics.rules.enabled=true", values=values).stdout)["PrometheusRule"]
    want("the rule objects", sorted(one["metadata"]["name"] for one in both), ["log", "log-kafka-rules"])
    result = template("--set=metrics.serviceMonitor.enabled=false", values=values)
    want(f"rules without a scrape are refused ({result.stderr})", "kafkaRules needs metrics.serviceMonitor" in result.stderr, True)


def check_apply():
    """Renders the example of the manual."""
    example = yaml.safe_load(re.findall(r"(?ms)^```yaml\n(apply:.*?)^```$", Path("docs/apply.md").read_text())[0])
    want("a Job without files", "Job" in by_kind(template().stdout), False)
    for base in ({}, {"security": {"enabled": False}}, PRODUCTION):
        want("the brokers' pods with files", pod_template(values=base | example), pod_template(values=base))
        objects = by_kind(template(values=base | example).stdout)
        want("the files", objects["ConfigMap"][0]["data"], example["apply"]["files"])
        pod = objects["Job"][0]["spec"]["template"]
        container, labels = pod["spec"]["containers"][0], pod["metadata"]["labels"]
        want("the Job's settings", (container["args"][-1:], container["envFrom"]), (example["apply"]["args"], example["apply"]["envFrom"]))
        mounts = {m["name"] for c in [container, *pod["spec"].get("initContainers", [])] for m in c["volumeMounts"]}
        want("the Job's volumes", {v["name"] for v in pod["spec"]["volumes"]}, mounts)
        want("Services that select the Job", [s for s in objects["Service"] if s["spec"]["selector"].items() <= labels.items()], [])
        for policy in objects.get("NetworkPolicy", []):
            admitted = [peer.get("podSelector") for rule in policy["spec"]["ingress"] for peer in rule.get("from", [])]
            want("the policy admits the Job", {"matchLabels": labels} in admitted, True)
    result = template("--set=apply.args={--prune}")
    want(f"arguments without files are refused ({result.stderr})", "need apply.files" in result.stderr, True)


def check_removed_values():
    """A value that null removes does not return as the default for an older release."""
    for removed, off in (("security.adminInBroker", "false"), ("networkPolicy.clients", "[]"), ("topologySpread.key", '""')):
        got = template(f"--set={removed}=null", values=PRODUCTION)
        want(f"errors without {removed}", got.returncode and got.stderr, 0)
        want(f"the objects without {removed}", got.stdout, template(f"--set-json={removed}={off}", values=PRODUCTION).stdout)


def check_reused_values():
    """`helm upgrade --reuse-values` renders the templates with the old chart's values.yaml."""
    if attempt("git", "cat-file", "-e", f"{OLD_CHART}^{{commit}}").returncode != 0:
        print(f"skipped: the old chart's values, since this clone lacks the commit {OLD_CHART}")
        return
    with tempfile.TemporaryDirectory() as directory:
        chart = shutil.copytree(CHART, Path(directory) / "millrace")
        (chart / "values.yaml").write_text(run("git", "show", f"{OLD_CHART}:{CHART}/values.yaml"))
        want("the claims with the old values", claims(chart=chart), [claim("data", "100Gi")])
        for values in ({}, PRODUCTION):
            want("the objects with the old values", template(values=values, chart=chart).stdout,
                 template("--set=security.adminInBroker=true", values=values).stdout)


check_rendering()
check_store_access()
check_production()
check_wal_volume()
check_auto_replace()
check_kafka_rules()
check_apply()
check_removed_values()
check_reused_values()
print("the chart is valid")
