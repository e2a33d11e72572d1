"""The forms of the devices in a real browser: each set-up leads to the right table."""

import hashlib
import json
import shutil
import ssl
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from parkingd.cli.demo.ports import free_port
from parkingd.core.lot.device_tables import DISPLAY_KEYS, MQTT_KEYS
from parkingd.core.lot.endpoint_tables import TLS_KEYS
from parkingd.core.lot.relay_tables import BARRIER_KEYS, HTTP_KEYS, MESSAGE_KEYS, RELAY_KINDS
from parkingd.formats.cameras.formats import FORMATS
from tests.support.certificates import make_certificate
from tests.support.http import fetch, json_headers
from tests.support.polling import until
from tests.system.mqtt.broker import Mosquitto
from tests.system.office.attended_lot import AttendedLot, attended_lot
from tests.system.office.browser import PROGRAM
from tests.system.office.desk import Desk
from tests.unit.devices.barriers.scripted_device import ScriptedDevice, http

pytestmark = pytest.mark.skipif(shutil.which(PROGRAM) is None, reason=f"needs {PROGRAM}")
SOURCE, BARRIER, KIND = "Camera or sensor", "Barrier", "Kind"
HOST = f"127.0.0.1:{free_port()}"
SECRET = 's3cret"word'
BROKER = f'[mqtt]\nbroker = "{HOST}"\n'
GATE = '[gates.1]\ndirection = "in"\n'
WIRED = {"input": "open-only"}


class Form:
    """An operator at the view of the devices."""

    def __init__(self, lot: AttendedLot, desk: Desk, folder: Path) -> None:
        self.lot, self.desk, self.node, self._folder = lot, desk, lot.daemons[0], folder

    def store(self, file: str) -> None:
        path = self._folder / "devices.toml"
        path.write_text(f"# Devices\n{file}", encoding="utf-8")
        self.node.read("devices", "apply", "--yes", str(path))

    def tables(self) -> dict[str, Any]:
        return tomllib.loads(self.node.read("devices", "export")["file"])

    def sealed(self) -> list[str]:
        tables = self.node.read("devices", "export")["tables"]
        return [it["name"] for it in tables if it["has_password"]]

    def open(self, button: str = "") -> None:
        """Open the form of gate 1, or press a button of the other devices."""
        self.desk.go_to("gates")
        self.desk.go_to("devices=others" if button else "devices=1")
        if button:
            self.desk.click(button)
        else:
            self.desk.evaluate("document.querySelector('main .primary').click()")
        self.desk.until("document.querySelector('dialog')?.open", "the form is open")

    def fill(self, part: str, **values: object) -> None:
        within = f'[aria-label="{part}"]' if part else "dialog"
        for name, value in values.items():
            self.desk.fill(f"{within} [name={name}]", str(value))

    def names(self, part: str) -> set[str]:
        fields = f"""document.querySelectorAll('[aria-label="{part}"] [name]')"""
        return set(self.desk.evaluate(f"[...{fields}].map((it) => it.name)"))

    def apply(self) -> dict[str, Any]:
        for label in ("Preview", "Apply"):
            self.desk.place_of(label)
            assert "s3cret" not in self.desk.evaluate("document.body.outerHTML")
            self.desk.click(label)
        self.desk.until("!document.querySelector('dialog')", "the devices are saved")
        until(lambda: self.node.ctl("digest").status == 0, "all nodes have the devices")
        return self.tables()

    def apply_gate(self) -> dict[str, Any]:
        return dict(self.apply()["gates"]["1"])


@pytest.fixture(scope="module")
def signed_in(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Form]:
    root = tmp_path_factory.mktemp("form")
    with attended_lot(root) as lot, Desk() as desk:
        lot.sign_in(desk, "manager", "operator")
        yield Form(lot, desk, root)


@pytest.fixture
def form(signed_in: Form) -> Iterator[Form]:
    signed_in.desk.look_like(1440, 1200)
    signed_in.store("")
    yield signed_in
    assert signed_in.desk.faults() == []


