"""Plate similarity, checked against its plain definition on typical camera misreadings."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from parkingd.core.plates.similarity import (
    CLASSES,
    EDIT_COST,
    fold,
    index_of,
    near,
    plate_distance,
    search,
)

CLASS_OF = {letter: each[0] for each in CLASSES for letter in each}
LETTERS = "0ODQ1I2Z5S8B6GAXÄ京"

plates = st.text(LETTERS, min_size=1, max_size=16)


@st.composite
def misread(draw: st.DrawFn) -> tuple[str, str]:
    """A plate and a misreading of it, often just within or just outside the similarity limit."""
    plate = draw(plates)
    read = list(plate)
    for place, letter in enumerate(read):
        if letter in CLASS_OF and draw(st.booleans()):
            read[place] = draw(
                st.sampled_from([k for k, v in CLASS_OF.items() if v == letter] or [letter])
            )
    for _ in range(draw(st.integers(0, 2))):
        place = draw(st.integers(0, len(read) - 1))
        match draw(st.sampled_from(["changed", "missing", "extra"])):
            case "changed":
                read[place] = draw(st.sampled_from(LETTERS))
            case "missing" if len(read) > 1:
                del read[place]
            case _ if len(read) < 16:
                read.insert(place, draw(st.sampled_from(LETTERS)))
    return plate, "".join(read)


def folded(plate: str) -> str:
    return "".join(CLASS_OF.get(letter, letter) for letter in plate)


def edits(one: str, other: str) -> int:
    """The Levenshtein distance, computed row by row."""
    row = list(range(len(other) + 1))
    for i, left in enumerate(one, 1):
        above, row[0] = row[0], i
        for j, right in enumerate(other, 1):
            above, row[j] = row[j], min(above + (left != right), row[j] + 1, row[j - 1] + 1)
    return row[-1]


@given(misread())
def test_two_plates_are_alike_when_their_folded_forms_are_one_edit_apart(
    pair: tuple[str, str],
) -> None:
    one, other = pair
    cost = plate_distance(one, other)
    apart = edits(folded(one), folded(other))
    assert (cost is not None) == (apart <= 1)
    assert cost == plate_distance(other, one)
    assert (cost == 0) == (one == other)
    if cost is not None:
        assert (cost >= EDIT_COST) == (apart == 1), "an edit costs more than any confusions"


@given(st.lists(misread(), min_size=1, max_size=12))
def test_a_search_finds_exactly_the_pairs_that_are_alike(pairs: list[tuple[str, str]]) -> None:
    wanted = list(dict.fromkeys(one for one, _ in pairs))
    inside = list(dict.fromkeys([other for _, other in pairs] + wanted[:3]))
    found = search(index_of(wanted), inside)
    assert len(found) == len(set(found))
    assert set(found) == {
        (one, cost, other)
        for one in wanted
        for other in inside
        if (cost := plate_distance(one, other)) is not None
    }


@given(st.lists(plates, max_size=5))
def test_folding_a_batch_equals_folding_each_plate(some: list[str]) -> None:
    assert fold(some) == [folded(plate) for plate in some]


@pytest.mark.parametrize(
    ("one", "other", "cost"),
    [
        ("ABC123", "ABC123", 0),
        ("ABC1230", "ABC123O", 1),
        ("DB52", "Q85Z", 3),
        ("ABC123", "ABC12", EDIT_COST),
        ("ABC123", "XABC123", EDIT_COST),
        ("ABC123", "ABX123", EDIT_COST),
        ("OBC123", "08C12", EDIT_COST + 2),
        ("ABC123", "ABC132", None),
        ("ABC123", "ABC1", None),
        ("A", "X1", None),
    ],
)
def test_confusable_characters_rank_before_a_different_character(
    one: str, other: str, cost: int | None
) -> None:
    assert plate_distance(one, other) == cost


@given(misread())
def test_near_finds_every_similar_plate(pair: tuple[str, str]) -> None:
    plate, read = pair
    if edits(folded(plate), folded(read)) <= 1:
        assert near(folded(read), [(plate, folded(plate))]) == [plate]


def test_a_plate_that_shares_no_half_is_not_near() -> None:
    assert near("AXAX", [(form, form) for form in ("XAXA", "AAXX", "AXXA", "A")]) == ["AXXA", "A"]
