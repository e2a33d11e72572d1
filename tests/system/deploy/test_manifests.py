"""The rendered manifests are valid for every supported Kubernetes, and as strict as documented."""

import json
import re
import subprocess
import tomllib
from pathlib import Path

import pytest
import yaml

from tests import ROOT
from tests.system.deploy import zone
from tests.system.deploy.engine import tool
from tests.system.deploy.rendering import (
    CHART,
    K8S,
    NEWEST,
    OLDEST,
    SECRET,
    SOURCES,
    Manifest,
    configuration,
    helm_set,
    named,
    plain,
    pod_spec,
    refusal,
)

kubernetes_validate = pytest.importorskip("kubernetes_validate", reason="needs the extra `deploy`")

why = refusal()
pytestmark = pytest.mark.skipif(why is not None, reason=why or "")

CUSTOM = ("ServiceMonitor", "PrometheusRule")
"""Custom resources, for which no schema is available here."""


@pytest.fixture(scope="module", params=SOURCES)
def manifests(request: pytest.FixtureRequest) -> list[Manifest]:
    return SOURCES[request.param]()


# --- valid ---------------------------------------------------------------------------------------


@pytest.mark.parametrize("version", [OLDEST, NEWEST])
def test_every_object_matches_the_kubernetes_schema(
    manifests: list[Manifest], version: str
) -> None:
    for manifest in manifests:
        if manifest["kind"] not in CUSTOM:
            kubernetes_validate.validate(manifest, version, strict=True)


def test_the_validator_finds_a_misspelt_field(manifests: list[Manifest]) -> None:
    spec = dict(named(manifests, "StatefulSet"))
    spec["spec"] = spec["spec"] | {"minReadySecond": 5}
    with pytest.raises(kubernetes_validate.ValidationError):
        kubernetes_validate.validate(spec, NEWEST, strict=True)


def test_the_chart_requires_the_oldest_supported_version() -> None:
    chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
    assert chart["kubeVersion"] == f">={OLDEST}.0-0"


def test_helm_lint_finds_nothing() -> None:
    words = ["helm", "lint", "--strict", "--set", f"cookie.existingSecret={SECRET}", str(CHART)]
    ended = subprocess.run(words, capture_output=True, text=True, check=False)
    assert ended.returncode == 0, ended.stdout


def test_yamllint_finds_nothing() -> None:
    files = [str(path) for path in sorted(K8S.rglob("*.yaml")) if "templates" not in path.parts]
    assert len(files) > 10
    rules = "{extends: default, rules: {line-length: {max: 160}, document-start: disable, " \
            "octal-values: disable, comments: {min-spaces-from-content: 1}}}"  # fmt: skip
    found = subprocess.run(
        [tool("yamllint"), "--strict", "-d", rules, *files],
        capture_output=True,
        text=True,
        check=False,
    )
    assert found.returncode == 0, found.stdout


# --- what a pod may do ---------------------------------------------------------------------------


def test_a_pod_has_no_privilege_at_all(manifests: list[Manifest]) -> None:
    spec = pod_spec(manifests)
    assert spec["securityContext"]["runAsNonRoot"] is True
    assert spec["securityContext"]["runAsUser"] == 10001
    assert spec["securityContext"]["runAsGroup"] == 10001
    assert spec["securityContext"]["fsGroup"] == 10001
    assert spec["securityContext"]["seccompProfile"] == {"type": "RuntimeDefault"}
    for absent in ("hostNetwork", "hostPID", "hostIPC", "initContainers"):
        assert absent not in spec
    (container,) = spec["containers"]
    assert container["securityContext"] == {
        "allowPrivilegeEscalation": False,
        "readOnlyRootFilesystem": True,
        "capabilities": {"drop": ["ALL"]},
    }


def test_no_pod_gets_a_kubernetes_api_token(manifests: list[Manifest]) -> None:
    assert named(manifests, "ServiceAccount")["automountServiceAccountToken"] is False
    assert pod_spec(manifests)["automountServiceAccountToken"] is False
    assert [m["kind"] for m in manifests if "Role" in m["kind"]] == []


