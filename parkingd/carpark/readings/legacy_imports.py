"""Recognises imported rows whose cars came and left under version 0.1.0.

That version derived the id of a row from the hash of the file and the line number, and dropped a
tombstone as soon as every member had it. So neither the row's id nor a tombstone shows that
the row is known. Only the stored effects of requests show that, and they are kept for one day.
"""

from __future__ import annotations

from typing import Final

from parkingd.carpark.readings.car_events.row_ids import has_own_time
from parkingd.core.cars.stays import Stays
from parkingd.core.events.records import VERB_EXIT, VERB_IMPORT
from parkingd.core.plates.normalization import normalise_plate, without_region
from parkingd.core.time.hybrid import physical_ms
from parkingd.protocol.api.list_arguments import ImportRow

LINE_BYTES: Final = 4
"""An id of version 0.1.0 ends with the line number."""


class LegacyImports:
    """An index of the request effects, built in one pass."""

    def __init__(self, stays: Stays) -> None:
        self._left_ms: dict[str, int] = {}
        """Plate -> the time of its last exit, if no tombstone is left of it."""
        self._imported_ms: dict[tuple[int, str, int], int] = {}
        """(line, plate, gate) -> the time of the import."""
        for request, effect in stays.requests.items():
            # This version's ids are random, so few pass for a line number below 16 million.
            if effect.verb == VERB_IMPORT and not request[-LINE_BYTES]:
                row = _line_of(request), without_region(effect.plate), effect.gate
                self._imported_ms[row] = physical_ms(effect.time)
            elif effect.verb == VERB_EXIT and not stays.tombstones_of(effect.plate):
                plate = without_region(effect.plate)
                self._left_ms[plate] = max(physical_ms(effect.time), self._left_ms.get(plate, 0))

    def is_known(self, row: ImportRow) -> bool:
        """Whether this row is an entry that was imported before, or whose car has left since."""
        line, text, gate, since_ms, request, left_ms, _ = row
        if not (self._left_ms or self._imported_ms) or since_ms is None or left_ms is not None:
            return False
        plate = normalise_plate(text) or text
        if since_ms <= self._left_ms.get(plate, -1):
            return True
        imported_ms = self._imported_ms.get((line, plate, gate))
        if imported_ms is None or _line_of(request) == line:
            return False  # The ids of a parkingd-ctl of version 0.1.0 need no translation.
        return since_ms <= imported_ms or not has_own_time(row)


def _line_of(request: bytes) -> int:
    return int.from_bytes(request[-LINE_BYTES:])
