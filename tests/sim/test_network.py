"""The simulated network does only what the real sockets can do."""

import pytest

from parkingd.protocol.wire.messages import BarrierQuery
from tests.sim.options import Options, Tier
from tests.sim.run import Run


@pytest.mark.parametrize("is_published", [False, True])
@pytest.mark.parametrize("restarts", [False, True])
def test_a_frame_that_waits_reaches_no_later_process(restarts, is_published, monkeypatch) -> None:
    cluster = Run(Options(Tier.STORM, 0)).cluster
    source, target = cluster.machines
    for machine in cluster.machines:
        cluster.start(machine)
    cluster.run(10_000)
    frame, delivered = BarrierQuery(7), []
    monkeypatch.setattr(cluster, "deliver", lambda _, __, message: delivered.append(message))
    cluster.network.stalled_until_ms = 16_000
    if is_published:
        cluster.network.publish(source, frame)
    else:
        cluster.network.send(source, target.address, frame)
    if restarts:
        cluster.kill(target, keep=True, torn=False)
        cluster.start(target)
    cluster.run(17_000)
    assert (frame in delivered) != restarts
