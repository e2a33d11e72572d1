"""Lots merge on complete nodes: the result is one lot with the right settings."""

import pytest

from parkingd.carpark.api.commands import SetHolidays, SetMode, SetSpaces, SetTimetable
from parkingd.carpark.api.outcomes import Change
from parkingd.core.events.terms import Terms
from parkingd.core.lot.timetables import SiteTime
from parkingd.protocol.api.facts import Candidate
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.wire.messages import Delta, PullReply, SnapshotTrailer
from tests.sim.engine.disk import Image
from tests.support.scripted import Box, Stage
from tests.support.spare_machines import connect, spare
from tests.support.timetables import BERLIN, do, set_hours
from tests.support.watching import rows, status, warnings, warns

LANES = ("lane-1", "lane-2", "lane-3")


def car_park(stage: Stage) -> list[Box]:
    """A lot in use, with 400 spaces and gate 2 closed."""
    lanes = stage.found(*LANES, spaces=400)
    for number in range(60):
        lanes[0].track(f"KA{number}")
        lanes[0].exit(f"KA{number}")
    lanes[1].ask(SetMode(2, "closed", None, "barrier is broken"), Change)
    stage.pass_ms(3_000)
    return lanes


def settings(box: Box) -> tuple[int, list[str]]:
    metadata = box.node.state.metadata
    return metadata.spaces, [metadata.modes.value(gate, SiteTime(0)) for gate in (1, 2, 3, 4)]


@pytest.mark.slow
@pytest.mark.parametrize("replicas", [(10, 20), (90, 91)])
def test_spare_machines_that_are_plugged_in_at_once_change_nothing(
    replicas: tuple[int, int],
) -> None:
    stage = Stage()
    boxes = [
        *car_park(stage),
        spare(stage, "spare-1", replicas[0], SetSpaces(50, None), SetMode(1, "closed", None)),
        spare(stage, "spare-2", replicas[1], SetSpaces(60, None), SetMode(2, "open", None)),
    ]
    connect(stage)
    stage.pass_ms(10_000)
    for box in boxes:
        assert settings(box) == (400, ["auto", "closed", "auto", "auto"])
        assert box.node.state.metadata.mode_reason(2, SiteTime(0)).startswith("barrier is broken; ")
        commands = [each["command"] for each in warnings(box, WarningKind.SETTING_DROPPED)]
        for command in ("set spaces 50", "set spaces 60", "gate close 1", "gate open 2"):
            assert commands.count(command) == 1
        assert box.node.is_synced()
    assert len({status(box).root for box in boxes}) == 1


@pytest.mark.slow
def test_a_setting_that_a_merge_dropped_can_be_restored() -> None:
    stage = Stage()
    lanes = car_park(stage)
    boxes = [*lanes, spare(stage, "spare-1", 90, SetSpaces(50, None))]
    connect(stage)
    stage.pass_ms(8_000)
    lanes[2].ask(SetSpaces(50, None), Change)
    stage.pass_ms(8_000)
    for box in boxes:
        assert settings(box)[0] == 50
        assert not warns(box, WarningKind.SETTING_DROPPED, key="spaces")


@pytest.mark.slow
def test_a_healed_partition_is_not_treated_as_a_merge() -> None:
    """That holds even if a machine joined one side and the setting was changed there."""
    stage = Stage()
    lanes = car_park(stage)
    joiner = stage.box("lane-4", 4)
    stage.partition("lane-3", "lane-4")
    stage.pass_ms(5_000)
    joiner.start(knows=["lane-3"])
    stage.pass_ms(8_000)
    assert joiner.node.lot == lanes[0].node.lot
    joiner.ask(SetSpaces(380, None, reason="painted anew"), Change)
    stage.pass_ms(5_000)
    assert settings(lanes[0])[0] == 400
    connect(stage)
    stage.pass_ms(8_000)
    for box in (*lanes, joiner):
        assert settings(box)[0] == 380
        assert not warns(box, WarningKind.SETTING_DROPPED)


