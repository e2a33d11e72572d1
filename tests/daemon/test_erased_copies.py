"""`forget` erases the plate in the copies that the node has made, which stay usable."""

import shutil
from pathlib import Path

import pytest

from tests.support.harness import Cluster
from tests.support.polling import until

pytestmark = pytest.mark.slow
TRACES = (b"ERASE4711", b"Erika Muster", b"Erase-4711")


def has_trace(path: Path) -> bool:
    return any(it in path.read_bytes() for it in TRACES)


def test_every_copy_loses_the_plate_and_keeps_the_other_cars(cluster: Cluster) -> None:
    data, folders = cluster.data_dir("gary"), [cluster.root / "old", cluster.root / "new"]
    gary = cluster.start("gary")
    cluster.start("larry").stop()  # So gary keeps its log.
    gary.read("list", "add", "ERASE4711", "--holder", "Erika Muster")
    gary.read("list", "add", "OTHER815", "--holder", "Otto")
    for command in ("track", "exit", "track"):
        gary.read(command, "Erase-4711", 1)
    gary.read("track", "OTHER815", 1)
    gary.read("backup", str(data / "before-upgrade.db"))
    gary.end()
    for suffix in ("", "-wal"):
        shutil.copy(data / f"parkingd.db{suffix}", data / f"parkingd.db.set-aside-1{suffix}")
    (damaged := data / "parkingd.db.set-aside-2").write_bytes(b"no database" * 1_000)
    for folder in folders:
        gary = cluster.start("gary", "--backup-dir", folder)
        until(lambda it=folder: list(it.glob("*.db")), "the daily backup is made")
        until(lambda it=folder: str(it) in "".join(f.read_text() for f in data.glob("*.json")))
        gary.stop()
    copies = [data / "before-upgrade.db", *cluster.root.glob("[on][le][dw]/*.db")]
    assert list(map(has_trace, copies)) == [True] * 3
    gary = cluster.start("gary", "--backup-dir", folders[1])
    gary.read("exit", "ERASE4711", 1)
    gary.read("forget", "ERASE4711")
    copies.append(data / "parkingd.db.set-aside-1")
    until(lambda: not list(data.glob("*aside-1-wal")) and not any(map(has_trace, copies)))
    code = "backup_not_erased"
    warnings = gary.until_status(lambda it: code in it["warning_codes"], code)["warnings"]
    assert str(damaged) in str(warnings)
    damaged.unlink()
    gary.until_status(lambda it: code not in it["warning_codes"], "no warning")
    gary.stop()
    for copy in [shutil.copy(it, cluster.root) for it in (copies[0], copies[-1])]:
        shutil.rmtree(data)
        data.mkdir(0o700)
        shutil.copy(copy, data / "parkingd.db")
        gary = cluster.start("gary")
        assert "database_damaged" not in gary.read("status")["warning_codes"]
        assert [it["holder"] for it in gary.read("list")["items"]] == ["Otto"]
        assert gary.read("exit", "ERASE4711", 1)["matched"] == "exact"
        assert gary.plates() == ["OTHER815"]
        gary.stop()
