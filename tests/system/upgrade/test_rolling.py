"""A rolling upgrade and downgrade while cars enter and leave."""

import signal
from collections.abc import Sequence

import pytest

from tests.support.harness import COMMAND, Cluster, Daemon
from tests.support.polling import until
from tests.system.net.lab import served_once, whole
from tests.system.net.meanwhile import Cars
from tests.system.upgrade.release import PREVIOUS, Release

pytestmark = pytest.mark.parametrize("release", [PREVIOUS], indirect=True)

NAMES = ("gary", "diane", "joe")
GATES = 6
CARS = 20
"""The number of requests that complete before, during and after each replacement."""


def start(cluster: Cluster, name: str, command: Sequence[str], *, answers: bool = True) -> Daemon:
    flags = ("--gates", GATES, "--spaces", 100_000)
    return cluster.start(name, *flags, command=command, answers=answers)


def test_a_rolling_upgrade_and_downgrade_under_load_loses_nothing(
    cluster: Cluster, release: Release
) -> None:
    """Nodes are stopped gracefully for the upgrade, and killed for the downgrade."""
    nodes = {name: start(cluster, name, release.daemon, answers=False) for name in NAMES}
    for node in nodes.values():
        until(node.is_ready, f"{node} is ready")
    holds(list(nodes.values()), [])
    with Cars(list(nodes.values()), GATES, "ROLL", parked_max=10) as traffic:
        for command, number in ((COMMAND, signal.SIGTERM), (release.daemon, signal.SIGKILL)):
            for name in NAMES:
                traffic.passed(CARS)
                nodes[name].end(number)
                traffic.passed(CARS)
                nodes[name] = start(cluster, name, command)
                traffic.passed(CARS)
                with traffic.paused() as inside:
                    holds(list(nodes.values()), inside)
    assert traffic.refusals == []


def holds(nodes: Sequence[Daemon], inside: list[str]) -> None:
    """Assert that all nodes have one checksum, exactly these cars, and one owner for each gate."""
    whole(nodes)
    for node in nodes:
        until(
            lambda node=node: node.plates() == inside,
            lambda node=node: f"{node} has {inside}, and not {node.plates()}",
        )
    served_once(nodes, GATES)
