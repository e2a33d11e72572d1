"""The events with which a lot starts to estimate its count: see `hand_count.ESTIMATING`."""

from typing import Final

from parkingd.core.events.kinds import Setting
from parkingd.core.lot.hand_count import COUNTED, ESTIMATING, HandCount
from parkingd.core.lot.horizon import HISTORY, Horizon, horizon_of
from parkingd.core.lot.registers import COUNT, LIKELY
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.hybrid import DAY, from_ms
from parkingd.core.time.ids import Now
from parkingd.protocol.context.node_context import NodeContext

PAUSE_MAX: Final = 2 * DAY
"""How far the horizon may have fallen behind under `count listed` and still be used. If it has
stood still for longer, tombstones after it may be gone."""


def before_setting(shared: NodeContext, key: str, value: int | str, now: Now) -> None:
    """Start the estimate if this setting asks for it. Call this before recording the setting."""
    replica = shared.replica
    now_ms = shared.event_time_ms(now)
    metadata = replica.state.metadata
    if (key, value) != (COUNT, LIKELY) or metadata.is_likely:
        return
    horizon = horizon_of(metadata)
    if horizon is None or horizon.time < from_ms(now_ms) - HISTORY - PAUSE_MAX:
        replica.mint(Horizon.first(from_ms(now_ms)).setting(), now_ms)
    if _may_start(shared.replica.state):
        replica.mint(_start(HandCount()), now_ms)


def before_first_loop(shared: NodeContext, now: Now) -> None:
    """Before the lot gets its first induction loop, record the estimated number of cars as a manual
    count. In a lot with a loop no stay expires. So without this count, the cars that are presumed
    to have left would count as inside again."""
    state = shared.replica.state
    now_ms = shared.event_time_ms(now)
    if state.metadata.is_likely and state.corrections.gone:
        count = state.hand_count_of(state.inside, now_ms)
        shared.replica.mint(
            Setting(COUNTED, count.value, None, "the first loop", count.cars), now_ms
        )


def after_upgrade(shared: NodeContext, now: Now) -> list[Setting]:
    """The register write that starts the estimate in a lot that had `count likely` under version
    0.3.0; empty for any other lot. For a day, the old count acts as a count by hand."""
    state = shared.replica.state
    if state.metadata.rule(COUNT) != LIKELY or not _may_start(state):
        return []
    time = max(state.clock.last, from_ms(shared.event_time_ms(now)))
    return [_start(HandCount(state.inside, time, state.inside - state.stays.visible_count))]


def _start(count: HandCount) -> Setting:
    return Setting(ESTIMATING, count.value, None, "the estimate begins")


def _may_start(state: LotState) -> bool:
    return state.metadata.setting_event(ESTIMATING) is None
