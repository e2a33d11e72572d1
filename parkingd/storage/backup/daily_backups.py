"""Daily backups into the folder of ``--backup-dir``.

If the folder is on the disk of the database, the store writes and verifies the backup there.
Otherwise the store makes it in the data directory, and a thread of this module moves it to the
folder and reads it back. So each disk is written once, and a hanging folder delays no commit.

The members take turns, so that one of them always has a quiet disk: see `Turn`.

An index in the folder lists the backups of one node and lot, in the order in which they were made.
It is the whole schedule, so a restart changes nothing, and a wrong clock cannot reorder it.

Invariants: only files in the index are deleted, and only after a newer backup was verified. A name
enters the index before its file exists, so a crash leaves no file that is never deleted.
"""

import calendar
import contextlib
import filecmp
import glob
import logging
import os
import shutil
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Final, NamedTuple

from parkingd.core.remarks import Coded
from parkingd.core.time.ids import Now
from parkingd.errors import StorageError
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind
from parkingd.storage.disk.data_dir import DATABASE_FILE
from parkingd.storage.disk.files import NO_ROOM, SPARE_BYTES, evict_from_cache, remove_database
from parkingd.storage.disk.paced_writer import PacedWriter
from parkingd.system.directories import fsync_directory
from parkingd.system.pace import STEP_BYTES

KEPT: Final = 7
INTERVAL_S: Final = 24 * 3600
AHEAD_S_MAX: Final = 3600
"""A backup that is dated further ahead was made under another clock, and is not a recent one."""
OVERDUE_MS: Final = 3_600_000
ROUND_MS: Final = 3_600_000
"""Within this time, every member has one turn."""
LOOK_MS: Final = 10_000
"""The interval at which the folder is inspected. That writes nothing."""
RECOPY_MS: Final = 900_000
"""The pause after an attempt that has copied the database. It limits the wear of the disk."""

_STAMP: Final = "%Y%m%dT%H%M%SZ"

_log = logging.getLogger("parkingd")


class Turn(NamedTuple):
    """When this node may begin a backup. Each round is divided among the members in the order of
    their names. A member begins in the first half of its share, and has the rest to finish."""

    place: int
    members: int
    cluster_time_ms: int

    @property
    def is_now(self) -> bool:
        """Whether it is the turn of this node. A node without other members need not wait."""
        half_share = self.cluster_time_ms % ROUND_MS * 2 * self.members // ROUND_MS
        return self.members == 1 or half_share == 2 * self.place