def test_no_variable_comes_from_a_service_of_the_same_name(manifests: list[Manifest]) -> None:
    assert pod_spec(manifests)["enableServiceLinks"] is False


def test_memory_is_limited_and_cpu_is_not(manifests: list[Manifest]) -> None:
    (container,) = pod_spec(manifests)["containers"]
    assert "cpu" not in container["resources"]["limits"]
    assert {"cpu", "memory"} <= container["resources"]["requests"].keys()
    assert "memory" in container["resources"]["limits"]


def test_only_two_folders_can_be_written_and_the_control_socket_is_in_memory(
    manifests: list[Manifest],
) -> None:
    spec = pod_spec(manifests)
    (container,) = spec["containers"]
    writable = {m["mountPath"]: m["name"] for m in container["volumeMounts"] if "readOnly" not in m}
    data = {"/var/lib/parkingd": "data"}
    assert writable in (data | {"/run/parkingd": "run"}, {"/run/parkingd": "run"})
    volumes = {volume["name"]: volume for volume in spec["volumes"]}
    assert volumes["run"]["emptyDir"]["medium"] == "Memory"
    for manifest in manifests:
        if manifest["kind"] == "Service":
            assert {port["name"] for port in manifest["spec"]["ports"]} <= {
                "gossip",
                "events",
                "ops",
            }


def test_the_cookie_is_a_file_and_in_no_variable_and_no_configmap(
    manifests: list[Manifest],
) -> None:
    (container,) = pod_spec(manifests)["containers"]
    variables = {variable["name"]: variable for variable in container["env"]}
    assert variables["PARKINGD_COOKIE_FILE"]["value"] == "/etc/parkingd-cookie/cookie"
    assert "PARKINGD_COOKIE" not in variables
    assert "envFrom" not in container
    for manifest in manifests:
        if manifest["kind"] == "ConfigMap" and "parkingd.toml" in manifest["data"]:
            assert "cookie" not in tomllib.loads(manifest["data"]["parkingd.toml"])


# --- how nodes find each other, and how they are probed -------------------------------------------


def test_the_headless_service_names_the_port_and_publishes_pods_that_are_not_ready(
    manifests: list[Manifest],
) -> None:
    service = named(manifests, "Service", "parkingd-gossip")["spec"]
    assert service["clusterIP"] == "None"
    assert service["publishNotReadyAddresses"] is True
    ports = {port["name"]: port["port"] for port in service["ports"]}
    assert ports == {"gossip": 7744, "events": 7745, "ops": 9744}
    assert named(manifests, "StatefulSet")["spec"]["serviceName"] == "parkingd-gossip"


def test_the_other_service_offers_the_read_only_port_and_nothing_else(
    manifests: list[Manifest],
) -> None:
    service = named(manifests, "Service", "parkingd")["spec"]
    assert [port["name"] for port in service["ports"]] == ["ops"]
    assert "publishNotReadyAddresses" not in service


def test_a_service_selects_only_the_nodes(manifests: list[Manifest]) -> None:
    nodes = named(manifests, "StatefulSet")["spec"]
    labels = nodes["template"]["metadata"]["labels"]
    for manifest in manifests:
        if manifest["kind"] == "Service":
            assert manifest["spec"]["selector"].items() <= labels.items()
            for pod in manifests:
                if pod["kind"] == "Pod":
                    other = pod["metadata"]["labels"]
                    assert not manifest["spec"]["selector"].items() <= other.items()
    assert nodes["selector"]["matchLabels"].items() <= labels.items()
    budget = named(manifests, "PodDisruptionBudget")["spec"]
    assert budget["selector"]["matchLabels"].items() <= labels.items()
    assert (budget["maxUnavailable"], budget["unhealthyPodEvictionPolicy"]) == (1, "AlwaysAllow")


def test_pods_start_in_parallel_and_are_replaced_one_at_a_time(manifests: list[Manifest]) -> None:
    spec = named(manifests, "StatefulSet")["spec"]
    assert spec["podManagementPolicy"] == "Parallel"
    assert spec["updateStrategy"] == {"type": "RollingUpdate"}
    assert spec["minReadySeconds"] >= 3  # The time before a new node gets gates.
    assert spec["template"]["spec"]["terminationGracePeriodSeconds"] > 10


