"""A relay that takes its command from the MQTT broker, through the node's `mqtt.link`."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import NamedTuple

from parkingd.core.lot.devices import HANDSHAKE_MS, Relay
from parkingd.devices.barriers.failure import DeviceError
from parkingd.devices.barriers.placeholders import filled, lengths
from parkingd.devices.barriers.read_result import ReadResult
from parkingd.protocol.api.device_refusals import BarrierFault


class MqttCommand(NamedTuple):
    """A message that is published either in time or not at all."""

    topic: str
    payload: bytes | None
    """The message. With None nothing is published: only the connection and the subscription to the
    topic are tested."""
    not_after_ms: int


def without_broker(_: MqttCommand) -> None:
    """Fail a command, because a concurrent change has removed the table of the broker."""
    raise DeviceError(BarrierFault.UNREACHABLE, "the table [mqtt] is missing")


@dataclass(frozen=True, slots=True)
class MqttRelay:
    """The driver of a relay that takes its command from the MQTT broker."""

    relay: Relay
    send: Callable[[MqttCommand], None]

    def write(self, length_ms: int, not_after_ms: int) -> None:
        """Publish the command."""
        payload = filled(self.relay.payload, lengths(length_ms))
        self.send(MqttCommand(self.relay.topic, payload.encode(), not_after_ms))

    def read(self, not_after_ms: int) -> ReadResult:
        """Test the broker. The first read also waits for the node's login."""
        until_ms = not_after_ms - self.relay.handshake_ms + HANDSHAKE_MS
        self.send(MqttCommand(self.relay.topic, None, until_ms))
        return ReadResult("only the broker is tested")
