"""The holder that a passage records, so that a later change of the list leaves the past alone."""

from parkingd.core.cars.rights import group_of_ticket, rights_of
from parkingd.core.lot.levels import LEVEL_OF_HOLDERS_IN_PASSAGES, lot_level
from parkingd.core.state.lot_state import LotState


def group_and_holder_at(state: LotState, plate: str, at_ms: int) -> tuple[str, str]:
    """The group of this car's ticket, and the holder in the entry that decides about it. The holder
    is empty while a member's version would not erase it from its copy of the journal."""
    if not state.plate_list.entries:
        return "", ""
    rights = rights_of(state.plate_list, plate, at_ms)
    holder = rights.entry.terms.holder if rights.entry else ""
    is_erasable = holder and lot_level(state.metadata) >= LEVEL_OF_HOLDERS_IN_PASSAGES
    return group_of_ticket(rights), holder if is_erasable else ""


def holder_at(state: LotState, plate: str, at_ms: int) -> str:
    """Only the holder of `group_and_holder_at`."""
    _, holder = group_and_holder_at(state, plate, at_ms)
    return holder
