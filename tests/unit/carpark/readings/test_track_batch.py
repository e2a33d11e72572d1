"""Batching: concurrent entries are minted together, and a stream of them is published together."""

from base64 import b32encode
from hashlib import blake2b

import pytest

from parkingd.carpark.api.commands import ForgetPlate, Leave, ReadVehicles, Track
from parkingd.carpark.api.outcomes import Entry
from parkingd.core.cars.stays import Stays
from parkingd.core.events.erased import erased_key
from parkingd.protocol.api.facts import StorageFailed
from parkingd.protocol.api.outcome import TOO_LATE
from parkingd.protocol.replication.push_pace import (
    BATCH_DELAY_MS,
    STREAM_EVENTS,
    STREAM_MS,
    is_batched,
)
from parkingd.protocol.wire.messages import Delta, Goodbye, Want
from tests.support.sample_requests import ODD, REGULARS


@pytest.mark.slow
def test_cars_that_come_back_take_the_batch_path_also_after_an_erasure(stage, pair, monkeypatch):
    a, b = pair
    plates = [letter * 5 for letter in "ABCD"]
    for plate in plates:
        a.exit(plate)
    a.submit(ForgetPlate("GONE1"))
    stage.pass_ms(60_000)
    monkeypatch.delattr(Stays, "add_stay")  # The path of a single stay.
    submit_batch(a, 50, 50, 50, 50)
    for box in (a, b):
        assert box.node.state.stays.erased
        assert [stay.plate for stay in box.node.state.stays.all_visible()] == plates


def test_an_erased_key_is_the_hash_of_its_plate_in_base_32():
    for plate in (*REGULARS, *ODD):
        digest = blake2b(plate.encode(), digest_size=6, person=b"erased plate").digest()
        assert erased_key(plate) == "ERASED" + b32encode(digest).decode()[:10]


def submit_batch(box, *waits_ms):
    batch = [
        (100 + n, Track(chr(65 + n) * 5, 1, bytes([n]) * 16), box.now.mono_ms + wait_ms)
        for n, wait_ms in enumerate(waits_ms)
    ]
    box.node.submit_tracks(batch, box.now)
    box.take()


def test_a_batch_is_neither_acknowledged_nor_replicated_before_it_is_on_disk(pair):
    a, b = pair
    a.commits = False
    submit_batch(a, 50, 50)
    assert (a.answer(100), a.answer(101), b.node.state.inside) == (None, None, 0)
    a.persist()
    assert (a.answer(100).plate, a.answer(101).plate, b.node.state.inside) == ("AAAAA", "BBBBB", 2)


def test_the_stays_of_a_batch_are_listed(stage, pair):
    a, _ = pair
    submit_batch(a, 50, 50)
    listing = a.submit(ReadVehicles())
    stage.pass_ms(10)
    assert [plate for plate, *_ in a.answer(listing).rows] == ["AAAAA", "BBBBB"]


def test_an_undated_request_in_a_batch_has_no_effect_after_its_deadline(pair):
    a, _ = pair
    submit_batch(a, 0, 50)
    assert a.answer(100) == TOO_LATE
    assert isinstance(a.answer(101), Entry)
    assert a.node.state.inside == 1


def test_a_queued_batch_is_refused_at_its_deadline(stage):
    a = stage.box("a", 1).start(has_peers=True)
    stage.pass_ms(1)
    asleep_ms = a.node.next_deadline()
    submit_batch(a, 5, 5)
    assert a.node.next_deadline() == a.now.mono_ms + 5 < asleep_ms
    stage.pass_ms(5)
    assert {a.answer(100).code, a.answer(101).code} == {"not_ready"}


def test_a_lone_node_with_a_failing_disk_refuses_a_batch(stage):
    (a,) = stage.found("a")
    a.observe(StorageFailed("full"))
    submit_batch(a, 50, 50)
    assert {a.answer(100).code, a.answer(101).code} == {"storage_failed"}
    assert a.node.state.inside == 0


@pytest.fixture
def roomy(stage):
    """Two nodes of a lot that does not fill up, so that each car is one event."""
    boxes = stage.found("a", "b", spaces=10_000)
    stage.pass_ms(5_000)
    return boxes


def stream(box, count, pause_ms=1):
    """Track ``count`` cars, and return the number of deltas that were sent for them."""
    before = len(box.has_sent(Delta))
    for _ in range(count):
        box.track(f"CAR{box.node.own_seq}")
        box.stage.pass_ms(pause_ms)
    return len(box.has_sent(Delta)) - before


@pytest.mark.slow
def test_a_stream_of_entries_is_published_in_batches_with_a_bounded_delay(stage, roomy):
    a, b = roomy
    assert stream(a, STREAM_EVENTS) == STREAM_EVENTS
    assert stream(a, 305) < 40
    stage.pass_ms(BATCH_DELAY_MS)
    assert b.node.state.inside == STREAM_EVENTS + 305
    assert not b.has_sent(Want)
    first, *_, full, _ = a.has_sent(Delta)[-STREAM_EVENTS:]
    assert (is_batched(first), is_batched(full)) == (False, True)
    stage.pass_ms(STREAM_MS + 1)
    assert stream(a, 1, pause_ms=0) == 1


def test_a_few_commits_of_many_entries_also_count_as_a_stream(roomy):
    a, _ = roomy
    submit_batch(a, *[50] * STREAM_EVENTS)
    assert stream(a, 3, pause_ms=0) == 0


@pytest.mark.slow
def test_a_node_stops_batching_when_waiting_gathers_no_more_entries(roomy):
    a, _ = roomy
    stream(a, STREAM_EVENTS, pause_ms=0)
    a.tick()
    assert stream(a, 2, pause_ms=BATCH_DELAY_MS) == 2
    assert stream(a, 5, pause_ms=0) == 5


@pytest.mark.slow
def test_pending_entries_are_published_before_the_goodbye(stage, roomy):
    a, b = roomy
    assert stream(a, STREAM_EVENTS + 5, pause_ms=0) == STREAM_EVENTS
    a.submit(Leave())
    stage.pass_ms(1_000)
    assert a.has_sent(Goodbye)
    assert b.node.state.inside == STREAM_EVENTS + 5
