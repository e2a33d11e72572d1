"""What the kind `http` sends, and what it accepts as a confirmation."""

import json
from contextlib import nullcontext

import pytest

from parkingd.devices.barriers.drivers import driver_of
from parkingd.devices.barriers.failure import DeviceError
from tests.unit.devices.barriers.scripted_device import ScriptedDevice, http, relay_of, soon

SECRET = 'a&"<{ms}'


def by_http(device, path="/open", **keys):
    return driver_of(relay_of(kind="http", url=f"http://127.0.0.1:{device.port}{path}", **keys))


@pytest.mark.parametrize(
    ("body", "type_", "sent"),
    [
        (
            '{"a": {"b": "{password}"}, "s": {s}}',
            "json",
            json.dumps({"a": {"b": SECRET}, "s": 1.5}),
        ),
        ("<a>{password}</a>", "xml", "<a>a&amp;&quot;&lt;{ms}</a>"),
        ("a={password}&b={other}", "x-www-form-urlencoded", "a=a%26%22%3C%7Bms%7D&b={other}"),
    ],
)
def test_a_password_stays_one_value_in_each_place(body, type_, sent):
    keys = {"headers": {"X-Key": "{password}", "host": "relay"}, "body": body, "password": SECRET}
    with ScriptedDevice(http()) as device:
        by_http(device, "/Tür 1%2F?p={password}&t={ms}", **keys).write(1_500, soon())
    assert device.requests[0].decode().split("\r\n") == [
        "POST /T%C3%BCr%201%2F?p=a%26%22%3C%7Bms%7D&t=1500 HTTP/1.1",
        "host: relay",
        "Connection: close",
        f"X-Key: {SECRET}",
        f"Content-Type: application/{type_}",
        f"Content-Length: {len(sent)}",
        "",
        sent,
    ]


@pytest.mark.parametrize(
    ("keys", "response", "confirms"),
    [
        ({}, http(status=202), True),
        ({}, http(status=302), False),
        ({"status": 302, "expect": "done"}, http("done", 302), True),
        ({"status": 204}, http(), False),
        ({"expect": "button.gate"}, http('["button.gate"]'), True),
        ({"expect": "button.gate"}, http('["button_gate"]'), False),
        ({"password": "token"}, http("", 401, 'WWW-Authenticate: Basic realm="r"'), False),
    ],
)
def test_the_table_says_what_confirms(keys, response, confirms):
    with (
        ScriptedDevice(response) as device,
        nullcontext() if confirms else pytest.raises(DeviceError),
    ):
        by_http(device, **keys).write(1_000, soon())
    assert len(device.requests) == 1


def test_a_read_never_sends_the_command():
    with ScriptedDevice(http()) as device:
        assert "only the connection" in by_http(device).read(soon()).remark
        assert by_http(device, check="/state", body="on").read(soon()) == ("", None)
    assert [it[:11] for it in device.requests if it] == [b"GET /state "]


@pytest.mark.parametrize(
    ("answer", "is_sent"),
    [(http(), True), (http(status=404), True), (http(status=401), False), (b"", False)],
)
def test_the_command_follows_only_if_the_server_has_answered_its_check(answer, is_sent):
    outcome = nullcontext() if is_sent else pytest.raises(DeviceError)
    with ScriptedDevice(answer, http()) as device, outcome:
        by_http(device, check="/state").write(1_000, soon())
    assert [it.split()[1] for it in device.requests] == [b"/state", *[b"/open"] * is_sent]
