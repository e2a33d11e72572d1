"""What the return of a node does to a write that it had recorded, and that its client retried."""

from collections.abc import Callable

import pytest

from parkingd.carpark.api import access_commands as access
from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.outcomes import Change, Decision, Token, TokenList
from parkingd.protocol.api.outcome import Failure
from parkingd.protocol.values.limits import REQUEST_MEMORY_MS
from tests.support.scripted import Box, Stage
from tests.support.tickets import PLATE, add, items

ID = b"1" * 16
TOKEN = access.AddToken("desk", "attendant", "0123456789abcdef", by="terminal")
REMOVE = parse_command("list_remove", {"plate": PLATE})


def retry_after_death(a: Box, b: Box, write: Callable[[Box], object]) -> None:
    """To the other node, one that is cut off is dead."""
    a.stage.partition("a")
    write(a)
    a.stage.pass_ms(100)
    write(b)


def bring_back(a: Box, *, restarts: bool = False) -> None:
    if restarts:
        a.start(knows=["b"])
    a.stage.heal()
    a.stage.pass_ms(10_000)


def groups(*boxes: Box) -> list[list[str]]:
    return [[it["group"] for it in items(box)] for box in boxes]


@pytest.mark.parametrize("skew_ms", [0, 1_500])
def test_a_retried_ticket_that_was_removed_does_not_return(
    pair: tuple[Box, Box], skew_ms: int
) -> None:
    a, b = pair
    a.skew_ms = skew_ms
    retry_after_death(a, b, lambda box: add(box, request=ID))
    b.ask(REMOVE, Change)
    bring_back(a)
    assert groups(a, b) == [[], []]


@pytest.mark.parametrize("restarts", [False, True])
def test_a_retried_ticket_keeps_its_later_change(pair: tuple[Box, Box], restarts: bool) -> None:
    a, b = pair
    retry_after_death(a, b, lambda box: add(box, request=ID, group="staff"))
    add(b, group="season", merge=True)
    bring_back(a, restarts=restarts)
    assert groups(a, b) == [["season"], ["season"]]


def test_a_retried_ticket_stays_until_it_is_removed(pair: tuple[Box, Box]) -> None:
    a, b = pair
    retry_after_death(a, b, lambda box: add(box, request=ID, group="staff"))
    bring_back(a)
    assert groups(a, b) == [["staff"], ["staff"]]
    assert not a.lines("unlisted")
    a.ask(REMOVE, Change)
    a.stage.pass_ms(3_000)
    assert groups(a, b) == [[], []]


def test_an_equal_ticket_of_another_request_survives_the_removal(pair: tuple[Box, Box]) -> None:
    a, b = pair
    retry_after_death(a, b, lambda box: add(box, request=box.name.encode() * 16, group="staff"))
    b.ask(REMOVE, Change)
    bring_back(a)
    assert groups(a, b) == [["staff"], ["staff"]]


@pytest.mark.parametrize("admission", ["local", "strong"])
def test_a_late_retry_does_not_undo_a_removal(stage: Stage, admission: str) -> None:
    a, b = stage.found("a", "b", admission=admission)
    add(a, request=ID)
    a.ask(REMOVE, Change)
    stage.pass_ms(500)
    assert add(b, request=ID).warnings == ("repeated",)
    assert groups(a, b) == [[], []]
    assert add(b, answer=Failure, request=ID, plate="OTHER1").code == "request_reused"


def test_a_request_that_only_removes_an_entry_is_remembered_too(pair: tuple[Box, Box]) -> None:
    a, _ = pair
    add(a, 1, 3, only_group="hotel")
    add(a, 5, 7, only_group="hotel")
    moved = {"only_group": "hotel", "period_ms": min(it.terms.from_ms for it in entries(a))}
    add(a, 5, 7, request=ID, **moved)
    add(a, 1, 3, only_group="hotel")
    assert add(a, 5, 7, request=ID, **moved).warnings == ("repeated",)
    assert len(entries(a)) == 2


def test_a_car_that_has_left_stays_out(pair: tuple[Box, Box]) -> None:
    a, b = pair
    retry_after_death(a, b, lambda box: box.track(PLATE, ID))
    b.exit(PLATE)
    bring_back(a)
    assert not a.shown(PLATE) | b.shown(PLATE)


def test_an_admitted_car_is_inside_although_its_retry_was_denied(pair: tuple[Box, Box]) -> None:
    a, b = pair
    a.stage.partition("a")
    a.stage.pass_ms(10_000)
    add(b, access="deny")
    enter = parse_command("enter", {"plate": PLATE, "gate": 1, "request": ID})
    assert [box.ask(enter, Decision).reason for box in pair] == ["ok", "plate_denied"]
    bring_back(a)
    assert len(b.shown(PLATE)) == 1


def entries(box: Box) -> list:
    return list(box.node.state.plate_list.entries.values())


@pytest.mark.parametrize("is_removed", [False, True])
def test_a_retried_token_is_one_token(pair: tuple[Box, Box], is_removed: bool) -> None:
    a, b = pair
    retry_after_death(a, b, lambda box: box.ask(TOKEN, Token))
    if is_removed:
        b.submit(access.RemoveToken("desk"))
    bring_back(a)
    assert len(a.ask(access.ReadTokens(), TokenList).items) == (0 if is_removed else 1)
    if is_removed:
        assert a.ask(TOKEN, Failure).code == "request_reused"
    else:
        assert a.ask(TOKEN, Token).token == TOKEN.token


def test_a_retry_shows_a_token_only_for_a_day(stage: Stage) -> None:
    (a,) = stage.found("a")
    a.ask(TOKEN, Token)
    stage.mono_ms += REQUEST_MEMORY_MS
    stage.pass_ms(3_000)
    assert a.ask(TOKEN, Failure).code == "name_taken"
