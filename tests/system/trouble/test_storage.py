"""Disks that are full, and directories that were copied, damaged or restored."""

import os
import resource
import shutil
import signal
import sqlite3
import subprocess
from collections.abc import Callable, Iterator
from contextlib import closing, suppress
from pathlib import Path
from typing import Protocol

import pytest

from tests.support.harness import Answer, Cluster, Daemon, agree, plate_numbers
from tests.support.polling import until


class Disk(Protocol):
    """The location of a data directory, and a way to fill its disk."""

    path: Path

    def fill(self, daemon: Daemon) -> None: ...

    def free(self, daemon: Daemon) -> None: ...


class SmallDisk:
    """A small tmpfs."""

    def __init__(self, path: Path) -> None:
        path.mkdir()
        mount = ["mount", "-t", "tmpfs", "-o", "size=2m", "tmpfs", str(path)]
        if subprocess.run(mount, capture_output=True, check=False).returncode != 0:
            pytest.skip("mounting a file system is not permitted here")
        self.path = path / "data"
        self._ballast = path / "ballast"

    def fill(self, daemon: Daemon) -> None:
        with self._ballast.open("wb", buffering=0) as file, suppress(OSError):
            while file.write(bytes(4_096)):
                pass

    def free(self, daemon: Daemon) -> None:
        self._ballast.unlink()

    def close(self) -> None:
        subprocess.run(["umount", "-l", str(self.path.parent)], check=True)


class LimitedFiles:
    """A limit to the size of the daemon's files, set from outside while it runs."""

    def __init__(self, path: Path) -> None:
        if not hasattr(resource, "prlimit"):
            pytest.skip("the limits of another process cannot be changed here")
        self.path = path

    def fill(self, daemon: Daemon) -> None:
        size = max(file.stat().st_size for file in self.path.iterdir())
        self._limit(daemon, size)

    def free(self, daemon: Daemon) -> None:
        self._limit(daemon, resource.RLIM_INFINITY)

    def _limit(self, daemon: Daemon, size: int) -> None:
        limits = (size, resource.RLIM_INFINITY)
        resource.prlimit(daemon.process.pid, resource.RLIMIT_FSIZE, limits)

    def close(self) -> None: ...


@pytest.fixture(params=[SmallDisk, LimitedFiles])
def disk(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Disk]:
    disk = request.param(tmp_path / "disk")
    yield disk
    disk.close()


def test_a_full_disk_refuses_writes_serves_reads_and_recovers_automatically(
    disk: Disk, cluster: Cluster
) -> None:
    gary = cluster.start("gary", "--data-dir", disk.path)
    gary.read("track", "BEFORE1", 1)
    disk.fill(gary)
    acknowledged, plates = ["BEFORE1"], plate_numbers("F")
    request = ("--request-id", "0f" * 16)
    while True:
        plate = next(plates)
        answer = gary.ctl("track", plate, 1, *request)
        if answer.status:
            break
        acknowledged.append(plate)
        request = ("--request-id", f"{len(acknowledged):032x}")
    assert answer.status == 6
    assert answer.error["code"] == "storage_failed"
    assert request[1] in answer.error["hint"]

    second = gary.ctl("exit", "BEFORE1", 1)
    assert (second.status, second.error["code"]) == (6, "storage_failed")
    vehicles = gary.read("vehicles")
    assert set(acknowledged) <= {item["plate"] for item in vehicles["items"]}
    assert len(vehicles["warnings"]) == 1
    assert gary.read("where", "BEFORE1")["warnings"] == vehicles["warnings"]
    assert vehicles["warnings"][0] in gary.read("status")["warnings"]
    assert len(gary.wait_for_events("storage_failed")) == 1

    disk.free(gary)
    until(lambda: gary.ctl("track", plate, 1, *request).status == 0, "it recovers")
    assert gary.wait_for_events("storage_recovered")
    assert gary.plates() == sorted([*acknowledged, plate])
    assert vehicles["warnings"][0] not in gary.read("status")["warnings"]
    gary.end(signal.SIGKILL)
    again = cluster.start("gary", "--data-dir", disk.path)
    assert again.plates() == sorted([*acknowledged, plate])


