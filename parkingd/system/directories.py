"""Directories that only their owner may read."""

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
