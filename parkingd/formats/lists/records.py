"""The common form of all file formats: sheets, which consist of lines of cells."""

from collections.abc import Callable, Collection, Iterator, Sequence
from typing import Final, NamedTuple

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

    lines: Callable[[], Iterator[Line | BadRow]]
    """Reads it from its start. An empty row has no cell with a value."""
    title: str = ""
    """What the file calls it."""
    keys: tuple[str, ...] | None = None
    """The names of the columns, if no line has them."""


def shortened(items: Sequence[object], count: int | None = None) -> str:
    """The first of these items, and the number of the others. ``count``: the number of all."""
    more = (len(items) if count is None else count) - ITEMS_SHOWN_MAX
    return ", ".join(map(str, items[:ITEMS_SHOWN_MAX])) + (f" and {more} more" if more > 0 else "")
