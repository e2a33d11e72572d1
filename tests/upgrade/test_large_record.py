"""A record whose metadata exceeds one frame, beside a release that cannot transfer it."""

from __future__ import annotations

from random import Random

import pytest

import parkingd
from tests.daemon.harness import Cluster, agree
from tests.upgrade.release import Release

pytestmark = [
    pytest.mark.timeout(600),
    pytest.mark.parametrize("release", ["0.1.0", "0.2.0"], indirect=True),
]

GATES = 500


def test_an_old_member_follows_the_log_is_named_and_survives_the_join_of_a_new_node(
    cluster: Cluster, release: Release
) -> None:
    old = cluster.start("anna", "--gates", GATES, command=release.daemon)
    old.read("track", "A1", 1)
    new = cluster.start("diane")
    new.wait_for("members=2", "synced")
    rng = Random(0)
    with parkingd.connect(control=f"ipc://{new.control}") as park:
        for gate in range(1, GATES + 1):
            park.name_gate(gate, rng.randbytes(20).hex(), reason=rng.randbytes(100).hex())
    new.until_status(lambda status: "record_outgrows_member" in status["warning_codes"], "warning")
    agree([old, new])
    # Three exchanges later the logs are trimmed, so that a joining node needs a snapshot.
    pulls = new.read("status")["counters"]["pulls_answered"]
    new.until_status(lambda status: status["counters"]["pulls_answered"] >= pulls + 3, "exchanges")

    joiner = cluster.start("joe")
    joiner.wait_for("members=3", "synced")
    assert joiner.read("status")["counters"]["snapshots_joined"] == 1
    agree([old, new, joiner])
    assert joiner.plates() == ["A1"]
