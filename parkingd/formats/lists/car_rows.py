"""Reads the rows of a list of cars, after its columns are chosen.

`RowReader.read` reads one row, and implements every rule. `RowReader.entries` is a fast path that
gives the same result for a whole table, in any format. It applies only if no row is an exit or
causes a warning or an error.
"""

import time
from collections.abc import Callable, Sequence
from functools import lru_cache, partial
from itertools import repeat
from operator import itemgetter
from typing import Final, cast

from parkingd.formats.lists.car_columns import CarColumns
from parkingd.formats.lists.choices import CARS, IGNORE, Choices
from parkingd.formats.lists.column_names import TOTALS, is_utc, plain
from parkingd.formats.lists.column_values import VALUES_MAX, is_empty
from parkingd.formats.lists.directions import IN, OUT, direction_of
from parkingd.formats.lists.import_rows import LeftRow, Row
from parkingd.formats.lists.moments import (
    MINUTE_MS,
    has_clock,
    is_clock,
    is_placeholder,
    joined,
    next_clock_ms,
)
from parkingd.formats.lists.plate_cells import BadPlate, is_usual, read_plate
from parkingd.formats.lists.records import BadRow, SkippedRow, Table
from parkingd.formats.lists.shapes import shapes_of
from parkingd.formats.lists.text_source import TextSource
from parkingd.formats.lists.time_column import TimeColumn

FUTURE_MS: Final = MINUTE_MS
"""A time that is further ahead of this machine's clock is in the future."""
DAY_MS: Final = 24 * 60 * MINUTE_MS

FUTURE: Final = "the time is in the future"
NO_TIME: Final = "no time, so the order of the rows and the time of the file are used"
NO_DIRECTION: Final = "no direction, so the row is an entry"
EXIT_AHEAD: Final = "the exit is in the future, so the car is inside"
EXIT_PLACEHOLDER: Final = "the exit time is a placeholder, so it is not read"
OVERNIGHT: Final = "the exit has no date and an earlier time of day, so it is on the next day"


