"""Keeps a journal from using a number twice.

A restored, rebuilt or new database cannot know which numbers its node has given out. Its node takes
a new replica id, and then continues at a number from the clock, which grows faster than any
journal. So a reader's old position is merely behind. The numbers that were skipped form a *gap*.

The functions with a connection raise sqlite3.Error.
"""

import sqlite3
from typing import Final

from parkingd.core.time.ids import SEQ_MAX, ReplicaId, replica_hex
from parkingd.storage.disk.failures import decoding
from parkingd.storage.history.journal_table import greatest_seq, put_used_seq

type Gaps = tuple[tuple[int, int], ...]
"""Ascending pairs: the number before a gap, and the last number in it."""

EPOCH_MS: Final = 1_767_225_600_000
"""The start of 2026."""
LINES_PER_MS: Final = 100
"""More than a node can write."""
START_MAX: Final = SEQ_MAX // 2
"""A clock reaches it in 2070. Other nodes accept a denial's number up to `SEQ_MAX`, which is also
exact as a floating-point number, and so in every reader of JSON."""

GAP_SCHEMA: Final = (
    "CREATE TABLE IF NOT EXISTS journal_gap (after INTEGER PRIMARY KEY, upto INTEGER NOT NULL,"
    " replica TEXT NOT NULL)"
)


def seq_of_clock(wall_ms: int) -> int:
    """A number above all that a journal has used by this time."""
    return min(max(0, wall_ms - EPOCH_MS) * LINES_PER_MS, START_MAX)


def skip_used(connection: sqlite3.Connection, replica: ReplicaId, wall_ms: int) -> None:
    """Skip the numbers that this node may have used before it took this replica id, in the open
    transaction."""
    # Damage may have taken the lines and the greatest number, and left the gaps.
    after = max([greatest_seq(connection), *(last for _, last in stored_gaps(connection))])
    upto = seq_of_clock(wall_ms)
    if upto > after:
        row = after, upto, replica_hex(replica)
        connection.execute("INSERT INTO journal_gap VALUES (?, ?, ?)", row)
    if used := max(after, upto):
        put_used_seq(connection, used)


def stored_gaps(connection: sqlite3.Connection) -> Gaps:
    """The gaps of this journal."""
    with decoding("a gap of the journal"):
        rows = connection.execute("SELECT after, upto FROM journal_gap ORDER BY 1")
        return tuple((int(after), int(upto)) for after, upto in rows)


def used_between(gaps: Gaps, after: int, upto: int) -> int:
    """How many numbers above ``after`` and up to ``upto`` are in no gap."""
    skipped = sum(max(0, min(upto, last) - max(after, before)) for before, last in gaps)
    return max(0, upto - after - skipped)
