"""`forget PLATE`: the plate is erased everywhere, and nothing else changes."""

from collections.abc import Callable
from unittest.mock import Mock

import pytest

from parkingd.carpark.api.commands import (
    Correct,
    ForgetPlate,
    ImportRows,
    ListPlate,
    ListPlates,
    ReadConflicts,
    ReadUnmatched,
    ReadVehicles,
    RecordExit,
    Remove,
    SetMode,
    Track,
    UnlistPlate,
)
from parkingd.carpark.api.list_arguments import ImportRow, ListRow
from parkingd.carpark.api.outcomes import Change, Entry, Exit, ImportResult
from parkingd.carpark.operator import erasure
from parkingd.carpark.operator.list_writes import STILL_ERASED
from parkingd.core.events import kinds as ev
from parkingd.core.events.erased import erased_key, erasure_register
from parkingd.core.events.records import dot_of
from parkingd.core.plates.normalization import REGION_MARK
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.hybrid import from_ms
from parkingd.core.time.ids import DOT_SEQ
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.protocol.wire.messages import Delta
from tests.support.rows import ROW_PLATE
from tests.support.scripted import WALL_MS, Box, Stage
from tests.support.steps import enter_soon
from tests.support.watching import warns

CAME, LEFT, AGAIN = b"c" * 16, b"l" * 16, b"a" * 16


def forget(box: Box, plate: str = "KA314") -> Change:
    return box.ask(ForgetPlate(plate), Change)


def traces(box: Box, plate: str = "KA314") -> list[str]:
    """The places in memory and on disk that still contain this plate."""
    image, state = box.disk.snapshot(), box.node.state
    log = box.node._shared.replica.log
    places = {
        "records": repr(state.records()),
        "requests": repr(state.stays.requests),
        "order": repr(state.stays.tombstone_order),
        "rest": repr((state.stays.anomalies, state.stays.conflicts, state.stays._spellings)),
        "log": repr([packed for *_, packed in log.entries()]),
        "disk: records": repr(image.records),
        "disk: requests": repr(image.requests),
        "disk: log": repr(image.runs),
    }
    return [place for place, content in places.items() if plate in content]


def listed(box: Box, command: ReadVehicles | ReadConflicts | ReadUnmatched) -> list[str]:
    """The plates in all pages of a response."""
    handle = box.submit(command)
    box.stage.pass_ms(50)
    return [row[ROW_PLATE] for page in box.replies[handle] for row in page.rows]  # type: ignore[union-attr]


def checksums(*boxes: Box) -> set[bytes]:
    return {box.node.state.checksum() for box in boxes}


def test_a_plate_is_erased_on_every_node() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    stage.pass_ms(2_000)
    a.track("KA314", CAME)
    b.exit("KA314", LEFT)
    assert traces(a)
    assert traces(b)
    answer = forget(a)
    assert not answer.warnings
    stage.pass_ms(3_000)
    assert not traces(a)
    assert not traces(b)
    assert len(checksums(a, b)) == 1


def test_an_absent_member_erases_the_plate_when_it_returns() -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    stage.pass_ms(2_000)
    c.track("KA314", CAME)
    c.stop()
    stage.pass_ms(5_000)
    a.exit("KA314", LEFT)
    answer = forget(b)
    assert answer.warnings == ("members_away",)
    assert "c will erase it after reconnecting" in answer.what
    stage.pass_ms(3_000)
    assert not traces(a), "though c still lacks the exit"
    assert not traces(b)
    c.start(knows=["a"])
    stage.pass_ms(6_000)
    for box in (a, b, c):
        assert not traces(box)
        assert not box.shown("KA314")
    assert len(checksums(a, b, c)) == 1


@pytest.mark.slow
def test_an_erased_stay_that_arrives_before_its_register_is_not_reported_as_corruption() -> None:
    """The node that erased the plate relays an old entry, and stops before its own events are
    sent."""
    stage = Stage()
    a, b, c = stage.found("a", "b", "c", gates=1)
    stage.partition("a")
    stage.partition("c")
    dot = a.track("KA314", CAME)
    stage.pass_ms(1_000)
    forget(c)
    c.receive_events(a, dot)
    delta = Delta(tuple(c.node._shared.replica.log.runs(*dot, dot[DOT_SEQ])))
    b.receive(c.sender(None), delta)
    c.stop()
    stage.heal()
    stage.pass_ms(30_000)
    assert a.node.state.context == b.node.state.context
    assert len(checksums(a, b)) == 2
    assert not warns(a, WarningKind.REPLICAS_DIFFER)
    assert not warns(b, WarningKind.REPLICAS_DIFFER)
    c.start(knows=["a"])
    stage.pass_ms(6_000)
    assert len(checksums(a, b, c)) == 1
    assert b.node._shared.disk.shown_checksum() is not None


