"""Decides whether the lot is almost full or full.

Each of the two has a band of hysteresis: it is set at one number of cars, and cleared at a lower
one. Within the band, the result depends on the past, so a register stores it for all nodes.
"""

from parkingd.core.lot.groups import GroupSpaces
from parkingd.core.lot.registers import HELD_KEYS, SPACES_MAX
from parkingd.core.state.lot_state import LotState


def is_fullness_polled(state: LotState) -> bool:
    """Whether the lot can fill or empty without an event. If so, a periodic check updates the
    registers that say whether the lot is full."""
    return state.metadata.has_groups or state.metadata.is_likely


def fullness_of(state: LotState) -> tuple[bool, bool]:
    """Whether the lot is (almost full, full). If `is_fullness_polled`, these are the values
    that the registers last stored."""
    return (
        state.metadata.held if is_fullness_polled(state) else state.metadata.fullness(state.inside)
    )


def entries_to_threshold(state: LotState) -> int:
    """How many cars can enter before `fullness_of` may change."""
    return (
        SPACES_MAX if is_fullness_polled(state) else state.metadata.cars_to_threshold(state.inside)
    )


def open_fullness(state: LotState, groups: GroupSpaces) -> tuple[bool, bool]:
    """Whether the lot is (almost full, full) for a car of no group: only unreserved spaces
    count."""
    spaces = max(0, state.metadata.spaces - groups.reserved)
    taken = spaces - groups.room()
    almost_full, full = state.metadata.thresholds.bands(spaces)
    was_almost_full, was_full = state.metadata.held
    return almost_full.holds(taken, was_almost_full), full.holds(taken, was_full)


def fullness_writes(state: LotState, before: tuple[bool, bool]) -> list[tuple[str, bool]]:
    """List the register writes that store a change of fullness since ``before``, which the
    hysteresis needs.

    A band that is set and cleared at the same number of cars needs no register.
    """
    if state.metadata.has_groups:
        return []
    inside = state.inside
    registers = zip(HELD_KEYS, state.metadata.bands, state.metadata.held, before, strict=True)
    return [
        (key, band.holds(inside, was))
        for key, band, held, was in registers
        if band.clear < band.at and band.holds(inside, was) != held
    ]
