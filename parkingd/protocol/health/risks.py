"""A risk is a reason why a lane would not, or might not, survive the loss of a machine."""

from __future__ import annotations

from typing import Final, NamedTuple

from parkingd.protocol.api.node_warnings import NodeWarning

YES: Final = "yes"
NO: Final = "no"
UNKNOWN: Final = "unknown"


class Risk(NamedTuple):
    """One reason for the answer `NO` or `UNKNOWN`."""

    answer: str
    text: str
    warning: NodeWarning | None = None
    """Only for a mistake that a person can correct, and that no other warning covers."""


def mistake(warning: NodeWarning) -> Risk:
    """The risk that is also this warning."""
    return Risk(NO, warning.text, warning)
