"""An action of two steps is one command: both steps happen, or neither."""

from typing import Any

import pytest

from tests.sim.models.entrances import Entrances
from tests.unit.carpark.lanes.relay import ID, Relay, lane

pytestmark = pytest.mark.parametrize("admission", ["local", "strong"])

GONE, NEW = "QPM1100", "QWK8214"
BOTH: dict[str, Any] = {"plate": NEW, "gate": 1, "missed_exit": GONE}


def car_park(admission: str) -> tuple[Relay, list[Entrances]]:
    relay, boxes = lane("a", "b", admission=admission, spaces=10)
    boxes[0].track(GONE)
    relay.stage.pass_ms(60_000)
    return relay, list(map(Entrances, boxes))


def inside(desk: Entrances) -> list[str]:
    desk.box.stage.pass_ms(1_500)
    return [it for it in (GONE, NEW) for _ in desk.box.shown(it)]


def test_a_stay_is_ended_and_a_car_let_in_once(admission: str) -> None:
    relay, (a, b) = car_park(admission)
    answer = a.http("let_in", ID, **BOTH)
    assert (len(answer["closed"]), len(answer["created"]), inside(b)) == (1, 1, [NEW])
    a.box.track(GONE)
    assert b.http("let_in", ID, **BOTH)["warnings"] == ["repeated"]
    assert (inside(a), len(relay.commands), len(b.box.lines("removed"))) == ([GONE, NEW], 1, 1)


@pytest.mark.parametrize(
    ("wrong", "code"),
    [
        ({"gate": 2}, "unknown_gate"),
        ({"missed_exit": "QXX999"}, "not_inside"),
        ({"missed_exit": "???"}, "invalid_plate"),
        ({"plate": GONE}, "usage"),
        ({"denied": "2001-01-01T00:00:00Z", "waiting": NEW}, "not_current"),
        ({"denied": "2001-01-01T00:00:00Z"}, "not_current"),
    ],
)
def test_a_refusal_ends_no_stay_and_lets_no_car_in(
    admission: str, wrong: dict[str, Any], code: str
) -> None:
    relay, (a, b) = car_park(admission)
    assert a.http("let_in", **BOTH | wrong).code == code
    assert (inside(b), relay.commands) == ([GONE], [])


def test_a_reused_id_ends_no_stay(admission: str) -> None:
    _, (a, b) = car_park(admission)
    a.http("set_spaces", ID, spaces=20)
    assert (a.http("let_in", ID, **BOTH).code, inside(b)) == ("request_reused", [GONE])


def test_a_failing_disk_leaves_no_half_action(admission: str) -> None:
    relay, (a, b) = car_park(admission)
    a.box.disk.fail("disk full")
    a.http("let_in", ID, **BOTH)
    assert inside(b) in ([GONE], [NEW])
    assert b.http("let_in", ID, **BOTH)["kind"] == "Change"
    a.box.disk.recover()
    relay.stage.pass_ms(6_000)
    assert (inside(a), inside(b)) == ([NEW], [NEW])


def test_a_group_gets_its_limit_and_its_spaces_or_neither(admission: str) -> None:
    _, (a, b) = car_park(admission)

    def numbers() -> tuple[int | None, int]:
        b.box.stage.pass_ms(1_500)
        record = b.box.node.state.metadata
        return record.limit_of("Acme"), record.spaces_of("Acme")

    assert a.http("set_limit", group="Acme", limit=3, spaces=11).code == "usage"
    assert a.http("set_limit", group="Acme", limit=3, spaces=2, current=7).code == "not_current"
    assert numbers() == (None, 0)
    answer = a.http("set_limit", ID, group="Acme", limit=3, spaces=4)
    assert "limit_below_spaces" in [it["code"] for it in answer["remarks"]]
    assert numbers() == (3, 4)
    a.http("set_group_spaces", group="Acme", spaces=0)
    a.http("set_group_spaces", group="Other", spaces=9)
    assert "repeated" in b.http("set_limit", ID, group="Acme", limit=3, spaces=4)["warnings"]
    assert numbers() == (3, 0)


@pytest.mark.parametrize("count", [2, 40])
def test_the_rows_of_several_plates_are_stored_all_or_none(admission: str, count: int) -> None:
    _, (a, b) = car_park(admission)
    rows = [{"change": "add", "plate": f"QAB{100 + it}", "access": "deny"} for it in range(count)]
    wrong = {"change": "add", "plate": "QZZ100", "until": "2900-01-01T00:00:00Z"}
    answer = a.http("list_rows", rows=[*rows, wrong], all_or_none=True)
    assert (answer["accepted"], [it["line"] for it in answer["failed"]]) == (0, [count + 1])
    assert a.http("list")["items"] == []
    assert a.http("list_rows", rows=rows, all_or_none=True)["accepted"] == count
    assert len(b.http("list")["items"]) == count
