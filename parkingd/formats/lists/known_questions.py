"""The questions that refuse a list of known plates, and the flags that settle them.

Invariant: a proposal names every reading that the values allow, and contradicts no given flag.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Final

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
    split_number,
    suggested_field,
)
from parkingd.formats.lists.table_column import Column, is_blank

_DAY_MS: Final = 86_400_000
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
        elif not is_known and (word := _status_word(layout, column)):
            yield unclear_column(column.reference, f"may block cars: it has {word!r}", "access")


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


def _about_yes_or_no(column: Column) -> UnclearList:
    """The question whether a yes in this column blocks a car, or lets it in."""
    fields = ("blocked", "access", IGNORE)
    blocked, access, ignore = (column_flag(it, column.reference) for it in fields)
    return UnclearList(
        f"the column {column.label!r} says yes or no, and may block cars",
        f"add {blocked} if yes blocks a car, {access} if yes lets it in, or {ignore} to leave it"
        " out",
        (Answer(column.reference, None, it) for it in fields),
    )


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


def _has_expiries(layout: Layout, column: Column, now_ms: int) -> bool:
    """Whether the dates of this unused column are too likely to be expiries to be left out.
    Under an unknown name, only a future date tells expiries from dates of creation."""
    if layout.having("until") or name_of(column.name) is Name.ENTRY_TIME:
        return False
    if not column.name or name_of(column.name) is Name.EXIT_TIME:
        has_header = any(it.name for it in layout.columns)
        return column.latest_ms > 0 or (column.has_dates and not has_header)
    return column.latest_ms > now_ms + _DAY_MS


def _status_word(layout: Layout, column: Column) -> str | None:
    """A word that suggests a status, such as ``cancelled``, or any word beside ``active``."""
    words = [it for it in column.words if not is_blank(it)]
    if len(words) > FEW_WORDS_MAX or column.has_state_codes or column.has_yes_or_no:
        return None
    unknown = layout.unknown_words(column)
    return next((it[:60] for it in unknown if unknown != words or suggested_field(it)), None)
