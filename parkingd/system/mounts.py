"""Tells whether a path lies on a disk that this machine expects, but has not mounted."""

import os
import re
from pathlib import Path
from typing import Final

FSTAB: Final = Path("/etc/fstab")
MOUNTED: Final = Path("/proc/self/mounts")
"""It also has the bind mounts within one file system, which `Path.is_mount` misses."""


def missing_mount(path: Path) -> Path | None:
    """The mount point above this path that ``/etc/fstab`` lists, if nothing is mounted there."""
    missing = _mount_points(FSTAB) - _mount_points(MOUNTED)
    path = Path(os.path.realpath(path))
    return next((it for it in (path, *path.parents) if it in missing and not it.is_mount()), None)


def _mount_points(table: Path) -> set[Path]:
    try:
        entries = [line.split() for line in os.fsdecode(table.read_bytes()).splitlines()]
    except OSError:
        return set()
    points = (it[1] for it in entries if len(it) > 1 and not it[0].startswith("#"))
    plain = (re.sub(r"\\([0-7]{3})", lambda code: chr(int(code[1], 8)), it) for it in points)
    return {Path(os.path.realpath(it) if table == FSTAB else it) for it in plain if it[0] == "/"}
