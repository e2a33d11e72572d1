"""The real Home Assistant shows the sensors of the discovery message, and opens a barrier."""

import json
from functools import partial
from itertools import islice

import pytest

from tests.support.harness import Cluster, frozen
from tests.support.polling import until
from tests.system.mqtt.broker import LANES, PULSE_WINDOW_S, Mosquitto
from tests.system.mqtt.home_assistant import AVAILABILITY, BUTTON, SWITCH, HomeAssistant
from tests.system.mqtt.recipes import ZIGBEE_TOPIC, recipe
from tests.system.net.lab import last

pytestmark = pytest.mark.takes_minutes  # To install Home Assistant.

SENSOR = "sensor.parkingd_default_"
DISCOVERY = 'discovery = "homeassistant"\n'
CARS = 20


def test_the_sensors_stay_available_until_the_last_node_dies(
    cluster: Cluster, broker: Mosquitto, home: HomeAssistant
) -> None:
    until_shown = partial(home.until_states, SENSOR)
    nodes = cluster.start_all("ann", "bob", "cid")
    nodes[0].read("set", "spaces", 50)
    broker.apply(nodes[0], DISCOVERY)
    until_shown(free_spaces="50", spaces="50", state="open", gate_1="served", verdict="ok")
    (discovery,) = broker.stored("homeassistant/device/#").values()
    assert all("unique_id" in it for it in json.loads(discovery)["components"].values())
    for count in (1, 2):
        victim = next(it for it in nodes if it.name == broker.latest("publisher"))
        nodes.remove(victim)
        victim.end()
        broker.until_latest(f"nodes/{victim.name}", "offline")
        nodes[0].read("track", f"KA{count}{count}{count}", 1)
        until_shown(cars_inside=str(count), gate_1_last_decision="entered")
    nodes[0].end()
    until_shown(free_spaces="unavailable", gate_1="unavailable", verdict="unavailable")


def test_the_sensors_show_the_signs_the_verdict_and_a_plate_only_while_it_is_wanted(
    cluster: Cluster, broker: Mosquitto, home: HomeAssistant
) -> None:
    until_shown = partial(home.until_states, SENSOR)
    node = cluster.start("ann")
    node.read("set", "spaces", 50)
    node.read("set", "spaces", 8, "--group", "staff")
    broker.apply(node, f"{DISCOVERY}plates = true")
    until_shown(free_spaces="42", gate_1_last_decision="unknown", gate_1_last_plate="unknown")
    assert broker.latest("free") == "50"
    node.read("gate", "close", 1)
    node.ctl("enter", "KA111", 1)
    until_shown(verdict="warning", gate_1_last_decision="denied", gate_1_last_plate="KA111")
    assert home.get(f"states/{SENSOR}verdict")["attributes"]["warning_codes"] == ["gate_closed"]
    assert home.get(f"states/{SENSOR}gate_1_last_decision")["attributes"]["reason"] == "gate_closed"
    node.read("forget", "KA111")
    until_shown(gate_1_last_decision="denied", gate_1_last_plate="unknown")
    node.read("enter", "KB222", 2)
    until_shown(gate_2_last_plate="KB222")
    broker.apply(node, DISCOVERY)
    until_shown(gate_2_last_decision="admitted", gate_2_last_plate=None)


def test_the_sensors_show_the_mode_in_effect(
    cluster: Cluster, broker: Mosquitto, home: HomeAssistant
) -> None:
    node = cluster.start("ann")
    broker.apply(node, DISCOVERY)
    home.until_states(SENSOR, gate_1_mode="auto", admits="all")
    node.read("gate", "close", 1, "--for", "3s")
    node.read("gate", "open", 1, "--hours", "0-24")
    node.read("set", "admit", "known")
    home.until_states(SENSOR, gate_1_mode="open", gate_1="served", admits="known")
    assert home.get(f"states/{SENSOR}gate_1_mode")["attributes"]["mode_source"] == "timetable"


