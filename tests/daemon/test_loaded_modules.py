"""A node loads only what it can need, and loads that before its first car."""

import re
import socket
import sys

import pytest

from parkingd.devices.barriers.stand_in import Received, StandInRelay
from parkingd.system.imports import without_module
from tests.support.harness import Cluster, Daemon
from tests.support.polling import until

pytestmark = pytest.mark.slow

NOT_NEEDED = {
    "apprise",
    "cryptography.x509",
    "dns",
    "h11",
    "importlib.metadata",
    "paho",
    "parkingd.cli.grammar.commands",
    "parkingd.cli.install",
    "parkingd.client.answers",
    "parkingd.peers.etcd.client",
    "parkingd.web.office",
    "prometheus_client",
    "rich",
    "zeroconf",
}
DEVICES = """
[gates.1]
direction = "in"
barrier = { kind = "shelly", host = "127.0.0.1:%d", password = "secret", input = "open-only" }
"""


@pytest.fixture
def node(cluster: Cluster) -> Daemon:
    """A node that logs its imports. It has its own environment, so it is no fork."""
    return cluster.start("gary", environment={"PYTHONPROFILEIMPORTTIME": "1"})


def loaded(node: Daemon) -> set[str]:
    modules = set(re.findall(r"(?m)^import time:.*\| +(\S+)$", node.stderr()))
    assert "parkingd.node.node" in modules
    return modules


def test_a_node_loads_no_feature_that_is_turned_off(cluster: Cluster, node: Daemon) -> None:
    assert not loaded(node) & NOT_NEEDED
    file = cluster.root / "devices.toml"
    with socket.create_server(("127.0.0.1", 0)) as broker:
        file.write_text(f'[mqtt]\nbroker = "127.0.0.1:{broker.getsockname()[1]}"\n')
        node.read("devices", "apply", "--yes", str(file))
        until(lambda: "parkingd.devices.mqtt.service" in loaded(node), "MQTT is loaded")
    assert loaded(node) & NOT_NEEDED == {"paho", "parkingd.client.answers"}


def test_hiding_a_module_does_not_affect_later_imports() -> None:
    with without_module("re"), without_module("not_loaded"):
        assert sys.modules["re"] is re
    assert sys.modules["re"] is re
    assert "not_loaded" not in sys.modules


def test_the_first_device_and_its_first_car_load_no_package(cluster: Cluster, node: Daemon) -> None:
    at_start, file = loaded(node), cluster.root / "devices.toml"
    pulses: list[Received] = []
    with StandInRelay("127.0.0.1", 0, pulses.append) as relay:
        file.write_text(DEVICES % relay.port)
        node.read("devices", "apply", "--yes", str(file))
        node.read("enter", "ABC123", 1)
        until(lambda: pulses, "the barrier opens")
    late = loaded(node) - at_start
    assert [it for it in late if it.partition(".")[0] not in sys.stdlib_module_names] == []
