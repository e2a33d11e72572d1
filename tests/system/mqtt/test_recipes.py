"""Each recipe of docs/lane/devices.md is typed against a real daemon, and has its effect."""

from __future__ import annotations

import json
import re
import socket
import ssl
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path

import pytest

from parkingd.devices.barriers.stand_in import Received, StandInRelay
from tests.support.certificates import make_certificate
from tests.support.harness import Cluster, ctl_plain
from tests.support.http import fetch
from tests.support.markdown import FENCE, blocks, words
from tests.support.polling import until
from tests.system.mqtt.broker import Mosquitto
from tests.system.mqtt.home_assistant import BUTTON, SWITCH, running
from tests.system.mqtt.recipes import PAGE, RECIPES, SECTIONS, ZIGBEE_TOPIC, recipe
from tests.unit.devices.barriers.scripted_device import ScriptedDevice, http
from tests.unit.formats.cameras.samples import frigate_event, hikvision

FILE = Path("devices.toml")


class Installer:
    """Follows one recipe, in a car park that has one node and a broker."""

    def __init__(self, cluster: Cluster, broker: Mosquitto, title: str) -> None:
        self.broker, self.title = broker, title
        broker.start()
        self.node = cluster.start("ann", "--api", "127.0.0.1:0")
        broker.apply(self.node)
        broker.until_latest("nodes/ann", "online")

    def type(self, line: str) -> str:
        answer = ctl_plain(*words(line)[1:], "--control", f"ipc://{self.node.control}")
        assert answer.status == 0, (line, answer)
        return answer.out

    def type_section(self, title: str) -> list[str]:
        """The output of each command under this heading."""
        scripts = [body for language, body in FENCE.findall(SECTIONS[title]) if language == "sh"]
        return [self.type(line) for line in "".join(scripts).splitlines()]

    def add(self, port: int = 0, token: str = "") -> None:
        export, _, apply = blocks(PAGE, "sh")[0].splitlines()
        tables = recipe(self.title, port).replace("TOKEN", token)
        FILE.write_text(self.type(export.removesuffix(f" > {FILE}")) + tables)
        self.broker.messages.clear()
        self.type(apply)
        if re.search("plates.*topic", tables):  # The node connects again.
            self.broker.until_latest("nodes/ann", "online")
        self.type_section(self.title)

    def pulse(self) -> None:
        self.type_section("What opens the barrier")

    def post_car(self, body: object, content_type: str = "application/json") -> None:
        title = "What reports the cars"
        token, _ = self.type_section(title)
        path = re.search(r"/v1/[^`]+", SECTIONS[title])[0].replace("TOKEN", token.strip())
        fetch(self.node.address("api"), path, body, {"Content-Type": content_type}).checked()
        assert self.node.plates() == ["KAPI314"]


def count(device: ScriptedDevice, start: bytes) -> int:
    return sum(it.startswith(start) for it in device.requests)


def shelly(user: Installer) -> None:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*make_certificate(Path(), "shelly"))
    with ScriptedDevice(http('{"output":false,"was_on":false}'), tls=tls) as device:
        user.add(device.port)
        (row,) = user.node.ctl("devices", "test", 1).document["items"]
        (pin,) = re.findall(r'fingerprint = "\w+"', row["reason"])
        FILE.write_text(FILE.read_text().replace("tls = true", pin))
        user.type(f"parkingd-ctl devices apply {FILE}")
        user.pulse()
    assert count(device, b"GET /rpc/Switch.Set?id=0&on=true&toggle_after=1 ") == 1


def tasmota(user: Installer) -> None:
    with ScriptedDevice(http('{"POWER":"ON"}')) as device:
        user.add(device.port)
        user.pulse()
    assert count(device, b"GET /cm?cmnd=TimedPower1%201000 ") == 1


def esphome(user: Installer) -> None:
    def respond(peer: socket.socket) -> None:
        is_read = device.requests[-1].startswith(b"GET")
        peer.sendall(http('{"value":false,"state":"OFF"}' if is_read else ""))

    with ScriptedDevice(respond) as device:
        user.add(device.port)
        user.pulse()
    assert count(device, b"POST /switch/Gate%20relay/turn_on ") == 1


