"""Each recipe of docs/lane is typed against a real daemon, and has its effect."""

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
from tests.support.markdown import FENCE, blocks_under, words
from tests.support.polling import until
from tests.system.mqtt.broker import Mosquitto
from tests.system.mqtt.home_assistant import BUTTON, SWITCH, running
from tests.system.mqtt.recipes import PAGES, RECIPES, SECTIONS, ZIGBEE_TOPIC, recipe
from tests.unit.devices.barriers.scripted_device import ScriptedDevice, http
from tests.unit.formats.cameras.samples import frigate_event, hikvision

FILE = Path("devices.toml")
PASSWORD = 'password = "secret"'
BARRIER, CAMERA = "barrier: Set it up", "camera: Set it up"
SIGNS = "signs: A display and a lamp"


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
        self.apply(recipe(self.title, port).replace("TOKEN", token))
        self.type_section(self.title)

    def add_preset(self, kind: str, port: int, *keys: str, camera: str = "") -> None:
        """The example of a barrier, with another kind, and these keys in place of its password."""
        assert f"`{kind}`" in SECTIONS["barrier: Presets"]
        tables = recipe(BARRIER, port).replace("shelly", kind) + camera
        self.apply(tables.replace(f"{PASSWORD}, ", "".join(f"{key}, " for key in keys)))

    def add_product(self, name: str) -> None:
        assert f"`{name}`" in SECTIONS["camera: Products"]
        self.apply(recipe(CAMERA).replace("hikvision", name))

    def apply(self, tables: str) -> None:
        """Export, edit and apply. `test_careful_blocks.py` types the shell around the export."""
        saving, apply = blocks_under(PAGES / "devices.md", "Export, edit, apply")
        (export,) = re.findall(r"(sudo parkingd-ctl .*) > ", saving)
        FILE.write_text(self.type(export) + tables)
        self.broker.messages.clear()
        self.type(apply)
        if re.search("plates.*topic", tables):  # The node connects again.
            self.broker.until_latest("nodes/ann", "online")

    def pulse(self) -> None:
        self.type_section(BARRIER)

    def post_car(self, body: object, content_type: str = "application/json") -> None:
        (token,) = self.type_section(CAMERA)
        url = "".join(re.findall(r"(?:/v1/|\?token)[^`]+", SECTIONS[CAMERA]))
        path = url.replace("TOKEN", token.strip())
        fetch(self.node.address("api"), path, body, {"Content-Type": content_type}).checked()
        assert self.node.plates() == ["KAPI314"]


def count(device: ScriptedDevice, start: bytes) -> int:
    return sum(it.startswith(start) for it in device.requests)


def shelly(user: Installer) -> None:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*make_certificate(Path(), "shelly"))
    with ScriptedDevice(http('{"output":false,"was_on":false}'), tls=tls) as device:
        user.add_preset("shelly", device.port, PASSWORD, "tls = true")
        (row,) = user.node.ctl("devices", "test", 1).document["items"]
        (pin,) = re.findall(r'fingerprint = "\w+"', row["reason"])
        FILE.write_text(FILE.read_text().replace("tls = true", pin))
        user.type(f"parkingd-ctl devices apply {FILE}")
        user.pulse()
    assert count(device, b"GET /rpc/Switch.Set?id=0&on=true&toggle_after=1 ") == 1


def tasmota(user: Installer) -> None:
    def respond(peer: socket.socket) -> None:
        is_pulse = b"TimedPower" in device.requests[-1]
        peer.sendall(http('{"POWER":"ON"}' if is_pulse else '{"POWER":"OFF"}'))

    with ScriptedDevice(respond) as device:
        user.add_preset("tasmota", device.port)
        user.pulse()
    assert count(device, b"GET /cm?cmnd=TimedPower1%201000 ") == 1


