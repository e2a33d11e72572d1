"""Cluster time: a skewed wall clock is not used for events, and every node warns about it."""

import pytest

from parkingd.carpark.api.commands import ImportRows, RecordExit, Track
from parkingd.carpark.api.list_arguments import ImportRow
from parkingd.carpark.api.outcomes import Entry, Exit, ImportResult
from parkingd.carpark.routing.delegation import request_of
from parkingd.core.events.records import dot_of
from parkingd.core.time.hybrid import physical_ms
from parkingd.core.time.ids import DOT_SEQ
from parkingd.protocol.clock.cluster_clock import STEADY_MS
from parkingd.protocol.members import CLOCK_LOWER_AFTER_MS
from parkingd.protocol.wire.messages import Heartbeat
from tests.support.scripted import WALL_MS, Box, Stage
from tests.support.watching import REQUEST, member
from tests.unit.protocol.clock.wrong_clocks import clock_warnings, minted_ms

HOUR_MS = 3_600_000


def wall_ms(stage: Stage) -> int:
    """The true wall time."""
    return WALL_MS + stage.mono_ms


def test_a_skewed_clock_is_not_used_for_events_and_all_nodes_warn_about_it() -> None:
    stage = Stage()
    boxes = stage.found("a", "b", "c")
    c = boxes[2]
    c.skew_ms = HOUR_MS
    stage.pass_ms(2_000)
    assert abs(minted_ms(c, "KC1") - wall_ms(stage)) < 1_000
    for box in boxes:
        assert clock_warnings(box) == {"c": 3600}
    c.skew_ms = -HOUR_MS
    stage.pass_ms(CLOCK_LOWER_AFTER_MS + 2_000)
    assert abs(minted_ms(c, "KC2") - wall_ms(stage)) < 1_000
    for box in boxes:
        assert clock_warnings(box) == {"c": -3600}
    c.skew_ms = 0
    stage.pass_ms(2_000)
    assert [clock_warnings(box) for box in boxes] == [{}, {}, {}]


def test_a_clock_within_five_seconds_is_accepted() -> None:
    stage = Stage()
    boxes = stage.found("a", "b", "c")
    boxes[2].skew_ms = 4_000
    stage.pass_ms(2_000)
    assert abs(minted_ms(boxes[2], "KC1") - wall_ms(stage) - 4_000) < 100
    assert [clock_warnings(box) for box in boxes] == [{}, {}, {}]


def test_of_two_clocks_the_earlier_is_used() -> None:
    """One clock that runs ahead must not pull the only other one along."""
    stage = Stage()
    a, b = stage.found("a", "b")
    b.skew_ms = HOUR_MS
    stage.pass_ms(2_000)
    for box, plate in ((a, "KA1"), (b, "KB1")):
        assert abs(minted_ms(box, plate) - wall_ms(stage)) < 1_000
        assert clock_warnings(box) == {"b": 3600}


def test_a_lone_node_uses_its_own_clock() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    a.skew_ms = HOUR_MS
    assert minted_ms(a, "KA1") == wall_ms(stage) + HOUR_MS
    assert clock_warnings(a) == {}


@pytest.mark.slow
def test_the_substituted_time_advances_with_the_monotonic_clock() -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    c.skew_ms = HOUR_MS
    stage.pass_ms(2_000)
    first = minted_ms(c, "KC1")
    stage.pass_ms(60_000)
    assert minted_ms(c, "KC2") - first == 60_000
    assert a.shown("KC2") == b.shown("KC2")


def test_a_partitioned_node_continues_from_the_last_agreed_time() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    stage.partition("b")
    stage.pass_ms(3_000)
    b.skew_ms = HOUR_MS
    assert minted_ms(b, "KB1") == wall_ms(stage)
    assert clock_warnings(b) == {"b": 3600}
    stage.heal()
    stage.pass_ms(8_000)
    assert clock_warnings(a) == clock_warnings(b) == {"b": 3600}
    b.skew_ms = 0
    stage.pass_ms(CLOCK_LOWER_AFTER_MS + 1_000)
    assert clock_warnings(a) == clock_warnings(b) == {}


