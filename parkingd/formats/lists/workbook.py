"""Spreadsheets as Excel and LibreOffice save them, read by python-calamine.

The first sheet that names its columns is read. A child process with resource limits
(`sheet_reader`) converts the file to a temporary one, from which the rows are streamed.
"""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
import tempfile
import weakref
from collections.abc import Iterator
from itertools import groupby, islice, takewhile
from operator import itemgetter
from pathlib import Path
from typing import IO, Final

from parkingd.errors import UsageError
from parkingd.formats.lists.choices import Choices, folded
from parkingd.formats.lists.header import Header, find_header
from parkingd.formats.lists.records import Block, Record, Records, block_of, in_blocks, joined_lines
from parkingd.formats.lists.separated import TITLE_LINES_MAX

_READER: Final = Path(__file__).with_name("sheet_reader.py")
_MEMORY_BYTES: Final = 140_000_000
_CPU_S: Final = 8
_FILE_BYTES: Final = 4_000_000
"""The child's limits hold for a file of up to this size, and grow in proportion above it. A real
table needs about 25 bytes of memory for each byte of its file."""
_OVER_LIMIT: Final = re.compile("MemoryError|PanicException|File too large")
"""The exceptions with which the child ends at a limit. At the others, a signal ends it."""
_REMEDY: Final = "copy only the table into a new file, or save it as CSV"

_Row = tuple[str, int, list[str]]
"""The sheet, the number of the row, and its cells."""


class Workbook(Records):
    """The sheet with the list."""

    def __init__(self, source: IO[bytes], choices: Choices, line_break: str = " ") -> None:
        """Convert the file, and choose its sheet. Raises UsageError."""
        self._line_break = line_break
        self._lines = tempfile.TemporaryFile()  # noqa: SIM115 - it lives as long as this object
        weakref.finalize(self, self._lines.close)
        _convert(source, self._lines)
        headers = {
            name: find_header(row[1:] for row in islice(rows, TITLE_LINES_MAX))
            for name, rows in groupby(self._rows(), itemgetter(0))
        }
        ranks = {name: _rank(header, choices) for name, header in headers.items()}
        best_rank = max(ranks.values(), default=0)
        self.sheets = [name for name, rank in ranks.items() if rank == best_rank]
        """The sheets that may hold a list. The first one is read."""
        self._sheet = next(iter(self.sheets), "")
        found = headers.get(self._sheet)
        self.header, self.names = (found.line, found.names) if found else (0, None)
        self.form = f"a spreadsheet, sheet {self._sheet!r}"
        if len(headers) > 1:
            self.form += f" of {len(headers)}"

    def titles(self) -> list[str]:
        """The name of the sheet, and the rows above its header."""
        rows = (row for row in self._rows() if row[0] == self._sheet)
        above = takewhile(lambda row: row[1] < self.header, rows)
        return [self._sheet, *(" ".join(cells) for _, _, cells in above)]

    def _rows(self) -> Iterator[_Row]:
        self._lines.seek(0)
        for sheet, number, cells in map(json.loads, self._lines):
            yield sheet, number, [joined_lines(it, self._line_break) for it in cells]

    def blocks(self) -> Iterator[Block]:
        """The rows of the sheet below its header."""
        records = (
            Record(number, self.names, cells)
            for sheet, number, cells in self._rows()
            if sheet == self._sheet and number > self.header
        )
        return map(block_of, in_blocks(records))


def _rank(header: Header | None, choices: Choices) -> int:
    """How likely a sheet with this header is to hold the list."""
    if header is None:
        return 0
    names_plates, has_cars, has_known_name = header.rank
    chosen = {folded(column) for _, column in choices.columns if not column.isdecimal()}
    if names_plates or not chosen.isdisjoint(map(folded, header.names)):
        return 3
    return has_cars + (has_cars and has_known_name)


def _convert(source: IO[bytes], lines: IO[bytes]) -> None:
    """Write the rows of all sheets to ``lines``. Raises UsageError."""
    scale = max(1, source.seek(0, os.SEEK_END) / _FILE_BYTES)
    memory_bytes, cpu_s = round(_MEMORY_BYTES * scale), round(_CPU_S * scale)
    source.seek(0)
    child = subprocess.run(
        [sys.executable, "-P", _READER, str(memory_bytes), str(cpu_s)],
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
