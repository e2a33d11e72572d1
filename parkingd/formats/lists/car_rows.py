"""Reads the rows of a list of cars, after its columns are chosen.

A word that is not understood may mean that the car has left, or was never let in. So it fails its
row, unless the row has an exit time.
"""

import time
from collections.abc import Callable, Sequence
from functools import lru_cache
from itertools import starmap
from operator import itemgetter
from typing import Any, Final

from parkingd.formats.lists.choices import CARS, IGNORE, Choices
from parkingd.formats.lists.import_rows import EntryRow, LeftRow
from parkingd.formats.lists.list_file import ListFile
from parkingd.formats.lists.marks import about_mark, word_for
from parkingd.formats.lists.moments import (
    MINUTE_MS,
    DateOrders,
    NaiveTimes,
    has_clock,
    is_clock,
    is_placeholder,
    joined,
    needs_order,
    next_clock_ms,
)
from parkingd.formats.lists.plate_cells import BadPlate, are_usual, read_plate
from parkingd.formats.lists.questions import (
    FileQuestions,
    Question,
    Unclear,
    about_dates,
    about_surplus,
    about_word,
)
from parkingd.formats.lists.records import BadRow, Block, SkippedRow
from parkingd.formats.lists.table import Column, Table
from parkingd.formats.lists.time_column import TimeColumn
from parkingd.formats.lists.words import WORDS, is_empty, is_group, limit_in, plain, words_of

IN: Final = "in"
OUT: Final = "out"
FUTURE_MS: Final = MINUTE_MS
"""A time that is further ahead of this machine's clock is in the future."""
DAY_MS: Final = 24 * 60 * MINUTE_MS

FUTURE: Final = "the time is in the future"
NO_TIME: Final = "no time, so the order of the rows and the time of the file are used"
NO_DIRECTION: Final = "no direction, so the row is an entry"
EXIT_AHEAD: Final = "the exit is in the future, so the car is inside"
EXIT_PLACEHOLDER: Final = "the exit time is a placeholder, so it is not read"
OVERNIGHT: Final = "the exit has no date and an earlier time of day, so it is on the next day"

_FIELDS: Final = tuple(it for it in CARS.fields if it != "direction")
_STAYING: Final = WORDS["staying"] | WORDS["in_force"] | WORDS["allow"] | WORDS["in"]
_REGION_LENGTH_MAX: Final = 7

type AnyRow = EntryRow | LeftRow | BadRow | SkippedRow
type _Said = tuple[str | None, tuple[Question, ...]]
"""The direction of a row, and the questions about its words."""


def direction_of(cell: str, choices: Choices) -> str | None:
    """`IN`, `OUT` or `IGNORE`; None if the cell is not a direction."""
    if chosen := choices.meaning(cell):
        return chosen
    word = "".join(it for it in words_of(cell) if it not in WORDS["neutral"])
    return next((it for it in (IN, OUT) if word in WORDS[it]), None)


def names_exit(cell: str) -> bool:
    """Whether a text such as the name of a gate mentions an exit."""
    return any(it in WORDS["out"] and it not in WORDS["maybe_out"] for it in words_of(cell))


