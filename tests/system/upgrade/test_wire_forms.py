"""Requests, reports and sentences cross between this version and the previous release, in both
directions. This file goes with `parkingd.protocol.wire.previous_release`."""

import json
import resource
import ssl

import pytest

from tests.support.api import Api, tokens
from tests.support.certificates import make_certificate
from tests.support.polling import until
from tests.unit.devices.barriers.scripted_device import ScriptedDevice, http

CAMERA = '[gates.1]\ndirection = "in"\nplates = { plate = "plate" }\n'
RELAY = """[gates.2]
direction = "out"
barrier = {{ kind = "shelly", host = "127.0.0.1:{port}", tls = true, input = "open-only" }}
"""


@pytest.fixture
def nodes(cluster, previous):
    flags = ("--api", "127.0.0.1:0", "--api-tokens", tokens(cluster))
    old = cluster.start("old", *flags, command=previous.daemon)
    new = cluster.start("new", *flags)
    for node in (old, new):
        node.wait_for("members=2", "synced", "gates=4")
    return old, new


def gates_by_owner(node):
    return {it["owner"]: it["gate"] for it in node.read("gates")["items"]}


def test_no_lane_gets_another_plate_from_an_owner_of_the_other_version(nodes):
    old, new = nodes
    for plate in ("FIRST1", "OTHER22", "THIRD333"):
        new.read("list", "add", plate, "--permit", "P1")
    new.read("track", "FIRST1", 1)
    new.read("set", "admit", "known")
    until(lambda: new.ctl("digest").status == 0, "both nodes have the settings")
    until(lambda: gates_by_owner(new).keys() == {"old", "new"}, "each node serves a gate")
    gate_of = gates_by_owner(new)
    for node, owner, plate in ((old, "new", "OTHER22"), (new, "old", "THIRD333")):
        car = {"plate": plate, "gate": gate_of[owner]}
        _, decision = Api(node, "lane").ask("POST", "/v1/enter", car)
        assert decision["owner"] == owner
        assert decision["hint"] == "another car of the permit is inside"
        assert "FIRST1" not in json.dumps(decision)


def test_an_owner_of_the_other_version_admits_a_car_under_its_own_fence(nodes):
    old, new = nodes
    until(lambda: gates_by_owner(new).keys() == {"old", "new"}, "each node serves a gate")
    new.wait_for("balanced")
    gate_of = gates_by_owner(new)
    for node, owner, plates in ((old, new, ("A1", "BB22")), (new, old, ("CCC333", "DDDD4444"))):
        own = owner.read("enter", plates[0], gate_of[owner.name])
        forwarded = node.read("enter", plates[1].lower(), gate_of[owner.name])
        assert (forwarded["plate"], forwarded["fence"]) == (plates[1], own["fence"])


@pytest.mark.parametrize("failing", ["old", "new"])
def test_a_member_of_the_other_version_performs_the_requests_of_a_failing_disk(nodes, failing):
    node, member = nodes if failing == "old" else reversed(nodes)
    resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, (0, resource.RLIM_INFINITY))
    assert node.read("track", "A1", 1)["plate"] == "A1"
    assert node.read("exit", "A1", 2)["matched"] == "exact"
    assert node.read("enter", "BB22", 3, "--timeout", 30)["decision"] == "admitted"
    assert node.read("let-in", "CCC333", 4, "--reason", "guest")["created"]
    node.read("track", "DDDD4444", 1)
    node.read("back-out", "DDDD4444", 1)
    assert {it["plate"] for it in member.read("vehicles")["items"]} == {"BB22", "CCC333"}
    # The `enter` is forwarded instead, once the member has taken the gate over.
    assert node.read("status")["counters"]["requests_delegated"] >= 5
    for each in nodes:
        counters = each.read("status")["counters"]
        assert not counters.keys() & {"refused_malformed", "refused_unknown_kind"}


def test_reports_reach_the_other_version_which_also_relays_them(cluster, nodes, tmp_path):
    old, new = nodes

    def plate_at(node):
        return [it["plate"] for it in node.read("cameras")["items"]]

    def offers_at(node):
        rows = node.read("devices")["items"]
        return {
            it["node"] for it in rows if "fingerprint" in it.get("remark", {}).get("values", ())
        }

    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*make_certificate(tmp_path, "relay"))
    with ScriptedDevice(http("{}"), tls=tls) as relay:
        (tmp_path / "devices.toml").write_text(CAMERA + RELAY.format(port=relay.port))
        new.read("devices", "apply", str(tmp_path / "devices.toml"))
        until(lambda: offers_at(old) == offers_at(new) == {"old", "new"}, "both certificates")

    for node, other, plate in ((old, new, "EAST1"), (new, old, "WEST22")):
        long_message = {"plate": plate, **{f"key{n}": "unknown" for n in range(100)}}
        assert Api(node, "lane").ask("POST", "/v1/gates/1/plates", long_message)[0] == 200
        until(lambda: plate_at(other) == [plate], "the other node's camera")  # noqa: B023
    for node in nodes:
        assert "refused_malformed" not in node.read("status")["counters"]

    new.end()
    later = cluster.start("later")
    until(lambda: plate_at(later) == ["WEST22"], "the relayed report of the dead node")
