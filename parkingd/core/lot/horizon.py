"""The horizon: the replicated time before which `count likely` ignores all tombstones.

Each node drops old tombstones at its own pace, but all nodes must compute the same count. So the
count reads only the tombstones after the horizon, and no node drops such a tombstone. One node
advances the horizon (`carpark.reconcile.count_horizon`). Two registers keep what the older
tombstones still mean for the count.
"""

from typing import Final, NamedTuple

from parkingd.core.events.kinds import Setting
from parkingd.core.lot.metadata import LotMetadata
from parkingd.core.time.hybrid import DAY, end_of_ms
from parkingd.core.time.ids import HybridTime

HORIZON: Final = "horizon"
DEPARTED: Final = "counteddeparted"

HISTORY: Final = 28 * DAY
"""The usual age of the horizon. It is below the retention of tombstones, and spans whole weeks."""


class Horizon(NamedTuple):
    """The time before which the count ignores all tombstones, as the register `HORIZON` stores
    it."""

    time: HybridTime
    began: HybridTime
    """When the lot got its first horizon."""
    assigned_exits: int = 0
    """The number of exits before ``time`` that belong to stays which were replaced after it."""

    @classmethod
    def first(cls, now: HybridTime) -> Horizon:
        """The first horizon of a lot that turns on `count likely` now: the count ignores the exits
        that are older than `HISTORY`."""
        return cls(end_of_ms(max(0, now - HISTORY)), now)

    @property
    def first_time(self) -> HybridTime:
        """The time of the first horizon. The count has seen every exit since then."""
        return self.first(self.began).time

    def is_ahead_of(self, now: HybridTime) -> bool:
        """Whether a fast clock wrote this horizon, or the present clock is slow."""
        return max(self.time, self.began) > now + DAY

    def setting(self) -> Setting:
        """The register write that stores this horizon."""
        return Setting(HORIZON, "/".join(map(str, self)), None)


def horizon_of(metadata: LotMetadata) -> Horizon | None:
    """This lot's horizon, the time before which the count ignores all tombstones; None if it has
    none."""
    match _numbers(metadata, HORIZON):
        case [time, began, assigned_exits, *_]:
            return Horizon(time, began, assigned_exits)
        case _:
            return None


def departed_cars(metadata: LotMetadata, count_time: HybridTime) -> int:
    """The number of cars of this count by hand that left before the horizon."""
    match _numbers(metadata, DEPARTED):
        case [time, cars, *_] if time == count_time:
            return cars
        case _:
            return 0


def departed_setting(count_time: HybridTime, cars: int) -> Setting:
    """The register write that stores how many cars of a count by hand left before the horizon.

    The number has a register of its own, because an isolated node that has seen no exit advances
    the horizon too, and must not overwrite this number.
    """
    return Setting(DEPARTED, f"{count_time}/{cars}", None)


def _numbers(metadata: LotMetadata, key: str) -> list[int]:
    """The numbers in this register; empty if it is unset or invalid."""
    event = metadata.setting_event(key)
    if event is None or not isinstance(event.body, Setting):
        return []
    parts = str(event.body.value).split("/")
    return list(map(int, parts)) if all(map(str.isdecimal, parts)) else []