@pytest.mark.slow
@pytest.mark.parametrize("skew_ms", [-WALL_MS + HOUR_MS, HOUR_MS])
def test_a_lone_node_keeps_the_offset_that_it_learned_from_a_member(skew_ms: int) -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    b.stop()
    b.skew_ms = skew_ms
    b.start(knows=["a"])
    stage.pass_ms(8_000)
    assert abs(minted_ms(b, "KB1") - wall_ms(stage)) < 1_000
    a.stop()
    stage.pass_ms(10_000)
    assert abs(minted_ms(b, "KB2") - wall_ms(stage)) < 1_000
    b.skew_ms = -HOUR_MS // 2  # An operator sets the clock.
    stage.pass_ms(1_000)
    assert minted_ms(b, "KB3") == wall_ms(stage) - HOUR_MS // 2


def test_a_new_lone_node_expires_no_exit_by_its_own_clock() -> None:
    stage = Stage()
    a = stage.box("a", 1)
    a.skew_ms = 10 * 365 * 24 * HOUR_MS
    a.start()
    stage.pass_ms(5_000)
    came_ms = wall_ms(stage) - 24 * HOUR_MS
    left = ImportRow(1, "KA1", 1, came_ms, b"l" * 16, came_ms + HOUR_MS)
    a.ask(ImportRows((left,)), ImportResult)
    stage.pass_ms(60_000)
    assert a.node.state.stays.tombstones_of("KA1")
    a.ask(ImportRows((ImportRow(1, "KA1", 1, came_ms, b"m" * 16),)), ImportResult)
    assert a.shown("KA1") == set()


@pytest.mark.slow
def test_two_nodes_with_the_same_wrong_date_do_not_expire_exits_at_once() -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    c.exit("KB1")
    stage.pass_ms(20_000)
    c.stop()
    for box in (a, b):
        box.skew_ms = 10 * 365 * 24 * HOUR_MS
    stage.pass_ms(60_000)
    assert minted_ms(a, "KA1") > wall_ms(stage) + HOUR_MS
    assert a.node.state.stays.tombstones_of("KB1")


def test_a_lone_node_trusts_its_clock_after_a_day_without_a_jump() -> None:
    stage = Stage()
    _, b = stage.found("a", "b")
    stage.boxes["a"].stop()
    stage.pass_ms(3_000)
    b.skew_ms = HOUR_MS
    stage.pass_ms(2_000)
    assert minted_ms(b, "KB1") == wall_ms(stage)
    b.node._shared.clock._steady_since_ms = stage.mono_ms - STEADY_MS
    stage.pass_ms(2_000)
    assert minted_ms(b, "KB2") == wall_ms(stage) + HOUR_MS


def test_a_clock_behind_the_stored_events_is_not_trusted() -> None:
    """This happens on a computer whose clock has no battery."""
    stage = Stage()
    (a,) = stage.found("a")
    last_ms = minted_ms(a, "KA1")
    a.stop()
    stage.pass_ms(HOUR_MS)
    a.skew_ms = -21 * 24 * HOUR_MS
    a.start()
    stage.pass_ms(3_000)
    assert last_ms <= minted_ms(a, "KA2") <= last_ms + 10_000
    assert clock_warnings(a) == {"a": 3600 - 21 * 24 * 3600}
    a.skew_ms = 0
    stage.pass_ms(1_000)
    assert minted_ms(a, "KA3") == wall_ms(stage)
    assert clock_warnings(a) == {}


