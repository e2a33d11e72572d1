"""Decides what each column of a list of known plates holds, by its name and by its values.

The user's choices come first. `known_questions` examines what is left unclear.
"""

import re
from collections.abc import Collection, Iterator, Sequence
from typing import Final

from parkingd.formats.documents.spreadsheet import LIST_COLUMNS, unescape_formula
from parkingd.formats.lists.access_words import DENIALS, Access, access_of, codes_of
from parkingd.formats.lists.choices import IGNORE, JOINED, Choices
from parkingd.formats.lists.column_names import Name, name_of, plain, words_of
from parkingd.formats.lists.known_access import ACCESS_FIELDS, apply_words, detect_access
from parkingd.formats.lists.known_names import (
    field_of,
    likely_holder,
    split_name,
    split_number,
    suggested_field,
)
from parkingd.formats.lists.moments import is_clock, joined
from parkingd.formats.lists.plate_cells import is_error
from parkingd.formats.lists.records import Record
from parkingd.formats.lists.table_column import Column, is_blank

LIMITS: Final = ("from", "until", "days", "hours")
"""The fields that limit the time of an entry."""

_TIME_ZONE: Final = re.compile(r"[A-Za-z]{2}/[A-Z][a-z]|UTC|GMT|[A-Z>]{3}[-+]?\d")
_EXPORTED: Final = frozenset({"plate", "access", "group", "until", "reason"})


