"""Renders k8s/ with kustomize and Helm, and parses the manifests."""

import json
import os
import re
import shutil
import subprocess
import tempfile
import tomllib
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final, cast

import yaml

from parkingd.config import load_config
from tests import ROOT

K8S: Final = ROOT / "k8s"
CHART: Final = K8S / "chart/parkingd"
OVERLAYS: Final = ("minikube", "production")
SECRET: Final = "parkingd-cookie"
"""The Secret that must exist before the installation."""

Manifest = dict[str, Any]


def kustomize(path: str, *components: str) -> list[Manifest]:
    """The objects that `kubectl apply -k` would apply, in order, with a cookie file supplied."""
    if shutil.which("kubectl") is not None:
        command = ["kubectl", "kustomize"]
    else:
        command = ["kustomize", "build"]
    with tempfile.TemporaryDirectory() as folder:
        copy = Path(folder, "k8s")
        shutil.copytree(K8S, copy)
        (copy / "overlays/minikube/cookie").write_text("a cookie for tests only\n")
        for component in components:
            overlay = copy / path / "kustomization.yaml"
            asked = yaml.safe_load(overlay.read_text())
            asked["components"] = [
                *(asked.get("components") or ()),
                f"../../components/{component}",
            ]
            overlay.write_text(yaml.safe_dump(asked))
        made = _run([*command, str(copy / path)])
    return [found for found in yaml.safe_load_all(made) if found]


def helm(*flags: str, values: str = "", chart: Path = CHART) -> list[Manifest]:
    """The output of `helm template`. ``values``: the text of a values file."""
    words = ["helm", "template", "parkingd", str(chart), "--namespace=parking", "--values=-"]
    made = _run([*words, *flags], stdin=values)
    return [found for found in yaml.safe_load_all(made) if found]


def helm_set(**values: object) -> list[Manifest]:
    """The chart with these values, and a Secret."""
    return helm(values=_with_secret(values))


def _with_secret(values: dict[str, object]) -> str:
    """A values file; YAML reads JSON."""
    return json.dumps({"cookie": {"existingSecret": SECRET}} | values)


def helm_refusal(*flags: str, release: str = "parkingd") -> str:
    """The error of a rendering that must fail."""
    ended = subprocess.run(
        ["helm", "template", release, str(CHART), "--namespace=parking", *flags],
        capture_output=True,
        text=True,
        check=False,
        env=_environ(),
    )
    assert ended.returncode != 0, ended.stdout
    return ended.stderr


def helm_notes(**values: object) -> str:
    """The rendered NOTES.txt."""
    flags = ("--dry-run=client", "--namespace=parking", "--values=-")
    words = ["helm", "install", "parkingd", str(CHART), *flags]
    said = _run(words, stdin=_with_secret(values))
    return said.split("\nNOTES:\n")[1]


def _run(command: list[str], stdin: str = "") -> str:
    ended = subprocess.run(
        command, input=stdin, capture_output=True, text=True, check=False, env=_environ()
    )
    assert ended.returncode == 0, (command, ended.stderr)
    return ended.stdout


def _environ() -> dict[str, str]:
    """An environment that hides any Kubernetes cluster of this user."""
    return os.environ | {"KUBECONFIG": "/dev/null"}


def named(manifests: list[Manifest], kind: str, name: str | None = None) -> Manifest:
    """The only manifest of this kind, or of this kind and name."""
    found = [m for m in manifests if m["kind"] == kind]
    if name is not None:
        found = [m for m in found if m["metadata"]["name"] == name]
    (one,) = found
    return one


def pod_spec(manifests: list[Manifest]) -> Manifest:
    """The pod spec of the nodes."""
    nodes = named(manifests, "StatefulSet", "parkingd")
    return cast(Manifest, nodes["spec"]["template"]["spec"])


def refusal() -> str | None:
    """Why nothing can be rendered here; None when it can."""
    if shutil.which("helm") is None:
        return "needs `helm`"
    if shutil.which("kubectl") is None and shutil.which("kustomize") is None:
        return "needs `kubectl` or `kustomize`"
    return None


EVERYTHING: Final[dict[str, Any]] = {
    "monitoring": {"serviceMonitor": True, "prometheusRule": True, "dashboard": True},
    "networkPolicy": {"enabled": True},
    "image": {"repository": "registry.example.org/parkingd", "digest": "sha256:" + "0" * 64},
    "imagePullSecrets": ["pull"],
    "topologySpread": ["kubernetes.io/hostname"],
    "nodeSelector": {"disk": "ssd"},
    "tolerations": [{"key": "lane", "operator": "Exists"}],
    "affinity": {"nodeAffinity": {}},
    "priorityClassName": "high",
    "podLabels": {"team": "lanes"},
    "podAnnotations": {"note": "1"},
    "persistence": {"storageClassName": "fast", "size": "1Gi"},
    "config": {"spaces": 400, "peers": ["10.0.0.1:7744"]},
}

