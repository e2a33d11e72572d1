"""Rows as parking systems write nearly all: a plate, the number of a gate, and a time of ISO 8601.

Many such rows are read at once, column by column. `car_list` makes the same of each row alone, but
takes longer.
"""

from __future__ import annotations

from collections.abc import Sequence
from datetime import UTC, datetime
from operator import itemgetter
from typing import Final, NamedTuple

from parkingd.adapters.documents.document_values import WALL_MS_MAX
from parkingd.cli.lists.column_names import Columns
from parkingd.cli.lists.plate_cells import are_usual
from parkingd.cli.lists.records import BadRow, Record

_GATE_DIGITS_MAX: Final = 9


class UsualRows(NamedTuple):
    """Cars that came in, as columns."""

    lines: Sequence[int]
    plates: Sequence[str]
    gates: Sequence[int]
    times_ms: Sequence[int]


class UsualCells(NamedTuple):
    """The columns of rows with a number for a gate, and a time that begins with its year. Such rows
    say nothing that could help to read the others."""

    lines: Sequence[int]
    plates: Sequence[str]
    gates: Sequence[str]
    times: Sequence[str]
    is_utc: bool

    @classmethod
    def of(cls, records: Sequence[Record | BadRow], columns: Columns) -> UsualCells | None:
        """None if any record is different, or if the list has further columns with a meaning.
        ``columns``: those of the first record."""
        header, plate, gate, time, *others, is_utc = columns
        if gate is None or time is None or others.count(None) < len(others):
            return None
        if set(map(type, records)) != {Record}:
            return None
        lines, names, rows = zip(*records, strict=True)
        if names.count(names[0]) < len(names) or set(map(len, rows)) != {len(header)}:
            return None
        plates, gates, times = (list(map(itemgetter(it), rows)) for it in (plate, gate, time))
        if not all(map(str.isdecimal, gates)) or max(map(len, gates)) > _GATE_DIGITS_MAX:
            return None
        if {text[4:5] for text in times} != {"-"}:
            return None
        return cls(lines, plates, gates, times, is_utc)

    def rows(self) -> UsualRows | None:
        """What the cells say. None: a cell needs a closer look."""
        lines, plates, gates, times, is_utc = self
        if not are_usual(plates):
            return None
        try:
            moments = list(map(datetime.fromisoformat, times))
            if is_utc:
                moments = [it if it.tzinfo else it.replace(tzinfo=UTC) for it in moments]
            times_ms = [round(seconds * 1_000) for seconds in map(datetime.timestamp, moments)]
        except (ValueError, OverflowError):
            return None
        numbers = list(map(int, gates))
        if not all(numbers) or min(times_ms) < 0 or max(times_ms) > WALL_MS_MAX:
            return None
        return UsualRows(lines, plates, numbers, times_ms)
