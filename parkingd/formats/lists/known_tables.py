"""Sorts the rows of a list of known plates into tables, each with its own column names.

Invariant: every row with a value is a record of a table, an invalid row, or a remark.
"""

import re
from collections.abc import Sequence
from itertools import islice
from typing import Final

from parkingd.core.remarks import Coded
from parkingd.errors import UsageError
from parkingd.formats.lists.access_words import denial_in
from parkingd.formats.lists.column_names import is_total
from parkingd.formats.lists.header import HEADER_ROWS_MAX, is_title, later_header
from parkingd.formats.lists.plate_cells import is_error, looks_like_plate, tidy
from parkingd.formats.lists.records import BadRow, Record, Records
from parkingd.protocol.values.limits import LISTED_MAX

ROWS_MAX: Final = 3 * LISTED_MAX
"""The maximum number of rows in a file. A full list has two entries for each plate, and a file may
also have rows to leave out."""

_DIGIT: Final = re.compile(r"\d")


class Tables:
    """The rows of one file."""

    def __init__(self, records: Records) -> None:
        """Raises UsageError if the file has too many rows."""
        self.by_names: dict[tuple[str, ...] | None, list[Record]] = {}
        """The records below each header. JSON objects may differ in their keys."""
        self.invalid: list[BadRow] = []
        self.remarks = {line: list(cells) for line, cells in records.above.items()}
        """The cells of the titles, comments, headings, totals and further headers, by line."""
        self.broken: dict[tuple[int, str], str] = {}
        """(line, tidy cell) -> the cell with its line breaks."""
        rows = []
        for count, record in enumerate(records):
            if count == ROWS_MAX:
                raise too_long(f"{ROWS_MAX:,} rows")
            if isinstance(record, BadRow):
                self.invalid.append(record)
            else:
                self.broken |= {(record.line, tidy(it)): it for it in record.cells if "\n" in it}
                rows.append(record._replace(cells=list(map(tidy, record.cells))))
        self._sort(rows, records.names)
        headerless = self.by_names.get(None, [])
        while len(headerless) > 1 and is_title(headerless[0].cells):
            if not any(_DIGIT.search("".join(it.cells)) for it in islice(headerless, 1, None)):
                break
            self._set_aside(headerless.pop(0))

    def _sort(self, rows: Sequence[Record], header: tuple[str, ...] | None) -> None:
        for at, row in enumerate(rows):
            below = (it.cells for it in rows[at + 1 : at + HEADER_ROWS_MAX])
            if _is_remark(header or row.names, row.cells):
                self._set_aside(row)
            elif header and (names := later_header(row.cells, header, below)):
                above = self.by_names.get(header, [])
                while len(above) > 1 and is_title(above[-1].cells):
                    self._set_aside(above.pop())
                header = names
                self._set_aside(row)
            else:
                row = row._replace(names=header) if header else row
                self.by_names.setdefault(row.names, []).append(row)

    def _set_aside(self, row: Record) -> None:
        self.remarks[row.line] = list(filter(None, row.cells))


def too_long(limit: str) -> UsageError:
    """The refusal of a file that has more than ``limit``."""
    reason = Coded(f"the file has more than {limit}", "list_too_long", count=LISTED_MAX)
    return UsageError(reason, f"the list holds {LISTED_MAX:,} plates; nothing was changed")


def _is_remark(names: tuple[str, ...] | None, cells: Sequence[str]) -> bool:
    """Whether a row is a comment, a heading, a total or a repeated header."""
    first, *others = list(filter(None, cells)) or [""]
    is_sum = is_total(first) and all(map(str.isdecimal, others)) and not looks_like_plate(first)
    is_heading = not others and denial_in(first) and not _DIGIT.search(first)
    is_comment = (
        first.startswith("#") and not is_error(first) and not any(map(looks_like_plate, others))
    )
    return bool(is_comment or is_heading or is_sum or (names and list(map(tidy, names)) == cells))