@pytest.mark.slow
def test_a_lot_keeps_its_settings_against_a_spare_that_has_received_one_of_its_events() -> None:
    stage = Stage()
    lanes = car_park(stage)
    box = spare(stage, "spare", 90, SetSpaces(50, None))
    for number in range(40):
        box.track(f"DESK{number}")
    stage.heal()
    stage.partition_one_way(box, *lanes)
    lanes[0].observe(Candidate(box.address, "static", box.name))
    stage.pass_ms(100)
    heard = lanes[0].track("KB1")
    assert box.shown("KB1") == {heard}
    box.start()
    connect(stage)
    stage.pass_ms(10_000)
    assert {settings(each)[0] for each in (*lanes, box)} == {400}


@pytest.mark.slow
def test_a_value_set_under_a_new_id_after_a_merge_is_not_attributed_to_another_lot() -> None:
    stage = Stage()
    boxes = [*car_park(stage), spare(stage, "spare", 90)]
    connect(stage)
    stage.pass_ms(10_000)
    stage.partition("lane-1")
    restarted, *_ = [box.start() for box in boxes[1:]]
    stage.pass_ms(5_000)
    assert restarted.has_logged("replica_renewed")
    restarted.ask(SetSpaces(450, None), Change)
    stage.holds = (Delta, PullReply)  # The hellos come first.
    stage.heal()
    stage.pass_ms(15_000)
    stage.release()
    stage.pass_ms(5_000)
    assert {settings(box)[0] for box in boxes} == {450}


@pytest.mark.slow
@pytest.mark.parametrize("is_set_before", [False, True])
@pytest.mark.parametrize("configured", [400, 50])
def test_a_merge_does_not_undo_a_value_that_a_member_set_behind_a_partition(
    is_set_before: bool, configured: int
) -> None:
    """An empty machine merges with two lanes, which defend the last values that they know."""
    stage = Stage()
    *near, far = car_park(stage)
    if is_set_before:
        far.ask(SetSpaces(426, None), Change)
    stage.partition(far.name)
    stage.pass_ms(3_000)
    far.ask(SetSpaces(756, None), Change)
    new = stage.box("new", 90, spaces=configured).start()
    new.node._shared.configured = frozenset({"spaces"})
    stage.pass_ms(5_000)
    new.observe(Candidate(near[0].address, "static", near[0].name))
    stage.partition(far.name)
    stage.pass_ms(5_000)
    for number in range(20):
        near[0].track(f"KB{number}")
    assert settings(new)[0] == (426 if is_set_before else 400)
    connect(stage)
    stage.pass_ms(10_000)
    assert {settings(box)[0] for box in (*near, far, new)} == {756}
    minted = [len(box.minted) for box in stage.boxes.values()]
    stage.pass_ms(20_000)
    assert [len(box.minted) for box in stage.boxes.values()] == minted, "no node writes for ever"


def beside_an_older_spare(stage: Stage) -> tuple[Box, Box, Box]:
    """Two lanes with 400 spaces, and a spare whose earlier founding has other values."""
    older = stage.box("spare", 90, spaces=60).start()
    stage.pass_ms(6_000)
    near, far = stage.found("near", "far", spaces=400)
    near.track("KA1")
    stage.partition("far")
    return older, near, far


def test_a_lot_keeps_its_settings_if_the_member_that_gave_its_record_away_has_died() -> None:
    stage = Stage()
    older, near, far = beside_an_older_spare(stage)
    stage.holds = (SnapshotTrailer,)
    older.observe(Candidate(near.address, "static", near.name))
    stage.pass_ms(100)
    near.stop(keep=False)
    stage.release()
    stage.pass_ms(100)
    assert older.node.state.context.contains(*far.node.state.metadata.founding_dot())
    assert settings(older)[0] == 60
    connect(stage)
    stage.pass_ms(10_000)
    assert settings(older)[0] == settings(far)[0] == 400


def test_a_member_that_missed_a_merge_does_not_undo_a_later_setting() -> None:
    stage = Stage()
    older, near, far = beside_an_older_spare(stage)
    older.observe(Candidate(near.address, "static", near.name))
    stage.pass_ms(5_000)
    older.ask(SetSpaces(50, None), Change)
    connect(stage)
    stage.pass_ms(10_000)
    assert {settings(box)[0] for box in (older, near, far)} == {50}


