"""A risk is a reason why a lane would not, or might not, survive the loss of a machine."""

from typing import Final, NamedTuple

from parkingd.protocol.api.node_warnings import NodeWarning

YES: Final = "yes"
NO: Final = "no"
UNKNOWN: Final = "unknown"


class Risk(NamedTuple):
    """One reason why a lane would not (`NO`) or might not (`UNKNOWN`) survive the loss of a
    machine."""

    answer: str
    text: str
    warning: NodeWarning | None = None
    """The warning to raise. A risk has one only if a person can correct it, and no other warning
    covers it."""


def mistake(warning: NodeWarning) -> Risk:
    """The finding that a lane would not survive the loss of a machine (`NO`), together with this
    warning for the operator."""
    return Risk(NO, warning.text, warning)
