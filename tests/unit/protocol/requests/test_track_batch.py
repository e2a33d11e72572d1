"""Entries that come in crowds are recorded together, and those of a stream published together."""

from __future__ import annotations

from base64 import b32encode
from hashlib import blake2b
from random import Random

import pytest

from parkingd.core.events.erased import erased_key
from parkingd.protocol.api.commands import ForgetPlate, Leave, ReadVehicles, RecordExit, Track
from parkingd.protocol.api.outcomes import TOO_LATE, Entry
from parkingd.protocol.car_events.entries import NewCars
from parkingd.protocol.facts import StorageFailed
from parkingd.protocol.journal import count_change
from parkingd.protocol.replica.replica import Replica
from parkingd.protocol.replication.push_pace import (
    BATCH_DELAY_MS,
    STREAM_EVENTS,
    STREAM_MS,
    is_batched,
)
from parkingd.protocol.wire.messages import Delta, Goodbye, Want
from tests.unit.scripted import Stage

ODD = ("KA 314", "ka-314", "KA3I4", "KA31", "\u041a\u0410314", "", "?", "UNKNOWN", "B1", "B", "Ö1")


REGULARS = [Random(number).randbytes(4).hex() for number in range(30)]


def draw(dice, now):
    """Mostly a new car or a regular; else any of the things that make a request unusual."""

    def seldom(usual, *others):
        return dice.choice(others) if dice.random() < 0.1 else usual

    return Track(
        seldom(dice.choice((dice.randbytes(4).hex(), dice.choice(REGULARS))), *ODD),
        seldom(dice.randint(1, 2), 9),
        seldom(dice.randbytes(16), None, b"1" * 16, b"2" * 16),
        seldom(None, now.wall_ms - 60_000),
        seldom(now.mono_ms, None, now.mono_ms - 5_000, now.mono_ms - 5_001),
    )


def play(seed, together):
    """``together``: the size of a crowd."""
    dice, stage = Random(seed), Stage()
    a, b = stage.found("a", "b", spaces=60)
    for turn in range(1, 9):
        now = a.now
        crowd = [(1_000 * turn + n, draw(dice, now), now.mono_ms + 99) for n in range(25)]
        for start in range(0, len(crowd), together):
            a.node.submit_tracks(crowd[start : start + together], now)
        a.take()
        for plate in (dice.choice(ODD), *dice.sample(REGULARS, 20)):
            b.submit(RecordExit(plate, 1, None))
        if turn == 5:
            b.submit(ForgetPlate("KA314"))
            b.submit(ForgetPlate(plate))
        stage.pass_ms(dice.choice((0, 1, 500, 11_000)))
    stage.pass_ms(BATCH_DELAY_MS)
    assert a.node.state.root() == b.node.state.root()
    assert sum(map(count_change, b.told)) == b.node.state.inside
    return a.replies, a.batches, a.told, a.node.state.root(), a.node.state.stays.anomalies


@pytest.mark.parametrize("seed", range(12))
def test_a_crowd_has_the_events_and_answers_of_its_requests_one_by_one(seed, monkeypatch):
    sizes, mint = [], Replica.mint_entries
    monkeypatch.setattr(
        Replica, "mint_entries", lambda *args: sizes.append(len(args[1])) or mint(*args)
    )
    played = play(seed, 25), play(seed, 1)
    assert max(sizes) > 3
    monkeypatch.setattr(NewCars, "key_of", lambda *_: None)  # `Recording` decides every request.
    assert played[0] == played[1] == play(seed, 1)


def test_cars_that_come_back_are_packed_at_once_also_after_an_erasure(stage, pair):
    a, b = pair
    plates = [letter * 5 for letter in "ABCD"]
    for plate in plates:
        a.exit(plate)
    a.submit(ForgetPlate("GONE1"))
    stage.pass_ms(60_000)
    crowd_at(a, 50, 50, 50, 50)
    for box in (a, b):
        assert box.node.state.stays.erased
        assert box.node.state.stays.seen_packed(plates)


