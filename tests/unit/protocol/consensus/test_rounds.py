"""The mode `strong`: reads and writes of cars are linearizable through the etcd quorum."""

from dataclasses import replace

import pytest

from parkingd.carpark.api.commands import (
    AskToEnter,
    Command,
    ForgetPlate,
    ImportRows,
    ListPlate,
    ReadList,
    ReadLot,
    ReadVehicles,
    RecordExit,
    SetGroupSpaces,
    SetRule,
    SetSpaces,
    Track,
    Where,
)
from parkingd.carpark.api.list_arguments import ImportRow, ListRow
from parkingd.carpark.api.outcomes import (
    Change,
    Decision,
    Entry,
    Exit,
    ImportResult,
    Lot,
    PlateList,
    Vehicle,
)
from parkingd.protocol.api.facts import ConnectionFailed, ConsultFailed, LinkFailure
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.api.outcome import Failure
from parkingd.protocol.consensus.rounds import RETRY_MS
from parkingd.protocol.context.journal import count_change
from parkingd.protocol.values.addresses import Address
from tests.support.rows import ROW_PLATE
from tests.support.scripted import Box, Stage
from tests.support.steps import silence
from tests.support.watching import REQUEST, owners, status, warns


def found(spaces: int = 3, *names: str) -> tuple[Stage, list[Box]]:
    stage = Stage()
    return stage, stage.found(*(names or ("a", "b", "c")), admission="strong", spaces=spaces)


def enter(box: Box, plate: str, gate: int = 1, request: bytes | None = None) -> Decision:
    return box.ask(AskToEnter(plate, gate, request), Decision)


def inside(box: Box) -> int:
    return box.ask(ReadLot(), Lot).inside


def test_a_write_is_visible_on_every_other_node_at_once() -> None:
    stage, (a, b, c) = found()
    stage.partition("a", "b")  # The nodes need no connection to each other.
    stage.partition("a")
    assert a.track("KA1")
    assert b.ask(Where("KA1"), Vehicle).inside
    assert c.ask(RecordExit("KA1", 2, None), Exit).matched == "exact"
    assert not a.ask(Where("KA1"), Vehicle).inside


def test_concurrent_admissions_never_exceed_the_capacity() -> None:
    stage, boxes = found(spaces=4)
    for box in boxes:
        box.reaches_etcd = False  # All nodes decide before etcd responds to any.
    handles = [
        (box, box.submit(AskToEnter(f"{box.name}{n}", 1, None))) for box in boxes for n in range(5)
    ]
    for box in boxes:
        box.reaches_etcd = True
        box.answer_consults()
    stage.pass_ms(100)
    responses = [box.answer(handle) for box, handle in handles]
    assert [isinstance(each, Decision) for each in responses] == [True] * 15
    assert sum(each.decision == "admitted" for each in responses if isinstance(each, Decision)) == 4
    assert {each.reason for each in responses if isinstance(each, Decision)} == {"ok", "full"}


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        Where("KA1"),
        ReadLot(),
        ReadVehicles(),
        Track("KA1", 1, None),
        AskToEnter("KA1", 1, None),
        SetSpaces(9, None),
    ],
)
def test_reads_and_writes_of_cars_fail_without_a_quorum(command: Command) -> None:
    stage, (a, b, _) = found()
    silence(stage, a)
    failure = a.ask(command, Failure)
    assert failure.code == "no_majority"
    assert status(a).majority is not None
    assert not status(a).majority.heard  # type: ignore[union-attr]
    assert warns(a, WarningKind.NO_QUORUM, reason="no answer in time")
    assert inside(b) == 0
    a.reaches_etcd = True
    stage.pass_ms(1_500)
    assert not isinstance(a.answer(a.submit(command)), Failure)
    assert not warns(a, WarningKind.NO_QUORUM)


