"""One line in the daemon's terminal for each car, so that a person sees that it arrived.

Only a terminal gets these lines: a log that is kept has no plates, and here they are masked.
"""

from __future__ import annotations

import logging
import sys
import time
from collections.abc import Sequence
from typing import Final

from parkingd.core.plates.normalization import mask_plate
from parkingd.protocol.effects import Occurrence

CAR_EVENTS: Final = frozenset({"admitted", "entered", "denied", "exited", "unmatched_exit"})
NEWS_MS: Final = 60_000
"""A node that was away hears of many older events at once, and shows none of them."""

_log = logging.getLogger("parkingd")


def is_wanted(log_format: str | None) -> bool:
    """Whether a person reads this log on a terminal."""
    return log_format != "json" and sys.stderr.isatty()


def show_cars(occurrences: Sequence[Occurrence]) -> None:
    """Write a line for each car that came, left or was denied just now, at any node."""
    for each in occurrences:
        if each.type in CAR_EVENTS and each.at_ms > time.time() * 1_000 - NEWS_MS:
            plate = None if each.plate is None else mask_plate(each.plate)
            values = {"plate": plate, "gate": each.gate, "node": each.member, "reason": each.reason}
            _log.info(each.type, extra={"values": values})
