"""`parkingd-ctl backup` against a real daemon, and the check before a restore."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from parkingd.cli.install.restore import Restore
from parkingd.errors import ConfigError
from tests.support.harness import CTL_COMMAND, Cluster, Daemon
from tests.support.outcomes import outcome
from tests.support.polling import until


def start(cluster: Cluster, change: str = "pass") -> Daemon:
    script = (
        "from parkingd.control import backup_parts; from parkingd.storage import current_store;"
        f"backup_parts.PART_BYTES = 5000; {change}; from parkingd.cli.parkingd import main; main()"
    )
    gary = cluster.start("gary", command=(sys.executable, "-c", script))
    gary.read("track", "SAVED1", 1)
    return gary


def test_standard_output_gets_a_whole_backup_or_the_command_fails(cluster: Cluster) -> None:
    words = [*CTL_COMMAND, "--control", f"ipc://{start(cluster).control}", "backup", "-"]
    (file := cluster.root / "gary.db").write_bytes(subprocess.check_output(words))
    assert Restore(file, {}).flags["name"] == "gary"
    (reader, pipe), (master, terminal) = os.pipe(), os.openpty()
    os.close(reader)
    for out, status in ((pipe, 6), (os.open("/dev/full", os.O_WRONLY), 6), (terminal, 2)):
        assert subprocess.call(words, stdout=out) == status
        os.close(out)
    os.close(master)


def test_a_client_that_dies_leaves_no_copy(cluster: Cluster) -> None:
    gary = start(cluster, "backup_parts.IDLE_S = 0.2")
    client = gary.client()
    part = client.call("backup", {})
    assert isinstance(part, dict)
    assert len(part["data"]) < part["bytes"]
    client.close()
    assert not list(cluster.data_dir("gary").glob("*outgoing*"))
    until(lambda: "outgoing" not in subprocess.getoutput(f"ls -l /proc/{gary.process.pid}/fd"))
    gary.end()
    (left := cluster.data_dir("gary") / "parkingd.db.outgoing.partial").touch()
    client = cluster.start("gary").client()
    assert not left.exists()
    assert "expired" in str(outcome(client.call, "backup", {"copy": part["copy"], "offset": 5000}))
    client.close()


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGHUP])
def test_a_signal_leaves_no_unfinished_file(cluster: Cluster, number: int) -> None:
    gary = start(cluster, "import time; current_store.require_space = lambda *_: time.sleep(60)")
    (folder := cluster.root / "backups").mkdir()
    words = [*CTL_COMMAND, "--control", f"ipc://{gary.control}", "backup", folder / "gary.db"]
    with subprocess.Popen(words, preexec_fn=lambda: signal.signal(number, signal.SIG_DFL)) as ctl:
        until(lambda: any(folder.iterdir()), "the backup has begun")
        ctl.send_signal(number)
    assert (ctl.returncode, list(folder.iterdir())) == (128 + number, [])


def test_a_node_without_room_still_backs_up_to_another_folder(cluster: Cluster) -> None:
    gary = start(cluster, "current_store.CHECKPOINT_BYTES = 1 << 60")
    (folder := cluster.root / "other").mkdir()
    gary.read("backup", str(file := folder / "gary.db"))
    assert list(folder.iterdir()) == [file]
    assert b"SAVED1" in file.read_bytes()


def test_only_an_intact_backup_is_restored(cluster: Cluster) -> None:
    start(cluster).read("backup", str(file := cluster.root / "gary.db"))
    good = file.read_bytes()
    newer, changed = good[:63] + b"\x7f" + good[64:], good.replace(b"SAVED1", b"SAVED2")
    for bad in (b"", b"plate,gate\n", good[: len(good) // 2], changed, newer):
        file.write_bytes(bad)
        with pytest.raises(ConfigError, match="cannot restore"):
            Restore(file, {})
        assert file.read_bytes() == bad
    for path in (cluster.root, cluster.root / "missing", Path(os.devnull)):
        with pytest.raises(ConfigError, match="cannot restore"):
            Restore(path, {})


def test_an_error_about_the_file_names_the_node_unless_none_runs(cluster: Cluster) -> None:
    gary = cluster.start("gary")
    for path in (cluster.root, cluster.root / "missing/copy.db"):
        assert '"node": "gary"' in gary.ctl("backup", str(path)).err
    gary.end()
    assert gary.ctl("backup", str(cluster.root)).status == gary.ctl("status").status
