"""What cells that are merged across columns mean. That depends on the header.

Many reports merge columns only for their layout, so a value is repeated only where its absence
would lose something: a name over several columns of values, or a limit of a ticket.
"""

from collections.abc import Collection, Sequence
from itertools import zip_longest
from typing import Final

from parkingd.formats.lists.access_words import codes_of, denial_in
from parkingd.formats.lists.choices import Choices
from parkingd.formats.lists.column_names import name_of
from parkingd.formats.lists.known_cells import is_whole_plate, looks_like_tag
from parkingd.formats.lists.known_names import field_of, names_tags, split_name, suggested_field
from parkingd.formats.lists.sheets.rows import SheetRow

_LIMITS: Final = ("access", "blocked", "from", "until", "days", "hours")


def subdivides(upper: SheetRow, lower: SheetRow) -> bool:
    """Whether two rows are one header: names of both rows' height, beside wide names that have
    narrow ones below them."""
    own = {column for column, cell in enumerate(lower.cells) if cell} - set(lower.continued)
    parts = [own.intersection(range(left, right + 1)) for left, right in upper.spans]
    return bool(lower.continued) and sum(len(it) for it in parts if len(it) > 1) == len(own)


def joined_names(upper: Sequence[str], lower: Sequence[str]) -> list[str]:
    """One name for each column of a header of two rows: ``Plate`` over ``2`` is ``Plate 2``."""
    names = []
    for above, below in zip_longest(upper, lower, fillvalue=""):
        both = f"{above} {below}".strip()
        is_enough = _is_known(below) and not (_is_known(both) or denial_in(above))
        names.append(below if is_enough or above == below else both)
    return names


def spread(row: SheetRow, columns: Collection[int]) -> list[str]:
    """The cells of this row, with each merged value also in those of ``columns`` that it covers."""
    cells = list(row.cells)
    for left, right in row.spans:
        for column in range(left + 1, right + 1):
            if column in columns:
                cells[column] = cells[left]
    return cells


class MergedColumns:
    """Reads the rows below one header."""

    def __init__(self, names: Sequence[str], choices: Choices) -> None:
        self._named = [column for column, name in enumerate(names) if name]
        fields = dict(enumerate(map(_field, names))) | choices.fields(names)
        self._limits = {column for column, field in fields.items() if field in _LIMITS}

    def cells(self, row: SheetRow) -> list[str]:
        """The cells of a row. A heading across the whole table becomes a comment."""
        if not row.spans or len(self._named) < 2:
            return row.cells
        if sum(map(bool, row.cells)) > 1:
            return spread(row, self._limits)
        left, right = row.spans[0]
        text = row.cells[left]
        is_across = left <= self._named[0] and right >= self._named[-1]
        is_car = is_whole_plate(text) or looks_like_tag(text)
        return [f"# {text}"] if is_across and not is_car else row.cells


def _field(name: str) -> str | None:
    return "access" if codes_of(*split_name(name)) else field_of(name) or suggested_field(name)


def _is_known(name: str) -> bool:
    return bool(name_of(name) or field_of(name) or names_tags(name) or codes_of(*split_name(name)))
