"""`--backup-dir` on a real daemon."""

import contextlib
import os
import shutil

from tests.support.harness import Cluster, with_clock_ahead
from tests.support.polling import until


def test_the_backup_of_the_next_day_restores_the_cars(cluster: Cluster) -> None:
    folder = cluster.root / "backups"
    gary = cluster.start("gary", environment={"PARKINGD_BACKUP_DIR": str(folder)})
    gary.wait_for_events("backup_made")
    gary.read("track", "KA1", 1)
    gary.stop()
    gary = cluster.start("gary", "--backup-dir", folder, command=with_clock_ahead(86_400))
    (made,) = gary.wait_for_events("backup_made")
    assert len(list(folder.glob("*.db"))) == 2
    gary.stop()
    folder.rename(cluster.root / "moved")
    folder.write_text("not a folder")
    shutil.rmtree(data := cluster.data_dir("gary"))
    data.mkdir(0o700)
    shutil.copy(made["file"].replace("/backups/", "/moved/"), data / "parkingd.db")
    flags = ("--backup-dir", folder)
    assert (
        "cannot write backups" in cluster.fail_to_start("gary", *flags, "--check-config").complaint
    )
    gary = cluster.start("gary", *flags)
    assert gary.plates() == ["KA1"]
    until(lambda: "backup_failed" in gary.read("status")["warning_codes"])


def test_an_ephemeral_node_refuses_a_backup_folder(cluster: Cluster) -> None:
    ended = cluster.fail_to_start("gary", "--ephemeral", "--backup-dir", cluster.root)
    assert "cannot be used with --ephemeral" in ended.complaint


def test_a_folder_that_hangs_delays_neither_a_car_nor_a_stop(cluster: Cluster) -> None:
    gary = cluster.start("gary")
    index = cluster.root / f".default-gary.{gary.read('lot')['lot']}.index"
    gary.stop()
    os.mkfifo(index)
    gary = cluster.start("gary", "--backup-dir", cluster.root)

    def opened_by_the_daemon() -> int | None:
        with contextlib.suppress(OSError):
            return os.open(index, os.O_WRONLY | os.O_NONBLOCK)
        return None

    writer = until(opened_by_the_daemon)
    assert gary.read("enter", "KA1", 1)["decision"] == "admitted"
    gary.stop()
    os.close(writer)