def test_no_exit_expires_while_two_clocks_disagree() -> None:
    """The machine with the wrong date has been running for longer, so that date is used."""
    stage = Stage()
    a, b = stage.found("a", "b")
    a.exit("KA1")
    stage.pass_ms(3_000)
    a.stop()
    b.stop()
    a.skew_ms = 3_650 * 24 * HOUR_MS
    a.start()
    stage.pass_ms(60_000)
    b.start(knows=["a"])
    stage.pass_ms(5_000)
    assert clock_warnings(b) == {"b": -a.skew_ms // 1000}
    for box in (a, b):
        assert box.node.state.stays.tombstones_of("KA1")


def test_a_member_whose_clock_has_started_in_1970_confirms_no_time() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    b = stage.box("b", 2)
    b.skew_ms = -WALL_MS
    b.start(knows=["a"])
    stage.pass_ms(2_000)
    b.stop()
    stage.pass_ms(3_000)
    a.skew_ms = HOUR_MS
    assert minted_ms(a, "KA1") == wall_ms(stage) + HOUR_MS


def test_only_the_earlier_of_two_clocks_that_disagree_is_confirmed() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    clock = b.node._shared.clock
    assert clock.confirmed_ms(b.now) == wall_ms(stage)
    a.skew_ms = -HOUR_MS
    stage.pass_ms(CLOCK_LOWER_AFTER_MS + 2_000)
    assert clock.cluster_time_ms(b.now) == wall_ms(stage)
    assert clock.confirmed_ms(b.now) == wall_ms(stage) - HOUR_MS


def test_a_new_node_with_a_wrong_date_expires_no_exit_of_the_lot_that_it_joins() -> None:
    """No clock has ever agreed with its own, and its own disk was empty."""
    stage = Stage()
    (a,) = stage.found("a")
    a.exit("KA1")
    stage.pass_ms(3_000)
    a.stop()
    b = stage.box("b", 0xB)
    b.skew_ms = 3_650 * 24 * HOUR_MS
    b.start()
    stage.pass_ms(60_000)
    a.start(knows=["b"])
    stage.pass_ms(5_000)
    assert clock_warnings(a) == {"a": -b.skew_ms // 1000}
    stage.partition("b")
    stage.pass_ms(30_000)
    for box in (a, b):
        assert box.node.state.stays.tombstones_of("KA1")


def test_a_recent_exit_does_not_expire_when_a_slow_clock_is_corrected() -> None:
    """Its tombstone must still close a duplicate of the same request from another node."""
    stage = Stage()
    boxes = [stage.box("a", 0xA), stage.box("b", 0xB)]
    for box in boxes:
        box.skew_ms = -21 * 24 * HOUR_MS
        box.start(knows=[other.name for other in boxes if other is not box])
    stage.pass_ms(6_000)
    a, _ = boxes
    a.track("KA1", b"r" * 16)
    a.exit("KA1")
    for box in boxes:
        box.skew_ms = 0
    stage.pass_ms(30_000)
    (tombstone,) = a.node.state.stays.tombstones_of("KA1")
    assert abs(physical_ms(tombstone.time) - wall_ms(stage)) < 60_000
    assert tombstone.causes == (b"r" * 16,)


def test_an_event_from_the_future_does_not_advance_the_local_clock() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    b.stop()
    wrong = stage.box("c", 3, gates=1)
    wrong.skew_ms = HOUR_MS
    wrong.start()
    stage.pass_ms(6_000)
    entry = wrong.ask(Track("KC1", 1, None), Entry)
    assert entry.time == wall_ms(stage) + HOUR_MS, "alone it cannot know"
    wrong.stop()
    a.receive(wrong.sender(None), a.has_sent(Heartbeat)[-1])
    a.receive_events(b, *[dot for dot in wrong.minted if dot[DOT_SEQ] <= entry.dot[DOT_SEQ]])
    assert a.shown("KC1") == {entry.dot}, "it is applied as it is"
    assert minted_ms(a, "KA1") == wall_ms(stage)
    left = a.ask(RecordExit("KC1", 1, None), Exit)
    assert left.matched == "exact"
    back = a.ask(Track("KC1", 1, None), Entry)
    assert back.time == wall_ms(stage)
    assert a.shown("KC1") == {back.dot}


def test_heartbeats_delayed_by_a_minute_cause_no_clock_warning() -> None:
    """A paused node finds such heartbeats in its sockets."""
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    stage.auto_deliver = False
    for late in range(1, 60):
        for box in (b, c):
            beat = Heartbeat(10_000 + late, 0, wall_ms(stage) - 60_000 + 1_000 * late)
            a.receive(box.sender(None), beat)
        assert clock_warnings(a) == {}, "the next ones are less late"
        assert abs(minted_ms(a, f"KA{late}") - wall_ms(stage)) < 1_000


@pytest.fixture
def behind() -> Box:
    """A lone node whose clock is a year slow. The tests import rows from yesterday."""
    stage = Stage()
    box = stage.found("a")[0]
    box.skew_ms = -365 * 24 * HOUR_MS
    stage.pass_ms(1_000)
    return box


def import_row(box: Box, *, left: bool) -> None:
    came_ms = wall_ms(box.stage) - 24 * HOUR_MS
    row = ImportRow(1, "KA1", 1, came_ms, b"l" * 16, came_ms + HOUR_MS if left else None)
    box.ask(ImportRows((row,)), ImportResult)


def test_an_old_imported_exit_does_not_close_a_stay_stamped_by_a_slow_clock(behind: Box) -> None:
    entered = behind.track("KA1")
    import_row(behind, left=True)
    assert behind.shown("KA1") == {entered}


@pytest.mark.parametrize("left", [False, True])
def test_an_import_does_not_revive_a_car_whose_exit_was_stamped_by_a_slow_clock(
    behind: Box, left: bool
) -> None:
    behind.track("KA1")
    exited = behind.exit("KA1")
    import_row(behind, left=left)
    assert behind.shown("KA1") == set()
    assert [dot_of(tombstone) for tombstone in behind.node.state.stays.tombstones_of("KA1")] == [
        exited
    ]


def test_an_imported_exit_older_than_the_last_exit_is_skipped(behind: Box) -> None:
    behind.skew_ms = 0
    behind.stage.pass_ms(3_000)
    behind.track("KA1")
    exited = behind.exit("KA1")
    behind.skew_ms = -365 * 24 * HOUR_MS
    behind.stage.pass_ms(1_000)
    import_row(behind, left=True)
    assert [dot_of(tombstone) for tombstone in behind.node.state.stays.tombstones_of("KA1")] == [
        exited
    ]


@pytest.mark.parametrize("left", [False, True])
def test_an_imported_row_gets_its_own_time_when_a_slow_clock_is_corrected(
    behind: Box, left: bool
) -> None:
    import_row(behind, left=left)
    imported_ms = wall_ms(behind.stage) - 24 * HOUR_MS
    behind.stage.pass_ms(3_000)
    behind.skew_ms = 0
    behind.stage.pass_ms(5_000)
    stays = behind.node.state.stays
    (record,) = stays.tombstones_of("KA1") if left else stays.visible("KA1")
    assert abs(physical_ms(record.time) - imported_ms - left * HOUR_MS) < 10_000


def test_reading_an_imported_car_stamped_by_a_slow_clock_is_a_new_entry(behind: Box) -> None:
    import_row(behind, left=False)
    behind.stage.pass_ms(500)
    assert behind.ask(Track("KA1", 1, None), Entry).warnings == ("missed_exit",)


def test_hellos_that_waited_through_a_pause_do_not_outvote_the_clock() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    a.pause()
    others = [stage.box(name, place).start(knows=["a"]) for place, name in enumerate("bc", 2)]
    stage.pass_ms(1_000)
    for box in others:
        box.stop()
    stage.pass_ms(30_000)
    a.wake(sockets_first=True)
    assert len(a.node._shared.members.all()) == 2
    stage.pass_ms(5_000)
    assert minted_ms(a, "KA1") == wall_ms(stage)


@pytest.mark.parametrize(
    ("delayed_by", "first_ms"), [("pause", 18_000), ("pause", 9_000), ("network", 18_000)]
)
def test_two_backlogs_do_not_confirm_that_a_clock_was_set_back(delayed_by, first_ms) -> None:
    """The member is silent between them. Its exit in the second one must not count as new."""
    stage = Stage()
    a, b = stage.found("a", "b")

    def delay() -> None:
        if delayed_by == "pause":
            b.pause()
        stage.auto_deliver = False

    def catch_up(after_ms: int) -> None:
        a.pause()
        stage.pass_ms(after_ms)
        stage.auto_deliver = True
        b.wake(sockets_first=True)

    delay()
    stage.pass_ms(250)
    catch_up(first_ms)
    stage.pass_ms(4_000)
    again = b.track("KA1")
    delay()
    a.wake(sockets_first=False)
    exit_request = request_of(99, RecordExit("KA1", 1, REQUEST), stage.mono_ms + 60_000, a.now)
    stage.post(a, b, 0, a.sender(a.route), exit_request)
    catch_up(9_000)
    assert member(b, "a").clock.offset_ms == WALL_MS
    assert b.shown("KA1") == {again}


@pytest.mark.slow
@pytest.mark.parametrize("is_returning", [False, True])
@pytest.mark.parametrize(("is_cut_off", "gap_ms"), [(False, 500), (True, 4_600)])
def test_a_clock_that_is_a_few_seconds_fast_keeps_the_order_of_a_car(
    stage: Stage, gap_ms: int, *, is_cut_off: bool, is_returning: bool
) -> None:
    """In a partition, P3 needs a gap that is greater than the difference of the clocks."""
    a, b, c = stage.found("a", "b", "c")
    a.skew_ms = 4_500
    if is_returning:
        c.track("KA1")
    stage.pass_ms(10_000)
    if is_cut_off:
        stage.partition("a")
    first, second = (a.exit, b.track) if is_returning else (a.track, b.exit)
    first("KA1")
    stage.pass_ms(gap_ms)
    second("KA1", gate=2)
    stage.heal()
    stage.pass_ms(5_000)
    assert [bool(box.shown("KA1")) for box in (a, b, c)] == [is_returning] * 3
