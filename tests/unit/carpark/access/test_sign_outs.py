"""The end of single sessions, and the reset of an account."""

import pytest

from parkingd.carpark.api import access_commands as asks
from parkingd.carpark.api.outcomes import Change, UserLink
from parkingd.core.lot import access
from parkingd.protocol.api.outcome import Failure
from tests.support.scripted import Box, Stage

ANNA, OTHER = access.id_of(b"anna-one"), access.id_of(b"anna-two")
FOREVER_MS = 4_000_000_000_000


def sign_out(box: Box, session: str, until_ms: int = FOREVER_MS) -> None:
    box.ask(asks.SignOut(ANNA, session, until_ms), Change)


def stamp_at(box: Box) -> str:
    return box.node.access.grants[ANNA].stamp


@pytest.mark.slow
@pytest.mark.parametrize("admission", ["local", "strong"])
def test_sign_outs_on_both_sides_of_a_partition_all_hold(admission: str) -> None:
    stage = Stage()
    a, b = stage.found("a", "b", admission=admission)
    a.ask(asks.AddUser("anna", "attendant", ANNA), UserLink)
    stage.pass_ms(200)
    stage.partition("b")
    for box, session in ((a, "desk"), (b, "phone"), (a, "tablet")):
        sign_out(box, session)
    stage.heal()
    stage.pass_ms(5_000)
    for box in (a, b):
        assert box.node.access.ended_sessions == {"desk", "phone", "tablet"}
        assert (stamp_at(box), box.node.access.ids) == ("", {ANNA})


def test_only_an_expired_session_makes_room_and_without_room_all_sessions_end(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(access, "ENDED_SESSIONS_MAX", 2)
    (a,) = Stage().found("a")
    a.ask(asks.AddUser("anna", "attendant", ANNA), UserLink)
    sign_out(a, "expired", until_ms=1)
    sign_out(a, "desk")
    sign_out(a, "phone")
    assert (a.node.access.ended_sessions, stamp_at(a)) == ({"desk", "phone"}, "")
    sign_out(a, "tablet")
    assert a.node.access.ended_sessions == {"desk", "phone"}
    assert stamp_at(a)


def test_a_link_for_a_mistyped_name_creates_no_account() -> None:
    (a,) = Stage().found("a")
    a.ask(asks.AddUser("anna", "attendant", ANNA), UserLink)
    for role in (None, "operator"):
        assert a.ask(asks.LinkUser("ana", role, OTHER), Failure).code == "unknown_name"
    assert set(a.node.access.grants) == {ANNA}