class RowReader:
    """Reads the rows of one table."""

    def __init__(
        self,
        file: ListFile,
        table: Table,
        choices: Choices,
        dates: DateOrders,
        gate_of: Callable[[str], int | None],
        warn: Callable[[int, str], None],
        *,
        has_zone: bool,
    ) -> None:
        """``gate_of`` maps a cell, even an empty one, to its gate. ``warn`` receives the line and
        the description of every guess."""
        self._file, self._table, self._choices, self._dates = file, table, choices, dates
        self._gate_of, self._warn = gate_of, warn
        places = {it.field: it.place for it in table.columns}
        self._pick = itemgetter(*(places.get(it, -1) for it in _FIELDS))
        self._has_direction = "direction" in places
        words = (it for column in table.having("direction") for it in column.values)
        self._is_log = not table.having("exit-time") and any(
            direction_of(it, choices) for it in words
        )
        self._has_times = "time" in places or "date" in places
        self._has_stays = "exit-time" in places or "exit-date" in places
        self._worded = table.having("direction", "note", "device", "gate")
        self._said = lru_cache(1_024)(self._direction)
        self._titles = tuple(filter(limit_in, table.titles))
        utc = {it.field for it in table.columns if {"utc", "gmt"} & set(words_of(it.name))}
        local = NaiveTimes.LOCAL if has_zone else NaiveTimes.UNAMBIGUOUS
        came = NaiveTimes.UTC if utc & {"time", "date"} else local
        left = NaiveTimes.UTC if utc & {"exit-time", "exit-date"} else came
        self._came, self._left = TimeColumn(dates.order, came), TimeColumn(dates.order, left)
        self._future_ms = time.time() * 1_000 + FUTURE_MS

    def rows(self, block: Block, questions: FileQuestions) -> Sequence[AnyRow]:
        """The rows of this block. Their questions are added to ``questions``."""
        blank = [""] * len(block.numbers)
        columns = [*block.columns, blank]  # The last one serves each field that has no column.
        fields = self._pick(columns)
        worded = [columns[it.place] for it in self._worded]
        words = list(zip(block.marks, *worded, blank, strict=False))
        surplus = columns[len(self._table.columns) :]
        said = set(starmap(self._said, set(words)))
        if not any(map(any, surplus)) and (entries := self._entries(block.numbers, fields, said)):
            return entries
        rows: list[AnyRow] = []
        for number, cells, meant, more in zip(
            block.numbers,
            zip(*fields, strict=True),
            starmap(self._said, words),
            zip(*surplus, strict=True),
            strict=True,
        ):
            try:
                if any(more):
                    raise Unclear(*about_surplus(self._table, more))
                rows.append(self._read(number, cells, *meant))
            except ValueError as error:
                rows.append(questions.failed_row(self._table, number, cells[0], error))
        return rows

    def _entries(
        self, numbers: Sequence[int], fields: Sequence[Sequence[str]], said: set[_Said]
    ) -> list[EntryRow] | None:
        """What `_read` gives for a whole block, if each row is an entry without a warning."""
        plates, regions, ats, dates, clocks, *exits = fields
        is_entry = said <= ({(IN, ())} if self._is_log else {(IN, ()), (None, ())})
        if not (is_entry and are_usual(plates)) or any(map(any, (regions, *exits))):
            return None
        gates: list[Any] = list(map(self._gate_of, ats))
        times: list[Any] = [None] * len(numbers)
        if self._has_times:
            times = list(
                map(self._came.wall_ms, map(_time_text, dates, clocks) if any(dates) else clocks)
            )
            if (
                str in map(type, times)
                or is_placeholder(min(times))
                or max(times) > self._future_ms
            ):
                return None
        return list(map(EntryRow, numbers, plates, gates, times)) if all(gates) else None

    def _read(
        self,
        number: int,
        cells: Sequence[str],
        direction: str | None,
        questions: Sequence[Question],
    ) -> EntryRow | LeftRow | SkippedRow:
        """Raises ValueError. If an invalid row were sent, the daemon would refuse its batch."""
        cell, region, at, date, clock, exit_at, exit_date, exit_clock = cells
        left = _time_text(exit_date, exit_clock) if exit_date or exit_clock else ""
        if direction == IGNORE:
            return SkippedRow(number, "--word ignores it")
        came = _time_text(date, clock) if date else clock
        since_ms = self._entry_ms(came, has_left=bool(left) or direction == OUT) if came else None
        if isinstance(since_ms, str):
            raise self._time_error("time", came, since_ms, questions)
        left_ms = self._exit_ms(number, left, since_ms, direction == OUT) if left else None
        if questions and (left_ms is None or questions[0].kind == "mark"):
            raise Unclear(*questions)
        plate = self._plate(cell, region)
        gate = (exit_at and not at and self._gate_of(exit_at)) or self._gate_of(at)
        if not gate:
            self._file.require_certain(at)
            raise ValueError(_no_gate(at))
        if since_ms is not None and since_ms > self._future_ms:
            self._warn(number, FUTURE)
        if left_ms is not None:
            exit_gate = (exit_at and self._gate_of(exit_at)) or gate
            entry_gate = None if exit_gate == gate else gate
            return LeftRow(number, plate, exit_gate, since_ms, left_ms, entry_gate)
        if since_ms is None and self._has_times:
            self._warn(number, NO_TIME)
        if direction is None and self._is_log:
            self._warn(number, NO_DIRECTION)
        if direction == OUT:
            return LeftRow(number, plate, gate, None, since_ms)
        return EntryRow(number, plate, gate, since_ms)

    def _plate(self, cell: str, region: str) -> str:
        if not (cell.isascii() and region.isascii()):
            self._file.require_certain(cell + region)
        if len(region) > _REGION_LENGTH_MAX and region[0] not in "{[":
            (column,) = self._table.having("region")
            if not column.is_chosen and not is_empty(region):
                raise Unclear(about_word(column, region, (), "region"))
        if isinstance(plate := read_plate(cell, region), BadPlate):
            raise ValueError(plate.reason)
        return plate

    def _direction(self, marks: Sequence[str], *cells: str) -> _Said:
        """What the cells of the columns with words say, and the marks of their row."""
        said, questions = set(), []
        for text in (*marks, *self._titles):
            meaning = self._choices.meaning(word_for(text, self._table, self._choices))
            said.add(meaning)
            questions += [] if meaning else [about_mark(text, self._table, self._choices, CARS)]
        known: dict[str, tuple[Column, str]] = {}
        for column, cell in zip(self._worded, cells, strict=False):
            # A gate may be called Entrance, and its cars may leave.
            tells = column.field == "direction" or not (self._has_direction or self._has_stays)
            tells &= column.field != "note" and (column.field == "direction" or names_exit(cell))
            if chosen := (cell or tells) and self._choices.meaning(cell):
                said.add(chosen)
            elif tells and (meaning := direction_of(cell, self._choices)):
                known[meaning] = column, cell
            elif (tells and not _is_staying(column, cell)) or (
                column.field == "note" and (limit_in(cell) or names_exit(cell))
            ):
                questions.append(about_word(column, cell, CARS.meanings))
        if len(known) > 1:  # Two columns disagree.
            questions += [about_word(*it, CARS.meanings) for it in known.values()]
        said.update(known)
        direction = next((it for it in (IGNORE, OUT, IN) if it in said), None)
        return direction, tuple(questions)

    def _time_error(
        self, what: str, text: str, cause: str, questions: Sequence[Question] = ()
    ) -> ValueError:
        if self._dates.order is None and needs_order(text):
            questions = (*questions, about_dates(self._dates.example(text)))
        return Unclear(*questions) if questions else ValueError(f"the {what} {text!r} {cause}")

    def _entry_ms(self, came: str, *, has_left: bool) -> int | str | None:
        """The entry time in wall milliseconds, an error text, or None if the row has no time. A
        placeholder date is an error unless the car has left, because it may mean that the car never
        came."""
        since_ms = self._came.wall_ms(came)
        if is_placeholder(since_ms):
            return None if has_left else "is a placeholder at an end of the calendar"
        return None if isinstance(since_ms, str) and is_empty(came) else since_ms

    def _exit_ms(self, line: int, left: str, since_ms: int | None, is_exit: bool) -> int | None:
        """The exit time; None if it is a placeholder, or a planned exit in the future. Raises
        ValueError."""
        if since_ms is not None and is_clock(left):
            left_ms, is_next_day = next_clock_ms(left, since_ms, self._left.naive)
            if is_next_day:
                self._warn(line, OVERNIGHT)
        else:
            left_ms = self._left.wall_ms(left)
        if is_placeholder(left_ms):
            if since_ms is None and not is_exit:
                raise ValueError("no time is given")
            self._warn(line, EXIT_PLACEHOLDER)
            return None
        if isinstance(left_ms, str):
            raise self._time_error("exit time", left, left_ms)
        if since_ms is not None and left_ms < since_ms:
            if since_ms - left_ms >= (MINUTE_MS if has_clock(left) else DAY_MS):
                raise ValueError(f"the exit at {left!r} is before the entry")
            left_ms = since_ms  # The exit time is only less precise.
        if left_ms > self._future_ms:
            # If the entry is in the future too, then this machine's clock is behind.
            if since_ms is not None and since_ms <= self._future_ms and not is_exit:
                self._warn(line, EXIT_AHEAD)
                return None
            self._warn(line, FUTURE)
        return left_ms


def _is_staying(column: Column, cell: str) -> bool:
    """Whether a cell that is not a direction still says that its car is inside."""
    words = set(words_of(cell))
    if plain(cell) in WORDS["yes"]:  # Such as under the name Inside.
        return plain(column.name).removeprefix("is") in _STAYING
    is_usual = words <= _STAYING | WORDS["neutral"] and max(map(len, words), default=0) > 1
    return is_empty(cell) or is_usual or is_group(cell)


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
