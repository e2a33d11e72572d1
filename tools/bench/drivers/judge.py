"""Judges a day from outside: by the plan, the relays' pulses and the messages that have arrived.

It knows no warning code and no timer of the product. docs/internals/benchmark.md defines the
figures.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

from tools.bench.drivers.plan import ENTRANCE, Day, Driver, Fault, Trouble

PROMPT_S: Final = 2
RUN_DRIVERS: Final = 3
TOLD_S: Final = 180
"""How long after a waiting driver a message is still news."""
AFTERMATH_S: Final = 10
"""A fault is still the cause for this long after its end, while connections return."""
MISREAD: Final = "misread"

_MACHINE: Final = "machine"


class Switching(NamedTuple):
    """A pulse that a relay has received."""

    at_s: float
    gate: int


class Message(NamedTuple):
    at_s: float
    title: str
    is_all_clear: bool = False

    @property
    def subject(self) -> int | str | None:
        """The gate that the title names, or `_MACHINE`. Only the entrance uses the broker."""
        if gate := re.search(r"(?i)\bgate[ -](\d+)", self.title):
            return int(gate[1])
        if re.search(r"(?i)\b(mqtt|broker)\b", self.title):
            return ENTRANCE
        return _MACHINE if re.search(r"(?i)\blane-\d", self.title) else None


class Matter(NamedTuple):
    """Something that is worth a message: a dead machine, or holders who wait for one cause."""

    subject: int | str
    cause: Fault | str
    begin_s: float
    end_s: float
    """A later warning is stale."""
    waiting: Sequence[Driver] = ()


class Verdict(NamedTuple):
    delayed_holders: Counter[str]
    """Cause -> the holders without a pulse within `PROMPT_S`."""
    admitted_strangers: int
    runs: list[Matter]
    untold_runs: list[Matter]
    needless_messages: list[Message]
    pulse_counts: list[int]
    """For each car that got any."""


def judge(day: Day, pulses: Sequence[Switching], messages: Sequence[Message]) -> Verdict:
    """A pulse belongs to the driver who is at its gate."""
    waits_s = {it: _waits_s(it, pulses) for it in day.drivers}
    holders = [it for it in day.drivers if it.is_holder]
    delayed = [it for it in holders if not waits_s[it] or min(waits_s[it]) > PROMPT_S]
    matters = _matters(day, [it for it in holders if not waits_s[it]])
    told_s, needless = _read(messages, matters)
    runs = [it for it in matters if len(it.waiting) >= RUN_DRIVERS]
    return Verdict(
        delayed_holders=Counter(name_of(_cause(day, it, bool(waits_s[it]))) for it in delayed),
        admitted_strangers=sum(1 for it in day.drivers if not it.is_holder and waits_s[it]),
        runs=runs,
        untold_runs=[it for it in runs if not _is_in_time(it, told_s.get(it))],
        needless_messages=needless,
        pulse_counts=[len(it) for it in waits_s.values() if it],
    )


def name_of(cause: Fault | str) -> str:
    return cause.trouble.text if isinstance(cause, Fault) else cause


def _waits_s(driver: Driver, pulses: Iterable[Switching]) -> list[float]:
    times_s = (it.at_s for it in pulses if it.gate == driver.gate)
    return [it - driver.at_s for it in times_s if driver.at_s <= it < driver.leaves_s]


def _is_in_time(run: Matter, told_s: float | None) -> bool:
    return told_s is not None and told_s <= run.waiting[RUN_DRIVERS - 1].at_s + TOLD_S


def _cause(day: Day, driver: Driver, has_pulse: bool) -> Fault | str:
    """The plan's strongest reason why this holder did not pass at once."""
    present = [
        it
        for it in day.faults
        if it.trouble.gate in (driver.gate, None)
        and (it.is_active(driver.at_s) or it.is_active(driver.at_s - AFTERMATH_S))
    ]
    for fault in present:
        if fault.trouble in (Trouble.BROKER_CLOSES, Trouble.RELAY_DROPS_OUT):
            return fault
    if driver.gate == ENTRANCE and driver.reading != driver.plate and not has_pulse:
        return MISREAD
    if driver.late_s:
        return "late plate"
    return present[0] if present else "no fault"


def _matters(day: Day, waiting: Iterable[Driver]) -> list[Matter]:
    """The matters of the day, those of planned faults first. Misread holders make none, because no
    program can tell them from strangers."""
    groups: defaultdict[tuple[int, Fault | str], list[Driver]] = defaultdict(list)
    for driver in waiting:
        groups[driver.gate, _cause(day, driver, has_pulse=False)].append(driver)
    matters = [
        Matter(gate, cause, drivers[0].at_s, drivers[-1].at_s + TOLD_S, tuple(drivers))
        for (gate, cause), drivers in groups.items()
        if cause != MISREAD
    ]
    deaths = (it for it in day.faults if it.trouble is Trouble.MACHINE_DIES)
    matters += [Matter(_MACHINE, it, it.begin_s, it.end_s + AFTERMATH_S) for it in deaths]
    return sorted(matters, key=lambda it: (not isinstance(it.cause, Fault), -it.begin_s))


def _read(
    messages: Iterable[Message], matters: Sequence[Matter]
) -> tuple[dict[Matter, float], list[Message]]:
    """When each matter was first reported, and the messages that reported none."""
    told_s: dict[Matter, float] = {}
    seen: set[tuple[Matter, str]] = set()
    needless = []
    for message in sorted(messages):
        candidates = told_s if message.is_all_clear else matters
        matter = next((it for it in candidates if _reports(message, it)), None)
        if matter is None or (matter, message.title) in seen:
            needless.append(message)
        else:
            seen.add((matter, message.title))
            told_s.setdefault(matter, message.at_s)
    return told_s, needless


def _reports(message: Message, matter: Matter) -> bool:
    """Whether this message is a true warning of the matter, or its true all-clear."""
    if message.subject != matter.subject:
        return False
    fault = matter.cause if isinstance(matter.cause, Fault) else None
    if message.is_all_clear:
        return fault is None or fault.end_s <= message.at_s <= fault.end_s + TOLD_S
    is_relay_faulty = fault and fault.trouble in (Trouble.RELAY_IS_SLOW, Trouble.RELAY_DROPS_OUT)
    if re.search(r"(?i)\b(relay|barrier)\b", message.title) and not is_relay_faulty:
        return False
    return matter.begin_s <= message.at_s <= matter.end_s
