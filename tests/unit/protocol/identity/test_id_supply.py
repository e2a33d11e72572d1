"""A node warns a year before its record runs out of replica ids."""

import pytest

from parkingd.protocol.api.node_warnings import WarningKind
from tests.support.scripted import Stage
from tests.support.watching import warnings


@pytest.mark.parametrize(
    ("count", "apart_s", "quiet_days", "days"),
    [
        (3_299, 43_200, 0, []),
        (3_301, 43_200, 0, [365]),
        (3_301, 43_200, 10, []),
        (500, 60, 0, []),
        (4_031, 43_200, 0, []),  # The ids are exhausted, which is another warning.
    ],
)
def test_the_warning_follows_the_recent_rate(
    count: int, apart_s: int, quiet_days: int, days: list[int]
) -> None:
    (a,) = Stage().found("a")
    last_s = a.now.wall_ms // 1_000 - quiet_days * 86_400
    for number in range(count):
        a.node.state.context.add((last_s - number * apart_s) << 32 | 1, 1)
    assert [it["days"] for it in warnings(a, WarningKind.REPLICA_IDS_LOW)] == days
