"""The warnings about the columns of a list of known plates that is read.

A *doubt* shows cells that are not understood, and that would be harmless in many files: the command
warns, and the office asks. A doubt depends only on how the cells look, so it also finds the words
and dates that the importer cannot read.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Final

from parkingd.core.plates.normalization import TAG
from parkingd.core.remarks import Coded
from parkingd.formats.lists.access_words import DENIALS, Access
from parkingd.formats.lists.choices import (
    FEW_WORDS_MAX,
    UnclearList,
    column_flag,
    unclear_column,
)
from parkingd.formats.lists.known_columns import Layout
from parkingd.formats.lists.known_names import (
    is_known_name,
    likely_holder,
    may_name_person,
)
from parkingd.formats.lists.known_questions import about_yes_or_no, date_fields, may_expire
from parkingd.formats.lists.records import Record
from parkingd.formats.lists.table_column import Column

_YEAR: Final = re.compile(
    r"(?<!\d)((\d{4})?(19|20)\d\d((0[1-9]|1[0-2])\d{0,10})?|\d\d?[./-]\d\d?[./-]\d{2,4})(?!\d)"
)
"""Matches a year, alone or in a date."""
_LONG_WORD: Final = re.compile(r"[^\W\d_]{4}")
_VALUE_LENGTH_MAX: Final = 40


def doubts(layout: Layout) -> Iterator[UnclearList]:
    """The columns whose cells are not all understood, and may be meant to limit a car."""
    for column in layout.columns:
        field, unknown = layout.fields.get(column), layout.unknown_words(column)
        if field is None:
            yield from _about_unread(layout, column, unknown)
        elif column in layout.chosen:
            continue
        elif (
            field == "group" and unknown and Access.ALLOW in layout.access.get(column, {}).values()
        ):
            why = "allows some cars, and its other values are read as groups, which block no car"
            yield _showing(unclear_column(column.reference, why, "access", "group"), unknown)
        elif field == "region" and (names := list(filter(_LONG_WORD.search, column.words))):
            why = "is read as the plates' regions, so a camera must report the same text or none"
            yield unclear_column(column.reference, f"{why}: {names[0][:60]!r}", "region")


def guesses(layout: Layout) -> Iterator[str]:
    """The warnings about columns that are read as plates and may have tags, or the reverse."""
    for it in layout.tags:
        if it not in layout.chosen:
            remedy = f"if it has plates, add {column_flag('plate', it.reference)}"
            text = f"{it.label!r} is read as radio tags; {remedy}"
            yield Coded(text, "read_as_tags", name=it.label)
    for it in layout.plates:
        is_guess = it not in layout.chosen and not is_known_name(it.name) and it.has_numbers
        if (it.has_tags or is_guess) and not it.words[0].upper().startswith(TAG):
            text = f"{it.label!r} is read as plates; radio tags need"
            text += (
                f" {column_flag('tag', it.reference)}{' instead' if it in layout.chosen else ''}"
            )
            yield Coded(text, "tags_as_plates", name=it.label)


def bare_lines(records: Sequence[Record], layout: Layout) -> Iterator[int]:
    """The lines that have only a car, below a fuller row with a block or an expiry. A spreadsheet
    writes merged cells to a text file in that way."""
    ends = layout.having("until")
    shared = {*layout.having("holder"), *ends, *layout.access}
    shared.update(it for it in layout.unused if it.has_blanks)
    is_below_limit = False
    for record in records:
        if filled_count := sum(bool(it.cell(record)) for it in shared):
            meanings = (words[it.cell(record)] for it, words in layout.access.items())
            has_limit = not DENIALS.isdisjoint(meanings) or any(it.cell(record) for it in ends)
            is_below_limit = has_limit and filled_count > 1
        elif is_below_limit and any(it.cell(record) for it in layout.cars):
            yield record.line


def advice(layout: Layout) -> Iterator[str]:
    """How to use the unused columns whose name or values suggest a holder or further cars."""
    spare = {it.reference: it for it in layout.unused if it.words}
    holder = likely_holder(list(spare)) or list(filter(may_name_person, spare))[:1]
    if holder and not layout.having("holder"):
        flags = " ".join(column_flag("holder", it) for it in holder)
        yield f"the header {holder[-1]!r} suggests a name: to keep it, add {flags}"
    numbers = []
    for name, it in spare.items():
        if it.has_tags:
            flags = _adding(layout, "tag", name)
            yield f"{name!r} seems to have radio tags: to list them, add {flags}"
        elif it.has_numbers:
            numbers.append(name)
        elif it.has_plates:
            flags = _adding(layout, "plate", name)
            yield f"the cells of {name!r} look like plates: to list them, add {flags}"
    if numbers:
        name = numbers[0] if len(numbers) == 1 else "COLUMN"
        yield (
            f"if {' or '.join(map(repr, numbers))} has radio tags, add"
            f" {_adding(layout, 'tag', name)}, or for plates {_adding(layout, 'plate', name)}"
        )


def _adding(layout: Layout, field: str, column: str) -> str:
    """The flags that read one more column of cars. A flag replaces the detected columns, so they
    name those too."""
    keeps_plates = field == "tag" and all(is_known_name(it.name) for it in layout.plates)
    named = layout.tags if keeps_plates else layout.cars
    flags = [
        column_flag(layout.fields[it], it.reference) for it in named if it not in layout.chosen
    ]
    return " ".join((*flags, column_flag(field, column)))


def _about_unread(layout: Layout, column: Column, unknown: Sequence[str]) -> Iterator[UnclearList]:
    """The doubt about the ``unknown`` words of a column without a field, unless they are free text
    or name each row, as numbers and plates do."""
    name, dated = column.reference, list(filter(_YEAR.search, unknown))
    is_partly_read, is_text = column in layout.access, len(unknown) > FEW_WORDS_MAX
    why = "is not understood, and limits no car"
    if is_partly_read:
        why = "is understood only in part, and its other values limit no car"
    has_cars = column.has_plates or column.has_numbers
    has_ids = has_cars or (all(map(str.isdecimal, unknown)) and not column.has_repeats)
    if dated and len(dated) >= len(unknown) * (0.5 if has_cars else 0.1):
        why += "; it seems to have dates"
        if column.has_dates and may_expire(layout, column):
            why += ", and one in the future would make the import refuse the file"
        doubt = unclear_column(name, why, *date_fields(layout, column) if column.has_dates else ())
        if not column.has_dates:
            doubt.hint = f"give a start and an end a column each, like 2027-12-31, or {doubt.hint}"
        yield _showing(doubt, dated[:3] if is_text else unknown)
    elif unknown and column.has_yes_or_no:
        yield _showing(about_yes_or_no(column, f"{why}; it says yes or no"), unknown)
    elif unknown and (is_partly_read or not (is_text or has_ids)):
        text = "holder" if likely_holder([column.name]) else "reason"
        fields = ["access"] * (not is_text) + [text] * (is_text or not layout.having(text))
        yield _showing(unclear_column(name, why, *fields), unknown)


def _showing(doubt: UnclearList, cells: Sequence[str]) -> UnclearList:
    """This doubt about a column, with the first of these cells."""
    values = [it[:_VALUE_LENGTH_MAX] for it in cells[:FEW_WORDS_MAX]]
    reason = f"{doubt}: {', '.join(map(repr, values))}"
    return UnclearList(reason, doubt.hint, doubt.answers, doubt.answers[0].column, values)
