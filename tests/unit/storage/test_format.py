"""An opened database has the newest format."""

from __future__ import annotations

import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from parkingd.storage.state.database import Database
from parkingd.storage.state.stored_lot import is_of_this_version
from tests.support.samples import GOLDEN


@pytest.mark.parametrize(
    "sample", [None, "0.1.0/gary", *(f"0.{minor}.0/local/gary" for minor in range(2, 9))]
)
def test_a_database_gets_format_5_when_it_is_opened(tmp_path: Path, sample: str | None) -> None:
    path = tmp_path / "parkingd.db"
    if sample is not None:
        with closing(sqlite3.connect(path)) as file:
            file.executescript((GOLDEN / sample / "database.sql").read_text())
    assert not is_of_this_version(tmp_path)
    Database.open(path).close()
    assert is_of_this_version(tmp_path) == (sample is None), "a lot has yet to record the level"
    with closing(sqlite3.connect(path)) as file:
        assert file.execute("PRAGMA user_version").fetchone() == (5,)
