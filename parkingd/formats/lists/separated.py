"""Delimited text: fields separated by commas, semicolons, tabs or bars.

A header names the columns, in any order; lines above it are a title. Without a header the columns
are plate, gate and perhaps a time. A field in quotes may go on over several lines.
"""

import csv
from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice, repeat
from typing import Final, cast

from parkingd.formats.lists.choices import Choices
from parkingd.formats.lists.column_names import header_rank
from parkingd.formats.lists.header import HEADER_ROWS_MAX, find_header
from parkingd.formats.lists.records import (
    BadRow,
    Block,
    Record,
    Records,
    Table,
    block_of,
    joined_lines,
)
from parkingd.formats.lists.text_source import LINE_LENGTH_MAX, TextSource

QUOTED_LINES_MAX: Final = 200
"""A quoted field with more lines than this counts as unterminated."""

SEPARATORS: Final = {",": "commas", ";": "semicolons", "\t": "tabs", "|": "bars"}
_SEPARATOR_LINE: Final = "sep="
"""The prefix of a first line in which Excel declares the separator."""
_FENCE: Final = "```"
"""The Markdown code fence around a table that was copied from a chat."""


def named_columns(text: str) -> int:
    """How many columns of a list of cars the first lines of this text name."""
    lines = text.splitlines()[:HEADER_ROWS_MAX]
    return max(_named_count(separator, lines) for separator in SEPARATORS)


class SeparatedText(Records):
    """A table with one separator."""

    def __init__(self, source: TextSource, choices: Choices, line_break: str = " ") -> None:
        self._source, self._line_break = source, line_break
        beginning = [(n, line) for n, line in islice(source.lines(), HEADER_ROWS_MAX) if line]
        declared = ""
        if beginning and beginning[0][1].startswith(_SEPARATOR_LINE):
            self.header, first = beginning.pop(0)
            declared = first.removeprefix(_SEPARATOR_LINE)
        beginning = [(n, line) for n, line in beginning if not line.startswith(_FENCE)]
        self._separator = _separator([line for _, line in beginning], declared)
        rows = list(_first_rows(beginning, self._separator))
        if (found := find_header(rows, choices.column_names)) is not None:
            self.header, self.names = found.line, found.names
            # The line of a row is its last one, so a header with line breaks is not above itself.
            last = max((n for n, _ in rows if n < found.line), default=0)
            above = (
                (n, fields_of(it, self._separator) or [it]) for n, it in beginning if n <= last
            )
            self.above = {n: list(filter(None, cells)) for n, cells in above if any(cells)}
        self.form = f"text with {SEPARATORS[self._separator]}"

    def blocks(self) -> Iterator[Block]:
        """The rows below the header."""
        blocks = self._source.blocks()
        ahead: deque[str | None] = deque()
        line = 1  # The first line that is not used yet.
        for block in blocks:
            above = min(len(block), max(0, self.header + 1 - line))
            line, block = line + above, block[above:]
            if (table := self._table(line, block)) is not None:
                line += len(block)
                yield [table] if table.lines else []
                continue
            ahead += block
            records = []
            while ahead:
                record, taken = self._next(line, ahead, blocks)
                line += taken
                records.append(record)
            yield block_of(filter(None, records))

    def _table(self, first: int, block: list[str | None]) -> Table | None:
        """The rows of these lines; None unless each line is one valid row, or empty."""
        if not block or block[0] is None:
            return None
        lines = cast("list[str]", block)
        text = "".join(lines)
        numbers = range(first, first + len(lines))
        if _FENCE in text:
            return None
        if '"' not in text:
            table = _split(self.names, numbers, lines, self._separator)
        elif (rows := _quoted_rows(lines, text, self._separator)) is not None:
            table = Table.of(self.names, numbers, rows)
        else:
            return None
        if text.split(maxsplit=1) != [text]:
            table = table._replace(columns=[list(map(str.strip, it)) for it in table.columns])
        columns = table.columns
        if columns and all(columns[0]):
            return table
        return table.where(list(map(any, zip(*columns, strict=True))))

    def _next(
        self, line: int, ahead: deque[str | None], blocks: Iterator[list[str | None]]
    ) -> tuple[Record | BadRow | None, int]:
        """Remove the next row from the lines ``ahead``. Returns its record, if it is not empty, and
        the number of its lines."""
        text = ahead.popleft()
        if text is None:
            return BadRow(line, f"longer than {LINE_LENGTH_MAX} characters"), 1
        cells, taken = fields_of(text, self._separator), 0
        while cells is None and taken < QUOTED_LINES_MAX:  # A field goes on in the next line.
            if taken == len(ahead):
                ahead += next(blocks, [])
            more = ahead[taken] if taken < len(ahead) else None
            if more is None:
                break
            taken += 1
            text = f"{text}\n{more}"
            cells = fields_of(text, self._separator, self._line_break) if '"' in more else None
        if cells is None:
            return BadRow(line, "broken quotes"), 1
        for _ in range(taken):
            ahead.popleft()
        is_row = any(cells) and not cells[0].startswith(_FENCE)
        return Record(line, self.names, cells) if is_row else None, 1 + taken


