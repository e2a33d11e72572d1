"""How well each camera reads: its unreadable plates and unmatched exits in the last day.

Every node counts the cars of all nodes, each once and by its best reading. A camera has become
*worse* when too many of its last `RECENT` cars have one fault, after a time with less than half
that share. So a loop that reads no plate is no warning, and nor are the exits of cars that were
parked before the site was set up.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import dataclass, field
from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.values.limits import DEVICE_REPORTS_MAX
from parkingd.protocol.wire.messages import ApproachSeen, Quality

HOUR_MS: Final = 3_600_000
RECENT: Final = 50
CARS_MIN: Final = 10
"""So many cars show that a camera reads well."""

UNREADABLE, UNMATCHED = "unreadable", "unmatched"
LIMITS: Final = {UNREADABLE: 12, UNMATCHED: 20}
"""Of `RECENT` cars. Half: a camera that reads 90 % of the plates warns by chance. Double: only one
that is nearly blind warns."""


@dataclass(slots=True)
class _Camera:
    hours: defaultdict[int, Counter[str]] = field(default_factory=lambda: defaultdict(Counter))
    recent: dict[bytes, tuple[int, set[str]]] = field(default_factory=dict)
    """Car -> its hour, and the fields of `Quality` in which it counts."""
    is_worse: dict[str, bool] = field(default_factory=dict)
    """By fault, once the camera has been good."""


class ReadingQuality:
    """The counts of one node. They have no plate."""

    def __init__(self) -> None:
        self._cameras: dict[str, _Camera] = {}

    def count(self, seen: ApproachSeen, now: Now) -> None:
        """Count a reading, if the message reports one."""
        if seen.camera and len(self._cameras) < DEVICE_REPORTS_MAX:
            self._cameras.setdefault(seen.camera, _Camera())
        if (camera := self._cameras.get(seen.camera)) is None:
            return
        facts = {UNREADABLE: seen.is_unreadable, UNMATCHED: seen.is_unmatched}
        facts |= {"cars": True, "exits": not seen.car.is_entry}
        new, hours, recent = {it for it in facts if facts[it]}, camera.hours, camera.recent
        hour, old = recent.get(seen.car.id, (now.mono_ms // HOUR_MS, set()))
        new &= old or new
        recent[seen.car.id] = hour, new
        hours[hour].subtract(old)
        hours[hour].update(new)
        if len(hours) > 24 + 1:
            del hours[min(hours)]
        if len(recent) > RECENT:
            del recent[next(iter(recent))]
        for fault, among in ((UNREADABLE, "cars"), (UNMATCHED, "exits")):
            cars = [it for _, it in recent.values() if among in it]
            bad = sum(fault in it and (fault == UNREADABLE or UNREADABLE not in it) for it in cars)
            if len(cars) >= CARS_MIN and 2 * bad * RECENT < LIMITS[fault] * len(cars):
                camera.is_worse[fault] = False
            elif bad >= LIMITS[fault] and fault in camera.is_worse:
                camera.is_worse[fault] = True

    def of(self, name: str, now: Now) -> Quality:
        """The counts of this camera in the current hour and the 24 before it."""
        camera, first = self._cameras.get(name) or _Camera(), now.mono_ms // HOUR_MS - 24
        day = [it for hour, it in camera.hours.items() if hour >= first]
        cars, unreadable, exits, unmatched = (
            sum(it[name] for it in day) for name in ("cars", UNREADABLE, "exits", UNMATCHED)
        )
        worse = next((it for it in LIMITS if camera.is_worse.get(it)), "")
        reads_well = camera.is_worse.get(UNREADABLE) is False
        return Quality(cars, unreadable, exits, unmatched, worse, reads_well)
