"""Spreadsheets as Excel and LibreOffice save them, read by python-calamine.

The first visible sheet that names its columns is read. A child process with resource limits
(`sheets.reader`) converts the file to a temporary one, from which the rows are streamed.
"""

import json
import os
import re
import subprocess
import sys
import tempfile
import weakref
from collections.abc import Iterator
from itertools import compress, count, groupby, islice, pairwise, takewhile
from operator import itemgetter
from pathlib import Path
from typing import IO, Final

from parkingd.core.remarks import Coded
from parkingd.errors import UsageError
from parkingd.formats.lists.choices import Choices, folded
from parkingd.formats.lists.column_names import Columns
from parkingd.formats.lists.header import HEADER_ROWS_MAX, Header, find_header, has_car
from parkingd.formats.lists.known_names import is_known_name
from parkingd.formats.lists.merged_columns import MergedColumns, joined_names, spread, subdivides
from parkingd.formats.lists.records import (
    Block,
    Record,
    Records,
    block_of,
    in_blocks,
    joined_lines,
    shortened,
)
from parkingd.formats.lists.sheets.rows import (
    HIDDEN,
    HIDDEN_SHEET,
    STRUCK,
    UNCALCULATED,
    UNSEEN_FORMATS,
    SheetRow,
)

_READER: Final = "parkingd.formats.lists.sheets.reader"
_IMPORT_ROOT: Final = Path(__file__).parents[3]
"""The child starts here, so that it imports this copy of the package, and no file of the user."""
_MEMORY_BYTES: Final = 140_000_000
_CPU_S: Final = 30
_FILE_BYTES: Final = 4_000_000
"""The child's limits hold for a file of up to this size, and grow in proportion above it. A real
table needs about 30 bytes of memory for each byte of its file."""
_OVER_LIMIT: Final = re.compile("MemoryError|PanicException|File too large")
"""The exceptions with which the child ends at a limit. At the others, a signal ends it."""
_REMEDY: Final = "copy only the table into a new file, or save it as CSV"
SHEET_WARNINGS: Final = {
    HIDDEN: "hidden rows are read like the others: {lines}; delete those that do not apply",
    STRUCK: "struck-through text is read like other text, in rows {lines}; delete what does not"
    " apply",
    UNCALCULATED: "the file lacks the results of formulas, in rows {lines}; recalculate and save"
    " it in a spreadsheet program",
    HIDDEN_SHEET: "the sheet that is read is hidden",
    UNSEEN_FORMATS: "leading zeros, errors and hidden rows cannot be seen in this file;"
    " save it as .xlsx or CSV",
}


