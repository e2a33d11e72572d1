"""How well each camera reads: its unreadable plates and unmatched exits in the last day.

Every node counts the cars of all nodes, each once and by its best reading. A camera has become
*worse* when too many of its last `RECENT` cars have the same fault, and the fraction of that fault
was below half that limit at some earlier time. So a fraction that was high from the start causes no
warning. Examples are an induction loop, which reads no plate, and the exits of cars that were
parked before the site was set up.
"""

from collections import Counter, defaultdict
from dataclasses import dataclass, field
from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.values.limits import DEVICE_REPORTS_MAX
from parkingd.protocol.wire.messages import ApproachSeen
from parkingd.protocol.wire.reports import Quality

HOUR_MS: Final = 3_600_000
HOURS: Final = 24
"""The number of whole hours that are counted, in addition to the current one."""
RECENT: Final = 50
CARS_MIN: Final = 10
"""The minimum number of cars that can show that a camera reads well."""

CARS, EXITS = "cars", "exits"
UNREADABLE, UNMATCHED = "unreadable", "unmatched"
LIMITS: Final = {UNREADABLE: 12, UNMATCHED: 20}
"""For each fault, how many of the last `RECENT` cars must have it for a warning. If halved, a
camera that reads 90 % of the plates gets a warning by chance. If doubled, only a nearly blind
camera gets one."""


@dataclass(slots=True)
class _Camera:
    hours: defaultdict[int, Counter[str]] = field(default_factory=lambda: defaultdict(Counter))
    recent: dict[bytes, tuple[int, set[str]]] = field(default_factory=dict)
    """Car -> when it was first read, and the fields of `Quality` that count it."""
    is_worse: dict[str, bool] = field(default_factory=dict)
    """Fault -> whether it has become frequent. A fault has no entry until it has been rare once."""

    def count(self, car: bytes, counters: set[str], now: Now) -> None:
        """Count one reading of a car. ``counters`` names the counters that apply to it, such as
        `UNREADABLE`.

        A car that is read several times counts once, and only in the counters that apply to every
        reading. For example, it does not count as unreadable if one reading had a plate.
        """
        read_ms = now.mono_ms
        if car in self.recent:
            read_ms, earlier = self.recent[car]
            self.hours[read_ms // HOUR_MS].subtract(earlier)
            counters = counters & earlier
        self.recent[car] = read_ms, counters
        self.hours[read_ms // HOUR_MS].update(counters)
        if len(self.hours) > HOURS + 1:
            del self.hours[min(self.hours)]
        if len(self.recent) > RECENT:
            del self.recent[next(iter(self.recent))]

    def judge(self) -> None:
        """Update `is_worse`: whether the fraction of unreadable plates or unmatched exits among the
        recent cars has risen too high."""
        cars = [counters for _, counters in self.recent.values()]
        exits = [it for it in cars if EXITS in it]
        unreadable = sum(1 for it in cars if UNREADABLE in it)
        unmatched = sum(1 for it in exits if UNMATCHED in it and UNREADABLE not in it)
        self._judge_fault(UNREADABLE, unreadable, len(cars))
        self._judge_fault(UNMATCHED, unmatched, len(exits))

    def _judge_fault(self, fault: str, faulty: int, total: int) -> None:
        is_below_half_limit = 2 * faulty * RECENT < LIMITS[fault] * total
        if total >= CARS_MIN and is_below_half_limit:
            self.is_worse[fault] = False
        elif faulty >= LIMITS[fault] and fault in self.is_worse:
            self.is_worse[fault] = True


class ReadingQuality:
    """Counts the cars of each camera, at one node. It stores no plates."""

    def __init__(self) -> None:
        self._cameras: dict[str, _Camera] = {}

    def count(self, seen: ApproachSeen, now: Now) -> None:
        """Count a reading, if the message reports one."""
        if seen.camera and len(self._cameras) < DEVICE_REPORTS_MAX:
            self._cameras.setdefault(seen.camera, _Camera())
        if (camera := self._cameras.get(seen.camera)) is None:
            return
        camera.count(seen.car.id, _counters_of(seen), now)
        camera.judge()

    def excuse_unmatched(self, since_ms: int, now: Now) -> None:
        """A partition that began at this monotonic time has healed. The recent exits since then no
        longer count as unmatched, because their entries may have been on the other side."""
        for camera in self._cameras.values():
            for car, (read_ms, counters) in list(camera.recent.items()):
                if read_ms >= since_ms and UNMATCHED in counters:
                    camera.count(car, counters - {UNMATCHED}, now)
            camera.judge()

    def of(self, name: str, now: Now) -> Quality:
        """The counts of this camera in the current hour and the 24 before it."""
        camera = self._cameras.get(name) or _Camera()
        first_hour = now.mono_ms // HOUR_MS - HOURS
        day = [counts for hour, counts in camera.hours.items() if hour >= first_hour]

        def total(counter: str) -> int:
            return sum(counts[counter] for counts in day)

        worse = next((it for it in LIMITS if camera.is_worse.get(it)), "")
        reads_well = camera.is_worse.get(UNREADABLE) is False
        return Quality(
            total(CARS), total(UNREADABLE), total(EXITS), total(UNMATCHED), worse, reads_well
        )


def _counters_of(seen: ApproachSeen) -> set[str]:
    """The fields of `Quality` in which this reading counts."""
    counters = {CARS}
    if not seen.car.is_entry:
        counters.add(EXITS)
    if seen.is_unreadable:
        counters.add(UNREADABLE)
    if seen.is_unmatched:
        counters.add(UNMATCHED)
    return counters
