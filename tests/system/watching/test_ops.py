"""The ops port of real daemons: what a probe, a scrape and a person see."""

import itertools
import resource
import signal
import socket

import pytest
from prometheus_client.parser import text_string_to_metric_families

from tests.support.api import Api, tokens
from tests.support.harness import Cluster, Daemon, agree
from tests.support.http import Response
from tests.support.ops import get
from tests.support.polling import TIMEOUT_S, until


def degradations(response: Response) -> list[str]:
    return response.headers.get("X-Parkingd-Degraded", "").split(", ")


def value(daemon: Daemon, name: str, **labels: str) -> float:
    """The value of one sample; 0 if there is none."""
    families = text_string_to_metric_families(get(daemon, "/metrics").text)
    samples = [each for family in families for each in family.samples if each.name == name]
    return sum(each.value for each in samples if each.labels == labels)


def owners(daemons: tuple[Daemon, ...]) -> list[float]:
    """The number of owners of each gate; 0 during a handover."""
    gates = ("1", "2", "3", "4")
    return [
        sum(value(each, "parkingd_gate_owned", gate=gate) for each in daemons) for gate in gates
    ]


def test_a_lone_node_is_live_ready_and_degraded_as_alone(cluster: Cluster) -> None:
    gary = cluster.start("gary", "--ops", 0)
    assert gary.address("ops")[0] == "127.0.0.1"
    assert get(gary, "/livez").text == "ok\n"
    ready = get(gary, "/readyz")
    assert (ready.status, ready.text, degradations(ready)) == (200, "ok\n", ["alone"])
    verbose = get(gary, "/readyz?verbose").text.splitlines()
    assert verbose == [
        "[+]discovery ok",
        "[+]lot ok",
        "[+]staying ok",
        "[+]synced ok",
        "[+]met ok",
        "degraded: alone: no other node is alive",
        "readyz check passed",
    ]
    assert get(gary, "/livez?verbose").text == "[+]loop ok\nlivez check passed\n"
    assert get(gary, "/v1/vehicles").status == 404


def test_a_node_that_is_still_discovering_peers_is_live_but_not_ready(cluster: Cluster) -> None:
    """Its configured peer does not exist, so it waits for some seconds."""
    with socket.create_server(("127.0.0.1", 0)) as silent:
        peer = f"127.0.0.1:{silent.getsockname()[1]}"
        gary = cluster.start("gary", "--ops", 0, "--peer", peer, answers=False)
        assert get(gary, "/livez").status == 200
        ready = get(gary, "/readyz")
        assert ready.status == 503
        assert "[-]lot failed: it has neither joined nor founded a lot\n" in ready.text
        assert ready.text.endswith("readyz check failed\n")
        assert get(gary, "/v1/lot").document["code"] == "not_ready"


def test_a_node_that_never_reached_its_configured_peers_reports_not_ready_everywhere(
    cluster: Cluster,
) -> None:
    """A rollout stops at such a node, although the node records cars."""
    nowhere = "127.0.0.1:1"
    gary = cluster.start("gary", "--ops", 0, "--peer", nowhere)
    gary.read("track", "ABC123", 1)
    ready = get(gary, "/readyz?verbose")
    assert ready.status == 503
    assert "[-]met failed: no other node was ever reached" in ready.text
    assert value(gary, "parkingd_ready") == 0
    gary.until_status(lambda status: "no_peer_found" in status["warning_codes"], "a warning")
    assert until(lambda: "unmet" in degradations(get(gary, "/readyz")), "it is a degradation")
    assert value(gary, "parkingd_degraded", reason="unmet") == 1
    diane = cluster.start("diane", "--ops", 0)
    gary.wait_for("members=2", "synced")
    assert [get(daemon, "/readyz").status for daemon in (gary, diane)] == [200, 200]
    diane.end(signal.SIGKILL)
    gary.end(signal.SIGKILL)
    gary = cluster.start("gary", "--ops", 0, "--peer", nowhere)
    gary.wait_for("members=1", "ready")
    assert get(gary, "/readyz").status == 200


