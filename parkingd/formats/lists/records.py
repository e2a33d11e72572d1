"""The common form of all list formats: one record for each car, with named cells.

A list is read in blocks of some hundred rows, which are stored by column. Whatever concerns every
cell of a column then needs no Python code for each row.
"""

from abc import ABC, abstractmethod
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import chain, compress, islice, zip_longest
from operator import itemgetter
from typing import Final, NamedTuple

BLOCK_ROWS: Final = 500
ITEMS_SHOWN_MAX: Final = 10


class Record(NamedTuple):
    """One row of a table, or one JSON object."""

    line: int
    """The line, the spreadsheet row or the position in a JSON array, from 1."""
    names: tuple[str, ...] | None
    """The column names; None if the list has no header."""
    cells: Sequence[str]


class BadRow(NamedTuple):
    """An invalid row, and the reason."""

    line: int
    reason: str


class SkippedRow(NamedTuple):
    """A valid row that is not recorded, and the reason."""

    line: int
    reason: str


class Table(NamedTuple):
    """The rows of a block that have the same column names."""

    names: tuple[str, ...] | None
    lines: Sequence[int]
    widths: Sequence[int]
    """The number of cells in each row."""
    columns: Sequence[Sequence[str]]
    """The cells of each column. Short rows are filled with empty cells."""

    @classmethod
    def of(
        cls, names: tuple[str, ...] | None, lines: Sequence[int], rows: Sequence[Collection[str]]
    ) -> Table:
        """The table with these rows."""
        return cls(names, lines, list(map(len, rows)), list(zip_longest(*rows, fillvalue="")))

    def where(self, is_kept: Sequence[object]) -> Table:
        """The table without the rows for which ``is_kept`` is false."""
        widths = list(compress(self.widths, is_kept))
        columns = [list(compress(it, is_kept)) for it in self.columns[: max(widths, default=0)]]
        return Table(self.names, list(compress(self.lines, is_kept)), widths, columns)

    def records(self) -> list[Record]:
        """The rows."""
        names, lines, widths, columns = self
        rows = zip(
            lines, widths, zip_longest(*columns) if columns else [()] * len(lines), strict=True
        )
        return [Record(line, names, cells[:width]) for line, width, cells in rows]


type Block = Sequence[Table | BadRow]
"""Consecutive rows of a list, with one table for each set of column names."""


class Records(ABC):
    """An open list. It can be read more than once."""

    form: str
    """The name of the format, for display."""
    header = 0
    """The line of the header; 0 if there is none."""
    names: tuple[str, ...] | None = None
    """The cells of the header."""
    title = ""
    """What the file calls the list, such as the name of its sheet."""
    above: Mapping[int, Sequence[str]] = {}
    """The cells with a value in each row above the header, by line."""
    warnings: Sequence[str] = ()
    """Where the rows may differ from what a person sees."""

    @abstractmethod
    def blocks(self) -> Iterator[Block]:
        """All rows."""

    def __iter__(self) -> Iterator[Record | BadRow]:
        return chain.from_iterable(map(records_of, self.blocks()))


def block_of(records: Iterable[Record | BadRow]) -> Block:
    """The block with these rows."""
    failed = []
    tables: dict[tuple[str, ...] | None, list[Record]] = {}
    for record in records:
        if isinstance(record, BadRow):
            failed.append(record)
        else:
            tables.setdefault(record.names, []).append(record)
    return failed + [
        Table.of(names, [it.line for it in rows], [it.cells for it in rows])
        for names, rows in tables.items()
    ]


def records_of(block: Block) -> list[Record | BadRow]:
    """The rows of a block, in the order of their lines."""
    records: list[Record | BadRow] = []
    for part in block:
        records += part.records() if isinstance(part, Table) else [part]
    return sorted(records, key=itemgetter(0))


def in_blocks[ItemT](rows: Iterable[ItemT]) -> Iterator[list[ItemT]]:
    """These rows, `BLOCK_ROWS` at a time."""
    rows = iter(rows)
    while block := list(islice(rows, BLOCK_ROWS)):
        yield block


def shortened(items: Sequence[object]) -> str:
    """The first of these items, and the number of the others."""
    more = len(items) - ITEMS_SHOWN_MAX
    return ", ".join(map(str, items[:ITEMS_SHOWN_MAX])) + (f" and {more} more" if more > 0 else "")


def joined_lines(cell: str, line_break: str) -> str:
    """The cell with single spaces between its words, and ``line_break`` between its lines."""
    if cell.isprintable():
        return " ".join(cell.split())
    return line_break.join(" ".join(it.split()) for it in cell.splitlines() if it.strip())