def test_each_preset_has_its_own_fields_and_leaves_nothing_to_the_next(form: Form) -> None:
    for kind, known in RELAY_KINDS.items():
        keys = {"kind": kind, "host": HOST, "relay": "2" if kind == "esphome" else 2} | WIRED
        keys |= {} if known.has_fixed_pulse else {"pulse_ms": 700}
        login = {"user": "lane", "password": SECRET, "trust": "tls"} if known.user else {}
        form.open()
        form.fill(BARRIER, **keys, **login)
        assert form.names(BARRIER) == {*keys, *login}
        keys |= {"user": "lane", "tls": True} if login else {}
        assert form.apply_gate() == {"direction": "in", "barrier": keys}
        assert form.sealed() == ["gates.1"] * bool(login)


def test_the_other_kinds_have_a_field_for_every_key(form: Form) -> None:
    for button, kind, keys in (
        ("", "http", BARRIER_KEYS | HTTP_KEYS),
        ("", "mqtt", BARRIER_KEYS | MESSAGE_KEYS),
        ("Add a sign", "modbus", DISPLAY_KEYS),
        ("Add the MQTT", "mqtt", MQTT_KEYS),
    ):
        part = KIND if button else BARRIER
        form.open(button)
        form.fill(part, kind=kind)
        assert form.names(part) == {"kind", *("trust" if it in TLS_KEYS else it for it in keys)}


def test_a_relay_gets_its_pulse_with_each_kind_of_trust(form: Form, tmp_path: Path) -> None:
    ca = make_certificate(tmp_path, "ca")
    own = make_certificate(tmp_path, "relay", issuer=ca)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*own)
    fingerprint = hashlib.sha256(ssl.PEM_cert_to_DER_cert(own.path.read_text())).hexdigest()
    with_key = tmp_path / "both.pem"
    with_key.write_text(ca.key.read_text() + ca.path.read_text())
    desk = form.desk
    with ScriptedDevice(http('{"output":false,"was_on":false}'), tls=context) as relay:
        keys = {"kind": "shelly", "host": f"127.0.0.1:{relay.port}"} | WIRED

        def pulses_with(**trust: object) -> None:
            assert form.apply_gate()["barrier"] == keys | trust
            relay.requests.clear()
            desk.click("Open once")
            until(lambda: b"Switch.Set" in b"".join(relay.requests), "the relay has its pulse")

        form.open()
        form.fill(BARRIER, **keys, trust="tls")
        form.apply()
        desk.click("Test the connection")
        desk.sees(fingerprint, "main .card .banner")
        desk.look_like(320, 1400)
        assert desk.flaws("offer") == []
        desk.click("Use this fingerprint")
        pulses_with(fingerprint=fingerprint)
        form.open()
        form.fill(BARRIER, trust="ca")
        desk.choose_file(ca.key)
        desk.until("document.querySelector('[name=ca]').validity.customError", "it is refused")
        desk.choose_file(with_key)
        desk.sees("A certificate is loaded")
        pulses_with(ca=ca.path.read_text().strip())
        form.open()
        form.fill(BARRIER, trust="verify")
        pulses_with(verify=False)
        url = f"https://127.0.0.1:{relay.port}/Switch.Set?a=$1"
        keys = {"kind": "http", "url": url} | WIRED
        with ScriptedDevice(http(status=307, header=f"Location: {url}")) as plain:
            form.open()
            plain_url = f"http://127.0.0.1:{plain.port}/Switch.Set?a=$1"
            form.fill(BARRIER, **keys | {"url": plain_url}, check="/state")
            form.apply()
            desk.click("Use this fingerprint")
            pulses_with(fingerprint=fingerprint, check="/state")


def test_a_request_arrives_as_it_was_typed(form: Form) -> None:
    body = '{"a": "b\\"c", "é🚗": {}}\n[gates.2]\n\t\'\'\' # </textarea> $& \\u0041 '
    with ScriptedDevice(http("done")) as relay:
        keys = {"kind": "http", "url": f"http://127.0.0.1:{relay.port}/press", "body": body}
        keys |= {"method": "PUT", "status": 200, "expect": "done", "check": "/state"} | WIRED
        form.open()
        form.fill(SOURCE, kind="own", plate="plate")
        form.fill(BARRIER, **keys, password=SECRET)
        for wrong in ("no colon", "A: 1\nA: 2"):
            form.fill(BARRIER, headers=wrong)
            assert (
                form.desk.evaluate("document.querySelector('textarea:invalid').name") == "headers"
            )
        form.fill(BARRIER, headers="Authorization: Bearer {password}\n\nX.At: 12:30\n")
        headers = {"Authorization": "Bearer {password}", "X.At": "12:30"}
        assert form.apply_gate()["barrier"] == keys | {"headers": headers}
        form.lot.arrive("QX 17", 1)
        sent = until(lambda: [it for it in relay.requests if it.startswith(b"PUT /press")])[0]
    assert sent.endswith(body.encode())
    assert f"Bearer {SECRET}\r\n".encode() in sent


