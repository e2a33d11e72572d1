"""Thinning and garbage collection of tombstones."""

import pytest

from parkingd.carpark.api.commands import Correct, ForgetMember, RecordExit, Track
from parkingd.carpark.api.outcomes import Change, Entry, Exit
from parkingd.protocol.api.settings import DAY_MS
from parkingd.protocol.replication import tombstone_collector
from parkingd.protocol.wire.messages import Delta, PullReply
from tests.support.scripted import Box, Stage

REQUEST = b"r" * 16
OTHER = b"s" * 16


@pytest.fixture
def stage(monkeypatch: pytest.MonkeyPatch) -> Stage:
    monkeypatch.setattr(tombstone_collector, "THIN_MS", 10_000)
    return Stage()


def is_thin(box: Box, plate: str) -> bool:
    (tombstone,) = box.node.state.stays.tombstones_of(plate)
    return (tombstone.request, tombstone.causes) == (None, ())


def test_a_tombstone_that_every_disk_has_is_thinned_and_still_hides_earlier_entries(
    stage: Stage,
) -> None:
    a, b = stage.found("a", "b")
    came_ms = a.now.wall_ms
    a.track("KA1", REQUEST)
    a.exit("KA1", OTHER)
    assert not is_thin(a, "KA1")
    stage.pass_ms(20_000)
    assert is_thin(a, "KA1")
    assert is_thin(b, "KA1")
    a.track("KB2")
    a.kill()
    a.start(knows=["b"])
    assert is_thin(a, "KA1"), "the next commit has saved the thinned tombstone"
    b.ask(Track("KA1", 1, None, came_ms), Entry)
    stage.pass_ms(1_000)
    assert not a.shown("KA1")
    assert not b.shown("KA1")


def test_a_tombstone_is_not_thinned_before_a_member_that_is_away_has_it(stage: Stage) -> None:
    a, b = stage.found("a", "b")
    stage.partition("b")
    a.exit("KA1", REQUEST)
    stage.pass_ms(30_000)
    assert not is_thin(a, "KA1")
    stage.heal()
    stage.pass_ms(20_000)
    assert is_thin(a, "KA1")
    assert is_thin(b, "KA1")


def test_a_stay_that_a_tombstone_hides_only_by_request_id_does_not_reappear(stage: Stage) -> None:
    """The request was retried on a node that had received neither the entry nor the exit."""
    a, b = stage.found("a", "b")
    stage.partition("b")
    a.track("KA1", REQUEST)
    a.ask(RecordExit("KA1", 1, OTHER), Exit)
    stage.pass_ms(5_000)
    b.track("KA1", REQUEST)
    stage.heal()
    stage.pass_ms(5_000)
    assert not b.shown("KA1")
    stage.pass_ms(40_000)
    for box in (a, b):
        assert is_thin(box, "KA1")
        assert not box.shown("KA1")
        assert not box.node.state.stays.stays_of("KA1")


