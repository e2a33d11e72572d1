"""The mode `strong` on Kubernetes: an etcd beside the nodes, alike from kustomize and Helm."""

from pathlib import Path
from typing import Any

import pytest

from tests.system.deploy.rendering import (
    NEWEST,
    OLDEST,
    SECRET,
    STRONG,
    Manifest,
    configuration,
    helm_refusal,
    helm_set,
    named,
    plain,
    refusal,
)

kubernetes_validate = pytest.importorskip("kubernetes_validate", reason="needs the extra `deploy`")

why = refusal()
pytestmark = pytest.mark.skipif(why is not None, reason=why or "")

ETCD = "parkingd-etcd"
KINDS = ("ConfigMap", "NetworkPolicy", "PodDisruptionBudget", "Service", "StatefulSet")


@pytest.fixture(scope="module", params=STRONG)
def manifests(request: pytest.FixtureRequest) -> list[Manifest]:
    return STRONG[request.param]()


def variables(manifests: list[Manifest]) -> dict[str, Any]:
    (container,) = named(manifests, "StatefulSet", ETCD)["spec"]["template"]["spec"]["containers"]
    return {each["name"]: each.get("value") for each in container["env"]}


@pytest.mark.parametrize("version", [OLDEST, NEWEST])
def test_every_object_matches_the_kubernetes_schema(
    manifests: list[Manifest], version: str
) -> None:
    for manifest in manifests:
        if manifest["apiVersion"] != "monitoring.coreos.com/v1":
            kubernetes_validate.validate(manifest, version, strict=True)


def test_the_nodes_are_configured_with_every_etcd_member(
    manifests: list[Manifest], tmp_path: Path
) -> None:
    config = configuration(manifests, tmp_path)
    assert (config.admission, config.warnings) == ("strong", ())
    spec = named(manifests, "StatefulSet", ETCD)["spec"]
    members = [f"{ETCD}-{number}" for number in range(spec["replicas"])]
    assert [str(each) for each in config.etcd] == [f"http://{m}.{ETCD}:2379" for m in members]
    listed = variables(manifests)["ETCD_INITIAL_CLUSTER"].split(",")
    assert listed == [f"{member}=http://{member}.{ETCD}:2380" for member in members]
    assert spec["serviceName"] == ETCD


def test_members_find_each_other_before_they_are_ready(manifests: list[Manifest]) -> None:
    service = named(manifests, "Service", ETCD)["spec"]
    assert (service["clusterIP"], service["publishNotReadyAddresses"]) == ("None", True)
    assert named(manifests, "StatefulSet", ETCD)["spec"]["podManagementPolicy"] == "Parallel"


def test_no_node_selector_matches_an_etcd_member(manifests: list[Manifest]) -> None:
    both = {
        name: named(manifests, "StatefulSet", name)["spec"]["template"]["metadata"]["labels"]
        for name in ("parkingd", ETCD)
    }
    for kind in ("Service", "PodDisruptionBudget", "NetworkPolicy"):
        for manifest in (m for m in manifests if m["kind"] == kind):
            spec = manifest["spec"]
            wanted = spec.get("podSelector") or spec["selector"]
            wanted = wanted.get("matchLabels", wanted)
            selected = [name for name, labels in both.items() if wanted.items() <= labels.items()]
            assert selected == [ETCD if ETCD in manifest["metadata"]["name"] else "parkingd"]


def test_only_nodes_and_members_reach_etcd(manifests: list[Manifest]) -> None:
    policy = named(manifests, "NetworkPolicy", ETCD)["spec"]
    reached = {
        rule["ports"][0]["port"]: [
            peer["podSelector"]["matchLabels"]["app.kubernetes.io/name"] for peer in rule["from"]
        ]
        for rule in policy["ingress"]
    }
    assert reached == {"client": ["parkingd"], "peer": [ETCD]}


def test_a_member_has_no_privilege_at_all(manifests: list[Manifest]) -> None:
    nodes, members = (
        named(manifests, "StatefulSet", name)["spec"]["template"]["spec"]
        for name in ("parkingd", ETCD)
    )
    assert members["securityContext"] == nodes["securityContext"]
    assert members["automountServiceAccountToken"] is False
    (ours,), (theirs,) = nodes["containers"], members["containers"]
    assert theirs["securityContext"] == ours["securityContext"]
    assert "cpu" not in theirs["resources"]["limits"]


def test_the_network_policy_of_the_nodes_allows_etcd() -> None:
    rules = [
        named(STRONG[name](), "NetworkPolicy", "parkingd")["spec"]
        for name in ("production-strong", "chart-strong-everything")
    ]
    assert rules[0] == rules[1]
    (peer,) = rules[0]["egress"][-1]["to"]
    assert peer["podSelector"]["matchLabels"]["app.kubernetes.io/name"] == ETCD


def test_kustomize_and_helm_make_the_same_etcd() -> None:
    kustomized, chart = STRONG["minikube-strong"](), STRONG["chart-strong"]()
    for kind in KINDS:
        ours, theirs = (plain(named(made, kind, ETCD)) for made in (kustomized, chart))
        assert ours == theirs, kind


def test_a_change_of_the_cluster_state_restarts_no_member() -> None:
    new, existing = (helm_set(etcd={"enabled": True, "state": it}) for it in ("new", "existing"))
    assert named(new, "StatefulSet", ETCD) == named(existing, "StatefulSet", ETCD)
    assert named(existing, "ConfigMap", ETCD)["data"] == {"state": "existing"}


def test_an_existing_etcd_is_used_by_its_address(tmp_path: Path) -> None:
    config = {"admission": "strong", "etcd": ["http://etcd.etcd.svc:2379"]}
    made = helm_set(config=config, networkPolicy={"enabled": True})
    assert [str(each) for each in configuration(made, tmp_path).etcd] == config["etcd"]
    assert [m["metadata"]["name"] for m in made if m["kind"] == "StatefulSet"] == ["parkingd"]
    outward = named(made, "NetworkPolicy")["spec"]["egress"][-1]
    assert outward == {"ports": [{"protocol": "TCP", "port": 2379}]}


@pytest.mark.parametrize(
    ("flags", "said"),
    [
        (["config.admission=strong"], "which needs an etcd: set etcd.enabled=true"),
        (["etcd.enabled=true", "config.etcd={http://e:2379}"], "choose one of them"),
    ],
)
def test_the_chart_requires_exactly_one_etcd(flags: list[str], said: str) -> None:
    given = [word for flag in flags for word in ("--set", flag)]
    assert said in helm_refusal("--set", f"cookie.existingSecret={SECRET}", *given)
