"""Repair for a `list_add` that two nodes have recorded, because its client retried it.

Both entries are equal, and a change that sees both replaces both. But a node may return with the
first entry after the second was removed. So once one twin is gone, the other is removed too.

Every node that has seen both effects of the request watches the pair, in memory, for as long as it
remembers the request.
"""

from collections.abc import Callable

from parkingd.core.events.kinds import ACCESS_NONE, REASON_ENTRY_REMOVED, Listing
from parkingd.core.events.records import dot_of, effect_dot
from parkingd.core.time.ids import Now
from parkingd.protocol.context.node_context import NodeContext


class TwinEntries:
    """Removes a list entry whose twin was removed or replaced."""

    def __init__(self, shared: NodeContext, may_mint: Callable[[Now], bool]) -> None:
        self._shared = shared
        self._may_mint = may_mint

    def tick(self, now: Now) -> None:
        """Check every pair of twins. Call this once a second."""
        shared = self._shared
        state = shared.replica.state
        twins = state.stays.twin_listings
        if not twins or shared.is_strong or not self._may_mint(now):
            return
        for request, dots in list(twins.items()):
            if (first := state.stays.requests.get(request)) is None:
                del twins[request]
                continue
            arrived = [it for it in {effect_dot(first), *dots} if state.context.contains(*it)]
            entries = [it for it in map(state.plate_list.entries.get, sorted(arrived)) if it]
            if len(entries) == len(arrived):
                continue
            for entry in entries:
                if entry.plate == first.plate:  # A cloned disk may have used its dot again.
                    covers = (dot_of(entry),)
                    removal = Listing(entry.plate, ACCESS_NONE, covers, reason=REASON_ENTRY_REMOVED)
                    shared.replica.mint(removal, shared.event_time_ms(now))
