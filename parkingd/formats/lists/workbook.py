"""Spreadsheets as Excel and LibreOffice save them, read by python-calamine.

A child process with resource limits (`sheets.reader`) converts the file to a temporary one, from
which the rows are streamed.
"""

import json
import os
import re
import subprocess
import sys
import tempfile
import weakref
from collections.abc import Callable, Collection, Iterator, Sequence
from functools import partial
from itertools import compress, count, groupby, pairwise, zip_longest
from operator import itemgetter
from pathlib import Path
from typing import IO, Final

from parkingd.core.remarks import Coded
from parkingd.errors import UsageError
from parkingd.formats.lists.column_names import HARMLESS
from parkingd.formats.lists.header import HEADER_ROWS_MAX, HeaderFinder, has_car
from parkingd.formats.lists.records import Line, Sheet
from parkingd.formats.lists.sheets.rows import (
    HIDDEN,
    HIDDEN_SHEET,
    STRUCK,
    UNSEEN_FORMATS,
    SheetRow,
)
from parkingd.formats.lists.words import limit_in

MAGIC_BYTES: Final = (b"PK\x03\x04", b"\xd0\xcf\x11\xe0")
"""The first bytes of .xlsx and .ods files, and of .xls files."""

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
_FORMATS_UNSEEN: Final = Coded(
    "leading zeros, errors and hidden rows cannot be seen in this file; save it as .xlsx or CSV",
    "formats_unseen",
)


class Workbook:
    """The sheets that have a list. Hidden sheets count only if no visible one has a list."""

    def __init__(self, source: IO[bytes], finder: HeaderFinder) -> None:
        """Convert the file. Raises UsageError."""
        self._finder = finder
        self._file = tempfile.TemporaryFile()  # noqa: SIM115 - it lives as long as this object
        weakref.finalize(self, self._file.close)
        _convert(source, self._file)
        self.warnings: list[str] = []
        found: list[tuple[tuple[bool, bool], Sheet]] = []
        for name, rows in groupby(self._rows(), itemgetter(0)):
            first: list[SheetRow] = []
            filled: set[int] = set()
            for row in rows:
                filled.update(compress(count(), row.cells))
                first += [row] if len(first) < HEADER_ROWS_MAX else []
            has_list = any(finder.known_count(it.cells) or has_car(it.cells) for it in first)
            lines = partial(self._lines, name, filled, self._joined_header(first, filled))
            found.append(((has_list, HIDDEN_SHEET not in first[0].marks), Sheet(lines, name)))
            if UNSEEN_FORMATS in first[0].marks:
                self.warnings = [_FORMATS_UNSEEN]
        has_list, is_visible = max((rank for rank, _ in found), default=(False, False))
        best = [sheet for rank, sheet in found if rank == (has_list, is_visible)]
        self.sheets = best if has_list else best[:1]
        names = ", ".join(repr(it.title) for it in self.sheets)
        self.form = f"a spreadsheet, sheet {names}" + (f" of {len(found)}" if found[1:] else "")

    def _rows(self) -> Iterator[SheetRow]:
        self._file.seek(0)
        return map(SheetRow._make, map(json.loads, self._file))

    def _lines(
        self, name: str, filled: Collection[int], replaced: dict[int, list[str]]
    ) -> Iterator[Line]:
        """``filled``: the columns that have values. ``replaced``: other cells for some rows."""
        last = 0
        for row in (it for it in self._rows() if it.sheet == name):
            is_lone = sum(map(bool, row.cells)) == 1
            if row.number > last + 1 or (is_lone and row.spans):  # Both may set a heading apart.
                yield Line(last, [])
            cells = replaced.get(last := row.number, row.cells if is_lone else _spread(row, filled))
            width = max(compress(count(1), cells), default=0)
            marks = {HIDDEN if it == HIDDEN_SHEET else it for it in row.marks} & {HIDDEN, STRUCK}
            yield Line(row.number, cells[:width], marks=tuple(sorted(marks)))

    def _joined_header(self, rows: list[SheetRow], filled: Collection[int]) -> dict[int, list[str]]:
        """The cells that make one row of a header with merged cells, by the number of the row."""
        for upper, lower in pairwise(rows):
            if has_car(upper.cells):
                break
            own = set(compress(count(), lower.cells)) - set(lower.continued)
            parts = [own.intersection(range(left, right + 1)) for left, right in upper.spans]
            # Names of both rows' height stand beside wide names that have narrow ones below them.
            if lower.continued and sum(len(it) for it in parts if len(it) > 1) == len(own):
                pairs = _spread(upper, filled), _spread(lower, filled)
                return {upper.number: [], lower.number: joined_names(*pairs, self._finder.field_of)}
            if sum(map(bool, upper.cells)) == 1 and has_car(lower.cells):
                is_name = self._finder.known_count(upper.cells)
                return {upper.number: _spread(upper, filled)} if is_name else {}
        return {}


def joined_names(
    upper: Sequence[str], lower: Sequence[str], field_of: Callable[[str], object]
) -> list[str]:
    """One name for each column of a header of two rows: ``Plate`` over ``2`` is ``Plate 2``."""
    names = []
    for above, below in zip_longest(upper, lower, fillvalue=""):
        both = f"{above} {below}".strip()
        is_enough = field_of(below) not in (None, HARMLESS) and not (
            field_of(both) or limit_in(above)
        )
        names.append(below if is_enough or above == below else both)
    return names


def _spread(row: SheetRow, columns: Collection[int]) -> list[str]:
    """The cells of this row, with each merged value also in those of ``columns`` that it covers.
    Many reports merge columns only for their layout, and those have no value of their own."""
    cells = list(row.cells)
    for left, right in row.spans:
        for column in range(left + 1, right + 1):
            if column in columns:
                cells[column] = cells[left]
    return cells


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
