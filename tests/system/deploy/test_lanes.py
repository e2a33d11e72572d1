"""Devices, attendants and notifications on Kubernetes, alike from kustomize and Helm."""

from pathlib import Path

import pytest
import yaml

from tests.system.deploy.rendering import (
    K8S,
    LANES,
    NEWEST,
    OLDEST,
    SECRET,
    SOURCES,
    Manifest,
    configuration,
    helm_refusal,
    helm_set,
    named,
    plain,
    pod_spec,
    refusal,
)

kubernetes_validate = pytest.importorskip("kubernetes_validate", reason="needs the extra `deploy`")

why = refusal()
pytestmark = pytest.mark.skipif(why is not None, reason=why or "")


@pytest.fixture(scope="module", params=LANES)
def manifests(request: pytest.FixtureRequest) -> list[Manifest]:
    return LANES[request.param]()


def target(manifests: list[Manifest], service: str) -> int:
    """The port of the pods to which a Service leads."""
    (port,) = named(manifests, "Service", service)["spec"]["ports"]
    ports = pod_spec(manifests)["containers"][0]["ports"]
    return next(int(it["containerPort"]) for it in ports if it["name"] == port["targetPort"])


@pytest.mark.parametrize("version", [OLDEST, NEWEST])
def test_every_object_matches_the_kubernetes_schema(
    manifests: list[Manifest], version: str
) -> None:
    for manifest in manifests:
        if manifest["apiVersion"] != "monitoring.coreos.com/v1":
            kubernetes_validate.validate(manifest, version, strict=True)


def test_the_daemon_listens_where_the_services_lead(
    manifests: list[Manifest], tmp_path: Path
) -> None:
    config = configuration(manifests, tmp_path)
    assert str(config.api) == f"0.0.0.0:{target(manifests, 'parkingd-api')}"
    assert str(config.office) == f"0.0.0.0:{target(manifests, 'parkingd-office')}"
    assert config.warnings == ()


def test_kustomize_and_helm_make_the_same_services() -> None:
    both = [render() for render in LANES.values()]
    for name in ("parkingd-api", "parkingd-office"):
        kustomized, chart = (plain(named(made, "Service", name)) for made in both)
        assert kustomized == chart


def test_the_policy_opens_only_what_was_named(manifests: list[Manifest]) -> None:
    closed = named(SOURCES["production"](), "NetworkPolicy")["spec"]
    opened = named(manifests, "NetworkPolicy")["spec"]
    devices, attendants = ([{"ipBlock": {"cidr": f"192.168.{it}.0/24"}}] for it in (10, 20))
    assert opened["ingress"] == [
        *closed["ingress"],
        {"from": devices, "ports": [{"protocol": "TCP", "port": "api"}]},
        {"from": attendants, "ports": [{"protocol": "TCP", "port": "office"}]},
    ]
    assert opened["egress"] == [
        *closed["egress"],
        {"to": devices, "ports": [{"protocol": "TCP"}]},
        {"ports": [{"protocol": "TCP", "port": port} for port in (443, 465, 587)]},
    ]


def test_the_policy_lets_the_gate_pod_reach_the_office_port_of_each_node() -> None:
    pod = yaml.safe_load((K8S / "gate-pod.yaml").read_text())
    kubernetes_validate.validate(pod, NEWEST, strict=True)
    labels = pod["metadata"]["labels"]
    policy = {"enabled": True, "programs": labels}
    made = helm_set(config={"office": "0.0.0.0:9746"}, networkPolicy=policy)
    assert named(made, "NetworkPolicy")["spec"]["ingress"][-1] == {
        "from": [{"podSelector": {"matchLabels": labels}}],
        "ports": [{"protocol": "TCP", "port": "office"}],
    }
    nodes = named(made, "StatefulSet")["spec"]
    urls = pod["spec"]["containers"][0]["env"][0]["value"].split(", ")
    names = (f"parkingd-{it}.{nodes['serviceName']}" for it in range(nodes["replicas"]))
    assert urls == [f"https://{name}:9746" for name in names]


def test_further_rules_are_appended_to_the_policy() -> None:
    inward, outward = {"ports": [{"port": "office"}]}, {"ports": [{"port": 1883}]}
    policy = {"enabled": True, "extraIngress": [inward], "extraEgress": [outward]}
    spec = named(helm_set(networkPolicy=policy), "NetworkPolicy")["spec"]
    assert (spec["ingress"][-1], spec["egress"][-1]) == (inward, outward)


def test_a_service_takes_the_configured_port_and_the_given_fields() -> None:
    api = {
        "type": "NodePort",
        "nodePort": 30745,
        "annotations": {"pool": "lanes"},
        "spec": {"externalTrafficPolicy": "Cluster"},
    }
    services = {"api": api, "office": {"type": "ClusterIP"}}
    made = helm_set(config={"api": "[::]:8080"}, services=services)
    service = named(made, "Service", "parkingd-api")
    (port,) = service["spec"]["ports"]
    assert (port["nodePort"], port["port"], target(made, "parkingd-api")) == (30745, 8080, 8080)
    assert service["metadata"]["annotations"] == {"pool": "lanes"}
    assert service["spec"]["externalTrafficPolicy"] == "Cluster"
    # Kubernetes refuses this field in a Service without an external address.
    assert "externalTrafficPolicy" not in named(made, "Service", "parkingd-office")["spec"]


def test_a_listener_alone_makes_no_service() -> None:
    made = helm_set(config={"api": "0.0.0.0:9745", "office": "0.0.0.0:9746"})
    services = {it["metadata"]["name"] for it in made if it["kind"] == "Service"}
    assert services == {"parkingd", "parkingd-gossip"}


@pytest.mark.parametrize("address", ["9745", "127.0.0.1:9745", "0.0.0.0:0"])
def test_a_service_that_would_lead_nowhere_is_refused(address: str) -> None:
    values = f"cookie.existingSecret={SECRET},services.api.type=NodePort,config.api={address}"
    assert "no Service can reach: set it to 0.0.0.0:9745" in helm_refusal("--set", values)
