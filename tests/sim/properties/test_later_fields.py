"""Forward compatibility: when a later version appends a field to an array, this version reads the
other fields as before. It preserves the new field if that belongs to a car.

This rule lets every message, event and record grow without a new wire version.
"""

from collections.abc import Sequence
from inspect import signature
from typing import Any, get_args

import msgpack
import pytest

from parkingd.core.events import kinds as ev
from parkingd.errors import WireError
from parkingd.protocol.wire import codec
from parkingd.protocol.wire import messages as msg
from parkingd.protocol.wire.previous_release import OldEnterAsk
from tests.sim.properties.strategies import pack_record
from tests.sim.properties.wire_samples import (
    BODIES,
    CAUSE,
    EFFECT,
    LATER,
    LATER_BODIES,
    MESSAGE_CLASSES,
    MESSAGES,
    PLAIN_STAY,
    REPLICA,
    STAY,
    TIME,
    TOMBSTONE,
    frame_of,
)

NEW = ["a field", 7]


def field_count(message: msg.Message) -> int:
    return len(msgpack.unpackb(frame_of(message))[6])


FULL_MESSAGES = {type(it): it for it in sorted((*MESSAGES, *LATER.values()), key=field_count)}
"""Messages with all optional fields, so that an appended field follows them."""
FULL_BODIES = {type(body): body for body in (*BODIES, *LATER_BODIES.values())}


def unpacked(packed: bytes) -> list[Any]:
    return list(msgpack.unpackb(packed))


def longer(packed: bytes, *path: int) -> bytes:
    """The packed value with a field appended to the array at this path."""
    whole = array = unpacked(packed)
    for place in path:
        array = array[place]
    array.append(NEW)
    return bytes(msgpack.packb(whole))


def decoded(frame: bytes) -> msg.Message:
    return codec.decode_untrusted(frame, cluster="default").message


@pytest.mark.parametrize("kind", MESSAGE_CLASSES, ids=lambda kind: kind.__name__)
def test_a_message_with_an_extra_field_is_read(kind: type) -> None:
    message = FULL_MESSAGES[kind]
    assert decoded(longer(frame_of(message), 6)) == message


@pytest.mark.parametrize("kind", MESSAGE_CLASSES, ids=lambda kind: kind.__name__)
def test_every_field_of_a_message_has_a_golden_frame_and_is_validated(kind: type) -> None:
    assert field_count(FULL_MESSAGES[kind]) == len(signature(kind).parameters)
    for place in range(field_count(FULL_MESSAGES[kind])):
        for invalid in (1.5, [1.5], -(2**63), "x" * 201):
            envelope = unpacked(frame_of(FULL_MESSAGES[kind]))
            envelope[6][place] = invalid
            with pytest.raises(WireError, match="malformed"):
                decoded(msgpack.packb(envelope))


def test_an_envelope_with_an_extra_field_is_read() -> None:
    message = msg.Goodbye(300)
    assert decoded(longer(frame_of(message))) == message


PARTS: tuple[tuple[type, Sequence[int]], ...] = (
    (msg.Hello, (9, 0)),
    (msg.Heartbeat, (5, 0)),
    (msg.Delta, (0, 0)),
    (msg.PullReply, (2, 0)),
    (msg.SnapshotChunk, (2,)),
    (OldEnterAsk, (7,)),
)
"""Arrays within messages: an address, a suspicion, runs, the parts of a chunk, a fence."""


@pytest.mark.parametrize(("kind", "path"), PARTS, ids=lambda value: str(value))
def test_a_part_of_a_message_with_an_extra_field_is_read(kind: type, path: Sequence[int]) -> None:
    (message,) = (each for each in MESSAGES if type(each) is kind)
    assert decoded(longer(frame_of(message), 6, *path)) == message


@pytest.mark.parametrize("kind", get_args(ev.Body), ids=lambda kind: kind.__name__)
def test_an_event_with_an_extra_field_is_read(kind: type) -> None:
    event = ev.Event(REPLICA, 8, TIME, FULL_BODIES[kind])
    packed = longer(codec.pack_event(event))
    unpacked = codec.unpack_event_untrusted(REPLICA, 8, packed)
    if isinstance(unpacked.body, ev.Enter | ev.Correction):
        assert unpacked.body.later == (("a field", 7),)
        unpacked = unpacked._replace(body=unpacked.body._replace(later=()))
    assert unpacked == event


def test_lot_metadata_with_an_extra_field_is_read() -> None:
    event = ev.Event(REPLICA, 8, TIME, BODIES[0])
    (packed,) = codec.pack_metadata([event])
    assert codec.unpack_metadata_untrusted([longer(packed)]) == [event]


@pytest.mark.parametrize(
    "record", [STAY, PLAIN_STAY, TOMBSTONE], ids=["stay", "plain stay", "tombstone"]
)
def test_a_record_with_an_extra_field_is_read(record: Any) -> None:
    assert codec.unpack_record_untrusted(longer(pack_record(record))) == record


def test_a_later_field_of_a_car_is_kept() -> None:
    row = longer(pack_record(STAY), 7)
    extra = STAY.extra._replace(later=(("a field", 7),))
    assert codec.unpack_record_untrusted(row) == STAY._replace(extra=extra)
    assert pack_record(codec.unpack_record_untrusted(row)) == row


@pytest.mark.parametrize("group", [0, 1], ids=["stays", "tombstones"])
def test_records_with_an_extra_column_are_read(group: int) -> None:
    records = [STAY, PLAIN_STAY, TOMBSTONE]
    assert codec.unpack_records_untrusted(longer(codec.pack_records(records), group)) == records


def test_a_remembered_request_with_an_extra_field_is_read() -> None:
    assert codec.unpack_effects_untrusted([longer(codec.pack_request(EFFECT))]) == [EFFECT]
    packed = codec.pack_requests([(CAUSE, EFFECT)])
    assert codec.unpack_requests_untrusted(longer(packed)) == [(CAUSE, EFFECT)]
