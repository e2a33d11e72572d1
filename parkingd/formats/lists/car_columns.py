"""Chooses the columns of a list of cars by their names and their values.

The user's choices come first. A column that may say that a car has left is either understood, or
the whole list is refused with the flag that settles it.
"""

import time
from collections.abc import Callable, Iterable, Sequence
from typing import Final, NamedTuple

from parkingd.errors import UsageError
from parkingd.formats.lists.choices import (
    DAY_FIRST,
    IGNORE,
    Choices,
    column_flag,
    references,
    unclear_column,
)
from parkingd.formats.lists.column_names import Name, name_of, names_of, words_of
from parkingd.formats.lists.column_values import ColumnValues, is_moment
from parkingd.formats.lists.directions import Column, DirectionFinder
from parkingd.formats.lists.moments import MINUTE_MS, is_placeholder, wall_ms
from parkingd.formats.lists.plate_cells import looks_like_plate

_GATE_NAMES: Final = (Name.GATE, Name.DEVICE, Name.GATE_OR_TIME)
_EXIT_NAMES: Final = (Name.EXIT_TIME, Name.EXIT_GATE, Name.EXIT_OTHER)
_POSITIONS: Final = (Name.PLATE, Name.GATE, Name.TIME)
"""The columns of a list without a header."""
_OTHER_TIMES: Final = names_of(
    "created updated modified received uploaded exported imported synced processed expires expiry",
    "expiration valid registered issued birth paid payment",
)
"""Words in the name of a time that is neither an entry nor an exit."""


class CarColumns(NamedTuple):
    """The columns of the rows that have one set of names."""

    fields: dict[str, Column]
    """The column of each field. The fields have the names that ``--column`` takes."""
    unused: tuple[str, ...]
    width: int


