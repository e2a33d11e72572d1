"""Tables as text: fields with commas, semicolons, tabs or bars between them.

A header names the columns, in any order; lines above it are a title. Without a header the columns
are plate, gate and perhaps a time. A field in quotes may go on over several lines.
"""

from __future__ import annotations

import csv
from collections import deque
from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Final

from parkingd.cli.lists.column_names import Columns
from parkingd.cli.lists.records import BadRow, Record
from parkingd.cli.lists.text_source import LINE_LENGTH_MAX, TextSource

TITLE_LINES_MAX: Final = 30
"""A header is looked for in so many first lines."""
QUOTED_LINES_MAX: Final = 50
"""A field in quotes that goes on for longer was never closed."""

SEPARATORS: Final = {",": "commas", ";": "semicolons", "\t": "tabs", "|": "bars"}
_SEPARATOR_LINE: Final = "sep="
"""With this Excel says in the first line what stands between the fields."""
_FENCE: Final = "```"
"""It stands around a table that was copied from a chat."""


def named_columns(text: str) -> int:
    """How many columns of a list of cars the first lines of this text name."""
    found = _header(enumerate(text.splitlines()[:TITLE_LINES_MAX], 1))
    return found[2].known if found is not None else 0


class SeparatedText:
    """A table with one separator."""

    def __init__(self, source: TextSource) -> None:
        self._source = source
        beginning = [(n, line) for n, line in islice(source.lines(), TITLE_LINES_MAX) if line]
        found = _header(beginning)
        if found is not None:
            self.header, self._separator, columns = found
            self._names: tuple[str, ...] | None = columns.names
        else:
            self.header, self._names = 0, None
            first = beginning[0][1] if beginning else ""
            said = first.removeprefix(_SEPARATOR_LINE) if first.startswith(_SEPARATOR_LINE) else ""
            if said in SEPARATORS:
                self.header, self._separator = 1, said
            else:
                texts = [line for _, line in beginning]
                self._separator = max(SEPARATORS, key=lambda each: _rows_with(each, texts))
        self.form = f"text with {SEPARATORS[self._separator]}"

    def __iter__(self) -> Iterator[Record | BadRow]:
        lines, separator, names = self._source.lines(), self._separator, self._names
        ahead: deque[tuple[int, str | None]] = deque()
        while True:
            line, text = ahead.popleft() if ahead else next(lines, (0, None))
            if line == 0:
                return
            if line <= self.header:
                continue
            if text is None:
                yield BadRow(line, f"longer than {LINE_LENGTH_MAX} characters")
                continue
            if '"' not in text:  # Nearly all lines.
                cells = list(map(str.strip, text.split(separator)))
                if any(cells) and not cells[0].startswith(_FENCE):
                    yield tuple.__new__(Record, (line, names, cells))
                continue
            quoted = self._quoted(text, ahead, lines)
            if quoted is None:
                yield BadRow(line, "broken quotes")
            elif any(quoted) and not quoted[0].startswith(_FENCE):
                yield Record(line, names, quoted)

    def _quoted(
        self,
        text: str,
        ahead: deque[tuple[int, str | None]],
        lines: Iterator[tuple[int, str | None]],
    ) -> list[str] | None:
        """The fields of a row that begins with this line and may go on over the following ones;
        None if its quotes are broken. ``ahead``: lines that were read and are not used yet."""
        cells = fields_of(text, self._separator)
        taken = 0
        while cells is None and taken < QUOTED_LINES_MAX:
            if taken == len(ahead):
                ahead.append(next(lines, (0, None)))
            more = ahead[taken][1]
            if more is None:
                break
            taken += 1
            text = f"{text}\n{more}"
            cells = fields_of(text, self._separator) if '"' in more else None
        for _ in range(taken if cells is not None else 0):
            ahead.popleft()
        return cells


def fields_of(text: str, separator: str) -> list[str] | None:
    """The fields without spaces around them; None for quotes that are not closed."""
    if '"' not in text:
        return list(map(str.strip, text.split(separator)))
    try:
        rows = csv.reader(
            text.splitlines(keepends=True), strict=True, delimiter=separator, skipinitialspace=True
        )
        return [" ".join(field.split()) for field in next(rows, [])]
    except csv.Error:
        return None


def _header(
    lines: Iterator[tuple[int, str]] | Sequence[tuple[int, str]],
) -> tuple[int, str, Columns] | None:
    """(line, separator, columns) of the line that names most columns."""
    best: tuple[int, str, Columns] | None = None
    for line, text in lines:
        for separator in SEPARATORS:
            columns = Columns.of(fields_of(text, separator) or [])
            if columns is not None and (best is None or columns.known > best[2].known):
                best = line, separator, columns
    return best


def _rows_with(separator: str, lines: Sequence[str]) -> int:
    """How many of these lines may be plate,gate with this separator."""
    return sum(is_plain_row(fields_of(line, separator) or []) for line in lines)


def is_plain_row(cells: Sequence[str]) -> bool:
    """Whether a row without a header may be plate,gate: no plate has another separator in it."""
    return len(cells) > 1 and all(cells[:2]) and not any(mark in cells[0] for mark in SEPARATORS)
