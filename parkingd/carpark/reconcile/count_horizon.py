"""The events that advance the horizon of the count: see `core.lot.horizon`.

The *horizon* is the time before which the estimated count ignores tombstones. It moves
by one day each day, and further if the replicated state has too many tombstones. An exit that the
horizon passes is forgotten, so the stay that this exit has ended is removed in the same batch.
"""

from itertools import islice
from typing import Final

from parkingd.core.cars.old_tombstones import oldest_tombstones
from parkingd.core.count.history import VisitHistory
from parkingd.core.count.selection import VisitSelection
from parkingd.core.events.kinds import Removal, Setting
from parkingd.core.events.records import tombstone_time
from parkingd.core.lot.horizon import Horizon, departed_setting, horizon_of
from parkingd.core.time.hybrid import DAY, end_of_ms, from_ms, latest_of
from parkingd.core.time.ids import HYBRID_MAX, HybridTime, Now
from parkingd.protocol.clock.cluster_clock import LASTING_MS
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.replication import tombstone_collector
from parkingd.protocol.values import removals

STEP_TOMBSTONES_MAX: Final = 2_000
STEP_REMOVALS_MAX: Final = 200
"""The most tombstones that one step passes, and the most stays that it removes. One step is taken
each second."""


class HorizonSteps:
    """Decides when to advance the horizon: the time before which the estimated count ignores
    exits."""

    def __init__(self, shared: NodeContext) -> None:
        self._shared = shared
        self._ahead_since_ms: int | None = None
        """The monotonic time since which the horizon has been in the future."""

    def next_step(self, now: Now) -> list[Setting | Removal]:
        """The events that advance the horizon of the count, if that is due. The lot must have
        `count likely`."""
        shared, state = self._shared, self._shared.replica.state
        present = from_ms(shared.event_time_ms(now))
        horizon = horizon_of(state.metadata)
        if horizon is None:
            return [Horizon.first(present).setting()]
        if horizon.is_ahead_of(present):
            return self._replacement(present, now)
        self._ahead_since_ms = None
        target = min(_target(shared, horizon, now), max(state.clock.last, present))
        if target <= horizon.time:
            return []
        selection = state.count.current()
        if selection is None or selection.rules.horizon != horizon:
            return []  # The view is behind the record or the clock.
        return _settle(selection, end_of_ms(min(target, _step_limit(selection.history))))

    def _replacement(self, present: HybridTime, now: Now) -> list[Setting | Removal]:
        """The write that moves the count's horizon back, after the horizon has been in the future
        for `LASTING_MS`; empty until then.

        The wait matters, because the present time may be the wrong one. An earlier horizon would
        then subtract exits that the count has already subtracted.
        """
        if self._ahead_since_ms is None:
            self._ahead_since_ms = now.mono_ms
        has_lasted = now.mono_ms - self._ahead_since_ms >= LASTING_MS
        return [Horizon.first(present).setting()] if has_lasted else []


def _target(shared: NodeContext, horizon: Horizon, now: Now) -> HybridTime:
    days = (from_ms(shared.clock.expiry_time_ms(now)) - horizon.began) // DAY
    by_age = horizon.first_time + days * DAY
    stays = shared.replica.state.stays
    if stays.tombstone_count <= tombstone_collector.TOMBSTONES_MAX:
        return by_age
    latest = latest_of(shared.clock.cluster_time_ms(now))
    oldest = oldest_tombstones(stays, HYBRID_MAX, tombstone_collector.SLICE_MAX, latest)
    can_drop = bool(
        oldest_tombstones(stays, horizon.time + 1, tombstone_collector.SLICE_MAX, latest)
    )
    return by_age if can_drop or not oldest else max(by_age, tombstone_time(oldest[-1]))


def _step_limit(history: VisitHistory) -> HybridTime:
    """The latest time to which the horizon of the count may advance in one step."""
    tombstones = (it.end for it in history.ended())
    unmatched = [*history.anonymous[:STEP_REMOVALS_MAX], *history.pairing.exit_of.values()]
    return min(
        next(islice(tombstones, STEP_TOMBSTONES_MAX - 1, None), HYBRID_MAX),
        next(islice(sorted(it.end for it in unmatched), STEP_REMOVALS_MAX - 1, None), HYBRID_MAX),
    )


def _settle(selection: VisitSelection, time: HybridTime) -> list[Setting | Removal]:
    horizon, ended, departed = selection.settlement(time)
    events: list[Setting | Removal] = [removals.expiry(it.plate, it.dot) for it in ended]
    count, departed_before = selection.rules.hand_count, selection.rules.departed
    if departed and departed_before < count.cars:
        events.append(departed_setting(count.time, departed_before + departed))
    return [*events, horizon.setting()]