class ColumnChooser:
    """Chooses the columns of the rows that have one set of names."""

    def __init__(
        self, names: Sequence[str] | None, values: Sequence[ColumnValues], choices: Choices
    ) -> None:
        """``names`` is None for a list without a header."""
        self._choices = choices
        labels = names or [""] * len(values)
        chosen = choices.fields(labels)
        suggested = list(map(name_of, labels))
        if names is None and "plate" not in chosen.values():
            suggested[: len(_POSITIONS)] = _POSITIONS
        self._free = [
            Column(place, label, name, column)
            for place, (label, name, column) in enumerate(
                zip(references(labels), suggested, values, strict=False)
            )
        ]
        self._width = len(labels)
        self._is_positional = names is None and not chosen
        self._labels = labels
        self._fields = {chosen[it.place]: it for it in self._free if it.place in chosen}
        self._fields.pop(IGNORE, None)
        self._free = [column for column in self._free if column.place not in chosen]
        if self._is_positional:  # Any further cell makes its row invalid.
            self._width, self._free = len(_POSITIONS), self._free[: len(_POSITIONS)]

    def choose(
        self,
        is_gate: Callable[[str], object],
        has_default_gate: bool,
        cells: Callable[[int], Iterable[str]],
    ) -> CarColumns | None:
        """Choose the column of each field; None if no column has the plates. ``cells`` returns all
        cells of the column with a given index. Raises UsageError."""
        plates = self._named(Name.PLATE) or self._named(Name.PLATE_VARIANT)
        self._take(
            "plate", sorted(plates, key=lambda it: it.values.fraction(looks_like_plate) < 0.5)
        )
        if "plate" not in self._fields:
            return None
        self._take("region", self._named(Name.REGION))
        self._take_entry_times()
        self._take_times("exit-", self._exit_times())
        gates = self._named(*_GATE_NAMES)
        self._take_direction(cells)
        self._take_gate(gates, is_gate, has_default_gate)
        exit_gates = self._named(Name.EXIT_GATE, Name.EXIT_TIME)
        if self._knows_exits():
            self._take("exit-gate", [it for it in exit_gates if it.values.fraction(is_gate) == 1])
        self._refuse_unread_exits()
        unused = tuple(it.label for it in self._free if self._labels[it.place] or it.values.filled)
        return CarColumns(self._fields, unused, self._width)

    def _named(self, *names: Name | None) -> list[Column]:
        return [column for name in names for column in self._free if column.name is name]

    def _take(self, field: str, columns: Sequence[Column]) -> None:
        """Read the first of these columns as this field, unless the field has a column."""
        if columns and field not in self._fields:
            self._fields[field] = columns[0]
            self._free = [column for column in self._free if column is not columns[0]]

    def _take_times(self, prefix: str, columns: Sequence[Column]) -> None:
        """Take one column with times, and one with only dates."""
        dated = [it for it in columns if it.values.time_fraction and not it.values.has_clocks]
        dates = [it for it in columns if it.name is Name.DATE or it in dated]
        times = [it for it in columns if it not in dates]
        if not times:  # A column such as `date` may have both.
            times, dates = dates[:1], dates[1:]
            if f"{prefix}time" in self._fields or (times and times[0].name is Name.DATE):
                times, dates = [], times + dates
        self._take(f"{prefix}time", sorted(times, key=lambda it: not it.values.time_fraction))
        self._take(f"{prefix}date", dates)

    def _take_entry_times(self) -> None:
        either = [it for it in self._named(Name.GATE_OR_TIME) if it.values.time_fraction]
        self._take_times(
            "", [*self._named(Name.ENTRY_TIME), *either, *self._named(Name.TIME, Name.DATE)]
        )
        unnamed = self._unnamed_times()
        if len(unnamed) == 1 and not self._fields.keys() & {"time", "date"}:
            self._take("time", [it for it in unnamed if it.values.fraction(_is_past) == 1])

    def _exit_times(self) -> list[Column]:
        columns = self._named(Name.EXIT_TIME)
        return [
            it for it in columns if it.values.time_fraction or not it.values.fraction(_is_value)
        ]

    def _unnamed_times(self) -> list[Column]:
        """The columns with dates and times of day whose names do not say what they are."""
        return [
            column
            for column in self._named(None)
            if column.values.fraction(is_moment) > 0.5
            and _OTHER_TIMES.keys().isdisjoint(words_of(column.label))
        ]

    def _take_direction(self, cells: Callable[[int], Iterable[str]]) -> None:
        finder = DirectionFinder(self._choices, cells, self._fields["plate"].place)
        if "direction" in self._fields:
            finder.require_words(self._fields["direction"], is_chosen=True)
            return
        columns = self._named(Name.DIRECTION, Name.EVENT, Name.STATE, *_GATE_NAMES, None)
        if "gate" in self._fields:
            columns.append(self._fields["gate"]._replace(name=Name.GATE))
        found = finder.find(
            [it for it in columns if it.values.time_fraction < 0.5], self._knows_exits()
        )
        self._take("direction", [found] if found else [])

    def _take_gate(
        self, columns: Sequence[Column], is_gate: Callable[[str], object], has_default: bool
    ) -> None:
        """Choose the gate column, preferably one that contains a known gate. With ``--gate``, any
        other column is used only if its name means a gate."""
        direction = self._fields.get("direction")
        known = [column for column in columns if column.values.fraction(is_gate)]
        named = [it for it in columns if it.name is Name.GATE and it is not direction]
        self._take("gate", known or (named if has_default else columns))

    def _knows_exits(self) -> bool:
        """Whether the columns that are read tell which cars have left."""
        times = (self._fields.get(field) for field in ("exit-time", "exit-date"))
        return "direction" in self._fields or any(
            it and it.values.fraction(_is_value) for it in times
        )

    def _refuse_unread_exits(self) -> None:
        """Raises UsageError if an unused column may say that a car has left."""
        has_exit_time = bool(self._fields.keys() & {"exit-time", "exit-date"})
        if self._knows_exits() and has_exit_time:
            return
        for column in self._named(*_EXIT_NAMES):
            if column.values.time_fraction > 0.5:
                raise unclear_column(column.label, "may have the times of exits", "exit-time")
            if column.values.fraction(_is_value) and not self._knows_exits():
                why = f"may say that cars have left, as with {column.values.filled[0][:40]!r}"
                raise unclear_column(column.label, why, "exit-time", "direction")
        if self._knows_exits() or has_exit_time:
            return
        for column in self._named(Name.DURATION):
            if column.values.fraction(_is_value):
                raise UsageError(
                    f"the column {column.label!r} suggests that cars have left, but no column has"
                    " the exits",
                    f"if all cars are inside, add {column_flag(IGNORE, column.label)}",
                )
        entry = self._fields.get("time") or self._fields.get("date")
        for column in self._unnamed_times():
            if entry is None:
                raise unclear_column(column.label, "has times", "time", "exit-time")
            values = column.values
            is_sparse = values.has_blanks or len(values.filled) < len(values.lines)
            is_later = _median_ms(values) > _median_ms(entry.values) + MINUTE_MS
            if is_sparse or is_later or values.fraction(_is_value) < 1:
                raise unclear_column(column.label, "may have the times of exits", "exit-time")


def _is_value(cell: str) -> bool:
    return not is_placeholder(wall_ms(cell, DAY_FIRST))


def _median_ms(values: ColumnValues) -> int:
    times = sorted(ms for cell in values.filled if isinstance(ms := wall_ms(cell, DAY_FIRST), int))
    return times[len(times) // 2] if times else 0


def _is_past(cell: str) -> bool:
    at_ms = wall_ms(cell, DAY_FIRST)
    return isinstance(at_ms, int) and at_ms <= time.time() * 1_000
