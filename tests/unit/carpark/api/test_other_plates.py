"""A sentence that names another plate is withheld by its code, also after its way between nodes."""

import pytest

from parkingd.carpark.api import other_plates as said
from parkingd.carpark.api.commands import AskToEnter
from parkingd.carpark.api.outcomes import Decision
from parkingd.carpark.calls.lane_codec import pack_outcome, unpack_outcome_untrusted
from parkingd.core.events.terms import Terms
from parkingd.core.remarks import Coded
from tests.support.plate_sentences import OTHER, OWN, SENTENCES
from tests.support.ruled_lots import enter, lot_with, put, seen_by_a_lane
from tests.support.watching import serves


@pytest.mark.parametrize(("sentence", "for_lanes"), SENTENCES.items())
def test_a_delegated_answer_keeps_the_code_by_which_a_plate_is_withheld(sentence, for_lanes):
    warnings = ("repeated", sentence)
    decision = Decision("denied", "full", OWN, 1, 1, "a", 0, None, warnings, sentence)
    arrived = unpack_outcome_untrusted(pack_outcome(decision), AskToEnter(OWN, 1, None))
    assert said.withhold(arrived.hint) == for_lanes
    assert list(map(said.withhold, arrived.warnings)) == ["repeated", for_lanes]


def test_only_a_warning_about_a_substitute_plate_gives_a_near_match() -> None:
    substitutes = (said.counted_as(OWN, OTHER), said.same_holder(OWN, OTHER))
    assert [said.near_match_in(["repeated", it]) for it in substitutes] == [(OWN, OTHER)] * 2
    assert said.near_match_in(SENTENCES.keys() - substitutes) is None


def test_a_sentence_that_names_no_other_plate_is_not_withheld() -> None:
    sentence = Coded("the lot is closed at every gate", "all_gates_closed")
    assert said.withhold(sentence) is sentence


def test_a_sentence_of_another_node_may_have_other_values() -> None:
    sentence = Coded(f"{OWN} is like {OTHER}", said.LIKE_LISTED, later=1)
    assert said.withhold(sentence) == " is like a listed plate"


def test_a_visitor_of_a_full_group_keeps_the_reason() -> None:
    warning = said.admitted_as_visitor("the group staff has reached its limit of 3")
    assert (
        said.withhold(warning)
        == "the group staff has reached its limit of 3; admitted as a visitor"
    )


@pytest.mark.parametrize("admit", ["known", "all"], ids=["hint", "warning"])
def test_the_owner_of_a_gate_sends_the_code_beside_the_sentence(admit) -> None:
    a, b = lot_with("a", "b", admit=admit)
    for plate in ("FIRST1", "OTHER22"):
        put(a, plate, Terms(permit="P1"))
    a.stage.pass_ms(1_000)
    enter(b, "FIRST1")
    seen = seen_by_a_lane(enter(a, "OTHER22", min(serves(b))))
    assert "another car of the permit is inside" in seen
    assert "FIRST1" not in seen