def test_a_member_records_the_cars_of_a_node_whose_disk_is_full(
    disk: Disk, cluster: Cluster
) -> None:
    gary = cluster.start("gary", "--data-dir", disk.path)
    diane = cluster.start("diane")
    diane.wait_for("members=2", "synced")
    gate = until(lambda: next(iter(gary.read("status")["gates"]["owned"]), 0), "gary has a gate")
    gary.read("track", "BEFORE1", gate)
    disk.fill(gary)
    inside, plates = [], plate_numbers("F")
    while not gary.events("storage_failed"):
        inside.append(next(plates))
        assert gary.read("enter", inside[-1], gate)["decision"] == "admitted"
    assert gary.read("exit", "BEFORE1", gate)["matched"] == "exact"
    gary.read("track", "AFTER1", gate)
    assert "member_disk_failing" in diane.read("status")["warning_codes"]
    assert diane.plates() == sorted(["AFTER1", *inside])
    disk.free(gary)
    until(lambda: not diane.read("status")["warning_codes"], "the warning ends")
    agree([gary, diane])
    assert gary.plates() == sorted(["AFTER1", *inside])


@pytest.fixture
def frozen(tmp_path: Path) -> Iterator[Callable[[bool], None]]:
    """A file system at ``tmp_path / "disk"`` that can be frozen, so that writes hang."""
    image, path = tmp_path / "image", tmp_path / "disk"
    path.mkdir()
    with image.open("wb") as file:
        file.truncate(16 << 20)
    for command in (["mkfs.ext4", "-q", image], ["mount", "-o", "loop", image, path]):
        if subprocess.run(command, capture_output=True, check=False).returncode != 0:
            pytest.skip("making and mounting a file system is not permitted here")

    def freeze(hangs: bool) -> None:
        subprocess.run(["fsfreeze", "--freeze" if hangs else "--unfreeze", path], check=True)

    try:
        yield freeze
    finally:
        # Thaw first: a process that is blocked on a write cannot be killed.
        subprocess.run(["fsfreeze", "--unfreeze", path], capture_output=True, check=False)
        subprocess.run(["umount", "-l", path], check=True)


def test_a_hanging_disk_counts_as_failing_and_other_nodes_take_over_the_gates(
    frozen: Callable[[bool], None], cluster: Cluster
) -> None:
    gary = cluster.start("gary", "--data-dir", cluster.root / "disk/data")
    diane = cluster.start("diane")
    diane.wait_for("members=2", "synced")
    gate = until(lambda: next(iter(gary.read("status")["gates"]["owned"]), 0), "gary has a gate")
    frozen(True)
    try:
        assert gary.read("track", "WAITS1", gate)["plate"] == "WAITS1"
        until(lambda: "has not answered" in str(gary.read("status")["warnings"]), "gary warns")
        until(lambda: gate in diane.read("status")["gates"]["owned"], "diane serves the gate")
        assert diane.read("enter", "COMES1", gate)["decision"] == "admitted"
    finally:
        frozen(False)
    gary.wait_for_events("storage_recovered")
    agree([gary, diane])
    assert diane.plates() == ["COMES1", "WAITS1"]


def test_a_removed_data_directory_counts_as_a_failing_disk_and_is_named_in_the_warning(
    cluster: Cluster,
) -> None:
    gary = cluster.start("gary")
    gary.read("track", "KEPT1", 1)
    shutil.rmtree(cluster.data_dir("gary"))
    for verb in ("track", "enter", "exit"):
        answer = gary.ctl(verb, "LOST1", 1)
        assert (answer.status, answer.error["code"]) == (6, "storage_failed")
    assert gary.read("where", "KEPT1")["inside"]
    status = gary.read("status")
    line = status["warnings"][status["warning_codes"].index("storage_failed")]
    assert str(cluster.data_dir("gary")) in line
    (event,) = gary.wait_for_events("storage_failed")
    assert event["reason"] in line
    assert "KEPT1" in gary.ctl("export").out