def test_liveness_and_readiness_are_separate_probes_on_the_named_port(
    manifests: list[Manifest],
) -> None:
    (container,) = pod_spec(manifests)["containers"]
    asked = {name: container[f"{name}Probe"] for name in ("startup", "liveness", "readiness")}
    paths = {name: (p["httpGet"]["path"], p["httpGet"]["port"]) for name, p in asked.items()}
    assert paths == {
        "startup": ("/livez", "ops"),
        "liveness": ("/livez", "ops"),
        "readiness": ("/readyz", "ops"),
    }
    assert container["lifecycle"] == {"preStop": {"exec": {"command": ["sleep", "5"]}}}
    assert {port["name"]: port["containerPort"] for port in container["ports"]} == {
        "gossip": 7744,
        "events": 7745,
        "ops": 9744,
    }


def test_the_daemon_accepts_the_rendered_configuration(
    manifests: list[Manifest], tmp_path: Path
) -> None:
    config = configuration(manifests, tmp_path)
    assert config.warnings == ()
    assert (config.name, config.cluster) == ("parkingd-0", "parking.parkingd")
    # A short name, completed by the search domains of the pod's resolv.conf in any cluster.
    assert config.srv == "_gossip._tcp.parkingd-gossip"
    assert zone.SERVICE.startswith(f"{config.srv}.parking.svc.")
    assert (config.port, config.mdns) == (7744, False)


def test_a_cluster_domain_from_the_values_is_used(tmp_path: Path) -> None:
    named_domain = helm_set(cluster={"domain": "cluster.local"})
    assert configuration(named_domain, tmp_path).srv == zone.SERVICE.removesuffix(".")


def test_the_office_of_the_values_is_on_loopback_and_in_no_service(tmp_path: Path) -> None:
    with_office = helm_set(config={"office": "127.0.0.1:9746"})
    config = configuration(with_office, tmp_path)
    assert (str(config.office), config.warnings) == ("127.0.0.1:9746", ())
    assert [m["kind"] for m in with_office if "9746" in json.dumps(m)] == ["ConfigMap"]


# --- the network policy --------------------------------------------------------------------------


@pytest.mark.parametrize("source", ["production", "chart-everything"])
def test_with_a_network_policy_only_nodes_reach_the_gossip_ports(source: str) -> None:
    manifests = SOURCES[source]()
    spec = named(manifests, "NetworkPolicy")["spec"]
    labels = named(manifests, "StatefulSet")["spec"]["template"]["metadata"]["labels"]
    assert spec["podSelector"]["matchLabels"].items() <= labels.items()
    assert set(spec["policyTypes"]) == {"Ingress", "Egress"}
    for rule in spec["ingress"]:
        ports = {port["port"] for port in rule["ports"]}
        if ports & {"gossip", "events"}:
            (only,) = rule["from"]
            assert only["podSelector"]["matchLabels"].items() <= labels.items()
            assert ports == {"gossip", "events"}
        else:
            assert ports == {"ops"}
            assert all(peer for peer in rule["from"])
    outward = {port["port"] for rule in spec["egress"] for port in rule["ports"]}
    assert outward == {"gossip", "events", 53}


def test_both_network_policies_are_the_same() -> None:
    production, chart = (SOURCES[name]() for name in ("production", "chart-everything"))
    assert named(production, "NetworkPolicy")["spec"] == named(chart, "NetworkPolicy")["spec"]


def test_the_production_overlay_spreads_nodes_and_pins_the_image() -> None:
    spec = pod_spec(SOURCES["production"]())
    keys = [spread["topologyKey"] for spread in spec["topologySpreadConstraints"]]
    assert keys == ["kubernetes.io/hostname", "topology.kubernetes.io/zone"]
    assert re.fullmatch(r".+@sha256:[0-9a-f]{64}", spec["containers"][0]["image"])