def test_a_node_that_is_far_from_etcd_does_not_starve() -> None:
    """Its rounds take 60 ms, while two other nodes record a car every 10 ms."""
    stage, (a, b, c) = found(900)
    a.reaches_etcd = False
    handle, passed_ms = a.submit(Track("KA1", 1, None)), 0
    while a.answer(handle) is None:
        for box in (b, c):
            box.submit(Track(f"{box.name}{passed_ms}", 1, None))
        stage.pass_ms(10)
        passed_ms += 10
        if passed_ms % 60 == 0:
            a.answer_one_consult()
        assert passed_ms < 1_000
    assert passed_ms > 120


def test_erasing_a_plate_does_not_change_the_head_of_the_log() -> None:
    """A new node gets the erased events from a member, and can append after them."""
    stage, (a, b, _) = found()
    a.track("KA1")
    b.exit("KA1")
    stage.pass_ms(3_000)
    assert a.ask(ForgetPlate("KA1"), Change).created
    stage.pass_ms(5_000)
    stage.etcd.kept = 1
    a.track("KA2")
    d = stage.box("d", 4, admission="strong").start(knows=["a", "b"])
    stage.pass_ms(9_000)
    assert d.track("KA3")
    assert inside(a) == inside(d) == 2
    heads = {box.node._shared.replica.agreed_head for box in (a, b, d)}
    assert len(heads) == 1
    assert all("KA1" not in str(box.node.state.stays.tombstones_of("KA1")) for box in (a, b, d))


def test_a_short_etcd_outage_fails_no_request() -> None:
    stage, (a, _, _) = found()
    a.reaches_etcd = False
    handle = a.submit(AskToEnter("KA1", 1, REQUEST))
    silence(stage, a, ms=2_000)
    assert a.answer(handle) is None
    a.reaches_etcd = True
    stage.pass_ms(300)
    assert isinstance(a.answer(handle), Decision)


def test_a_commit_whose_response_was_lost_has_one_effect() -> None:
    stage, (a, b, _) = found()
    a.reaches_etcd = False
    handle = a.submit(AskToEnter("KA1", 1, REQUEST))
    (consult,) = a.consults
    a.consults.clear()
    assert stage.etcd.answer(consult).is_agreed
    assert enter(b, "KA1", request=REQUEST).warnings == ("repeated",)
    a.reaches_etcd = True
    a.observe(ConsultFailed(consult.number, "no answer in time"))
    stage.pass_ms(100)
    response = a.answer(handle)
    assert isinstance(response, Decision)
    assert response.decision == "admitted"
    assert inside(a) == inside(b) == 1


@pytest.mark.parametrize("wait_ms", [500, 5_000])
def test_a_delayed_run_is_not_committed_after_its_request_was_denied_or_has_expired(
    wait_ms: int,
) -> None:
    """Seed 773359. The permit ends between the two rounds."""
    stage, (a, b, _) = found()
    a.ask(SetRule("admit", "known", None), Change)
    a.ask(ListPlate(ListRow(1, "KA1", False, a.now.wall_ms + 500)), Change)
    a.reaches_etcd = False
    handle = a.submit(AskToEnter("KA1", 1, REQUEST), wait_ms)
    delayed = a.consults.pop()
    assert delayed.run is not None
    stage.pass_ms(1_000)
    a.reaches_etcd = True
    a.observe(ConsultFailed(delayed.number, "no answer in time"))
    stage.pass_ms(100)
    response = a.answer(handle)
    assert isinstance(response, Decision | Failure)
    assert isinstance(response, Failure) or response.decision == "denied"
    assert not stage.etcd.answer(delayed).is_agreed
    assert inside(a) == inside(b) == 0
    assert not b.lines("removed")


