"""The released versions of parkingd, each installed from its commit beside the working tree."""

import fcntl
import subprocess
import tarfile
import venv
from io import BytesIO
from pathlib import Path
from typing import Final, NamedTuple

import zmq

from tests import ROOT

COMMITS: Final = {
    "0.1.0": "3fe3d6c",
    "0.2.0": "b027367",
    "0.3.0": "8e191f6f",
    "0.4.0": "72692552",
    "0.5.0": "1124d61d",
    "0.6.0": "660bb70d",
    "0.7.0": "1459f69f",
    "0.8.0": "2c285946",
}
"""Version -> its commit. The tools and the manual take the commits from here, because a clone may
have no tags. The programs of 0.2.0 report their version as 0.2.0.dev0."""
*OUTDATED, PREVIOUS = COMMITS
"""Only the previous release runs beside this version."""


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
    """Give this version a virtual environment in this folder, unless it is cached there. The
    environment borrows the libraries of the tests, so nothing is built or downloaded."""
    source, environment, is_whole = folder / "source", folder / "venv", folder / "is-whole"
    with (folder / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # Several workers of pytest may want it at once.
        if not is_whole.exists():
            unpack(version, source)
            venv.create(environment, clear=True, symlinks=True)
            (packages,) = environment.glob("lib/*/site-packages")
            (packages / "release.pth").write_text(f"{source}\n{Path(zmq.__file__).parents[1]}\n")
            is_whole.touch()
    python = str(environment / "bin/python")
    return Release(version, (python, "-P", "-m", "parkingd"), python)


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
    with tarfile.open(fileobj=BytesIO(archive.stdout)) as files:
        files.extractall(source)