def test_a_tombstone_waits_for_the_entries_of_a_member_that_was_away(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The member has the tombstone on disk, but the events that it recorded meanwhile are in
    transit."""
    monkeypatch.setattr(tombstone_collector, "TOMBSTONE_RETENTION_MS", 10_000)
    a, b = stage.found("a", "b")
    stage.partition("b")
    entry = b.track("KA1")
    stage.pass_ms(1_000)
    b.receive_events(a, a.exit("KA1"))
    stage.pass_ms(20_000)
    stage.holds = (PullReply, Delta)
    stage.heal()
    stage.pass_ms(10_000)
    a.receive_events(b, entry)
    assert not a.shown("KA1")
    stage.release()
    stage.pass_ms(20_000)
    for box in (a, b):
        assert not box.shown("KA1")
        assert not box.node.state.stays.tombstones_of("KA1"), "nothing is waited for any more"


@pytest.mark.parametrize("late", ["a", "b"])
@pytest.mark.parametrize("corrector", ["a", "b"])
@pytest.mark.parametrize("delay_ms", [0, 60_000])
def test_replicas_converge_if_a_correction_meets_a_tombstone_that_only_one_has_dropped(
    stage: Stage, monkeypatch: pytest.MonkeyPatch, late: str, corrector: str, delay_ms: int
) -> None:
    """The corrected stay keeps its time, so only the node that still has the tombstone hides it."""
    monkeypatch.setattr(tombstone_collector, "TOMBSTONE_RETENTION_MS", 10_000)
    a, b = stage.found("a", "b")
    boxes = {"a": a, "b": b}
    a.track("KA7")
    stage.pass_ms(1_000)
    a.exit("KA1")
    tick = tombstone_collector.TombstoneCollector.tick

    def tick_unless_late(self, now):
        return 0 if self._shared.replica_id == boxes[late].replica else tick(self, now)

    with monkeypatch.context() as patch:
        patch.setattr(tombstone_collector.TombstoneCollector, "tick", tick_unless_late)
        stage.pass_ms(20_000)
        assert [it for it in boxes if boxes[it].node.state.stays.tombstones_of("KA1")] == [late]
        boxes[corrector].ask(Correct("KA7", "KA1", None), Change)
        stage.pass_ms(delay_ms)
    stage.pass_ms(30_000)
    assert a.shown("KA1") == b.shown("KA1")
    assert a.node.state.checksum() == b.node.state.checksum()
    assert not a.shown("KA7")


def restart_with_a_new_id(stage: Stage, box: Box) -> None:
    """A member is unreachable, so it cannot confirm the old replica id."""
    before = box.node.replica_id
    stage.pass_ms(1_000)
    box.stop()
    box.start(knows=["a", "b"])
    stage.pass_ms(8_000)
    assert box.node.replica_id != before


@pytest.mark.slow
def test_a_tombstone_waits_for_an_absent_member_also_when_its_node_has_a_new_id(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tombstone_collector, "TOMBSTONE_RETENTION_MS", 10_000)
    a, b = stage.found("a", "b")
    stage.partition("b")
    b.track("KA1")
    stage.pass_ms(1_000)
    a.exit("KA1", REQUEST)
    restart_with_a_new_id(stage, a)
    stage.pass_ms(30_000)
    assert not is_thin(a, "KA1")
    stage.heal()
    stage.pass_ms(40_000)
    for box in (a, b):
        assert not box.shown("KA1")
        assert not box.node.state.stays.tombstones_of("KA1")


def test_a_tombstone_waits_for_the_entries_that_a_member_recorded_under_its_old_id(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tombstone_collector, "TOMBSTONE_RETENTION_MS", 10_000)
    a, b = stage.found("a", "b")
    stage.partition("b")
    entry = b.track("KA1")
    restart_with_a_new_id(stage, b)
    b.receive_events(a, a.exit("KA1"))
    stage.pass_ms(20_000)
    stage.holds = (PullReply, Delta)
    stage.heal()
    for _ in range(5):
        for source, target in ((a, b), (b, a)):
            seqs = range(1, source.node.durable_seq + 1)
            target.receive_events(source, *((source.replica, seq) for seq in seqs))
        stage.pass_ms(1_000)
    assert not a.node.state.context.contains(*entry)
    assert a.node.state.stays.tombstones_of("KA1")


def test_a_tombstone_behind_events_that_were_lost_with_a_disk_is_dropped(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    """No version vector ever covers that tombstone."""
    monkeypatch.setattr(tombstone_collector, "TOMBSTONE_RETENTION_MS", 10_000)
    a, b = stage.found("a", "b")
    stage.partition("b")
    b.track("KA2")
    a.receive_events(b, b.exit("KA1"))
    b.kill()
    stage.pass_ms(20_000)
    assert a.node.state.stays.tombstones_of("KA1")
    a.ask(ForgetMember("b"), Change)
    stage.pass_ms(5_000)
    assert not a.node.state.stays.tombstones_of("KA1")


def test_excess_tombstones_are_dropped_oldest_first_whichever_node_made_them(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    a, b = stage.found("a", "b")
    for number in range(3):
        for box in (b, a):
            box.exit(f"K{box.name.upper()}{number}")
            stage.pass_ms(100)
    monkeypatch.setattr(tombstone_collector, "TOMBSTONES_MAX", 2)
    stage.pass_ms(3_000)
    for box in (a, b):
        assert sorted(box.node.state.stays.plates()) == ["KA2", "KB2"]


def run_with_a_clock_years_ahead(stage, hours):
    """Start a lone node four times; each time it records a car and runs for ``hours``."""
    (a,) = stage.found("a")
    a.exit("KA1", REQUEST)
    a.skew_ms = 3_650 * DAY_MS
    for number in range(4):
        a.start()
        stage.pass_ms(15_000)
        a.track(f"NEW{number}")
        stage.mono_ms += hours * 3_600_000
        stage.pass_ms(70_000)
    return a


@pytest.mark.slow
def test_a_wrong_clock_does_not_confirm_itself_by_what_it_recorded_before_a_restart(stage):
    a = run_with_a_clock_years_ahead(stage, hours=0)
    assert a.node.state.stays.tombstones_of("KA1")
    assert a.node.state.stays.request_effect(REQUEST)
    assert max(batch.journal_before or 0 for batch in a.batches) < a.lines()[0].at_ms


@pytest.mark.slow
def test_a_lane_that_is_off_each_night_trusts_its_clock_after_a_day_of_running(stage):
    a = run_with_a_clock_years_ahead(stage, hours=9)
    assert not a.node.state.stays.tombstones_of("KA1")


@pytest.mark.slow
@pytest.mark.parametrize("restarts", [False, True])
def test_new_disks_whose_clocks_are_years_ahead_keep_the_tombstones_that_they_take_over(
    stage, restarts
):
    (a,) = stage.found("a")
    a.exit("KA1", REQUEST)
    a.start()  # From here on the exit keeps its time, whatever other clocks show.
    new = [stage.box("b", 2), stage.box("c", 3)]
    stage.partition("a")
    for box in new * (1 + restarts):
        box.skew_ms = 3_650 * DAY_MS
        box.start(knows=sorted({"a", "b", "c"} - {box.name}))
        stage.pass_ms(20_000)
        box.track(f"NEW{box.process}{box.name.upper()}")
    stage.heal()
    stage.pass_ms(70_000)
    for box in new:
        assert box.node.state.stays.tombstones_of("KA1")
        assert box.node.state.stays.request_effect(REQUEST)
