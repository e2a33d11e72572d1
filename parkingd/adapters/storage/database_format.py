"""The schema of a node's database, and the migration of older formats."""

from __future__ import annotations

import sqlite3
from pathlib import Path
from typing import Final

from parkingd.adapters.storage.counts_table import COUNTS_SCHEMA
from parkingd.adapters.storage.journal_table import JOURNAL_SCHEMA
from parkingd.errors import ConfigError

FORMAT: Final = 2
"""The format of this version, kept in ``PRAGMA user_version``. A file with a larger number is
refused. A file of format 1, which has no journal, is upgraded."""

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
    f"PRAGMA user_version = {FORMAT}",
)

_UPGRADES: Final = {1: JOURNAL_SCHEMA}
"""Format of a file -> the statements that turn the file into the next format."""


def create_or_migrate(connection: sqlite3.Connection, path: Path) -> None:
    """Create the tables in an empty file, or migrate an older format, in one transaction. Raises
    ConfigError for a newer format."""
    (version,) = connection.execute("PRAGMA user_version").fetchone()
    if version > FORMAT:
        raise ConfigError(
            f"the database {path} was written by a newer parkingd (format {version})",
            hint="install that version, or give --data-dir another directory",
        )
    if version == FORMAT:
        for statement in COUNTS_SCHEMA:
            connection.execute(statement)
        return
    statements: list[str] = []
    if version in _UPGRADES:
        for step in range(version, FORMAT):
            statements += _UPGRADES[step]
        statements.append(f"PRAGMA user_version = {FORMAT}")
    elif connection.execute("SELECT 1 FROM sqlite_master LIMIT 1").fetchone() is not None:
        raise sqlite3.DatabaseError("not a parkingd database")
    else:
        statements += _SCHEMA
    connection.execute("BEGIN IMMEDIATE")
    for statement in (*statements, *COUNTS_SCHEMA):
        connection.execute(statement)
    connection.execute("COMMIT")
