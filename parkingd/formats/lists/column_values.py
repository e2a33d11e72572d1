"""What the columns of a list contain: a summary of all rows, from which their meaning is chosen."""

import re
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Sequence
from functools import cached_property
from typing import Final

from parkingd.formats.lists.choices import DAY_FIRST
from parkingd.formats.lists.column_names import plain
from parkingd.formats.lists.moments import has_clock, is_clock, is_placeholder, wall_ms
from parkingd.formats.lists.plate_cells import NO_VALUES
from parkingd.formats.lists.records import Table

VALUES_MAX: Final = 200
"""The maximum number of distinct values that are kept for a column. The first ones are kept."""

_MARKERS: Final = frozenset(("", *NO_VALUES))
_DATE_WITH_ORDER: Final = re.compile(r"\n(?:[^\W\d]+\W+)?(\d\d?[-/] ?\d\d?[-/] ?\d{4})")


def is_empty(cell: str) -> bool:
    """Whether this cell is empty, or has a marker such as ``-``, ``NULL`` or ``N/A``."""
    return not cell[-1:].isdecimal() and (not cell or plain(cell) in _MARKERS or cell == r"\N")


class ColumnValues:
    """The values of one column."""

    def __init__(self) -> None:
        self.lines: dict[str, int] = {}
        """The first line of each value, up to `VALUES_MAX`."""
        self.is_complete = True
        self.has_blanks = False
        self.dates: set[str] = set()
        """All dates that may begin with the day or with the month."""

    def add(self, cells: Sequence[str], lines: Sequence[int]) -> None:
        """Add the cells of further rows."""
        self.has_blanks = self.has_blanks or "" in cells
        text = "\n" + "\n".join(cells)
        if "-" in text or "/" in text:
            self.dates.update(_DATE_WITH_ORDER.findall(text))
        if self.is_complete and not self.lines.keys() >= set(cells):
            for cell, line in zip(cells, lines, strict=True):
                self.lines.setdefault(cell, line)
                if len(self.lines) > VALUES_MAX:
                    self.is_complete = False
                    break

    @cached_property
    def filled(self) -> list[str]:
        """The different values that are not empty."""
        return [cell for cell in self.lines if not is_empty(cell)]

    def fraction(self, is_wanted: Callable[[str], object]) -> float:
        """The fraction of the filled values that pass this test; 0 if there are none."""
        return sum(map(bool, map(is_wanted, self.filled))) / max(1, len(self.filled))

    @cached_property
    def time_fraction(self) -> float:
        """The fraction of dates and times of day."""
        return self.fraction(lambda cell: is_clock(cell) or is_dated(cell))

    @cached_property
    def has_clocks(self) -> bool:
        """Whether most values have a time of day."""
        return self.fraction(is_clock) > 0.5 or self.fraction(is_moment) > 0.5


def is_dated(cell: str) -> bool:
    """Whether this cell has a date, or a placeholder for one."""
    at_ms = wall_ms(cell, DAY_FIRST)
    return isinstance(at_ms, int) or (is_placeholder(at_ms) and len(cell) > 2)


def is_moment(cell: str) -> bool:
    """Whether this cell has a date and a time of day, and cannot be another number."""
    return not cell.isdecimal() and is_dated(cell) and has_clock(cell)


class ListValues:
    """The values of all columns. Objects with different keys share the column of each key."""

    def __init__(self, tables: Iterable[Table]) -> None:
        self._columns: dict[tuple[str, int], ColumnValues] = defaultdict(ColumnValues)
        self.widths: dict[tuple[str, ...] | None, int] = {}
        """The number of columns for each set of names."""
        for names, lines, _, columns in tables:
            width = len(columns if names is None else names)
            self.widths[names] = max(width, self.widths.get(names, 0))
            for place, values in enumerate(self.of(names)):
                if place < len(columns):
                    values.add(columns[place], lines)
                elif values.lines:  # Earlier rows were longer.
                    values.add([""], lines[:1])

    def of(self, names: tuple[str, ...] | None) -> list[ColumnValues]:
        """The columns with these names. For a list without a header, the names are None."""
        counts: Counter[str] = Counter()
        found = []
        for name in names or [""] * self.widths.get(names, 0):
            found.append(self._columns[name, counts[name]])
            counts[name] += 1
        return found