def test_a_node_whose_clock_was_behind_erases_the_plate_once_it_catches_up() -> None:
    state = LotState()
    state.clock.limit(WALL_MS)
    came, forgotten = from_ms(WALL_MS + 60_000), from_ms(WALL_MS + 70_000)
    state.apply(ev.Event(1, 1, came, ev.Enter("KA314", 1, CAME)))
    state.apply(ev.Event(1, 2, came + 1, ev.Exit("KA314", 1, LEFT, ((1, 1),), (CAME,))))
    state.apply(
        ev.Event(1, 3, forgotten, ev.Setting(erasure_register(erased_key("KA314")), 1, None))
    )
    state.erasures.extend(state.clock.last)
    assert "KA314" in repr(state.records()), "for this node it lies in the future"
    state.clock.mint(WALL_MS + 80_000)
    state.erasures.extend(state.clock.last)
    assert "KA314" not in repr(state.records())


@pytest.mark.parametrize("skew_ms", [0, 3_600_000])
def test_listing_a_plate_warns_if_an_erasure_by_a_fast_clock_still_covers_it(skew_ms: int) -> None:
    stage = Stage()
    (a,) = stage.found("a")
    a.skew_ms = skew_ms
    forget(a)
    a.skew_ms = 0
    stage.pass_ms(5_000)
    one = a.ask(ListPlate(ListRow(1, "KA314", is_denied=True)), Change)
    rows = (ListRow(1, "KA314", is_denied=True, group="x"), ListRow(2, "KB1"))
    many = a.ask(ListPlates(rows), ImportResult)
    stage.pass_ms(2_000)
    is_kept = bool(a.node.state.plate_list.of_text("KA314"))
    assert is_kept == (not skew_ms)
    assert one.warnings == many.warnings == (() if is_kept else (STILL_ERASED + "KA314",))


@pytest.mark.parametrize("step_ms", [30_000, 90_000])
def test_a_restart_does_not_leave_lines_out_of_an_erasure_that_was_ahead_of_the_clock(
    step_ms: int,
) -> None:
    stage = Stage()
    (a,) = stage.found("a")
    key, forgotten_ms = erased_key("KA314"), a.now.wall_ms + 60_000
    register = ev.Setting(erasure_register(key), 1, None)
    a.node.state.apply(ev.Event(9, 1, from_ms(forgotten_ms), register))
    stage.pass_ms(1_500)
    a.skew_ms = step_ms
    a.track("KB1")  # This saves the clock.
    a.start()
    saved = [dict(it.until) for batch in a.batches for it in batch.journal_erased]
    assert saved[-1][key] >= min(forgotten_ms, a.now.wall_ms)


@pytest.mark.parametrize("exit_first", [True, False])
def test_a_late_entry_is_still_ordered_against_an_erased_exit(exit_first: bool) -> None:
    """A partitioned member records the entry, which arrives only after the plate was erased."""
    stage = Stage()
    a, b = stage.found("a", "b")
    stage.pass_ms(2_000)
    stage.partition("b")
    if exit_first:
        a.exit("KA314", LEFT)
        stage.pass_ms(1_000)
    b.track("KA314", CAME)
    stage.pass_ms(1_000)
    if not exit_first:
        a.exit("KA314", LEFT)
    forget(a)
    stage.heal()
    stage.pass_ms(6_000)
    for box in (a, b):
        assert bool(box.shown("KA314")) is exit_first
        assert not traces(box)
    assert len(checksums(a, b)) == 1
    if exit_first:
        assert listed(b, ReadVehicles()) == [erased_key("KA314")]
        assert b.ask(RecordExit("KA314", 1, AGAIN), Exit).matched == "exact"
        stage.pass_ms(1_000)
        assert not a.shown("KA314")


