"""What is left unclear about the columns of a list of known plates, and the flags that settle it.

A *question* refuses the file. A *doubt* is about a column that is harmless in many files, such as
one with yes and no: the command warns, and the office asks. If the header has no known name at all,
a block or an expiry would have an unknown name too, so every doubt is a question.

Invariant: a proposal names every reading that the values allow, and contradicts no given flag.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Final

from parkingd.core.plates.normalization import TAG
from parkingd.core.remarks import Coded
from parkingd.formats.lists.access_words import Access, access_of
from parkingd.formats.lists.choices import (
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
    field_of,
    is_known_name,
    likely_holder,
    may_name_person,
    split_number,
    suggested_field,
)
from parkingd.formats.lists.records import Record
from parkingd.formats.lists.table_column import Column

_DAY_MS: Final = 86_400_000
_STATUS_WORDS_MAX: Final = 12
"""A column with more distinct words is free text."""
_PROPOSED_COLUMNS_MAX: Final = 8


def questions(layout: Layout, now_ms: int) -> Iterator[UnclearList]:
    """What must be answered before the table is read."""
    yield from _about_cars(layout)
    for limit in LIMITS:
        yield from _about_rivals(layout, limit)
    yield from _about_shared_codes(layout)
    for column in layout.unused:
        field = suggested_field(column.name)
        if field in LIMITS and column.words:
            why = "may limit an entry, but its name is unknown"
            if column.has_yes_or_no and not column.has_dates:
                yield _about_yes_or_no(column)
            else:
                fields = _date_fields(layout, column) if field == "until" else _open(layout, field)
                yield unclear_column(column.reference, why, *fields)
        elif _has_likely_limits(layout, column, now_ms):
            yield _about_dates(layout, column)
    if not any(is_known_name(it.name) for it in layout.columns):
        yield from doubts(layout, now_ms)


def doubts(layout: Layout, now_ms: int) -> Iterator[UnclearList]:
    """The unused columns whose values may be blocks, starts or expiries."""
    for column in layout.unused:
        if column.has_dates:
            may_start = name_of(column.name) is Name.ENTRY_TIME or max(column.latest_ms) > now_ms
            if not layout.having("until") or (may_start and not layout.having("from")):
                yield _about_dates(layout, column)
        elif column.has_yes_or_no:
            yield _about_yes_or_no(column)
        elif word := _status_word(column):
            yield unclear_column(column.reference, f"may block cars: it has {word!r}", "access")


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
        cells = [it.name or "".join(it.words[:1]) for it in layout.columns]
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


def _about_yes_or_no(column: Column) -> UnclearList:
    fields = ("blocked", "access", IGNORE)
    blocked, access, ignore = (column_flag(it, column.reference) for it in fields)
    return UnclearList(
        f"the column {column.label!r} says yes or no, and may block cars",
        f"add {blocked} if yes blocks a car, {access} if yes lets it in, or {ignore} to leave it"
        " out",
        (Answer(column.reference, None, it) for it in fields),
    )


def _about_dates(layout: Layout, column: Column) -> UnclearList:
    why = "has dates that may be expiries or starts"
    return unclear_column(column.reference, why, *_date_fields(layout, column))


def _date_fields(layout: Layout, column: Column) -> list[str]:
    """The fields that this column of dates may be, the more likely one first."""
    if column.has_clocks:
        return ["until", "from"]
    others = (*layout.having("until"), *layout.unused)
    is_earlier = any(_latest_ms(it) > _latest_ms(column) for it in others)
    fields = ("from", "until") if is_earlier else ("until", "from")
    return _open(layout, *fields, *(() if column.has_dates else ("access",)))


def _open(layout: Layout, *fields: str) -> list[str]:
    """Those of the fields to which the user has given no column yet."""
    return [it for it in fields if it not in layout.chosen.values()]


def _has_likely_limits(layout: Layout, column: Column, now_ms: int) -> bool:
    """Whether the dates of this unused column are too likely to be limits for a mere warning."""
    if not _latest_ms(column):
        return False
    ends, latest_ms, name = layout.having("until"), _latest_ms(column), name_of(column.name)
    may_start = latest_ms > now_ms and not layout.having("from")
    if may_start and name is Name.ENTRY_TIME:
        return True
    if not ends:
        return column.latest_ms[0] > now_ms + _DAY_MS or not column.name or name is Name.EXIT_TIME
    # An answer about the ends does not settle this column.
    is_answer = field_of(ends[0].name) != "until"
    return may_start and is_answer and latest_ms <= max(map(_latest_ms, ends))


def _latest_ms(column: Column) -> int:
    """The date that the column reaches in any order of day and month."""
    return min(column.latest_ms)


def _status_word(column: Column) -> str | None:
    """A word that suggests a status, such as ``cancelled``, or any word beside ``active``."""
    if len(column.words) > _STATUS_WORDS_MAX or column.has_state_codes:
        return None
    unknown = [it for it in column.words if access_of(it, is_about_access=False) is Access.UNCLEAR]
    has_known = len(unknown) < len(column.words)
    return next((it[:60] for it in unknown if has_known or suggested_field(it)), None)