class Layout:
    """The meaning of the columns of one table."""

    def __init__(
        self,
        columns: Sequence[Column],
        choices: Choices,
        title_words: Collection[str],
        *,
        is_table: bool,
    ) -> None:
        """``title_words``: the words of denial in the titles of the file. ``is_table``: the
        names are not keys of JSON, so that a lone one may be a title."""
        chosen = choices.fields([column.name for column in columns])
        self.chosen = {columns[index]: field for index, field in chosen.items()}
        self.columns = [it for it in columns if it.name or it.words or it in self.chosen]
        words = {column.name: set(column.words) for column in columns}
        self.is_export = words.keys() >= _EXPORTED and words["access"] <= {"allow", "deny"}
        """Whether ``list export`` wrote the table, so that no cell needs a guess."""
        self.is_whole_export = self.is_export and words.keys() >= {*LIST_COLUMNS}
        """Whether it has every column of an export. Other programs write the first few too."""
        self.fields = dict(self.chosen)
        """The field, or `IGNORE`, of each column that has one."""
        self._take_cars(is_table)
        self.plates, self.tags = self.having("plate"), self.having("tag")
        self.cars = self.plates + self.tags
        """A row applies to the cars in all of these columns."""
        self._regions = self._take_regions()
        self._take_fields()
        self.detected = {
            it: detect_access(it, self.fields.get(it), is_chosen=it in self.chosen)
            for it in self.columns
            if self._may_deny(it)
        }
        self.access = {
            column: meanings
            for column, meanings in apply_words(self.detected, choices, title_words).items()
            if self.fields.get(column) in ACCESS_FIELDS
            or set(meanings.values()) != {Access.NOTHING}
        }
        """The meaning of each word, for each column that says something about access."""
        self._take_holder([it for it in self.free if plain(it.name) == "holder"][:1])

    @property
    def free(self) -> list[Column]:
        """The columns without a field."""
        return [it for it in self.columns if it not in self.fields]

    @property
    def unused(self) -> list[Column]:
        """The columns without a field that say nothing about access either."""
        return [it for it in self.free if it not in self.access]

    def having(self, field: str) -> list[Column]:
        """The columns that are read as this field."""
        return [column for column, it in self.fields.items() if it == field]

    def meaning(self, column: Column) -> str:
        """What a column is read as, in the words of ``--column``."""
        if column in self.chosen:
            return self.chosen[column]
        if codes_of(*split_name(column.name)).get("yes") is Access.DENY and column in self.access:
            return "blocked"
        return self.fields.get(column, "access" if column in self.access else IGNORE)

    def unknown_words(self, column: Column) -> list[str]:
        """The cells that say nothing known about access, in a column that need not be about it."""
        if column not in self.detected or self.detected[column].is_decisive:
            return []
        meanings = self.access.get(column, {})
        words = (it for it in column.words if meanings.get(it, Access.NOTHING) is Access.NOTHING)
        unknown = (it for it in words if access_of(it, is_about_access=False) is Access.UNCLEAR)
        return [it for it in unknown if not is_blank(it)]

    def doubtful_words(self, column: Column) -> list[str]:
        """The cells with a word of denial that block no car, because they are a name or a note."""
        return [word for word, it in self.access.get(column, {}).items() if it is Access.DOUBTFUL]

    def guess_holder(self) -> None:
        """If no column is read as the holder yet, choose the columns whose names suggest one."""
        named = {it.name: it for it in self.free if it.words}
        self._take_holder([named[it] for it in likely_holder(list(named))])

    def texts(self, record: Record, car: Column) -> dict[str, str]:
        """The text of each field that this row has for the car in the column ``car``."""
        texts: dict[str, str] = {}
        for column, field in self.fields.items():
            if field == "region" and column is not self._regions.get(car):
                continue
            cell = unescape_formula(column.cell(record))
            if not texts.get(field):
                texts[field] = cell
            elif field in JOINED and cell:
                texts[field] += JOINED[field] + cell
            elif field in ("from", "until") and not is_blank(cell):
                texts[field] = _date_and_time(texts[field], cell)
        return texts

    def error_in(self, record: Record) -> str | None:
        """A spreadsheet's error in a cell that decides where or when its cars may park."""
        fields = () if self.is_export else (*LIMITS, "region", "zone", "group", "permit")
        cells = (column.cell(record) for column, it in self.fields.items() if it in fields)
        return next(filter(is_error, cells), None)

    def bare_lines(self, records: Sequence[Record]) -> Iterator[int]:
        """The lines that have only a car, below a fuller row with a block or an expiry. A
        spreadsheet writes merged cells to a text file in that way."""
        ends = self.having("until")
        shared = {*self.having("holder"), *ends, *self.access}
        shared.update(it for it in self.unused if it.has_blanks)
        is_below_limit = False
        for record in records:
            if filled_count := sum(bool(it.cell(record)) for it in shared):
                meanings = (words[it.cell(record)] for it, words in self.access.items())
                has_limit = not DENIALS.isdisjoint(meanings) or any(it.cell(record) for it in ends)
                is_below_limit = has_limit and filled_count > 1
            elif is_below_limit and any(it.cell(record) for it in self.cars):
                yield record.line

    def _take(self, field: str, columns: Sequence[Column]) -> None:
        self.fields |= dict.fromkeys(columns, field)

    def _take_holder(self, columns: Sequence[Column]) -> None:
        if not self.having("holder"):
            self._take("holder", columns)

    def _take_cars(self, is_table: bool) -> None:
        free = self.free
        named = _named(free, Name.PLATE) or _named(free, Name.PLATE_VARIANT)
        if named and not self.having("plate"):
            self._take("plate", [max(named, key=lambda it: it.plate_count)])
        first = next(iter(self.having("plate")), None)
        self._take("plate", [it for it in self.free if _has_further_plates(it, first)])
        if self.having("plate") or self.having("tag"):
            return
        if tags := [it for it in free if it.has_tags]:
            self._take("tag", tags[:1])
        elif is_table and len(free) == 1 and not any(it.name for it in self.chosen):
            self._take("plate", free)

    def _take_regions(self) -> dict[Column, Column]:
        """The column with the regions of each column of cars."""
        named = [
            it
            for it in self.free
            if Name.REGION in (name_of(it.name), name_of(split_number(it.name)[0]))
        ]
        regions = self.having("region") or named
        regions += [it for it in named if it not in regions and _number(it) != "1"]
        plates = sorted(self.plates, key=lambda it: it.position)
        by_number = {_number(it): it for it in reversed(regions)}
        is_in_order = self.having("region") or len({plain(it.name) for it in regions}) == 1
        if is_in_order and len(regions) == len(plates):
            found = dict(zip(plates, sorted(regions, key=lambda it: it.position), strict=True))
        else:
            found = {it: by_number[_number(it)] for it in plates if _number(it) in by_number}
        if shared := by_number.get("1"):
            found = dict.fromkeys(self.cars, shared) | found
        self._take("region", list(found.values()))
        return found

    def _take_fields(self) -> None:
        for column in self.free:
            field = self._field_of(column)
            is_limit = field in LIMITS and column.words  # A second one must not be overlooked.
            if field is not None and (is_limit or not self.having(field)):
                self._take(field, [column])
        for field in ("from", "until"):
            subjects = {_subject(it.name) for it in self.having(field)}
            clocks = (it for it in self.free if suggested_field(it.name) and it.has_clocks)
            self._take(field, [it for it in clocks if _subject(it.name) in subjects])

    def _field_of(self, column: Column) -> str | None:
        field, name, words = field_of(column.name), plain(column.name), column.words
        if self.is_export and column.name in LIST_COLUMNS:
            return "holder" if column.name == "holder" else field
        if name == "state" and words and column.has_state_codes:
            return None
        if name == "zone" and words and not any(map(_TIME_ZONE.search, words)):
            return None  # A part of the car park.
        if name == "permit" and all(field_of(it.name) != "group" for it in self.columns):
            return "permit" if all(re.search(r"\d", word) for word in words) else "group"
        return "access" if codes_of(*split_name(column.name)) else field

    def _may_deny(self, column: Column) -> bool:
        texts = () if self.is_export else ("group", *JOINED)
        return self.fields.get(column) in (None, *ACCESS_FIELDS, *texts)


def _named(columns: list[Column], name: Name) -> list[Column]:
    return [it for it in columns if name_of(split_name(it.name)[0]) is name]


def _number(column: Column) -> str:
    return split_number(column.name)[1] or "1"


def _has_further_plates(column: Column, first: Column | None) -> bool:
    """Whether a column has a numbered name for plates, or the name of the ``first`` such column."""
    stem, number = split_number(column.name)
    has_plates = bool(column.plate_count) or column.has_plates
    if first and plain(column.name) == plain(first.name) != "":
        return has_plates or (first.has_numbers and column.has_numbers)
    is_sibling = first is None or stem == split_number(first.name)[0]
    names = (Name.PLATE, Name.PLATE_VARIANT) if is_sibling else (Name.PLATE,)
    is_named = bool(number) and name_of(stem) in names
    return is_named and (has_plates or (is_sibling and len(number) == 1))


def _subject(name: str) -> str:
    """A name without its words for date and time."""
    return " ".join(it for it in words_of(name) if name_of(it) not in (Name.DATE, Name.TIME))


def _date_and_time(one: str, other: str) -> str:
    """One text from a date and a time of day, in either order."""
    date, clock = sorted((one, other), key=is_clock)
    if not is_clock(clock):
        return other if is_blank(one) else f"{one} {other}"
    return joined(date, clock) if any(map(str.isdecimal, date)) else date
