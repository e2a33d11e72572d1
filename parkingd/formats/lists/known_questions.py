"""What is left unclear about the columns of a list of known plates, and the flags that settle it.

A *question* refuses the file. A *doubt* shows cells that are not understood, and that would be
harmless in many files: the command warns, and the office asks. A doubt depends only on how the
cells look, so it also finds the words and dates that the importer cannot read.

Invariant: a proposal names every reading that the values allow, and contradicts no given flag.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Final

from parkingd.core.plates.normalization import TAG
from parkingd.core.remarks import Coded
from parkingd.formats.lists.access_words import Access
from parkingd.formats.lists.choices import (
    FEW_WORDS_MAX,
    IGNORE,
    Answer,
    UnclearList,
    column_flag,
    folded,
    no_plate_column,
    unclear_column,
)
from parkingd.formats.lists.column_names import Name, name_of
from parkingd.formats.lists.known_columns import LIMITS, Layout
from parkingd.formats.lists.known_names import (
    is_known_name,
    likely_holder,
    may_name_person,
    split_number,
    suggested_field,
)
from parkingd.formats.lists.records import Record
from parkingd.formats.lists.table_column import Column, is_blank

_DAY_MS: Final = 86_400_000
_YEAR: Final = re.compile(
    r"(?<!\d)((\d{4})?(19|20)\d\d((0[1-9]|1[0-2])\d{0,10})?|\d\d?[./-]\d\d?[./-]\d{2,4})(?!\d)"
)
"""Matches a year, alone or in a date."""
_LONG_WORD: Final = re.compile(r"[^\W\d_]{4}")
_VALUE_LENGTH_MAX: Final = 40
_PROPOSED_COLUMNS_MAX: Final = 8


def questions(layout: Layout, now_ms: int) -> Iterator[UnclearList]:
    """What must be answered before the table is read."""
    yield from _about_cars(layout)
    for limit in LIMITS:
        yield from _about_rivals(layout, limit)
    yield from _about_shared_codes(layout)
    is_known = any(is_known_name(it.name) for it in layout.columns)
    for column in layout.unused:
        field = suggested_field(column.name)
        if field in LIMITS and column.words:
            why = "may limit an entry, but its name is unknown"
            if column.has_yes_or_no and not column.has_dates:
                yield _about_yes_or_no(column)
            else:
                fields = _date_fields(layout, column) if field == "until" else _open(layout, field)
                yield unclear_column(column.reference, why, *fields)
        elif _has_expiries(layout, column, now_ms):
            why = "has dates that may be expiries or starts"
            yield unclear_column(column.reference, why, *_date_fields(layout, column))
        elif column.has_yes_or_no and not layout.has_header:
            yield _about_yes_or_no(column)
        elif not is_known and (word := _status_word(layout, column)):
            yield unclear_column(column.reference, f"may block cars: it has {word!r}", "access")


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
            has_limit = Access.DENY in meanings or any(it.cell(record) for it in ends)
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
    if not layout.access and any(not it.name for it in spare.values()):
        yield f"if a column says which cars are blocked, add {column_flag('access', 'COLUMN')}"


def _adding(layout: Layout, field: str, column: str) -> str:
    """The flags that read one more column of cars. A flag replaces the detected columns, so they
    name those too."""
    keeps_plates = field == "tag" and all(is_known_name(it.name) for it in layout.plates)
    named = layout.tags if keeps_plates else layout.cars
    flags = [
        column_flag(layout.fields[it], it.reference) for it in named if it not in layout.chosen
    ]
    return " ".join((*flags, column_flag(field, column)))


def _about_cars(layout: Layout) -> Iterator[UnclearList]:
    if not layout.cars:
        cells = [it.name or "".join(it.words[:1]) for it in layout.free]
        yield _which_cars(no_plate_column(cells), layout.free)
    elif (first := layout.cars[0]) not in layout.chosen and first.has_row_numbers:
        likely = max(layout.free, key=lambda it: it.plate_count, default=None)
        if likely and likely.plate_count:
            reason = f"the column {likely.label!r} looks more like plates than {first.name!r}"
            yield _which_cars(reason, [*layout.free, first], as_tags=False)


def _which_cars(reason: str, columns: Sequence[Column], *, as_tags: bool = True) -> UnclearList:
    """The question which of these columns has the cars. The likely ones come first."""
    likely = [it for it in columns if it.has_plates or it.has_numbers]
    likely.sort(key=lambda it: (not it.has_plates, it.has_numbers))
    proposals: dict[str, None] = {}
    for column in likely[:_PROPOSED_COLUMNS_MAX]:
        stem = split_number(column.name)[0]
        siblings = [it for it in likely if stem and split_number(it.name)[0] == stem] or [column]
        plate, tag = (
            " ".join(column_flag(field, it.reference) for it in siblings)
            for field in ("plate", "tag")
        )
        is_either = as_tags and column.has_numbers
        proposals[f"{plate} for plates or {tag} for radio tags" if is_either else plate] = None
    is_open = not any(it.has_plates for it in likely)  # Short plates and tags look like any text.
    if is_open:
        flags = " or ".join(column_flag(it, "COLUMN") for it in ("plate", "tag"))
        proposals[f"{flags} with the name or number of a column"] = None
    answers = [
        Answer(it.reference, None, field, "".join(it.words[:1]))
        for it in (dict.fromkeys((*likely, *columns)) if is_open else likely)
        for field in (("plate", "tag") if as_tags and it.may_have_tags else ("plate",))
    ]
    return UnclearList(reason, f"name the column with the cars: {', or '.join(proposals)}", answers)


def _about_rivals(layout: Layout, field: str) -> Iterator[UnclearList]:
    """Two columns for one limit, unless they are a date and its time of day."""
    columns = layout.having(field)
    is_date_and_time = sorted(it.has_clocks for it in columns) == [False, True]
    if len(columns) < 2 or (is_date_and_time and field in ("from", "until")):
        return
    if all(it in layout.chosen for it in columns) and sum(bool(it.words) for it in columns) < 2:
        return
    detected = [it for it in columns if it not in layout.chosen]
    flags = " or ".join(column_flag(IGNORE, it.reference) for it in detected)
    yield UnclearList(
        f"the column {columns[1].label!r} has the same meaning as {columns[0].label!r}",
        f"leave one out with {flags}"
        if flags
        else f"give {field} one column, or a date and a time",
        (Answer(it.reference, None, IGNORE) for it in detected or columns),
    )


def _about_shared_codes(layout: Layout) -> Iterator[UnclearList]:
    """A yes that is unclear in two columns may block in one and allow in the other, which no
    ``--word`` can say."""
    unclear = {
        column: {folded(word) for word in column.words if meanings[word] is Access.UNCLEAR}
        for column, meanings in layout.access.items()
        if column.has_yes_or_no
    }
    counts = Counter(word for words in unclear.values() for word in words)
    for column, words in unclear.items():
        if column not in layout.chosen and any(counts[it] > 1 for it in words):
            yield _about_yes_or_no(column)


def _about_yes_or_no(
    column: Column, why: str = "says yes or no, and may block cars"
) -> UnclearList:
    fields = ("blocked", "access", IGNORE)
    blocked, access, ignore = (column_flag(it, column.reference) for it in fields)
    return UnclearList(
        f"the column {column.label!r} {why}",
        f"add {blocked} if yes blocks a car, {access} if yes lets it in, or {ignore} to leave it"
        " out",
        (Answer(column.reference, None, it) for it in fields),
    )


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
        if column.has_dates and _takes_expiries(layout, column):
            why += ", and one in the future would make the import refuse the file"
        doubt = unclear_column(name, why, *_date_fields(layout, column) if column.has_dates else ())
        if not column.has_dates:
            doubt.hint = f"give a start and an end a column each, like 2027-12-31, or {doubt.hint}"
        yield _showing(doubt, dated[:3] if is_text else unknown)
    elif unknown and column.has_yes_or_no:
        yield _showing(_about_yes_or_no(column, f"{why}; it says yes or no"), unknown)
    elif unknown and (is_partly_read or not (is_text or has_ids)):
        yield _showing(unclear_column(name, why, "reason" if is_text else "access"), unknown)


def _showing(doubt: UnclearList, cells: Sequence[str]) -> UnclearList:
    """This doubt about a column, with the first of these cells."""
    values = [it[:_VALUE_LENGTH_MAX] for it in cells[:FEW_WORDS_MAX]]
    reason = f"{doubt}: {', '.join(map(repr, values))}"
    return UnclearList(reason, doubt.hint, doubt.answers, doubt.answers[0].column, values)


def _date_fields(layout: Layout, column: Column) -> list[str]:
    """The fields that this column of dates may be, the more likely one first."""
    if column.has_clocks:
        return ["until", "from"]
    is_earlier = any(
        it.latest_ms > column.latest_ms for it in (*layout.having("until"), *layout.unused)
    )
    fields = ("from", "until") if is_earlier else ("until", "from")
    return _open(layout, *fields, *(() if column.has_dates else ("access",)))


def _open(layout: Layout, *fields: str) -> list[str]:
    """Those of the fields to which the user has given no column yet."""
    return [it for it in fields if it not in layout.chosen.values()]


def _takes_expiries(layout: Layout, column: Column) -> bool:
    """Whether the file would have no expiries, unless this column has them."""
    return not layout.having("until") and name_of(column.name) is not Name.ENTRY_TIME


def _has_expiries(layout: Layout, column: Column, now_ms: int) -> bool:
    """Whether the dates of this unused column are too likely to be expiries for a mere warning.
    Under an unknown name, only a future date tells expiries from dates of creation."""
    if not _takes_expiries(layout, column):
        return False
    if not column.name or name_of(column.name) is Name.EXIT_TIME:
        return column.latest_ms > 0 or (column.has_dates and not layout.has_header)
    return column.latest_ms > now_ms + _DAY_MS


def _status_word(layout: Layout, column: Column) -> str | None:
    """A word that suggests a status, such as ``cancelled``, or any word beside ``active``."""
    words = [it for it in column.words if not is_blank(it)]
    if len(words) > FEW_WORDS_MAX or column.has_state_codes or column.has_yes_or_no:
        return None
    unknown = layout.unknown_words(column)
    return next((it[:60] for it in unknown if unknown != words or suggested_field(it)), None)
