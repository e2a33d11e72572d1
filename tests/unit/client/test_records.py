"""The classes of answers behave as frozen dataclasses, and keep the documents they come from."""

import copy
import dataclasses
import inspect
import pickle
import pydoc
from datetime import UTC, datetime

import pytest

from parkingd.client import answers
from parkingd.client.answers import Decision, GateList, Invitation, PastCar, Stay, VehicleList
from parkingd.client.errors import NoAnswer
from parkingd.client.records import Record, amended, answer_of, answer_to, as_document

NOON = datetime(2027, 1, 1, 12, tzinfo=UTC)
ENVELOPE = {"node": "gary", "at": "2027-01-01T12:00:00.000Z"}
FIELDS = {"plate": "A1", "gate": 1, "entered_at_node": "gary", "conflict": False}
DOCUMENT = FIELDS | {"since": ENVELOPE["at"], "dot": ["ab", 7], "of_a_later_version": 1}
STAY = Stay(**FIELDS, since=NOON, dot=("ab", 7))


def test_an_answer_that_was_read_equals_one_that_was_built() -> None:
    read = answer_of(Stay, DOCUMENT)
    assert (read, hash(read), repr(read)) == (STAY, hash(STAY), repr(STAY))
    assert repr(read).startswith("Stay(plate='A1', since=datetime.datetime(2027,")
    assert read != dataclasses.replace(read, gate=2) == copy.replace(read, gate=2)
    assert dataclasses.asdict(read) == dataclasses.asdict(STAY)
    assert pickle.loads(pickle.dumps(read)) == read


def test_an_answer_is_frozen_and_takes_only_its_keywords() -> None:
    with pytest.raises(dataclasses.FrozenInstanceError):
        STAY.gate = 2
    with pytest.raises(dataclasses.FrozenInstanceError):
        del STAY.gate
    with pytest.raises(TypeError, match="positional"):
        Stay("A1")
    with pytest.raises(TypeError, match="'since'"):
        Stay(**FIELDS)


def test_patterns_match_by_keyword_and_for_arguments_by_position() -> None:
    match STAY, PastCar("B2", 3):
        case Stay(plate=first), PastCar(second, gate):
            assert (first, second, gate) == ("A1", "B2", 3)
        case _:
            pytest.fail("no match")


def test_a_subclass_has_the_fields_of_its_base_first_whichever_is_used_first() -> None:
    assert [it.name for it in dataclasses.fields(answers.Answer)] == ["node", "at"]
    assert [it.name for it in dataclasses.fields(answers.Join)] == ["node", "at", "address"]


def test_a_program_can_derive_a_dataclass() -> None:
    @dataclasses.dataclass(frozen=True, kw_only=True)
    class Paid(Stay):
        cents: int

    assert Paid(**FIELDS, since=NOON, dot=("ab", 7), cents=250).cents == 250


def test_every_class_can_be_finished_and_read() -> None:
    kinds = [it for it in vars(answers).values() if isinstance(it, type) and issubclass(it, Record)]
    assert len(kinds) > 100
    for kind in kinds:
        empty = answer_of(kind, {}, is_tolerant=True)
        assert dataclasses.replace(empty) == empty


def test_the_cookie_of_an_invitation_is_not_shown() -> None:
    shown = repr(answer_of(Invitation, {"invitation": "secret", "cluster": "c"}, is_tolerant=True))
    assert "cluster='c'" in shown
    assert "secret" not in shown


def test_unknown_fields_stay_in_the_document_also_after_a_change() -> None:
    read = answer_of(Stay, DOCUMENT)
    assert as_document(read) == DOCUMENT
    later = amended(read, since=NOON.replace(hour=13))
    assert later == dataclasses.replace(STAY, since=NOON.replace(hour=13))
    assert as_document(later) == DOCUMENT | {"since": "2027-01-01T13:00:00.000Z"}
    assert as_document(STAY) | {"of_a_later_version": 1} == DOCUMENT


def test_a_reason_of_a_later_release_is_passed_on() -> None:
    denial = {"decision": "denied", "reason": "too_tall", "plate": "A1", "gate": 1}
    read = answer_of(Decision, ENVELOPE | denial | dict.fromkeys(("epoch", "owner", "free")))
    assert (read.reason, bool(read)) == ("too_tall", False)


def test_only_the_tolerant_reader_invents_or_drops_values() -> None:
    odd = ENVELOPE | {"items": [DOCUMENT | {"gate": "four", "since": "today", "dot": [1]}, 5]}
    stay, number = answer_of(VehicleList, odd)
    assert (stay.gate, stay.since, stay.dot, number) == ("four", "today", [1], 5)
    (stay,) = answer_of(VehicleList, odd, is_tolerant=True)
    assert (stay.gate, stay.since.year, stay.dot) == (0, 1970, ())
    with pytest.raises(NoAnswer, match="GateList lacks the field 'items'"):
        answer_of(GateList, ENVELOPE)


def test_pages_arrive_as_objects() -> None:
    def ask(verb, args, take_items):
        take_items([DOCUMENT])
        return ENVELOPE | {"items": []}

    stays: list[Stay] = []
    assert not answer_to(VehicleList, ask, "vehicles", {}, stays.extend).items
    assert stays == [STAY]


def test_an_answer_class_has_a_signature_for_help_and_editors():
    assert "plate" in inspect.signature(answers.Decision).parameters
    assert "decision" in pydoc.render_doc(answers.Decision)


def test_a_whole_number_is_read_as_a_float():
    document = {"node": "gary", "at": "2027-01-01T00:00:00Z", "stay_s": 60}
    assert repr(answer_of(answers.Exit, document, is_tolerant=True).stay_s) == "60.0"
