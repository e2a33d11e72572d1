"""The states that Frigate and a loop publish."""

from __future__ import annotations

import time

from tests.support.harness import Cluster, frozen
from tests.support.polling import until
from tests.system.mqtt.broker import Mosquitto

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
