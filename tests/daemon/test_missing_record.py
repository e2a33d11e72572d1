"""A node that does not find its record does not take that for its first start."""

import sys
from pathlib import Path

import pytest

from parkingd.system import mounts
from tests.support.harness import Cluster, Daemon, run_here
from tests.support.polling import until

pytestmark = pytest.mark.slow


def lose_database(cluster: Cluster, node: Daemon) -> None:
    node.stop()
    (cluster.data_dir(node.name) / "parkingd.db").unlink()


def is_incomplete(node: Daemon) -> bool:
    return "record_incomplete" in node.read("status")["warning_codes"]


def test_a_node_that_has_lost_its_database_warns_until_a_member_has_the_record(
    cluster: Cluster,
) -> None:
    gary, larry = cluster.start_all("gary", "larry")
    assert not is_incomplete(gary)
    gary.read("track", "KEPT1", 1)
    lose_database(cluster, gary)
    gary = cluster.start("gary")
    assert (gary.plates(), is_incomplete(gary)) == (["KEPT1"], False)

    larry.stop()
    lose_database(cluster, gary)
    gary = cluster.start("gary")
    assert is_incomplete(gary)
    cluster.start("larry")
    until(lambda: gary.plates() == ["KEPT1"] and not is_incomplete(gary), "the records merge")


def test_a_node_waits_for_the_disk_of_a_linked_database(cluster: Cluster) -> None:
    (gary := cluster.start("gary")).read("track", "KEPT1", 1)
    gary.stop()
    link = cluster.data_dir("gary") / "parkingd.db"
    disk, away = cluster.root / "disk", cluster.root / "away"
    away.mkdir()
    link.rename(away / link.name)
    link.symlink_to(disk / link.name)
    assert "is a link to" in cluster.run("--name", "gary", "--check-config").complaint
    gary = cluster.start("gary", answers=False)
    gary.wait_for_events("waiting", reason="is a link to")
    away.rename(disk)
    until(gary.is_ready, "the node starts")
    assert (gary.plates(), link.is_symlink()) == (["KEPT1"], True)


def test_no_data_directory_is_made_below_a_missing_mount(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in ("FSTAB", "MOUNTED"):
        monkeypatch.setattr(mounts, name, tmp_path / name)
    monkeypatch.setenv("HOME", str(tmp_path))
    entry = f"/dev/sdz1 {tmp_path}/my\\040card ext4 defaults 0 2\n"
    mounts.FSTAB.write_text(f"{entry}/dev/sdz2 none swap sw 0 0\n")
    data_dir = tmp_path / "my card/parkingd"
    check = ("--name", "gary", "--data-dir", data_dir, "--check-config")
    assert "my card, which is not mounted" in run_here(*check).complaint
    mounts.MOUNTED.write_text(entry)
    assert run_here(*check).status == 0

    # A record that is there was in use yesterday.
    mounts.MOUNTED.unlink()
    data_dir.mkdir(parents=True)
    (data_dir / "parkingd.db").touch()
    assert run_here(*check).status == 0


def start_on_host(cluster: Cluster, host: str, *flags: str | int) -> Daemon:
    """Start a node that has no --name, on a machine of this name."""
    script = (
        f"import socket, sys; socket.gethostname = lambda: {host!r};"
        "from parkingd.cli.parkingd import main; sys.exit(main(sys.argv[3:]))"
    )
    command = (sys.executable, "-c", script)
    return cluster.start(host, *flags, command=command, answers=False, apart=True)


def test_a_renamed_host_founds_no_second_car_park(cluster: Cluster) -> None:
    old = start_on_host(cluster, "old")
    until(old.is_ready, "the node starts")
    old.read("track", "KEPT1", 1)
    port = old.port
    old.stop()
    for flags in ((), ("--check-config",)):
        refused = start_on_host(cluster, "new", *flags)
        assert (refused.wait(), "give --name old" in refused.stderr()) == (2, True)
    assert not cluster.data_dir("new").exists()

    new = start_on_host(cluster, "new", "--peer", f"127.0.0.1:{port}")
    until(new.answers, "the node starts")
    assert new.ctl("enter", "EARLY1", 1, timeout_s=5).document["reason"] == "not_ready"
    assert new.events("lot_founded") == []
    old = cluster.start("old", "--port", port, apart=True)
    until(new.is_ready, "the node joins")
    for node in (old, new):
        node.stop()
    until((new := start_on_host(cluster, "new")).is_ready, "a node with a record starts")
    assert new.plates() == ["KEPT1"]