@pytest.mark.slow
def test_an_exit_without_a_quorum_is_recorded_later() -> None:
    stage, (a, b, _) = found()
    enter(a, "KA1")
    enter(a, "KA2")
    stage.pass_ms(20_000)
    silence(stage, a)
    for plate in ("KA1", "KA2"):
        response = a.ask(RecordExit(plate, 2, None), Exit)
        assert (response.matched, response.warnings) == ("later", ("recorded_later",))
    stage.pass_ms(1_000)
    b.exit("KA2", gate=3)
    assert enter(b, "KA2").decision == "admitted"  # It re-enters at another node.
    a.stop()
    a.reaches_etcd = True
    a.consults.clear()
    a.start(knows=["b", "c"])  # The exits were on its disk.
    stage.pass_ms(9_000)
    assert not b.ask(Where("KA1"), Vehicle).inside
    assert b.ask(Where("KA2"), Vehicle).inside
    assert inside(a) == 1


@pytest.mark.slow
@pytest.mark.parametrize("skew_ms", [3_600_000, -3_600_000])
@pytest.mark.parametrize("restarts", [False, True])
def test_a_wrong_clock_does_not_affect_the_timestamp_of_a_queued_exit(skew_ms, restarts) -> None:
    """The machine boots without a network, so it cannot detect that its clock is wrong."""
    stage, (a, b, _) = found()
    enter(a, "KA2")
    stage.partition("a")
    a.stop()
    stage.pass_ms(60_000)
    enter(b, "KA1")
    a.skew_ms, a.reaches_etcd = skew_ms, False
    a.settings = replace(a.settings, boot="second")
    a.start(knows=["b", "c"])
    silence(stage, a, ms=12_000)
    for plate in ("KA1", "KA2"):
        assert a.ask(RecordExit(plate, 2, None), Exit).matched == "later"
    silence(stage, a)
    b.exit("KA2", gate=3)
    assert enter(b, "KA2").decision == "admitted"  # It re-enters at another node.
    if restarts:
        a.start(knows=["b", "c"])
    a.reaches_etcd = True  # Before any member is reachable.
    stage.pass_ms(2_500)
    stage.heal()
    stage.pass_ms(20_000)
    assert [b.ask(Where(plate), Vehicle).inside for plate in ("KA1", "KA2")] == [False, True]


def test_an_admission_is_returned_once_the_quorum_has_it_without_the_local_disk() -> None:
    """The machine dies before the entry is on its disk or has reached another node."""
    stage, (a, b, _) = found()
    stage.partition("a")
    a.commits = False
    assert enter(a, "KA1", request=REQUEST).decision == "admitted"
    a.stop()
    a.commits = True
    stage.heal()
    a.start(knows=["b", "c"])
    stage.pass_ms(3_000)
    assert inside(a) == inside(b) == 1
    again = enter(a, "KA1", request=REQUEST)
    assert (again.decision, again.warnings) == ("admitted", ("repeated",))


def test_an_exit_without_a_quorum_waits_for_the_local_disk() -> None:
    stage, (a, _, _) = found()
    enter(a, "KA1")
    silence(stage, a)
    a.commits = False
    handle = a.submit(RecordExit("KA1", 1, None))
    assert a.answer(handle) is None
    a.persist()
    assert isinstance(a.answer(handle), Exit)


def test_nodes_refuse_requests_while_etcd_lacks_committed_events() -> None:
    stage, (a, b, _) = found()
    etcd = stage.etcd
    backup = etcd.end, list(etcd.runs)
    a.track("KA1")
    lost = etcd.end, etcd.runs
    etcd.end, etcd.runs = backup
    failure = b.ask(ReadLot(), Failure)
    assert failure.code == "engine_lost"
    assert lost[0] in failure.reason
    assert a.ask(Track("KA2", 1, None), Failure).code == "engine_lost"
    assert warns(a, WarningKind.ENGINE_LOST)
    etcd.end = lost[0]  # Restore the head as documented; members supply the events.
    stage.pass_ms(1_500)
    assert not warns(a, WarningKind.ENGINE_LOST)
    assert inside(a) == inside(b) == 1


