"""Timetables: the mode of a gate, and who is admitted, as a pure function of the time.

A *mode* is ``open``, ``closed`` or ``auto`` for a gate, and ``all`` or ``known`` for admission. The
first of these rules that applies decides:

1. A *hold*, which is a mode that a person has set, until its end.
2. Weekly hours. The closed hours of a gate precede its open hours.
3. The mode for all other times.

On a holiday, rules 2 and 3 of a timetable with weekly hours let no visitor in: ``open`` becomes
``auto``, and ``all`` becomes ``known``.

A time that is not trusted is only a lower bound. It suspends the weekly hours, and a hold that may
have ended.

All times are wall milliseconds.
"""

from collections.abc import Iterator
from typing import Final, NamedTuple

from parkingd.core.events.terms import weekly_phase
from parkingd.core.lot.holidays import Holidays
from parkingd.core.lot.registers import ALL, AUTO, KNOWN, MODES, OPEN
from parkingd.core.lot.weekly_hours import Weekly
from parkingd.core.time.zones import DAY_MS, local_day

DEFAULT: Final = "default"
PERSON: Final = "person"
TIMETABLE: Final = "timetable"
CLOCK: Final = "clock"
"""The sources of a mode. `CLOCK`: the timetable is suspended, because the time is not trusted."""

CYCLE_MS: Final = 17 * DAY_MS
"""Weekly hours that change nothing for this long never do, until holidays begin or end. A clock
change can skip one week's, and the search starts up to two days early."""

_ON_A_HOLIDAY: Final = {OPEN: AUTO, ALL: KNOWN}


class SiteTime(NamedTuple):
    """The present time, as far as a node knows it."""

    ms: int
    is_trusted: bool = True
    """False: the true time may be any amount later."""


class Hold(NamedTuple):
    """A mode that a person has set."""

    value: str
    until_ms: int | None = None

    @property
    def stored(self) -> str:
        """The value of the gate's register. It is one word, as a merge note requires."""
        return self.value if self.until_ms is None else f"{self.value}_{self.until_ms}"

    @classmethod
    def of(cls, stored: int | str) -> Hold | None:
        """The hold in the register of a gate; None for ``auto`` without an end, or if invalid."""
        value, _, end = str(stored).partition("_")
        if value in MODES and end.isascii() and end.isdecimal() and len(end) <= 14:
            return cls(value, int(end))
        return cls(value) if stored in MODES and stored != AUTO else None


class Calendar(NamedTuple):
    """The holidays, and the stored time zone of their dates."""

    holidays: Holidays = Holidays()
    zone: str = "UTC UTC0"

    def day(self, at_ms: int) -> int:
        """The local date at this time."""
        return local_day(self.zone, at_ms)[0]

    def phase(self, at_ms: int) -> tuple[bool, int]:
        """Whether this time is on a holiday, and the next time at which that may change."""
        day, until_ms = local_day(self.zone, at_ms)
        return self.holidays.has(day), until_ms

    def eves(self) -> Iterator[int]:
        """For each beginning and end of holidays, a time up to two days before it; ascending."""
        for first, last in self.holidays.periods:
            yield (first - 1) * DAY_MS
            yield last * DAY_MS


_NO_CALENDAR: Final = Calendar()


class Mode(NamedTuple):
    """The mode in effect."""

    value: str
    source: str
    until_ms: int | None = None
    """When it ends; None: never, or that is not known."""


class ModeChange(NamedTuple):
    """A change that the time alone causes."""

    at_ms: int
    old: Mode
    new: Mode


class Timetable:
    """The rules for one gate, or for admission. It is replaced when a register changes."""

    def __init__(
        self,
        hold: Hold | None = None,
        weekly: tuple[Weekly, ...] = (),
        otherwise: str = AUTO,
        suspended: str = AUTO,
        calendar: Calendar = _NO_CALENDAR,
    ) -> None:
        """``weekly`` is in the order of precedence. ``otherwise`` is the mode outside those hours,
        and ``suspended`` the mode while the time is not trusted."""
        self.hold = hold
        self.weekly = weekly
        self.is_timed = bool(weekly) or (hold is not None and hold.until_ms is not None)
        """Whether the mode depends on the time."""
        self._calendar = calendar
        self._otherwise = Mode(otherwise, DEFAULT)
        self._suspended = Mode(suspended, CLOCK)
        self._cached: tuple[range, Mode] = range(0), self._otherwise

    def rows_of(self, value: str) -> tuple[Weekly, ...]:
        """The weekly hours of this mode."""
        return tuple(it for it in self.weekly if it.value == value)

    def hold_at(self, at_ms: int) -> Hold | None:
        """The hold, unless it has ended by this time."""
        hold = self.hold
        return hold if hold is None or hold.until_ms is None or at_ms < hold.until_ms else None

    def mode(self, time: SiteTime) -> Mode:
        """The mode at this time."""
        if (hold := self.hold_at(time.ms)) is not None:
            if hold.until_ms is not None and not time.is_trusted:
                return self._suspended
            return Mode(hold.value, PERSON, hold.until_ms)
        if not self.weekly:
            return self._otherwise
        if not time.is_trusted:
            return self._suspended
        valid_ms, mode = self._cached
        if time.ms not in valid_ms:
            mode = self._weekly_mode(time.ms)
            self._cached = range(time.ms, mode.until_ms or time.ms + DAY_MS), mode
        return mode

    def value_after(self, mode: Mode) -> str | None:
        """The mode that follows this one; None if it has no end."""
        if mode.until_ms is None:
            return None
        return self._weekly_value(mode.until_ms)[0] if self.weekly else self._otherwise.value

    def changes(self, after_ms: int, upto_ms: int) -> Iterator[ModeChange]:
        """The changes in this period, in order."""
        old = self.mode(SiteTime(after_ms))
        while old.until_ms is not None and old.until_ms <= upto_ms:
            new = self.mode(SiteTime(old.until_ms))
            if new.value != old.value:
                yield ModeChange(old.until_ms, old, new)
            old = new

    def _weekly_mode(self, at_ms: int) -> Mode:
        value, edge_ms = self._weekly_value(at_ms)
        for start_ms in (at_ms, *self._calendar.eves()):
            edge_ms = max(edge_ms, start_ms)
            while edge_ms < start_ms + CYCLE_MS:
                following, next_edge_ms = self._weekly_value(edge_ms)
                if following != value:
                    return Mode(value, TIMETABLE, edge_ms)
                edge_ms = next_edge_ms
        return Mode(value, TIMETABLE)

    def _weekly_value(self, at_ms: int) -> tuple[str, int]:
        """The mode by the hours and the holidays, and the next time at which it may change."""
        phases = [(it.value, weekly_phase(it.terms, at_ms)) for it in self.weekly]
        value = next((value for value, phase in phases if phase.applies), self._otherwise.value)
        is_holiday, next_day_ms = self._calendar.phase(at_ms)
        if is_holiday:
            value = _ON_A_HOLIDAY.get(value, value)
        return value, min(next_day_ms, *(phase.until_ms for _, phase in phases))
