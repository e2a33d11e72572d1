"""The warnings that say that the settings of the count do not fit the lot's own traffic."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from parkingd.core.cars.stays import OLDEST_MIN, stay_since_ms
from parkingd.core.count.visits import DAY, WEEK
from parkingd.core.lot.registers import COUNT, STAY_HOURS, STAY_HOURS_MAX
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.hybrid import from_ms
from parkingd.core.time.ids import Now
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind

CHECK_MS: Final = 5_000
"""The interval between two checks. One takes up to a millisecond."""

CARS_MIN: Final = 5
"""Fewer cars prove nothing."""

DRIFT_SHARE: Final = 0.05
"""A count has drifted if it is wrong by this share of the spaces, or by `OLDEST_MIN` cars."""

OVERDUE_SHARE: Final = 0.1
"""The share of the spaces, or of the exits, that overdue cars may have. If halved, a public car
park with some residents is warned. If doubled, a half-empty hotel is not."""


class CountWarnings:
    """Caches the warnings."""

    def __init__(self) -> None:
        self._found: list[NodeWarning] = []
        self._key = (0, 0)

    def current(self, state: LotState, now: Now, *, has_cameras: bool) -> list[NodeWarning]:
        """The warnings, which may be some seconds old."""
        key = now.mono_ms // CHECK_MS, state.metadata.settings_changed
        if key != self._key:
            found = _stay_hours(state) if state.metadata.is_likely else _drift(state, has_cameras)
            self._key, self._found = key, list(found)
        return self._found


def _drift(state: LotState, has_cameras: bool) -> Iterator[NodeWarning]:
    """Unmatched exits and old stays show a drift. With cameras, either is enough."""
    cars = max(CARS_MIN, min(OLDEST_MIN, int(DRIFT_SHARE * state.metadata.spaces)))
    if state.metadata.setting_event(COUNT) or min(state.inside, state.stays.visible_count) < cars:
        return
    has_unmatched = state.stays.unmatched_count >= cars
    if has_unmatched or has_cameras:
        age = state.count.now - from_ms(stay_since_ms(state.stays.oldest(cars)[-1]))
        if (has_unmatched and has_cameras) or age > (DAY if has_unmatched else 3 * DAY):
            yield WarningKind.COUNT_DRIFTING.of()


def _stay_hours(state: LotState) -> Iterator[NodeWarning]:
    metadata, exits, overdue = state.metadata, state.stays.exit_count, state.count.overdue()
    is_full = state.inside >= max(CARS_MIN, metadata.spaces)
    if is_full and not exits and not metadata.setting_event(STAY_HOURS):
        yield WarningKind.NO_EXITS.of(hours=metadata.rule(STAY_HOURS))
    cars = sum(min(WEEK, it.end - it.until) for it in overdue) / WEEK
    are_many = cars > OVERDUE_SHARE * metadata.spaces or len(overdue) > OVERDUE_SHARE * exits
    if are_many and len(overdue) >= CARS_MIN:
        lengths = sorted(it.end - it.start for it in overdue)
        hours = 24 * (lengths[len(lengths) * 9 // 10] // DAY + 1)
        change = f"stay-hours {hours}" if hours <= STAY_HOURS_MAX else "count listed"
        yield WarningKind.LONG_STAYS.of(hours=metadata.rule(STAY_HOURS), change=change)
