"""The invariants of near matches, on plates of so few characters that many are alike."""

from itertools import pairwise, product

import pytest
from hypothesis import given
from hypothesis import strategies as st

from parkingd.core.cars.list_matches import matches_of
from parkingd.core.cars.plate_list import PlateListState
from parkingd.core.events.kinds import ACCESS_ALLOWED, ACCESS_DENIED
from parkingd.core.events.records import Listed
from parkingd.core.events.terms import NO_TERMS
from parkingd.core.state.lot_state import LotState

pytestmark = pytest.mark.slow

SETTINGS = ("off", "look-alikes", "damaged", "on")
READINGS = ["K" + "".join(it) for length in (1, 2, 3) for it in product("0O7A?", repeat=length)]
PLATES = st.lists(st.text("0O7A", min_size=1, max_size=4).map("K".__add__), max_size=6)


def listing(plates: list[str]) -> PlateListState:
    """A list in which every other entry is a block."""
    found = LotState().plate_list
    for seq, plate in enumerate(plates, 1):
        access = ACCESS_ALLOWED if seq % 2 else ACCESS_DENIED
        found.add(Listed(seq, 1, seq, plate, access, None, "", "", NO_TERMS))
    return found


@given(PLATES)
def test_a_wider_setting_keeps_the_match_of_a_narrower_one(plates: list[str]) -> None:
    known = listing(plates)
    for reading in READINGS:
        for narrow, wide in pairwise(matches_of(known, reading, it) for it in SETTINGS):
            assert len(narrow) != 1 or wide == narrow


@given(PLATES, PLATES)
def test_the_matches_do_not_depend_on_the_history_of_the_list(
    removed: list[str], kept: list[str]
) -> None:
    changed, fresh = listing(removed + kept), listing(sorted(set(kept)))
    for dot in list(changed.entries)[: len(removed)]:
        changed.drop(dot)
    for reading in READINGS:
        assert matches_of(changed, reading, "damaged") == matches_of(fresh, reading, "damaged")
