"""Random entries have the same result in a batch as one by one."""

from random import Random

import pytest

from parkingd.carpark.api.commands import ForgetPlate, ListPlate, RecordExit, SetLimit, Track
from parkingd.carpark.api.list_arguments import ListRow
from parkingd.carpark.readings.car_events.entries import NewCars
from parkingd.protocol.context.journal import count_change
from parkingd.protocol.replica.replica import Replica
from parkingd.protocol.replication.push_pace import (
    BATCH_DELAY_MS,
)
from tests.support.sample_requests import ODD, REGULARS
from tests.support.scripted import Stage

pytestmark = pytest.mark.slow


def draw(dice, now):
    """A random request: usually a new or regular car, sometimes with an unusual field."""

    def seldom(usual, *others):
        return dice.choice(others) if dice.random() < 0.1 else usual

    return Track(
        seldom(dice.choice((dice.randbytes(4).hex(), dice.choice(REGULARS))), *ODD),
        seldom(dice.randint(1, 2), 9),
        seldom(dice.randbytes(16), None, b"1" * 16, b"2" * 16),
        seldom(None, now.wall_ms - 60_000),
        seldom(now.mono_ms, None, now.mono_ms - 500, now.mono_ms - 501, now.mono_ms - 5_000),
    )


def play(seed, batch_size):
    """Run a random workload, submitting the requests in batches of ``batch_size``."""
    dice, stage = Random(seed), Stage()
    a, b = stage.found("a", "b", spaces=60)
    if seed % 2:
        for plate in REGULARS[::2]:
            a.submit(ListPlate(ListRow(1, plate, group="staff")))
        a.submit(SetLimit("staff", 3, None))
        assert a.node.state.plate_list.entries
    for turn in range(1, 9):
        now = a.now
        batch = [(1_000 * turn + n, draw(dice, now), now.mono_ms + 99) for n in range(25)]
        for start in range(0, len(batch), batch_size):
            a.node.submit_tracks(batch[start : start + batch_size], now)
        a.take()
        for plate in (dice.choice(ODD), *dice.sample(REGULARS, 20)):
            b.submit(RecordExit(plate, 1, None))
        if turn == 5:
            b.submit(ForgetPlate("KA314"))
            b.submit(ForgetPlate(plate))
        stage.pass_ms(dice.choice((0, 1, 500, 11_000)))
    stage.pass_ms(BATCH_DELAY_MS)
    assert a.node.state.checksum() == b.node.state.checksum()
    assert sum(map(count_change, b.journal)) == b.node.state.inside
    return a.replies, a.batches, a.journal, a.node.state.checksum(), a.node.state.stays.anomalies


@pytest.mark.parametrize("seed", range(12))
def test_a_batch_yields_the_same_events_and_responses_as_its_requests_one_by_one(seed, monkeypatch):
    sizes, mint = [], Replica.mint_entries
    monkeypatch.setattr(
        Replica, "mint_entries", lambda *args: sizes.append(len(args[1])) or mint(*args)
    )
    played = play(seed, 25), play(seed, 1)
    assert max(sizes) > 3
    monkeypatch.setattr(NewCars, "key_of", lambda *_: None)  # `Recording` decides every request.
    assert played[0] == played[1] == play(seed, 1)
