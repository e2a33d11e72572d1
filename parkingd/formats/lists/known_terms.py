"""Reads the cars and the terms in one row of a list of known plates.

An expiry date without a time of day means the end of that day.
"""

import re
from collections.abc import Collection
from typing import Final, NamedTuple

from parkingd.core.cars.tickets import KNOWN_FIELDS, Ticket
from parkingd.core.events.improbable_terms import (
    far_end,
    is_improbable_end,
    unambiguous_hours,
)
from parkingd.core.events.terms import (
    HOLDER_LENGTH_MAX,
    NO_TERMS,
    PERMIT_LENGTH_MAX,
    Terms,
    parse_days,
)
from parkingd.core.lot.groups import GROUP_LENGTH_MAX
from parkingd.core.plates.normalization import UNREAD_WORDS, normalise_plate
from parkingd.core.remarks import Coded
from parkingd.formats.documents.spreadsheet import unescape_formula
from parkingd.formats.lists.choices import JOINED, NO_CHOICES, Choices
from parkingd.formats.lists.known_cells import (
    has_more_than_a_plate,
    not_one_plate,
    plates_in,
    stands_for_no_plate,
    tags_in,
)
from parkingd.formats.lists.known_columns import is_export
from parkingd.formats.lists.moments import (
    DateOrders,
    end_ms,
    is_clock,
    is_placeholder,
    joined,
    needs_order,
    wall_ms,
)
from parkingd.formats.lists.plate_cells import (
    BadPlate,
    error_reason,
    is_error,
    read_plate,
    tidy,
)
from parkingd.formats.lists.questions import Unclear, about_dates
from parkingd.formats.lists.records import Line
from parkingd.formats.lists.table import Column, Table
from parkingd.formats.lists.text_source import UNDECODED
from parkingd.formats.lists.words import WORDS, is_empty, plain
from parkingd.protocol.values.limits import TEXT_LENGTH_MAX

_LENGTHS_MAX: Final = {
    "group": GROUP_LENGTH_MAX,
    "reason": TEXT_LENGTH_MAX,
    "permit": PERMIT_LENGTH_MAX,
    "holder": HOLDER_LENGTH_MAX,
}
_FIELDS: Final = ("from", "until", "days", "hours", "zone", *_LENGTHS_MAX)
_PERIOD: Final = re.compile(r" (?:-|\N{EN DASH}|to|bis) |(?<=\d{8})-|(?<=[./]\d{4})-(?=\d+[./])")
"""Matches what stands between the two dates of a period."""


class PlateRow(NamedTuple):
    """A plate of the file. A missing field is None."""

    line: int
    plate: str
    is_denied: bool | None
    until_ms: int | None
    group: str | None
    reason: str | None
    terms: Terms = NO_TERMS
    is_by_word: bool = False
    """Whether only ``--word`` or ``--column blocked=`` allows or denies the plate."""
    blocked_by: str = ""
    """The one of `KnownList.access_columns` that blocks the plate; empty if no cell does."""
    is_timeless: bool = False
    """Whether the row's dates, days and hours are those of a ticket, and do not limit its block."""
    omitted: tuple[str, ...] = ()
    """The fields of `Ticket` that have neither a cell nor a flag."""

    @property
    def ticket(self) -> Ticket:
        """The entry that the row describes."""
        group, reason = self.group or "", self.reason or ""
        if self.is_timeless:
            return Ticket(
                True, None, group, reason, permit=self.terms.permit, holder=self.terms.holder
            )
        return Ticket(bool(self.is_denied), self.until_ms, group, reason, *self.terms)


class ReadOptions(NamedTuple):
    """The part of the command line that affects how a file is read."""

    name: str = "-"
    encoding: str | None = None
    dates: str | None = None
    choices: Choices = NO_CHOICES
    is_denied: bool = False
    """``--deny``: every plate is denied."""
    defaults: PlateRow = PlateRow(0, "", None, None, None, None)
    """The values for empty cells."""
    flagged: frozenset[str] = frozenset()
    """The fields whose value in ``defaults`` was given by a flag."""
    guesses_holder: bool = False
    """Whether to guess the holder's column. Only a caller that shows a preview should set this."""
    replaces: bool = False
    """``--replace``."""
    groups: Collection[str] = ()
    """The groups that the car park has."""


