"""The exchange of the shared past, with the real store on each scripted disk."""

from collections import Counter
from random import Random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from parkingd.carpark.api.commands import AskToEnter, ForgetPlate, Leave, ReadStatus, WaitFor
from parkingd.carpark.api.list_arguments import Condition
from parkingd.carpark.api.outcomes import Change, Decision, Status, Wait
from parkingd.carpark.operator.queries.warning_monitor import EXPIRY_MS
from parkingd.carpark.reconcile.restamping import Restamping
from parkingd.protocol.api.cluster_outcomes import PastState
from parkingd.protocol.api.effects import Persist
from parkingd.protocol.api.event_types import QUARTER_MS
from parkingd.protocol.api.facts import StorageRebuilt
from parkingd.protocol.api.settings import DAY_MS
from parkingd.protocol.context.denial_budget import BURST
from parkingd.protocol.history.journal_sync.pull import (
    ALONE_MS,
    POSTPONED_MS_MAX,
    ROUND_MS,
    STEP_MS_MAX,
)
from parkingd.protocol.history.journal_sync.sync_context import RETRY_MS
from parkingd.protocol.values.lines import ErasedLines, LineFilter, Occurrence
from parkingd.protocol.values.past import (
    PAGE_LINES_MAX,
    Part,
    QuarterCounts,
    ReadGroupUsage,
    ReadPast,
    TakePage,
)
from parkingd.protocol.wire import messages as msg
from parkingd.storage.history.journal_table import LineQuery, read_lines
from tests.sim.engine.disk import FakeDisk, Image
from tests.sim.properties.strategies import messages
from tests.support.scripted import WALL_MS, Box, Stage
from tests.support.twins import twin_hello

PAST_KINDS = (
    *(msg.PastAsk, msg.PastChanges, msg.PastWant, msg.PastPage, msg.PastPush, msg.PastAck),
    *(msg.PastTotalsAsk, msg.PastTotals),
)
CAR_TYPES = ("entered", "exited", "denied")
REQUEST = b"r" * 16


class PastStage(Stage):
    """Every disk keeps its journal lines."""

    def box(self, name: str, replica: int, **settings: object) -> Box:
        box = super().box(name, replica, **settings)
        box.disk = FakeDisk(Random(replica), keeps_lines=True)
        box.disk.restore(Image(replica=replica), noticed=False)
        return box


def cars(box: Box) -> Counter[tuple[str, str | None]]:
    found = box.disk.history.run(ReadPast(LineFilter(types=CAR_TYPES), 10_000))
    return Counter((line.type, line.plate) for line in found.lines)


def past(box: Box) -> PastState:
    state = box.ask(ReadStatus(), Status).past
    assert state is not None
    return state


def deny(box: Box, plate: str) -> None:
    assert box.ask(AskToEnter(plate, 99, None), Decision).reason == "unknown_gate"


def lot_with_a_past(**settings: object) -> tuple[Stage, Box]:
    """One node, whose log no longer has the events of its lines."""
    stage = PastStage()
    (a,) = stage.found("a", gates=1, **settings)
    a.track("AB1")
    a.exit("AB1")
    deny(a, "CD2")
    stage.pass_ms(3_000)
    return stage, a


