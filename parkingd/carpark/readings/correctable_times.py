"""Which times may still be moved forward by clock repair.

A slow clock makes an entry look older than it is, until its node corrects the time. The entry may
really be later than a backdated exit. If that exit removed the stay, it would end a later visit of
the car for ever. So the exit only hides the stay, by having the later timestamp. After the
correction, the two are in the right order. A backdated entry does not remove such a stay either,
until `late_readings` can order the two.
"""

from itertools import pairwise

from parkingd.core.events.records import Stay, is_imported, stay_since_ms
from parkingd.core.time import hybrid
from parkingd.core.time.ids import HybridTime, Now
from parkingd.protocol.clock.offsets import REPAIR_DELAY_MS
from parkingd.protocol.context.node_context import NodeContext


def latest_slow_time(shared: NodeContext, now: Now) -> HybridTime:
    """The latest time that a slow clock may have stamped; 0 if no slow clock is known. This
    considers the clocks of the members and the cluster time, also as they were before a recent
    jump."""
    offsets_ms: list[int] = []
    for member in shared.members.all():
        offsets_ms += member.clock.possible_offsets_ms(shared.last_pause.ended_ms)
        offsets_ms += member.clock.corrected_offsets_ms(now.mono_ms - REPAIR_DELAY_MS)
    current_ms = shared.event_time_ms(now) - now.mono_ms
    for period, following in pairwise(shared.clock_offsets.periods):
        if now.mono_ms - following.since_ms < REPAIR_DELAY_MS:
            offsets_ms.append(period.offset_ms)
    slow_ms = [it for it in offsets_ms if it < current_ms - hybrid.AHEAD_MS_MAX]
    if not slow_ms:
        return 0
    return hybrid.from_ms(max(0, now.mono_ms + max(slow_ms)) + shared.settings.clock_spread_ms_max)


def slow_stays(shared: NodeContext, plate: str, slow_until: HybridTime) -> tuple[Stay, ...]:
    """The stays that a backdated entry must not remove, because a slow clock may have stamped them.
    ``slow_until``: `latest_slow_time`."""
    if not slow_until or shared.is_strong:  # In that mode, etcd has ordered the records.
        return ()
    stays = shared.replica.state.stays.stays_of(plate)
    return tuple(it for it in stays if it.time < slow_until and not has_time_of_row(it))


def has_time_of_row(stay: Stay) -> bool:
    """Whether this stay is imported, with the time that its row gave."""
    return is_imported(stay) and stay_since_ms(stay) <= hybrid.physical_ms(stay.time)
