"""Where a stored journal begins. The retention period alone does not say that: it may have been
raised, or the lines may come from a node that keeps fewer days."""

import sqlite3

from parkingd.protocol.api.event_types import QUARTER_MS
from parkingd.storage.history.counts_table import counted_since_ms
from parkingd.storage.history.shared_lines import IS_SHARED


def shared_beginning_ms(connection: sqlite3.Connection) -> int:
    """The wall time at which the combined journal of all nodes begins: after the last quarter-hour
    that has lost lines, or else with its first line. 0 if it has never had one."""
    sql = f"SELECT at_ms FROM journal WHERE {IS_SHARED} ORDER BY at_ms LIMIT 1"
    times_ms: list[int] = [at_ms for (at_ms,) in connection.execute(sql)]
    sql = "SELECT quarter FROM quarter WHERE is_closed ORDER BY quarter DESC LIMIT 1"
    times_ms += [(quarter + 1) * QUARTER_MS for (quarter,) in connection.execute(sql)]
    return min(times_ms, default=0)


def own_beginning_ms(connection: sqlite3.Connection) -> int:
    """The wall time at which this node's own journal begins. That is later than
    `shared_beginning_ms` if the node has joined later."""
    return max(shared_beginning_ms(connection), counted_since_ms(connection) or 0)
