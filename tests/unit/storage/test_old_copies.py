"""The erasure of plates from the backups of every release, and the expiry of old copies."""

import gzip
import os
import shutil
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from parkingd.core.events.erased import erased_key, erasure_register
from parkingd.core.events.kinds import Event, Setting
from parkingd.core.lot.metadata import founder_of
from parkingd.core.time.hybrid import from_ms
from parkingd.core.time.ids import Now
from parkingd.protocol.replica.known_erasures import KnownErasures
from parkingd.protocol.replica.meta_rows import META_LOT
from parkingd.storage.backup import old_copies
from parkingd.storage.backup.old_copies import OldCopies, Retention
from parkingd.storage.backup.plate_erasure import erase_plates
from parkingd.storage.restore.checked_backup import check_backup
from tests.support.polling import until
from tests.support.samples import BACKUP_FILE, GOLDEN

DAY_S = 86_400
MARCH_S = 1_803_859_200
FAR = from_ms(4_000_000_000_000)


def sample(path: Path, version: str = "0.8.0") -> Path:
    path.write_bytes(gzip.decompress((GOLDEN / version / "backup" / BACKUP_FILE).read_bytes()))
    return path


def erasing(*plates: str, until_time: int = FAR) -> KnownErasures:
    bodies = (Setting(erasure_register(erased_key(it)), until_time, None) for it in plates)
    return KnownErasures(tuple(Event(7, n, until_time, it) for n, it in enumerate(bodies, 1)), FAR)


def query(path: Path, sql: str) -> list:
    with closing(sqlite3.connect(path)) as connection:
        return connection.execute(sql).fetchall()


@pytest.mark.parametrize("version", sorted(it.parent.name for it in GOLDEN.glob("*/backup")))
def test_a_backup_of_any_release_loses_its_plates_and_keeps_its_format(
    version: str, tmp_path: Path
) -> None:
    path = sample(tmp_path / "backup.db", version)
    forms = ("PRAGMA user_version", "SELECT name, sql FROM sqlite_master ORDER BY 1")
    format_, before = [query(path, it) for it in forms], check_backup(path, tmp_path)
    stored = {it for (it,) in query(path, "SELECT plate FROM journal WHERE length(plate) > 5")}
    kept, *plates = sorted(it for it in stored if it.isascii())
    erase_plates(path, erasing(*plates))
    content = path.read_bytes()
    assert [it for it in (kept, *plates) if it.encode() in content] == [kept]
    assert [query(path, it) for it in forms] == format_
    (tmp_path / "check").mkdir()
    after = check_backup(path, tmp_path / "check")
    assert (after.damage, after.cars) == (None, before.cars)


def test_what_was_recorded_after_the_erasure_stays(tmp_path: Path) -> None:
    path = sample(tmp_path / "backup.db")
    tables = [f"SELECT * FROM {it}" for it in ("record", "run", "request", "journal")]
    rows = [query(path, it) for it in tables]
    plates = [it for (it,) in query(path, "SELECT DISTINCT plate FROM journal WHERE plate > ''")]
    erase_plates(path, erasing(*plates, until_time=from_ms(1_000)))
    assert [query(path, it) for it in tables] == rows


def test_a_damaged_copy_is_left_as_it_is(tmp_path: Path) -> None:
    path = sample(tmp_path / "backup.db")
    with closing(sqlite3.connect(path)) as connection, connection:
        connection.execute("DELETE FROM record")
    content = path.read_bytes()
    with pytest.raises(sqlite3.DatabaseError):
        erase_plates(path, erasing("KA314"))
    assert (path.read_bytes(), list(tmp_path.iterdir())) == (content, [path])


class Scene:
    """Daily backups of 1 and 20 March, a foreign file, and the copies in the data directory."""

    def __init__(self, root: Path) -> None:
        self.root = root
        names = [f"c-n-202703{day}T000000Z.db" for day in ("01", "20")]
        (root / ".c-n.00.index").write_text("\n".join(names))
        others = ("c-n-20270302T000000Z.db", "before-upgrade.db", "parkingd.db.set-aside-1")
        for name in (*names, *others):
            os.utime(sample(root / name), (0, 0))
        ((lot,),) = query(root / names[0], f"SELECT value FROM meta WHERE key = '{META_LOT}'")
        self.founders = {founder_of(lot)}

    def look(self, day: int, verified_day: int = 20, known: KnownErasures | None = None) -> int:
        """Start a node on this day of March. Returns the number of copies that are left."""
        copies, now_s = OldCopies(self.root, self.root, "c-n"), MARCH_S + (day - 1) * DAY_S
        copies.on_erasure(Now(0, 0), known or KnownErasures())
        retention = Retention(now_s, MARCH_S + (verified_day - 1) * DAY_S, self.founders)
        copies.poll(Now(old_copies.DELAY_MS, now_s * 1_000), retention)
        until(lambda: not copies.is_busy)
        return len(list(self.root.glob("*.db*")))


def test_a_copy_expires_by_its_age_once_a_newer_backup_exists(tmp_path: Path) -> None:
    scene = Scene(tmp_path)
    assert (scene.look(9), scene.look(30, verified_day=1)) == (5, 5)
    assert (scene.look(10), scene.look(17)) == (4, 4), "the other copies were first seen on the 9th"
    assert (scene.look(18), scene.look(99)) == (2, 2)
    assert sorted(it.name[10:12] for it in tmp_path.glob("*.db")) == ["02", "20"]


def test_the_backups_of_another_car_park_do_not_expire(tmp_path: Path) -> None:
    scene = Scene(tmp_path)
    scene.founders = {1}  # As after a lost record.
    assert (scene.look(1), scene.look(99)) == (5, 5)


def test_a_copy_is_changed_once_for_each_erasure(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    scene, changed = Scene(tmp_path), []
    monkeypatch.setattr(old_copies, "erase_plates", lambda path, _: changed.append(path.name))
    for known, count in ((None, 0), (erasing("A1"), 4), (erasing("A1"), 0), (erasing("B2"), 4)):
        changed.clear()
        scene.look(1, known=known)
        assert len(changed) == count
    changed.clear()
    new = ["c-n-20270301T001000Z.db", "c-n-20270302T000000Z.db"]
    shutil.copy(tmp_path / new[1], tmp_path / new[0])
    (tmp_path / ".c-n.01.index").write_text("\n".join(new))
    scene.look(2, known=erasing("B2"))
    assert changed == new[:1], "only a backup from just after the erasure may have a trace"
