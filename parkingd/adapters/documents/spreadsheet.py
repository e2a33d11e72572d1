"""Guards CSV and TSV output against formula injection in spreadsheets.

A spreadsheet evaluates any cell that begins like a formula, including text from a user or a camera.
Such a cell is prefixed with an apostrophe. A cell with apostrophes before the formula gets one
more, so that two different texts never produce the same cell.
"""

from __future__ import annotations

import csv
import io
import re
from collections.abc import Iterable
from typing import Final

_FORMULA: Final = re.compile(r"(?:^|(?<=;))(?=[ '\"]*[=+\-@\t\r\uff1d\uff0b\uff0d\uff20])")
"""Where a formula may begin. In some locales spreadsheets also split a line at semicolons, strip
quotes, and accept the full-width operators of East Asia.
"""


def escape_formula(cell: str) -> str:
    """The cell, escaped so that no spreadsheet evaluates it."""
    return _FORMULA.sub("'", cell)


def csv_line(cells: Iterable[str]) -> str:
    """One line of CSV, without the line terminator."""
    line = io.StringIO()
    csv.writer(line, lineterminator="").writerow(map(escape_formula, cells))
    return line.getvalue()
