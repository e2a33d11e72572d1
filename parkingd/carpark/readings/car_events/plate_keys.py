"""Resolves a plate to its key: the key under which its car is known, otherwise the current form.

A key is derived from the text alone, but one plate can have several keys for two reasons. Version
0.1.0 normalised some texts differently, and its records keep those keys. A text may also come with
or without its region. A request therefore looks the car up under each possible key.
"""

from parkingd.core.cars.stays import Stays
from parkingd.core.plates.normalization import (
    UNREAD_WORDS,
    is_unreadable,
    legacy_key,
    may_be_same_car,
    normalise_plate,
    region_of,
    without_region,
)
from parkingd.core.state.lot_state import LotState


def key_of(state: LotState, text: str) -> str | None:
    """The key of this plate at this node; None if the text is not a valid plate."""
    key = normalise_plate(text)
    stays = state.stays
    if key is None:
        old = legacy_key(text)  # Version 0.1.0 took `REGION_MARK` for a letter.
        return old if old is not None and stays.visible(old) else None
    if text.isascii() and not stays.spellings(key):
        return key  # Such a text names no region.
    plate = without_region(key)
    region = region_of(key)
    others = stays.spellings(plate)
    if others or region:
        keys = dict.fromkeys((key, plate, *others))
        same = [each for each in keys if may_be_same_car(each, key)]
        inside = [each for each in same if stays.visible(each)]
        if (old := legacy_key(text)) in inside and region_of(old) == region:
            return old  # Version 0.1.0 may have recorded two cars whose plates look alike.
        if inside:
            # Prefer the given region, then the earliest entry.
            return min(
                inside, key=lambda each: (region_of(each) != region, stays.visible(each)[0].time)
            )
        known = [each for each in same if region_of(each) == region]
        if len(known) > 1 or known[0] != key:
            return next(
                (each for each in known if stays.stays_of(each) or stays.tombstones_of(each)), key
            )
    return key


def readable_key(state: LotState, text: str) -> str | None:
    """The key of this plate at this node; None if the text is invalid or means "unreadable"."""
    key = key_of(state, text)
    return None if key is None or key in UNREAD_WORDS or is_unreadable(key) else key


def names_a_car(stays: Stays, key: str, request: bytes | None, *, is_entry: bool) -> bool:
    """Whether this key is a car's plate, and not a camera's word for an unreadable plate.

    Version 0.1.0 recorded such a word as a plate. The word still counts as a plate for the exit of
    that car, and for a retry of a request that was recorded under it.
    """
    if key not in UNREAD_WORDS:
        return True
    effect = None if request is None else stays.request_effect(request)
    if effect is not None:
        return effect.plate == key
    return not is_entry and bool(stays.visible(key))


def other_keys(stays: Stays, key: str) -> list[str]:
    """The other keys of the same plate and region. A car is inside under two keys if a node of
    version 0.1.0 and a newer node have both recorded it."""
    others = (without_region(key), *stays.spellings(without_region(key)))
    return [each for each in others if each != key and region_of(each) == region_of(key)]