class Workbook(Records):
    """The sheet with the list."""

    def __init__(self, source: IO[bytes], choices: Choices, line_break: str = " ") -> None:
        """Convert the file, and choose its sheet. Raises UsageError."""
        self._line_break = line_break
        self._choices = choices
        self._lines = tempfile.TemporaryFile()  # noqa: SIM115 - it lives as long as this object
        weakref.finalize(self, self._lines.close)
        _convert(source, self._lines)
        headers, ranks = {}, {}
        for name, rows in groupby(self._rows(), itemgetter(0)):
            first = list(islice(rows, HEADER_ROWS_MAX))
            headers[name] = find_header(
                ((it.number, self._tidied(it.cells)) for it in first), choices.column_names
            )
            ranks[name] = _rank(headers[name], first, choices)
        by_rank = sorted(ranks, key=ranks.__getitem__, reverse=True)
        self.sheets = [it for it in by_rank if ranks[it][1] >= min(1, ranks[by_rank[0]][1])]
        """The sheets that may hold a list. The first one is read."""
        self.title = next(iter(self.sheets), "")
        found = headers.get(self.title)
        self.header, self.names = (found.line, found.names) if found else (0, None)
        self.form = f"a spreadsheet, sheet {self.title!r}"
        if len(headers) > 1:
            self.form += f" of {len(headers)}"
        self._top = self.header
        """The first row of the header, which may have two."""
        self.warnings: list[str] = []
        self._survey()
        above = takewhile(lambda row: row.number < self._top, self._sheet_rows())
        self.above = {it.number: list(filter(None, self._tidied(it.cells))) for it in above}

    def blocks(self) -> Iterator[Block]:
        """The rows of the sheet below its header."""
        merged = MergedColumns(self.names or (), self._choices)
        records = (
            Record(row.number, self.names, self._tidied(merged.cells(row)))
            for row in self._sheet_rows()
            if row.number > self.header
        )
        return map(block_of, in_blocks(records))

    def _rows(self) -> Iterator[SheetRow]:
        self._lines.seek(0)
        return map(SheetRow._make, map(json.loads, self._lines))

    def _sheet_rows(self) -> Iterator[SheetRow]:
        return (row for row in self._rows() if row.sheet == self.title)

    def _tidied(self, cells: list[str]) -> list[str]:
        return [joined_lines(it, self._line_break) for it in cells]

    def _survey(self) -> None:
        """Collect the warnings, and complete the names of a header that has merged cells."""
        marked: dict[str, list[int]] = {}
        filled: set[int] = set()
        for row in self._sheet_rows():
            if row.number > self.header:
                filled.update(compress(count(), row.cells))
                for code in row.marks:
                    marked.setdefault(code, []).append(row.number)
        for code, numbers in marked.items():
            values = {"lines": shortened(numbers)} if "{lines}" in SHEET_WARNINGS[code] else {}
            self.warnings.append(Coded(SHEET_WARNINGS[code].format_map(values), code, **values))
        if self.names:
            self._complete_header(filled)

    def _complete_header(self, filled: set[int]) -> None:
        """``filled``: the columns that have values."""
        rows = list(islice(self._sheet_rows(), HEADER_ROWS_MAX + 1))
        names = next(spread(row, filled) for row in rows if row.number == self.header)
        for upper, lower in pairwise(rows):
            if self.header in (upper.number, lower.number) and subdivides(upper, lower):
                names = joined_names(spread(upper, filled), spread(lower, filled))
                self._top, self.header = upper.number, lower.number
                break
        self.names = tuple(self._tidied(names))


def _rank(header: Header | None, rows: list[SheetRow], choices: Choices) -> tuple[bool, int]:
    """How likely the sheet with this header and these first rows is to hold the list."""
    names = header.names if header else ()
    if Columns.of(names) or not choices.column_names.isdisjoint(map(folded, names)):
        rank = 3
    elif any(has_car(it.cells) for it in rows):
        rank = 2 if any(map(is_known_name, names)) else 1
    else:
        rank = 0
    return rank > 0 and HIDDEN_SHEET not in rows[0].marks, rank


def _convert(source: IO[bytes], lines: IO[bytes]) -> None:
    """Write the rows of all sheets to ``lines``. Raises UsageError."""
    scale = max(1, source.seek(0, os.SEEK_END) / _FILE_BYTES)
    memory_bytes, cpu_s = round(_MEMORY_BYTES * scale), round(_CPU_S * scale)
    source.seek(0)
    child = subprocess.run(
        [sys.executable, "-m", _READER, str(memory_bytes), str(cpu_s)],
        cwd=_IMPORT_ROOT,
        input=source.read(),
        stdout=lines,
        stderr=subprocess.PIPE,
        check=False,
    )
    cause = child.stderr.decode(errors="replace").strip().rpartition("\n")[2][:200]
    if child.returncode > 0 and not _OVER_LIMIT.search(cause):
        raise UsageError(f"cannot read the spreadsheet: {cause}", _REMEDY)
    if child.returncode:
        raise UsageError(
            f"cannot read the spreadsheet within {memory_bytes // 10**6} MB and {cpu_s} s: it has"
            " a stray cell far from the table (Ctrl+End finds it), or too much data",
            _REMEDY,
        )
