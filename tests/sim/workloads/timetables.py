"""Workload for timetables, and the reference by which `permits` judges the decisions under them.

Hours begin or end at the next full minute, and holds last for seconds, so modes change while faults
are in progress. The reference reads the registers' texts, and takes local times from `zoneinfo`.
"""

from collections.abc import Iterator, Mapping
from datetime import datetime, timedelta
from random import Random
from typing import TYPE_CHECKING, NamedTuple
from zoneinfo import ZoneInfo

from parkingd.carpark.api.commands import Command, SetMode, SetRule, SetTimetable
from parkingd.core.events.terms import Terms
from tests.sim.engine.clock import EPOCH_MS

if TYPE_CHECKING:
    from tests.sim.workloads.workload import Workload

ZONES = ("Europe/Berlin CET-1CEST,M3.5.0,M10.5.0/3", "Pacific/Auckland NZST-12NZDT,M9.5.0,M4.1.0/3")
DAYS = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")


def _local(zone: str, at_ms: int) -> datetime:
    return datetime.fromtimestamp(at_ms / 1_000, ZoneInfo(zone.split(maxsplit=1)[0]))


def hours_with_edge(rng: Random, edge_ms: int) -> Terms:
    """Days and hours that begin or end with the minute of this time."""
    zone = rng.choice(ZONES)
    edge = _local(zone, edge_ms)
    start, end = sorted((edge, edge + timedelta(hours=rng.choice((-23, -1, 1, 23)))))
    days = rng.choice(("", DAYS[start.weekday()], DAYS[edge.weekday()]))
    return Terms(days=days, hours=f"{start:%H:%M}-{end:%H:%M}", zone=zone)


def is_within(days: str, hours: str, zone: str, at_ms: int) -> bool:
    """Whether hours that `hours_with_edge` has made apply at this time."""
    local, (start, end) = _local(zone, at_ms), hours.split("-")
    time = f"{local:%H:%M}"
    is_hour = start <= time < end if start < end else time >= start or time < end
    began = local - timedelta(days=time < start)
    return is_hour and days in ("", DAYS[began.weekday()])


class Reference(NamedTuple):
    """What these registers mean at one time."""

    registers: Mapping[str, int | str]
    at_ms: int
    is_trusted: bool

    def rule_at(self, gate: int | None) -> str:
        """``open``, ``closed``, or whom the gate admits: ``known`` or ``all``."""
        hold, _, end = self._text(f"gate{gate}").partition("_")
        is_held = self.at_ms < int(end) if end else hold in ("open", "closed")
        if is_held and (self.is_trusted or not end):
            return self._admitted() if hold == "auto" else hold
        if not self.is_trusted:
            may_be_closed = "|" in self._text(f"closed{gate}") or (is_held and hold == "closed")
            return "known" if may_be_closed else self._admitted()
        modes = (mode for mode in ("closed", "open") if self._applies(f"{mode}{gate}"))
        return next(modes, self._admitted())

    def _admitted(self) -> str:
        word, has_hours, _ = self._text("admit").partition("|")
        if not has_hours:
            return word or "all"
        return "all" if self.is_trusted and self._applies("admit") == (word == "all") else "known"

    def _applies(self, key: str) -> bool:
        if "|" not in self._text(key):
            return False
        _, days, hours, zone = self._text(key).split("|")
        return is_within(days, hours, zone, self.at_ms)

    def _text(self, key: str) -> str:
        return str(self.registers.get(key, ""))


class Timetables:
    """Sets the hours of gates and of admission, and holds that end."""

    def __init__(self, workload: Workload) -> None:
        self._workload = workload
        self._rng = workload.cluster.streams.stream("timetables")

    def begin(self, every_ms: int) -> None:
        """Schedule changes at this mean interval."""
        if every_ms:
            self._workload.cluster.at(4_000, self._act, every_ms)

    def reopenings(self) -> Iterator[Command]:
        """The commands after which no gate is closed."""
        options = self._workload.cluster.options
        for gate in range(1, options.gates + 1) if options.timetable_every_ms else ():
            yield SetTimetable(gate, "closed", (), self._rng.randbytes(16))
            yield SetMode(gate, "auto", self._rng.randbytes(16))

    def _act(self, every_ms: int) -> None:
        workload, cluster = self._workload, self._workload.cluster
        if not workload.is_over:
            workload.ask(self._command(), lambda _: None)
            delay_ms = 1 + int(self._rng.expovariate(1 / every_ms))
            cluster.at(cluster.time_ms + delay_ms, self._act, every_ms)

    def _command(self) -> Command:
        rng, cluster = self._rng, self._workload.cluster
        gate, request = rng.randrange(cluster.options.gates) + 1, rng.randbytes(16)
        mode = rng.choice(("open", "closed"))
        hours = hours_with_edge(rng, EPOCH_MS + cluster.time_ms + 60_000)
        weights: dict[Command, int] = {
            SetTimetable(gate, mode, (hours,), request, replace=True): 4,
            SetTimetable(gate, mode, (), request): 1,
            SetMode(gate, rng.choice((mode, "auto")), request, for_s=rng.randrange(1, 15)): 3,
            SetRule("admit", rng.choice(("all", "known")), request, rows=(hours,), replace=True): 2,
        }
        return rng.choices(list(weights), list(weights.values()))[0]
