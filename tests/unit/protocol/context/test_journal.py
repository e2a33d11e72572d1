"""The journal: which lines it records, and when it publishes them."""

import pytest

from parkingd.carpark.api.commands import (
    AskToEnter,
    Correct,
    Leave,
    ReadLot,
    Remove,
    SetSpaces,
    Track,
)
from parkingd.carpark.api.outcomes import Change, Decision, Lot
from parkingd.carpark.operator.queries.warning_monitor import EXPIRY_MS
from parkingd.protocol.api.event_types import EVENT_TYPES, WARNING_DEBOUNCE_MS
from parkingd.protocol.context.journal import count_change
from parkingd.protocol.replica.replica import FAST_PATH_EVENTS_MIN
from parkingd.protocol.values.lines import AHEAD
from parkingd.protocol.wire.messages import Delta, Run
from parkingd.storage.history.journal import line_document
from tests import ROOT
from tests.support.counted_lot import unlike_plates
from tests.support.scripted import Box, Stage

DAY_MS = 24 * 3_600_000
REQUEST = b"q" * 16
PAGE = ROOT / "docs/reference/events.md"


def alone(**settings: object) -> tuple[Stage, Box]:
    stage = Stage()
    (a,) = stage.found("a", gates=2, **settings)
    return stage, a


def line_types(box: Box, since: int = 0) -> list[str]:
    return [line.type for line in box.journal[since:]]


def detail(box: Box, type_: str) -> list[dict[str, object]]:
    return [dict(line.detail) for line in box.lines(type_)]


# --- what is recorded ------------------------------------------------------------------------


def test_lines_have_the_plate_gate_time_and_reason_of_each_request() -> None:
    stage, a = alone(spaces=2)
    before = len(a.journal)
    a.ask(AskToEnter("ka 1", 1, REQUEST), Decision)
    a.ask(AskToEnter("KA1", 2, b"r" * 16), Decision)
    a.track("KB2", gate=2)
    a.ask(AskToEnter("KC3", 1, b"s" * 16), Decision)
    a.track("KD4")
    a.ask(Correct("KD4", "KD5", None), Change)
    a.ask(Remove("KD5", None, None), Change)
    stage.pass_ms(7_000)
    a.exit("KA1", gate=2)
    a.exit("XX9")
    told = a.journal[before:]
    assert line_types(a, before) == [
        *("admitted", "denied", "entered", "denied", "entered", "overbooked"),
        *("corrected", "removed", "overbooking_ended", "exited", "unmatched_exit"),
    ]
    assert [line.seq for line in told] == list(range(told[0].seq, told[0].seq + 11))
    assert {(line.member, line.replica) for line in told} == {("a", a.replica)}
    admitted, inside, _, full = told[:4]
    assert (admitted.plate, admitted.gate, admitted.request) == ("KA1", 1, REQUEST)
    assert admitted.at_ms == a.now.wall_ms - 7_000
    assert (inside.plate, inside.gate, inside.reason) == ("KA1", 2, "already_inside")
    assert (inside.request, inside.event) == (b"r" * 16, None)
    assert full.reason == "full"
    assert detail(a, "overbooked") == [{"inside": 3, "spaces": 2}]
    assert detail(a, "corrected") == [{"was": "KD4", "after_ms": 0}]
    assert detail(a, "exited") == [{"matched": "exact", "stay_s": 7}]
    assert set(line_types(a)) <= set(EVENT_TYPES)


@pytest.mark.slow
def test_the_lines_sum_to_the_number_of_cars_inside() -> None:
    stage, a = alone()
    a.track("KA1")
    a.track("KB2")
    stage.pass_ms(3_600_000)
    a.track("KA1", gate=2)  # Its exit was missed.
    assert [each.get("more") for each in detail(a, "entered")] == [None, None, 0]
    a.exit("KA1")
    a.exit("KC3")
    assert sum(map(count_change, a.journal)) == a.ask(ReadLot(), Lot).inside == 1


def test_the_same_event_has_the_same_dot_and_time_in_every_journal() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    b.skew_ms = 2_000
    dot = b.track("KA1")
    for box in (a, b):
        (line,) = box.lines("entered")
        assert (line.replica, line.event, line.member) == (*dot, "b")
        assert line.at_ms == b.now.wall_ms


def test_a_remote_event_from_the_future_gets_its_arrival_time() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    stage.partition("b")
    b.skew_ms = 40 * DAY_MS
    b.start(knows=["a"])
    stage.pass_ms(5_000)
    b.track("KA1")
    stage.heal()
    stage.pass_ms(3_000)
    (line,) = a.lines("entered")
    assert line.at_ms <= a.now.wall_ms
    (own,) = b.lines("entered")
    assert own.at_ms > a.now.wall_ms + 39 * DAY_MS
    assert line.at_ms + dict(line.detail)[AHEAD] == own.at_ms
    assert line_document(line).keys() == line_document(own).keys()


