"""Logs one line per car on the daemon's terminal, so that a user sees events arrive.

Only a terminal gets these lines, with the plates masked. A stored log never contains plates.
"""

import logging
import sys
import time
from collections.abc import Sequence
from typing import Final

from parkingd.core.plates.normalization import mask_plate
from parkingd.protocol.values.lines import Occurrence

CAR_EVENTS: Final = frozenset({"admitted", "entered", "denied", "exited", "unmatched_exit"})
RECENT_MS: Final = 60_000
"""Older events are not shown: a node that catches up receives many of them at once."""

_log = logging.getLogger("parkingd")


def is_terminal_log(log_format: str | None) -> bool:
    """Whether the log is text on a terminal."""
    return log_format != "json" and sys.stderr.isatty()


def show_cars(occurrences: Sequence[Occurrence]) -> None:
    """Log a line for each car that has just entered, left or been denied, at any node."""
    for each in occurrences:
        if each.type in CAR_EVENTS and each.at_ms > time.time() * 1_000 - RECENT_MS:
            plate = None if each.plate is None else mask_plate(each.plate)
            values = {"plate": plate, "gate": each.gate, "node": each.member, "reason": each.reason}
            _log.info(each.type, extra={"values": values})
