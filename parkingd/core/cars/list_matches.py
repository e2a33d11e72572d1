"""Answers the question: which known plates may this reading be?

A stranger's plate is often one edit away from a known plate, just like a misreading. But it is well
formed, and a reading that has lost or gained a character seldom is. So a reading is *damaged* if no
known plate has its pattern of letters and digits. This needs no table of countries.

Invariants: the matches depend only on which plates are listed, and a reading that has exactly one
match has the same match under every wider setting.
"""

from parkingd.core.cars.plate_list import PlateListState
from parkingd.core.cars.rights import rights_of
from parkingd.core.lot.registers import DAMAGED, LOOK_ALIKES, OFF
from parkingd.core.plates.normalization import is_unreadable
from parkingd.core.plates.similarity import EDIT_COST


def matches_of(plates: PlateListState, reading: str, setting: str) -> list[str]:
    """The other listed plates that a reading matches under this value of ``near-match``. The
    reading can count as a plate only if that is the sole match."""
    if setting == OFF or is_unreadable(reading):
        return []
    if setting == LOOK_ALIKES or (setting == DAMAGED and plates.has_pattern_of(reading)):
        return list(plates.similar_plates(reading, only_look_alikes=True))
    similar = plates.similar_plates(reading)
    if look_alikes := [plate for plate, cost in similar.items() if cost < EDIT_COST]:
        return look_alikes
    if setting == DAMAGED and EDIT_COST not in similar.values():
        return []  # A look-alike may be all the damage, and the edit a stranger's own character.
    return list(similar)


def similar_blocked(plates: PlateListState, reading: str, now_ms: int) -> list[str]:
    """The blocked plates that resemble a reading, whatever the setting, the most similar first. If
    the reading's own entry is in effect, it is no misreading, and the result is empty."""
    if is_unreadable(reading) or rights_of(plates, reading, now_ms).in_effect:
        return []
    similar = plates.similar_plates(reading, only_denied=True)
    return [it for it in similar if rights_of(plates, it, now_ms).is_blocked]