@pytest.mark.slow
def test_a_node_that_follows_one_slow_clock_does_not_date_right_events_by_it() -> None:
    stage = Stage()
    a, b, slow = stage.found("a", "b", "slow", gates=1)
    a.stop()
    slow.skew_ms = -3_600_000
    stage.pass_ms(30_000)
    entered_ms, _ = b.now.wall_ms, b.track("KA1")
    b.stop()
    a.start(knows=["slow"])
    stage.pass_ms(3_000)
    (line,) = a.lines("entered")
    assert line.at_ms == entered_ms


def test_a_conflict_gets_a_line_when_it_begins_and_when_it_is_settled() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=2)
    stage.partition("b")
    a.track("KA1", gate=1)
    b.track("KA1", gate=2)
    stage.heal()
    stage.pass_ms(3_000)
    for box in (a, b):
        (conflict,) = box.lines("conflict")
        assert (conflict.plate, conflict.detail) == ("KA1", (("stays", 2),))
    a.stop()
    a.start(knows=["b"])
    stage.pass_ms(3_000)
    a.exit("KA1")
    for box in (a, b):
        assert len(box.lines("conflict")) == 1, "a restart does not note it again"
        assert [line.plate for line in box.lines("conflict_settled")] == ["KA1"]


def test_a_setting_has_its_old_value_and_the_node_that_changed_it() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1, spaces=10)
    a.ask(SetSpaces(20, None), Change)
    stage.partition("b")
    b.ask(SetSpaces(25, None), Change)
    stage.pass_ms(1_000)
    a.ask(SetSpaces(30, REQUEST), Change)
    stage.heal()
    stage.pass_ms(3_000)
    assert [line.member for line in a.lines("setting")] == ["a", "a", "b"]
    assert detail(a, "setting") == [
        {"key": "spaces", "old": 10, "new": 20},
        {"key": "spaces", "old": 20, "new": 30},
        {"key": "spaces", "new": 25, "superseded_by": 30},
    ]
    assert detail(b, "setting")[1:] == [
        {"key": "spaces", "old": 20, "new": 25},
        {"key": "spaces", "old": 20, "new": 30},
    ]


@pytest.mark.slow
def test_every_change_of_a_member_state_gets_a_line() -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c", gates=3)
    before = len(a.journal)
    stage.partition("b")
    stage.pass_ms(4_000)
    stage.heal()
    stage.pass_ms(8_000)
    b.kill()
    stage.pass_ms(2_000)
    c.submit(Leave())
    stage.pass_ms(2_000)
    told = [(line.type, line.member, line.reason) for line in a.journal[before:]]
    members = [each for each in told if each[0].startswith("member_")]
    assert members == [
        ("member_suspect", "b", "silent"),
        ("member_dead", "b", "silent"),
        ("member_alive", "b", None),
        ("member_suspect", "b", "refused"),
        ("member_dead", "b", "refused"),
        ("member_left", "c", None),
    ]
    assert [line.member for line in a.lines("member_joined")] == ["b", "c"]
    assert {line.replica for line in a.lines("member_dead")} == {b.replica}


def test_claimed_contested_and_unowned_gates_get_lines() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=2)
    assert {"owner", "epoch"} == set(detail(a, "gate_claimed")[0])
    assert "target" in detail(a, "gate_released")[0]
    stage.partition("b")
    stage.pass_ms(6_000)
    stage.heal()
    stage.pass_ms(3_000)
    contested = a.lines("gate_contested")
    assert {line.detail for line in contested} == {(("claims", ("a", "b")),)}
    assert len({line.gate for line in contested}) == len(contested), "each is noted once"
    assert not a.lines("gate_unowned")
    for box in (a, b):
        box.disk.fail("full")
        box.submit(Track("KA1", 1, None))
    stage.pass_ms(8_000)
    for box in (a, b):
        box.disk.recover()
        box.persist()
    stage.pass_ms(8_000)
    unowned, served = a.lines("gate_unowned"), a.lines("gate_served")
    assert {line.gate for line in unowned} == {line.gate for line in served} == {1, 2}


def test_a_snapshot_is_one_line() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1, log_events_max=3)
    stage.partition("b")
    for number in range(12):
        a.track(f"CAR{number}")
    stage.pass_ms(4_000)
    stage.heal()
    stage.pass_ms(6_000)
    assert b.node.state.stays.visible_count == 12
    assert [line.member for line in b.lines("snapshot_joined")] == ["a"]


def test_a_warning_gets_one_start_and_one_end_line_even_if_its_numbers_change() -> None:
    stage, a = alone(spaces=1)
    a.track("KA1")
    a.track("KB2")
    stage.pass_ms(1_500)
    a.track("KC3")
    stage.pass_ms(1_500)
    texts = [dict(line.detail)["text"] for line in a.lines("warning")]
    assert texts == ["overbooked by 1"]
    for plate in ("KA1", "KB2"):
        a.exit(plate)
    stage.pass_ms(3_000)
    a.track("KD4")
    stage.pass_ms(WARNING_DEBOUNCE_MS)
    assert not a.lines("warning_ended"), "the warning returned within the debounce time"
    a.exit("KD4")
    stage.pass_ms(WARNING_DEBOUNCE_MS + 2_000)
    assert len(a.lines("warning")) == 1
    (ended,) = a.lines("warning_ended")
    assert ended.detail == (("text", "overbooked by 1"), ("code", "overbooked"))


