"""What the kinds `http` and `mqtt` send, and what they accept as a confirmation."""

from __future__ import annotations

import json
from contextlib import nullcontext
from dataclasses import replace

import pytest

from parkingd.core.lot.devices import Broker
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
        assert "only the connection" in by_http(device).read(soon())
        assert by_http(device, check="/state", body="on").read(soon()) is None
    assert [it[:11] for it in device.requests if it] == [b"GET /state "]


def by_mqtt(device):
    broker = Broker(name="mqtt", kind="mqtt", host="127.0.0.1", port=device.port)
    relay = relay_of(kind="mqtt", topic="t", payload="{ms}" + "x" * 200)
    return driver_of(replace(relay, broker=broker))


def broker(published, echo=lambda it: it, before_suback=lambda: None):
    def serve(peer):
        peer.sendall(bytes.fromhex("20 02 0000"))
        peer.recv(99)
        before_suback()
        peer.sendall(bytes.fromhex("90 03 0001 00"))
        published.append(peer.recv(999))
        peer.sendall(echo(published[-1]))

    return ScriptedDevice(serve)


def test_a_command_has_qos_0_and_is_not_retained():
    with broker(published := []) as device:
        by_mqtt(device).write(500, soon())
    assert published == [bytes.fromhex("30 ce01 0001") + b"t500" + b"x" * 200]


@pytest.mark.parametrize(
    "echo", [lambda _: b"", lambda it: b"\x31" + it[1:], lambda it: it[:-1] + b"y"]
)
def test_a_dropped_retained_or_other_message_confirms_nothing(echo):
    with broker([], echo) as device, pytest.raises(DeviceError):
        by_mqtt(device).write(500, soon())


def test_a_slow_broker_gets_no_late_command(monkeypatch):
    deadline_ms = soon()

    def stall():
        monkeypatch.setattr("parkingd.devices.barriers.failure.boot_ms", lambda: deadline_ms + 1)

    with (
        broker(published := [], before_suback=stall) as device,
        pytest.raises(DeviceError) as raised,
    ):
        by_mqtt(device).write(500, deadline_ms)
    assert (raised.value.fault.code, any(published)) == ("too_late", False)


@pytest.mark.parametrize(
    ("answer", "is_sent"),
    [(http(), True), (http(status=404), True), (http(status=401), False), (b"", False)],
)
def test_the_command_follows_only_if_the_server_has_answered_its_check(answer, is_sent):
    outcome = nullcontext() if is_sent else pytest.raises(DeviceError)
    with ScriptedDevice(answer, http()) as device, outcome:
        by_http(device, check="/state").write(1_000, soon())
    assert [it.split()[1] for it in device.requests] == [b"/state", *[b"/open"] * is_sent]