class TermsReader:
    """Reads the rows of one table. ``statuses`` are the columns whose cell in a row is about
    access. Such a cell is neither a permit nor a region."""

    def __init__(self, table: Table, options: ReadOptions, dates: DateOrders, now_ms: int) -> None:
        self._options, self._dates, self._now_ms = options, dates, now_ms
        self._is_export = is_export(table)
        self._columns = sorted(table.having(*_FIELDS), key=lambda it: it.turn)
        self.cars = table.having("plate") + table.having("tag")
        regions = table.having("region")
        self._regions = dict(
            zip(table.having("plate"), regions + regions[:1] * len(self.cars), strict=False)
        )
        self._omitted = self._omitted_fields(())
        self.zero_dates: dict[str, None] = {}
        """The placeholders that were read as no expiry."""

    def plates(self, line: Line, column: Column, statuses: Collection[Column]) -> list[str]:
        """The plates or tags in one cell, each with its region. Raises ValueError."""
        cell, region = line.cells[column.place], ""
        if column.field == "tag":
            return tags_in(cell)
        if (own := self._regions.get(column)) and own not in statuses:
            region = self._intact(line.cells[own.place], "region")
        plates = []
        for text in plates_in(cell):
            if isinstance(plate := read_plate(text, region), BadPlate):
                raise ValueError(plate.reason)
            if has_more_than_a_plate(text):
                raise not_one_plate(text)
            is_placeholder = not self._is_export and stands_for_no_plate(text)
            if is_placeholder or normalise_plate(text) in UNREAD_WORDS:
                raise ValueError(Coded(f"{text!r} is a placeholder, not a plate", "not_a_plate"))
            plates.append(plate)
        return plates

    def row(self, line: Line, statuses: Collection[Column]) -> PlateRow:
        """The row without its plate and its access. Raises ValueError."""
        texts = self.texts(line, statuses)
        start, end = texts["from"], texts["until"]
        if not start and len(both := _PERIOD.split(end)) == 2:
            start, end = both
        from_ms, until_ms = self._limit(start, is_end=False), self._limit(end, is_end=True)
        if from_ms is not None and until_ms is not None and until_ms <= from_ms:
            text = f"it ends ({end}) before it begins ({start})"
            raise ValueError(Coded(text, "ends_before_start"))
        if not self._is_export and is_improbable_end(until_ms, self._now_ms):
            raise ValueError(far_end(end))
        days, hours = (_limiting(texts[it].strip("[]")) for it in ("days", "hours"))
        flags = self._options.defaults
        terms = Terms(
            from_ms if start else flags.terms.from_ms,
            parse_days(days) if texts["days"] else flags.terms.days,
            unambiguous_hours(hours) if texts["hours"] else flags.terms.hours,
            texts["zone"] or flags.terms.zone,
            texts["permit"] or flags.terms.permit,
            texts["holder"] or flags.terms.holder,
        )
        omitted = self._omitted_fields(line.lacks) if line.lacks else self._omitted
        if start and "from_ms" in omitted:
            omitted = tuple(it for it in omitted if it != "from_ms")
        group, reason = texts["group"] or flags.group, texts["reason"] or flags.reason
        until_ms = until_ms if end else flags.until_ms
        return PlateRow(line.number, "", None, until_ms, group, reason, terms, omitted=omitted)

    def texts(self, line: Line, statuses: Collection[Column]) -> dict[str, str]:
        """The text of each field. Raises ValueError."""
        texts = dict.fromkeys(_FIELDS, "")
        for column in self._columns:
            field, cell = column.field or "", line.cells[column.place]
            if not cell or (field == "permit" and column in statuses):
                continue
            cell, earlier = self._intact(unescape_formula(cell), field), texts[field]
            is_text = field in _LENGTHS_MAX and (self._is_export or field in JOINED)
            if cell == earlier or (not is_text and is_empty(cell)):
                continue
            if earlier and field in JOINED:
                cell = earlier + JOINED[field] + cell
            elif earlier:
                date, clock = sorted((earlier, cell), key=is_clock)
                cell = _limiting(date) and (
                    joined(date, clock) if is_clock(clock) else f"{date} {clock}"
                )
                cell = cell or date
            if len(cell) > _LENGTHS_MAX.get(field, len(cell)):
                raise ValueError(f"the {field} has more than {_LENGTHS_MAX[field]} characters")
            texts[field] = cell
        texts["holder"] = "".join(filter(str.isprintable, texts["holder"])).strip()
        return texts

    def _intact(self, cell: str, field: str) -> str:
        """The tidy cell. Raises ValueError if its value is lost."""
        if not (self._is_export or field in JOINED) and is_error(cell):
            raise ValueError(error_reason(cell))
        if UNDECODED in cell:
            raise ValueError(f"the {field} has an incomplete character: type its text again")
        return tidy(cell)

    def _omitted_fields(self, lacks: Collection[int]) -> tuple[str, ...]:
        stated = {it.field for it in self._columns if it.place not in lacks}
        stated |= {"is_denied", *self._options.flagged}
        return tuple(it for it in KNOWN_FIELDS if it.removesuffix("_ms") not in stated)

    def _limit(self, text: str, *, is_end: bool) -> int | None:
        """The start or the end of an entry; None if it has none. Raises ValueError."""
        if not _limiting(text):
            return None
        start_ms = wall_ms(text, self._dates.order)
        if is_placeholder(start_ms) and (isinstance(start_ms, str) or start_ms < self._now_ms):
            if is_end:
                self.zero_dates[text] = None
            return None
        at_ms = end_ms(text, self._dates.order) if is_end else start_ms
        if isinstance(at_ms, int):
            return at_ms
        if self._dates.order is None and needs_order(text):
            raise Unclear(about_dates(self._dates.example(text)))
        raise ValueError(Coded(f"the time {text!r} {at_ms}", "not_a_time", cell=text))


def _limiting(text: str) -> str:
    """The text, or an empty one if it is a word such as ``never``."""
    return "" if not text[-1:].isdecimal() and plain(text) in WORDS["no_limit"] else text
