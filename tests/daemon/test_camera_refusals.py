"""A camera that works is not reported as refused."""

import socket

import pytest

from tests.support.api import Api, tokens
from tests.support.harness import Cluster, Daemon
from tests.support.polling import until

pytestmark = pytest.mark.slow

LANES = """
[gates.2]
direction = "out"
plates = { plate = "plate" }
[gates.1]
direction = "in"
plates = { plate = "plate", ask = true }
"""


def node_with(cluster: Cluster, devices: str) -> Daemon:
    node = cluster.start("gary", "--api", 0, "--api-tokens", tokens(cluster), "--spaces", 3)
    (file := cluster.root / "devices.toml").write_text(devices)
    node.read("devices", "apply", str(file))
    return node


def refusals(node: Daemon) -> list[object]:
    return [it["refusal"] for it in node.read("cameras")["items"]]


def test_misread_and_denied_cars_are_no_refusals(cluster: Cluster) -> None:
    node = node_with(cluster, LANES)
    node.read("list", "add", "BAD1", "--deny")
    unread = ("", " ", None, "unknown", "NO PLATE", "?", "---")
    odd = ("A", 123, "AB?12*", "Ж123京", "X" * 300, "A" + " " * 300 + "1", "A\x001", "A\n1", "#1")
    for gate in (2, 1, 2):
        for plate in ("BAD1", "AB123", "AB123", "A8123", *unread, *odd):
            Api(node, "lane").ask("POST", f"/v1/gates/{gate}/plates", {"plate": plate})
            assert refusals(node) == [None, None], plate


def test_a_camera_may_hang_up_while_the_node_waits_for_a_dead_relay(cluster: Cluster) -> None:
    with socket.create_server(("127.0.0.1", 0)) as relay:
        host = f"127.0.0.1:{relay.getsockname()[1]}"
        barrier = f'barrier = {{ kind = "shelly", host = "{host}", input = "open-only" }}'
        node = node_with(cluster, LANES + barrier)
        with Api(node, "lane").connect(timeout_s=2) as camera, pytest.raises(TimeoutError):
            camera.ask("/v1/gates/1/plates", {"plate": "AB123"})
        until(lambda: node.read("cameras")["items"][0]["sender"], "the message is noted")
    assert (node.plates(), refusals(node)) == (["AB123"], [None, None])
