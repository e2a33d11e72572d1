"""What the kind `mqtt` sends on the standing connection, and what confirms it."""

from contextlib import contextmanager
from unittest.mock import Mock

import pytest
from paho.mqtt.client import Client

from parkingd.core.lot.devices import Broker
from parkingd.devices.barriers.failure import DeviceError
from parkingd.devices.barriers.mqtt_relay import MqttRelay
from parkingd.devices.mqtt import link, service
from parkingd.system.clock import boot_ms
from tests.support.polling import until
from tests.unit.devices.barriers.scripted_device import ScriptedDevice, relay_of, soon

SUBSCRIBE, UNSUBSCRIBE = 0x82, 0xA2
COMMAND = bytes.fromhex("30 06 0001") + b"t500"
"""It has QoS 0, and is not retained."""
LOGIN_REFUSED = bytes.fromhex("20 02 0005")


def broker(published, echo=lambda it: it, granted=b"\0", before_probe=lambda: None):
    """The script of one connection."""

    def serve(peer):
        peer.sendall(bytes.fromhex("20 02 0000"))
        with peer.makefile("rb") as stream:
            while header := stream.read(2):
                content = stream.read(header[1])
                if header[0] == SUBSCRIBE:
                    peer.sendall(b"\x90\3" + content[:2] + granted)
                elif header[0] == UNSUBSCRIBE:
                    before_probe()
                    peer.sendall(b"\xb0\2" + content[:2])
                else:
                    published.append(header + content)
                    peer.sendall(echo(published[-1]))

    return serve


@contextmanager
def relay_behind(*connections):
    """Yields the driver, and the logins so far."""
    with ScriptedDevice(*connections) as device:
        table = Broker(name="mqtt", kind="mqtt", host="127.0.0.1", port=device.port, publish=False)
        session = service._Session(table, [], Mock(), observe := Mock())
        session.start()
        try:
            until(lambda: observe.called, "the first login has a result")
            relay = relay_of(kind="mqtt", topic="t", payload="{ms}")
            yield MqttRelay(relay, session.send), device.requests
        finally:
            session.ending.set()
            session.reconnect()
            session.join()


@pytest.fixture(autouse=True)
def short_polls(monkeypatch):
    monkeypatch.setattr(link, "POLL_S", 0.01)


def test_all_commands_share_one_login_and_a_read_publishes_nothing():
    with relay_behind(broker(published := [])) as (relay, logins):
        relay.read(soon())
        relay.write(500, soon())
        relay.write(500, soon())
    assert (published, len(logins)) == ([COMMAND] * 2, 1)


@pytest.mark.parametrize(
    "refusal",
    [
        {"echo": lambda _: b""},
        {"echo": lambda it: b"\x31" + it[1:]},
        {"echo": lambda it: it[:-1] + b"y"},
        {"granted": b"\x80"},
    ],
    ids=["dropped", "retained", "other message", "no subscription"],
)
def test_after_an_unconfirmed_command_the_node_connects_afresh(refusal, monkeypatch):
    with relay_behind(broker([], **refusal), broker(published := [])) as (relay, logins):
        with monkeypatch.context() as patch:
            patch.setattr(link, "RESPONSE_MS", 100)
            patch.setattr(service, "FRESH_MS", 0)
            with pytest.raises(DeviceError):
                relay.write(500, soon())
        until(lambda: len(logins) == 2, "the node has logged in again")
        relay.write(500, soon())
    assert published == [COMMAND]


def test_a_command_tries_a_refused_login_again_at_once():
    with relay_behind(LOGIN_REFUSED, LOGIN_REFUSED, broker(published := [])) as (relay, _):
        with pytest.raises(DeviceError, match="refuses the connection"):
            relay.write(500, soon())
        relay.write(500, soon())
    assert published == [COMMAND]


def test_a_slow_broker_gets_no_late_command():
    failures = []
    script = broker(published := [], before_probe=lambda: until(lambda: failures))
    with relay_behind(script) as (relay, _):
        with pytest.raises(DeviceError, match="in time") as raised:
            relay.write(700, boot_ms() + 50)
        failures.append(raised)
        relay.write(500, soon())
    assert published == [COMMAND]


def test_a_command_that_the_socket_does_not_take_is_not_written_later(monkeypatch):
    send, refusals = Client._sock_send, [BlockingIOError()]

    def full_once(client, data):
        if data.endswith(b"700") and refusals:
            raise refusals.pop()
        return send(client, data)

    monkeypatch.setattr(Client, "_sock_send", full_once)
    with relay_behind(broker(published := [])) as (relay, _):
        with pytest.raises(DeviceError):
            relay.write(700, soon())
        relay.write(500, soon())
    assert published == [COMMAND]
