"""A model of the list of known plates and its writers: one cell for each plate and day.

It shares no code with the product. The rules for ordinary periods that overlap are too intricate
for it, so a write that depends on them raises `Intricate`, and the test does not send that write.
"""

from contextlib import suppress
from copy import deepcopy
from typing import NamedTuple

LAST_DAY = 60
"""The end of a period that has none."""

FLAG_WORDS = {"paid": False, "overdue": True, "confirmed": False, "no": False, "yes": True}
EXPLICIT_WORDS = {"allow": False, "stolen": True, "deny": True}
"""Whether each word blocks the car."""


class Intricate(Exception):
    """The model cannot say what this write does."""


class Row(NamedTuple):
    plate: str
    word: str = ""
    first: int | None = None
    end: int = LAST_DAY
    group: str = ""
    """Empty if the row names none."""
    note: str = ""
    holder: str = ""

    @property
    def blocks(self):
        return (FLAG_WORDS | EXPLICIT_WORDS).get(self.word, False)

    @property
    def is_ignored(self):
        return self.word == "cancelled"

    def days(self, today):
        return range(max(today, self.first or 0), self.end)


class Entry(NamedTuple):
    """What one write has put into its cells."""

    first: int
    end: int
    group: str = ""
    source: str | None = None
    """For a block: ``explicit``, ``word``, or empty if version 0.7.0 has stored it."""
    is_booking: bool = False
    is_cut: bool = False
    """Whether a later period has ended it. It would regain its end without that period."""

    @property
    def is_block(self):
        return self.source is not None

    @property
    def booking(self):
        """The name of the booking, or None."""
        return (self.group, self.first) if self.is_booking else None


def is_protected(cell, row, file):
    """Whether the cell is a block that the row must leave alone, because it has a flag's word."""
    is_by_word = cell.source == "word" or (cell.source == "" and file.has_blocking_flag)
    is_own = is_by_word and row.group in ("", cell.group)
    return cell.is_block and row.word in FLAG_WORDS and not is_own


def is_foreign_booking(cell, row):
    return cell.booking is not None and cell.group != row.group


class Page:
    """The cells of one plate."""

    def __init__(self, today):
        self.today = today
        self.cells: dict[int, Entry] = {}
        self.may_have_expired = False
        """Whether an expired ticket may be listed, from which a row would take what it lacks."""

    def pass_a_day(self):
        cell = self.cells.pop(self.today, None)
        self.today += 1
        if cell and not cell.is_booking and cell not in self.cells.values():
            self.may_have_expired = True

    def clear(self):
        self.cells, self.may_have_expired = {}, False

    def write(self, entry, spared=()):
        days = range(max(self.today, entry.first), entry.end)
        self.cells |= {day: entry for day in days if day not in spared}
        self.may_have_expired |= not days and not entry.is_booking

    def erase(self, days):
        self.cells = {day: it for day, it in self.cells.items() if day not in days}

    def days_with(self, condition):
        return {day for day, it in self.cells.items() if condition(it)}

    # --- people and booking programs -----------------------------------------------------

    def insert(self, entry):
        """`list add --keep-rest`."""
        self._require_uncut()
        self.write(entry)

    def remove(self, days):
        self._require_uncut()
        self.erase(days)

    def book(self, group, first, end):
        self.cancel(group, first)
        if self.days_with(
            lambda it: it.booking and it.group == group and it.first < end and first < it.end
        ):
            raise Intricate
        self.write(Entry(first, end, group, is_booking=True), spared=set(self.cells))

    def cancel(self, group, first):
        if self.days_with(lambda it: it.group == group and not (it.is_booking or it.is_block)):
            raise Intricate  # Such a ticket counts as a booking.
        self.erase(self.days_with(lambda it: it.booking == (group, first)))

    def require_one_period(self):
        if len(set(self.cells.values())) > 1:
            raise Intricate

    def _require_uncut(self):
        if self.days_with(lambda it: it.is_cut):
            raise Intricate

    # --- imports -------------------------------------------------------------------------

    def drop(self, group):
        """`--replace` with a file that lacks the plate."""
        if days := self.days_with(lambda it: it.group == group and not it.is_block):
            self.remove(days)

    def apply(self, row, file):
        """Returns the code of the warning or failure that must name the plate, if any."""
        has_dates, lacks_start = "until" in file.columns, "from" not in file.columns
        blocked = self.days_with(lambda it: it.is_block)
        protected = self.days_with(lambda it: is_protected(it, row, file))
        foreign = self.days_with(lambda it: is_foreign_booking(it, row))
        own = {day: it for day, it in self.cells.items() if day not in protected | foreign}
        if has_dates and lacks_start and (row.end <= self.today or (blocked and not row.word)):
            raise Intricate  # The row may end before the start that it keeps.
        if blocked and not row.word:
            if has_dates and min(self.cells) not in blocked:
                raise Intricate
            return "stays_denied"
        self._require_uncut()
        if any(it.is_booking for it in own.values()):
            raise Intricate
        if not own and self.may_have_expired and (lacks_start or not row.group):
            raise Intricate
        source = ("word" if row.word in FLAG_WORDS else "explicit") if row.blocks else None
        if source == "word" and any(it.source == "" for it in own.values()):
            raise Intricate  # The block gets its source only if the row changes something else.
        is_new_block = row.blocks and not own.keys() <= blocked
        if own and not (has_dates or is_new_block):
            for day, it in own.items():
                self.cells[day] = it._replace(group=row.group or it.group, source=source)
        else:
            self._replace_own(own, row, source, protected)
        return "blocks_stay" if protected.intersection(row.days(self.today)) else None

    def _replace_own(self, own, row, source, protected):
        """The row's period takes the place of the plate's own period, from its start on."""
        new = Entry(row.first or 0, row.end, row.group, source)
        if own:
            old, *others = set(own.values())
            has_gap = not set(range(self.today, max(own))) <= own.keys() | protected
            if others or has_gap or old.first > self.today:
                raise Intricate
            new = new._replace(group=row.group or old.group)
            self.erase([day for day in own if day >= new.first])
            if new.first < old.end:
                self.cells |= {day: old._replace(is_cut=True) for day in own if day < new.first}
        self.write(new, spared=protected)


def imported(before, file):
    """The file without the rows that the model cannot predict, the pages after its import, and the
    code with which the output must name each plate. The codes are None if the file is refused."""
    pages, rows, codes = deepcopy(before), [], {}
    for row in file.rows:
        with suppress(Intricate):
            if not row.is_ignored:
                codes[row.plate] = pages[row.plate].apply(row, file)
            rows.append(row)
    if not codes:
        raise Intricate
    file = file._replace(rows=tuple(rows))
    if file.replace:
        if not any(it.group == file.group and not (it.blocks or it.is_ignored) for it in rows):
            return file, before, None
        for plate, page in pages.items():
            if plate not in codes:
                page.drop(file.group)
            elif page.days_with(lambda it: it.is_booking and it.group == file.group):
                raise Intricate
    return file, pages, codes