@pytest.mark.parametrize("lot", ["zz" * 16, "abc", "ab", ""])
def test_a_new_node_survives_a_head_that_was_restored_with_an_invalid_lot(lot: str) -> None:
    stage, _ = found()
    valid = stage.etcd.end
    stage.etcd.end = f"{valid.rpartition(' ')[0]} {lot}"
    new = stage.box("d", 4, admission="strong").start()
    stage.pass_ms(1_500)
    assert warns(new, WarningKind.ENGINE_LOST)
    stage.etcd.end = valid
    stage.pass_ms(1_500)
    assert inside(new) == 0


def report_no_space(stage: Stage, box: Box, *, is_applied: bool) -> None:
    """Answer the node's write as a full etcd does."""
    asked = box.consults.pop()
    assert asked.run is not None
    if is_applied:
        stage.etcd.answer(asked)
    box.observe(ConsultFailed(asked.number, "no space", is_full=True))


def test_a_car_that_a_full_etcd_has_recorded_is_admitted() -> None:
    stage, (a, b, _) = found()
    a.reaches_etcd = False
    handle = a.submit(AskToEnter("KA1", 1, REQUEST))
    report_no_space(stage, a, is_applied=True)
    assert a.answer(handle) is None
    a.answer_consults()
    response = a.answer(handle)
    assert isinstance(response, Decision)
    assert response.decision == "admitted"
    assert inside(b) == 1
    assert warns(a, WarningKind.ENGINE_FULL)


def test_a_car_is_not_refused_for_lack_of_space_while_its_outcome_is_unknown() -> None:
    stage, (a, _, _) = found()
    a.reaches_etcd = False
    handle = a.submit(Track("KA1", 1, None))
    report_no_space(stage, a, is_applied=True)
    silence(stage, a)
    response = a.answer(handle)
    assert isinstance(response, Failure)
    assert response.code == "no_majority"


def test_a_car_that_was_recorded_in_a_timed_out_round_is_not_refused_for_lack_of_space() -> None:
    stage, (a, _, _) = found()
    a.reaches_etcd = False
    handle = a.submit(Track("KA1", 1, None))
    first = a.consults.pop()
    stage.etcd.answer(first)
    a.observe(ConsultFailed(first.number, "no answer in time"))
    stage.pass_ms(RETRY_MS)
    report_no_space(stage, a, is_applied=False)
    a.answer_consults()
    assert isinstance(a.answer(handle), Entry)


def test_a_full_etcd_refuses_a_car_that_it_has_not_recorded_and_still_serves_reads() -> None:
    stage, (a, _, _) = found()
    a.reaches_etcd = False
    handle = a.submit(Track("KA1", 1, None))
    report_no_space(stage, a, is_applied=False)
    a.answer_consults()
    response = a.answer(handle)
    assert isinstance(response, Failure)
    assert response.code == "engine_full"
    a.submit(ReadLot())
    assert a.consults == []  # The node pauses before its next round.
    a.reaches_etcd = True
    stage.pass_ms(300)
    assert inside(a) == 0
    assert warns(a, WarningKind.ENGINE_FULL)
    a.track("KA1")
    assert not warns(a, WarningKind.ENGINE_FULL)


def test_a_new_node_gets_from_members_the_events_that_etcd_has_deleted() -> None:
    stage, (a, _, _) = found()
    stage.etcd.kept = 2
    for number in range(9):
        a.track(f"KA{number}")
    d = stage.box("d", 4, admission="strong").start(knows=["a", "b"])
    stage.pass_ms(9_000)
    assert inside(d) == 9


def test_a_node_that_lost_its_disk_during_an_etcd_outage_recovers_the_record() -> None:
    stage, (a, b, c) = found()
    a.track("KA1")
    c.stop(keep=False)
    c.reaches_etcd = False
    c.consults.clear()
    c.start(knows=["a", "b"])
    silence(stage, c)
    assert c.ask(ReadLot(), Failure).code == "no_majority"
    c.reaches_etcd = True
    stage.pass_ms(3_000)
    assert c.track("KA2")
    assert inside(a) == inside(b) == inside(c) == 2


