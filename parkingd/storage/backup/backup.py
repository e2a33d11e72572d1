"""Backups: a copy is written under a temporary name, verified, and only then given its name.

The writer thread makes the copy in steps (see `system.pace`), and commits between them. Other
threads sync each step and verify the copy, so that the writer thread never waits for the copy's
disk. A backup that fails leaves no file.
"""

import contextlib
import errno
import os
import sqlite3
import threading
from collections.abc import Callable
from pathlib import Path
from typing import Final, NamedTuple

from parkingd.errors import StorageError
from parkingd.storage.disk.failures import is_damage
from parkingd.storage.disk.files import evict_from_cache, remove_database
from parkingd.storage.state.database import Database
from parkingd.storage.state.integrity import check_copy
from parkingd.system.directories import fsync_directory
from parkingd.system.pace import Pace

type OnBackup = Callable[[StorageError | None], None]
type Serve = Callable[[float], None]
"""Does the other work of the writer thread, and waits at most this many seconds for some. It may
raise StorageError to abort the backup."""

SYNC_POLL_S: Final = 0.002
"""The interval at which the writer thread checks whether the sync of a step has ended."""

_NO_SPACE: Final = (errno.ENOSPC, errno.EDQUOT, errno.EFBIG)


class BackupJob(NamedTuple):
    """A request for a backup."""

    path: Path
    on_done: OnBackup
    """Called once, perhaps from another thread."""
    is_urgent: bool


class Backups:
    """The backups of one store."""

    def __init__(self, on_damage: Callable[[Database, str], None]) -> None:
        """``on_damage`` is called from any thread when a copy shows that its source is damaged."""
        self._on_damage = on_damage
        self._verifying: dict[Path, threading.Thread] = {}
        self._is_closing = False

    def make(self, database: Database, job: BackupJob, serve: Serve) -> None:
        """Copy the database, and start the verification of the copy."""
        path, on_done, is_urgent = job
        if os.path.lexists(path) or path in self._verifying:
            on_done(_exists(path))
            return
        partial = path.parent / f"{path.name}.partial"
        try:
            remove_database(partial)  # A daemon that was killed during a backup has left it.
            os.close(os.open(partial, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600))
            _copy(database, partial, serve, is_urgent=is_urgent)
        except (sqlite3.Error, OSError, StorageError) as error:
            on_done(self._discard(database, path, partial, error))
            return
        thread = threading.Thread(
            target=self._finish, args=(database, job, partial), name="backup", daemon=True
        )
        self._verifying[path] = thread
        thread.start()

    def wait(self) -> None:
        """Wait until every copy is verified, which then goes on without rests."""
        self._is_closing = True
        for thread in list(self._verifying.values()):
            thread.join()

    def _finish(self, database: Database, job: BackupJob, partial: Path) -> None:
        path, on_done, is_urgent = job
        pace = Pace()

        def rest_if_due() -> None:
            if not pace.has_time:
                pace.sleep_between_steps(is_urgent=is_urgent or self._is_closing)

        failure = None
        try:
            _sync(partial)
            evict_from_cache(partial)
            pace.begin_step()
            with contextlib.closing(sqlite3.connect(partial)) as copy:
                check_copy(copy, rest_if_due)
            if os.path.lexists(path):
                raise _exists(path)
            os.rename(partial, path)
            fsync_directory(path.parent)
        except (sqlite3.Error, OSError, StorageError) as error:
            failure = self._discard(database, path, partial, error)
        self._verifying.pop(path, None)
        on_done(failure)

    def _discard(
        self, database: Database, path: Path, partial: Path, error: Exception
    ) -> StorageError:
        """Remove the copy, and return the error for the client."""
        with contextlib.suppress(OSError):
            remove_database(partial)
        if isinstance(error, StorageError):
            return error
        if is_damage(error):
            self._on_damage(database, str(error))
            return damaged(str(error))
        code = getattr(error, "sqlite_errorcode", 0) & 0xFF
        if code == sqlite3.SQLITE_FULL or getattr(error, "errno", 0) in _NO_SPACE:
            hint = "free some space on that disk, or give a file on another disk"
        elif code == sqlite3.SQLITE_IOERR:
            hint = "check that disk and its free space, or give a file on another disk"
        else:
            hint = "give a file in a folder that the daemon can write to"
        why = error.strerror if isinstance(error, OSError) else error
        return StorageError(f"cannot write the backup {path}: {why}", hint)


def _copy(database: Database, path: Path, serve: Serve, *, is_urgent: bool) -> None:
    """Copy the database into this file, and sync the file after each step."""
    pace = Pace()
    errors: list[OSError] = []

    def sync() -> None:
        try:
            _sync(path)
        except OSError as error:
            errors.append(error)

    def between_steps() -> None:
        syncing = threading.Thread(target=sync, name="backup-sync", daemon=True)
        syncing.start()
        serve(0.0)
        while syncing.is_alive():
            serve(SYNC_POLL_S)
        if errors:
            raise errors[0]
        pace.end_step(is_urgent=is_urgent)
        while wait_s := pace.wait_s:
            serve(wait_s)
        pace.begin_step()

    pace.begin_step()
    database.copy_to(path, between_steps)


def _sync(path: Path) -> None:
    with path.open("rb") as file:
        os.fsync(file.fileno())


def damaged(reason: str) -> StorageError:
    """The error for a backup of a damaged database."""
    return StorageError(
        f"the database is damaged ({reason}): no backup was made",
        hint="the node rebuilds its database now; repeat the backup in a moment",
    )


def _exists(path: Path) -> StorageError:
    return StorageError(f"{path} exists", hint="give the name of a new file")
