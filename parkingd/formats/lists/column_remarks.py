"""The remarks about single columns of a list of known plates. They are for programs, which look
for their codes in the JSON. People get the `column_table` instead."""

import re
from collections.abc import Iterator
from typing import Final

from parkingd.core.plates.normalization import TAG
from parkingd.core.remarks import Coded
from parkingd.formats.lists.access_words import Access
from parkingd.formats.lists.choices import FEW_WORDS_MAX
from parkingd.formats.lists.column_table import YEAR
from parkingd.formats.lists.known_columns import Layout
from parkingd.formats.lists.known_names import is_known_name
from parkingd.formats.lists.table_column import Column

COLUMN_CODES: Final = ("unused_columns", "column_in_doubt", "read_as_tags", "tags_as_plates")

_LONG_WORD: Final = re.compile(r"[^\W\d_]{4}")


def cells_in_doubt(layout: Layout, column: Column) -> list[str]:
    """The cells of this column that are not understood, and may be meant to limit a car."""
    field, unknown = layout.fields.get(column), layout.unknown_words(column)
    if column in layout.chosen:
        return layout.doubtful_words(column)
    if field == "region":
        return list(filter(_LONG_WORD.search, column.words))
    if field is not None:
        is_partly_access = Access.ALLOW in layout.access.get(column, {}).values()
        return unknown if field == "group" and is_partly_access else []
    has_cars = column.has_plates or column.has_numbers
    has_ids = has_cars or (all(map(str.isdecimal, unknown)) and not column.has_repeats)
    if column in layout.access or column.has_yes_or_no:
        return unknown
    if len(unknown) <= FEW_WORDS_MAX and not has_ids:
        return unknown
    dated = list(filter(YEAR.search, unknown))
    return dated if len(dated) >= len(unknown) * (0.5 if has_cars else 0.1) else []


def doubt_about(column: str) -> str:
    """The remark about a column that has `cells_in_doubt`."""
    return Coded(f"the column {column!r} has values that are not understood", "column_in_doubt")


def about_tags(layout: Layout) -> Iterator[str]:
    """The remarks about columns that are read as plates and may have tags, or the reverse."""
    for it in layout.tags:
        if it not in layout.chosen:
            yield Coded(f"{it.label!r} is read as radio tags", "read_as_tags", name=it.label)
    for it in layout.plates:
        is_guess = it not in layout.chosen and not is_known_name(it.name) and it.has_numbers
        if (it.has_tags or is_guess) and not it.words[0].upper().startswith(TAG):
            yield Coded(f"{it.label!r} is read as plates", "tags_as_plates", name=it.label)
