"""The checker of P5 rejects a takeover from a healthy, connected owner, and no other takeover."""

import pytest

from parkingd.core.events.kinds import Claim
from parkingd.core.lot.gates import PHASE_OWNED
from tests.sim.engine.cluster import Cluster
from tests.sim.options import Options, Tier
from tests.sim.promises.excuses import Excuse
from tests.sim.run import Run
from tests.sim.safety.history import Violation


@pytest.fixture
def cluster() -> Cluster:
    """Two nodes, of which the first has long served the only gate."""
    cluster = Run(Options(Tier.SITE, 0, gates=1)).cluster
    for machine in cluster.machines:
        cluster.start(machine)
        cluster.run(cluster.time_ms + 10_000)
    assert cluster.checkers.owners._owners(1) == [0]
    return cluster


def judge_takeover(cluster: Cluster) -> None:
    """Let the checker judge a claim of the second node."""
    machine = cluster.machines[1]
    claim = Claim(1, 9, machine.name, machine.incarnation, PHASE_OWNED, None)
    cluster.checkers.owners._check_taken(machine, claim, None)


def test_a_gate_may_be_taken_from_an_owner_whose_disk_has_just_hung(cluster: Cluster) -> None:
    cluster.machines[0].disk_hangs_until_ms = cluster.time_ms + 100
    cluster.run(cluster.time_ms + 123)
    judge_takeover(cluster)
    cluster.run(cluster.time_ms + 4_000)
    with pytest.raises(Violation, match="n1 takes gate 1 from n0"):
        judge_takeover(cluster)


def test_a_gate_may_be_taken_from_an_owner_that_was_just_overloaded(cluster: Cluster) -> None:
    cluster.machines[0].slow_ms = 40
    cluster.run(cluster.time_ms + 1_000)
    cluster.machines[0].slow_ms = 0
    judge_takeover(cluster)


def test_a_gate_may_be_taken_until_the_nodes_have_dialled_again(cluster: Cluster) -> None:
    for machine in cluster.machines:
        cluster.kill(machine, keep=True, torn=False)
    cluster.network.part([0b10, 0b01])
    for machine in cluster.machines:
        cluster.start(machine)
    cluster.run(cluster.time_ms + 12_700)  # Both have just sent a hello, with the longest backoff.
    cluster.network.heal()
    cluster.run(cluster.time_ms + 4_300)
    judge_takeover(cluster)
    assert cluster.checkers.excuses.tally[Excuse.UNCONNECTED, "needed"] == 1


def test_a_gate_may_not_be_taken_once_the_owner_is_heard_again(cluster: Cluster) -> None:
    cluster.network.part([0b10, 0b01])
    cluster.run(cluster.time_ms + 500)
    cluster.network.heal()
    cluster.run(cluster.time_ms + 4_300)
    with pytest.raises(Violation, match="n1 takes gate 1 from n0"):
        judge_takeover(cluster)
