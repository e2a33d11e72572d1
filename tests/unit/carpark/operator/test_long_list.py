"""A request about a few plates does not read the whole list, and no turn of the loop reads it."""

import sys
from collections.abc import Callable

import pytest

from parkingd.carpark.api.commands import (
    ForgetPlate,
    ListPlate,
    ListPlates,
    ReadList,
    SetLimit,
    UnlistExpired,
    UnlistPlate,
)
from parkingd.carpark.api.list_arguments import ListRow
from parkingd.carpark.api.outcomes import Change, ImportResult
from parkingd.carpark.operator import erasure
from parkingd.core.events.erased import erased_key
from parkingd.core.events.kinds import Setting
from parkingd.core.plates.normalization import REGION_MARK
from parkingd.protocol.api.outcome import Failure
from tests.support.scripted import Box, Stage


def with_list(count: int) -> Box:
    """A node with this many known plates of a region, and one plate of the group ``board``."""
    (a,) = Stage().found("a")
    rows = [ListRow(1, f"K{n}{REGION_MARK}D", group="season") for n in range(count)]
    a.ask(ListPlates((*rows, ListRow(1, "B1", group="Board"))), ImportResult)
    a.stage.pass_ms(2_000)
    return a


def calls_of(action: Callable[[], object]) -> int:
    calls = 0

    def note(*_: object) -> None:
        nonlocal calls
        calls += 1

    sys.setprofile(note)
    try:
        action()
    finally:
        sys.setprofile(None)
    return calls


def answer(box: Box, command):
    """The only page of the answer."""
    handle = box.submit(command)
    box.tick()
    (outcome,) = box.replies[handle]
    assert not isinstance(outcome, Failure)
    return outcome


@pytest.mark.parametrize(
    "command",
    [
        ReadList("board"),
        SetLimit("board", 5, None),
        SetLimit("unknown", 5, None),
        UnlistExpired("board"),
        ForgetPlate("B1"),
    ],
)
def test_the_work_for_a_small_answer_does_not_grow_with_the_list(command) -> None:
    short, long = with_list(10), with_list(400)
    assert calls_of(lambda: answer(long, command)) < calls_of(lambda: answer(short, command)) + 400


def test_the_list_of_a_group_follows_each_change_of_a_plate() -> None:
    a = with_list(1)

    def plates(group: str) -> list[str]:
        return [row[0] for row in answer(a, ReadList(group)).rows]

    a.ask(ListPlate(ListRow(1, "A1", group="BOARD")), Change)
    assert plates("board") == ["A1", "B1"]
    a.ask(ListPlate(ListRow(1, "B1", group="staff"), replaces_all=True), Change)
    assert (plates("board"), plates("staff")) == (["A1"], ["B1"])
    a.ask(UnlistPlate("A1"), Change)
    assert plates("board") == []


def test_other_spellings_are_searched_in_slices(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(erasure, "SLICE_SPELLINGS", 10)
    a = with_list(40)
    for bare in ("K0", "K9"):  # As from a member that lacks the plates with their region.
        register = erasure.erasure_register(erased_key(bare))
        a.node._shared.replica.mint(Setting(register, a.node.state.clock.last, None), a.now.wall_ms)
    listed = a.node.state.plate_list.texts
    a.stage.pass_ms(2_000)
    assert ("K0" in listed, "K9" in listed) == (False, True)
    a.stage.pass_ms(3_000)
    assert "K9" not in listed