def esphome(user: Installer) -> None:
    def respond(peer: socket.socket) -> None:
        is_read = device.requests[-1].startswith(b"GET")
        peer.sendall(http('{"value":false,"state":"OFF"}' if is_read else ""))

    with ScriptedDevice(respond) as device:
        user.add_preset("esphome", device.port, 'relay = "Gate relay"')
        user.pulse()
    assert count(device, b"POST /switch/Gate%20relay/turn_on ") == 1


def waveshare(user: Installer) -> None:
    pulses: list[Received] = []
    with StandInRelay("127.0.0.1", 0, pulses.append) as relay:
        user.add_preset("waveshare", relay.port)
        user.pulse()
    assert [(it.kind, it.number, it.value) for it in pulses] == [("waveshare", 0, 1000)]


def camera_with_relay(user: Installer) -> None:
    response = http("<statusCode>1</statusCode><barrierGateStatus>1</barrierGateStatus>")
    with ScriptedDevice(response) as device:
        plates = recipe(CAMERA).splitlines()[-1]
        user.add_preset("hikvision", device.port, PASSWORD, camera=plates)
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
    user.add_product("unifi")
    trigger = {"key": "license_plate_unknown", "value": "KAPI314", "eventId": "68d0186b"}
    user.post_car({"alarm": {"triggers": [trigger]}, "timestamp": int(time.time() * 1000)})


def milesight(user: Installer) -> None:
    user.add_product("milesight")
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
        user.type("parkingd-ctl set spaces 40")
        user.apply(recipe(SIGNS, sign.port))
        user.add()
        for lane, free in (("exit", 29), ("entry", 28)):
            for state in ("ON", "OFF"):
                user.broker.publish(f"{lane}/binary_sensor/loop/state", state, retain=True)
            until(lambda n=free: sign.registers == {0: n}, lambda: f"the sign: {sign.registers}")


def other_relay(user: Installer) -> None:
    with ScriptedDevice(http("accepted")) as device:
        user.add(device.port)
        user.pulse()
    assert count(device, b"POST /relay/1 ") == 1


def other_camera(user: Installer) -> None:
    user.add()
    message = {"event": {"plate": "KAPI314", "car": "7", "way": "approach"}}
    Path("message.json").write_text(json.dumps(message))
    assert "enter\tKAPI314\t2\t" in user.type("parkingd-ctl cameras try gate-2 message.json")


TRIALS: dict[str, Callable[[Installer], None]] = {
    BARRIER: shelly,
    "Tasmota": tasmota,
    "ESPHome": esphome,
    "Waveshare": waveshare,
    "barrier: Any other relay": other_relay,
    "home-assistant: A button": partial(home_assistant, BUTTON, ["PRESS"]),
    "home-assistant: A switch": partial(home_assistant, SWITCH, ["ON", "OFF"]),
    "mqtt: A Zigbee relay": zigbee,
    CAMERA: camera_with_relay,
    "UniFi Protect": unifi,
    "Milesight": milesight,
    "camera: An RTSP camera with Frigate": frigate,
    "camera: A tag reader": tag_reader,
    "camera: A loop or light beam": loops,
    "camera: Any other camera": other_camera,
}


def test_every_recipe_has_a_trial() -> None:
    """Every trial has a broker, `loops` has the signs, and a local relay is not in devices.toml."""
    others = {"mqtt: Connect", SIGNS, "barrier: A relay on one machine"}
    assert RECIPES.keys() - TRIALS.keys() == others


def case(title: str):
    """Installing Home Assistant takes minutes."""
    marks = [pytest.mark.takes_minutes] if title.startswith("home-assistant") else []
    return pytest.param(title, marks=marks)


@pytest.mark.parametrize("title", [case(title) for title in TRIALS])
def test_a_recipe_has_its_effect(
    cluster: Cluster, broker: Mosquitto, monkeypatch: pytest.MonkeyPatch, title: str
) -> None:
    monkeypatch.chdir(broker.folder)
    TRIALS[title](Installer(cluster, broker, title))
