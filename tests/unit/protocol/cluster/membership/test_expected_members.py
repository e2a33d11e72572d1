"""A member that the record waits for is named, whether or not this process has reached it."""

import pytest

from parkingd.carpark.api.commands import ForgetMember, Leave, ReadDigest, ReadMembers
from parkingd.carpark.api.outcomes import Change, MemberList, Verdict
from parkingd.protocol.api.cluster_outcomes import Digest
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.cluster.membership import expected_members
from parkingd.protocol.cluster.membership.expected_members import CONNECT_MS
from tests.support.scripted import Box, Stage
from tests.support.watching import beats, status, warnings

OK = Verdict("ok", "nothing needs attention")
STOPPED = Verdict("ok", "nothing needs attention; stopped: c")


def listed(box: Box) -> dict[str, str]:
    return {row.name: row.state for row in box.ask(ReadMembers(), MemberList).items}


def unreachable(stage: Stage, box: Box) -> tuple[str, ...]:
    handle = box.submit(ReadDigest())
    stage.pass_ms(100)
    digest = box.answer(handle)
    assert isinstance(digest, Digest)
    return digest.unreachable


def assert_c_is_missing(stage: Stage, box: Box) -> None:
    shown = status(box)
    assert listed(box)["c"] == "dead"
    assert dict(shown.members)["dead"] == 1
    assert unreachable(stage, box) == ("c",)
    assert warnings(box, WarningKind.MEMBER_MISSING) == [{"name": "c"}]
    assert shown.verdict == Verdict("warning", shown.warnings[0])
    assert box.has_logged("member_missing")


def assert_c_is_forgotten(stage: Stage, *boxes: Box) -> None:
    boxes[0].ask(ForgetMember("c"), Change)
    stage.pass_ms(500)
    for box in boxes:
        assert "c" not in listed(box)
        assert dict(status(box).members)["dead"] == 0
        assert unreachable(stage, box) == ()
        assert status(box).verdict == OK


def test_a_dead_member_is_a_warning_until_it_is_forgotten() -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    c.kill()
    stage.pass_ms(CONNECT_MS - 1_000)
    assert (listed(a)["c"], status(a).verdict) == ("dead", Verdict("waiting", "no response from c"))
    stage.pass_ms(3_000)
    assert_c_is_missing(stage, a)
    assert_c_is_forgotten(stage, a, b)


def test_a_member_that_stays_down_after_a_power_cut_is_missing_until_it_returns() -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    stage.pass_ms(2_000)
    for box in (a, b, c):
        box.stop()
    a.start()
    b.start()
    stage.pass_ms(CONNECT_MS - 1_000)
    assert listed(a) == {"a": "alive", "b": "alive", "c": "suspect"}
    assert status(a).verdict == Verdict("waiting", "no response from c")
    stage.pass_ms(3_000)
    assert_c_is_missing(stage, a)
    assert a.ask(ReadMembers(), MemberList).items[2].address == str(c.address)
    c.start()
    stage.pass_ms(5_000)
    assert status(a).verdict == OK


def test_a_node_that_joins_later_names_a_member_that_it_has_never_reached() -> None:
    stage = Stage()
    a, c = stage.found("a", "c")
    stage.pass_ms(2_000)
    c.kill()
    d = stage.box("d", 9).start(knows=["a"])
    stage.pass_ms(CONNECT_MS + 3_000)
    assert_c_is_missing(stage, d)
    assert_c_is_forgotten(stage, d, a)


def test_a_member_that_said_goodbye_is_listed_as_left_and_is_no_warning() -> None:
    stage = Stage()
    a, c = stage.found("a", "c")
    stage.pass_ms(2_000)
    c.submit(Leave())
    stage.pass_ms(CONNECT_MS + 2_000)
    assert listed(a)["c"] == "left"
    assert status(a).verdict == STOPPED
    a.stop()
    a.start()
    stage.pass_ms(CONNECT_MS + 2_000)
    assert (listed(a)["c"], status(a).verdict) == ("left", STOPPED)
    d = stage.box("d", 9).start(knows=["a"])
    stage.pass_ms(CONNECT_MS + 2_000)
    assert (listed(d)["c"], status(d).verdict) == ("left", STOPPED)
    assert unreachable(stage, d) == ()
    assert_c_is_forgotten(stage, a, d)


@pytest.mark.slow
def test_a_stopped_member_that_stays_away_is_missing(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(expected_members, "STOPPED_MS", 15_000)
    stage = Stage()
    a, c = stage.found("a", "c")
    stage.pass_ms(2_000)
    c.submit(Leave())
    stage.pass_ms(13_000)
    assert status(a).verdict == STOPPED
    for _ in range(2):
        stage.pass_ms(5_000)
        assert warnings(a, WarningKind.MEMBER_MISSING) == [{"name": "c"}]
        a.stop()
        a.start()


def test_a_member_that_returned_after_its_goodbye_and_then_died_is_missing() -> None:
    stage = Stage()
    a, _, c = stage.found("a", "b", "c")
    stage.pass_ms(2_000)
    c.submit(Leave())
    stage.pass_ms(3_000)
    c.stop()
    c.start(knows=["a"])
    stage.pass_ms(5_000)
    for box in (a, c):
        box.stop()
    a.start()
    stage.pass_ms(CONNECT_MS + 2_000)
    assert_c_is_missing(stage, a)


def test_a_starting_node_asks_for_a_member_only_when_that_could_be_dead() -> None:
    stage = Stage()
    a, _, c = stage.found("a", "b", "c")
    c.stop()
    a.start(knows=["b"])
    stage.pass_ms(a.settings.dead_after_ms - 1)
    assert beats(a)[-1].unreached == ()
    stage.pass_ms(2_000)
    assert beats(a)[-1].unreached == ("c",)
