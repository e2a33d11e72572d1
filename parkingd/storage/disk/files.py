"""The files beside a database: its replacement under construction, and damaged predecessors.

A WAL must never be applied to another database: a database is renamed before its side files, and
orphaned side files are removed. The reverse order could leave an older state under the same id.
Every function raises OSError.
"""

import os
import re
import sys
from pathlib import Path
from typing import Final

from parkingd.system.directories import fsync_directory

SIDE_FILES: Final = ("-wal", "-shm", "-journal")
"""The suffixes of the files that SQLite keeps beside a database."""

SPARE_BYTES: Final = 50_000_000
"""A disk with less free space is almost full."""

NO_ROOM: Final = "no_room"
"""The code of the error for a backup that lacks space. The backup may succeed on another disk."""

REPLACED: Final = "set-aside"
"""The label of the databases that a restore has replaced. A restore keeps no other copy."""

BEFORE_UPGRADE: Final = "before-upgrade.db"
"""The backup that the installer makes in the data directory."""

DAMAGED_FILES_MAX: Final = 3
"""Damaged databases that are kept. A failing card would otherwise fill itself with them."""


def next_path(path: Path) -> Path:
    """Where the replacement of this database is built."""
    return path.with_name(path.name + ".next")


def remove_database(path: Path) -> None:
    """Remove a database and its side files, if they exist."""
    for suffix in ("", *SIDE_FILES):
        path.with_name(path.name + suffix).unlink(missing_ok=True)


def evict_from_cache(path: Path) -> None:
    """Drop a synced file from the kernel's cache, so that the next read tests the disk."""
    if sys.platform == "linux":
        with path.open("rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def recover_replacement(path: Path) -> None:
    """Finish or undo a replacement that was interrupted. The replacement is complete before the
    database is set aside."""
    successor = next_path(path)
    if os.path.lexists(path):
        remove_database(successor)
        return
    remove_database(path)
    if successor.exists():
        os.rename(successor, path)
    fsync_directory(path.parent)


def make_room_for_damaged(path: Path) -> Path:
    """Remove the oldest damaged databases, and return the name for the next one."""
    for number in _numbers(path, "corrupt")[: 1 - DAMAGED_FILES_MAX]:
        remove_database(aside_path(path, "corrupt", number))
    return next_aside(path, "corrupt")


def next_aside(path: Path, label: str) -> Path:
    """The name for the next database that is set aside under this label."""
    numbers = _numbers(path, label) if path.parent.exists() else []
    return aside_path(path, label, max(numbers, default=0) + 1)


def replace_damaged(path: Path, aside: Path) -> None:
    """Rename the database to ``aside``, and put its closed replacement in its place."""
    move_database(path, aside)
    recover_replacement(path)


def move_database(path: Path, target: Path) -> None:
    """Rename a closed database and its side files."""
    os.rename(path, target)
    fsync_directory(path.parent)
    for suffix in SIDE_FILES:
        side = path.with_name(path.name + suffix)
        if side.exists():
            os.rename(side, target.with_name(target.name + suffix))


def set_aside_databases(path: Path, label: str) -> list[Path]:
    """The databases that were set aside under this label, oldest first."""
    return [aside_path(path, label, number) for number in _numbers(path, label)]


def aside_path(path: Path, label: str, number: int) -> Path:
    """The name of a database that is set aside under this label and number."""
    return path.with_name(f"{path.name}.{label}-{number}")


def _numbers(path: Path, label: str) -> list[int]:
    name = re.compile(rf"{re.escape(path.name)}\.{label}-([1-9][0-9]*)")
    return sorted(int(m[1]) for each in os.listdir(path.parent) if (m := name.fullmatch(each)))
