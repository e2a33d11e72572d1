"""Judges a day from outside: by the plan, the relays' pulses and the messages that have arrived.

It knows no warning code and no timer of the product. `Verdict` defines the figures.

A holder *waits* if the first attempt brings no pulse. The cause is taken from the plan: a fault, a
misreading, a second visit, a late plate, or none. A *run* is at least `RUN_DRIVERS` holders who
wait at one gate for one cause.

These messages are *needed*:

- the first message about a driver who waits, whether holder or stranger;
- a warning that names the gate or its broker, from the first waiting holder until `TOLD_S` after
  the last;
- a warning that names a machine while one is dead, or says that the stuck relay stays on, until
  `AFTERMATH_S` after the fault;
- the all-clear of such a warning, within `TOLD_S` after the end of its fault.

No message may blame a relay that works, or repeat a title for one cause.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from math import inf
from typing import Final, NamedTuple

from tools.bench.drivers.plan import ENTRANCE, EXIT, OUTAGES, STAY_S, Day, Driver, Fault, Trouble

PROMPT_S: Final = 2
HELPED_S: Final = 60
"""Within this time, a holder must get through or cause a message."""
RUN_DRIVERS: Final = 3
TOLD_S: Final = 180
"""How long after a waiting driver a message is still news."""
AFTERMATH_S: Final = 10
"""A fault is still the cause for this long after its end, while connections return."""
MISREAD: Final = "misread"
SECOND_VISIT: Final = "second visit"

_MACHINE: Final = "machine"
_RELAY_TROUBLES: Final = (Trouble.RELAY_IS_SLOW, Trouble.RELAY_DROPS_OUT, Trouble.RELAY_STICKS)


class Switching(NamedTuple):
    """A pulse that a relay has received."""

    at_s: float
    gate: int


class Message(NamedTuple):
    at_s: float
    title: str
    is_all_clear: bool = False
    lines: Sequence[str] = ()
    """The lines of the body."""

    @property
    def further_warnings(self) -> list[Message]:
        """Each line that may report a matter, as a message of its own. A title names only one of
        the matters that arise together."""
        lines = (it for it in self.lines if not re.match(r"(?i)resolved|not repaired", it))
        return [] if self.is_all_clear else [Message(self.at_s, it) for it in lines]

    @property
    def subject(self) -> int | str | None:
        """The gate that the title names, or `_MACHINE`. Only the entrance uses the broker."""
        if gate := re.search(r"(?i)\bgate[ -](\d+)", self.title):
            return int(gate[1])
        if re.search(r"(?i)\b(mqtt|broker)\b", self.title):
            return ENTRANCE
        return _MACHINE if re.search(r"(?i)\blane-\d", self.title) else None

    @property
    def is_about_driver(self) -> bool:
        """Whether the message is about one driver, and not about the state of a part."""
        return re.search(r"(?i)\bdriver waits\b", self.title) is not None

    @property
    def blames_relay(self) -> bool:
        return re.search(r"(?i)\b(relay|barrier)\b", self.title) is not None


class Matter(NamedTuple):
    """Something that is worth a message: a dead machine, a stuck relay, or holders who wait for
    one cause."""

    subject: int | str
    cause: Fault | str
    begin_s: float
    end_s: float
    """A later warning is stale."""
    waiting: Sequence[Driver] = ()

    @property
    def trouble(self) -> Trouble | None:
        return self.cause.trouble if isinstance(self.cause, Fault) else None

    @property
    def due_s(self) -> float | None:
        """The time by which somebody must be told; None if a message is only allowed."""
        if self.trouble is Trouble.RELAY_STICKS and not self.waiting:
            return self.begin_s + TOLD_S
        if len(self.waiting) >= RUN_DRIVERS:
            return self.waiting[RUN_DRIVERS - 1].at_s + TOLD_S
        return None


class Verdict(NamedTuple):
    delayed_holders: Counter[str]
    """Cause -> the holders without a pulse within `PROMPT_S` after the camera has read the plate.
    Entries and exits count, also during an outage."""
    admitted_strangers: int
    """The strangers with any pulse while they are at the gate."""
    runs: list[Matter]
    """The matters of which somebody must be told: runs of waiting holders, and stuck relays."""
    untold_runs: list[Matter]
    """Those without a needed message about the matter or one of its holders by `Matter.due_s`."""
    needless_messages: list[Message]
    forgotten_holders: dict[Driver, str]
    """The holders without a pulse or a message within `HELPED_S`, each with the cause."""
    pulse_counts: list[int]
    """For each car that got any."""


def judge(day: Day, pulses: Sequence[Switching], messages: Sequence[Message]) -> Verdict:
    """A pulse belongs to the driver who is at its gate."""
    waits_s = {it: _waits_s(it, pulses) for it in day.drivers}
    wait_s = {it: min(waits_s[it], default=inf) for it in day.drivers}
    holders = [it for it in day.drivers if it.is_holder]
    causes = {it: _cause(day, it, wait_s[it]) for it in holders if wait_s[it] > PROMPT_S}
    matters = _matters(day, {it: causes[it] for it in causes if _has_waited(it, wait_s[it])})
    inbox = _Inbox(day, wait_s, matters)
    needless = [it for it in sorted(messages) if not inbox.accept(it)]
    runs = [it for it in matters if it.due_s is not None]
    return Verdict(
        delayed_holders=Counter(map(name_of, causes.values())),
        admitted_strangers=sum(1 for it in day.drivers if not it.is_holder and waits_s[it]),
        runs=runs,
        untold_runs=[it for it in runs if not inbox.has_told_of_matter(it)],
        needless_messages=needless,
        forgotten_holders={
            it: name_of(cause)
            for it, cause in causes.items()
            if wait_s[it] > HELPED_S and not inbox.has_told_of_driver(it)
        },
        pulse_counts=[len(it) for it in waits_s.values() if it],
    )


def name_of(cause: Fault | str) -> str:
    return cause.trouble.text if isinstance(cause, Fault) else cause


def _waits_s(driver: Driver, pulses: Iterable[Switching]) -> list[float]:
    times_s = (it.at_s for it in pulses if it.gate == driver.gate)
    return [it - driver.at_s for it in times_s if driver.at_s <= it < driver.leaves_s]


def _has_waited(driver: Driver, wait_s: float) -> bool:
    """Whether the first attempt has brought no pulse at all."""
    return wait_s >= driver.late_s + STAY_S


def _faults_at(day: Day, driver: Driver) -> list[Fault]:
    """The faults that this driver meets."""
    times_s = range(driver.at_s - AFTERMATH_S, driver.at_s + 1)
    return [it for it in day.faults if it.strikes(driver.gate) and any(map(it.is_active, times_s))]


def _cause(day: Day, driver: Driver, wait_s: float) -> Fault | str:
    """The plan's strongest reason why this holder did not pass at once."""
    present = _faults_at(day, driver)
    for fault in present:
        if fault.trouble in OUTAGES:
            return fault
    if driver.gate != EXIT and wait_s > driver.late_s + PROMPT_S:
        if driver.reading != driver.plate:
            return MISREAD
        if driver.is_back:
            return SECOND_VISIT
    if driver.late_s:
        return "late plate"
    return present[0] if present else "no fault"


