"""A Kubernetes cluster of real programs: etcd, the control plane, CoreDNS, and nodes with a kubelet, kube-proxy and containerd.

It runs inside the script "isolate". This process is outside the nodes, and routes to their pods and Services.
"""

import json
import os
import subprocess
from pathlib import Path

from images import write_image
from shell import apply, attempt, get, run, until

HERE = Path(__file__).resolve().parent
DEBIAN = HERE.parents[1] / "build/chart/debian"
CONTROL = "10.200.0.1"
ZONES = {1: "a", 2: "b", 3: "c", 4: "a", 5: "b"}  # by node
# Enough for all scenarios in one run, even if every replaced volume is in the same zone.
VOLUMES_PER_ZONE = 24

CONTAINERD = """version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/pause:1"
restrict_oom_score_adj = true
disable_apparmor = true
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "{plugins}"
conf_dir = "{networks}"
"""

# Other names do not exist, and nothing is forwarded.
COREFILE = """cluster.local {{
  bind {address}
  kubernetes {{
    kubeconfig {kubeconfig} test
  }}
}}
. {{
  bind {address}
  template ANY ANY {{
    rcode NXDOMAIN
  }}
}}
"""


def ip(words):
    run("ip", *words.split())


def node_address(number):
    return f"10.200.0.1{number}"