@pytest.mark.slow
def test_a_busy_node_yields_to_a_lot_with_more_names_although_that_lot_is_down() -> None:
    stage = Stage()
    lanes = stage.found(*LANES, spaces=400)
    single = stage.box("single", 90, spaces=60).start()
    stage.pass_ms(6_000)
    for number in range(40):
        single.track(f"KA{number}")
    single.commits = False
    single.observe(Candidate(lanes[0].address, "static", lanes[0].name))
    stage.pass_ms(1_000)
    assert single.node.state.context.contains(*lanes[0].node.state.metadata.founding_dot())
    for lane in lanes:
        lane.start(knows=LANES)
    single.commits = True
    single.persist()
    stage.pass_ms(10_000)
    assert {settings(box)[0] for box in (single, *lanes)} == {400}


@pytest.mark.slow
def test_a_replacement_that_joins_the_other_lot_adds_no_weight_to_it() -> None:
    stage = Stage()
    lanes = stage.found(*LANES, spaces=400)
    stage.box("x", 90, spaces=60).start()
    stage.box("y", 91, spaces=60).start(knows=["x"])
    stage.pass_ms(6_000)
    replacement = lanes[2]
    replacement.stop()
    replacement.replica = 92
    replacement.disk.restore(Image(replica=92), noticed=False)
    stage.partition(*LANES[:2])
    replacement.start(knows=["x"])
    stage.pass_ms(3_000)
    for number in range(40):
        replacement.track(f"KA{number}")
    connect(stage)
    stage.pass_ms(10_000)
    assert {settings(box)[0] for box in stage.boxes.values()} == {400}


@pytest.mark.slow
def test_a_spare_machine_brings_no_timetable_and_ends_no_hold():
    stage = Stage()
    boxes = car_park(stage)
    set_hours(boxes[0], "closed", "0-24", gate=3)
    do(boxes[0], "set_mode", gate=4, mode="open", for_s=3_600)
    do(boxes[0], "set_holidays", holidays="2099-12-24")
    before = [(it.mode, it.mode_until, it.timetable) for it in rows(boxes[0]).values()]
    tried = (
        SetTimetable(1, "open", (Terms(zone=BERLIN),), None),
        SetTimetable(3, "closed", (), None),
        SetMode(4, "closed", None, for_s=600),
        SetHolidays("2099-01-01", None),
    )
    boxes.append(spare(stage, "spare", 90, *tried))
    connect(stage)
    stage.pass_ms(10_000)
    for box in boxes:
        assert [(it.mode, it.mode_until, it.timetable) for it in rows(box).values()] == before
        assert do(box, "lot")["holidays"] == [{"first": "2099-12-24", "last": "2099-12-24"}]
    assert len({status(box).root for box in boxes}) == 1


def merged_with_a_new_pod(spaces: int) -> list[Box]:
    """Ten cars on this many spaces meet a lot that was founded with two spaces and has no car."""
    stage = Stage()
    (used,) = stage.found("used", spaces=2)
    used.ask(SetSpaces(20, None), Change)
    for number in range(10):
        used.track(f"KA{number}")
    used.ask(SetSpaces(spaces, None), Change)
    new = stage.box("new", 9, spaces=2)
    stage.partition("new")
    new.start()
    stage.pass_ms(6_000)
    connect(stage)
    stage.pass_ms(100)
    assert used.node.is_merge_settling
    assert new.node.is_merge_settling
    stage.pass_ms(6_000)
    assert not used.node.is_merge_settling
    assert not new.node.is_merge_settling
    return [used, new]


@pytest.mark.parametrize(("spaces", "overbooked"), [(20, []), (5, [5])])
def test_a_merge_reports_an_overbooking_only_with_the_spaces_that_remain(
    spaces: int, overbooked: list[int]
) -> None:
    for box in merged_with_a_new_pod(spaces):
        assert box.node.state.metadata.spaces == spaces
        assert [dict(it.detail)["spaces"] for it in box.lines("overbooked")] == overbooked
        assert box.lines("overbooking_ended") == []