def test_a_new_stay_after_an_erasure_shows_its_plate() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    stage.pass_ms(2_000)
    a.exit("KA314", LEFT)
    forget(a)
    stage.pass_ms(2_000)
    b.track("KA314", AGAIN)
    stage.pass_ms(2_000)
    for box in (a, b):
        assert listed(box, ReadVehicles()) == ["KA314"]
    assert len(checksums(a, b)) == 1
    assert b.ask(ForgetPlate("KA314"), Failure).code == ErrorCode.STILL_INSIDE
    stage.pass_ms(10_000)
    stage.partition("b")
    a.ask(Remove("KA314", None, None), Change)
    a.track("KA314")
    stage.pass_ms(11_000)
    b.track("KA314")
    stage.pass_ms(11_000)
    stage.heal()
    stage.pass_ms(4_000)
    assert listed(a, ReadConflicts()) == ["KA314", "KA314"]
    a.exit("KA314")
    forget(b)
    stage.pass_ms(4_000)
    assert not traces(a)
    assert not traces(b)


def test_a_retry_after_an_erasure_has_no_second_effect() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    stage.pass_ms(2_000)
    dot = a.track("KA314", CAME)
    a.exit("KA314", LEFT)
    forget(a)
    stage.pass_ms(2_000)
    assert b.ask(Track("KA314", 1, CAME), Entry).dot == dot
    assert b.exit("KA314", LEFT)
    assert not a.shown("KA314")
    assert not traces(b)


def test_an_erasure_survives_a_restart() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    stage.pass_ms(2_000)
    b.stop()
    a.track("KA314", CAME)
    a.ask(Correct("KA314", "KA315", AGAIN), Change)
    a.exit("KA314", LEFT)
    forget(a)
    stage.pass_ms(2_000)
    a.kill()
    a.start()
    stage.pass_ms(2_000)
    assert not traces(a)
    assert a.shown("KA315")
    b.start(knows=["a"])
    stage.pass_ms(6_000)
    assert not traces(b)
    assert len(checksums(a, b)) == 1
    assert not listed(a, ReadUnmatched(None))


def test_a_member_that_joins_later_does_not_receive_the_plate() -> None:
    stage = Stage()
    a, _ = stage.found("a", "b")
    stage.pass_ms(2_000)
    a.exit("KA314", LEFT)
    forget(a)
    stage.pass_ms(5_000)
    c = stage.box("c", 9).start(knows=["a"])
    stage.pass_ms(6_000)
    assert not traces(c)
    assert len(checksums(a, c)) == 1
    c.ask(Track("KA314", 1, CAME, a.now.wall_ms - 60_000), Entry)
    assert not c.shown("KA314")


def test_a_plate_is_erased_in_all_its_regions() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    a.exit(f"KA314{REGION_MARK}D", LEFT)
    a.exit("KA314", CAME)
    a.exit("KA3141")
    forget(a)
    stage.pass_ms(2_000)
    assert traces(a) == traces(a, "KA3141")


@pytest.mark.slow
def test_the_register_of_a_spelling_is_written_once_although_the_clock_was_set_back() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    stage.partition("b")
    late = b.track(f"KA314{REGION_MARK}D", CAME)
    stage.pass_ms(8_000)
    forget(a)
    b.stop()
    c = stage.box("c", 3)
    a.skew_ms = c.skew_ms = -3_600_000
    c.start(knows=["a"])
    stage.pass_ms(20_000)
    a.receive_events(b, late)
    forget(a, "KB1")
    stage.pass_ms(5_000)
    written = a.node.state.context.highest(a.replica)
    stage.pass_ms(10_000)
    assert a.node.state.context.highest(a.replica) == written


def test_journal_lines_are_kept_but_lose_the_plate() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    a.track("KA315", CAME)
    a.ask(Correct("KA315", "KA314", AGAIN), Change)
    a.exit("KA314", LEFT)
    forget(a)
    forget(a, "KA315")
    erased = [each for batch in a.batches for each in batch.journal_erased]
    lines = a.journal
    for each in erased:
        lines = [each.without(line) for line in lines]
    assert [line.type for line in lines] == [line.type for line in a.journal]
    assert not any("KA31" in repr(line) for line in lines)


@pytest.mark.parametrize(("after_ms", "plate"), [(0, None), (2_000, "KA314")])
def test_a_denial_that_is_dated_before_an_erasure_has_no_plate(
    after_ms: int, plate: str | None
) -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    a.ask(SetMode(1, "closed", None), Change)
    a.skew_ms = 1_000
    forget(a)
    stage.pass_ms(after_ms)
    a.skew_ms = 0
    assert enter_soon(stage, b, "KA314", 1).decision == "denied"
    stage.pass_ms(100)
    assert [it.plate for box in (a, b) for it in box.lines("denied")] == [plate]