def waveshare(user: Installer) -> None:
    pulses: list[Received] = []
    with StandInRelay("127.0.0.1", 0, pulses.append) as relay:
        user.add(relay.port)
        user.pulse()
    assert [(it.kind, it.number, it.value) for it in pulses] == [("waveshare", 0, 1000)]


def camera_with_relay(user: Installer) -> None:
    response = http("<statusCode>1</statusCode><barrierGateStatus>1</barrierGateStatus>")
    with ScriptedDevice(response) as device:
        user.add(device.port)
        user.pulse()
        user.post_car(*reversed(hikvision("KAPI314")))
    assert count(device, b"PUT /ISAPI/Parking/channels/1/barrierGate ") == 2


def home_assistant(topic: str, commands: list[str], user: Installer) -> None:
    with running(user.broker) as home:
        user.add(home.port, home.token)
        user.pulse()
        until(lambda: user.broker.texts(topic) == commands, f"the device gets {commands}")


def zigbee(user: Installer) -> None:
    user.add()
    user.pulse()
    (command,) = until(lambda: user.broker.texts(ZIGBEE_TOPIC), "the command arrives")
    assert json.loads(command) == {"state": "ON", "on_time": 1}


def frigate(user: Installer) -> None:
    user.add()
    for plate, zones in (("MXY777", ["street"]), ("KAPI314", ["street", "gate"])):
        car = {"id": plate, "camera": "entry", "frame_time": time.time(), "current_zones": zones}
        event = frigate_event("update", [plate, 0.95], **car)
        user.broker.publish("frigate/events", json.dumps(event))
    assert until(user.node.plates, "a car is admitted") == ["KAPI314"]
    user.broker.publish("frigate/available", "offline", retain=True)
    until(lambda: "offline" in user.type("parkingd-ctl cameras"), "Frigate is shown as offline")


def unifi(user: Installer) -> None:
    user.add()
    trigger = {"key": "license_plate_unknown", "value": "KAPI314", "eventId": "68d0186b"}
    user.post_car({"alarm": {"triggers": [trigger]}, "timestamp": int(time.time() * 1000)})


def milesight(user: Installer) -> None:
    user.add()
    car = {"license_plate": "KAPI314", "plate_confidence": "0.93", "direction": "Approach"}
    user.post_car(car | {"device_name": "Network Camera", "time": time.strftime("%F %T.000")})


def tag_reader(user: Installer) -> None:
    user.add()
    for number, decision in (("99990000", "denied"), ("12345678", "admitted")):
        user.broker.publish("gate/tag", number)
        user.broker.until_fields("last_decision/1", type=decision)
    assert user.node.plates() == ["RFID12345678"]


def loops(user: Installer) -> None:
    with StandInRelay("127.0.0.1", 0, lambda _: None) as sign:
        user.add(sign.port)
        for lane, free in (("exit", 29), ("entry", 28)):
            for state in ("ON", "OFF"):
                user.broker.publish(f"{lane}/binary_sensor/loop/state", state, retain=True)
            until(lambda n=free: sign.registers == {0: n}, lambda: f"the sign: {sign.registers}")


TRIALS: dict[str, Callable[[Installer], None]] = {
    "A new Shelly": shelly,
    "Tasmota": tasmota,
    "ESPHome": esphome,
    "A Waveshare board": waveshare,
    "A camera with its own relay": camera_with_relay,
    "A button in Home Assistant": partial(home_assistant, BUTTON, ["PRESS"]),
    "A switch in Home Assistant": partial(home_assistant, SWITCH, ["ON", "OFF"]),
    "A Zigbee relay": zigbee,
    "An RTSP camera with Frigate": frigate,
    "UniFi Protect": unifi,
    "Milesight": milesight,
    "A tag reader": tag_reader,
    "A loop or light beam, and a sign": loops,
}


def test_every_recipe_has_a_trial() -> None:
    assert list(RECIPES) == list(TRIALS)


@pytest.mark.timeout(300)
@pytest.mark.parametrize("title", TRIALS)
def test_a_recipe_has_its_effect(
    cluster: Cluster, broker: Mosquitto, monkeypatch: pytest.MonkeyPatch, title: str
) -> None:
    monkeypatch.chdir(broker.folder)
    TRIALS[title](Installer(cluster, broker, title))