def test_an_erased_key_is_the_hash_of_its_plate_in_base_32():
    for plate in (*REGULARS, *ODD):
        digest = blake2b(plate.encode(), digest_size=6, person=b"erased plate").digest()
        assert erased_key(plate) == "ERASED" + b32encode(digest).decode()[:10]


def crowd_at(box, *waits_ms):
    crowd = [
        (100 + n, Track(chr(65 + n) * 5, 1, bytes([n]) * 16), box.now.mono_ms + wait_ms)
        for n, wait_ms in enumerate(waits_ms)
    ]
    box.node.submit_tracks(crowd, box.now)
    box.take()


def test_nobody_hears_of_a_crowd_before_it_is_on_the_disk(pair):
    a, b = pair
    a.commits = False
    crowd_at(a, 50, 50)
    assert (a.answer(100), a.answer(101), b.node.state.inside) == (None, None, 0)
    a.persist()
    assert (a.answer(100).plate, a.answer(101).plate, b.node.state.inside) == ("AAAAA", "BBBBB", 2)


def test_the_cars_of_a_crowd_are_listed_alike_whether_they_are_packed_or_not(stage, pair):
    a, _ = pair
    crowd_at(a, 50, 50)
    assert a.node.state.stays.seen_packed(["AAAAA", "BBBBB"])
    packed = a.submit(ReadVehicles())
    assert a.shown("AAAAA")
    assert not a.node.state.stays.seen_packed(["AAAAA", "BBBBB"])
    unpacked = a.submit(ReadVehicles())
    stage.pass_ms(10)
    assert len(a.answer(packed).rows) == 2
    assert a.answer(packed) == a.answer(unpacked)


def test_a_request_of_a_crowd_does_nothing_after_its_deadline(pair):
    a, _ = pair
    crowd_at(a, 0, 50)
    assert a.answer(100) == TOO_LATE
    assert isinstance(a.answer(101), Entry)
    assert a.node.state.inside == 1


def test_a_crowd_that_has_to_wait_is_refused_at_its_deadline(stage):
    a = stage.box("a", 1).start(has_peers=True)
    stage.pass_ms(1)
    asleep_ms = a.node.next_deadline()
    crowd_at(a, 5, 5)
    assert a.node.next_deadline() == a.now.mono_ms + 5 < asleep_ms
    stage.pass_ms(5)
    assert {a.answer(100).code, a.answer(101).code} == {"not_ready"}


def test_a_node_with_a_failing_disk_refuses_a_crowd(pair):
    a, _ = pair
    a.observe(StorageFailed("full"))
    crowd_at(a, 50, 50)
    assert {a.answer(100).code, a.answer(101).code} == {"storage_failed"}
    assert a.node.state.inside == 0


@pytest.fixture
def roomy(stage):
    """Two nodes of a lot that does not fill up, so that each car is one event."""
    boxes = stage.found("a", "b", spaces=10_000)
    stage.pass_ms(5_000)
    return boxes


def stream(box, count, pause_ms=1):
    """Returns the number of deltas that these cars took."""
    before = len(box.has_sent(Delta))
    for _ in range(count):
        box.track(f"CAR{box.node.own_seq}")
        box.stage.pass_ms(pause_ms)
    return len(box.has_sent(Delta)) - before


def test_the_entries_of_a_stream_are_published_together_and_soon(stage, roomy):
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


def test_few_commits_of_many_entries_are_a_stream_too(roomy):
    a, _ = roomy
    crowd_at(a, *[50] * STREAM_EVENTS)
    assert stream(a, 3, pause_ms=0) == 0


def test_a_node_that_has_waited_in_vain_publishes_at_once_again(roomy):
    a, _ = roomy
    stream(a, STREAM_EVENTS, pause_ms=0)
    a.tick()
    assert stream(a, 2, pause_ms=BATCH_DELAY_MS) == 2
    assert stream(a, 5, pause_ms=0) == 5


def test_entries_that_wait_are_published_before_the_goodbye(stage, roomy):
    a, b = roomy
    assert stream(a, STREAM_EVENTS + 5, pause_ms=0) == STREAM_EVENTS
    a.submit(Leave())
    stage.pass_ms(1_000)
    assert a.has_sent(Goodbye)
    assert b.node.state.inside == STREAM_EVENTS + 5