def test_frigate_opens_an_mqtt_relay_and_is_shown_as_offline(form: Form, tmp_path: Path) -> None:
    broker, desk = Mosquitto(tmp_path), form.desk
    plates = {"camera": "entry", "in_zone": "gate"}
    barrier = {"kind": "mqtt", "topic": "parkingd/relay", "payload": '{"on": {ms}}'} | WIRED
    address = f"127.0.0.1:{broker.node_port}"
    form.open()
    form.fill(SOURCE, kind="frigate")
    desk.sees("A topic needs the MQTT broker")
    broker.start()
    try:
        form.open("Add the MQTT")
        form.fill(KIND, broker=address, discovery=True, plates=True)
        assert form.apply()["mqtt"] == {
            "broker": address,
            "discovery": "homeassistant",
            "plates": True,
        }
        form.open()
        form.fill(SOURCE, kind="frigate", **plates)
        form.fill(BARRIER, **barrier)
        plates |= {"format": "frigate", "topic": "frigate/events"}
        assert form.apply_gate() == {"direction": "in", "plates": plates, "barrier": barrier}
        broker.publish("frigate/available", "offline", retain=True)
        desk.sees("Camera: offline")
        desk.sees("MQTT topic\nfrigate/events")
        assert desk.flaws("offline") == []
        broker.publish("frigate/available", "online", retain=True)
        car = {"id": "1", "camera": "entry", "current_zones": ["gate"]}
        car |= {"recognized_license_plate": ["KAPI314", 0.9]}
        broker.publish("frigate/events", json.dumps({"type": "update", "after": car}))
        until(lambda: ("parkingd/relay", '{"on": 1000}') in broker.messages, "the pulse is sent")
        desk.sees("Camera: working")
        desk.click("Test the connection")
        desk.sees("Only the connection is tested", ".notices")
    finally:
        broker.stop()


def test_each_source_replaces_the_last(form: Form) -> None:
    form.store(BROKER + GATE + 'plates = { plate = "a", id = "b", zone = "UTC", ask = false }')
    for kind, keys, others in (
        ("unifi", {"camera": "001122334455", "in_zone": "2"}, {"zone": "UTC"}),
        ("milesight", {}, {"zone": "UTC"}),
        ("loop", {"topic": "beam", "state": "contact", "occupied": "false"}, {"occupied": False}),
        ("tag", {"topic": "gate/tag"}, {}),
    ):
        form.open()
        form.fill(SOURCE, kind=kind, **keys)
        assert form.apply_gate()["plates"] == {"format": kind, "ask": False} | keys | others


def test_every_camera_that_reports_a_direction_can_serve_both(form: Form) -> None:
    for kind, known in FORMATS.items():
        if not known.motion:
            continue
        form.open()
        form.fill("", lane="both")
        form.fill(SOURCE, kind=kind, way="both")
        words = dict(zip(known.towards[:1] + known.away[:1], ("in", "out"), strict=False))
        if known.has_angles:
            form.fill(SOURCE, directions="45-135: in\n225-315: out")
            words = {"45-135": "in", "225-315": "out"}
        plates = form.apply_gate()["plates"]
        assert plates["direction"] in known.motion.split("|")
        assert plates.get("directions", {}) == words
    form.open()
    form.fill("", lane="out")
    assert form.apply_gate() == {"direction": "out", "plates": {"format": plates["format"]}}


def test_two_readers_of_one_gate_get_a_direction_and_a_url_each(form: Form) -> None:
    form.open()
    form.fill("", lane="both")
    form.fill(SOURCE, kind="tag", way="in")
    form.desk.click("Add a camera")
    form.fill(f"{SOURCE} 2", kind="tag", way="out")
    assert form.apply_gate()["plates"] == [
        {"format": "tag", "direction": it} for it in ("in", "out")
    ]
    for path, is_inside in (("/v1/cameras/gate-1", True), ("/v1/cameras/gate-1-2", False)):
        form.desk.sees(path)
        fetch(
            form.node.address("api"), path, {"tag": "4711"}, json_headers(form.lot.token)
        ).checked()
        until(lambda wanted=is_inside: ("RFID4711" in form.node.plates()) == wanted)


