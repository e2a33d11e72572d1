"""The warnings that say that the count may be wrong."""

from collections.abc import Iterator
from typing import Final

from parkingd.core.cars.stays import OLDEST_MIN
from parkingd.core.count.history import VisitHistory
from parkingd.core.count.silent_exits import is_silent
from parkingd.core.events.records import stay_since_ms
from parkingd.core.lot.devices import IN
from parkingd.core.lot.registers import CLOSED, COUNT, STAY_HOURS
from parkingd.core.lot.timetables import PERSON, SiteTime
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.hybrid import DAY, from_ms, physical_ms
from parkingd.core.time.ids import HybridTime, Now
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind

CHECK_MS: Final = 5_000
"""The interval between two checks. One takes up to a millisecond."""

CARS_MIN: Final = 5
"""The minimum number of cars that can show that the count is wrong."""

DRIFT_FRACTION: Final = 0.05
"""A count has drifted if it is wrong by this fraction of the spaces, or by `OLDEST_MIN` cars."""


class CountWarnings:
    """Computes the warnings about the count, and caches them for a few seconds."""

    def __init__(self) -> None:
        self._warnings: list[NodeWarning] = []
        self._key = (0, 0)
        self._silences: dict[int, tuple[tuple[HybridTime, ...], bool]] = {}
        """Gate -> the minute and its last exit when it was checked, and whether it was silent."""

    def current(self, state: LotState, now: Now, *, has_cameras: bool) -> list[NodeWarning]:
        """The warnings, which may be some seconds old."""
        key = now.mono_ms // CHECK_MS, state.metadata.settings_changed
        if key != self._key:
            history = state.count.history()
            if not state.count.is_behind:
                is_likely = state.metadata.is_likely
                warnings = _no_exit_at_all(state) if is_likely else _drift(state, has_cameras)
                silent = () if history is None else self._silent_exits(state, history)
                self._warnings = [*warnings, *silent]
            self._key = key
        return self._warnings

    def _silent_exits(self, state: LotState, history: VisitHistory) -> Iterator[NodeWarning]:
        metadata, now = state.metadata, state.count.now
        for gate, exits in sorted(history.exit_times.items()):
            lane = metadata.devices.gates.get(gate)
            is_exit = 1 <= gate <= metadata.gates and (lane is None or lane.direction != IN)
            mode = metadata.modes.timetable(gate).mode(SiteTime(physical_ms(now)))
            is_out_of_use = mode.value == CLOSED and mode.source == PERSON
            if not (exits and is_exit) or is_out_of_use:
                continue
            checked, was_silent = self._silences.get(gate, ((), False))
            if checked != (now, exits[-1]):
                was_silent = is_silent(history, gate, now)
                self._silences[gate] = (now, exits[-1]), was_silent
            if was_silent:
                yield WarningKind.NO_EXITS.of(
                    cause="silent",
                    gate=gate,
                    hours=metadata.rule(STAY_HOURS),
                    reason=f"gate {gate} has recorded no exit for unusually long",
                    hint="If the gate is out of use, close it.",
                )


def _drift(state: LotState, has_cameras: bool) -> Iterator[NodeWarning]:
    """The warning that cars which have left still count. It needs both unmatched exits and old
    stays. In a lot with cameras, one of the two is enough."""
    cars = max(CARS_MIN, min(OLDEST_MIN, int(DRIFT_FRACTION * state.metadata.spaces)))
    if state.metadata.setting_event(COUNT) or min(state.inside, state.stays.visible_count) < cars:
        return
    # An entry that arrives after its exit remains as a hidden stay.
    late_entries = state.stays.stay_count - state.stays.visible_count
    has_unmatched = state.stays.unmatched_count - late_entries >= cars
    if has_unmatched or has_cameras:
        age = state.count.now - from_ms(stay_since_ms(state.stays.oldest(cars)[-1]))
        age_max = DAY if has_unmatched else 3 * DAY
        if (has_unmatched and has_cameras) or age > age_max:
            yield WarningKind.COUNT_DRIFTING.of()


def _no_exit_at_all(state: LotState) -> Iterator[NodeWarning]:
    metadata, exits = state.metadata, state.stays.exit_count
    is_full = state.inside >= max(CARS_MIN, metadata.spaces)
    if is_full and not exits and not metadata.setting_event(STAY_HOURS):
        yield WarningKind.NO_EXITS.of(
            cause="never",
            hours=metadata.rule(STAY_HOURS),
            reason="the car park counts as full, and no exit was recorded",
            hint="If the exit has no device, set the length of a usual stay, such as "
            "`parkingd-ctl set stay-hours 9`.",
        )
