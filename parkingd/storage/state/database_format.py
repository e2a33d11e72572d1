"""The schema of a node's database, its format number, and the migration of older formats.

Format 1 lacks the journal. Formats 2 and 3 have the same tables, but versions 0.1.0 and 0.2.0,
which would misread today's rows, refuse format 3. Every file gets that number when it is opened.
Formats 4 and 5 also have these tables. A file gets them only with a setting of a guarded level.
"""

from __future__ import annotations

import sqlite3
from pathlib import Path
from typing import Final

from parkingd.core.lot.guarded_levels import GUARDED_LEVELS
from parkingd.errors import ConfigError
from parkingd.storage.history.history import HISTORY_SCHEMA, History
from parkingd.storage.history.journal_table import JOURNAL_SCHEMA
from parkingd.storage.history.shared_lines import keep_released_counts
from parkingd.storage.state.checksums import STORE_CHECKSUM

BASE_FORMAT: Final = 3
"""The format of a new or migrated file."""
FORMAT: Final = max(it.database_format for it in GUARDED_LEVELS.values())
"""The newest format, kept in ``PRAGMA user_version``. A file with a larger number is refused."""

TABLE_OF_0_3_0: Final = "previous_version"
"""Version 0.3.0 creates this table whenever it opens a file, and this version drops it."""

OVERWRITES: Final = 0x706B6431
"""The ``application_id`` of a file in which every deleted row was overwritten. A file of version
0.1.0 has none."""


_SCHEMA: Final = (
    "CREATE TABLE run (origin INTEGER NOT NULL, first INTEGER NOT NULL, last INTEGER NOT NULL,"
    " events BLOB NOT NULL, PRIMARY KEY (origin, first)) WITHOUT ROWID",
    "CREATE TABLE record (origin INTEGER NOT NULL, seq INTEGER NOT NULL, packed BLOB NOT NULL,"
    " PRIMARY KEY (origin, seq)) WITHOUT ROWID",
    "CREATE TABLE request (id BLOB NOT NULL PRIMARY KEY, packed BLOB NOT NULL) WITHOUT ROWID",
    "CREATE TABLE pending (n INTEGER NOT NULL PRIMARY KEY, packed BLOB NOT NULL) WITHOUT ROWID",
    "CREATE TABLE meta (key TEXT NOT NULL PRIMARY KEY, value BLOB NOT NULL) WITHOUT ROWID",
    "CREATE TABLE store (key TEXT NOT NULL PRIMARY KEY, value BLOB NOT NULL) WITHOUT ROWID",
    *JOURNAL_SCHEMA,
    f"PRAGMA application_id = {OVERWRITES}",
)

_UPGRADES: Final = {1: JOURNAL_SCHEMA, 2: ()}
"""Format of a file -> the statements that turn the file into the next format."""


def create_or_migrate(connection: sqlite3.Connection, path: Path) -> None:
    """Create the tables in an empty file, or migrate an older format, in one transaction. Raises
    ConfigError for a newer format."""
    (version,) = connection.execute("PRAGMA user_version").fetchone()
    if version < 0:
        raise sqlite3.DatabaseError("the format number is malformed")
    refuse_newer_format(path, version)
    tables = {name for (name,) in connection.execute("SELECT name FROM sqlite_master")}
    statements = [f"DROP TABLE IF EXISTS {TABLE_OF_0_3_0}"]
    if version < BASE_FORMAT:
        statements.append(f"PRAGMA user_version = {BASE_FORMAT}")
    if version:
        for step in range(version, BASE_FORMAT):
            statements += _UPGRADES[step]
    else:
        if tables:
            raise sqlite3.DatabaseError("not a parkingd database")
        statements += _SCHEMA
    connection.execute("BEGIN IMMEDIATE")
    for statement in (*statements, *HISTORY_SCHEMA):
        connection.execute(statement)
    if tables and "quarter" not in tables:
        keep_released_counts(connection)
    if tables and ("quarter" not in tables or not _has_checksums(connection)):
        History(connection).adopt()
    connection.execute("COMMIT")


def raise_format(connection: sqlite3.Connection, level: int) -> None:
    """Give the file at least the format of this guarded level, as part of the open transaction."""
    needed = GUARDED_LEVELS[level].database_format
    if connection.execute("PRAGMA user_version").fetchone()[0] < needed:
        connection.execute(f"PRAGMA user_version = {needed}")


def _has_checksums(connection: sqlite3.Connection) -> bool:
    """Whether the file has valid checksums. It has none if version 0.1.0 or 0.2.0 was the last to
    start on it."""
    sql = "SELECT count(*) = 0 OR sum(key = ?) FROM store"
    return bool(connection.execute(sql, (STORE_CHECKSUM,)).fetchone()[0])


def refuse_newer_format(path: Path, version: int) -> None:
    """Raise ConfigError if this version cannot open a database of this format."""
    if version > FORMAT:
        raise ConfigError(
            f"the database {path} was written by a newer parkingd (format {version})",
            hint="install that version, or give --data-dir another directory",
        )
