"""Which drivers a lane loses when some of its readers fail.

A *reader* is a camera, a tag reader or a loop. Readers stand in for each other only if they admit
the same drivers. A camera cannot replace a tag reader, nor can a tag reader replace a camera. A
loop replaces both where it opens for every car, and admits nobody elsewhere.
"""

from collections.abc import Set
from typing import Final, NamedTuple

from parkingd.core.lot.devices import LOOP, PLATE_READER, TAG_READER

ALL, UNTAGGED, TAGGED = "all", "untagged", "tagged"
"""The drivers who do not get through."""

_READERS: Final = (PLATE_READER, TAG_READER, LOOP)


class Loss(NamedTuple):
    """The drivers who do not get through, and the kind of reader whose failure is the cause."""

    drivers: str
    reader: str


def loss_of(fitted: Set[str], working: Set[str], *, does_loop_open: bool) -> Loss | None:
    """The loss of one direction of a lane; None if all drivers get through. ``fitted`` has the
    kinds of its readers, and ``working`` those of which at least one works."""
    if not does_loop_open and fitted != {LOOP}:
        fitted, working = fitted - {LOOP}, working - {LOOP}
    failed = [it for it in _READERS if it in fitted - working]
    if not failed or LOOP in working:
        return None
    if PLATE_READER in working:  # A camera also sees every car that a loop would see.
        return Loss(TAGGED, TAG_READER) if TAG_READER in failed else None
    return Loss(UNTAGGED if working else ALL, failed[0])
