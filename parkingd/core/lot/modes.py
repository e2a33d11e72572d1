"""The registers from which the `Timetable` of each gate, and that of admission, is built.

| register               | value                                                    |
|------------------------|----------------------------------------------------------|
| ``gateN``              | `Hold.stored`, or ``auto``                               |
| ``openN``, ``closedN`` | `Weekly.stored`, or ``auto``                             |
| ``admit``              | ``all``, ``known``, or `Weekly.stored` with one of these |

A mode shares one register with its end or its hours, so concurrent writes cannot mix them.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from parkingd.core.lot.registers import (
    ADMIT,
    ALL,
    AUTO,
    CLOSED,
    KNOWN,
    OPEN,
    gate_key,
    gate_of,
    hours_gate_of,
    hours_key,
)
from parkingd.core.lot.timetables import CLOCK, Hold, SiteTime, Timetable, Weekly

ADMISSION: Final = 0
"""Takes the place of a gate's number for the timetable of admission."""
NO_HOURS: Final = "none"

_NEVER_SET: Final = Timetable()


def keys_of_timetable(gate: int) -> tuple[str, ...]:
    """The registers of this gate, or of `ADMISSION`, in the order of precedence."""
    if gate == ADMISSION:
        return (ADMIT,)
    return gate_key(gate), hours_key(CLOSED, gate), hours_key(OPEN, gate)


def shown_mode(key: str, stored: int | str) -> tuple[str, int | str] | None:
    """The key and the value for display, if they differ from those of this register."""
    if (gate := hours_gate_of(key)) is not None:
        return shown_hours(key.removesuffix(str(gate)), gate), hours_text(Weekly.of(stored))
    rule = Weekly.of(stored) if key == ADMIT else Hold.of(stored) if gate_of(key) else None
    return None if rule is None else (key, rule.value)


def mode_details(key: str, stored: int | str) -> tuple[tuple[str, int | str], ...]:
    """What `shown_mode` omits: the end of a hold, or the hours of admission."""
    if key == ADMIT and (weekly := Weekly.of(stored)):
        return (("hours", hours_text(weekly)),)
    if gate_of(key) and (hold := Hold.of(stored)) and hold.until_ms is not None:
        return (("until_ms", hold.until_ms),)
    return ()


def shown_hours(mode: str, gate: int) -> str:
    """The display name of the setting with the open or the closed hours of a gate."""
    return f"{mode}-hours-{gate}"


def hours_text(weekly: Weekly | None) -> str:
    """Days, hours and time zone, for people."""
    return NO_HOURS if weekly is None else weekly.terms.schedule


class Modes:
    """The timetables of one lot."""

    def __init__(self) -> None:
        self._stored: dict[str, int | str] = {}
        self._timetables = {ADMISSION: Timetable(otherwise=ALL)}
        self.timed: set[int] = set()
        """The gates whose mode depends on the time, and `ADMISSION` if it does; read only."""

    def absorb(self, key: str, stored: int | str) -> bool:
        """Take the winning value of a register. Returns False if it is not one of these."""
        gate = ADMISSION if key == ADMIT else gate_of(key) or hours_gate_of(key)
        if gate is None:
            return False
        self._stored[key] = stored
        timetable = _of_admission(stored) if gate == ADMISSION else self._of_gate(gate)
        self._timetables[gate] = timetable
        if timetable.is_timed:
            self.timed.add(gate)
        else:
            self.timed.discard(gate)
        return True

    def _of_gate(self, gate: int) -> Timetable:
        hold, *hours = (self._stored.get(key, AUTO) for key in keys_of_timetable(gate))
        weekly = (it for it in map(Weekly.of, hours) if it and it.value in (CLOSED, OPEN))
        return Timetable(Hold.of(hold), tuple(weekly))

    def timetable(self, gate: int) -> Timetable:
        """The timetable of this gate, or of `ADMISSION`."""
        return self._timetables.get(gate, _NEVER_SET)

    def value(self, gate: int, time: SiteTime) -> str:
        """The mode of this gate, or of `ADMISSION`."""
        timetable = self._timetables.get(gate)
        return AUTO if timetable is None else timetable.mode(time).value

    def gates_in(self, value: str, time: SiteTime) -> Iterator[int]:
        """The gates that are ``open`` or ``closed``, ascending. They may have been removed."""
        return (gate for gate in sorted(self._timetables) if self.value(gate, time) == value)

    def admits_only_known(self, gate: int, time: SiteTime) -> bool:
        """Whether this gate denies visitors in the mode ``auto``. It also does so if it might be
        closed at the true time."""
        timetable = self._timetables.get(gate, _NEVER_SET)
        if not time.is_trusted and timetable.mode(time).source == CLOCK:
            hold = timetable.hold_at(time.ms)
            if any(it is not None and it.value == CLOSED for it in (hold, *timetable.weekly)):
                return True
        return self._timetables[ADMISSION].mode(time).value == KNOWN


def _of_admission(stored: int | str) -> Timetable:
    weekly = Weekly.of(stored)
    if weekly is not None and weekly.value in (ALL, KNOWN):
        return Timetable(None, (weekly,), ALL if weekly.value == KNOWN else KNOWN, suspended=KNOWN)
    has_invalid_hours = "|" in str(stored)
    return Timetable(Hold(KNOWN if stored == KNOWN or has_invalid_hours else ALL))
