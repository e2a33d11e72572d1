"""The numbers that a journal skips, after damage has taken a part of its tables."""

import contextlib

import pytest

from parkingd.storage.history import journal_numbers
from parkingd.storage.history.journal_table import greatest_seq
from parkingd.storage.state.database import Database

FIRST_MS = journal_numbers.EPOCH_MS + 1_000


@pytest.mark.parametrize("later_ms", [500, -500], ids=["later", "with a clock that is behind"])
def test_a_gap_that_has_survived_its_lines_is_not_used_again(tmp_path, later_ms):
    with contextlib.closing(Database.open(tmp_path / "parkingd.db")) as database:
        connection = database.connection
        journal_numbers.skip_used(connection, 1, FIRST_MS)
        first = greatest_seq(connection)
        connection.execute("DELETE FROM meta")
        journal_numbers.skip_used(connection, 2, FIRST_MS + later_ms)
        assert greatest_seq(connection) == max(
            first, journal_numbers.seq_of_clock(FIRST_MS + later_ms)
        )
        assert journal_numbers.used_between(journal_numbers.stored_gaps(connection), 0, first) == 0
