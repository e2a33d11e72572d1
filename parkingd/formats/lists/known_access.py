"""What the cells of a list of known plates say about access.

Lists of words are used only to accept. So a word that ``words.toml`` lacks causes a question, and
never lets a car in. One block outweighs the rest of its row.
"""

import re
from collections.abc import Collection, Iterable
from typing import Final, NamedTuple

from parkingd.formats.lists.choices import IGNORE, KNOWN_PLATES, Choices, folded
from parkingd.formats.lists.column_names import HARMLESS
from parkingd.formats.lists.plate_cells import is_error, tidy
from parkingd.formats.lists.questions import Question, about_word
from parkingd.formats.lists.table import Column, Table
from parkingd.formats.lists.words import (
    LIMITS,
    WORDS,
    YES_AND_NO,
    is_empty,
    is_group,
    limit_in,
    plain,
    words_of,
)

ALLOW: Final = "allow"
DENY: Final = "deny"
SILENT: Final = "silent"
"""The meaning of a cell that is understood, and neither allows nor blocks."""
STATUS_FIELDS: Final = ("access", "allowed", "blocked")
VERDICTS: Final = WORDS["allow"] | WORDS["deny"]

_GROUPS: Final = ("group", "kind")
_NOTES: Final = ("reason", "note")
_TEXT_FIELDS: Final = (*_GROUPS, *_NOTES, "permit", "region", "holder", HARMLESS)
_STATUSES: Final = (
    dict.fromkeys(WORDS["allow"] | WORDS["maybe_allow"], ALLOW)
    | dict.fromkeys(WORDS["deny"] | WORDS["maybe_deny"], DENY)
    | dict.fromkeys(WORDS["in_force"] | WORDS["settled"], SILENT)
)
_BAD_WORDS: Final = LIMITS | WORDS["no"]
_DATE: Final = re.compile(r"\d[./-]\d\d?[./-]\d\d|(?<!\d)\d\d?(?:/\d\d?(?!\d)|\.\d\d?\.)")
_YEAR: Final = re.compile(r"(?<!\d)(?:19|20)\d\d(?:[01]\d[0-3]\d)?(?!\d)")
_PERMIT: Final = re.compile(r"(?:\w{1,3}\.? )?\S*\d\S*")
_REGION: Final = re.compile(r"\w{1,3}|\w\w-\w{1,3}")
_PARTS: Final = re.compile(r"[,;()\[\]]| - ")


class CellVerdict(NamedTuple):
    """What one cell says."""

    meaning: str | None
    """`ALLOW`, `DENY`, `IGNORE` or `SILENT`; None if the cell is not understood."""
    is_taught: bool = False
    """Whether the meaning comes only from a flag, and not from the built-in words."""


def verdicts_of(
    table: Table,
    choices: Choices,
    groups: Collection[str],
    marks: Iterable[str],
    *,
    is_export: bool,
) -> dict[Column, dict[str, CellVerdict]]:
    """The verdict of each cell that is not `SILENT`. For ``groups``, see `is_group`. ``marks``:
    the titles and the marks of its rows."""
    columns = table.having(*STATUS_FIELDS, *(() if is_export else _TEXT_FIELDS))
    found = {it: _known_meanings(it, groups) for it in columns}
    for column in table.having(*STATUS_FIELDS):
        if is_export or _are_blanks_understood(column, found[column], choices):
            found[column] |= {it: SILENT for it in column.values if is_empty(it)}
    # A flag answers the question about its word, and must not reverse that word elsewhere.
    asked = {folded(cell) for cells in found.values() for cell in cells if cells[cell] is None}
    asked.update(filter(None, map(limit_in, marks)))
    taught = dict(choices.words)
    verdicts: dict[Column, dict[str, CellVerdict]] = {}
    for column, meanings in found.items():
        for cell, known in meanings.items():
            word = folded(tidy(cell)) if taught else ""
            chosen = taught.get(word)
            if chosen and (known is None or _overrides(column, cell, known, chosen, word in asked)):
                verdicts.setdefault(column, {})[cell] = CellVerdict(chosen, is_taught=True)
            elif known != SILENT:
                is_taught = column.field == "blocked" and column.is_chosen
                verdicts.setdefault(column, {})[cell] = CellVerdict(known, is_taught)
    return verdicts