SOURCES: Final[dict[str, Callable[[], list[Manifest]]]] = {
    "base": lambda: kustomize("base"),
    "minikube": lambda: kustomize("overlays/minikube"),
    "production": lambda: kustomize("overlays/production"),
    "chart": helm_set,
    "chart-everything": lambda: helm_set(**EVERYTHING),
    "chart-ephemeral": lambda: helm_set(persistence={"enabled": False}),
}

STRONG: Final[dict[str, Callable[[], list[Manifest]]]] = {
    "minikube-strong": lambda: kustomize("overlays/minikube", "strong"),
    "production-strong": lambda: kustomize("overlays/production", "strong"),
    "chart-strong": lambda: helm_set(etcd={"enabled": True}),
    "chart-strong-everything": lambda: helm_set(**EVERYTHING, etcd={"enabled": True}),
}
"""The same sources with an etcd beside the nodes."""

LANE_VALUES: Final[dict[str, Any]] = {
    "services": {"api": {"type": "LoadBalancer"}, "office": {"type": "LoadBalancer"}},
    "env": {"TZ": "UTC"},
    "networkPolicy": {
        "enabled": True,
        "devices": ["192.168.10.0/24"],
        "attendants": ["192.168.20.0/24"],
        "notificationPorts": [443, 465, 587],
    },
}
LANES: Final[dict[str, Callable[[], list[Manifest]]]] = {
    "production-lanes": lambda: kustomize(
        "overlays/production", "lanes", "office", "notifications"
    ),
    "chart-lanes": lambda: helm_set(**LANE_VALUES),
}
"""A site with devices, attendants and notifications."""
OLDEST, NEWEST = "1.27", "1.37"
"""The versions of Kubernetes that are supported."""


def configuration(manifests: list[Manifest], tmp_path: Path, pod: str = "parkingd-0") -> Any:
    """The configuration that the daemon loads from the file and the variables of a pod."""
    (container,) = pod_spec(manifests)["containers"]
    (config,) = [m for m in manifests if m["kind"] == "ConfigMap" and "parkingd.toml" in m["data"]]
    file = tmp_path / "parkingd.toml"
    file.write_text(config["data"]["parkingd.toml"])
    fields = {"metadata.namespace": "parking", "metadata.name": pod}
    environ: dict[str, str] = {}
    for variable in container["env"]:
        source = variable.get("valueFrom")
        value = fields[source["fieldRef"]["fieldPath"]] if source else variable["value"]
        for name, before in environ.items():
            value = value.replace(f"$({name})", before)
        environ[variable["name"]] = value
    assert environ.pop("PARKINGD_CONFIG") == "/etc/parkingd/parkingd.toml"
    del environ["POD_NAMESPACE"]
    image = {"PARKINGD_DATA_DIR": "/var/lib/parkingd", "PARKINGD_RUNTIME_DIR": "/run/parkingd"}
    return load_config({}, environ | image, config_file=str(file))


def plain(manifest: Manifest) -> Manifest:
    """The manifest without the fields that differ by tool: provenance, hashes, versions."""
    text = re.sub(r"parkingd-[0-9a-z]{10}\b", "parkingd", json.dumps(manifest))
    found: Manifest = json.loads(text)
    for part in (found["metadata"], found["spec"]["template"]["metadata"] if "template" in
                 found.get("spec", {}) else {}):  # fmt: skip
        labels = part.get("labels", {})
        for provenance in ("helm.sh/chart", "app.kubernetes.io/managed-by",
                           "app.kubernetes.io/version"):  # fmt: skip
            labels.pop(provenance, None)
        part.get("annotations", {}).pop("checksum/config", None)
        if not part.get("annotations", True):
            del part["annotations"]
        part.pop("namespace", None)
        if part.get("creationTimestamp", 0) is None:
            del part["creationTimestamp"]
    if found["kind"] == "StatefulSet":
        for container in found["spec"]["template"]["spec"]["containers"]:
            container["image"] = container["image"].split(":")[0]
        for claim in found["spec"]["volumeClaimTemplates"]:
            claim["metadata"].pop("creationTimestamp", None)
    if "parkingd.toml" in found.get("data", {}):
        found["data"] = {"parkingd.toml": tomllib.loads(found["data"]["parkingd.toml"])}
    return found
