"""The kinds of a refused hello, and their conversion to and from the message `Refused`."""

from typing import NamedTuple

from parkingd.protocol.wire.messages import REFUSED_NAME_TAKEN, ContextWire, Refused


class NameTaken(NamedTuple):
    """Another process has the name in the hello."""

    holder_address: str
    context: ContextWire
    """The causal context of the node that refuses."""
    is_holder_heard: bool | None
    """Whether the holder has been heard since the first refusal; None if that is unknown."""
    is_for_newcomer: bool
    """The sender has the same name, and has judged a hello that was not `Hello.is_welcomed`."""

    def to_wire(self) -> Refused:
        """The refusal as it is sent."""
        return Refused(REFUSED_NAME_TAKEN, *self)


class OtherRefusal(NamedTuple):
    """A refusal that `discover` only displays, such as that of an outdated version."""

    code: str
    explanation: str

    def to_wire(self) -> Refused:
        """The refusal as it is sent."""
        return Refused(self.code, self.explanation)


def refusal_of(message: Refused) -> NameTaken | OtherRefusal:
    """Convert a received message to the type of its reason."""
    if message.reason == REFUSED_NAME_TAKEN:
        return NameTaken(
            message.detail, message.held, message.is_holder_heard, message.is_for_newcomer
        )
    return OtherRefusal(message.reason, message.detail)
