"""Directories: private to their owner, and durable."""

import os
from pathlib import Path


def make_directory(path: Path) -> None:
    """Create a directory and its missing parents, all with mode 0700. Existing ones are not
    changed."""
    missing = []
    while not path.exists():
        missing.append(path)
        path = path.parent
    for directory in reversed(missing):
        directory.mkdir(mode=0o700, exist_ok=True)


def fsync_directory(path: Path) -> None:
    """Make creations and renames in a directory survive a loss of power. Raises OSError."""
    descriptor = os.open(path, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
