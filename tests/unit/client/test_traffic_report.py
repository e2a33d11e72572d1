"""The procedure `report`, against scripted answers."""

import pytest

from parkingd.client.control.client import CODE_TIMED_OUT, Trouble, timed_out
from parkingd.client.operations.traffic_report import report


@pytest.mark.parametrize("silent", ["lot", "counts"])
def test_only_a_timeout_of_the_counts_says_that_the_node_may_still_count(silent: str) -> None:
    def ask(verb: str, _: object) -> object:
        return timed_out("ann") if verb == silent else {}

    found = report(ask, "day", None, None, each_gate=False)
    assert isinstance(found, Trouble)
    assert found.code == CODE_TIMED_OUT
    assert ("still be counting" in found.reason) == (silent == "counts")


def test_a_period_whose_counts_have_expired_is_refused() -> None:
    counts = {"known_ms": 0, "next_ms": None, "gates": [], "lot": [], "expired_ms": 900_000}
    answers = {"lot": {"node": "a", "inside": 0}, "counts": counts}
    refused, whole = (
        report(lambda verb, _: answers[verb], "day", since_ms, 1_800_000, each_gate=False)
        for since_ms in (899_999, 900_000)
    )
    assert isinstance(refused, Trouble)
    assert (refused.code, isinstance(whole, Trouble)) == ("not_kept", False)
