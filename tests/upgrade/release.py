"""The released versions of parkingd, each installed from its commit beside the working tree."""

from __future__ import annotations

import fcntl
import io
import subprocess
import sys
import tarfile
from pathlib import Path
from typing import Final, NamedTuple

ROOT: Final = Path(__file__).parents[2]
COMMITS: Final = {"0.1.0": "3fe3d6c", "0.2.0": "b027367", "0.3.0": "8e191f6f"}
"""Version -> its commit. The programs of 0.2.0 report their version as 0.2.0.dev0."""


class Release(NamedTuple):
    """An installed version."""

    version: str
    daemon: tuple[str, ...]
    """The command line of parkingd, for `Cluster.start`."""
    python: str
    """The interpreter that imports it."""


class CommitMissingError(Exception):
    """The commit of the release is not in this clone."""


def installed(version: str, folder: Path) -> Release:
    """Install this version in a virtual environment in this folder, unless it is cached there."""
    environment = folder / "venv"
    is_whole = folder / "is-whole"
    with (folder / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # Several workers of pytest may want it at once.
        if not is_whole.exists():
            source = folder / "source"
            unpack(version, source)
            subprocess.run([sys.executable, "-m", "venv", "--clear", str(environment)], check=True)
            pip = [str(environment / "bin/python"), "-m", "pip", "install", "--quiet"]
            subprocess.run([*pip, str(source)], check=True)
            is_whole.touch()
    return Release(version, (str(environment / "bin/parkingd"),), str(environment / "bin/python"))


def unpack(version: str, source: Path) -> None:
    """Write the files of this version into a folder."""
    commit = COMMITS[version]
    archive = subprocess.run(
        ["git", "-C", str(ROOT), "archive", commit], capture_output=True, check=False
    )
    if archive.returncode != 0:
        raise CommitMissingError(
            f"commit {commit}, which is version {version}, is not in this clone; a shallow clone "
            f"gets it with: git fetch --unshallow ({archive.stderr.decode().strip()})"
        )
    with tarfile.open(fileobj=io.BytesIO(archive.stdout)) as files:
        files.extractall(source, filter="data")
