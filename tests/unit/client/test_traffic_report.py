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
