"""Every field of a lane command or outcome reaches the other node, and bad ones are refused."""

from dataclasses import dataclass, replace
from inspect import signature

import msgpack
import pytest
from hypothesis import given
from hypothesis import strategies as st

from parkingd.carpark.api.commands import AskToEnter, BackOut, CameraView, Track
from parkingd.carpark.api.field_types import PastMonoMs
from parkingd.carpark.api.outcomes import Change, Entry, Exit
from parkingd.carpark.calls import lane_codec
from parkingd.carpark.calls.lane_codec import (
    ITEMS_MAX,
    pack_command,
    pack_outcome,
    unpack_command_untrusted,
    unpack_outcome_untrusted,
)
from parkingd.core.remarks import Coded
from parkingd.protocol.api.outcome import Failure
from tests import ROOT
from tests.unit.carpark.calls.lane_values import COMMANDS, OUTCOMES, command_with, full, spelt_out

ID = b"r" * 16
TRACK = Track("AB1", 2, ID)
GOLDEN = ROOT / "tests/support/golden/lane-values.txt"


def packed_full(cls):
    return pack_command(full(cls), 0) if cls in COMMANDS else pack_outcome(full(cls))


def unpacked(cls, packed):
    if cls in COMMANDS:
        return unpack_command_untrusted(packed, 0)
    return unpack_outcome_untrusted(packed, command_with(cls))


def with_fields(cls, **fields):
    name, known = msgpack.unpackb(packed_full(cls))
    return unpacked(cls, msgpack.packb([name, known | fields]))


@pytest.mark.parametrize("cls", COMMANDS + OUTCOMES)
def test_no_field_of_a_sample_has_its_default(cls):
    for field in signature(cls).parameters.values():
        assert getattr(full(cls), field.name) != field.default


@pytest.mark.parametrize("cls", COMMANDS)
def test_every_field_of_a_command_arrives_with_its_times_on_the_clock_of_the_receiver(cls):
    arrived = unpack_command_untrusted(pack_command(full(cls, 5_000), 5_000), 900_000)
    assert spelt_out(arrived) == spelt_out(full(cls, 900_000))


@pytest.mark.parametrize("cls", OUTCOMES)
def test_every_field_of_an_outcome_arrives_with_its_codes(cls):
    assert spelt_out(unpacked(cls, packed_full(cls))) == spelt_out(full(cls))


@pytest.mark.parametrize("cls", COMMANDS)
def test_every_time_of_a_command_declares_its_clock(cls):
    for name, field in signature(cls).parameters.items():
        if name.endswith("_ms"):
            assert "Annotated" in str(field.annotation), f"{name} needs WallMs or PastMonoMs"


def test_a_wall_time_is_not_converted():
    sent = replace(TRACK, time_ms=4_000, asked_ms=4_000)
    arrived = unpack_command_untrusted(pack_command(sent, 5_000), 20)
    assert (arrived.time_ms, arrived.asked_ms) == (4_000, -980)


@pytest.mark.parametrize("line", GOLDEN.read_text().splitlines(), ids=lambda it: it.split()[0])
def test_no_field_is_renamed_or_becomes_required(line):
    """Lines of the golden file are only ever added."""
    name, digits = line.split()
    (cls,) = (it for it in COMMANDS + OUTCOMES if it.__name__ == name)
    value = unpacked(cls, bytes.fromhex(digits))
    again = pack_command(value, 0) if cls in COMMANDS else pack_outcome(value)
    assert msgpack.unpackb(again) == msgpack.unpackb(bytes.fromhex(digits))


def test_every_class_has_a_golden_line():
    assert {it.__name__ for it in COMMANDS + OUTCOMES} <= set(GOLDEN.read_text().split())


@pytest.mark.parametrize("cls", COMMANDS + OUTCOMES)
def test_a_field_of_a_later_release_is_ignored(cls):
    assert spelt_out(with_fields(cls, later={"a": [1.5, None]})) == spelt_out(full(cls))


