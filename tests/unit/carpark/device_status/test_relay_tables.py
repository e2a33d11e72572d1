"""The tables of relays with TLS, and of the general kinds."""

import pytest

from parkingd.carpark.api.commands import ExportDevices, ReadLog
from parkingd.carpark.api.outcomes import DeviceChangeList, DeviceFile
from parkingd.carpark.operator import device_settings
from parkingd.errors import UsageError
from parkingd.protocol.api.outcome import Failure
from parkingd.storage.history.journal import line_document
from tests.support.scripted import Stage
from tests.unit.carpark.device_status.settings import apply, command

SHELLY = 'kind = "shelly", host = "relay"'
HTTP = 'kind = "http", url = "http://relay/open"'
MQTT = 'kind = "mqtt", topic = "gate/set", payload = "ON"'
BROKER = '[mqtt]\nbroker = "broker"\n'
BEARER = HTTP + ', headers = { Authorization = "Bearer {password}" }'


def lane(keys):
    return f'[gates.1]\ndirection = "in"\nbarrier = {{ input = "open-only", {keys} }}\n'


@pytest.mark.parametrize(
    ("file", "said"),
    [
        (lane(SHELLY + ', fingerprint = "ab"'), "64 hexadecimal"),
        (lane(SHELLY + f', fingerprint = "{"a" * 64}", verify = false'), "exclude each other"),
        (lane(SHELLY + ", tls = false, verify = false"), "exclude each other"),
        (lane(SHELLY + ', ca = "ca.pem"'), "only parkingd-ctl"),
        (lane(SHELLY + ', ca = "-----BEGIN CERTIFICATE-----"'), "whole PEM"),
        (lane('kind = "shelly", host = "https://relay"'), "tls = true"),
        (lane('kind = "waveshare", host = "relay", tls = true'), "no TLS"),
        (lane(HTTP + ", verify = false"), "need https://"),
        (lane(HTTP + ', check = "/open"'), "switches nothing"),
        (lane(HTTP + ", pulse_ms = 500"), "{ms}"),
        (lane(HTTP + ', headers = { A = "b\\r\\nC: d" }'), "one line"),
        (lane(HTTP + ', headers = { Content-Length = "1" }'), "plain names"),
        (lane(HTTP + ', password = "hunter2"'), "nothing uses"),
        (lane(HTTP + ', headers = { Authorization = "Bearer hunter2" }'), "unsealed"),
        (lane(HTTP + """, body = '{"api_key": "hunter2"}'"""), "unsealed"),
        (lane('kind = "http", url = "http://relay?pwd=hunter2"'), "unsealed"),
        (lane('kind = "http", url = "http://relay/api/webhook/hunter2"'), "unsealed"),
        (lane('kind = "http", url = "http://me:hunter2@relay"'), "have their keys"),
        (lane(MQTT), "needs a broker"),
        (lane(MQTT.replace("set", "#")) + BROKER, "without wildcards"),
        (lane(MQTT) + 'plates = { topic = "gate/#", plate = "payload" }\n' + BROKER, "for cars"),
    ],
)
def test_a_mistake_is_named_without_its_secret(file, said):
    with pytest.raises(UsageError) as raised:
        command(file)
    text = f"{raised.value} {raised.value.hint}"
    assert (said in text, "hunter2" in text) == (True, False)


def test_a_command_that_toggles_gets_a_warning():
    (warning,) = command(lane(MQTT.replace("ON", "TOGGLE")) + BROKER).content.warnings
    assert "toggles" in warning


def test_a_token_is_sealed_and_kept_only_for_its_host():
    (a,) = Stage().found("a")
    assert "{password}" in a.ask(command(lane(BEARER)), Failure).hint
    shown = apply(a, lane(BEARER + ', password = "hunter2"'))
    file = a.ask(ExportDevices(), DeviceFile).file
    assert "hunter2" not in repr((shown, file, a.node.state.metadata.texts.whole()))
    assert apply(a, file) == []
    assert "password again" in a.ask(command(file.replace("//relay", "//other")), Failure).hint
    assert "password removed" in apply(a, lane(MQTT) + BROKER)[0][2]


def test_the_removed_devices_include_those_of_a_gate_that_stays():
    (a,) = Stage().found("a")
    apply(a, lane(MQTT) + BROKER)
    answer = a.ask(command('gates.1.direction = "in"', dry_run=True), DeviceChangeList)
    assert answer.removed == ("gates.1.barrier", "mqtt")


@pytest.mark.parametrize("was_stored", [False, True], ids=["new", "stored"])
@pytest.mark.parametrize(
    "keys",
    [
        f'kind = "http", url = "http://relay/open?key=hunter2{"x" * 80}", check = "/hunter2"',
        HTTP + ', headers = { "X.Pin" = "hunter2" }, body = \'a", b = "hunter2\'',
        HTTP + ', expect = "hunter2"',
        """kind = "mqtt", topic = "t", payload = '{"token": "hunter2"}'""",
    ],
)
def test_no_command_is_shown_in_the_journal_or_the_log(keys, was_stored, monkeypatch):
    if was_stored:
        monkeypatch.setattr(device_settings, "may_be_secret", lambda _: False)
    a, b = Stage().found("a", "b")
    for table in (lane(keys), lane(keys.replace("hunter2", "hunter3")), ""):
        assert "hunter" in str(apply(a, BROKER + table))
    assert ("hunter" in str(b.lines())) == was_stored
    handle = b.submit(ReadLog())
    b.stage.pass_ms(100)
    for shown in (str(list(map(line_document, b.lines()))), str(b.replies[handle])):
        assert ("hunter" in shown, "(hidden)" in shown) == (False, True)
