"""Today's program opens a data directory that version 0.1.0 has written, and finds everything.

``tests/golden/0.1.0`` holds two directories and what their nodes answered before they stopped.
Gary was stopped as usual. Diane lost its power between two steps: it had given up its own lot for
an older one and had not joined that one yet, so that its cars wait to be recorded anew.

The wall clock of the daemons here is set back to five minutes after gary stopped, since request ids
are kept for a day and the journal for some weeks.
"""

from __future__ import annotations

import fcntl
import json
import os
import sqlite3
import time
from contextlib import closing
from datetime import datetime
from pathlib import Path
from typing import Any

import pytest

from parkingd.adapters.storage.data_dir import FS_IOC_GETVERSION
from tests.daemon.harness import Cluster, Daemon, agree, with_clock_ahead

GOLDEN = Path(__file__).parents[1] / "golden/0.1.0"
SAID: dict[str, list[Any]] = json.loads((GOLDEN / "answers.json").read_text())
STOPPED_S = datetime.fromisoformat(SAID["log"][-1]["time"]).timestamp()


def fingerprint(identity: Path) -> str:
    """What version 0.1.0 notes of its identity file, to tell the file from a copy of it."""
    with identity.open("rb") as file:
        generation = bytearray(8)
        try:
            fcntl.ioctl(file.fileno(), FS_IOC_GETVERSION, generation)
        except OSError:
            generation = bytearray()
        file_system, inode = os.fstatvfs(file.fileno()).f_fsid, os.fstat(file.fileno()).st_ino
    return f"{file_system:x}:{inode:x}:{generation.hex()}"


def put_back(node: str, path: Path) -> None:
    """Make the data directory of a node as version 0.1.0 left it, on this disk."""
    path.mkdir(mode=0o700)
    for name in ("identity", "incarnation"):
        (path / name).write_bytes((GOLDEN / node / name).read_bytes())
    with closing(sqlite3.connect(path / "parkingd.db")) as connection:
        connection.executescript((GOLDEN / node / "database.sql").read_text())
        connection.execute(
            "UPDATE store SET value = ? WHERE key = 'fingerprint'",
            (fingerprint(path / "identity"),),
        )
        connection.commit()


def start(cluster: Cluster, name: str, *flags: str | Path) -> Daemon:
    """A daemon whose clock is five minutes after the time at which gary stopped."""
    return cluster.start(name, *flags, command=with_clock_ahead(int(STOPPED_S + 300 - time.time())))


@pytest.fixture
def gary(cluster: Cluster) -> Daemon:
    path = cluster.root / "data"
    put_back("gary", path)
    return start(cluster, "gary", "--data-dir", path)


def items(daemon: Daemon, command: str) -> list[Any]:
    """What a command lists of what 0.1.0 knew; the order of the cars inside is nobody's promise."""
    found = list(daemon.read(command)["items"])
    if command == "settings":
        known = {setting["key"] for setting in SAID[command]}
        return [setting for setting in found if setting["key"] in known]
    return sorted(found, key=lambda car: str(car["dot"])) if command == "vehicles" else found


def is_in(old: object, new: object) -> bool:
    """Whether an answer still says all that it said; it may say more."""
    match old, new:
        case dict(), dict():
            return all(key in new and is_in(value, new[key]) for key, value in old.items())
        case list(), list():
            return len(old) == len(new) and all(map(is_in, old, new))
        case _:
            return old == new


def test_every_car_exit_setting_and_line_of_the_journal_is_there(gary: Daemon) -> None:
    for command in ("vehicles", "conflicts", "unmatched", "settings", "gates"):
        assert is_in(SAID[command], items(gary, command)), command
    lines = [json.loads(line) for line in gary.ctl("log", "-o", "jsonl").out.splitlines()]
    assert is_in(SAID["log"], lines[: len(SAID["log"])])


def test_a_request_that_was_answered_gets_the_same_answer_and_no_second_effect(
    gary: Daemon,
) -> None:
    for request in SAID["repeats"]:
        answer = gary.read(*request["command"])
        assert is_in(request["answer"], answer), answer
    assert is_in(SAID["vehicles"], items(gary, "vehicles"))


def test_a_node_that_joins_gets_the_whole_record(cluster: Cluster, gary: Daemon) -> None:
    diane = start(cluster, "diane")
    diane.wait_for("members=2", "synced")
    agree([gary, diane])
    for command in ("vehicles", "conflicts", "unmatched", "settings"):
        assert is_in(SAID[command], items(diane, command))


def test_cars_that_waited_to_be_recorded_anew_are_inside(cluster: Cluster) -> None:
    path = cluster.root / "data"
    put_back("diane", path)
    diane = start(cluster, "diane", "--data-dir", path)
    start(cluster, "joe").wait_for("members=2", "synced")
    diane.wait_for(f"inside={len(SAID['pending'])}")
    assert is_in(SAID["pending"], items(diane, "vehicles"))
