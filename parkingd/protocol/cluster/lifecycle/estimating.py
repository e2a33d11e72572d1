"""The event with which a lot starts to estimate its count: see `hand_count.ESTIMATING`."""

from __future__ import annotations

from parkingd.core.events.kinds import Setting
from parkingd.core.lot.hand_count import ESTIMATING, HandCount
from parkingd.core.lot.registers import COUNT, LIKELY
from parkingd.core.time.hybrid import from_ms
from parkingd.core.time.ids import Now
from parkingd.protocol.context.node_context import NodeContext


def before_setting(shared: NodeContext, key: str, value: int | str, now: Now) -> None:
    """Start the estimate if this setting asks for it. Call this before minting the setting."""
    if (key, value) == (COUNT, LIKELY) and _may_start(shared):
        shared.replica.mint(_start(HandCount()), shared.event_time_ms(now))


def after_upgrade(shared: NodeContext, now: Now) -> list[Setting]:
    """The migration of a lot that had `count likely` under an older version. Its count lasts like a
    count by hand, so the operator has a day to set `stay-hours`."""
    state = shared.replica.state
    if state.metadata.rule(COUNT) != LIKELY or not _may_start(shared):
        return []
    time = max(state.clock.last, from_ms(shared.event_time_ms(now)))
    return [_start(HandCount(state.inside, time, state.inside - state.stays.visible_count))]


def _start(count: HandCount) -> Setting:
    return Setting(ESTIMATING, count.value, None, "the estimate begins")


def _may_start(shared: NodeContext) -> bool:
    return shared.replica.state.metadata.setting_event(ESTIMATING) is None
