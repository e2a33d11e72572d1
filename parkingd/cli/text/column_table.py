"""The table of an imported list's columns, as a terminal shows it."""

import re
from typing import Final

from parkingd.formats.documents.printable import printable
from parkingd.formats.lists.choices import IGNORE, KNOWN_PLATES
from parkingd.protocol.api.list_table import ListTable, ListTableColumn, ListTableValue

_COLUMN_FLAG: Final = (
    "to change a meaning, add --column FIELD=COLUMN for each column of that field; the fields are"
    f" {', '.join(KNOWN_PLATES.fields)} and {IGNORE}"
)
_NEEDS_QUOTES: Final = re.compile(r"[,(]|\d$")
"""Matches in a value that could be mistaken for two values, an empty cell or a count."""


def table_lines(table: ListTable) -> list[str]:
    """A heading, a line for each column, and the sentence about ``--column``; all printable."""
    if not table.columns:
        return []
    rows = "1 row" if table.row_count == 1 else f"{table.row_count} rows"
    heading = f"the columns, with their values in the {rows} whose cars may come in:"
    if not table.row_count:
        heading = "the columns; no row lets a car in:"
    return [heading, *(f"  {printable(_line(it))}" for it in table.columns), _COLUMN_FLAG]


def _line(line: ListTableColumn) -> str:
    label = line.name
    if line.column != line.name:
        label = f"column {line.column}" + (f" ({line.name})" if line.name else "")
    meaning = "not used" if line.meaning == IGNORE else f"as {line.meaning}"
    values = ", ".join(map(_value, line.values))
    values += f" and {line.omitted} more" if line.omitted else ""
    return f"{label}, {meaning}" + (f": {values}" if values else "")


def _value(cell: ListTableValue) -> str:
    text = repr(cell.value) if _NEEDS_QUOTES.search(cell.value) else cell.value or "(empty)"
    return text if cell.count is None else f"{text} {cell.count}"
