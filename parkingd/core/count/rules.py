"""What the settings and the devices of a lot mean for its estimate."""

from typing import Final, NamedTuple

from parkingd.core.count.inherited_rules import (
    extended_to_hand_count,
    is_hand_count_unexpired,
    needs_migration,
)
from parkingd.core.count.visits import EvidenceSettings
from parkingd.core.lot.devices import Devices
from parkingd.core.lot.hand_count import HandCount
from parkingd.core.lot.horizon import Horizon, departed_cars, horizon_of
from parkingd.core.lot.metadata import LotMetadata
from parkingd.core.lot.registers import STAY_HOURS
from parkingd.core.time.hybrid import DAY, HOUR, MINUTE, from_ms
from parkingd.core.time.ids import HybridTime

AHEAD_MAX: Final = 5 * MINUTE
"""A count by hand that is further in the future came from a wrong clock, and is ignored."""

NO_COUNT: Final = HandCount(time=-1)


class Rules(NamedTuple):
    """The parameters of the estimate."""

    horizon: Horizon
    reread: HybridTime
    stay: HybridTime
    """The setting `stay-hours`."""
    is_stay_fixed: bool
    """Whether every car stops counting after ``stay``. Otherwise no car expires before it."""
    learns: bool
    """Whether the finished stays say when a stay expires. If the limit is neither learned nor
    fixed, no stay expires."""
    hand_count: HandCount
    departed: int
    """The cars of the count by hand that left before the horizon."""

    @property
    def reading(self) -> EvidenceSettings:
        """The parameters that decide which visits and exits the records of a plate show."""
        return EvidenceSettings(self.horizon.time, self.reread, has_kinds=self.learns)


def rules_of(metadata: LotMetadata, now: HybridTime) -> Rules:
    """The rules of this lot's estimate."""
    horizon = horizon_of(metadata)
    if horizon is None or horizon.is_ahead_of(now):
        horizon = Horizon.first(now // DAY * DAY)
    if needs_migration(metadata):
        horizon = extended_to_hand_count(horizon, metadata, now)
    stay = int(metadata.rule(STAY_HOURS)) * HOUR
    devices = metadata.devices
    is_fixed = _is_stay_fixed(metadata, devices)
    count = _hand_count(metadata, horizon, now)
    return Rules(
        horizon=horizon,
        reread=from_ms(max(1_000, metadata.reread_ms)),
        stay=stay,
        is_stay_fixed=is_fixed,
        learns=not (is_fixed or devices.counts_with_loop),
        hand_count=count,
        departed=departed_cars(metadata, count.time),
    )


def loop_errors_add_up(metadata: LotMetadata, devices: Devices) -> bool:
    """Whether these devices count cars with an induction loop whose errors add up until a person
    counts the cars by hand."""
    return devices.counts_with_loop and not (
        metadata.is_likely and _is_stay_fixed(metadata, devices)
    )


def _is_stay_fixed(metadata: LotMetadata, devices: Devices) -> bool:
    if int(metadata.rule(STAY_HOURS)) * HOUR < DAY or not devices.sees_exits:
        return True
    is_set = metadata.setting_event(STAY_HOURS) is not None or needs_migration(metadata)
    return devices.counts_with_loop and is_set


def _hand_count(metadata: LotMetadata, horizon: Horizon, now: HybridTime) -> HandCount:
    """The count by hand that is in effect."""
    count, inherited = metadata.hand_count, metadata.first_estimate
    if inherited.time > max(count.time, now - DAY):
        count = inherited  # It includes all the errors of an old version, so it must not last.
    elif count.cars and count.time < horizon.began - DAY:
        return NO_COUNT  # The record has not kept all the exits of its cars.
    elif count.cars and needs_migration(metadata) and not is_hand_count_unexpired(metadata, now):
        return NO_COUNT
    return HandCount(count.cars, count.time) if 0 < count.time < now + AHEAD_MAX else NO_COUNT
