"""Erasure of plates from the stored stays, tombstones and request effects.

`erased` defines the key that replaces a plate. This module applies that replacement to a
`StayTable`. `Stays.erase` calls it, and keeps the counters of visible stays up to date.
"""

from collections.abc import Iterable, Mapping

from parkingd.core.cars.stay_table import StayTable
from parkingd.core.events.erased import (
    Until,
    erased_among,
    erased_effect,
    erased_stay,
    erased_tombstone,
)


def plates_to_move(table: StayTable, keys: Iterable[str]) -> dict[str, str]:
    """Map each stored plate that has one of these erased keys (the hash that replaces the plate) to
    that key. Plates that are already stored under their erased key are left out.

    Unless `StayTable.plates_being_erased` has the plates of all these keys, every stored plate is
    hashed: 0.1 s for 100,000.
    """
    new, named = [key for key in keys if key not in table.erased], table.plates_being_erased
    if all(key in named for key in new):
        return {named[key]: key for key in new if table.is_stored(named[key])}
    return erased_among(table.slot_keys(), new)


def erase_records(table: StayTable, until: Until, to_move: Mapping[str, str]) -> None:
    """Replace the plates of these erased keys in all stays and tombstones up to the given times."""
    table.renew_erasure_stamp()
    for key, time in until.items():
        table.erased[key] = max(time, table.erased.get(key, 0))
        if table.erased[key]:
            table.unregistered.discard(key)
        else:
            table.unregistered.add(key)
    for plate, key in to_move.items():
        table.merge_slots(plate, key)
    for key in until:
        for stay in table.stays_of(key):
            if (new_stay := erased_stay(stay, table.erased)) is not stay:
                table.replace_stay(key, stay, new_stay)
        for tombstone in table.tombstones_of(key):
            if (new_tombstone := erased_tombstone(tombstone, table.erased)) is not tombstone:
                table.replace_tombstone(key, tombstone, new_tombstone)


def erase_requests(table: StayTable, keys: Iterable[str], known: Mapping[str, str]) -> None:
    """Replace the plates of these erased keys in the remembered request effects. ``known`` maps
    plates to their keys. The plates of the effects are hashed only if ``known`` lacks one of the
    keys."""
    plates = set(known)
    if unknown := set(keys).difference(known.values()):
        plates.update(erased_among({effect.plate for effect in table.requests.values()}, unknown))
    if not plates:
        return
    for request, effect in table.requests.items():
        if effect.plate not in plates:
            continue
        erased = erased_effect(effect, table.erased)
        if erased != effect:
            table.requests[request] = erased
            table.unsaved.requests.append((request, erased))