def answered(answer: Answer) -> Answer | None:
    """None when no daemon was there."""
    return None if answer.status == 3 else answer


def test_a_start_on_a_full_disk_reports_it_and_waits_for_free_space(
    tmp_path: Path, cluster: Cluster
) -> None:
    disk = SmallDisk(tmp_path / "disk")
    try:
        gary = cluster.start("gary", "--data-dir", disk.path)
        gary.read("track", "KEPT1", 1)
        gary.end(signal.SIGKILL)
        disk.fill(gary)
        again = cluster.start("gary", "--data-dir", disk.path, answers=False)
        asked = until(lambda: answered(again.ctl("status")), "the control socket answers")
        assert asked.status == 6
        assert str(disk.path) in asked.error["reason"]
        assert "free some space" in asked.error["hint"]
        again.stop()
        again = cluster.start("gary", "--data-dir", disk.path, answers=False)
        until(lambda: answered(again.ctl("status")), "the control socket answers")
        disk.free(gary)
        until(again.is_ready, "it has started")
        assert again.plates() == ["KEPT1"]
        assert len(again.wait_for_events("waiting", reason=str(disk.path))) == 1
    finally:
        for daemon in cluster.daemons:
            daemon.end()
        disk.close()


def test_a_failing_disk_at_one_node_does_not_block_the_others(cluster: Cluster) -> None:
    gary, diane = cluster.start_all("gary", "diane")
    limited = LimitedFiles(cluster.data_dir("gary"))
    gary.read("track", "FIRST1", 1)
    limited.fill(gary)
    gary.read("track", "PASSED1", 1)
    until(lambda: "storage_failed" in gary.read("status")["warning_codes"], "gary's disk is full")
    diane.read("track", "SECOND1", 1)
    until(lambda: "SECOND1" in gary.plates(), "gary still hears diane")
    limited.free(gary)
    until(lambda: gary.ctl("track", "THIRD1", 1).status == 0, "gary's disk has room")
    agree([gary, diane])


def replica(daemon: Daemon) -> str:
    return str(daemon.read("status")["replica"])


def test_a_copied_data_directory_takes_a_new_replica_id_and_keeps_its_cars(
    cluster: Cluster,
) -> None:
    """Both run at the same time, as a machine and its clone do: no dot is used twice."""
    gary = cluster.start("gary")
    gary.read("track", "COPIED1", 1)
    before = replica(gary)
    gary.stop()
    copy = cluster.root / "copy"
    shutil.copytree(cluster.data_dir("gary"), copy)
    original = cluster.start("gary")
    clone = cluster.start("gary", "--data-dir", copy, apart=True)
    assert replica(original) == before
    assert replica(clone) != before
    clone.wait_for_events("storage", warning="copy")
    dots = [daemon.read("track", "NEXT1", 1)["dot"] for daemon in (original, clone)]
    assert [origin for origin, _ in dots] == [before, replica(clone)]
    assert original.plates() == clone.plates() == ["COPIED1", "NEXT1"]


def test_a_corrupt_database_is_set_aside_and_the_record_comes_back_from_the_others(
    cluster: Cluster,
) -> None:
    gary, diane = cluster.start_all("gary", "diane")
    gary.read("track", "BYGARY1", 1)
    diane.read("track", "BYDIANE1", 2)
    agree([gary, diane])
    before = replica(gary)
    gary.stop()
    database = cluster.data_dir("gary") / "parkingd.db"
    content = bytearray(database.read_bytes())
    content[:20_000] = os.urandom(20_000)
    database.write_bytes(content)
    gary = cluster.start("gary")
    gary.wait_for("members=2", "synced", "inside=2")
    assert replica(gary) != before
    agree([gary, diane])
    assert gary.read("track", "AFTER1", 1)["warnings"] == []
    until(lambda: "new_replica_id" in gary.ctl("log", "--type", "notice").out, "a notice")
    gary.wait_for_events("storage", warning="damaged")
    (aside,) = cluster.data_dir("gary").glob("parkingd.db.corrupt-*")
    assert aside.read_bytes() == content


