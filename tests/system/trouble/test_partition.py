"""Two daemons are partitioned for a while, and converge afterwards."""

import time
from collections.abc import Iterator
from typing import Any

import pytest

from parkingd.carpark.readings.rereads import SIMULTANEOUS_MS
from tests.support.harness import Cluster, Daemon, agree
from tests.support.polling import until
from tests.system.trouble.cable import Cable


@pytest.fixture
def cable() -> Iterator[Cable]:
    with Cable() as cable:
        yield cable


def lot(daemon: Daemon) -> dict[str, Any]:
    shown = daemon.read("lot")
    return {key: shown[key] for key in ("inside", "conflicts", "conflict_plates")}


def test_both_sides_have_all_writes_after_a_partition_heals(cluster: Cluster, cable: Cable) -> None:
    """A car that entered on one side and left on the other is gone. A car that left and came back
    is inside. A car that entered on both sides is a conflict, but a request that was retried on the
    other side is not."""
    first = cluster.start("first", *cable.first, apart=True)
    second = cluster.start("second", *cable.second, apart=True)
    ends = (first, second)
    for daemon in ends:
        daemon.wait_for("members=2", "synced")
    first.read("track", "CAMEBACK1", 1)
    second.read("track", "LEFT1", 1)
    agree(ends)
    cable.cut()
    for daemon in ends:
        daemon.until_status(lambda status: status["members"]["alive"] == 1, "partition")

    first.read("track", "THROUGH1", 1)
    exit_ = second.read("exit", "THROUGH1", 2)
    assert (exit_["matched"], exit_["warnings"]) == ("none", ["unmatched"])
    first.read("exit", "LEFT1", 1)
    for daemon in ends:
        daemon.read("exit", "CAMEBACK1", 1)
    second.read("track", "CAMEBACK1", 2)
    for daemon in ends:
        daemon.read("track", "BOTH1", 1)
        repeated = daemon.read("track", "RETRIED1", 1, "--request-id", "ab" * 16)
        assert repeated["warnings"] == []

    time.sleep(2 * SIMULTANEOUS_MS / 1_000)  # Else the two entries of BOTH1 count as one reading.
    cable.heal()
    healed_s = time.monotonic()
    agree(ends)
    print(f"one checksum {time.monotonic() - healed_s:.2f} s after the partition healed")
    for daemon in ends:
        assert daemon.plates() == ["BOTH1", "BOTH1", "CAMEBACK1", "RETRIED1"]
        assert lot(daemon) == {"inside": 4, "conflicts": 1, "conflict_plates": ["BOTH1"]}
        assert daemon.read("where", "CAMEBACK1")["items"][0]["gate"] == 2
        items = daemon.read("where", "BOTH1")["items"]
        assert sorted(item["entered_at_node"] for item in items) == ["first", "second"]
        assert all(item["conflict"] for item in items)

    assert first.read("exit", "BOTH1", 1)["matched"] == "conflict"
    assert second.read("exit", "RETRIED1", 1)["matched"] == "exact"
    agree(ends)
    for daemon in ends:
        assert daemon.plates() == ["CAMEBACK1"]
        assert lot(daemon) == {"inside": 1, "conflicts": 0, "conflict_plates": []}


def test_writes_made_alone_survive_a_stop_of_both_nodes_and_then_merge(cluster: Cluster) -> None:
    """The nodes do not run together after the entry, so the exit is recorded without it."""
    first, second = cluster.start_all("first", "second")
    first.read("track", "WARM1", 1)
    second.read("track", "WARM2", 1)
    agree([first, second])
    second.end()
    first.read("track", "PASSING1", 1)
    first.end()
    second = cluster.start("second")
    assert second.read("exit", "PASSING1", 1)["matched"] == "none"
    second.end()
    first, second = cluster.start("first"), cluster.start("second")
    for daemon in (first, second):
        daemon.wait_for("members=2", "synced")
    agree([first, second])
    assert first.plates() == second.plates() == ["WARM1", "WARM2"]


def test_when_two_lots_merge_the_older_survives_with_every_car_of_both_once(
    cluster: Cluster,
) -> None:
    started = [cluster.start(name, apart=True, lot=False) for name in ("north", "south")]
    for daemon in started:
        until(daemon.is_ready, "it has founded a lot")
    older, younger = sorted(started, key=lambda daemon: str(daemon.read("lot")["lot"]))
    for plate in ("OLD1", "OLD2", "BOTH1"):
        older.read("track", plate, 1)
    for plate in ("YOUNG1", "YOUNG2", "GONE1"):
        younger.read("track", plate, 2)
    younger.read("exit", "GONE1", 2)
    kept = older.read("lot")["lot"]
    assert kept < younger.read("lot")["lot"]
    younger.end()
    younger = cluster.start(younger.name, "--peer", f"127.0.0.1:{older.port}", apart=True)
    for daemon in (older, younger):
        daemon.wait_for("members=2", "synced", "inside=5")
    agree([older, younger])
    for daemon in (older, younger):
        assert daemon.read("lot")["lot"] == kept
        assert daemon.plates() == ["BOTH1", "OLD1", "OLD2", "YOUNG1", "YOUNG2"]
        assert lot(daemon)["conflicts"] == 0
    until(lambda: "lots_merged" in younger.ctl("log", "--type", "notice").out, "a notice")
    assert not list(cluster.data_dir(younger.name).glob("parkingd.db.set-aside-*"))


def test_a_member_is_forgotten_only_when_it_is_dead(cluster: Cluster) -> None:
    gary, diane, joe = cluster.start_all("gary", "diane", "joe")
    joe.read("track", "BYJOE1", 1)
    agree([gary, diane, joe])
    refused = gary.ctl("members", "forget", "joe")
    assert (refused.status, refused.error["code"]) == (6, "member_alive")
    assert "leave" in refused.error["hint"]
    unknown = gary.ctl("members", "forget", "nobody")
    assert (unknown.status, unknown.error["code"]) == (5, "unknown_member")

    joe.end()
    gary.until_status(lambda status: status["members"]["dead"] == 1, "dead member")
    assert len(gary.read("members", "forget", "joe")["created"]) == 1
    agree([gary, diane])
    assert gary.plates() == ["BYJOE1"]

    again = gary.ctl("members", "forget", "joe")
    assert (again.status, again.error["code"]) == (5, "unknown_member")
    joe = cluster.start("joe")
    joe.wait_for("members=3", "synced", "inside=1")
    joe.read("exit", "BYJOE1", 1)
    agree([gary, diane, joe])
    assert gary.plates() == []


def test_the_events_of_a_forgotten_member_are_accepted_when_it_returns(cluster: Cluster) -> None:
    gary, joe = cluster.start_all("gary", "joe")
    joe.read("track", "SENT1", 1)
    agree([gary, joe])
    gary.end()
    joe.read("track", "UNSENT1", 1)
    joe.read("exit", "SENT1", 1)
    joe.end()
    gary = cluster.start("gary")
    gary.read("members", "forget", "joe")
    joe = cluster.start("joe")
    agree([gary, joe])
    until(lambda: gary.plates() == joe.plates() == ["UNSENT1"], "both have what joe recorded")