def store_old_denials(box: Box, count: int, reasons: Random | None = None) -> None:
    """Write the lines of another origin into one quarter of this disk."""
    lines = tuple(
        Occurrence(0, box.now.wall_ms - DAY_MS, "denied", f"X{n}", 1, "x", 77, -n, reason)
        for n in range(1, count + 1)
        for reason in [reasons and "".join(map(chr, reasons.choices(range(2**16, 2**20), k=200)))]
    )
    part = Part(lines[0].at_ms // QUARTER_MS, QuarterCounts(), lines, None)
    box.disk.history.run(TakePage((part,), 0, ErasedLines(0, ())))


THE_PAST = Counter([("entered", "AB1"), ("exited", "AB1"), ("denied", "CD2")])


def test_a_new_node_copies_the_past_and_publishes_none_of_it() -> None:
    stage, a = lot_with_a_past()
    stage.holds = (msg.PastPage,)
    b = stage.box("b", 2).start(knows=["a"])
    waiting = b.submit(WaitFor((Condition("past", 1, False),)), 60_000)
    stage.pass_ms(4_000)
    assert b.node.is_synced()
    assert past(b) == PastState(False, "copying from a")
    assert b.answer(waiting) is None
    assert b.batches[-1].census is None
    stage.release()
    stage.pass_ms(4_000)
    assert cars(b) == cars(a) == THE_PAST
    assert b.lines(*CAR_TYPES) == []
    assert past(b) == PastState(True, "compared with a")
    assert isinstance(answer := b.answer(waiting), Wait)
    assert answer.met
    b.track("EF3")
    assert b.batches[-1].census == (b.now.wall_ms, 1, None)


def lot_with_an_expired_stay() -> tuple[Stage, Box, ReadGroupUsage]:
    stage, a = lot_with_a_past()
    came_ms = a.now.wall_ms - 50 * DAY_MS
    group = ("group", "acme")
    lines = (
        Occurrence(0, came_ms, "entered", "X1", 1, "x", 77, 1, detail=(group,)),
        Occurrence(
            0, came_ms + 9_000, "exited", "X1", 1, "x", 77, 2, detail=(group, ("stay_s", 9))
        ),
    )
    part = Part(came_ms // QUARTER_MS, QuarterCounts(), lines, None)
    a.disk.history.run(TakePage((part,), 0, ErasedLines(0, ())))
    a.disk.history.apply(Persist(0, journal_before=a.now.wall_ms - 30 * DAY_MS))
    return stage, a, ReadGroupUsage(came_ms - DAY_MS, came_ms + DAY_MS, {})


def test_a_new_node_copies_the_groups_totals_once_and_before_its_past_is_complete() -> None:
    stage, a, report = lot_with_an_expired_stay()
    stage.holds = (msg.PastTotals,)
    b = stage.box("b", 2).start(knows=["a"])
    stage.pass_ms(2 * STEP_MS_MAX)
    assert past(b) == PastState(False, "copying from a")
    stage.release()
    stage.pass_ms(4_000)
    assert past(b).complete
    assert b.disk.history.run(report) == a.disk.history.run(report)
    assert b.disk.history.run(report).groups == [("acme", 1, 9_000, 1, 0, 0, 0)]
    b.sent.clear()
    b.start(knows=["a"])
    stage.pass_ms(2 * ROUND_MS)
    assert not a.has_sent(msg.PastTotalsAsk) + b.has_sent(msg.PastTotalsAsk)


@pytest.mark.parametrize("is_old_release", [False, True])
def test_the_past_is_complete_beside_a_member_without_totals(
    is_old_release: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    stage, a, report = lot_with_an_expired_stay()
    a.disk.history.connection.execute("DELETE FROM group_total")
    if is_old_release:
        monkeypatch.setattr(
            "parkingd.protocol.history.journal_sync.serving.PastChanges",
            lambda *fields, **_: msg.PastChanges(*fields),
        )
    b = stage.box("b", 2).start(knows=["a"])
    stage.pass_ms(3 * ROUND_MS)
    assert past(b).complete
    assert len(b.has_sent(msg.PastTotalsAsk)) == (0 if is_old_release else 1)
    assert b.disk.history.run(report).missing_ms


def test_a_node_that_is_still_copying_takes_a_census_only_while_it_is_alone_for_long() -> None:
    stage, _ = lot_with_a_past()
    stage.holds = (msg.PastPage,)
    b = stage.box("b", 2).start(knows=["a"])
    stage.pass_ms(2 * ALONE_MS)

    def takes_census_after(wait_ms: int) -> bool:
        stage.pass_ms(wait_ms)
        b.track(f"KB{b.now.mono_ms % 1_000_000}")
        return b.batches[-1].census is not None

    stage.partition("a")
    assert not takes_census_after(ALONE_MS // 2)
    assert takes_census_after(ALONE_MS)
    stage.heal()
    assert not takes_census_after(ALONE_MS // 2)


def test_a_lone_node_sends_nothing_and_has_the_whole_past() -> None:
    stage, a = lot_with_a_past()
    stage.pass_ms(2 * ROUND_MS)
    assert not [it for it in a.sent if isinstance(it, PAST_KINDS)]
    assert past(a) == PastState(True, "no other node has a disk")


def test_an_idle_round_is_two_messages_of_under_500_bytes_together() -> None:
    stage, a = lot_with_a_past()
    b = stage.box("b", 2).start(knows=["a"])
    stage.pass_ms(3 * ROUND_MS)
    a.sent.clear()
    b.sent.clear()
    stage.pass_ms(ROUND_MS + 1_000)
    ask, changes = b.has_sent(msg.PastAsk)[0], a.has_sent(msg.PastChanges)[0]
    assert not b.has_sent(msg.PastWant)
    assert changes.quarters == ()
    assert len(b.encode(ask) + a.encode(changes)) < 500


@pytest.mark.slow
def test_a_stream_of_events_postpones_the_routine_round_for_a_bounded_time(monkeypatch) -> None:
    monkeypatch.setattr("parkingd.protocol.history.journal_sync.pull.BUSY_LINES", 1)
    stage = PastStage()
    a, b = stage.found("a", "b", gates=1, spaces=1_000)
    stage.pass_ms(ROUND_MS + 1_000)
    b.sent.clear()
    seconds = 0
    while not b.has_sent(msg.PastAsk) and seconds < 100:
        for lane in "ABC":
            a.track(f"{lane}{seconds}")
        stage.pass_ms(1_000)
        seconds += 1
    assert POSTPONED_MS_MAX < seconds * 1_000 <= POSTPONED_MS_MAX + ROUND_MS + 1_000


@pytest.mark.slow
def test_no_lines_are_copied_between_nodes_while_one_is_catching_up(monkeypatch) -> None:
    monkeypatch.setattr("parkingd.protocol.history.journal_sync.pull.CATCHING_UP_EVENTS", 5)
    stage = PastStage()
    a, b = stage.found("a", "b", gates=1)
    stage.pass_ms(ROUND_MS + 1_000)
    stage.partition("b")
    for number in range(20):
        a.track(f"KA{number}")
    stage.pass_ms(5_000)
    a.sent.clear()
    stage.holds = (msg.Delta, msg.PullReply)
    stage.heal()
    stage.pass_ms(2 * ROUND_MS)
    assert not a.has_sent(msg.PastAsk)
    stage.release()
    stage.pass_ms(ROUND_MS)
    assert a.has_sent(msg.PastAsk)
    assert [box.ask(ReadStatus(), Status).past.complete for box in (a, b)] == [True, True]


def test_a_name_that_arrives_later_changes_the_shared_past_but_no_published_line() -> None:
    stage = PastStage()
    (a,) = stage.found("a", gates=1)
    a.track("AB1")
    stage.pass_ms(1_000)
    history = a.disk.history
    history.connection.execute("UPDATE journal SET member = printf('%016x', replica)")
    cars_only = LineFilter(types=CAR_TYPES)
    query = LineQuery(0, 100, 100, cars_only)
    published = read_lines(history.connection, query).lines
    named = published[0]._replace(seq=0, member="a")
    part = Part(named.at_ms // QUARTER_MS, QuarterCounts(), (named,), None)
    history.run(TakePage((part,), 0, ErasedLines(0, ())))
    (shared,) = history.run(ReadPast(cars_only, 10)).lines
    assert (shared.member, shared.detail) == ("a", named.detail)
    assert read_lines(history.connection, query).lines == published


def test_a_page_waits_for_its_events_so_that_none_gets_two_lines() -> None:
    stage = PastStage()
    a, b = stage.found("a", "b", gates=1)
    stage.holds = (msg.Delta, msg.PullReply)
    a.track("AB1")
    stage.pass_ms(ROUND_MS + 1_000)
    assert any(part.lines for page in a.has_sent(msg.PastPage) for part in page.parts)
    assert not cars(b)
    stage.release()
    assert cars(b) == {("entered", "AB1"): 1}
    assert b.node.counters["past_lines_copied"] == 0


@pytest.mark.slow
@pytest.mark.parametrize("kind", PAST_KINDS[:4])
def test_a_round_survives_a_lost_and_a_duplicated_message(kind: type[msg.Message]) -> None:
    stage, _ = lot_with_a_past()
    stage.holds = (kind,)
    b = stage.box("b", 2).start(knows=["a"])
    stage.pass_ms(3_000)
    assert stage.waiting(kind)
    stage.packets.clear()
    stage.pass_ms(RETRY_MS + 1_000)
    stage.packets += stage.waiting(kind)
    stage.release()
    stage.pass_ms(RETRY_MS + 1_000)
    assert cars(b) == THE_PAST
    assert b.node.counters["past_rounds_failed"] == 0


def test_a_round_survives_a_pause_of_all_machines() -> None:
    stage, a = lot_with_a_past()
    stage.holds = (msg.PastPage,)
    b = stage.box("b", 2).start(knows=["a"])
    stage.pass_ms(3_000)
    for box in (a, b):
        box.pause()
    stage.pass_ms(2 * STEP_MS_MAX)
    for box in (a, b):
        box.wake(sockets_first=False)
    stage.release()
    stage.pass_ms(RETRY_MS + 1_000)
    assert cars(b) == THE_PAST
    assert b.node.counters["past_rounds_failed"] == 0


@pytest.mark.slow
@pytest.mark.parametrize("reasons", [None, Random(1)], ids=["short", "larger than a frame"])
def test_a_quarter_with_more_lines_than_a_page_is_copied(reasons: Random | None) -> None:
    stage, a = lot_with_a_past()
    store_old_denials(a, PAGE_LINES_MAX + 20, reasons)
    b = stage.box("b", 2).start(knows=["a"])
    stage.pass_ms(5_000)
    assert cars(b) == cars(a)
    assert cars(b).total() == PAGE_LINES_MAX + 23


def test_a_denial_is_on_another_disk_at_once() -> None:
    a, b = PastStage().found("a", "b", gates=1)
    deny(a, "CD2")
    assert cars(b) == {("denied", "CD2"): 1}
    assert b.lines("denied") == []


@pytest.mark.slow
def test_a_flood_puts_a_bounded_number_of_lines_on_another_disk() -> None:
    stage = PastStage()
    a, b = stage.found("a", "b", gates=1)
    for n in range(BURST + 30):
        deny(a, f"F{n}")
    stage.pass_ms(ROUND_MS + 1_000)
    assert cars(b).total() == BURST


def test_an_ephemeral_node_keeps_its_denials_until_a_disk_has_them_and_erases_their_plates() -> (
    None
):
    stage, a = lot_with_a_past()
    e = stage.box("e", 2, ephemeral=True).start(knows=["a"])
    stage.pass_ms(3_000)
    stage.holds = (msg.PastPush,)
    deny(e, "EF3")
    deny(e, "GH4")
    a.ask(ForgetPlate("EF3"), Change)
    stage.pass_ms(2_000)
    stage.packets.clear()
    stage.release()
    stage.pass_ms(RETRY_MS + 1_000)
    assert [line.plate for line in e.has_sent(msg.PastPush)[-1].lines] == [None, "GH4"]
    assert cars(a) - THE_PAST == {("denied", None): 1, ("denied", "GH4"): 1}
    assert not e.has_sent(msg.PastAsk) + a.has_sent(msg.PastAsk)
    assert past(e) == PastState(False, "this node has no working disk")


def ephemeral_lot(*plates: str) -> tuple[Stage, Box]:
    """One ephemeral node, whose log no longer has the entries of these cars."""
    stage = PastStage()
    (e,) = stage.found("e", gates=1, ephemeral=True)
    for plate in plates:
        e.track(plate)
    stage.pass_ms(3_000)
    return stage, e


def test_the_first_node_with_a_disk_gets_the_past_of_an_ephemeral_node() -> None:
    stage, e = ephemeral_lot("AB1", "EF3")
    stage.pass_ms(30_000)
    e.track("AB1")  # Its exit was missed.
    stage.mono_ms += QUARTER_MS
    stage.pass_ms(5_000)
    e.exit("EF3")
    e.ask(ForgetPlate("EF3"), Change)
    stage.holds = (msg.SnapshotRequest,)
    a = stage.box("a", 2).start(knows=["e"])
    stage.pass_ms(RETRY_MS + 1_000)
    e.track("GH4")
    assert not cars(a)
    stage.release()
    stage.pass_ms(2 * RETRY_MS)
    assert cars(a) == {
        ("entered", "AB1"): 2,
        ("entered", None): 1,
        ("exited", None): 1,
        ("entered", "GH4"): 1,
    }
    assert [more for _, more, _ in a.disk.history.run_counts(0).lot] == [2]
    e.sent.clear()
    e.track("IJ5")
    assert not e.has_sent(msg.PastPush)


def test_an_ephemeral_node_hands_its_lines_over_before_it_leaves() -> None:
    stage, e = ephemeral_lot("AB1")
    stage.holds = (msg.PastPush,)
    a = stage.box("a", 2).start(knows=["e"])
    stage.pass_ms(2 * RETRY_MS)
    e.submit(Leave())
    stage.packets.clear()
    stage.release()
    stage.pass_ms(1_000)
    assert not e.runs
    assert cars(a) == {("entered", "AB1"): 1}


def test_an_ephemeral_node_that_leaves_waits_for_its_lines_and_resends_them_sooner() -> None:
    stage, e = ephemeral_lot("AB1")
    stage.holds = (msg.PastPush,)
    stage.box("a", 2).start(knows=["e"])
    stage.pass_ms(2 * RETRY_MS)
    e.submit(Leave())
    e.sent.clear()
    stage.pass_ms(RETRY_MS)
    assert e.runs
    assert len(e.has_sent(msg.PastPush)) > 2
    stage.release()
    stage.pass_ms(100)
    assert not e.runs


def test_a_node_that_has_just_taken_a_new_id_stores_the_denials_of_an_ephemeral_node() -> None:
    stage, a = lot_with_a_past()
    e = stage.box("e", 2, ephemeral=True).start(knows=["a"])
    stage.pass_ms(3_000)
    a.receive(*twin_hello(a.replica, a.now.wall_ms))
    stage.pass_ms(1_000)
    assert a.has_logged("replica_renewed")
    deny(e, "EF3")
    e.submit(Leave())
    stage.pass_ms(5_000)
    assert not e.runs
    assert cars(a) - THE_PAST == {("denied", "EF3"): 1}


def peak(box: Box) -> int:
    ((_, _, rise),) = box.disk.history.run_counts(0).lot
    return rise


@pytest.mark.slow
@pytest.mark.parametrize("is_ephemeral", [False, True])
def test_an_exit_that_two_nodes_have_recorded_counts_at_the_earlier_time(
    is_ephemeral: bool,
) -> None:
    stage, a = lot_with_a_past()
    b = stage.box("b", 2, ephemeral=is_ephemeral).start(knows=["a"])
    stage.pass_ms(2 * RETRY_MS)
    a.track("EF3")
    stage.pass_ms(2_000)
    stage.holds = (msg.Delta, msg.PullReply)
    b.exit("EF3", REQUEST)
    stage.pass_ms(100)
    a.track("GH4")
    stage.pass_ms(100)
    a.exit("EF3", REQUEST)
    stage.release()
    stage.pass_ms(2 * ROUND_MS)
    assert peak(a) == 1
    assert cars(a)["exited", "EF3"] == 1
    assert [line.plate for line in a.lines("exited")] == ["AB1", "EF3"]


def test_an_entry_that_an_ephemeral_node_has_recorded_first_counts_at_that_time() -> None:
    stage, a = lot_with_a_past()
    e = stage.box("e", 2, ephemeral=True).start(knows=["a"])
    stage.pass_ms(2 * RETRY_MS)
    a.track("EF3")
    stage.pass_ms(2_000)
    stage.holds = (msg.Delta, msg.PullReply)
    dots = [e.track(letter * 5, letter.encode() * 16) for letter in "KLMN"]
    stage.pass_ms(100)
    a.exit("EF3")
    stage.pass_ms(100)
    a.track("KKKKK", b"K" * 16)
    plain_entries = msg.Run(*dots[0], tuple(stage.packed(*dot) for dot in dots))
    a.receive(e.sender(None), msg.Delta((plain_entries,)))
    stage.release()
    stage.pass_ms(1_000)
    assert peak(a) == 5
    assert cars(a)["entered", "KKKKK"] == 1


def test_a_repeat_of_an_ephemeral_node_is_not_counted_after_its_plate_is_forgotten() -> None:
    stage, a = lot_with_a_past()
    e = stage.box("e", 2, ephemeral=True).start(knows=["a"])
    stage.pass_ms(2 * RETRY_MS)
    stage.holds = (msg.Delta, msg.PullReply)
    e.exit("EF3", REQUEST)
    a.exit("EF3", REQUEST)
    a.ask(ForgetPlate("EF3"), Change)
    stage.release()
    stage.pass_ms(1_000)
    assert sum(exits for _, _, _, exits, *_ in a.disk.history.run_counts(0).gates) == 2


def test_a_pushed_line_waits_for_its_event() -> None:
    stage, e = ephemeral_lot()
    a = stage.box("a", 2).start(knows=["e"])
    stage.pass_ms(2 * RETRY_MS)
    stage.partition("a")
    stage.pass_ms(5_000)
    e.track("AB1")
    stage.holds = (msg.Delta, msg.PullReply)
    stage.heal()
    stage.pass_ms(3 * RETRY_MS)
    assert "AB1" in [line.plate for line in e.has_sent(msg.PastPush)[-1].lines]
    assert not cars(a)
    stage.release()
    stage.pass_ms(2 * RETRY_MS)
    assert cars(a) == {("entered", "AB1"): 1}


def lot_of_1970() -> tuple[Stage, Box]:
    """One node, which has founded its lot and recorded a car before its clock was set."""
    stage = PastStage()
    a = stage.box("a", 1)
    a.skew_ms = -WALL_MS
    a.start()
    stage.pass_ms(6_000)
    a.track("AB1")
    return stage, a


def test_a_line_that_is_repaired_to_a_time_before_an_erasure_loses_its_plate() -> None:
    stage = PastStage()
    (a,) = stage.found("a", gates=1)
    a.skew_ms = DAY_MS
    stage.pass_ms(4_000)
    a.track("AB1")
    a.exit("AB1")
    a.skew_ms = 0
    stage.pass_ms(1_000)
    b = stage.box("b", 2).start(knows=["a"])
    stage.pass_ms(500)
    b.ask(ForgetPlate("AB1"), Change)
    stage.pass_ms(ROUND_MS)
    assert cars(a) == {("entered", None): 1, ("exited", None): 1}


@pytest.mark.slow
def test_a_line_of_1970_expires_although_that_clock_has_founded_the_lot() -> None:
    stage, a = lot_of_1970()
    a.stop()
    a.start()  # Without a boot id, the node can no longer repair the time.
    stage.pass_ms(3_000)
    assert cars(a) == {("entered", "AB1"): 1}
    b = stage.box("b", 2).start(knows=["a"])
    stage.pass_ms(EXPIRY_MS + ROUND_MS)
    assert a.disk.history.run_counts(0).gates == b.disk.history.run_counts(0).gates == []
    assert cars(a) == cars(b)


def test_a_denial_that_was_copied_with_a_time_of_1970_keeps_one_line_after_its_repair() -> None:
    stage, a = lot_of_1970()
    b = stage.box("b", 2)
    b.skew_ms = a.skew_ms
    b.start(knows=["a"])
    stage.pass_ms(3_000)
    deny(a, "CD2")
    stage.pass_ms(1_000)
    assert cars(b)["denied", "CD2"] == 1
    a.skew_ms = b.skew_ms = 0
    stage.pass_ms(3 * ROUND_MS)
    (line,) = b.disk.history.run(ReadPast(LineFilter(types=("denied",)), 10)).lines
    assert line.at_ms > WALL_MS


@pytest.mark.slow
def test_a_page_that_waits_for_a_hung_disk_brings_back_no_expired_line() -> None:
    stage = PastStage()
    a, b = stage.found("a", "b", gates=1, journal_ms=EXPIRY_MS // 2)
    b.commits = False
    deny(a, "CD2")
    stage.pass_ms(EXPIRY_MS + 2_000)
    b.commits = True
    b.persist()
    stage.pass_ms(2_000)
    assert not cars(b)


def test_a_line_of_1970_waits_for_a_late_repair(monkeypatch: pytest.MonkeyPatch) -> None:
    stage, a = lot_of_1970()
    with monkeypatch.context() as patch:
        patch.setattr(Restamping, "_find", lambda *_: None)
        a.skew_ms = 0
        stage.pass_ms(EXPIRY_MS + ROUND_MS)
    stage.pass_ms(EXPIRY_MS)
    assert cars(a) == {("entered", "AB1"): 1}


@pytest.mark.slow
def test_the_past_reaches_every_tip_of_a_star_with_more_tips_than_neighbours() -> None:
    stage = PastStage()
    hub, *tips = stage.found("a", "b", "c", "d", "e", gates=1)
    stage.partition(tips[-1].name)
    stage.pass_ms(4_000)
    deny(tips[-1], "CD2")
    stage.partitions = {frozenset((x.name, y.name)) for x in tips for y in tips}
    stage.pass_ms(6 * ROUND_MS)
    assert [cars(box) for box in (hub, *tips)] == [{("denied", "CD2"): 1}] * 5


def test_a_node_behind_another_new_node_is_not_complete_before_that_one() -> None:
    stage, _ = lot_with_a_past()
    stage.holds = (msg.PastPage,)
    stage.box("b", 2).start(knows=["a"])
    stage.partitions = {frozenset("ac")}
    c = stage.box("c", 3).start(knows=["b"])
    for _ in range(12):
        stage.pass_ms(500)
        for packet in stage.waiting(msg.PastPage, c):
            stage.deliver(packet)
    assert c.node.counters["past_rounds"]
    assert past(c) == PastState(False, "copying from b")
    stage.release()
    stage.pass_ms(6_000)
    assert past(c).complete
    assert cars(c) == THE_PAST


@pytest.mark.slow
def test_a_new_database_ends_the_cursors_of_both_sides() -> None:
    stage, a = lot_with_a_past()
    b = stage.box("b", 2).start(knows=["a"])
    stage.pass_ms(2 * ROUND_MS)
    a.sent.clear()
    a.observe(StorageRebuilt("damaged", "aside"))
    assert not past(a).complete
    stage.pass_ms(ROUND_MS + 1_000)
    assert a.has_sent(msg.PastAsk)[0].after == 0
    assert a.has_sent(msg.PastChanges)[0].quarters
    assert past(a).complete
    assert past(b).complete


@pytest.mark.slow
@settings(max_examples=25, deadline=None)
@given(
    st.lists(st.one_of(*[messages[kind] for kind in PAST_KINDS]), max_size=4),
    messages[msg.PastPage],
)
def test_no_valid_message_of_a_member_raises(others: list[msg.Message], page: msg.PastPage) -> None:
    stage, a = lot_with_a_past()
    stage.holds = (msg.PastWant,)
    b = stage.box("b", 2).start(knows=["a"])
    stage.pass_ms(3_000)
    asked = b.has_sent(msg.PastWant)[-1]
    parts = tuple(it._replace(quarter=asked.wants[0].quarter) for it in page.parts[:1])
    for message in (msg.PastPage(asked.nonce, parts, ()), *others):
        b.receive(a.sender(a.route), message)
    b.track("EF3")
    assert cars(b)["entered", "EF3"] == 1


@pytest.mark.slow
def test_a_returning_node_tells_its_store_which_lines_are_no_longer_shared() -> None:
    stage = PastStage()
    a, b = stage.found("a", "b")
    b.kill()
    a.track("KA1")
    stage.mono_ms += 40 * DAY_MS
    b.start(knows=["a"])
    stage.pass_ms(5_000)
    ((batch, line),) = [(it, line) for it in b.batches for line in it.journal if line.plate]
    assert round((batch.shared_since_ms - line.at_ms) / DAY_MS) == 10
