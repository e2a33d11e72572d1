"""A Kubernetes of two machines: the real programs, in network namespaces of one machine.

Runs in the mount, process and network namespaces that `__main__` creates: all processes end with
them, and the network is isolated. The control plane, the name server and the tests are at
10.250.0.1, the machines at 10.250.0.11 and 10.250.0.12, their pods in 10.244.1.0/24 and
10.244.2.0/24. kube-proxy routes the Services. Nothing enforces network policies.
"""

import contextlib
import json
import os
import secrets
import signal
import subprocess
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Final

from tests.support.polling import until
from tests.system.deploy.kubernetes import programs
from tests.system.deploy.kubernetes.api import POLL_S, Api
from tests.system.deploy.kubernetes.image import IMAGE, PAUSE

HERE: Final = "10.250.0.1"
FIRST, SECOND = NODES = ("minikube", "worker-2")
"""The first machine stands in for minikube. The second is cordoned until a test needs it."""
LOCAL_VOLUMES: Final = "volumes"
"""The folder of minikube's volumes. The second machine has an empty one of its own there."""
ADDRESSES: Final = {node: f"{HERE}{number}" for number, node in enumerate(NODES, start=1)}
DOMAIN: Final = "lanes.test"
"""The cluster domain. It is not cluster.local, so that nothing can rely on that default."""
CGROUPS: Final = Path("/sys/fs/cgroup")
START_S: Final = 300.0
"""The start timeout of one program, with a margin for a busy machine."""

USERS: Final = {
    "admin": ("admin", "system:masters"),
    "controllers": ("system:kube-controller-manager", ""),
    "proxy": ("system:kube-proxy", ""),
    "scheduler": ("system:kube-scheduler", ""),
    **{node: (f"system:node:{node}", "system:nodes") for node in NODES},
}
"""The user and group of each client that has a token."""

COREFILE: Final = f"""
.:53 {{
    bind {HERE}
    errors
    kubernetes {DOMAIN} in-addr.arpa ip6.arpa {{
       endpoint https://{HERE}:6443
       kubeconfig FOLDER/admin.conf here
       pods insecure
       fallthrough in-addr.arpa ip6.arpa
       ttl 30
    }}
    loadbalance
}}
"""
"""What kubeadm configures for the cluster domain, which it exempts from the cache."""

MACHINE: Final = """
mkdir -p $D/run $D/log $D/kubelet $D/cni /var/lib/kubelet /var/lib/cni
mount --bind $D/run /run
mount --bind $D/log /var/log
mount --bind $D/kubelet /var/lib/kubelet
mount --bind $D/cni /var/lib/cni
if [ -n "$OWN_DISK" ]; then mkdir -p $D/disk $OWN_DISK; mount --bind $D/disk $OWN_DISK; fi
# The kubelet wants to set these; they belong to the whole machine.
echo 1 > $D/one; echo 10 > $D/ten
mount --bind $D/one /proc/sys/vm/overcommit_memory
mount --bind $D/ten /proc/sys/kernel/panic
mount --bind $D/one /proc/sys/kernel/panic_on_oops
containerd --config $D/containerd.toml > $D/containerd.log 2>&1 &
until ctr version > /dev/null 2>&1; do sleep 0.5; done
# The size of the connection table belongs to the whole machine too: 0 leaves it alone.
kube-proxy --kubeconfig=$C/proxy.conf --hostname-override=$NODE --proxy-mode=nftables \
    --cluster-cidr=10.244.0.0/16 --conntrack-max-per-core=0 --oom-score-adj=0 > $D/proxy.log 2>&1 &
exec kubelet --config=$D/kubelet.yaml --kubeconfig=$C/$NODE.conf --root-dir=/var/lib/kubelet \
    --hostname-override=$NODE --node-ip=$ADDRESS --cert-dir=$D/certificates > $D/kubelet.log 2>&1
"""