def fields_of(text: str, separator: str, line_break: str = " ") -> list[str] | None:
    """The fields without spaces around them; None for quotes that are not closed."""
    if '"' not in text:
        return list(map(str.strip, text.split(separator)))
    try:
        rows = csv.reader(
            text.splitlines(keepends=True), strict=True, delimiter=separator, skipinitialspace=True
        )
        return [joined_lines(field, line_break) for field in next(rows, [])]
    except csv.Error:
        return None


def _split(
    names: tuple[str, ...] | None, numbers: range, lines: Sequence[str], separator: str
) -> Table:
    """The table of lines without quotes. Lines of equal width are split all at once."""
    counts = set(map(str.count, lines, repeat(separator)))
    if len(counts) != 1:
        return Table.of(names, numbers, [line.split(separator) for line in lines])
    width, cells = counts.pop() + 1, separator.join(lines).split(separator)
    return Table(names, numbers, [width] * len(lines), [cells[at::width] for at in range(width)])


def _quoted_rows(lines: Sequence[str], text: str, separator: str) -> list[list[str]] | None:
    """The fields of each line, as `fields_of` returns them but for the spaces around them; None if
    the lines must be read one by one. ``text`` is their concatenation."""
    if "  " in text or not text.isprintable():
        return None
    try:
        rows = list(csv.reader(lines, strict=True, delimiter=separator, skipinitialspace=True))
    except csv.Error:
        return None
    return rows if len(rows) == len(lines) else None


def _first_rows(
    lines: Iterable[tuple[int, str]], separator: str
) -> Iterator[tuple[int, list[str]]]:
    """The rows of these lines, each with its last line. A line with broken quotes is left out."""
    ahead = deque(lines)
    while ahead:
        text = ""
        for count, (line, more) in enumerate(ahead, 1):
            text += f"{more}\n"
            if (cells := fields_of(text, separator)) is not None:
                yield line, cells
                ahead = deque(islice(ahead, count, None))
                break
        else:
            ahead.popleft()


def _separator(lines: Sequence[str], declared: str) -> str:
    """The separator that gives a header with known names, or else the most rows with columns."""

    def rank(separator: str) -> tuple[int, ...]:
        rows = [cells for _, cells in _first_rows(enumerate(lines), separator)]
        widths = [sum(map(bool, cells)) for cells in rows]
        has_columns = max(widths, default=0) > 1
        return (
            _named_count(separator, lines),
            separator == declared,
            sum(len(cells) > 1 for cells in rows) if has_columns else 0,
            _rows_with(separator, lines),
            sum(widths),
        )

    best = max(SEPARATORS, key=rank)
    header = find_header(_first_rows(enumerate(lines), best))
    # Below the lone name Plate, a semicolon stands between the plates of one cell.
    return "," if header and len(header.names) == header_rank(header.names) == 1 else best


def _named_count(separator: str, lines: Sequence[str]) -> int:
    """The most known names that this separator gives to a line that names the plates."""
    return max((header_rank(fields_of(line, separator) or []) for line in lines), default=0)


def _rows_with(separator: str, lines: Sequence[str]) -> int:
    """How many of these lines may be plate,gate with this separator."""
    return sum(1 for line in lines if _is_plain_row(fields_of(line, separator) or []))


def _is_plain_row(cells: Sequence[str]) -> bool:
    """Whether a row without a header may be plate,gate: no plate has another separator in it."""
    return len(cells) > 1 and all(cells[:2]) and not any(mark in cells[0] for mark in SEPARATORS)