def test_the_namespace_itself_refuses_privileged_pods() -> None:
    (namespace,) = yaml.safe_load_all((K8S / "namespace.yaml").read_text())
    assert namespace["metadata"]["name"] == "parking"
    labels = namespace["metadata"]["labels"]
    assert labels["pod-security.kubernetes.io/enforce"] == "restricted"


def test_deleting_an_overlay_keeps_the_volumes(manifests: list[Manifest]) -> None:
    """Deleting a namespace would delete its volumes."""
    kinds = {manifest["kind"] for manifest in manifests}
    assert kinds.isdisjoint({"Namespace", "PersistentVolumeClaim", "PersistentVolume"})
    retention = {"whenDeleted": "Retain", "whenScaled": "Retain"}
    spec = named(manifests, "StatefulSet")["spec"]
    has_volumes = "volumeClaimTemplates" in spec
    assert spec.get("persistentVolumeClaimRetentionPolicy") == (retention if has_volumes else None)


@pytest.mark.parametrize("source", ["production", "chart-everything"])
def test_the_operator_of_kube_prometheus_stack_selects_the_monitoring_objects(source: str) -> None:
    for kind in CUSTOM:
        labels = named(SOURCES[source](), kind)["metadata"]["labels"]
        assert labels["release"] == "kube-prometheus-stack"


def test_the_operator_label_is_configurable() -> None:
    monitoring = {"serviceMonitor": True, "labels": {"release": "prom"}}
    monitor = named(helm_set(monitoring=monitoring), "ServiceMonitor")
    assert monitor["metadata"]["labels"]["release"] == "prom"


def test_the_cookie_of_minikube_is_not_kept_in_git() -> None:
    assert (K8S / "overlays/minikube/.gitignore").read_text().split() == ["cookie"]
    assert not (K8S / "overlays/production/cookie").exists()


def test_the_pod_of_helm_test_stays_until_its_log_was_read() -> None:
    """Helm 3 deletes a successful pod before it reads the log for `--logs`."""
    pod = named(SOURCES["chart"](), "Pod")
    policy = pod["metadata"]["annotations"]["helm.sh/hook-delete-policy"]
    assert policy == "before-hook-creation"


# --- chart and base do not drift -----------------------------------------------------------------


def test_the_chart_defaults_match_the_base_field_by_field() -> None:
    base = {(m["kind"], plain(m)["metadata"]["name"]): plain(m) for m in SOURCES["base"]()}
    chart = {
        (m["kind"], m["metadata"]["name"]): plain(m)
        for m in SOURCES["chart"]()
        if m["kind"] != "Pod"  # helm test
    }
    assert base.keys() == chart.keys()
    for key, manifest in base.items():
        assert manifest == chart[key], key


@pytest.mark.parametrize("source", ["production", "chart-everything"])
def test_alerts_and_dashboard_are_those_of_the_docs(source: str) -> None:
    """Neither kustomize nor Helm reads a file outside its folder, so there are copies."""
    docs, manifests = ROOT / "docs/monitoring", SOURCES[source]()
    rules = yaml.safe_load((docs / "alerts.yaml").read_text())
    assert named(manifests, "PrometheusRule")["spec"] == rules
    (shown,) = [m for m in manifests if m["kind"] == "ConfigMap" and "dashboard.json" in m["data"]]
    dashboard = (docs / "grafana-dashboard.json").read_text()
    assert shown["data"]["dashboard.json"] == dashboard
    assert json.loads(dashboard)["title"] == "parkingd"
    assert (CHART / "files/alerts.yaml").read_text() == (docs / "alerts.yaml").read_text()


def test_the_service_monitor_scrapes_every_node_once() -> None:
    for source in ("production", "chart-everything"):
        manifests = SOURCES[source]()
        wanted = named(manifests, "ServiceMonitor")["spec"]["selector"]["matchLabels"]
        matched = [
            m["metadata"]["name"]
            for m in manifests
            if m["kind"] == "Service" and wanted.items() <= m["metadata"]["labels"].items()
        ]
        assert matched == ["parkingd-gossip"]