@pytest.mark.parametrize(("after_ms", "was"), [(2_000, None), (6_000, "KA314")])
def test_the_old_plate_of_a_correction_does_not_depend_on_when_the_erasure_arrives(
    after_ms: int, was: str | None
) -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    stage.pass_ms(2_000)
    stage.partition("a")
    forget(a)
    stage.pass_ms(after_ms)
    b.track("KA314", CAME)
    b.ask(Correct("KA314", "XY987", None), Change)
    stage.heal()
    stage.pass_ms(6_000)
    assert [dict(it.detail).get("was") for it in a.lines("corrected")] == [was]


def test_an_import_skips_a_car_that_is_inside_although_its_plate_was_once_erased(stage, pair):
    a, _ = pair
    a.track("KA314", CAME)
    a.exit("KA314", LEFT)
    forget(a)
    stage.pass_ms(20_000)
    stay = a.track("KA314", AGAIN)
    result = a.ask(ImportRows((ImportRow(1, "KA314", 1, None, b"i" * 16),)), ImportResult)
    assert (result.skipped, a.shown("KA314")) == (1, {stay})


FRENCH, GERMAN = f"KA314{REGION_MARK}F", f"KA314{REGION_MARK}D"


def stored_lines(box: Box) -> str:
    """The journal as the store keeps it."""
    lines = []
    for batch in box.batches:
        lines += batch.journal
        for erased in batch.journal_erased:
            lines = list(map(erased.without, lines))
    return repr(lines)


def listed_once(box: Box) -> None:
    box.ask(ListPlate(ListRow(1, FRENCH, reason="the owner of KA314")), Change)
    box.ask(UnlistPlate(FRENCH), Change)


def corrected_once(box: Box) -> None:
    box.track(FRENCH, CAME)
    box.ask(Correct(FRENCH, "HD1", AGAIN), Change)


def came_and_left(box: Box) -> None:
    box.track(FRENCH, CAME)
    box.exit(FRENCH, LEFT)


@pytest.mark.slow
@pytest.mark.parametrize("is_away", [False, True])
@pytest.mark.parametrize("record", [listed_once, corrected_once, came_and_left])
def test_a_plate_is_erased_under_a_region_that_the_command_does_not_know(
    record: Callable[[Box], None], is_away: bool
) -> None:
    stage = Stage()
    boxes = a, _, c, d = stage.found("a", "b", "c", "d")
    stage.pass_ms(2_000)
    d.stop()  # The logs keep every event.
    if is_away:
        stage.partition("c")
    record(c)
    stage.pass_ms(8_000)
    assert "KA314" in stored_lines(c)
    forget(a)
    stage.heal()
    stage.pass_ms(8_000)
    assert [traces(box) for box in boxes[:3]] == [[], [], []]
    d.start(knows=["a"])
    stage.pass_ms(8_000)
    for box in boxes:
        assert not traces(box)
        assert "KA314" not in stored_lines(box)
    assert len(checksums(*boxes)) == 1


@pytest.mark.slow
def test_a_spelling_that_only_a_request_id_still_has_is_erased() -> None:
    (a,) = Stage().found("a")
    corrected_once(a)
    for _ in range(3):
        a.stage.mono_ms += 6 * 3_600_000
        a.stage.pass_ms(20_000)
    assert [it for it in traces(a) if "disk" not in it] == ["requests"]
    forget(a)
    a.stage.pass_ms(4_000)
    assert traces(a) == []


@pytest.mark.slow
def test_a_spelling_waits_until_the_node_may_record_its_erasure() -> None:
    (a,) = Stage().found("a")
    forget(a)
    a.node._shared.replica.log_erasure.spellings.add(FRENCH)
    for may_mint in (False, True):
        erasure.SpellingErasure(a.node._shared, Mock(return_value=may_mint)).tick(a.now)
        assert (erased_key(FRENCH) in a.node.state.stays.erased) == may_mint


@pytest.mark.slow
def test_all_cars_are_searched_for_other_spellings_only_once_for_each_erasure(monkeypatch) -> None:
    monkeypatch.setattr(erasure, "_other_spellings", search := Mock(wraps=erasure._other_spellings))
    (a,) = Stage().found("a")
    for count, plate in enumerate(("KA314", "MZ271")):
        assert search.call_count == count
        forget(a, plate)
        a.stage.pass_ms(4_000)
    a.node._shared.replica.log_erasure.spellings.add(FRENCH)  # A late find in a long event log.
    a.stage.pass_ms(4_000)
    assert erased_key(FRENCH) in a.node.state.stays.erased
    assert search.call_count == 2


