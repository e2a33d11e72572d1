"""Backups: a copy is written under a temporary name, verified, and only then given its name.

The writer thread makes the copy, and commits between its steps. Another thread verifies and syncs
the copy, so that no commit waits for that. A backup that fails leaves no file.
"""

from __future__ import annotations

import contextlib
import errno
import os
import sqlite3
import threading
from collections.abc import Callable
from pathlib import Path
from typing import Final, TypeAlias

from parkingd.errors import StorageError
from parkingd.storage.disk.data_dir import fsync_directory
from parkingd.storage.disk.failures import is_damage
from parkingd.storage.disk.files import remove_database
from parkingd.storage.state.database import Database
from parkingd.storage.state.integrity import check_copy

OnBackup: TypeAlias = Callable[[StorageError | None], None]

_NO_SPACE: Final = (errno.ENOSPC, errno.EDQUOT, errno.EFBIG)


class Backups:
    """The backups of one store."""

    def __init__(self, on_damage: Callable[[Database, str], None]) -> None:
        """``on_damage`` is called from any thread when a copy shows that its source is damaged."""
        self._on_damage = on_damage
        self._verifying: dict[Path, threading.Thread] = {}

    def make(
        self, database: Database, path: Path, between_steps: Callable[[], None], on_done: OnBackup
    ) -> None:
        """Copy the database. ``on_done`` is called once, perhaps later and from another thread.
        ``between_steps`` may raise StorageError to abort the backup."""
        if os.path.lexists(path) or path in self._verifying:
            on_done(_exists(path))
            return
        partial = path.parent / f"{path.name}.partial"
        try:
            remove_database(partial)  # A daemon that was killed during a backup has left it.
            os.close(os.open(partial, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600))
            database.copy_to(partial, between_steps)
        except (sqlite3.Error, OSError, StorageError) as error:
            on_done(self._discard(database, path, partial, error))
            return
        thread = threading.Thread(
            target=self._finish, args=(database, path, partial, on_done), name="backup", daemon=True
        )
        self._verifying[path] = thread
        thread.start()

    def wait(self) -> None:
        """Wait until every copy is verified."""
        for thread in list(self._verifying.values()):
            thread.join()

    def _finish(self, database: Database, path: Path, partial: Path, on_done: OnBackup) -> None:
        failure = None
        try:
            with contextlib.closing(sqlite3.connect(partial)) as copy:
                check_copy(copy)
            with partial.open("rb") as file:
                os.fsync(file.fileno())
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


def damaged(reason: str) -> StorageError:
    """The error for a backup of a damaged database."""
    return StorageError(
        f"the database is damaged ({reason}): no backup was made",
        hint="the node rebuilds its database now; repeat the backup in a moment",
    )


def _exists(path: Path) -> StorageError:
    return StorageError(f"{path} exists", hint="give the name of a new file")
