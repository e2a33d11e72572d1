"""Tells the header of a table from its titles, headings, totals and rows of cars.

A header has a known name for the cars, or it stands directly above the first car and is unlike it.
A mistake here cannot admit a car in silence: a header that is taken for a row leaves its columns
without names, and a column without a name causes a question.
"""

import re
from collections.abc import Sequence
from functools import lru_cache
from typing import Final

from parkingd.formats.lists.choices import Choices, folded
from parkingd.formats.lists.column_names import CAR_FIELDS, Dialect
from parkingd.formats.lists.known_cells import is_whole_plate, stands_for_no_plate
from parkingd.formats.lists.plate_cells import is_error, tidy
from parkingd.formats.lists.words import WORDS, limit_in, plain, words_of

HEADER_ROWS_MAX: Final = 30
"""The header must be among this many first rows."""

_NAME_LENGTH_MAX: Final = 200
_YEAR: Final = re.compile(r"(?:19|20)\d\d")
_NUMBER: Final = re.compile(r"(?!\d\d:\d\d(?::\d\d)?$)[\dA-F][\dA-F :]{3,}\d[A-F]?")
"""Matches a plate of digits, or a tag."""
_DATE: Final = re.compile(r"\d[-./]\d\d?[-./]\d")


class HeaderFinder:
    """Finds the headers of one kind of list."""

    def __init__(self, dialect: Dialect, choices: Choices) -> None:
        self.choices, self.flags = choices, dialect.flags
        self.name_of = lru_cache(1_024)(dialect.name_of)
        self._chosen = {folded(it): field for field, it in choices.columns if not it.isdecimal()}

    def field_of(self, name: str) -> str | None:
        """The field of a column with this name, by ``--column`` or by the known names."""
        if not 0 < len(name) <= _NAME_LENGTH_MAX:
            return None
        found = self.name_of(name := tidy(name))
        return self._chosen.get(folded(name)) or (found.field if found else None)

    def known_count(self, cells: Sequence[str]) -> int:
        """The number of known names in a row that names the cars; 0 for any other row."""
        fields = list(map(self.field_of, cells))
        if not any(it in CAR_FIELDS for it in fields):
            return 0
        count = sum(map(bool, fields))
        unknown = [it for it, field in zip(cells, fields, strict=True) if not field]
        has_number = any(it.isdecimal() and not _YEAR.fullmatch(it) for it in unknown)
        has_chosen_car = has_car([it for it in cells if folded(it) in self._chosen])
        return 0 if has_car(unknown) or has_chosen_car or (has_number and count < 2) else count

    def first_header(self, rows: Sequence[Sequence[str]]) -> tuple[int, bool]:
        """The index of the first row below the titles, and whether it is a header."""
        counts = list(map(self.known_count, rows))
        cars = [not count and has_car(row) for row, count in zip(rows, counts, strict=True)]
        # A single text with a number may be a title, such as GARAGE 12.
        starts = (
            at
            for at, row in enumerate(rows)
            if cars[at] and (_width(row) > 1 or any(counts[:at]) or any(cars[at + 1 : at + 2]))
        )
        first = next(starts, len(rows))
        if any(counts[:first]):
            return max(range(first), key=lambda at: (counts[at], _width(rows[at]))), True
        first = min(first, len(rows) - 1)
        titles = [_width(it) == 1 and is_text(max(it)) for it in rows]
        for at in sorted(range(first + 1), key=lambda at: -_width(rows[at])):
            is_candidate = _width(rows[at]) > 1 and not cars[at] and not _has_short_car(rows[:at])
            if is_candidate and self._is_unlike(
                rows[at], rows[at + 1 : first + 1] or rows[at + 1 :]
            ):
                return at, True
        return (titles.index(False) if False in titles else 0), False

    def _is_unlike(self, row: Sequence[str], below: Sequence[Sequence[str]]) -> bool:
        """Whether a row without a known name for the cars names the columns of the rows below."""
        for place, cell in enumerate(row):
            others = [it[place] for it in below if it[place:]]
            words = words_of(cell)
            if not words and cell and not _YEAR.fullmatch(cell):
                return False
            if words and _pattern(cell) in map(_pattern, others):
                return False
            is_plate = cell.isupper() or not cell or stands_for_no_plate(cell)
            if is_plate and has_car(others) and not any(map(self.field_of, row)):
                return False
        return not any(_DATE.search(it) for it in row if len(it) < _NAME_LENGTH_MAX // 10)


def has_car(cells: Sequence[str]) -> bool:
    """Whether one of these cells begins with a complete plate or a tag."""
    firsts = (re.split(r"[\n,;/]| [a-z]+ ", it[:_NAME_LENGTH_MAX], maxsplit=1)[0] for it in cells)
    return any(
        (is_whole_plate(it) or _NUMBER.fullmatch(it)) and re.search(r"\d\D*\d", it) for it in firsts
    )


def is_text(cell: str) -> bool:
    """Whether a cell that is alone in its row is a title or a heading, and not a car."""
    if stands_for_no_plate(cell) or is_error(cell) or not any(map(str.isalpha, cell)):
        return False
    if not any(map(str.isdecimal, cell)):
        return " " in cell or not (cell.isupper() or cell.islower()) or bool(limit_in(cell))
    first, *others = cell.split()
    word = first.rstrip(":,")
    return word.isalpha() and word.istitle() and len(word) > 3 and not has_car(others)


def is_total(filled: Sequence[str]) -> bool:
    """Whether a row with these values is the total below a table."""
    first, *others = filled
    if WORDS["total"].isdisjoint((plain(first), plain(re.split("[ :]", first)[0]))):
        return False
    are_counts = all(it[0].isdecimal() and not _DATE.search(it) for it in others)
    return are_counts and not any(map(is_whole_plate, filled))


def is_comment(filled: Sequence[str]) -> bool:
    """Whether a row with these values is a comment."""
    return bool(re.match(r"#(?!\d)", filled[0])) and not (is_error(filled[0]) or has_car(filled))


def _has_short_car(rows: Sequence[Sequence[str]]) -> bool:
    """Whether one of these rows may be a plate such as ``A1``, and its gate."""
    return any(row[0].isupper() and "".join(row[1:2]).isdecimal() for row in rows)


def _pattern(cell: str) -> str:
    return re.sub(r"\d+", "0", cell.casefold())


def _width(row: Sequence[str]) -> int:
    return sum(map(bool, row))