def test_a_sign_is_added_becomes_a_lamp_and_is_removed(form: Form) -> None:
    form.open("Add a sign")
    form.fill("", sign="street", host=HOST, register=0)
    assert form.apply() == {"signs": {"street": {"kind": "modbus", "host": HOST, "register": 0}}}
    form.open("Add a sign")
    form.fill("", sign="street", host=HOST, register=1)
    form.desk.click("Preview")
    form.desk.sees("Another sign has this name")
    form.open("Change: Sign street")
    form.fill(KIND, kind="shelly", trust="verify", password=SECRET)
    assert form.apply() == {"signs": {"street": {"kind": "shelly", "host": HOST, "verify": False}}}
    assert form.sealed() == ["signs.street"]
    form.open("Change: Sign street")
    form.fill(KIND, no_password=True)
    form.apply()
    assert form.sealed() == []
    form.open("Change: Sign street")
    form.fill(KIND, kind="")
    assert form.apply() == {}


def test_a_relay_with_a_password_becomes_a_kind_without_one(form: Form) -> None:
    login = f'kind = "shelly", host = "{HOST}", password = "s3cret"'
    form.store(f'{BROKER}{GATE}barrier = {{ {login}, input = "open-only" }}')
    keys = {"kind": "mqtt", "topic": "relay", "payload": "1"} | WIRED
    form.open()
    form.fill(BARRIER, **keys)
    assert (form.apply_gate()["barrier"], form.sealed()) == (keys, [])


UNUSUAL = rf"""{BROKER}discovery = "ha"
[cameras.yard]
gate = "lane"
direction = "in"
plate = "a"
only = {{ "a.b" = 123456789012345678901234567890, __proto__ = "}}, x = \"" }}
[gates.1]
direction = "both"
plates = [
  {{ format = "openalpr", camera = 7, direction = "in", confidence_min = 0.8, time = false }},
  {{ plate = "p", id = ["a", "b"], direction = "d.e", directions = {{ "a: b" = "in" }} }},
]
[gates.1.barrier]
kind = "http"
url = "https://{HOST}/"
headers = {{ Authorization = " Bearer {{password}}" }}
body = "\na\r\nb\u007f\u0000"
verify = false
password = "s3cret"
input = "open-only"
"""


def test_what_is_not_touched_stays_as_it_is(form: Form) -> None:
    form.store(UNUSUAL)
    form.open()
    for part, kind in ((SOURCE, "loop"), (SOURCE, "openalpr"), (BARRIER, ""), (BARRIER, "http")):
        form.fill(part, kind=kind)
    form.fill(BARRIER, expect="ok")
    form.desk.click("Preview")
    form.desk.sees("North, in: changed")
    form.store(UNUSUAL + '[gates.2]\ndirection = "out"')
    expected = form.tables()
    expected["gates"]["1"]["barrier"]["expect"] = "ok"
    form.desk.click("Apply")
    form.desk.until("!document.querySelector('dialog')", "the devices are saved")
    assert (form.tables(), form.sealed()) == (expected, ["gates.1"])
    form.open("Change: MQTT")
    form.fill(KIND, publish=True)
    expected["mqtt"]["publish"] = False
    assert form.apply() == expected


@pytest.mark.parametrize(("width", "is_german"), [(1440, False), (320, True)])
def test_the_forms_are_accessible_and_fit_the_screen(
    form: Form, width: int, is_german: bool
) -> None:
    desk = form.desk
    switch = "import('./static/app/state.js').then((it) => it.switchLanguage())" * is_german
    form.store(UNUSUAL)
    desk.look_like(width, 2400, dark=is_german)
    for name, button in (("lane", ""), ("broker", "Change: MQTT"), ("sign", "Add a sign")):
        form.open(button)
        desk.do("Runtime.evaluate", expression=switch, awaitPromise=True)
        desk.sees("Abbrechen" if is_german else "Cancel")
        desk.evaluate("document.querySelectorAll('details').forEach((it) => { it.open = true; })")
        flaws = desk.flaws(name)
        desk.do("Runtime.evaluate", expression=switch, awaitPromise=True)
        assert flaws == []
