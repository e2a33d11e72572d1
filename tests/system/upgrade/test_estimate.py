"""The estimate learns from what version 0.4.0 has stored, and runs beside the previous release."""

import pytest

from tests.support.counted_lot import unlike_plates
from tests.support.polling import until


@pytest.mark.parametrize("release", ["0.4.0"], indirect=True)
def test_an_upgraded_hotel_counts_its_guests_without_any_setting(cluster, release, previous):
    ann, bob = (cluster.start(name, command=release.daemon) for name in ("ann", "bob"))
    bob.wait_for("members=2", "synced")
    ann.read("set", "count", "likely")
    for plate in unlike_plates(7):
        ann.read("track", plate, 1, "--time", "14d")
        ann.read("exit", plate, 2, "--time", "11d")
    ann.read("track", "MISSED1", 1, "--time", "20d")
    ann.read("track", "GUEST22", 1, "--time", "4d")
    assert ann.read("lot")["inside"] == 0
    bob.wait_for("synced")

    ann.stop()
    bob.stop()
    bob, ann = cluster.start("bob"), cluster.start("ann", command=previous.daemon)
    bob.wait_for("members=2", "synced", "inside=1")
    gone = [it["plate"] for it in bob.read("vehicles")["items"] if it.get("probably_gone")]
    assert gone == ["MISSED1"]

    ann.read("set", "inside", 3)
    bob.wait_for("inside=3")
    bob.read("remove", "GUEST22")
    until(lambda: ann.read("status")["root"] == bob.read("status")["root"], "equal records")
    ann.stop()
    for daemon in (cluster.start("ann"), bob):
        daemon.wait_for("members=2", "synced", "inside=2")
