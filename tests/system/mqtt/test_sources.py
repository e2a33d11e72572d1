"""The states that Frigate and a loop publish."""

import json
import time

from tests.support.harness import Cluster, frozen
from tests.support.polling import until
from tests.system.mqtt.broker import Mosquitto
from tests.unit.formats.cameras.samples import frigate_event

GATE = '[gates.1]\ndirection = "in"\n'
LONG_PAUSE_S = 2
"""After a pause of this length, a node serves no gate for a moment."""


def test_frigate_is_offline_while_its_topic_says_so(cluster: Cluster, broker: Mosquitto) -> None:
    broker.start()
    broker.publish("site/nvr/available", "stopped", retain=True)
    node = cluster.start("ann")
    broker.apply(node, GATE + 'plates = { format = "frigate", topic = "site/nvr/events" }')

    def until_state(state: str) -> None:
        until(lambda: [it["state"] for it in node.read("cameras")["items"]] == [state], state)

    until_state("offline")
    for payload, state in (("online", "ok"), ("offline", "offline")):
        broker.publish("site/nvr/available", payload, retain=True)
        until_state(state)


def test_frigate_s_other_topics_give_the_plate_and_the_state(
    cluster: Cluster, broker: Mosquitto
) -> None:
    broker.start()
    node = cluster.start("ann")
    table = 'format = "frigate", topic = "frigate/events", camera = "entry", in_zone = "gate"'
    broker.apply(node, f"{GATE}plates = {{ {table}, ask = false }}")
    broker.until_latest("nodes/ann", "online")
    event = frigate_event("update", None, id="KA111-entry", camera="entry", current_zones=["gate"])
    broker.publish("frigate/events", json.dumps(event))
    broker.read_plate("KA111")
    assert until(node.plates, "the car counts") == ["KA111"]
    broker.publish("frigate/entry/status/detect", "offline")
    node.until_status(lambda it: "camera_offline" in it["warning_codes"], "the warning")


def test_a_member_records_for_a_frozen_owner(cluster: Cluster, broker: Mosquitto) -> None:
    broker.start()
    nodes = cluster.start_all("ann", "bob")
    broker.apply(nodes[0], GATE + 'plates = { format = "loop", topic = "loop" }')
    for node in nodes:
        broker.until_latest(f"nodes/{node.name}", "online")
        node.wait_for("balanced")
    name = nodes[0].read("gates")["items"][0]["owner"]
    member, owner = sorted(nodes, key=lambda it: it.name == name)
    with frozen(owner):
        broker.publish("loop", "ON")
        assert len(until(member.plates, "the car counts")) == 1


def test_a_retained_state_and_its_repetition_are_no_car(
    cluster: Cluster, broker: Mosquitto
) -> None:
    broker.start()
    broker.publish("loop", "ON", retain=True)
    node = cluster.start("ann")
    broker.apply(node, GATE + 'plates = { format = "loop", topic = "loop" }')
    broker.until_latest("nodes/ann", "online")
    broker.publish("loop", "ON", retain=True)
    until(lambda: node.read("cameras")["items"][0]["ignored"], "the repetition is ignored")
    assert node.plates() == []
    for payload in ("OFF", "ON"):
        broker.publish("loop", payload, retain=True)
    until(node.plates, "the next car counts")


def test_a_car_counts_although_its_node_is_paused(cluster: Cluster, broker: Mosquitto) -> None:
    broker.start()
    node = cluster.start("ann")
    broker.apply(node, GATE + 'plates = { format = "loop", topic = "loop" }')
    broker.until_latest("nodes/ann", "online")
    with frozen(node):
        broker.publish("loop", "ON")
        time.sleep(LONG_PAUSE_S)
    node.wait_for_events("gates_stopped")
    until(node.plates, "the car counts")