def test_a_missing_field_has_its_default_and_a_required_one_must_be_there():
    fields = {"plate": "AB1", "gate": 2, "request": ID, "view": {"camera": "north", "later": 1}}
    arrived = unpack_command_untrusted(msgpack.packb(["track", fields]), 0)
    assert arrived == replace(TRACK, view=CameraView("north"))
    del fields["gate"]
    assert unpack_command_untrusted(msgpack.packb(["track", fields]), 0) is None


@pytest.mark.parametrize(
    ("cls", "field", "value"),
    [
        (Track, "plate", "A" * 65),
        (Track, "gate", -1),
        (Track, "gate", 2**31),
        (Track, "gate", True),
        (Track, "request", None),
        (Track, "request", b"short"),
        (Track, "time_ms", -1),
        (Track, "time_ms", 2**48),
        (Track, "asked_ms", -1),
        (Track, "by", "x" * 201),
        (Track, "by", ["anna", "code", {}]),
        (Track, "passage", [ID, -1]),
        (Track, "view", {"camera": "north", "candidates": ["A"] * (ITEMS_MAX + 1)}),
        (BackOut, "is_entry", 0),
        (AskToEnter, "seen", [1, 2, "no name"]),
        (Entry, "dot", [0, 1]),
        (Entry, "gate", 2**63),
        (Exit, "stay_s", float("nan")),
        (Exit, "stay_s", float("inf")),
        (Change, "warnings", [["text", "code", {"plate": []}]]),
        (Change, "warnings", [["text", "code", {b"plate": "A"}]]),
        (Change, "settings", [{"key": "spaces", "old": None, "new": 1}]),
    ],
)
def test_a_value_of_another_type_or_beyond_its_bound_is_refused(cls, field, value):
    assert with_fields(cls, **{field: value}) is None


def test_a_command_that_no_node_may_pass_on_is_refused():
    packed = msgpack.packb(["forget_plate", {"plate": "AB1", "request": ID}])
    assert unpack_command_untrusted(packed, 0) is None


def test_the_answer_to_another_command_is_refused():
    assert unpack_outcome_untrusted(packed_full(Exit), TRACK) is None


def test_a_long_sentence_is_shortened_and_keeps_its_code():
    failure = Failure("usage", Coded("why " * 99, "long", text="x" * 300), "hint " * 99)
    arrived = unpack_outcome_untrusted(pack_outcome(failure), TRACK)
    assert (len(arrived.reason), arrived.reason.code, arrived.hint[-3:]) == (200, "long", "...")


@pytest.mark.parametrize("hint", [dict[str, int], tuple[int, str], Entry | Exit, PastMonoMs])
def test_a_type_that_cannot_travel_is_refused_when_its_class_is_read(hint):
    cls = dataclass(type("Later", (), {"__annotations__": {"field": hint}}))
    with pytest.raises(TypeError, match="cannot travel"):
        lane_codec._record(cls, lane_codec._LEAVES | {str: lane_codec.layout.TEXT})


plain = st.recursive(
    st.none()
    | st.booleans()
    | st.integers(-(2**63), 2**64 - 1)
    | st.floats()
    | st.text()
    | st.binary(),
    lambda inner: st.lists(inner, max_size=4) | st.dictionaries(st.text() | st.binary(), inner),
    max_leaves=6,
)


@given(st.sampled_from(COMMANDS + OUTCOMES), st.data())
def test_nothing_that_a_peer_sends_raises(cls, data):
    field = data.draw(st.sampled_from(list(signature(cls).parameters)))
    with_fields(cls, **{field: data.draw(plain)})
    unpacked(cls, msgpack.packb(data.draw(plain)))
    whole = packed_full(cls)
    place = data.draw(st.integers(0, len(whole)))
    unpacked(cls, whole[:place] + data.draw(st.binary(max_size=3)) + whole[place + 1 :])
