"""The schedule and the retention of daily backups, with a given clock and a stand-in store."""

import shutil
import tempfile
import threading
from itertools import groupby
from pathlib import Path
from types import SimpleNamespace

import pytest

from parkingd.core.time.ids import Now
from parkingd.errors import StorageError
from parkingd.storage.backup import daily_backups
from parkingd.storage.backup.daily_backups import KEPT, ROUND_MS, DailyBackups, Turn
from parkingd.storage.disk.files import SPARE_BYTES
from tests.support.polling import until

HOUR_MS = 3_600_000
START_MS = 1_803_902_400_000
ALONE = Turn(0, 1, 0)
FIRST = "default-gary-20270301T120000Z.db"


class Scene:
    def __init__(self, root: Path) -> None:
        self.folder, self.data = root / "backups", root / "data"
        self.data.mkdir()
        self.database = self.data / "parkingd.db"
        self.database.write_text("first")
        self.mono_ms = 0
        self.copies = 0
        self.restart()

    def restart(self, node: str = "default-gary") -> None:
        self.backups = DailyBackups(self.folder, self.data, node, lambda path: self.copy(path))

    def copy(self, path: Path) -> None:
        self.copies += 1
        self.last_copy = path
        shutil.copy(self.database, path)
        path.chmod(0o600)

    def at(
        self, hours: float, lot: str = "a", is_whole: bool = True, turn: Turn = ALONE
    ) -> list[str]:
        """Let one attempt end at this wall time, and return the codes of the warnings."""
        self.mono_ms += HOUR_MS // 2
        now = Now(self.mono_ms, START_MS + int(hours * HOUR_MS))
        self.backups.poll(now, lot, turn, is_whole=is_whole)
        until(lambda: not self.backups.is_busy)
        return [it.kind.code for it in self.backups.poll(now, lot, turn, is_whole=is_whole)]

    def files(self) -> list[str]:
        return sorted(it.name for it in self.folder.iterdir() if it.suffix != ".index")


@pytest.fixture
def scene(tmp_path: Path) -> Scene:
    return Scene(tmp_path)


def test_there_is_one_private_backup_a_day_whatever_the_restarts(scene: Scene) -> None:
    for hours in range(0, 49, 6):
        scene.restart()
        assert scene.at(hours) == []
    assert scene.files() == [FIRST.replace("0301", f"030{day}") for day in (1, 2, 3)]
    assert (scene.folder / FIRST).stat().st_mode & 0o777 == 0o600
    assert list(scene.data.iterdir()) == [scene.database]


def test_a_backup_on_the_disk_of_the_database_is_written_once(scene: Scene) -> None:
    scene.at(0)
    assert (scene.copies, scene.last_copy) == (1, scene.folder / FIRST)


