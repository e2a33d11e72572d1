"""The holder that a passage records, so that a later change of the list leaves the past alone."""

from parkingd.core.cars.rights import rights_of
from parkingd.core.lot.levels import LEVEL_OF_HOLDERS_IN_PASSAGES, lot_level
from parkingd.core.state.lot_state import LotState


def holder_at(state: LotState, plate: str, at_ms: int) -> str:
    """The holder in the entry that decides about this plate at this time. It is empty while a
    member's version would not erase a holder from its copy of the journal."""
    entry = rights_of(state.plate_list, plate, at_ms).entry if state.plate_list.entries else None
    holder = entry.terms.holder if entry else ""
    return holder if holder and lot_level(state.metadata) >= LEVEL_OF_HOLDERS_IN_PASSAGES else ""
