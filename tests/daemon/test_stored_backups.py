"""This version restores a backup of every release. `make_samples` has kept their files."""

import gzip
import json

import pytest

from parkingd.cli.install.restore import Restore
from parkingd.core.lot.metadata import founder_of
from parkingd.storage.state.stored_lot import stored_lot
from tests.support.samples import BACKUP_FILE, Sample, assert_has_the_record, is_in
from tests.system.upgrade.release import COMMITS

pytestmark = [pytest.mark.slow, pytest.mark.parametrize("version", COMMITS)]


def unpacked(sample, folder):
    folder.mkdir(mode=0o700)
    file = folder / "parkingd.db"
    file.write_bytes(gzip.decompress((sample.folder / BACKUP_FILE).read_bytes()))
    return file


def test_a_node_that_starts_on_the_backup_has_its_record_and_journal(cluster, version):
    sample = Sample(f"{version}/backup")
    file = unpacked(sample, cluster.root / "restored")
    gary = sample.start(cluster, "gary", "--data-dir", file.parent)
    assert_has_the_record(gary, sample)
    lines = [json.loads(line) for line in gary.ctl("log", "-o", "jsonl").out.splitlines()]
    assert is_in(sample.answers["log"], lines[: len(sample.answers["log"])])


def test_the_installer_finds_the_node_and_its_car_park_in_the_backup(tmp_path, version):
    restore = Restore(unpacked(Sample(f"{version}/backup"), tmp_path / "saved"), {})
    assert restore.flags == {"cluster": "default", "name": "gary"}
    lot = stored_lot(restore.folder, cluster="default", name="gary")
    assert founder_of(lot.lot) in lot.names  # `check_car_park` compares the id of the lot.
