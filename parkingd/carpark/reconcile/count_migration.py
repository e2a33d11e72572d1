"""The events that keep the count of a lot from version 0.4.0: see `core.count.inherited_rules`."""

from bisect import bisect
from typing import Final

from parkingd.core.cars.rights import ticket_phase
from parkingd.core.count.inherited_rules import extended_to_hand_count
from parkingd.core.count.selection import VisitSelection
from parkingd.core.count.sorted_lists import first_after
from parkingd.core.count.visits import Visit
from parkingd.core.events.kinds import Setting
from parkingd.core.lot.hand_count import ESTIMATING
from parkingd.core.lot.horizon import Horizon
from parkingd.core.lot.registers import STAY_HOURS
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.hybrid import DAY, from_ms

REASON: Final = "kept from version 0.4.0"


def migration(state: LotState, now_ms: int, *, is_cut_off: bool) -> list[Setting]:
    """The register writes that end the migration; empty if it must wait.

    A node that is cut off and has seen no recent car may have missed the upgrade of the others. Its
    writes would replace their newer settings.
    """
    metadata, selection, now = state.metadata, state.count.current(), from_ms(now_ms)
    if selection is None:
        return []
    if is_cut_off and max(selection.history.entry_times[-1:], default=0) < now - DAY:
        return []
    writes: list[Setting] = []
    if metadata.devices.counts_with_loop and metadata.devices.sees_exits:
        if metadata.setting_event(STAY_HOURS) is None:
            writes.append(Setting(STAY_HOURS, metadata.rule(STAY_HOURS), None, REASON))
        if holders := _holders_beyond_limit(state, selection, now_ms):
            count = state.hand_count_of(state.inside + holders, now_ms)
            writes.append(Setting(ESTIMATING, count.value, None, REASON))
    return [*writes, extended_to_hand_count(Horizon.first(now), metadata, now).setting()]


def _holders_beyond_limit(state: LotState, selection: VisitSelection, now_ms: int) -> int:
    """The number of cars that only their ticket has kept in the count of version 0.4.0, and that no
    exit has taken. They count for one more day, in which the operator can raise the limit."""
    rules = selection.rules
    if rules.stay < DAY:
        return 0
    stack, since = selection.exits.after_count, state.count.now - rules.stay

    def holders(visits: list[Visit]) -> int:
        old = visits[first_after(visits, rules.horizon.time) : first_after(visits, since)]
        return sum(ticket_phase(state.plate_list, it.plate, now_ms).applies for it in old)

    # Version 0.4.0 also subtracted a holder for each recent exit of an expired visitor.
    recent_entries = len(stack.visits) - first_after(stack.visits, since)
    recent_exits = len(stack.exits) - bisect(stack.exits, since)
    old_count = holders(stack.visits) + recent_entries - recent_exits
    return max(0, min(holders(stack.remaining), old_count - selection.stays))
