"""The procedure `report`, against scripted answers."""

import pytest

from parkingd.client.control.client import timed_out
from parkingd.client.control.codes import CODE_TIMED_OUT
from parkingd.client.errors import Error
from parkingd.client.operations.traffic_report import report
from parkingd.formats.documents.document_values import envelope
from tests.support.outcomes import outcome

SPACES = {"spaces": 1, "inside": 0, "free": 1, "overbooked": 0, "state": "open", "conflicts": 0}
LOT = envelope("Lot", "a", 0, SPACES | {"lot": "", "admission": "", "conflict_plates": []})


@pytest.mark.parametrize("silent", ["lot", "counts"])
def test_only_a_timeout_of_the_counts_says_that_the_node_may_still_count(silent: str) -> None:
    def ask(verb: str, _: object) -> object:
        if verb == silent:
            raise timed_out("ann")
        return LOT

    found = outcome(report, ask, "day", None, None, each_gate=False)
    assert isinstance(found, Error)
    assert found.code == CODE_TIMED_OUT
    assert ("still be counting" in found.reason) == (silent == "counts")


def test_a_period_whose_counts_have_expired_is_refused() -> None:
    counts = {"known_ms": 0, "next_ms": None, "gates": [], "lot": [], "expired_ms": 900_000}
    answers = {"lot": LOT, "counts": envelope("Counts", "a", 0, counts)}
    refused, whole = (
        outcome(report, lambda verb, _: answers[verb], "day", since_ms, 1_800_000, each_gate=False)
        for since_ms in (899_999, 900_000)
    )
    assert isinstance(refused, Error)
    assert (refused.code, isinstance(whole, Error)) == ("not_kept", False)