class RowReader:
    """Reads the rows that have one set of columns."""

    def __init__(
        self,
        columns: CarColumns,
        choices: Choices,
        order: str | None,
        text: TextSource | None,
        gate_of: Callable[[str], int | None],
        warn: Callable[[int, str], None],
    ) -> None:
        """``order`` says whether the day or the month comes first. ``gate_of`` maps a cell, even an
        empty one, to its gate. ``warn`` receives the line and the description of every guess."""
        fields = columns.fields
        self.width = columns.width
        self._pick = itemgetter(*(fields[it].place if it in fields else -1 for it in CARS.fields))
        self._padding = [""] * (columns.width + 1)
        self._text, self._gate_of, self._warn = text, gate_of, warn
        self._direction_of = lru_cache(VALUES_MAX)(partial(direction_of, choices=choices))
        self._has_direction = "direction" in fields
        self._has_times = bool(fields.keys() & {"time", "date"})
        utc = {field for field, column in fields.items() if is_utc(column.label)}
        self._came = TimeColumn(order, bool(utc & {"time", "date"}))
        self._left = TimeColumn(order, bool(utc))
        self._future_ms = time.time() * 1_000 + FUTURE_MS

    def entries(self, table: Table) -> list[Row] | None:
        """The rows of this table; None if they must be read one by one."""
        blank = [""] * len(table.lines)
        cells, regions, ats, dates, clocks, *exits, words = self._pick(
            [*table.columns, *[blank] * (self.width + 1)]
        )
        if any(map(any, [*exits, *table.columns[self.width :]])):
            return None
        if self._has_direction and set(map(self._direction_of, words)) != {IN}:
            return None
        plates, gates = self._plates(cells, regions, ats), list(map(self._gate_of, ats))
        times = self._times(dates, clocks) if self._has_times else repeat(None)
        if plates is None or times is None or not all(gates):
            return None
        return list(map(Row, table.lines, plates, cast("list[int]", gates), times))

    def _plates(
        self, cells: Sequence[str], regions: Sequence[str], ats: Sequence[str]
    ) -> Sequence[str] | None:
        """The plates of a whole column. None if a cell has no valid plate, or may be the word for a
        total."""
        shapes = shapes_of(cells)
        if not any(regions) and "".join(ats).isascii() and all(map(is_usual, shapes)):
            plates = cells
        else:
            found = list(map(read_plate, cells, regions, ats, repeat(self._text)))
            if BadPlate in map(type, found):
                return None
            plates = cast("list[str]", found)
        have_digits = all("0" in shape for shape in shapes)
        return plates if have_digits or TOTALS.isdisjoint(map(plain, plates)) else None

    def _times(self, dates: Sequence[str], clocks: Sequence[str]) -> list[int] | None:
        """The entry times of a whole column, in wall milliseconds. None if a time is missing,
        invalid, a placeholder or in the future."""
        texts = map(_time_text, dates, clocks) if any(dates) else clocks
        found = list(map(self._came.wall_ms, texts))
        if str in map(type, found):
            return None
        times = cast("list[int]", found)
        return None if is_placeholder(min(times)) or max(times) > self._future_ms else times

    def read(self, line: int, cells: Sequence[str]) -> Row | LeftRow | BadRow | SkippedRow:
        """Parse and validate one row. If an invalid row were sent, the daemon would refuse its
        whole batch."""
        cell, region, at, date, clock, exit_at, exit_date, exit_clock, word = self._pick(
            [*cells, *self._padding]
        )
        direction = self._direction_of(word) if self._has_direction else None
        if direction == IGNORE:
            return SkippedRow(line, f"--word ignores {word[:40]!r}")
        if direction is None and word and not is_empty(word):
            return BadRow(line, f"{word!r} is neither an entry nor an exit")
        plate = read_plate(cell, region, at, self._text)
        if isinstance(plate, BadPlate):
            return BadRow(line, plate.reason)
        gate = (exit_at and not at and self._gate_of(exit_at)) or self._gate_of(at)
        if not gate:
            return BadRow(line, _no_gate(at))
        came = _time_text(date, clock) if date else clock
        left = _time_text(exit_date, exit_clock) if exit_date or exit_clock else ""
        since_ms = self._entry_ms(came, has_left=bool(left) or direction == OUT) if came else None
        if isinstance(since_ms, str):
            return BadRow(line, f"the time {came!r} {since_ms}")
        row = Row(line, plate, gate, since_ms)
        if since_ms is not None and since_ms > self._future_ms:
            self._warn(line, FUTURE)
        if left and (stay := self._stay(row, left, direction == OUT)) is not None:
            if isinstance(stay, LeftRow) and exit_at:
                exit_gate = self._gate_of(exit_at) or gate
                return stay._replace(gate=exit_gate, entry_gate=None if exit_gate == gate else gate)
            return stay
        if since_ms is None and self._has_times:
            self._warn(line, NO_TIME)
        if direction is None and self._has_direction:
            self._warn(line, NO_DIRECTION)
        return LeftRow(line, plate, gate, None, since_ms) if direction == OUT else row

    def _entry_ms(self, came: str, *, has_left: bool) -> int | str | None:
        """The entry time in wall milliseconds, an error text, or None if the row has no time. A
        placeholder date is an error unless the car has left, because it may mean that the car never
        came."""
        since_ms = self._came.wall_ms(came)
        if is_placeholder(since_ms):
            return None if has_left else "is a placeholder at an end of the calendar"
        return None if isinstance(since_ms, str) and is_empty(came) else since_ms

    def _stay(self, row: Row, left: str, is_exit: bool) -> LeftRow | BadRow | None:
        """The row with the exit time ``left`` added, or a `BadRow`. None if that time is ignored,
        because it is a placeholder or a planned exit in the future."""
        line, _, _, since_ms = row
        if since_ms is not None and is_clock(left):
            left_ms, is_next_day = next_clock_ms(left, since_ms, self._left.is_utc)
            if is_next_day:
                self._warn(line, OVERNIGHT)
        else:
            left_ms = self._left.wall_ms(left)
        if is_placeholder(left_ms):
            self._warn(line, EXIT_PLACEHOLDER)
            return None if since_ms is not None or is_exit else BadRow(line, "no time is given")
        if isinstance(left_ms, str):
            return BadRow(line, f"the exit time {left!r} {left_ms}")
        if since_ms is not None and left_ms < since_ms:
            if since_ms - left_ms >= (MINUTE_MS if has_clock(left) else DAY_MS):
                return BadRow(line, f"the exit at {left!r} is before the entry")
            left_ms = since_ms  # The exit time is only less precise.
        if left_ms > self._future_ms:
            # If the entry is in the future too, then this machine's clock is behind.
            if since_ms is not None and since_ms <= self._future_ms and not is_exit:
                self._warn(line, EXIT_AHEAD)
                return None
            self._warn(line, FUTURE)
        return LeftRow(*row, left_ms)


def _time_text(date: str, clock: str) -> str:
    clock = "" if is_empty(clock) else clock
    return joined(date, clock) if date and not is_empty(date) else clock


def _no_gate(text: str) -> str:
    if not text:
        return "the gate is missing"
    if text.startswith("#") or is_empty(text):
        return f"the gate is missing: {text}"
    if text[:1].isdecimal() or text[:1] in "+-":
        return f"{text} is not a gate number"
    return f"unknown gate {text!r}: name one with `parkingd-ctl set gate-name N {text!r}`"
