"""A site that is switched off every night keeps its replica ids, unless that could reuse a dot."""

import pytest

from parkingd.carpark.api.commands import AskToEnter, Command, RecordExit, Track, WaitFor
from parkingd.carpark.api.list_arguments import Condition
from parkingd.carpark.api.outcomes import Decision, Entry, Exit, Wait
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.identity.replica_id_check import DEFER_FROM_IDS, DEFER_MS
from parkingd.protocol.values.limits import ORIGINS_MAX
from tests.support.nights import commit_bytes, id_count, switch_off, switch_on
from tests.support.scripted import Box, Stage
from tests.support.steps import renew
from tests.support.watching import ask_in, decision, serves, warns
from tests.unit.carpark.device_status.settings import apply


@pytest.fixture
def site() -> list[Box]:
    """Three nodes whose record has enough old ids for them to defer a new one."""
    a, *_ = boxes = Stage().found("a", "b", "c", gates=3)
    for _ in range(DEFER_FROM_IDS):
        renew(a)
    a.stage.pass_ms(6_000)
    return boxes


@pytest.mark.slow
@pytest.mark.parametrize("is_clean", [False, True])
def test_ids_stop_growing_after_a_few_nights(is_clean: bool) -> None:
    boxes, counts = Stage().found("a", "b", "c", gates=3), []
    for night in range(7):
        switch_off(boxes, is_clean=is_clean)
        switch_on(boxes[:: (-1) ** night])
        boxes[0].track(f"DAY{night}")
        boxes[0].stage.pass_ms(4_000)
        counts.append(id_count(boxes[0]))
    assert counts[0] < counts[3] == counts[-1]
    assert sorted(gate for box in boxes for gate in serves(box)) == [1, 2, 3]


@pytest.mark.parametrize("running", [1, 2])
@pytest.mark.parametrize("is_clean", [False, True])
@pytest.mark.parametrize(
    ("command", "kind"),
    [
        (AskToEnter("CAR1", 3, None), Decision),
        (Track("CAR1", 3, None), Entry),
        (RecordExit("CAR1", 3, None), Exit),
        (WaitFor((Condition("gates", 3, False),)), Wait),
    ],
)
def test_an_early_request_gets_a_new_id_without_waiting_for_a_timer_or_another_disk(
    site: list[Box], running: int, is_clean: bool, command: Command, kind: type
) -> None:
    a, b, _ = site
    before = a.replica
    switch_off(site, is_clean=is_clean)
    switch_on(site[:running])
    assert a.replica == before
    b.commits = False
    handle = a.submit(command)
    a.stage.pass_ms(2)
    assert isinstance(a.answer(handle), kind)
    assert a.replica != before
    assert serves(a) == {1, 2, 3}


def test_an_early_car_that_asks_two_nodes_enters_once(site: list[Box]) -> None:
    switch_off(site, is_clean=False)
    switch_on(site[:2])
    handles = {box: ask_in(box, "CAR1", 3, b"r" * 16) for box in site[:2]}
    site[0].stage.pass_ms(50)
    for box, handle in handles.items():
        assert decision(box, handle).fence is not None
        assert box.node.state.inside == 1


def test_a_node_whose_members_stay_off_serves_in_the_end_and_has_not_warned_of_gates(
    site: list[Box],
) -> None:
    a = site[0]
    switch_off(site, is_clean=False)
    switch_on([a], DEFER_MS - 1_000)
    assert not serves(a)
    assert not warns(a, WarningKind.GATES_UNOWNED)
    a.stage.pass_ms(2_000)
    assert serves(a) == {1, 2, 3}


def test_a_node_does_not_defer_beside_a_member_that_serves(site: list[Box]) -> None:
    a, before = site[0], site[0].replica
    switch_off(site[:2], is_clean=False)
    switch_on([a])
    assert a.replica != before


@pytest.mark.parametrize("is_clean", [False, True])
def test_a_rolled_back_disk_loses_its_id_when_a_late_member_has_a_later_event(
    site: list[Box], is_clean: bool
) -> None:
    a, before = site[0], site[0].replica
    switch_off(site, is_clean=is_clean)
    copy = a.disk.snapshot()
    switch_on(site)
    a.track("LATER1")
    switch_off(site, is_clean=False)
    a.disk.restore(copy, noticed=False)
    switch_on(site)
    assert a.replica != before
    assert a.shown("LATER1")


@pytest.mark.parametrize("stops_unconfirmed", [False, True])
def test_a_member_that_lacks_events_does_not_confirm_the_disk_of_a_running_node(
    site: list[Box], stops_unconfirmed: bool
) -> None:
    a, before = site[0], site[0].replica
    switch_off(site[1:], is_clean=False)
    a.track("CAR1")
    a.stop()
    if stops_unconfirmed:
        switch_on([a])
        switch_off([a], is_clean=True)
    switch_on(site)
    assert a.replica != before


def test_a_rolled_back_member_does_not_confirm_a_clean_stop(site: list[Box]) -> None:
    a, b, _ = site
    before, copy = a.replica, b.disk.snapshot()
    a.track("CAR1")
    a.stage.pass_ms(10_000)
    switch_off(site, is_clean=True)
    b.disk.restore(copy, noticed=False)
    switch_on(site)
    assert a.replica != before


def test_a_late_member_that_knows_a_further_replica_does_not_confirm(site: list[Box]) -> None:
    a, stage = site[0], site[0].stage
    before, copy = a.replica, a.disk.snapshot()
    d = stage.box("d", 4)
    switch_on([d], 1_000)
    switch_off(site[1:], is_clean=False)
    dot = a.track("ONLYATD")
    switch_off([a, d], is_clean=False)
    a.disk.restore(copy, noticed=False)
    switch_on(site)
    assert site[1].node.state.context.highest(before) == dot[1] - 1
    assert a.replica != before


def test_the_commit_of_a_car_does_not_grow_with_the_ids() -> None:
    (a,) = Stage().found("a")
    sizes = []
    for count in (100, ORIGINS_MAX - 1):
        for number in range(count):
            a.node.state.context.add(2**62 + number, 1)
        a.track(f"FIRST{count}")
        sizes.append(commit_bytes(a, f"NEXT{count}"))
    assert sizes[1] <= sizes[0]


def test_a_node_that_defers_writes_the_signs(site: list[Box]) -> None:
    a, orders = site[0], []
    apply(a, 'signs.street = { kind = "modbus", host = "sign", register = 0 }')
    switch_off(site, is_clean=False)
    a.on_order = lambda _, order: orders.append(order)
    switch_on([a])
    assert not serves(a)
    assert [order.number for order in orders] == [a.node.state.free]