def test_each_car_is_one_command_and_at_least_one_while_nodes_are_killed(
    cluster: Cluster, broker: Mosquitto, home: HomeAssistant
) -> None:
    """Each car enters by a button of Home Assistant, and leaves by a Zigbee relay. All three nodes
    get each reading."""
    nodes = {it.name: it for it in cluster.start_all("ann", "bob", "cid")}
    entry = home.recipe("home-assistant: A button").partition("\n\n")[2]
    exit_ = recipe("mqtt: A Zigbee relay").partition("\n\n")[2].replace("gates.1", "gates.2")
    broker.apply(nodes["ann"], LANES + entry + exit_)
    lanes = {"entry": BUTTON, "exit": ZIGBEE_TOPIC}
    plates = (f"{letter * 3}{digit * 3}" for digit in "347" for letter in "ACEFHJKLMNPRTUVWXY")

    def settle() -> None:
        for name, node in nodes.items():
            node.wait_for("members=3", "synced")
            broker.until_latest(f"nodes/{name}", "online")

    def drive(plate: str, lane: str, victim: str = "") -> None:
        before = len(broker.texts(lanes[lane]))
        broker.read_plate(plate, lane)
        if victim:
            nodes[victim].end()
        until(lambda: len(broker.texts(lanes[lane])) > before, f"the {lane} opens for {plate}")

    def owners() -> set[str]:
        return {it["owner"] for it in nodes["ann"].read("gates")["items"]}

    settle()
    # A car may get two pulses while its gate moves.
    until(lambda: owners() == set(nodes), "the gates are shared out")
    for plate in islice(plates, CARS):
        for lane in lanes:
            drive(plate, lane)
    last(PULSE_WINDOW_S)
    assert [len(broker.texts(topic)) for topic in lanes.values()] == [CARS, CARS]

    for number, plate in enumerate(islice(plates, CARS)):
        index = number % 2
        owner = nodes["ann"].read("gates")["items"][index]["owner"]
        for at, lane in enumerate(lanes):
            drive(plate, lane, owner if at == index else "")
        nodes[owner] = cluster.start(owner)
        last(PULSE_WINDOW_S)  # A repeated command must not count for the next car.
        settle()
    assert nodes["ann"].plates() == []
    assert not broker.events("barrier_failed")


def test_a_stalled_home_assistant_presses_nothing_when_it_resumes(
    cluster: Cluster, broker: Mosquitto, home: HomeAssistant
) -> None:
    node, _, _ = cluster.start_all("ann", "bob", "cid")
    broker.apply(node, home.recipe("home-assistant: A button"))
    with frozen(home):
        assert node.ctl("enter", "KA111", 1).document["barrier"] == "failed"
        last(1)
    last(PULSE_WINDOW_S)
    assert broker.texts(BUTTON) == []
    assert node.read("enter", "KB222", 1)["barrier"] == "opened"


def test_a_button_that_is_not_pressed_is_a_failed_barrier(
    cluster: Cluster, broker: Mosquitto, home: HomeAssistant
) -> None:
    node, tables = cluster.start("ann"), home.recipe("home-assistant: A button")
    for plate, wrong, status in (
        ("KA111", tables.replace(home.token, "wrong"), "401"),
        ("KB222", tables.replace("button.gate", "button.unknown"), "404"),
    ):
        broker.apply(node, wrong)
        assert status in node.ctl("devices", "test", 1).document["items"][0]["reason"]
        assert node.ctl("enter", plate, 1).document["barrier"] == "failed"
    broker.publish(AVAILABILITY, "offline")
    home.until_states("button.", gate="unavailable")
    broker.apply(node, tables)
    node.read("devices", "test", 1)
    assert node.ctl("enter", "KC333", 1).document["barrier"] == "failed"
    assert not broker.texts(BUTTON)


def test_a_script_confirms_while_it_is_running_and_also_without_its_switch(
    cluster: Cluster, broker: Mosquitto, home: HomeAssistant
) -> None:
    node = cluster.start("ann")
    broker.apply(node, home.recipe("home-assistant: A switch"))
    node.read("gate", "open", 1)  # Each run would last 10 s, and the next begins after 3 s.
    until(lambda: len(broker.texts(SWITCH)) >= 3, "the script has restarted twice")
    assert set(broker.texts(SWITCH)) == {"ON"}
    assert node.read("enter", "KA111", 1)["barrier"] == "opened"
    node.read("gate", "auto", 1)
    until(lambda: broker.texts(SWITCH)[-1] == "OFF", "the script ends the pulse")
    broker.publish(AVAILABILITY, "offline")
    home.until_states("switch.", gate="unavailable")
    assert node.read("enter", "KB222", 1)["barrier"] == "opened"