class Cluster:
    """Runs from `start` until its namespaces end."""

    def __init__(self, folder: Path) -> None:
        """``folder``: for everything that it writes."""
        self.folder = folder
        self.group = f"parkingd-test-{folder.name}"
        """The prefix of each machine's cgroup."""
        self._tokens = {user: secrets.token_hex(16) for user in USERS}
        self.api = Api(f"https://{HERE}:6443", self._tokens["admin"])
        self._running: dict[str, subprocess.Popen[bytes]] = {}

    @property
    def environ(self) -> dict[str, str]:
        """For commands that talk to this cluster."""
        return os.environ | {"KUBECONFIG": str(self.folder / "admin.conf")}

    def kubectl(self, *words: str) -> str:
        """Run kubectl, and return its output. Raises AssertionError when it fails."""
        ended = subprocess.run(
            ["kubectl", *words], env=self.environ, capture_output=True, text=True, check=False
        )
        assert ended.returncode == 0, (words, ended.stderr[-3_000:])
        return ended.stdout

    def state(self) -> str:
        """Diagnostic output for a cluster that is stuck."""
        pods = "pods=$(kubectl -n parking get pods -o name)"
        logs = "for pod in $pods; do kubectl -n parking logs $pod --tail=20; done"
        looks = (
            "kubectl get nodes,pods,pvc --all-namespaces -o wide",
            "kubectl -n parking get events --sort-by=.lastTimestamp | tail -n 40",
            f"{pods}; {logs}",
        )
        ended = subprocess.run(
            ["bash", "-c", "; ".join(looks)],
            env=self.environ,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        )
        return ended.stdout

    # --- control plane -------------------------------------------------------------------

    def start(self) -> None:
        """Start the control plane and the name server."""
        _run("mount -t tmpfs tmpfs /run && mkdir /run/netns")
        _run(f"ip link set lo up; ip link add br0 type bridge; ip addr add {HERE}/24 dev br0")
        _run("ip link set br0 up; sysctl -qw net.ipv4.ip_forward=1")
        self._write_accounts()
        folder = self.folder
        etcd = "http://127.0.0.1:2379"
        self._begin(
            "etcd", str(programs.FOLDER / "debian/usr/bin/etcd"), "--data-dir", f"{folder}/etcd",
            "--listen-client-urls", etcd, "--advertise-client-urls", etcd, "--unsafe-no-fsync",
        )  # fmt: skip
        self._begin(
            "kube-apiserver", f"--etcd-servers={etcd}", "--service-cluster-ip-range=10.96.0.0/16",
            f"--service-account-issuer=https://kubernetes.default.svc.{DOMAIN}",
            f"--service-account-signing-key-file={folder}/accounts.key",
            f"--service-account-key-file={folder}/accounts.pub",
            f"--token-auth-file={folder}/tokens.csv", "--authorization-mode=Node,RBAC",
            "--enable-admission-plugins=NodeRestriction", f"--cert-dir={folder}/certificates",
            f"--bind-address={HERE}", f"--advertise-address={HERE}", "--secure-port=6443",
            "--kubelet-preferred-address-types=InternalIP", "--profiling=false",
        )  # fmt: skip
        self._wait_for("kube-apiserver", self.api.is_ready)
        self._begin(
            "kube-controller-manager", f"--kubeconfig={folder}/controllers.conf",
            f"--service-account-private-key-file={folder}/accounts.key",
            f"--root-ca-file={folder}/certificates/apiserver.crt", "--leader-elect=false",
            "--use-service-account-credentials", "--bind-address=127.0.0.1",
            f"--cert-dir={folder}/controllers", "--profiling=false",
        )  # fmt: skip
        self._begin(
            "kube-scheduler", f"--kubeconfig={folder}/scheduler.conf", "--leader-elect=false",
            "--bind-address=127.0.0.1", f"--cert-dir={folder}/scheduler", "--profiling=false",
        )  # fmt: skip
        (folder / "Corefile").write_text(COREFILE.replace("FOLDER", str(folder)))
        (folder / "resolv.conf").write_text(f"nameserver {HERE}\n")
        self._begin("coredns", "-conf", f"{folder}/Corefile")

    def _write_accounts(self) -> None:
        rows = []
        for user, (name, group) in USERS.items():
            token = self._tokens[user]
            rows.append(
                f'{token},{name},{user},"{group}"\n' if group else f"{token},{name},{user}\n"
            )
            cluster = {"server": f"https://{HERE}:6443", "insecure-skip-tls-verify": True}
            config = {
                "apiVersion": "v1",
                "kind": "Config",
                "clusters": [{"name": "here", "cluster": cluster}],
                "users": [{"name": user, "user": {"token": token}}],
                "contexts": [{"name": "here", "context": {"cluster": "here", "user": user}}],
                "current-context": "here",
            }
            (self.folder / f"{user}.conf").write_text(json.dumps(config))
        (self.folder / "tokens.csv").write_text("".join(rows))
        key, public = self.folder / "accounts.key", self.folder / "accounts.pub"
        _run(f"openssl genrsa -out {key} 2048 && openssl rsa -in {key} -pubout -out {public}")

    def _begin(self, name: str, *words: str) -> None:
        if not words[0].startswith("/"):
            words = (name, *words)
        with (self.folder / f"{name}.log").open("wb") as log:
            self._running[name] = subprocess.Popen(
                words, stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.STDOUT
            )

    def _wait_for(self, name: str, is_ready: Callable[[], bool]) -> None:
        def look() -> bool:
            status = self._running[name].poll()
            assert status is None, f"{name} ended with {status}: {self.log(name)}"
            return is_ready()

        until(look, f"{name} is ready", START_S, pause_s_max=POLL_S)

    def log(self, name: str) -> str:
        """The end of what a program wrote."""
        return (self.folder / f"{name}.log").read_text(errors="replace")[-3_000:]

    # --- machines ------------------------------------------------------------------------

    def start_machines(self, archive: Path) -> None:
        """Start all machines with the images in ``archive``, and wait until they are ready."""
        for number, node in enumerate(NODES, start=1):
            self._start_machine(number, node)
        for node in NODES:
            self._wait_for(node, partial(self._is_registered, node))
        for node in NODES:
            self.ctr(node, "images", "import", str(archive))
        self.kubectl("cordon", SECOND)

    def _is_registered(self, node: str) -> bool:
        for found in self.api.items("/api/v1/nodes"):
            if found["metadata"]["name"] == node:
                conditions = found["status"].get("conditions", ())
                return any(c["type"] == "Ready" and c["status"] == "True" for c in conditions)
        return False

    def _start_machine(self, number: int, node: str) -> None:
        address, pods = ADDRESSES[node], f"10.244.{number}.0/24"
        _run(
            f"""
            ip netns add {node}
            ip link add v{number} type veth peer name eth0 netns {node}
            ip link set v{number} master br0 up
            ip route add {pods} via {address}
            ip -n {node} link set lo up
            ip -n {node} addr add {address}/24 dev eth0
            ip -n {node} link set eth0 up
            ip -n {node} route add default via {HERE}
            nsenter --net=/run/netns/{node} sysctl -qw net.ipv4.ip_forward=1
            """
        )
        folder = self.folder / node
        (folder / "networks").mkdir(parents=True)
        group = f"{self.group}-{node}"
        _make_groups(group)
        (folder / "networks/pods.conflist").write_text(json.dumps(_network(pods)))
        (folder / "containerd.toml").write_text(_containerd(folder))
        (folder / "kubelet.yaml").write_text(json.dumps(_kubelet(group, address, self.folder)))
        variables = {
            "D": str(folder),
            "C": str(self.folder),
            "NODE": node,
            "ADDRESS": address,
            "OWN_DISK": "" if node == FIRST else str(self.folder / LOCAL_VOLUMES),
        }
        with (self.folder / f"{node}.log").open("wb") as log:
            self._running[node] = subprocess.Popen(
                [
                    "nsenter",
                    f"--net=/run/netns/{node}",
                    "unshare",
                    "--mount",
                    "bash",
                    "-euc",
                    MACHINE,
                ],
                env=os.environ | variables,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=subprocess.STDOUT,
            )

    def power_off(self, node: str) -> None:
        """Kill the machine with all its pods. Its volumes remain."""
        _run(f"ip link set v{NODES.index(node) + 1} down")
        self._running[node].send_signal(signal.SIGSTOP)
        group = f"{self.group}-{node}"
        for root in (CGROUPS / group, CGROUPS / "pids" / group):
            for processes in root.rglob("cgroup.procs"):
                for process in processes.read_text().split():
                    with contextlib.suppress(ProcessLookupError):
                        os.kill(int(process), signal.SIGKILL)

    def repair(self, node: str) -> None:
        """Start the machine again."""
        self._running[node].send_signal(signal.SIGCONT)
        _run(f"ip link set v{NODES.index(node) + 1} up")

    def ctr(self, node: str, *words: str) -> str:
        """Run a command for the images and containers of one machine, and return its output."""
        socket = self.folder / node / "run/containerd/containerd.sock"
        ctr = ["ctr", "--address", str(socket), "--namespace", "k8s.io"]
        return subprocess.check_output([*ctr, *words], text=True)

    def name_image(self, name: str) -> None:
        """Tag the image with this name on every machine, as if it had been pulled."""
        for node in NODES:
            self.ctr(node, "images", "tag", "--force", IMAGE, name)