class Cluster:
    def __init__(self, state):
        self.state, self.logs, self.images = state, state / "logs", state / "images"
        self.kubeconfig, self.certificate = state / "kubeconfig", state / "kubernetes.pem"
        self.processes: dict[str, subprocess.Popen] = {}
        self.logs.mkdir()
        self.images.mkdir()
        os.environ["KUBECONFIG"] = str(self.kubeconfig)
        write_image(self.images / "pause.tar", "pause:1", DEBIAN / "bin/busybox", {"Entrypoint": ["/sleep", "inf"]})

    def spawn(self, name, *command):
        with (self.logs / name).open("w") as log:
            self.processes[name] = subprocess.Popen([str(word) for word in command], stdout=log, stderr=log)

    def wait(self, what, holds):
        def checked():
            for name, process in self.processes.items():
                if process.poll() is not None:
                    raise AssertionError(f"{name} has exited: {(self.logs / name).read_text()[-3000:]}")
            return holds()
        until(what, checked)

    def start(self):
        """Starts everything. The nodes import the images that exist by now."""
        self.create_network()
        self.create_credentials()
        self.start_control_plane()
        for number, zone in ZONES.items():
            self.start_node(number, zone)
        self.create_volumes()
        self.wait("the nodes are ready", lambda: sum(not n["spec"].get("taints") for n in get("nodes")["items"]) == len(ZONES))
        self.wait("pods can be created", lambda: attempt("kubectl", "get", "serviceaccount", "default").returncode == 0)

    def create_network(self):
        ip("link set lo up")
        ip("link add nodes type bridge")
        ip(f"address add {CONTROL}/24 dev nodes")
        ip("link set nodes up")
        for number in ZONES:
            name = f"node-{number}"
            ip(f"netns add {name}")
            ip(f"link add {name} type veth peer name eth0 netns {name}")
            ip(f"link set {name} master nodes up")
            ip(f"-n {name} address add {node_address(number)}/24 dev eth0")
            ip(f"-n {name} link set lo up")
            ip(f"-n {name} link set eth0 up")
            ip(f"-n {name} route add default via {CONTROL}")
            ip(f"route add 10.244.{number}.0/24 via {node_address(number)}")
            for other in ZONES.keys() - {number}:
                ip(f"-n {name} route add 10.244.{other}.0/24 via {node_address(other)}")
        ip(f"route add 10.96.0.0/16 via {node_address(1)}")
        for name, text in (("resolv.conf", f"nameserver {CONTROL}\nsearch cluster.local\noptions ndots:5\n"), ("hosts", "127.0.0.1 localhost\n")):
            (self.state / name).write_text(text)
            run("mount", "--bind", self.state / name, f"/etc/{name}")

    def create_credentials(self):
        """One certificate is the CA, the API server's, and that of all components. Only pods are subject to RBAC."""
        key = self.state / "kubernetes.key"
        run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/O=system:masters/CN=test", "-keyout", key, "-out", self.certificate,
            "-addext", f"subjectAltName=IP:{CONTROL},IP:10.96.0.1")
        self.kubeconfig.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": f"https://{CONTROL}:6443", "certificate-authority": str(self.certificate)}}],
            "users": [{"name": "test", "user": {"client-certificate": str(self.certificate), "client-key": str(key)}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
        }))
        self.kubeconfig.chmod(0o600)

    def start_control_plane(self):
        certificate, key = self.certificate, self.certificate.with_suffix(".key")
        (self.state / "etcd").mkdir()
        run("mount", "-t", "tmpfs", "-o", "mode=700", "tmpfs", self.state / "etcd")
        self.spawn("etcd", "etcd", f"--data-dir={self.state}/etcd")
        self.spawn("kube-apiserver", "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", f"--advertise-address={CONTROL}",
                   "--service-cluster-ip-range=10.96.0.0/16", "--authorization-mode=RBAC", f"--client-ca-file={certificate}",
                   f"--tls-cert-file={certificate}", f"--tls-private-key-file={key}", "--service-account-issuer=https://kubernetes.default.svc",
                   f"--service-account-key-file={key}", f"--service-account-signing-key-file={key}", "--kubelet-preferred-address-types=InternalIP",
                   f"--kubelet-client-certificate={certificate}", f"--kubelet-client-key={key}")
        self.wait("the API server is ready", lambda: attempt("kubectl", "get", "--raw=/readyz").returncode == 0)
        common = (f"--kubeconfig={self.kubeconfig}", "--leader-elect=false", "--secure-port=0")
        self.spawn("kube-scheduler", "kube-scheduler", *common)
        self.spawn("kube-controller-manager", "kube-controller-manager", *common, f"--root-ca-file={certificate}",
                   f"--flex-volume-plugin-dir={self.state}/plugins")
        (self.state / "Corefile").write_text(COREFILE.format(address=CONTROL, kubeconfig=self.kubeconfig))
        self.spawn("coredns", "coredns", "-conf", self.state / "Corefile")

    def start_node(self, number, zone):
        own = self.state / f"node-{number}"
        (own / "networks").mkdir(parents=True)
        addresses = {"type": "host-local", "subnet": f"10.244.{number}.0/24", "routes": [{"dst": "0.0.0.0/0"}]}
        (own / "networks/pods.conflist").write_text(json.dumps({"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "ptp", "ipam": addresses}]}))
        (own / "containerd.toml").write_text(CONTAINERD.format(plugins=DEBIAN / "usr/lib/cni", networks=own / "networks"))
        (own / "kubelet.json").write_text(json.dumps({
            "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
            "authentication": {"x509": {"clientCAFile": str(self.certificate)}}, "clusterDNS": [CONTROL], "clusterDomain": "cluster.local",
            "resolvConf": "", "volumePluginDir": str(own / "plugins"), "oomScoreAdj": 0, "failSwapOn": False, "syncFrequency": "10s",
            # The disk is the machine's, however full that is.
            "evictionHard": {"memory.available": "100Mi"}, "imageGCHighThresholdPercent": 100, "localStorageCapacityIsolation": False,
        }))
        self.spawn(f"node-{number}", HERE / "node", number, zone)

    def create_volumes(self):
        """Creates directories that, like a cloud's disks, can be used by any node of one zone. None is used twice."""
        objects = [{
            "apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": "kubernetes.io/no-provisioner",
            "metadata": {"name": "zonal", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
            "volumeBindingMode": "WaitForFirstConsumer",
        }]
        for zone in set(ZONES.values()):
            in_zone = {"key": "topology.kubernetes.io/zone", "operator": "In", "values": [zone]}
            for n in range(VOLUMES_PER_ZONE):
                path = self.state / f"volumes/{zone}-{n}"
                path.mkdir(parents=True)
                objects.append({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": path.name}, "spec": {
                    "storageClassName": "zonal", "capacity": {"storage": "100Gi"}, "accessModes": ["ReadWriteOnce"], "local": {"path": str(path)},
                    "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [in_zone]}]}},
                }})
        apply(*objects)
