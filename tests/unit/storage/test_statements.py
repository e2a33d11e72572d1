"""Multi-row insert statements."""

import sqlite3
from contextlib import closing

import pytest

from parkingd.storage.disk.statements import insert_rows


@pytest.fixture
def connection():
    with closing(sqlite3.connect(":memory:")) as opened:
        opened.execute("CREATE TABLE car (n INTEGER PRIMARY KEY, lane TEXT, plate TEXT)")
        yield opened


@pytest.mark.parametrize("count", [1, 2, 3, 4, 5, 513, 1_024])
def test_a_statement_inserts_no_rows_for_its_unused_capacity(connection, count):
    rows = [(n, None if n % 2 else "north", f"{n:04d}") for n in range(1, count + 1)]
    insert_rows(connection, "car", rows)
    assert connection.execute("SELECT * FROM car").fetchall() == rows


def test_a_statement_is_compiled_once_for_all_counts_that_fit_it(connection):
    """SQLite calls the authorizer only while it compiles a statement."""
    actions = []
    connection.set_authorizer(lambda action, *_: actions.append(action) or sqlite3.SQLITE_OK)
    for count in (5, 6, 7, 8, 8):
        insert_rows(connection, "car", [(n, "north", "AB1") for n in range(count)])
    assert actions.count(sqlite3.SQLITE_INSERT) == 1
