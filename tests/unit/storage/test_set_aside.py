"""An erasure deletes the files that were set aside, unless one may be the only copy of a car."""

import shutil
from pathlib import Path

import pytest

from parkingd.core.events.erased import erased_key
from parkingd.protocol.api.effects import Persist
from parkingd.protocol.api.facts import MachineWarnings
from parkingd.protocol.values.lines import ErasedLines
from parkingd.storage import maintenance
from tests.support.polling import TIMEOUT_S
from tests.unit.storage.damage_scene import Disk, pair, save

UNTIL_MS = ((erased_key("KA314"), 9),)
ERASURE = Persist(journal_erased=(ErasedLines(2, UNTIL_MS, UNTIL_MS),), token=1)
ASIDE = "parkingd.db.corrupt-1"


@pytest.fixture(autouse=True)
def no_delays(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(maintenance, "SCRUB_DELAY_S", 0.0)
    monkeypatch.setattr(maintenance, "FILES_POLL_S", 0.01)


@pytest.fixture(scope="module")
def saved(tmp_path_factory: pytest.TempPathFactory) -> dict[str, Path]:
    """Two data directories. Only ``a`` has the latest cars."""
    return {box.name: save(box, tmp_path_factory.mktemp(box.name)) for box in pair()}


def beside(own: Path, other: Path, path: Path) -> Disk:
    shutil.copytree(own, path, dirs_exist_ok=True)
    shutil.copy(other / "parkingd.db", path / ASIDE)
    return Disk(path)


def next_codes(disk: Disk) -> list[str]:
    while not isinstance(fact := disk.facts.get(timeout=TIMEOUT_S), MachineWarnings):
        pass
    return [warning.kind.code for warning in fact.warnings]


def test_a_file_with_cars_that_the_node_lacks_is_kept_with_a_warning_until_it_is_deleted(
    saved: dict[str, Path], tmp_path: Path
) -> None:
    disk = beside(saved["b"], saved["a"], tmp_path)
    disk.store.submit(ERASURE)
    assert next_codes(disk) == ["file_not_erased"]
    disk.close()
    disk = Disk(tmp_path)
    disk.store.submit(Persist(token=1))
    assert next_codes(disk) == ["file_not_erased"]
    (tmp_path / ASIDE).unlink()
    assert next_codes(disk) == []
    disk.close()
    assert not list(tmp_path.glob("*corrupt*"))


def test_a_damaged_file_is_kept_until_the_record_is_repaired(
    saved: dict[str, Path], tmp_path: Path
) -> None:
    disk = beside(saved["a"], saved["a"], tmp_path)
    disk.store.submit(ERASURE._replace(may_lack_cars=True))
    assert next_codes(disk) == ["file_not_erased"]
    assert (tmp_path / ASIDE).exists()
    disk.store.submit(Persist(token=2))
    assert (next_codes(disk), next_codes(disk)) == (["file_erased"], [])
    disk.close()
    assert not list(tmp_path.glob("*corrupt*"))


def test_a_damaged_file_that_was_never_repaired_outlives_a_restart_and_an_erasure(
    saved: dict[str, Path], tmp_path: Path
) -> None:
    disk = beside(saved["a"], saved["a"], tmp_path)
    disk.store.submit(Persist(may_lack_cars=True, token=1))
    disk.close()
    disk = Disk(tmp_path)
    disk.store.submit(ERASURE)
    assert next_codes(disk) == ["file_not_erased"]
    (tmp_path / ASIDE).unlink()
    assert next_codes(disk) == []
    disk.close()
    assert not list(tmp_path.glob("*corrupt*"))


def test_a_review_file_is_kept_with_a_warning(tmp_path: Path) -> None:
    (tmp_path / "review-17.csv").write_text("plate,gate\nKA314,1\n")
    disk = Disk(tmp_path)
    disk.store.submit(ERASURE)
    assert next_codes(disk) == ["file_not_erased"]
    disk.close()
    assert (tmp_path / "review-17.csv").exists()


@pytest.mark.slow
def test_a_second_damage_is_a_warning_until_the_files_are_deleted(tmp_path: Path) -> None:
    (tmp_path / ASIDE).write_bytes(b"no database")
    (tmp_path / "parkingd.db").write_bytes(b"no database" * 1_000)
    disk = Disk(tmp_path)
    disk.store.submit(Persist(token=1))
    assert next_codes(disk) == ["damage_repeated"]
    (tmp_path / ASIDE).unlink()
    assert next_codes(disk) == []
    disk.close()
