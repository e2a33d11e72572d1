"""The checker of the seeded runs on real daemons: what it reports and what it leaves undecided."""

import pytest

from tests.system.net.mixture.checker import Reading, check, is_certain
from tests.system.net.mixture.history import Act, History, Line, Rollback

GATE = {"gate": 1, "state": "served", "owner": "anna", "claims": ["anna"]}


def reading(*plates: str, gate: dict[str, object] = GATE, spaces: int = 100) -> Reading:
    cars = [{"plate": plate} for plate in plates]
    return Reading(cars, [gate], [{"key": "spaces", "value": spaces}])


def history(*acts: Act) -> History:
    recorded = History()
    recorded.acts.extend(acts)
    return recorded


def act(at_s: float, plate: str, is_inside: bool, *acknowledgers: str) -> Act:
    return Act(at_s, plate, is_inside, frozenset(acknowledgers))


def found(recorded: History, **readings: Reading) -> list[tuple[str, str | None]]:
    return [(finding.promise, finding.plate) for finding in check(recorded, readings)]


def test_a_state_that_matches_the_history_has_no_finding() -> None:
    recorded = history(
        act(1, "IN", True, "anna"), act(2, "OUT", True, "bert"), act(6, "OUT", False, "anna")
    )
    assert found(recorded, anna=reading("IN"), bert=reading("IN")) == []


@pytest.mark.parametrize(
    ("last", "shown", "finding"),
    [
        (act(5, "CAR", True, "anna"), (), ("P2", "CAR")),
        (act(5, "CAR", False, "anna"), ("CAR",), ("P3", "CAR")),
        (act(5, "CAR", True, "anna"), ("CAR", "CAR"), ("P4", "CAR")),
        (act(5, "CAR", True, "anna"), ("CAR", "GHOST"), ("P3", "GHOST")),
    ],
)
def test_a_state_that_contradicts_the_history_is_reported(
    last: Act, shown: tuple[str, ...], finding: tuple[str, str]
) -> None:
    assert found(history(last), anna=reading(*shown)) == [finding]


def test_an_unacknowledged_event_may_or_may_not_be_recorded() -> None:
    recorded = history(act(5, "CAR", True))
    assert found(recorded, anna=reading("CAR")) == found(recorded, anna=reading()) == []


def test_an_admitted_car_that_turned_back_may_be_inside_twice_until_it_leaves() -> None:
    turned, came = act(5, "CAR", False), act(9, "CAR", True, "anna")
    assert found(history(turned, came), anna=reading("CAR", "CAR")) == []
    left, back = act(12, "CAR", False, "anna"), act(16, "CAR", True, "anna")
    recorded = history(turned, came, left, back)
    assert found(recorded, anna=reading("CAR", "CAR")) == [("P4", "CAR")]


def test_a_disk_rollback_excuses_only_events_recorded_after_the_copy() -> None:
    set_back = [Rollback("anna", 10, 20)]
    assert is_certain(act(5, "CAR", True, "anna"), set_back)
    assert not is_certain(act(15, "CAR", True, "anna"), set_back)
    assert not is_certain(act(15, "CAR", True, "anna", "bert"), set_back)
    assert is_certain(act(15, "CAR", True, "bert"), set_back)
    assert is_certain(act(25, "CAR", True, "anna"), set_back)


def test_divergent_nodes_are_reported() -> None:
    recorded = history()
    closed = {**GATE, "state": "orphan", "claims": []}
    assert found(recorded, anna=reading(spaces=100), bert=reading(spaces=90)) == [("P1", None)]
    assert found(recorded, anna=reading(gate=closed)) == [("P5", None)]


def test_a_permanently_refused_request_is_reported() -> None:
    recorded = history()
    recorded.refused("CAR", "exit at gate 1, asked at anna: request_reused")
    assert isinstance(recorded.refusals[0], Line)
    assert found(recorded, anna=reading()) == [("P9", "CAR")]