def _matters(day: Day, waiting: Mapping[Driver, Fault | str]) -> list[Matter]:
    """The matters of the day, those of planned faults first. Misread holders make none, because no
    program can tell them from strangers."""
    groups: defaultdict[tuple[int, Fault | str], list[Driver]] = defaultdict(list)
    for driver, cause in waiting.items():
        groups[driver.gate, cause].append(driver)
    matters = [
        Matter(gate, cause, drivers[0].at_s, drivers[-1].at_s + TOLD_S, tuple(drivers))
        for (gate, cause), drivers in groups.items()
        if cause != MISREAD
    ]
    subjects: dict[Trouble, int | str] = {
        Trouble.MACHINE_DIES: _MACHINE,
        Trouble.RELAY_STICKS: EXIT,
    }
    matters += [
        Matter(subjects[it.trouble], it, it.begin_s, it.end_s + AFTERMATH_S)
        for it in day.faults
        if it.trouble in subjects
    ]
    return sorted(matters, key=lambda it: (not isinstance(it.cause, Fault), -it.begin_s))


class _Inbox:
    """What the messages have told the recipient. It takes them in the order of their arrival."""

    def __init__(self, day: Day, wait_s: Mapping[Driver, float], matters: Sequence[Matter]) -> None:
        self._day, self._wait_s, self._matters = day, wait_s, matters
        self._told_s: dict[Driver, float] = {}
        self._news: dict[Matter, list[Message]] = {}
        """The warnings and all-clears of each matter that has had a warning."""

    def accept(self, message: Message) -> bool:
        """Note what a message tells. Returns whether it was needed, which its title decides."""
        if message.is_about_driver and not message.is_all_clear:
            return self._accept_driver(message)
        is_needed = self._accept_matter(message)
        for warning in message.further_warnings:
            self._accept_matter(warning)
        return is_needed

    def has_told_of_matter(self, matter: Matter) -> bool:
        """Whether the matter's warning, or a message about one of its drivers, has come in time."""
        times_s = [it.at_s for it in self._news.get(matter, ())]
        times_s += [self._told_s[it] for it in matter.waiting if it in self._told_s]
        return matter.due_s is not None and min(times_s, default=inf) <= matter.due_s

    def has_told_of_driver(self, driver: Driver) -> bool:
        """Whether a message about the driver, or a warning of the driver's matter, has come within
        `HELPED_S`. No node learns of a driver while the broker is closed, so then an earlier
        warning counts too, unless it was resolved."""
        if driver in self._told_s:
            return True
        matter = next((it for it in self._news if driver in it.waiting), None)
        if matter is None:
            return False
        news = [it for it in self._news[matter] if it.at_s <= driver.at_s + HELPED_S]
        if any(it.at_s >= driver.at_s and not it.is_all_clear for it in news):
            return True
        earlier = [it for it in news if it.at_s < driver.at_s]
        is_open = bool(earlier) and not earlier[-1].is_all_clear
        return is_open and matter.trouble is Trouble.BROKER_CLOSES

    def _accept_matter(self, message: Message) -> bool:
        candidates = self._news if message.is_all_clear else self._matters
        matter = next((it for it in candidates if _reports(message, it)), None)
        if matter is None or any(it.title == message.title for it in self._news.get(matter, ())):
            return False
        self._news.setdefault(matter, []).append(message)
        return True

    def _accept_driver(self, message: Message) -> bool:
        """The message is about the last driver who has come to its gate. It may take `PROMPT_S` to
        arrive, so the driver must have waited at that earlier time."""
        sent_s = message.at_s - PROMPT_S
        came = [it for it in self._day.drivers if it.gate == message.subject and it.at_s < sent_s]
        if not came or (driver := came[-1]) in self._told_s:
            return False
        if self._wait_s[driver] <= sent_s - driver.at_s or message.at_s > driver.at_s + HELPED_S:
            return False
        troubles = (it.trouble for it in _faults_at(self._day, driver))
        if message.blames_relay and not any(it in _RELAY_TROUBLES for it in troubles):
            return False
        self._told_s[driver] = message.at_s
        return True


def _reports(message: Message, matter: Matter) -> bool:
    """Whether this message is a true warning of the matter, or its true all-clear."""
    if message.subject != matter.subject:
        return False
    if message.is_all_clear:
        fault = matter.cause
        return isinstance(fault, str) or fault.end_s <= message.at_s <= fault.end_s + TOLD_S
    if message.blames_relay and matter.trouble not in _RELAY_TROUBLES:
        return False
    if matter.trouble is Trouble.RELAY_STICKS and not re.search(r"(?i)\bstays\b", message.title):
        return False
    return matter.begin_s <= message.at_s <= matter.end_s
