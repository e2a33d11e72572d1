"""An opened database has the newest format."""

import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from parkingd.errors import ConfigError
from parkingd.storage.state.checksums import STORE_CHECKSUM
from parkingd.storage.state.database import Database
from parkingd.storage.state.database_format import OVERWRITES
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


def test_an_sqlite_that_is_too_old_is_refused_before_a_file_is_created(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sqlite3, "sqlite_version_info", (3, 33, 9))
    with pytest.raises(ConfigError, match=r"needs SQLite 3\.34 or later"):
        Database.open(tmp_path / "parkingd.db")
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize("has_checksums", [True, False])
def test_a_file_whose_last_writer_kept_no_checksums_is_recounted_and_overwritten(
    tmp_path: Path, has_checksums: bool
) -> None:
    """Version 0.2.0 could start on a file of 0.3.0, and then replaced the table ``store``."""
    path = tmp_path / "parkingd.db"
    with closing(sqlite3.connect(path)) as file:
        file.executescript((GOLDEN / "0.3.0/local/gary/database.sql").read_text())
        file.executescript(f"PRAGMA application_id = {OVERWRITES}; DELETE FROM unjudged")
        if not has_checksums:
            file.executescript(f"DELETE FROM store WHERE key = '{STORE_CHECKSUM}'")
    with closing(Database.open(path)) as database:
        (mark,) = database.connection.execute("PRAGMA application_id").fetchone()
        (unjudged,) = database.connection.execute("SELECT count(*) FROM unjudged").fetchone()
    assert (mark == OVERWRITES, unjudged == 0) == (has_checksums, has_checksums)
