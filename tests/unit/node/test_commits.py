"""A node commits once for each car. Other work waits for a commit that happens anyway."""

import pytest

from parkingd.carpark.api.commands import AskToEnter, Leave
from parkingd.carpark.api.outcomes import Decision
from parkingd.carpark.operator.queries import warning_monitor
from parkingd.protocol.api.effects import Persist
from parkingd.protocol.clock.lower_bound import META_TIME_LOWER_BOUND
from parkingd.protocol.context import denial_budget, journal
from parkingd.protocol.replica import durability, request_expiry
from parkingd.protocol.replication import tombstone_collector
from tests.support.scripted import Box, Stage

REQUEST = b"r" * 16


def commits(box: Box) -> list[Persist]:
    """The batches since the last call that change more than the journal's expiry."""
    found = [it for it in box.batches if it.meta]
    box.batches.clear()
    return found


@pytest.fixture
def short_retention(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(request_expiry, "REQUEST_MEMORY_MS", 3_000)
    monkeypatch.setattr(request_expiry, "RESTAMP_WAIT_MS", 0)
    monkeypatch.setattr(tombstone_collector, "THIN_MS", 5_000)
    monkeypatch.setattr(tombstone_collector, "TOMBSTONE_RETENTION_MS", 8_000)


@pytest.mark.usefixtures("short_retention")
def test_a_car_causes_two_commits_at_each_node_and_its_garbage_waits_for_the_next_car() -> None:
    stage = Stage()
    boxes = stage.found("a", "b", "c", gates=1)
    for box in boxes:
        commits(box)
    boxes[0].track("KA1", REQUEST)
    stage.pass_ms(2_000)
    tombstone = boxes[0].exit("KA1")
    stage.pass_ms(12_000)
    assert [len(commits(box)) for box in boxes] == [2, 2, 2]
    boxes[1].track("KA2")
    for box in boxes:
        (batch,) = commits(box)
        assert (tombstone in batch.dropped, REQUEST in batch.expired) == (True, True)
        assert tombstone in batch.floors


@pytest.mark.usefixtures("short_retention")
def test_a_request_id_that_expires_and_returns_before_a_commit_stays_on_disk() -> None:
    stage = Stage()
    a, _ = stage.found("a", "b", gates=1)
    a.exit("KA1", REQUEST)
    stage.pass_ms(5_000)
    assert REQUEST not in a.node.state.stays.requests
    a.exit("KA2", REQUEST)
    a.kill()
    assert REQUEST in a.start().node.state.stays.requests


def test_much_garbage_gets_a_commit_of_its_own(monkeypatch: pytest.MonkeyPatch) -> None:
    stage = Stage()
    (a,) = stage.found("a")
    a.track("KA1")
    monkeypatch.setattr(durability, "GARBAGE_MAX", 3)
    last = [a.track(f"KB{number}") for number in range(3)][-1]
    commits(a)
    stage.pass_ms(3_000)
    assert [batch.floors for batch in commits(a)] == [(last,)]


def test_an_idle_node_saves_the_time_with_one_expiry_in_fifteen(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(warning_monitor, "EXPIRY_MS", 3_000)
    stage = Stage()
    (a,) = stage.found("a")
    a.track("KA1")
    commits(a)
    stage.pass_ms(40 * 3_000)
    assert [bool(it.meta) for it in a.batches[:30]] == 2 * [*[False] * 14, True]
    assert all(it.journal_before is not None for it in a.batches)
    assert META_TIME_LOWER_BOUND in dict(a.batches[29].meta)


def flood(stage: Stage, box: Box, seconds: int) -> None:
    for _ in range(seconds):
        assert box.ask(AskToEnter("?", 1, None), Decision).reason
        stage.pass_ms(1_000)


@pytest.fixture
def flooded(monkeypatch: pytest.MonkeyPatch) -> tuple[Stage, Box]:
    """A node at which a flood has just become lasting."""
    monkeypatch.setattr(denial_budget, "BURST", 2)
    monkeypatch.setattr(denial_budget, "LASTING_MS", 5_000)
    stage = Stage()
    (a,) = stage.found("a")
    flood(stage, a, 7)
    assert len(a.lines("denied")) == 7
    commits(a)
    return stage, a


def test_a_lasting_flood_commits_with_its_shared_denials_and_loses_no_line(
    flooded: tuple[Stage, Box],
) -> None:
    stage, a = flooded
    flood(stage, a, 45)
    assert len(commits(a)) <= 1 + 45_000 // denial_budget.REFILL_MS
    stage.pass_ms(denial_budget.UNSAVED_MS_MAX)
    assert len(a.lines("denied")) == 7 + 45


def test_the_waiting_denials_are_limited_and_saved_when_the_node_leaves(
    flooded: tuple[Stage, Box], monkeypatch: pytest.MonkeyPatch
) -> None:
    stage, a = flooded
    monkeypatch.setattr(journal, "UNSAVED_LINES_MAX", 3)
    flood(stage, a, 6)
    assert len(a.lines("denied")) == 7 + 4
    a.submit(Leave())
    assert len(a.lines("denied")) == 7 + 6
