"""Backups of released daemons, which can only write a file themselves."""

from __future__ import annotations

import os

import pytest

from parkingd.cli.install.restore import Restore
from parkingd.core.lot.metadata import founder_of
from parkingd.storage.state.stored_lot import stored_lot
from tests.support.harness import Cluster
from tests.system.upgrade.release import Release


def test_a_backup_of_a_release_can_be_restored(cluster: Cluster, release: Release) -> None:
    gary = cluster.start("gary", command=release.daemon)
    saved = gary.read("backup", str(file := cluster.root / "gary.db"))
    assert (saved["path"], saved["bytes"]) == (str(file), file.stat().st_size)
    restore = Restore(file, {})
    assert restore.flags == {"cluster": "default", "name": "gary"}
    # `refuse_other_car_park` compares the id of this lot.
    lot = stored_lot(restore.folder, cluster="default", name="gary")
    assert lot is not None
    assert founder_of(lot.lot) in lot.names
    assert not list(cluster.root.rglob("backup-*"))


@pytest.mark.skipif(os.geteuid() != 0, reason="a mount needs root")
def test_a_private_folder_gives_no_false_success(cluster: Cluster, release: Release) -> None:
    (folder := cluster.root / "private").mkdir()
    private = ("unshare", "-m", "sh", "-c", 'mount -t tmpfs tmpfs "$0" && exec "$@"', str(folder))
    gary = cluster.start("gary", command=(*private, *release.daemon))
    found = gary.ctl("backup", str(folder / "gary.db")).status, os.listdir(folder)
    cannot_check_the_path = release.version in ("0.1.0", "0.2.0")
    assert found == ((6, []) if cannot_check_the_path else (0, ["gary.db"]))