class DailyBackups:
    """The daily backups of one node. Call its methods from one thread."""

    def __init__(
        self, folder: Path, data_dir: Path, node: str, copy_to: Callable[[Path], None]
    ) -> None:
        """``copy_to`` writes a verified copy of the database, or raises StorageError. It is called
        from another thread, and may block."""
        self.folder = folder
        self._database = data_dir / DATABASE_FILE
        self._staged = data_dir / f"{DATABASE_FILE}.backup"
        self._node = node
        self._copy_to = copy_to
        self.times_s: tuple[int, ...] = ()
        """The Unix times of the backups in the folder, in the order in which they were made."""
        self.failure: str | None = None
        """Why the last attempt failed; None if it did not."""
        self._thread: threading.Thread | None = None
        self._next_ms = 0
        self._was_whole = False
        self._due_ms: int | None = None
        """Since when a backup is due, and this node has had its turn."""

    @property
    def is_busy(self) -> bool:
        """Whether the folder is being inspected or written."""
        return self._thread is not None and self._thread.is_alive()

    def poll(
        self, now: Now, lot: str | None, turn: Turn, *, is_whole: bool
    ) -> tuple[NodeWarning, ...]:
        """Begin a backup if one is due, and return the warnings. Does not block.

        ``is_whole``: the node has the whole replicated state. A copy of an incomplete state must
        not displace older backups.
        """
        if is_whole and not self._was_whole:
            self._next_ms = now.mono_ms
        self._was_whole = is_whole
        if lot is not None and not self.is_busy and now.mono_ms >= self._next_ms:
            self._next_ms = now.mono_ms + LOOK_MS
            self._thread = threading.Thread(
                target=self._attempt,
                args=(now, lot, turn, is_whole),
                name="daily-backup",
                daemon=True,
            )
            self._thread.start()
        if not self._is_due(now):
            self._due_ms = None
        elif self._due_ms is None and self._may_begin(turn):
            self._due_ms = now.mono_ms
        if (reason := self.failure) is not None:
            return (WarningKind.BACKUP_FAILED.of(folder=str(self.folder), reason=reason),)
        if self._due_ms is not None and now.mono_ms - self._due_ms >= OVERDUE_MS:
            return (WarningKind.BACKUP_OVERDUE.of(folder=str(self.folder)),)
        return ()

    def _is_due(self, now: Now) -> bool:
        return not any(-AHEAD_S_MAX < now.wall_ms / 1000 - it < INTERVAL_S for it in self.times_s)

    def _may_begin(self, turn: Turn) -> bool:
        """A node that has no backup yet does not wait for its turn."""
        return turn.is_now or not self.times_s

    def _attempt(self, now: Now, lot: str, turn: Turn, is_whole: bool) -> None:
        index = self.folder / f".{self._node}.{lot}.index"
        try:
            remove_staged(self._staged)
            names = self._read(index)
            while is_whole and self._deleting_makes_room(names[:-1]):
                (self.folder / names[0]).unlink()
                _log.warning("backup_deleted_for_space", extra={"values": {"file": names[0]}})
                names = self._read(index)
            if is_whole and self._is_due(now) and self._may_begin(turn):
                self._back_up(now, index, names)
                names = self._read(index)
            for name in names[:-KEPT]:
                (self.folder / name).unlink()
            if len(names) > KEPT:
                _write_index(index, self._read(index))
            self.failure = None
        except (OSError, StorageError) as error:
            self.failure = getattr(error, "strerror", None) or str(error)
        remove_staged(self._staged)

    def _deleting_makes_room(self, names: list[str]) -> bool:
        """Whether the database or the next backup lacks room in the data directory, and would have
        it without these backups."""
        data_dir = self._database.parent
        if not names or not self.folder.is_relative_to(data_dir):
            return False
        size = self._database.stat().st_size
        is_mounted = not _is_same_disk(self.folder, data_dir)
        if is_mounted and shutil.disk_usage(data_dir).free < size + SPARE_BYTES:
            return False
        files = [(self.folder / name).lstat() for name in names]
        freed = sum(it.st_size for it in files if it.st_nlink == 1)
        return 0 < size + 2 * SPARE_BYTES - shutil.disk_usage(self.folder).free <= freed

    def _read(self, index: Path) -> list[str]:
        """The names of the backups that exist. Removes what an interrupted attempt has left."""
        times_s: dict[str, int] = {}
        with contextlib.suppress(FileNotFoundError):
            for path, at_s in _read_index(index, self._node):
                if os.path.lexists(partial := _partial(path)):
                    remove_database(partial)
                if path.is_file():
                    times_s[path.name] = at_s
        self.times_s = tuple(times_s.values())
        return list(times_s)

    def _back_up(self, now: Now, index: Path, names: list[str]) -> None:
        stamp = time.strftime(_STAMP, time.gmtime(now.wall_ms // 1000))
        path = self.folder / f"{self._node}-{stamp}.db"
        self.folder.mkdir(0o700, parents=True, exist_ok=True)
        if os.path.lexists(path):
            raise StorageError(f"{path.name} exists")
        size = self._database.stat().st_size
        require_space(self.folder, size + SPARE_BYTES)
        require_space(self._database.parent, size + SPARE_BYTES)
        _write_index(index, [*names, path.name])
        self._next_ms = now.mono_ms + RECOPY_MS
        if _is_same_disk(self.folder, self._database):
            self._copy_to(path)
        else:
            self._copy_to(self._staged)
            _transfer(self._staged, path)
        _log.info("backup_made", extra={"values": {"file": str(path)}})
        self._next_ms = now.mono_ms + LOOK_MS


def listed_in(folder: Path, node: str) -> Iterator[tuple[Path, int]]:
    """The backups that this node has made in a folder, for any lot, with their Unix times. Some may
    no longer exist."""
    for index in folder.glob(f".{glob.escape(node)}.*.index"):
        with contextlib.suppress(OSError):
            yield from _read_index(index, node)


def _read_index(index: Path, node: str) -> list[tuple[Path, int]]:
    found = []
    for name in index.read_text("ascii", "replace").split():
        with contextlib.suppress(ValueError):
            at_s = calendar.timegm(time.strptime(name, f"{node}-{_STAMP}.db"))
            found.append((index.with_name(name), at_s))
    return found


def remove_staged(path: Path) -> None:
    """Remove a copy, finished or not, as far as the disk allows."""
    with contextlib.suppress(OSError):
        remove_database(path)
        remove_database(_partial(path))


def _is_same_disk(one: Path, other: Path) -> bool:
    return one.stat().st_dev == other.stat().st_dev


def _partial(path: Path) -> Path:
    return path.with_name(f"{path.name}.partial")


def _private(path: str, flags: int) -> int:
    return os.open(path, flags | os.O_NOFOLLOW, 0o600)


def require_space(folder: Path, size: int) -> None:
    """Raise StorageError unless the folder's disk has ``size`` bytes free. A backup must not fill a
    disk that the node or the system may need."""
    if shutil.disk_usage(folder).free < size:
        needed_mb = size // 1_000_000 + 1
        raise StorageError(
            Coded(f"the disk of {folder} has less than {needed_mb} MB free", NO_ROOM),
            "free some space, or give a file in a folder of the daemon's user elsewhere",
        )


def _write_index(index: Path, names: list[str]) -> None:
    with open(_partial(index), "w", encoding="ascii", opener=_private) as file:
        file.writelines(f"{name}\n" for name in names)
        file.flush()
        os.fsync(file.fileno())
    os.replace(_partial(index), index)
    fsync_directory(index.parent)


def _transfer(source: Path, path: Path) -> None:
    """Copy the file. It gets its name only after it was read back from the disk."""
    partial = _partial(path)
    try:
        with source.open("rb") as original, open(partial, "xb", opener=_private) as copy:
            writer = PacedWriter(copy, is_urgent=False)  # Two partitions may share a card.
            shutil.copyfileobj(original, writer, STEP_BYTES)
            writer.sync()
        evict_from_cache(partial)
        if not filecmp.cmp(source, partial, shallow=False):
            raise StorageError("the copy differs from what was written")
        os.rename(partial, path)
    finally:
        partial.unlink(missing_ok=True)
    fsync_directory(path.parent)
