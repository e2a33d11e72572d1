"""Data that a released version has stored, kept in ``tests/support/golden/VERSION``.

The wall clock of a daemon that opens a sample is set back to five minutes after the sample's last
journal line, since request ids are kept for a day and the journal for some weeks.
"""

import fcntl
import json
import os
import sqlite3
import sys
import time
from contextlib import closing
from datetime import datetime
from pathlib import Path
from typing import Any, Final

from parkingd.storage.disk.data_dir import FS_IOC_GETVERSION
from tests import ROOT
from tests.support.harness import Cluster, Daemon, with_clock_ahead

GOLDEN: Final = ROOT / "tests/support/golden"
PLAIN_FILES: Final = ("identity", "incarnation")
"""The files of a data directory besides its database."""
BACKUP_FILE: Final = "backup.db.gz"


class Sample:
    """A folder with data directories, and the responses of their nodes before shutdown."""

    def __init__(self, name: str) -> None:
        self.folder = GOLDEN / name
        self.answers: dict[str, Any] = json.loads((self.folder / "answers.json").read_text())

    def restore(self, node: str, cluster: Cluster) -> Path:
        """Restore the data directory of this node as the release left it, and return its path."""
        path = cluster.root / f"{node}-data"
        path.mkdir(mode=0o700)
        for name in PLAIN_FILES:
            (path / name).write_bytes((self.folder / node / name).read_bytes())
        with closing(sqlite3.connect(path / "parkingd.db")) as connection:
            connection.executescript((self.folder / node / "database.sql").read_text())
            connection.execute(
                "UPDATE store SET value = ? WHERE key = 'fingerprint'",
                (fingerprint(path / "identity"),),
            )
            connection.commit()
        return path

    def start(
        self, cluster: Cluster, name: str, *flags: str | Path, python: str = sys.executable
    ) -> Daemon:
        """A daemon whose clock is set back to the time of the sample. In the boot
        that made the sample, it would notice that and restamp the cars."""
        stopped_s = datetime.fromisoformat(self.answers["log"][-1]["time"]).timestamp()
        command = with_clock_ahead(
            int(stopped_s + 300 - time.time()), is_rebooted=True, python=python
        )
        return cluster.start(name, *flags, command=command)


def fingerprint(identity: Path) -> str:
    """The fingerprint by which the releases distinguish an identity file from a copy of it."""
    with identity.open("rb") as file:
        generation = bytearray(8)
        try:
            fcntl.ioctl(file.fileno(), FS_IOC_GETVERSION, generation)
        except OSError:
            generation = bytearray()
        file_system, inode = os.fstatvfs(file.fileno()).f_fsid, os.fstat(file.fileno()).st_ino
    return f"{file_system:x}:{inode:x}:{generation.hex()}"


def is_in(old: object, new: object) -> bool:
    """Whether the response ``new`` contains everything in ``old``; it may contain more."""
    match old, new:
        case dict(), dict():
            return all(key in new and is_in(value, new[key]) for key, value in old.items())
        case list(), list():
            return len(old) == len(new) and all(map(is_in, old, new))
        case _:
            return old == new


def assert_has_the_record(daemon: Daemon, sample: Sample) -> None:
    """Assert that the node has every car, unmatched exit, listed plate and setting of the
    sample."""
    for command, key in (("vehicles", "plate"), ("unmatched", "plate"), ("list", "plate")):
        found = by(key, daemon.read(command)["items"])
        assert found.keys() == by(key, sample.answers[command]).keys(), command
        assert is_in(by(key, sample.answers[command]), found), command
    settings = by("key", daemon.read("settings")["items"])
    assert is_in(by("key", sample.answers["settings"]), settings)


def assert_decides_by_the_record(daemon: Daemon, sample: Sample) -> None:
    repeated = sample.answers["repeated"]
    answer = daemon.read(*repeated["command"])
    assert (answer["decision"], answer["plate"]) == ("admitted", repeated["answer"]["plate"])
    assert len(daemon.plates()) == len(sample.answers["vehicles"])
    assert daemon.ctl("enter", "DENIED1", 1).document["reason"] == "plate_denied"
    assert daemon.read("exit", "BORDER1", 1, "--region", "F")["matched"] == "exact"
    assert daemon.read("where", "BORDER1", "--region", "D")["inside"]


def by(key: str, items: list[dict[str, Any]]) -> dict[str, Any]:
    return {item[key]: item for item in items}