def test_a_backup_for_another_disk_is_private_and_leaves_no_staged_copy(
    scene: Scene, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(daily_backups, "_is_same_disk", lambda *_: False)
    assert scene.at(0) == []
    assert scene.last_copy.parent == scene.data
    assert (scene.folder / FIRST).read_text() == "first"
    assert (scene.folder / FIRST).stat().st_mode & 0o777 == 0o600
    assert list(scene.data.iterdir()) == [scene.database]


@pytest.mark.parametrize("members", [2, 3, 7])
def test_members_have_turns_with_a_pause_between_them(members: int) -> None:
    owners = [
        tuple(place for place in range(members) if Turn(place, members, at_ms).is_now)
        for at_ms in range(START_MS, START_MS + ROUND_MS, 10_000)
    ]
    expected = [turn for place in range(members) for turn in ((place,), ())]
    assert [turn for turn, _ in groupby(owners)] == expected


def test_only_the_first_backup_does_not_wait_for_its_turn(scene: Scene) -> None:
    of_other = Turn(1, 2, START_MS)
    scene.at(0, turn=of_other)
    assert [scene.at(hours, turn=of_other) for hours in (24, 24.5, 25)] == [[], [], []]
    assert scene.files() == [FIRST]
    scene.at(25.5, turn=Turn(1, 2, START_MS + ROUND_MS // 2))
    assert len(scene.files()) == 2


def test_only_the_oldest_own_backups_of_this_lot_are_deleted(scene: Scene) -> None:
    scene.at(-48, lot="earlier")
    scene.restart("default-joe")
    scene.at(-48)
    for name in ("notes.txt", "default-gary-20200101T000000Z.db", "default-gary-x.db.partial"):
        (scene.folder / name).write_text("mine")
    others = set(scene.files())
    (scene.folder / ".default-gary.a.index").write_text("notes.txt\n../data/parkingd.db\n\x00\n")
    scene.restart()
    for day in range(KEPT + 2):
        assert scene.at(24 * day) == []
    own = {FIRST.replace("0301", f"030{day + 3}") for day in range(KEPT)}
    assert set(scene.files()) == others | own


def test_a_file_that_has_the_next_name_is_not_replaced(scene: Scene) -> None:
    scene.folder.mkdir()
    (scene.folder / FIRST).write_text("mine")
    assert scene.at(0) == ["backup_failed"]
    for day in range(1, KEPT + 2):
        scene.at(24 * day)
    assert (scene.folder / FIRST).read_text() == "mine"


def test_a_clock_that_goes_back_and_forth_displaces_no_newer_backup(scene: Scene) -> None:
    for day in range(KEPT):
        scene.at(24 * day)
    for _ in range(3):
        scene.at(-24 * 365)
        scene.at(24 * (KEPT - 1) + 1)
    assert scene.copies == KEPT + 1
    assert scene.files()[0].startswith("default-gary-2026")
    assert FIRST not in scene.files()


@pytest.mark.parametrize("fault", ["damage", "changed copy", "full disk"])
def test_a_failure_warns_and_deletes_nothing(
    scene: Scene, monkeypatch: pytest.MonkeyPatch, fault: str
) -> None:
    def damaged(_: Path) -> None:
        raise StorageError("the database is damaged")

    for day in range(KEPT):
        scene.at(24 * day)
    before = scene.files()
    with monkeypatch.context() as patch:
        if fault == "damage":
            patch.setattr(scene, "copy", damaged)
        elif fault == "changed copy":
            patch.setattr(daily_backups, "_is_same_disk", lambda *_: False)
            patch.setattr(shutil, "copyfileobj", lambda _, copy, _size: copy.write(b"other"))
        else:
            patch.setattr(daily_backups, "SPARE_BYTES", 1 << 60)
        for day in range(KEPT, 3 * KEPT):
            assert scene.at(24 * day) == ["backup_failed"]
    assert scene.files() == before
    assert list(scene.data.iterdir()) == [scene.database]
    assert scene.at(24 * 3 * KEPT) == []
    assert scene.files()[:-1] == before[1:]


def test_an_incomplete_record_is_not_copied_and_the_backup_becomes_overdue(scene: Scene) -> None:
    scene.at(0)
    found = [scene.at(hours, is_whole=False) for hours in (24, 24.5, 25)]
    assert found == [[], [], ["backup_overdue"]]
    assert scene.files() == [FIRST]
    assert scene.at(26) == []


def test_an_attempt_that_hangs_blocks_no_poll_and_becomes_overdue(scene: Scene) -> None:
    release = threading.Event()
    backups = DailyBackups(scene.folder, scene.data, "gary", lambda _: release.wait())
    assert backups.poll(Now(0, START_MS), "a", ALONE, is_whole=True) == ()
    (warning,) = backups.poll(Now(HOUR_MS, START_MS + HOUR_MS), "a", ALONE, is_whole=True)
    release.set()
    until(lambda: not backups.is_busy)
    assert warning.kind.code == "backup_overdue"


def test_what_a_crash_has_left_is_removed_and_a_deleted_backup_is_replaced(scene: Scene) -> None:
    scene.at(0)
    (scene.folder / FIRST).rename(scene.folder / f"{FIRST}.partial")
    (scene.data / "parkingd.db.backup.partial").write_text("plates")
    scene.restart()
    scene.at(1)
    assert scene.files() == [FIRST.replace("T12", "T13")]
    assert list(scene.data.iterdir()) == [scene.database]


SIZE = len("first")


@pytest.mark.parametrize(
    ("case", "lacking", "kept"),
    [
        ("same disk", 0, 3),
        ("same disk", 1, 2),
        ("same disk", 2 * SIZE, 1),
        ("same disk", 2 * SIZE + 1, 3),
        ("hard link", 2 * SIZE, 3),
        ("incomplete state", 1, 3),
        ("outside the data directory", 1, 3),
        ("mounted", 1, 2),
        ("mounted, and the database lacks room", 0, 3),
        ("mounted, and the database lacks room", 1, 3),
    ],
)
def test_old_backups_are_deleted_only_if_that_gives_the_room_that_is_needed(
    scene: Scene, monkeypatch: pytest.MonkeyPatch, case: str, lacking: int, kept: int
) -> None:
    def disk_usage(path: Path) -> SimpleNamespace:
        if is_mounted and path == scene.data:
            return SimpleNamespace(free=SIZE + SPARE_BYTES - ("lacks room" in case))
        freed = SIZE * (len(before) - len(scene.files()))
        return SimpleNamespace(free=SIZE + 2 * SPARE_BYTES - lacking + freed)

    if case != "outside the data directory":
        scene.folder = scene.data / "backups"
    scene.restart()
    for day in range(3):
        scene.at(24 * day)
    before, is_mounted = scene.files(), case.startswith("mounted")
    if case == "hard link":
        (scene.data / "copy").hardlink_to(scene.folder / FIRST)
    monkeypatch.setattr(shutil, "disk_usage", disk_usage)
    monkeypatch.setattr(daily_backups, "_is_same_disk", lambda *_: not is_mounted)
    assert scene.at(49, is_whole=case != "incomplete state") == []
    assert scene.files() == before[-kept:]


def test_old_backups_make_room_on_a_disk_that_is_too_full_for_the_next_one(
    scene: Scene, monkeypatch: pytest.MonkeyPatch
) -> None:
    scene.folder = scene.data / "backups"
    scene.restart()
    assert scene.at(0) == scene.at(24) == []
    monkeypatch.setattr(daily_backups, "SPARE_BYTES", 0)
    monkeypatch.setattr(
        shutil, "disk_usage", lambda _: SimpleNamespace(free=SIZE * (2 - len(scene.files())))
    )
    assert scene.at(48) == []
    assert scene.files() == [FIRST.replace("0301", f"030{day}") for day in (2, 3)]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("other_disk", "tight"), [(None, "folder"), ("/dev/shm", "folder"), ("/dev/shm", "data")]
)
def test_a_backup_needs_room_for_each_copy_on_its_disk(
    scene: Scene, monkeypatch: pytest.MonkeyPatch, other_disk: str | None, tight: str
) -> None:
    def disk_usage(path: Path) -> SimpleNamespace:
        return SimpleNamespace(free=free if path == getattr(scene, tight) else 1 << 60)

    monkeypatch.setattr(shutil, "disk_usage", disk_usage)
    with tempfile.TemporaryDirectory(dir=other_disk or scene.data.parent) as folder:
        scene.folder = Path(folder)
        scene.restart()
        free = scene.database.stat().st_size + SPARE_BYTES - 1
        assert (scene.at(0), scene.copies) == (["backup_failed"], 0)
        free += 1
        assert (scene.at(0), scene.files()) == ([], [FIRST])
