"""Golden bytes of wire version 1, whose meaning must never change.

``tests/support/golden/wire-1.txt`` holds one line per kind: its label and its bytes in hex. Lines
are only ever added. If a line no longer decodes to the value below, rolling upgrades and
stored data break.
"""

import zlib
from typing import get_args

import msgpack
import pytest

from parkingd.core.events import kinds as ev
from parkingd.core.events.records import Listed, UnknownRecord
from parkingd.core.events.terms import NO_TERMS
from parkingd.protocol.wire import codec, reports
from parkingd.protocol.wire import messages as msg
from tests import ROOT
from tests.sim.properties.strategies import pack_record
from tests.sim.properties.wire_samples import (
    BODIES,
    CAUSE,
    EFFECT,
    LATER,
    LATER_BODIES,
    MESSAGE_CLASSES,
    MESSAGES,
    OTHER,
    PLAIN_STAY,
    REPLICA,
    STATES,
    STAY,
    TERMS,
    TIME,
    TOMBSTONE,
    WALL_MS,
    frame_of,
)

GOLDEN = ROOT / "tests/support/golden" / "wire-1.txt"


UNKNOWN = ev.Unknown(255, bytes.fromhex("93ccffcf01a0c4506c000005a56c61746572"))
UNREAD = UnknownRecord(7, OTHER, *UNKNOWN)
"""An event of a later version, as received and as stored."""
LISTED = Listed(
    9, OTHER, TIME, "MÜKR1", ev.ACCESS_DENIED, WALL_MS, "staff", "left in May", NO_TERMS
)
PERMIT = Listed(10, OTHER, TIME, "AB12", ev.ACCESS_ALLOWED, None, "season", "", TERMS)


def golden_lines() -> dict[str, bytes]:
    lines = [line.split() for line in GOLDEN.read_text("utf-8").splitlines()]
    golden = {label: bytes.fromhex(text) for label, text in lines}
    assert len(golden) == len(lines), "duplicate label"
    return golden


def current_lines() -> dict[str, bytes]:
    lines = {f"message/{type(each).__name__}": frame_of(each) for each in MESSAGES}
    lines |= {label: frame_of(each) for label, each in LATER.items()}
    for body in BODIES:
        event = ev.Event(REPLICA, 8, TIME, body)
        lines[f"event/{type(body).__name__}"] = codec.pack_event(event)
    for label, body in LATER_BODIES.items():
        lines[label] = codec.pack_event(ev.Event(REPLICA, 8, TIME, body))
    lines["small"] = codec.pack_metadata([ev.Event(REPLICA, 8, TIME, BODIES[0])])[0]
    lines["record/stay"] = pack_record(STAY)
    lines["record/mark"] = pack_record(TOMBSTONE)
    lines["record/unread"] = pack_record(UNREAD)
    lines["record/listed"] = pack_record(LISTED)
    lines["record/listed/terms"] = pack_record(PERMIT)
    lines["records"] = codec.pack_records([STAY, PLAIN_STAY, TOMBSTONE])
    lines["records/unread"] = codec.pack_records([STAY, PLAIN_STAY, TOMBSTONE, UNREAD])
    lines["request"] = codec.pack_request(EFFECT)
    lines["requests"] = codec.pack_requests([(CAUSE, EFFECT)])
    lines["context"] = codec.pack_context(
        [(REPLICA, 300, ((303, 303), (310, 320))), (OTHER, 0, ())]
    )
    return lines


def test_every_kind_has_a_golden_line() -> None:
    assert {type(message) for message in MESSAGES} == set(MESSAGE_CLASSES)
    assert {type(body) for body in BODIES} == set(get_args(ev.Body))
    assert {*map(type, STATES), reports.UnknownState} == set(get_args(reports.State))
    assert set(current_lines()) <= set(golden_lines())


@pytest.mark.parametrize("message", MESSAGES, ids=lambda message: type(message).__name__)
def test_a_golden_frame_decodes_unchanged(message: msg.Message) -> None:
    decoded = codec.decode_untrusted(
        golden_lines()[f"message/{type(message).__name__}"], cluster="default"
    )
    assert decoded == codec.Decoded("gary", REPLICA, WALL_MS, message)


@pytest.mark.parametrize("label", LATER)
def test_a_golden_frame_with_a_later_field_decodes_unchanged(label: str) -> None:
    frame = golden_lines()[label]
    assert codec.decode_untrusted(frame, cluster="default").message == LATER[label]


@pytest.mark.parametrize("body", BODIES, ids=lambda body: type(body).__name__)
def test_a_golden_event_decodes_unchanged(body: ev.Body) -> None:
    packed = golden_lines()[f"event/{type(body).__name__}"]
    assert codec.unpack_event_untrusted(REPLICA, 8, packed) == ev.Event(REPLICA, 8, TIME, body)


@pytest.mark.parametrize("label", LATER_BODIES)
def test_a_golden_event_with_later_fields_decodes_unchanged(label: str) -> None:
    event = ev.Event(REPLICA, 8, TIME, LATER_BODIES[label])
    assert codec.unpack_event_untrusted(REPLICA, 8, golden_lines()[label]) == event


def test_golden_records_decode_unchanged() -> None:
    golden = golden_lines()
    assert codec.unpack_record_untrusted(golden["record/stay"]) == STAY
    assert codec.unpack_record_untrusted(golden["record/mark"]) == TOMBSTONE
    assert codec.unpack_record_untrusted(golden["record/unread"]) == UNREAD
    assert codec.unpack_record_untrusted(golden["record/listed"]) == LISTED
    assert codec.unpack_record_untrusted(golden["record/listed/terms"]) == PERMIT
    records = [STAY, PLAIN_STAY, TOMBSTONE]
    assert codec.unpack_records_untrusted(golden["records"]) == records
    assert codec.unpack_records_untrusted(golden["records/unread"]) == [*records, UNREAD]
    assert codec.unpack_effects_untrusted([golden["request"]]) == [EFFECT]
    assert codec.unpack_requests_untrusted(golden["requests"]) == [(CAUSE, EFFECT)]
    assert codec.unpack_metadata_untrusted([golden["small"]]) == [
        ev.Event(REPLICA, 8, TIME, BODIES[0])
    ]
    assert codec.unpack_context_untrusted(golden["context"]) == [
        (REPLICA, 300, ((303, 303), (310, 320))),
        (OTHER, 0, ()),
    ]


def test_the_encoder_still_produces_the_golden_bytes() -> None:
    golden = golden_lines()
    assert {label: golden[label] for label in current_lines()} == current_lines()


def test_a_golden_deflated_delta_still_inflates() -> None:
    frame = golden_lines()["message/Delta/deflated"]
    message = codec.decode_untrusted(frame, cluster="default").message
    assert message == msg.Delta((msg.Run(REPLICA, 7, (b"the same event",) * 60),))
    deflated = msgpack.unpackb(frame)[6][0]
    assert msgpack.unpackb(zlib.decompress(deflated))[0][:2] == [REPLICA, 7]
