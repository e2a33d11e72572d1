"""The features for drivers work beside the previous release, and leave the way back open."""

from __future__ import annotations

from tests.support.inbox import inbox, received
from tests.support.polling import until

RELAY = """[gates.2]
direction = "out"
barrier = { kind = "shelly", host = "127.0.0.1:9", input = "open-only" }
"""


def test_a_driver_whom_the_previous_release_denies_causes_a_message(cluster, previous, tmp_path):
    old = cluster.start("gary", command=previous.daemon)
    new = cluster.start("larry")
    for node in (old, new):
        node.wait_for("members=2", "synced", "gates=4")
    gate = next(it["gate"] for it in new.read("gates")["items"] if it["owner"] == "gary")
    with inbox(file := tmp_path / "inbox") as (_, web):
        new.read("set", "admit", "known")
        new.read("notify", "add", "phone", f"json://{web}/", "--waiting", "--only-plates")
        for key in ("MXY987", "RFID2222"):
            new.read("list", "add", key, "--holder", "Flat 2")
        until(lambda: new.ctl("digest").status == 0, "both nodes have the settings")
        assert old.ctl("enter", "MXY985", gate).status != 0
        (message,) = until(lambda: received(file, "POST"))
    assert f"A driver waits at gate {gate}: the plate is not on the list" in message["title"]

    old.read("enter", "RFID2222", gate)
    until(lambda: new.read("lot")["inside"] == 1)
    assert new.read("exit", "MXY987", 2)["plate"] == "RFID2222"
    (tmp_path / "devices.toml").write_text(RELAY)
    new.read("devices", "apply", str(tmp_path / "devices.toml"))
    assert new.read("exit", "LATE123", 2, "--time", "1m")["barrier"] == "skipped"
    until(lambda: "barrier_skipped" in new.ctl("log").out)

    new.stop()
    back = cluster.start("larry", command=previous.daemon)
    back.wait_for("members=2", "synced")
    until(lambda: back.ctl("digest").status == 0, "the replicas are equal")
    assert "barrier_skipped" in back.ctl("log").out
    assert (back.read("office")["lot"]["inside"], len(back.read("notify")["items"])) == (0, 1)
