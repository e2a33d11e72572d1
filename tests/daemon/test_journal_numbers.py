"""A journal uses no number twice, and keeps its retention, across restores and new disks."""

import json
import shutil
from itertools import islice
from pathlib import Path

import pytest

import parkingd
from parkingd.storage.damage.rebuild import rebuild_at_start
from tests.support.harness import Cluster, Daemon
from tests.support.polling import until

pytestmark = pytest.mark.slow


def restored(cluster: Cluster, node: Daemon, backup: Path) -> Daemon:
    node.stop()
    for file in cluster.data_dir(node.name).glob("parkingd.db*"):
        file.unlink()
    shutil.copy(backup, cluster.data_dir(node.name) / "parkingd.db")
    return cluster.start(node.name)


def watched(node: Daemon, after: int, count: int) -> list[str]:
    """The plates of the next entries, and the reasons of the events `missed` among them."""
    answer = node.ctl("watch", "--from", after + 1, "--type", "entered", "--count", count)
    return [it.get("plate") or it["reason"] for it in map(json.loads, answer.out.splitlines())]


def track(node: Daemon, *plates: str) -> int:
    for plate in plates:
        node.read("track", plate, 1)
    return int(node.read("status")["journal"]["last"])


def test_an_old_cursor_neither_replays_nor_skips_after_a_restore(cluster: Cluster) -> None:
    gary, backup = cluster.start("gary"), cluster.root / "night.db"
    track(gary, "OLD111", "OLD222")
    gary.read("backup", str(backup))
    for day in "AB":  # The same backup is restored twice.
        cursor = track(gary, f"LOST{day}1", f"LOST{day}2")
        gary = restored(cluster, gary, backup)
        new = [f"{day}{number}" * 3 for number in range(6)]
        assert cursor < track(gary, *new) < 2**53
        assert watched(gary, cursor, 6) == ["new_database", *new]
        with parkingd.connect(control=f"ipc://{gary.control}") as park:
            events = park.watch(after=cursor, types=["entered"])
            assert [it.plate for it in islice(events, 7)] == [None, *new]
            newest = park.log(types=["entered"], limit=7)
            assert [it.plate for it in newest] == ["OLD222", *new]
    assert {it["plate"] for it in gary.read("search", "OLD")["items"]} == {"OLD111", "OLD222"}
    gary.read("exit", "OLD111", 1)
    gary.read("forget", "OLD111")
    assert "OLD111" not in gary.ctl("log").out


@pytest.mark.parametrize("flags", [(), ("--ephemeral",)])
def test_an_old_cursor_goes_on_with_a_new_disk_and_learns_of_the_snapshot(
    cluster: Cluster, flags: tuple[str, ...]
) -> None:
    gary = cluster.start("gary")
    larry = cluster.start("larry", *flags)
    larry.wait_for("members=2", "synced")
    cursor = track(larry, "OLD111")
    larry.stop()
    shutil.rmtree(cluster.data_dir("larry"), ignore_errors=True)
    track(gary, "AWAY22")
    larry = cluster.start("larry", *flags)
    until(lambda: "AWAY22" in larry.plates(), "larry has caught up")
    track(larry, "NEW333")
    assert watched(larry, cursor, 1) == ["new_database", "snapshot", "NEW333"]


def test_a_restored_member_replays_no_car_that_its_members_still_log(cluster: Cluster) -> None:
    gary, larry, harry = cluster.start_all("gary", "larry", "harry")
    harry.stop()  # The others keep their events for it.
    larry.read("backup", str(backup := cluster.root / "night.db"))
    track(gary, "SEEN11")
    until(lambda: "SEEN11" in larry.plates(), "larry has the car")
    cursor = track(larry, "SEEN22")
    larry = restored(cluster, larry, backup)
    until(lambda: {"SEEN11", "SEEN22"} <= set(larry.plates()), "larry has caught up")
    track(larry, "NEW333")
    assert watched(larry, cursor, 1) == ["new_database", "snapshot", "NEW333"]
    until(lambda: "SEEN11" in larry.ctl("log", "--shared").out, "larry has copied the line")


def test_only_a_given_value_changes_the_retention(cluster: Cluster) -> None:
    def days(node: Daemon) -> int:
        return int(node.read("status")["journal"]["days"])

    gary = cluster.start("gary", "--journal-days", 400)
    gary.read("backup", str(backup := cluster.root / "night.db"))
    for flags, kept in (((), 400), (("--journal-days", 30), 30), ((), 30)):
        gary.stop()
        gary = cluster.start("gary", *flags)
        assert days(gary) == kept
    gary = restored(cluster, gary, backup)
    assert days(gary) == 400
    gary.stop()
    rebuild_at_start(cluster.data_dir("gary") / "parkingd.db", "a test")
    assert days(cluster.start("gary")) == 400
