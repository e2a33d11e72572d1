"""The format number rises with the first data that the previous version would misread."""

from __future__ import annotations

import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from parkingd.adapters.storage.database import Database
from parkingd.adapters.storage.rebuild import rebuild_at_start
from parkingd.protocol.effects import Persist
from parkingd.protocol.replica.saved_values import META_INCOMPLETE
from tests.daemon.samples import GOLDEN

RECORD = (7, 2, b"record")


def format_after(
    path: Path, level: int, *, commits: bool = True, incomplete: bytes | None = None
) -> int:
    meta = () if incomplete is None else ((META_INCOMPLETE, incomplete),)
    with closing(Database.open(path)) as database:
        before = tuple(database.load().records)
        database.begin()
        database.apply(Persist(records=(RECORD,), meta=meta, level=level))
        database.commit() if commits else database.roll_back()
    with closing(Database.open(path)) as database:
        assert set(database.load().records) == {*before, *[RECORD] * commits}
    with closing(sqlite3.connect(path)) as file:
        return int(file.execute("PRAGMA user_version").fetchone()[0])


@pytest.mark.parametrize(
    ("sample", "level"), [(None, 2), ("0.1.0/gary", 2), ("0.2.0/local/gary", 3)]
)
def test_the_format_rises_only_with_a_commit_above_the_level_of_the_previous_version(
    tmp_path: Path, sample: str | None, level: int
) -> None:
    path = tmp_path / "parkingd.db"
    if sample is not None:
        with closing(sqlite3.connect(path)) as file:
            file.executescript((GOLDEN / sample / "database.sql").read_text())
    assert format_after(path, level, commits=False) == 2
    assert format_after(path, level - 1) == 2
    assert format_after(path, level) == 3
    assert format_after(path, 0) == 3


@pytest.mark.parametrize(("level", "repaired"), [(0, 2), (2, 3)])
def test_an_incomplete_state_has_format_3_until_its_repair(
    tmp_path: Path, level: int, repaired: int
) -> None:
    path = tmp_path / "parkingd.db"
    assert format_after(path, 0, incomplete=b"1") == 3
    assert format_after(path, level) == 3
    assert format_after(path, 0, incomplete=b"") == repaired


@pytest.mark.parametrize("was_opened", [False, True])
@pytest.mark.parametrize(("sample", "expected"), [("0.1.0/gary", 3), ("0.2.0/local/gary", 2)])
def test_a_rebuilt_database_keeps_its_previous_version(
    tmp_path: Path, sample: str, expected: int, was_opened: bool
) -> None:
    path = tmp_path / "parkingd.db"
    with closing(sqlite3.connect(path)) as file:
        file.executescript((GOLDEN / sample / "database.sql").read_text())
    if was_opened:
        Database.open(path).close()
    rebuild_at_start(path, "damage")
    assert format_after(path, 2, incomplete=b"") == expected