# --- when it is published --------------------------------------------------------------------


def test_a_line_is_committed_with_its_event_and_published_only_afterwards() -> None:
    _, a = alone()
    a.commits = False
    before = len(a.journal)
    dot = a.node.own_seq + 1
    a.node.submit(1, AskToEnter("KA1", 1, REQUEST), a.now.mono_ms + 5_000, a.now)
    a.take()
    assert len(a.journal) == before
    batch = next(batch for batch in a.batches if any(run.last == dot for run in batch.runs))
    assert [line.type for line in batch.journal] == ["admitted"]
    a.persist()
    assert line_types(a, before) == ["admitted"]


def test_seqs_continue_after_a_power_cut_and_no_line_is_published_twice() -> None:
    stage, a = alone()
    a.track("KA1")
    last = a.journal[-1].seq
    a.commits = False
    a.node.submit(1, AskToEnter("KB2", 1, REQUEST), a.now.mono_ms + 5_000, a.now)
    a.take()
    a.stop()
    a.commits = True
    a.start()
    stage.pass_ms(3_000)
    a.track("KC3")
    seqs = [line.seq for line in a.journal]
    assert seqs == list(range(1, len(seqs) + 1))
    assert a.journal[-1].plate == "KC3"
    assert a.journal[-1].seq > last
    assert [line.plate for line in a.lines("entered", "admitted")] == ["KA1", "KC3"]


@pytest.mark.slow
def test_retention_runs_in_the_first_second_and_then_once_a_minute() -> None:
    stage, a = alone(journal_ms=7 * DAY_MS)
    a.stop()
    a.batches.clear()
    a.start()
    stage.pass_ms(1_100)
    (first,) = [batch.journal_before for batch in a.batches if batch.journal_before is not None]
    assert a.now.wall_ms - 10_000 <= first + 7 * DAY_MS <= a.now.wall_ms
    stage.pass_ms(3 * EXPIRY_MS + 2_000)
    cutoffs = [batch.journal_before for batch in a.batches if batch.journal_before is not None]
    assert len(cutoffs) == 1 + 3
    assert cutoffs == sorted(cutoffs)


def test_a_duplicate_event_gets_no_second_line() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    dot = a.track("KA1")
    assert a.has_sent(Delta)
    b.receive_events(a, dot)
    assert len(b.lines("entered")) == 1


def test_a_batch_of_entries_has_the_same_lines_on_every_node() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    stage.holds = (Delta,)
    text = "\N{CYRILLIC CAPITAL LETTER KA}A 123"
    dots = [a.track(plate) for plate in (text, *unlike_plates(FAST_PATH_EVENTS_MIN))]
    run = Run(*dots[0], tuple(stage.packed(*dot) for dot in dots))
    b.receive(a.sender(None), Delta((run,)))
    assert detail(a, "entered") == detail(b, "entered")
    assert detail(b, "entered")[0]["text"] == text


def test_a_request_gets_one_line_if_its_copy_arrives_in_the_same_turn() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    stage.holds = (Delta,)
    copy = b.track("KA1", REQUEST)
    a.node.submit(99, Track("KA1", 1, REQUEST), a.now.mono_ms + 5_000, a.now)
    a.receive_events(b, copy)
    assert [line.member for line in a.lines("entered")] == ["a"]


def test_an_exit_with_the_request_id_of_an_entry_is_no_copy_of_it() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    stage.holds = (Delta,)
    a.track("KA1", REQUEST)
    a.receive_events(b, b.exit("KB2", REQUEST))
    assert [line.plate for line in a.lines("unmatched_exit")] == ["KB2"]


# --- the page --------------------------------------------------------------------------------


def test_the_reference_documents_every_event_type_in_order() -> None:
    section = PAGE.read_text(encoding="utf-8").split("\n## Types\n")[1].split("\n## ")[0]
    terms = [row[2:].partition(":")[0] for row in section.splitlines() if row.startswith("- ")]
    explained = [name.strip("`") for term in terms for name in term.split(", ")]
    assert explained == list(EVENT_TYPES)


@pytest.mark.slow
def test_a_delayed_correction_keeps_the_time_at_which_it_was_made() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    a.track("KA1")
    stage.partition("a")
    stage.pass_ms(60_000)
    a.ask(Correct("KA1", "KA2", None), Change)
    made_ms = a.now.wall_ms
    stage.pass_ms(60_000)
    stage.heal()
    stage.pass_ms(10_000)
    assert [line.at_ms for box in (a, b) for line in box.lines("corrected")] == [made_ms, made_ms]
