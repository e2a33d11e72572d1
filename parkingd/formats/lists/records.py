"""The common form of all file formats: sheets, which consist of lines of cells.

Most of a long file is passed on in blocks of some hundred rows, which are stored by column. What
concerns every cell of a column then needs no Python code for each row.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from itertools import repeat, zip_longest
from typing import Final, NamedTuple

from parkingd.errors import UsageError

BLOCK_ROWS: Final = 500
COLUMNS_MAX: Final = 1_000
ITEMS_SHOWN_MAX: Final = 10


class Line(NamedTuple):
    """One row of a table, or one JSON object."""

    number: int
    """The line, the spreadsheet row or the position in a JSON array, from 1."""
    cells: list[str]
    """They have no spaces around them, but may have line breaks."""
    is_ended: bool = True
    """False for the last line of a text file, if it has no line end."""
    marks: tuple[str, ...] = ()
    """What else applies to the row, such as ``struck-through`` or the text of a heading."""
    lacks: Collection[int] = ()
    """The indexes of the columns for which a JSON object has no key."""


class Block(NamedTuple):
    """Consecutive lines, by column."""

    numbers: Sequence[int]
    columns: Sequence[Sequence[str]]
    marks: Iterable[tuple[str, ...]] = repeat(())
    lacks: Iterable[Collection[int]] = repeat(())

    @classmethod
    def of(cls, lines: Iterable[Line]) -> Block:
        """The block of these lines. Short ones are filled with empty cells."""
        numbers, cells, _, marks, lacks = zip(*lines, strict=True)
        return cls(numbers, list(zip_longest(*cells, fillvalue="")), marks, lacks)

    def lines(self) -> Iterator[Line]:
        """Its lines."""
        cells = map(list, zip(*self.columns, strict=True))
        return map(Line, self.numbers, cells, repeat(True), self.marks, self.lacks)


class BadRow(NamedTuple):
    """An invalid row, and the reason."""

    line: int
    reason: str


class SkippedRow(NamedTuple):
    """A valid row that is not recorded, and the reason."""

    line: int
    reason: str


class Sheet(NamedTuple):
    """A text file, or one sheet of a spreadsheet."""

    lines: Callable[[], Iterator[Line | Block | BadRow]]
    """Reads it from its start. Without ``keys``, its first `BLOCK_ROWS` lines are in no block."""
    title: str = ""
    """What the file calls it."""
    keys: tuple[str, ...] | None = None
    """The names of the columns, if no line has them."""


def require_width(count: int) -> None:
    """Raises UsageError if a table with this many columns is too wide."""
    if count > COLUMNS_MAX:
        raise UsageError(f"the file has more than {COLUMNS_MAX:,} columns", "give only the list")


def shortened(items: Sequence[object], count: int | None = None) -> str:
    """The first of these items, and the number of the others. ``count``: the number of all."""
    more = (len(items) if count is None else count) - ITEMS_SHOWN_MAX
    return ", ".join(map(str, items[:ITEMS_SHOWN_MAX])) + (f" and {more} more" if more > 0 else "")
