"""Why a car was not let in, as codes. This module is quick to load: `parkingd-ctl` needs it too."""

from __future__ import annotations

from collections.abc import Sequence
from enum import StrEnum
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from parkingd.core.lot.groups import GroupRow


class Denial(StrEnum):
    """Reasons of a `Decision` that lets no car in."""

    FULL = "full"
    NO_RIGHTS = "no_rights"
    """Of a later version: the gate's owner has no right left to admit a car."""
    ALREADY_INSIDE = "already_inside"
    GATE_CLOSED = "gate_closed"
    PLATE_DENIED = "plate_denied"
    """The list of known plates says that this car may not come in."""
    DRAINING = "draining"
    INVALID_PLATE = "invalid_plate"
    UNKNOWN_GATE = "unknown_gate"
    NO_OWNER = "no_owner"
    NOT_READY = "not_ready"


UNDECIDED: Final = (Denial.NO_OWNER, Denial.NOT_READY)
"""No owner has decided in time: the same request may have another answer soon."""

WARNING_UNKNOWN_MODE: Final = "unknown_admission_mode"
"""The owner of the gate does not know the admission mode of the lot, so it has decided nothing."""

WARNING_MISREAD_EXIT: Final = "misread_exit"
"""The car was inside by the record, and was let in: it had left under a plate like its own."""


def kept_for_groups(groups: Sequence[GroupRow]) -> str:
    """Why a lot with free spaces is full for a car that is of none of these groups. However many
    they are, this fits in an answer to another node."""
    spaces = sum(row.left for row in groups)
    what = "1 free space is" if spaces == 1 else f"{spaces} free spaces are"
    return f"{what} kept for {groups[0].group if len(groups) == 1 else f'{len(groups)} groups'}"


def kept_for(name: str, spaces: int) -> str:
    """Why a lot with free spaces is full for this car."""
    what = "1 space is" if spaces == 1 else f"{spaces} spaces are"
    return f"{what} kept for {name}, which cannot be heard"