def question_about(table: Table, column: Column, cell: str) -> Question:
    """The question about a cell that is not understood."""
    fields = {"group": ["group"], "reason": ["reason"], "note": ["reason"], "holder": ["holder"]}
    fields |= {"permit": ["group", "permit"], "region": ["region"]}
    fields["allowed"] = ["until"] if _YEAR.search(cell) else []  # Such as a column Valid.
    taken = {it.field for it in table.columns if it.is_chosen} - set(KNOWN_PLATES.repeatable)
    # No flag for a column of groups accepts a word such as Suspended.
    taken |= {"group"} if limit_in(cell) else set()
    free = [it for it in fields.get(column.field or "", ()) if it not in taken]
    return about_word(column, cell, (DENY, ALLOW), *free)


def legend_of(name: str) -> dict[str, str | None]:
    """The meanings that a name such as ``Group(0 black list, 1 white list)`` gives to numbers."""
    parts = re.split("[(\\[,;/|\N{FULLWIDTH COMMA}\N{FULLWIDTH LEFT PARENTHESIS}]", name)[1:]
    legend = {
        numbers[0]: _STATUSES.get("".join(words_of(part)))
        for part in parts
        if len(numbers := re.findall(r"\d+", part)) == 1
    }
    return legend if DENY in legend.values() else {}


def is_code(cell: str) -> bool:
    """Whether the meaning of this cell depends on its column, as that of ``yes`` and ``1`` does."""
    return plain(cell) in YES_AND_NO or not plain(cell) or cell.isdecimal()


def _known_meanings(column: Column, groups: Collection[str]) -> dict[str, str | None]:
    if column.field in STATUS_FIELDS:
        legend = legend_of(column.name)
        return {it: legend.get(it) or _status(column, it) for it in column.values}
    return {it: _text(column, tidy(it), groups) for it in column.values}


def _status(column: Column, cell: str) -> str | None:
    if "?" in cell:
        return None
    word, blocks = plain(cell), column.field == "blocked"
    if word in YES_AND_NO and (word.isalpha() or column.field != "access"):
        if (word in WORDS["yes"]) == blocks:
            return DENY
        return ALLOW if blocks or plain(column.name) in WORDS["allow"] else SILENT
    return None if blocks and _STATUSES.get(word) == SILENT else _STATUSES.get(word)


def _are_blanks_understood(column: Column, known: dict[str, str | None], choices: Choices) -> bool:
    """Whether the empty cells of this column can be taken to allow their cars. They cannot if other
    cells have a word that allows, because an empty cell may then mean the opposite."""
    said = {
        choices.meaning(it) or meaning or (DENY if limit_in(it) else None)
        for it, meaning in known.items()
        if not is_empty(it)
    }
    if column.field == "blocked":
        return True
    if not said:
        return column.field == "access" and not column.is_chosen and not any(known)
    return said.isdisjoint((ALLOW, SILENT)) and said != {None}


def _text(column: Column, cell: str, groups: Collection[str]) -> str | None:
    field, word = column.field, plain(cell)
    if field in _GROUPS and _STATUSES.get(word) in (ALLOW, DENY):
        return _STATUSES[word]
    if field in _NOTES and word in WORDS["deny"]:
        return DENY
    if is_empty(cell) or is_error(cell) or (column.is_chosen and field != "group"):
        return SILENT
    match field:
        case "group" | "kind":
            is_plain = is_group(cell, (word,) if column.is_chosen else groups)
        case "reason" | "note":
            has_month = not WORDS["month"].isdisjoint(words_of(cell)) and re.search(r"\d", cell)
            is_plain = not (limit_in(cell) or _DATE.search(cell) or _YEAR.search(cell) or has_month)
        case "permit":
            is_plain = bool(_PERMIT.fullmatch(cell)) and not (limit_in(cell) or _is_date(cell))
        case "region":
            is_plain = bool(_REGION.fullmatch(cell)) or word == "unknown"
        case _:
            is_plain = len(word) < 2 or _BAD_WORDS.isdisjoint(map(plain, _PARTS.split(cell)))
    return SILENT if is_plain else None


def _is_date(cell: str) -> bool:
    return bool(re.fullmatch(r"\d\d?[./-]\d\d?[./-]\d\d(?:\d\d)?|\d{4}-\d\d-\d\d", cell))


def _overrides(column: Column, cell: str, known: str, chosen: str, is_asked: bool) -> bool:
    """Whether ``--word`` changes a cell that is understood without it. ``is_asked``: the word is
    not understood in another column."""
    if chosen == known:
        return False
    if not is_code(cell):
        return chosen != ALLOW or not (is_asked and known == DENY)
    if is_asked or column.field not in (*STATUS_FIELDS, "group"):
        return False
    if not cell:
        return column.field == "access"
    is_explained = column.field != "group" and (column.field != "access" or legend_of(column.name))
    return chosen == IGNORE or column.is_chosen or not is_explained
