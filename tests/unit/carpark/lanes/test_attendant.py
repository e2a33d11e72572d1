"""One click of an attendant has one effect: in both modes, in a partition, and on a bad disk."""

from collections.abc import Callable
from dataclasses import replace

import pytest

from parkingd.carpark.api.commands import AskToEnter, DismissDriver, LetIn, PulseGate, SetRule
from parkingd.carpark.api.outcomes import Change
from parkingd.protocol.api.outcome import Failure, Outcome
from tests.support.scripted import Box
from tests.support.steps import silence
from tests.unit.carpark.lanes.relay import ID, lane

LET_IN = LetIn("KAPI314", 1, ID, "ticket seen", by="anna")
PULSE = PulseGate(1, ID, "ticket seen", by="anna")

each_click = pytest.mark.parametrize("click", [LET_IN, PULSE], ids=["let_in", "pulse"])
each_mode = pytest.mark.parametrize("admission", ["local", "strong"])


def outcome(box: Box, click: LetIn | PulseGate) -> Outcome:
    handle = box.submit(click)
    for _ in range(52):
        if (answer := box.answer(handle)) is not None:
            return answer
        box.stage.pass_ms(100)
    raise AssertionError("no response by the deadline")


def authors(box: Box) -> list[tuple[object, str | None]]:
    return [(dict(it.detail)["by"], it.reason) for it in box.lines("action", "gate_pulsed")]


@pytest.mark.slow
@each_click
@each_mode
@pytest.mark.parametrize("retry_ms", [0, 11_000])
def test_a_retry_at_another_node_has_no_effect_after_the_first_has_died(
    click: LetIn | PulseGate, admission: str, retry_ms: int
) -> None:
    relay, (a, b, c) = lane("a", "b", "c", admission=admission)
    b.submit(click)
    b.kill()
    relay.stage.pass_ms(retry_ms)
    assert isinstance(outcome(c, click), Change)
    relay.stage.pass_ms(6_000)
    assert len(relay.commands) == 1
    for box in (a, c):
        assert (box.node.state.inside, authors(box)) == (click is LET_IN, [("anna", "ticket seen")])


@pytest.mark.slow
@each_click
@each_mode
def test_a_click_at_two_nodes_at_once_pulses_once(click: LetIn | PulseGate, admission: str) -> None:
    relay, (a, b, c) = lane("a", "b", "c", admission=admission)
    b.commits = c.commits = b.reaches_etcd = c.reaches_etcd = False
    handles = [(box, box.submit(click)) for box in (b, c)]
    for box in (b, c):
        box.commits = box.reaches_etcd = True
        box.persist()
        box.answer_consults()
    relay.stage.pass_ms(6_000)
    assert [type(box.answer(handle)) for box, handle in handles] == [Change, Change]
    assert len(relay.commands) == 1
    assert [box.node.state.inside for box in (a, b, c)] == [click is LET_IN] * 3


@pytest.mark.slow
@each_click
@each_mode
def test_a_node_that_is_cut_off_from_its_members_opens(
    click: LetIn | PulseGate, admission: str
) -> None:
    relay, (a, b, c) = lane("a", "b", "c", admission=admission)
    relay.stage.partition("c")
    assert isinstance(outcome(c, click), Change)
    relay.stage.heal()
    relay.stage.pass_ms(6_000)
    assert a.ask(click, Change).warnings == ("repeated",)
    assert [it.node for it in relay.commands] == ["c"]
    assert (b.node.state.inside, authors(b)) == (click is LET_IN, [("anna", "ticket seen")])


@each_click
def test_a_click_is_refused_at_any_node_once_another_car_has_come(click: LetIn | PulseGate) -> None:
    relay, (a, b) = lane("a", "b")
    a.ask(SetRule("admit", "known", None), Change)
    for plate in ("KAPI314", "MUXY907"):
        a.submit(AskToEnter(plate, 1, None))
        relay.stage.pass_ms(500)
    click = replace(click, waiting="KAPI314", denied_ms=a.lines("denied")[0].at_ms)
    assert [box.ask(click, Failure).code for box in (a, b)] == ["not_current"] * 2
    assert (relay.commands, a.node.state.inside) == ([], 0)


def test_a_dismissal_reaches_every_node_with_its_author() -> None:
    relay, (a, b) = lane("a", "b")
    a.ask(SetRule("admit", "known", None), Change)
    a.submit(AskToEnter("KAPI314", 1, None))
    relay.stage.pass_ms(500)
    assert b.ask(DismissDriver(1, ID, "left", by="anna"), Change).warnings == ()
    assert a.ask(DismissDriver(1, None), Change).warnings == (
        "this node knows of no driver at gate 1",
    )
    assert (authors(a), relay.commands) == ([("anna", "left")], [])


def test_a_node_that_has_restarted_dismisses_the_driver_too() -> None:
    relay, (a, b) = lane("a", "b")
    a.ask(SetRule("admit", "known", None), Change)
    a.submit(AskToEnter("KAPI314", 1, None))
    relay.stage.pass_ms(500)
    b.stop()
    b.start(knows=["a"])
    relay.stage.pass_ms(4_000)
    denial = (1, "KAPI314", a.lines("denied")[0].at_ms)
    assert a.node.office.is_waiting(*denial, a.now)
    assert isinstance(outcome(b, DismissDriver(1, ID)), Change)
    relay.stage.pass_ms(500)
    assert not a.node.office.is_waiting(*denial, a.now)


def test_a_car_that_is_let_in_on_both_sides_of_a_partition_counts_once() -> None:
    relay, (a, b, c) = lane("a", "b", "c")
    relay.stage.partition("c")
    assert [type(outcome(box, LET_IN)) for box in (c, b)] == [Change, Change]
    relay.stage.heal()
    relay.stage.pass_ms(10_000)
    assert [it.node for it in relay.commands] == ["c", "a"]  # Neither side can know of the other.
    assert [len(box.shown("KAPI314")) for box in (a, b, c)] == [1, 1, 1]


def test_a_strong_lot_lets_nobody_in_without_a_quorum_but_at_a_node_that_has_one() -> None:
    relay, (a, b) = lane("a", "b", admission="strong", spaces=1)
    b.track("FULL1")
    silence(relay.stage, a)
    assert a.ask(LET_IN, Failure).code == "no_majority"
    assert not relay.commands
    assert isinstance(outcome(b, LET_IN), Change)
    assert (len(relay.commands), b.node.state.inside) == (1, 2)


def test_a_strong_lot_pulses_without_a_quorum() -> None:
    relay, (a, b) = lane("a", "b", admission="strong")
    silence(relay.stage, a, b)
    assert isinstance(outcome(b, PULSE), Change)
    assert (len(relay.commands), authors(a)) == (1, [("anna", "ticket seen")])


@pytest.mark.slow
@each_click
@each_mode
@pytest.mark.parametrize(
    "spoil",
    [lambda box: box.disk.fail("disk full"), lambda box: setattr(box, "commits", False)],
    ids=["full", "hung"],
)
def test_a_member_records_the_click_at_a_node_whose_disk_fails(
    click: LetIn | PulseGate, admission: str, spoil: Callable[[Box], None]
) -> None:
    relay, (a, b) = lane("a", "b", admission=admission)
    spoil(a)
    assert isinstance(outcome(a, click), Change)
    assert (len(relay.commands), authors(b)) == (1, [("anna", "ticket seen")])
    a.commits = True
    a.disk.recover()
    a.persist()
    relay.stage.pass_ms(6_000)
    assert len(relay.commands) == 1
    assert [box.node.state.inside for box in (a, b)] == [click is LET_IN] * 2