def _run(script: str) -> None:
    subprocess.run(
        ["bash", "-euo", "pipefail", "-c", script], check=True, stderr=subprocess.DEVNULL
    )


def _make_groups(group: str) -> None:
    """With cgroup v1 the kubelet needs its group to exist already."""
    if (CGROUPS / "cgroup.controllers").exists():
        return
    for controller in CGROUPS.iterdir():
        if controller.is_symlink() or not (controller / "tasks").exists():
            continue
        (controller / group).mkdir(exist_ok=True)
        for setting in ("cpuset.cpus", "cpuset.mems"):
            if (controller / setting).exists():
                (controller / group / setting).write_text((controller / setting).read_text())


def _network(pods: str) -> dict[str, object]:
    ranges = [[{"subnet": pods}]]
    addresses = {"type": "host-local", "ranges": ranges, "routes": [{"dst": "0.0.0.0/0"}]}
    plugin = {"type": "ptp", "ipMasq": False, "mtu": 1500, "ipam": addresses}
    return {"cniVersion": "1.0.0", "name": "pods", "plugins": [plugin]}


def _containerd(folder: Path) -> str:
    unused = [
        "io.containerd.tracing.processor.v1.otlp",
        *(f"io.containerd.snapshotter.v1.{name}" for name in ("btrfs", "zfs", "devmapper", "aufs")),
    ]
    return f"""
version = 2
root = "{folder}/containerd"
state = "/run/containerd"
disabled_plugins = {json.dumps(unused)}
[grpc]
  address = "/run/containerd/containerd.sock"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "{PAUSE}"
  restrict_oom_score_adj = true
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "{programs.FOLDER}/debian/usr/lib/cni"
    conf_dir = "{folder}/networks"
  [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
    runtime_type = "io.containerd.runc.v2"
    [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options]
      SystemdCgroup = false
"""


def _kubelet(group: str, address: str, folder: Path) -> dict[str, object]:
    return {
        "apiVersion": "kubelet.config.k8s.io/v1beta1",
        "kind": "KubeletConfiguration",
        "containerRuntimeEndpoint": "unix:///run/containerd/containerd.sock",
        "failCgroupV1": False,
        "failSwapOn": False,
        "cgroupDriver": "cgroupfs",
        "cgroupRoot": f"/{group}",
        "clusterDNS": [HERE],
        "clusterDomain": DOMAIN,
        "resolvConf": f"{folder}/resolv.conf",
        "address": address,
        "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
        "authorization": {"mode": "AlwaysAllow"},
        "featureGates": {"KubeletInUserNamespace": True},
        "evictionHard": {"memory.available": "100Mi"},
        "oomScoreAdj": 0,
    }
