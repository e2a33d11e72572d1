"""The codes for denying a car. `parkingd-ctl` imports this module, so it must load quickly."""

from enum import StrEnum
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from parkingd.core.lot.groups import KeptSpaces


class Denial(StrEnum):
    """The reasons for which a `Decision` denies a car."""

    FULL = "full"
    NO_RIGHTS = "no_rights"
    """Reserved for a later version: the gate's owner has no right left to admit a car."""
    ALREADY_INSIDE = "already_inside"
    GATE_CLOSED = "gate_closed"
    PLATE_DENIED = "plate_denied"
    """The list of known plates denies this car."""
    PASSAGE_ENDED = "passage_ended"
    """The car of this passage has since left, or backed out."""
    UNKNOWN_PLATE = "unknown_plate"
    """Only known plates may come in, and this car has no entry that is in effect."""
    PERMIT_IN_USE = "permit_in_use"
    """Only known plates may come in, and another car of this car's permit is inside."""
    GROUP_FULL = "group_full"
    """Only known plates may come in, and this car's group has reached its limit."""
    DRAINING = "draining"
    INVALID_PLATE = "invalid_plate"
    UNKNOWN_GATE = "unknown_gate"
    NO_OWNER = "no_owner"
    NOT_READY = "not_ready"


DECISIONS: Final = ("admitted", "denied")
REASONS: Final = ("ok", *Denial)
"""The values of ``decision`` and ``reason`` in a `Decision`."""

UNDECIDED: Final = (Denial.NO_OWNER, Denial.NOT_READY)
"""The denials that mean that no owner decided in time. A retry may get a different answer."""

WARNING_UNKNOWN_MODE: Final = "unknown_admission_mode"
"""The owner of the gate does not know the admission mode of the lot, so it has decided nothing."""

WARNING_MISREAD_EXIT: Final = "misread_exit"
"""The car was recorded as inside, but was admitted because a similar plate had left."""


def kept_for_groups(kept: KeptSpaces) -> str:
    """The hint that says why a lot with free spaces is full for a car outside these groups. The
    text fits in a reply to another node for any number of groups."""
    what = "1 free space is" if kept.spaces == 1 else f"{kept.spaces} free spaces are"
    return f"{what} kept for {kept.first if kept.groups == 1 else f'{kept.groups} groups'}"


def kept_for(name: str, spaces: int) -> str:
    """The hint that says that free spaces are reserved for this unreachable member."""
    what = "1 space is" if spaces == 1 else f"{spaces} spaces are"
    return f"{what} kept for {name}, which is unreachable"
