"""The number of days that the journal keeps. It is stored with the lines, and so in each backup, so
that a start without the setting deletes nothing that the node was told to keep."""

import sqlite3
from typing import Final

RETENTION_SCHEMA: Final = (
    "CREATE TABLE IF NOT EXISTS retention (name TEXT PRIMARY KEY, days INTEGER NOT NULL)"
    " WITHOUT ROWID"
)


def settle_days(connection: sqlite3.Connection, given: int | None) -> int | None:
    """Store the given days, in the open transaction. Returns the stored days; None if none were
    ever given. Raises sqlite3.Error."""
    if given is not None:
        connection.execute("REPLACE INTO retention VALUES ('journal', ?)", (given,))
    sql = "SELECT max(days) FROM retention WHERE typeof(days) = 'integer' AND days > 0"
    days: int | None = connection.execute(sql).fetchone()[0]
    return days