def test_a_plate_with_a_region_is_erased_in_that_region_only() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    for plate in (FRENCH, GERMAN):
        a.track(plate)
        a.exit(plate)
    forget(a, FRENCH)
    stage.pass_ms(3_000)
    assert FRENCH not in stored_lines(a)
    assert GERMAN in stored_lines(a)
    assert traces(a, GERMAN)


def test_a_car_that_returns_with_a_region_is_recorded_under_its_plate() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    forget(a)
    stage.pass_ms(10_000)
    a.track(FRENCH)
    forget(a, "HD1")
    stage.pass_ms(3_000)
    assert FRENCH in stored_lines(a)
    assert listed(a, ReadVehicles()) == [FRENCH]


@pytest.mark.parametrize("is_erasure_first", [True, False])
def test_the_tombstone_of_a_removal_in_the_millisecond_of_an_erasure_is_erased(
    is_erasure_first,
) -> None:
    key, time = erased_key("KA314"), from_ms(WALL_MS)
    erasure = ev.Event(1, 1, time, ev.Setting(erasure_register(key), time, None))
    removal = ev.Event(2, 1, time + 1, ev.Removal("KA314", None, causes=(CAME,)))
    state = LotState()
    for event in (erasure, removal) if is_erasure_first else (removal, erasure):
        state.apply(event)
    assert [tombstone.plate for tombstone in state.stays.tombstones_of("KA314")] == [key]


def test_a_repair_from_a_snapshot_that_precedes_an_erasure_does_not_bring_the_plate_back() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    a.track("KA314", CAME)
    a.exit("KA314", LEFT)
    a.ask(ListPlate(ListRow(1, "KA314")), Change)
    state = a.node.state
    sent, context = {dot_of(record): record for record in state.records()}, state.context.copy()
    forget(a)
    assert not state.drop_damaged(state.records(), context, sent)
    state.restore(sent.values(), frozenset())
    assert "KA314" not in repr(state.records())


@pytest.mark.parametrize("arrives_first", [True, False])
def test_a_node_relays_no_erased_event_before_its_erasure_is_durable(arrives_first) -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c", gates=1)
    stage.pass_ms(2_000)
    stage.partition("a")
    (dot,) = a.ask(ListPlate(ListRow(1, "KA314")), Change).created
    if arrives_first:
        c.receive_events(a, dot)
    c.commits = False
    c.submit(ForgetPlate("KA314"))
    c.receive_events(a, dot)
    b.receive(c.sender(None), Delta(tuple(c.node._shared.replica.log.runs(*dot, dot[DOT_SEQ]))))
    c.stop(keep=False)
    stage.pass_ms(100)
    assert b.node.state.plate_list.entries == a.node.state.plate_list.entries


def test_a_node_relays_the_erased_event_once_its_erasure_is_durable() -> None:
    stage = Stage()
    a, _ = stage.found("a", "b")
    stage.pass_ms(2_000)
    stage.partition("a")
    (dot,) = a.ask(ListPlate(ListRow(1, "KA314")), Change).created
    forget(a)
    (run,) = a.node._shared.replica.log.runs(*dot, dot[DOT_SEQ])
    assert erased_key("KA314").encode() in run.events[0]


def test_the_node_that_gets_forget_hashes_no_other_plate(monkeypatch: pytest.MonkeyPatch) -> None:
    (a,) = Stage().found("a")
    for plate in ("KA314", "HD1"):
        a.track(plate)
        a.exit(plate)
    monkeypatch.delattr("parkingd.core.cars.erasure.erased_among")
    a.ask(ForgetPlate("KA314"), Change)
    stays = a.node.state.stays
    assert set(stays.plates()) == {erased_key("KA314"), "HD1"}
    assert "KA314" not in repr((stays.requests, stays.plates_being_erased))


@pytest.mark.parametrize("name", ["n6", "N6", "lane.1"])
def test_the_name_of_a_node_erases_nothing_and_points_to_members_forget(stage: Stage, name: str):
    a, member = stage.found("a", name)
    member.stop()
    refusal = a.ask(ForgetPlate(name, 0), Failure)
    assert f"`parkingd-ctl members forget {name}`" in refusal.hint
    assert not a.node.state.stays.erased


@pytest.mark.parametrize("name", ["n6", "N6"])
def test_a_plate_that_is_spelt_like_a_node_is_erased_under_its_key(stage: Stage, name: str):
    a, _ = stage.found("a", name)
    a.track("N6")
    a.exit("N6")
    if name != "N6":
        assert a.ask(ForgetPlate(name, 2), Failure).hint.endswith("write it as N6")
    assert "N6 is forgotten" in a.ask(ForgetPlate("N6", 2), Change).what
