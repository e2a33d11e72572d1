"""What a camera's message means. No reason, hint or warning contains a plate."""

from dataclasses import dataclass
from typing import Final

OTHER_FORMAT: Final = "other_format"
"""The error code for a message that does not have the format of its camera."""


@dataclass(frozen=True, slots=True)
class Car:
    """The request for one car."""

    verb: str
    args: dict[str, object]
    """The arguments of the verb, for the control socket."""
    why: tuple[str, ...] = ()
    """How the plate, the direction and the time were found."""
    warning: str = ""
    """Where the message does not fit the camera's table, although the car can be recorded."""
    has_id: bool = False
    """Whether the request id comes from the message alone, and so is equal at every node."""

    @property
    def broadcast_args(self) -> dict[str, object]:
        """The arguments of the request, if every node gets the message from an MQTT broker."""
        takes_turns = not self.has_id and "camera" in self.args
        return self.args | {"is_broadcast": True} if takes_turns else self.args


@dataclass(frozen=True, slots=True)
class CameraHeartbeat:
    """The camera reports that it is alive."""


@dataclass(frozen=True, slots=True)
class PassedOver:
    """The message is understood, and there is nothing to record."""

    reason: str
    cause: str
    """Why the message is ignored, as a key of `device_refusals.IGNORED`."""


@dataclass(frozen=True, slots=True)
class NotUnderstood:
    """The message cannot be parsed, or does not fit the camera's table."""

    reason: str
    hint: str = ""


type Reading = Car | CameraHeartbeat | PassedOver | NotUnderstood
