"""A relay that takes its command from the MQTT broker.

An MQTT library queues a message and writes it later, which P12 forbids. So each command has its own
`connection`, and is written only when the broker has just responded. It has QoS 0 and is not
retained, so the broker does not keep it for a device that is away.

A broker drops a forbidden message silently. The node therefore subscribes to the topic first, and
the command is confirmed when the broker sends it back.

Source: MQTT 3.1.1, sections 2.2 and 3.
"""

from __future__ import annotations

import io
import secrets
import struct
from contextlib import suppress
from typing import Final

from parkingd.core.lot.devices import Relay
from parkingd.devices.barriers.connection import Connector
from parkingd.devices.barriers.failure import DeviceError
from parkingd.devices.barriers.placeholders import filled, lengths
from parkingd.protocol.api.device_refusals import BarrierFault

CONNECT, CONNACK, PUBLISH, SUBSCRIBE, SUBACK, DISCONNECT = 0x10, 0x20, 0x30, 0x82, 0x90, 0xE0
"""The first byte of each packet. That of a retained message differs from `PUBLISH`."""

_CLEAN_SESSION, _HAS_PASSWORD, _HAS_USER = 0x02, 0x40, 0x80
_VERSION: Final = 4
_KEEPALIVE_S: Final = 10
_PACKET_ID: Final = b"\0\1"
_BAD_LOGIN: Final = (b"\4", b"\5")
_MORE: Final = 0x80
"""Set in each byte of a length but the last."""


class MqttRelay:
    """The `drivers.Driver` of the kind ``mqtt``."""

    def __init__(self, relay: Relay) -> None:
        self._relay = relay
        self._connector = Connector(relay.broker) if relay.broker else None

    def write(self, length_ms: int, not_after_ms: int) -> None:
        """Publish the command."""
        self._session(filled(self._relay.payload, lengths(length_ms)), not_after_ms)

    def read(self, not_after_ms: int) -> str:
        """Log in and subscribe."""
        self._session(None, not_after_ms)
        return "only the broker is tested"

    def _session(self, payload: str | None, not_after_ms: int) -> None:
        if self._connector is None:  # A concurrent change has removed it.
            raise DeviceError(BarrierFault.UNREACHABLE, "the table [mqtt] is missing")
        broker, topic = self._connector.device, _string(self._relay.topic)
        with self._connector.connect(not_after_ms) as connection, connection.makefile() as stream:
            connection.send(_login(broker.user, broker.password or ""))
            if (code := _receive(stream, CONNACK)[1:]) != b"\0":
                fault = BarrierFault.UNAUTHORIZED if code in _BAD_LOGIN else BarrierFault.REJECTED
                raise DeviceError(fault, "the broker refuses the connection")
            connection.send(_packet(SUBSCRIBE, _PACKET_ID + topic + b"\0"))
            if _receive(stream, SUBACK) != _PACKET_ID + b"\0":
                raise DeviceError(BarrierFault.REJECTED, "the user may not read the topic")
            if payload is not None:
                connection.send(_packet(PUBLISH, message := topic + payload.encode()))
                try:
                    while _receive(stream, PUBLISH) != message:
                        pass
                except TimeoutError:
                    detail = "the broker is stalled, or the user may not read and write the topic"
                    raise DeviceError(BarrierFault.REJECTED, detail) from None
            with suppress(OSError):
                connection.peer.sendall(_packet(DISCONNECT, b""))


def _login(user: str, password: str) -> bytes:
    flags = _CLEAN_SESSION | _HAS_USER * bool(user) | _HAS_PASSWORD * bool(password)
    header = _string("MQTT") + struct.pack(">BBH", _VERSION, flags, _KEEPALIVE_S)
    texts = filter(None, (f"parkingd{secrets.token_hex(7)}", user, password))
    return _packet(CONNECT, header + b"".join(map(_string, texts)))


def _string(text: str) -> bytes:
    return len(text.encode()).to_bytes(2) + text.encode()


def _packet(first: int, content: bytes) -> bytes:
    header, length = [first], len(content)
    while length >= _MORE:
        length, low = divmod(length, _MORE)
        header.append(low | _MORE)
    return bytes((*header, length)) + content


def _receive(stream: io.BufferedReader, first: int) -> bytes:
    """The content of the next packet with this first byte. A packet may have up to 2 MiB."""
    while found := stream.read(1):
        length = 0
        for shift in (0, 7, 14):
            byte = int.from_bytes(stream.read(1))
            length |= byte % _MORE << shift
            if byte < _MORE:
                break
        content = stream.read(length)
        if found[0] == first:
            return content
    raise DeviceError(BarrierFault.NO_ANSWER, "the broker has closed the connection")
