"""What the real Mosquitto does with a command of the kind `mqtt`."""

import subprocess
from pathlib import Path

import pytest

from parkingd.carpark.lanes.pulses import FAILED_MS, LIVE_MS
from tests.support.certificates import make_certificate
from tests.support.harness import Cluster, Daemon, frozen
from tests.support.polling import until
from tests.system.mqtt.broker import PULSE_WINDOW_S, Mosquitto
from tests.system.mqtt.recipes import ZIGBEE_TOPIC, recipe
from tests.system.net.lab import last

RELAY = recipe("mqtt: A Zigbee relay")


def barrier_for(node: Daemon, plate: str) -> str:
    return node.ctl("enter", plate, 1).document["barrier"]


def test_a_command_is_neither_retained_nor_queued(cluster: Cluster, broker: Mosquitto) -> None:
    broker.start()
    node = cluster.start("ann")
    broker.apply(node, RELAY)
    assert broker.stored("zigbee2mqtt/#") == {}
    assert barrier_for(node, "KA111") == "opened"
    broker.publish("zigbee2mqtt/other", "queued")
    assert broker.stored("zigbee2mqtt/#") == {"zigbee2mqtt/other": "queued"}


def test_a_broker_that_froze_before_the_car_delivers_no_command_later(
    cluster: Cluster, broker: Mosquitto
) -> None:
    broker.start()
    nodes = cluster.start_all("ann", "bob", "cid")
    broker.apply(nodes[0], RELAY)
    for node in nodes:
        broker.until_latest(f"nodes/{node.name}", "online")
    with frozen(broker):
        assert barrier_for(nodes[0], "KA111") == "failed"
        last((LIVE_MS - FAILED_MS) / 1_000)  # The response comes before the last attempt expires.
    last(PULSE_WINDOW_S)
    assert broker.texts(ZIGBEE_TOPIC) == []
    assert barrier_for(nodes[0], "KB222") == "opened"
    until(lambda: broker.texts(ZIGBEE_TOPIC), "the next car's command arrives")


@pytest.mark.parametrize("access", ["readwrite", "read", "write", "deny"])
def test_a_command_over_tls_is_confirmed_only_if_the_user_may_read_and_write(
    cluster: Cluster, broker: Mosquitto, tmp_path: Path, access: str
) -> None:
    ca = make_certificate(tmp_path, "ca")
    server = make_certificate(tmp_path, "server", issuer=ca)
    users, rules = tmp_path / "users", tmp_path / "acl"
    subprocess.run(["mosquitto_passwd", "-c", "-b", users, "lot", "secret"], check=True)
    rules.write_text(f"user lot\ntopic readwrite parkingd/#\ntopic {access} {ZIGBEE_TOPIC}\n")
    broker.start(
        f"certfile {server.path}\nkeyfile {server.key}\npassword_file {users}\nacl_file {rules}"
    )
    node = cluster.start("ann")
    broker.apply(
        node, f'user = "lot"\npassword = "secret"\nca = """{ca.path.read_text()}"""\n{RELAY}'
    )
    node.read("devices", "test", 1)  # Mosquitto applies its rules only to messages.
    assert barrier_for(node, "KA111") == ("opened" if access == "readwrite" else "failed")
    until(lambda: bool(broker.texts(ZIGBEE_TOPIC)) == ("write" in access), "the rule applies")
    if access != "readwrite":
        node.until_status(lambda it: "barrier_failed" in it["warning_codes"], "a warning")
        assert "read and write" in node.ctl("devices").out
