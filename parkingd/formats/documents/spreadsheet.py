"""Guards CSV and TSV output against formula injection in spreadsheets.

A spreadsheet evaluates any cell that begins like a formula, including text from a user or a camera.
Such a cell is prefixed with an apostrophe. A cell with apostrophes before the formula gets one
more, so that two different texts never produce the same cell.
"""

import csv
import io
import re
from collections.abc import Iterable
from typing import Final

LIST_COLUMNS: Final = (
    "plate", "access", "group", "permit", "valid_from", "until", "days", "hours", "zone", "reason",
    "holder",
)  # fmt: skip
"""The header of an exported list of known plates. An import recognises an export by these names."""

_START: Final = r"(?:^|(?<=;))"
_FORMULA: Final = r"(?=[ '\"]*[=+\-@\t\r\uff1d\uff0b\uff0d\uff20])"
_UNESCAPED: Final = re.compile(_START + _FORMULA)
"""Where a formula may begin. In some locales spreadsheets also split a line at semicolons, strip
quotes, and accept the full-width operators of East Asia.
"""


def escape_formula(cell: str) -> str:
    """The cell, escaped so that no spreadsheet evaluates it."""
    return _UNESCAPED.sub("'", cell)


def unescape_formula(cell: str) -> str:
    """The inverse of `escape_formula`."""
    return re.sub(f"{_START}'{_FORMULA}", "", cell) if "'" in cell else cell


def csv_line(cells: Iterable[str], separator: str = ",") -> str:
    """One line of CSV, without the line terminator."""
    line = io.StringIO()
    csv.writer(line, delimiter=separator, lineterminator="").writerow(map(escape_formula, cells))
    return line.getvalue()