def test_a_corrupt_database_of_the_only_node_is_set_aside_and_it_starts(cluster: Cluster) -> None:
    cluster.start("gary", lot=False).stop()
    (cluster.data_dir("gary") / "parkingd.db").write_bytes(b"not a database at all" * 500)
    gary = cluster.start("gary")
    assert gary.plates() == []
    gary.read("track", "NEW1", 1)
    assert "record_incomplete" in gary.read("status")["warning_codes"]


def test_a_value_that_cannot_be_decoded_is_damage(cluster: Cluster) -> None:
    """The file has no checksums, as if version 0.2.0 had written it."""
    gary = cluster.start("gary")
    for plate in ("LOST1", "KEPT1"):
        gary.read("track", plate, 1)
    gary.stop()
    with closing(sqlite3.connect(cluster.data_dir("gary") / "parkingd.db")) as old, old:
        old.execute("DELETE FROM store WHERE key = 'checksum'")
        old.execute("UPDATE record SET packed = x'c1' WHERE instr(packed, CAST('LOST1' AS BLOB))")
    gary = cluster.start("gary")
    assert "KEPT1" in gary.plates()
    assert "record_incomplete" in gary.read("status")["warning_codes"]


def test_a_missing_database_comes_back_from_the_others_under_a_new_replica_id(
    cluster: Cluster,
) -> None:
    gary, diane = cluster.start_all("gary", "diane")
    gary.read("track", "BYGARY1", 1)
    agree([gary, diane])
    before = replica(gary)
    gary.stop()
    shutil.rmtree(cluster.data_dir("gary"))
    gary = cluster.start("gary")
    gary.wait_for("members=2", "synced", "inside=1")
    assert replica(gary) != before
    agree([gary, diane])


def test_a_restored_old_database_takes_a_new_replica_id_and_nothing_is_lost(
    cluster: Cluster,
) -> None:
    """Otherwise its next event would reuse a dot that the other nodes already have."""
    gary, diane = cluster.start_all("gary", "diane")
    gary.read("track", "OLD1", 1)
    gary.stop()
    backup = cluster.root / "backup"
    shutil.copytree(cluster.data_dir("gary"), backup)
    gary = cluster.start("gary")
    gary.read("track", "NEW1", 1)
    before = replica(gary)
    agree([gary, diane])
    gary.stop()
    for file in backup.iterdir():  # Overwrite in place, so that the inodes stay the same.
        (cluster.data_dir("gary") / file.name).write_bytes(file.read_bytes())
    gary = cluster.start("gary")
    gary.wait_for("members=2", "synced")
    gary.read("track", "NEWER1", 1)
    assert replica(gary) != before
    agree([gary, diane])
    assert diane.plates() == ["NEW1", "NEWER1", "OLD1"]


def test_an_online_backup_restores_into_a_new_directory_with_a_new_replica_id(
    cluster: Cluster,
) -> None:
    gary = cluster.start("gary")
    gary.read("track", "SAVED1", 1)
    file = cluster.root / "gary.db"
    saved = gary.read("backup", str(file))
    assert (saved["path"], saved["bytes"]) == (str(file), file.stat().st_size)
    assert file.stat().st_mode & 0o777 == 0o600
    gary.read("track", "LATER1", 1)
    again = gary.ctl("backup", str(file))
    assert (again.status, again.error["code"]) == (6, "storage_failed")
    assert f"{file} exists" in again.error["reason"]
    before = replica(gary)
    gary.stop()

    restored = cluster.root / "restored"
    restored.mkdir()
    shutil.copy(file, restored / "parkingd.db")
    gary = cluster.start("gary", "--data-dir", restored)
    assert replica(gary) != before
    assert gary.plates() == ["SAVED1"]
    gary.read("exit", "SAVED1", 1)


@pytest.mark.parametrize("path", ["/nowhere/gary.db", "/proc/gary.db"])
def test_a_backup_that_cannot_be_written_is_refused(trio: tuple[Daemon, ...], path: str) -> None:
    answer = trio[0].ctl("backup", path)
    assert answer.status == 6
    assert answer.error["code"] == "storage_failed"
    assert path in answer.error["reason"]