def test_two_nodes_show_one_lot_and_readiness_does_not_depend_on_the_other(
    cluster: Cluster,
) -> None:
    gary, diane = (cluster.start(name, "--ops", 0) for name in ("gary", "diane"))
    gary.wait_for("members=2", "synced", "gates=4")
    gary.read("track", "SEEN1", 1)
    gary.read("track", "SEEN2", 1)
    gary.read("exit", "SEEN2", 1)
    agree((gary, diane))
    for daemon in (gary, diane):
        assert until(lambda d=daemon: degradations(get(d, "/readyz")) == [""], "all is well")
        lot = get(daemon, "/v1/lot").document
        assert (lot["kind"], lot["node"], lot["inside"]) == ("Lot", daemon.name, 1)
        assert value(daemon, "parkingd_lot_vehicles") == 1
        assert value(daemon, "parkingd_cluster_members", state="alive") == 2
    status = get(gary, "/v1/status").document
    assert [(each["name"], each["state"]) for each in status["items"]] == [
        ("gary", "alive"),
        ("diane", "alive"),
    ]
    assert value(gary, "parkingd_entries_total", gate="1") == 2
    assert value(diane, "parkingd_entries_total", gate="1") == 0
    assert value(gary, "parkingd_exits_total", gate="1", match="exact") == 1
    kind = {"type": "Heartbeat"}
    until(lambda: value(diane, "parkingd_messages_received_total", **kind), "a heartbeat")
    until(lambda: owners((gary, diane)) == [1, 1, 1, 1], "every gate is owned once")
    for target in ("/metrics", "/v1/lot", "/v1/status"):
        assert "SEEN" not in get(gary, target).text
    diane.end(signal.SIGKILL)
    gary.until_status(lambda status: status["members"]["dead"] == 1, "dead member")
    ready = get(gary, "/readyz")
    assert (ready.status, degradations(ready)[:2]) == (200, ["alone", "members_lost"])


@pytest.mark.skipif(not hasattr(resource, "prlimit"), reason="only Linux limits other processes")
def test_the_ops_port_waits_for_a_free_descriptor_and_shutdown_waits_for_no_client(
    cluster: Cluster,
) -> None:
    gary = cluster.start("gary", "--ops", 0, lot=False)
    address = gary.address("ops")
    pid = gary.process.pid
    limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (3, limits[1]))
    with socket.create_connection(address, timeout=TIMEOUT_S) as client:
        client.sendall(b"GET /livez HTTP/1.1\r\nHost: gary\r\n\r\nGET /me")
        client.settimeout(0.3)
        with pytest.raises(TimeoutError):
            client.recv(1)
        resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)
        client.settimeout(TIMEOUT_S)
        assert client.recv(12) == b"HTTP/1.1 200"
        gary.stop()
        while client.recv(4_096):
            pass


def test_an_ops_port_in_use_is_named_and_the_exit_status_is_2(cluster: Cluster) -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        ended = cluster.fail_to_start("gary", "--ops", port)
    assert ended.status == 2
    assert f"port {port} of --ops is in use; " in ended.complaint


def test_no_reason_that_a_person_gave_reaches_the_ops_port_or_a_lane(cluster: Cluster) -> None:
    gary = cluster.start("gary", "--ops", 0, "--api", 0, "--api-tokens", tokens(cluster))
    why = ("--reason", "van: SEC111 of Mr Example")
    gary.read("gate", "open", 1, "--for", "2h", *why)
    gary.read("gate", "close", 2, *why)
    gary.read("gate", "close", 3, "--hours", "00:00-24:00", *why)
    gary.read("set", "admit", "known", *why)
    gary.read("set", "spaces", 7, *why)
    lane = Api(gary, "lane")
    paths = ("/v1/status", "/v1/gates", "/v1/lot")
    shown = [get(gary, it).text for it in (*paths, "/v1/sign", "/readyz?verbose", "/metrics")]
    shown += [str(lane.ask("GET", it)) for it in paths]
    for verb, gate in itertools.product(("enter", "track", "exit"), range(1, 5)):
        shown.append(str(lane.ask("POST", f"/v1/{verb}", {"plate": f"CAR{gate}", "gate": gate})))
    assert [it for it in shown if "SEC111" in it] == []
    assert "gate 2 is closed" in shown[0]
    assert "SEC111" in str(Api(gary, "read").ask("GET", "/v1/gates"))
