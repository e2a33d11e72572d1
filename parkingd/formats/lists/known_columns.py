"""The fields of a list of known plates that depend on other columns, or on the values.

Values overrule a name in two cases only: an unknown column with a word such as ``blocked`` is a
column of access, and a harmless column of yes and no is unknown.
"""

import re
from collections.abc import Iterator
from typing import Final

from parkingd.formats.documents.spreadsheet import LIST_COLUMNS
from parkingd.formats.lists.choices import IGNORE, KNOWN_PLATES, Choices
from parkingd.formats.lists.column_names import CAR_FIELDS, HARMLESS, NAMES
from parkingd.formats.lists.known_access import STATUS_FIELDS, VERDICTS, is_code, legend_of
from parkingd.formats.lists.moments import is_clock
from parkingd.formats.lists.questions import (
    AnswerFlag,
    Question,
    about_cars,
    about_column,
    may_be_tags,
)
from parkingd.formats.lists.table import Column, Table
from parkingd.formats.lists.words import WORDS, YES_AND_NO, plain

_TAG: Final = re.compile(r"\d{5,}|[\dA-Fa-f :]{8,}")


def is_export(table: Table) -> bool:
    """Whether ``list export`` wrote this table, so that its texts are trusted."""
    return {it.name for it in table.columns} >= set(LIST_COLUMNS)


def settle_columns(
    table: Table, choices: Choices, *, is_weekly: bool, replaced: str | None
) -> None:
    """Complete the fields. ``is_weekly``: a flag gives days or hours. ``replaced``: the group
    of ``--replace``."""
    detected = [it for it in table.columns if not it.is_chosen]
    has_plates = bool(table.having("plate"))
    for column in detected:
        # Otherwise the rows of a column List with whitelist would all be outside that group.
        is_list = (
            replaced
            and column.field == "group"
            and set(map(plain, column.filled)) <= VERDICTS - {plain(replaced)}
        )
        if legend_of(column.name) or (is_list and column.filled):
            column.field = "access"
        elif column.has_states:
            column.field = HARMLESS
        elif column.field == "tag" and (has_plates or not may_be_tags(column)):
            column.field = HARMLESS if has_plates else None  # In the US, a tag is also a plate.
        elif column.field == "zone" and not (is_weekly or table.having("days", "hours")):
            is_time_zone = any(re.search(r"[a-z]/[A-Z]|UTC|GMT", it) for it in column.values)
            column.field = "zone" if is_time_zone else HARMLESS
        elif column.field == HARMLESS and _has_yes_and_no(column):
            column.field = None
        elif column.field is None and any(_is_status(it, choices) for it in column.filled):
            column.field = "access"
    for field in ("from", "until"):
        dates = [it for it in table.having(field) if not all(map(is_clock, it.filled))]
        for column in sorted(dates, key=lambda it: not it.is_chosen)[1:]:
            column.field = field if column.is_chosen else None
    filled = [it for it in table.columns if it.filled]
    if not table.named_width and [it.field for it in filled] == [None]:
        # A title such as Card code may be the name of this column.
        may_have_name = any(table.titles[2:]) and all(map(_TAG.fullmatch, filled[0].filled))
        filled[0].field = None if may_have_name else "plate"


def guess_holder(table: Table) -> None:
    """If no column is read as the holder, choose the columns whose names suggest one."""
    named = {plain(it.name): it for it in table.having(HARMLESS) if it.filled}
    for turn, kind in enumerate(() if table.having("holder") else ("first_name", "last_name")):
        if column := next((named[it] for it in NAMES[kind] if it in named), None):
            column.field, column.turn = "holder", turn


def column_questions(table: Table, *, is_denied: bool, is_repeated: bool) -> Iterator[Question]:
    """The questions that must be answered before the table is read. ``is_denied``: ``--deny`` is
    given. ``is_repeated``: the import is a recurring job, so it should learn of an empty unknown
    column at its first run."""
    proposed: set[str] = set()
    if not table.having(*CAR_FIELDS):
        yield (question := about_cars(table, KNOWN_PLATES))
        labels = {it.subject for it in question.answers}
        proposed = labels if len(labels) == 1 else proposed
    for column in table.having(None):
        if (
            column.filled or (is_repeated and (column.name or not table.named_width))
        ) and column.label not in proposed:
            yield about_column(table, column, KNOWN_PLATES)
    reasons = [it for it in table.having("reason", "note") if plain(it.name) in NAMES["reason"]]
    groups = (it for column in table.having("group", "kind") for it in column.values)
    has_access = table.having(*STATUS_FIELDS) or not VERDICTS.isdisjoint(map(plain, groups))
    if reasons and not (has_access or is_denied or reasons[0].is_chosen):
        yield _about_blocks(reasons[0])


def meaning_of(column: Column) -> str | None:
    """What a column is read as, in the words of ``--column``; None if it is unknown."""
    if column.field in (None, *KNOWN_PLATES.fields):
        return column.field
    return "access" if column.field in STATUS_FIELDS else IGNORE


def _has_yes_and_no(column: Column) -> bool:
    """Whether the column's cells are yes and no. 0 and 1 count as such under a name like
    ``Resident``, but not under ``Floor``."""
    words = set(map(plain, column.filled))
    numbers = set() if plain(column.name) in WORDS["group"] else {"0", "1"}
    return bool(words) and words <= (YES_AND_NO | {""}) - numbers


def _is_status(cell: str, choices: Choices) -> bool:
    is_known = plain(cell) in VERDICTS or plain(cell) in WORDS["in_force"]
    return is_known or not (is_code(cell) or choices.meaning(cell) is None)


def _about_blocks(column: Column) -> Question:
    blocks, notes = AnswerFlag("deny"), AnswerFlag("column", column.label, "reason")
    return Question(
        "blocks",
        f"the file has the column {column.label!r} and none of access, so it may list blocked cars",
        f"add {blocks.flags} if it does, or {notes.flags} if its cars may come in",
        (blocks, notes),
        column.label,
    )