def test_an_import_with_several_rows_of_one_car_is_recorded_in_order() -> None:
    _, (a, b, _) = found(spaces=600)
    rows = [ImportRow(n, f"KA{n}", 1, None, n.to_bytes(16, "big")) for n in range(300)]
    done = a.ask(ImportRows((*rows, ImportRow(300, "KA7", 2, None, b"?" * 16))), ImportResult)
    assert done.accepted + done.skipped == 301
    assert inside(b) == 300


def test_an_imported_stay_has_an_entry_and_an_exit_in_one_round() -> None:
    _, (a, b, _) = found(spaces=600)
    came_ms = a.now.wall_ms - 60_000
    a.ask(ImportRows((ImportRow(1, "KA1", 1, came_ms, REQUEST, came_ms + 5_000),)), ImportResult)
    assert inside(b) == 0
    assert [(it.type, count_change(it)) for it in a.lines() if it.plate] == [
        ("entered", 1),
        ("exited", -1),
    ]


def test_applying_events_in_bulk_yields_the_same_head_as_one_by_one(monkeypatch):
    stage, (a, b, c) = found(spaces=600)
    stage.partition("c")
    rows = [ImportRow(n, f"ka-{n}", 1, None, n.to_bytes(16, "big")) for n in range(50)]
    a.ask(ImportRows(tuple(rows)), ImportResult)
    assert b.node.state.inside == 50
    monkeypatch.setattr("parkingd.protocol.replica.replica.FAST_PATH_EVENTS_MIN", 1_000)
    assert (c.node.state.inside, inside(c)) == (0, 50)
    (head,) = {box.node._shared.replica.agreed_head for box in (a, b, c)}
    assert head is not None


def test_settings_go_through_the_quorum_too() -> None:
    _, (a, b, _) = found()
    a.track("KA1")
    a.track("KA2")
    assert a.ask(SetSpaces(1, None), Change).warnings == ("overbooked by 1",)
    assert b.ask(ReadLot(), Lot).spaces == 1
    assert enter(b, "KA3").reason == "full"


def test_a_change_of_the_known_plates_applies_on_every_node_at_once() -> None:
    stage, (a, b, c) = found(spaces=2)
    stage.partition("a", "b")
    a.ask(ListPlate(ListRow(1, "DENIED1", is_denied=True, reason="left in May")), Change)
    a.ask(ListPlate(ListRow(1, "SEASON1", group="season")), Change)
    b.ask(SetGroupSpaces("season", 1, None), Change)
    denied = enter(b, "DENIED1")
    assert (denied.reason, denied.hint) == ("plate_denied", "left in May")
    assert enter(c, "KA1").decision == "admitted"
    full = enter(a, "KA2")
    assert (full.reason, full.hint) == ("full", "1 free space is kept for season")
    known = enter(b, "SEASON1")
    assert (known.decision, known.group) == ("admitted", "season")
    handle = c.submit(ReadList(""))
    stage.pass_ms(100)
    rows = [row for page in c.replies[handle] if isinstance(page, PlateList) for row in page.rows]
    assert [row[ROW_PLATE] for row in rows] == ["DENIED1", "SEASON1"]


def test_admissions_at_several_nodes_respect_the_spaces_of_a_group() -> None:
    _, boxes = found(spaces=3)
    boxes[0].ask(SetGroupSpaces("season", 2, None), Change)
    responses = [enter(box, f"{box.name}{n}") for n in range(2) for box in boxes]
    assert [each.decision for each in responses].count("admitted") == 1


def test_fair_shares_cannot_be_enabled_in_the_mode_strong() -> None:
    _, (a, _, _) = found()
    assert "an etcd quorum decides" in a.ask(SetRule("apart", "share", None), Failure).reason


@pytest.mark.slow
def test_a_node_without_a_quorum_hands_its_gates_to_the_others() -> None:
    stage, (a, b, c) = found()
    stage.pass_ms(8_000)
    assert a.name in owners(b).values()
    silence(stage, a, ms=7_000)
    assert set(owners(b).values()) == {"b", "c"}
    assert enter(b, "KA1", gate=1).decision == "admitted"
    a.reaches_etcd = True
    stage.pass_ms(9_000)
    assert set(owners(c).values()) == {"a", "b", "c"}


@pytest.mark.slow
def test_a_partitioned_node_claims_no_gate_of_the_others() -> None:
    """The node reaches neither its members nor etcd; first the members return, then etcd."""
    stage, boxes = found()
    a, b, _ = boxes
    stage.pass_ms(8_000)
    before = {gate: name for gate, name in owners(b).items() if name != "a"}
    stage.partition("a")
    silence(stage, a, ms=9_000)
    assert set(owners(a).values()) == {None}
    stage.heal()
    silence(stage, a, ms=1_000)
    assert owners(b).items() >= before.items()
    a.reaches_etcd = True
    a.answer_consults()
    stage.pass_ms(9_000)
    assert set(owners(a).values()) == {"a", "b", "c"}
    for box in boxes:
        assert not box.lines("gate_contested")
        assert not status(box).warnings


@pytest.mark.slow
def test_nodes_keep_their_gates_through_a_loss_of_quorum_that_affects_all() -> None:
    stage, boxes = found()
    stage.pass_ms(8_000)
    before = owners(boxes[0])
    silence(stage, *boxes, ms=9_000)
    assert set(owners(boxes[0]).values()) == {None}
    for box in boxes:  # One after the other.
        box.reaches_etcd = True
        box.answer_consults()
        stage.pass_ms(90)
    stage.pass_ms(3_000)
    for box in boxes:
        assert owners(box) == before
        assert not box.lines("gate_contested")
        assert not status(box).warnings


def test_a_duplicate_reading_is_recorded_once_while_a_member_is_unreachable() -> None:
    stage, (a, _, _) = found()
    stage.pass_ms(3_000)
    stage.partition("a")
    a.track("KA1")
    position = a.node._shared.replica.agreed_position
    stage.pass_ms(3_000)
    response = a.ask(Track("KA1", 1, None), Entry)
    assert response.warnings == ("read_again",)
    assert a.node._shared.replica.agreed_position == position + 1  # Only the request id.


def test_a_node_of_another_admission_mode_does_not_found_its_own_lot() -> None:
    stage = Stage()
    a = stage.box("a", 1).start()
    a.observe(ConnectionFailed(Address("10.0.0.9", 7744), LinkFailure.OTHER_ADMISSION))
    assert a.end is not None
    assert "a different --admission; this node uses local" in str(a.end.error)
    (b,) = Stage().found("b")
    b.observe(ConnectionFailed(Address("10.0.0.9", 7744), LinkFailure.OTHER_ADMISSION))
    assert b.end is None
    assert warns(b, WarningKind.ADMISSION_MISMATCH)


def test_a_founding_whose_response_was_lost_remains_valid() -> None:
    stage = Stage()
    a = stage.box("a", 1, admission="strong")
    a.reaches_etcd = False
    a.start()
    stage.pass_ms(100)
    (consult,) = a.consults
    a.consults.clear()
    assert stage.etcd.answer(consult).is_agreed
    a.observe(ConsultFailed(consult.number, "no answer in time"))
    a.reaches_etcd = True
    stage.pass_ms(3_000)
    assert status(a).ready
    assert enter(a, "KA1").decision == "admitted"
    assert a.node.lot is not None
    assert a.node.lot.hex() in consult.new_end
