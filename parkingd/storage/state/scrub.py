"""Removes the last traces of erased plates from the database file and its WAL.

SQLite overwrites a deleted row with zeros (``secure_delete``). Two kinds of copies survive that:
old frames of the WAL, and rows that a page split has moved, whose old bytes stay in the free space
of a page. ``VACUUM`` would remove both, but it writes the whole file twice and blocks every commit
meanwhile. So each step empties the WAL, and then zeroes the free space of some pages directly in
the file. SQLite never reads those bytes, so a crash during such a write does no harm.
"""

import os
from collections.abc import Iterator

from parkingd.storage.state.database import Database
from parkingd.storage.state.database_format import OVERWRITES
from parkingd.storage.state.pages import unused_spans
from parkingd.system.pace import STEP_BYTES


def scrub_in_steps(database: Database) -> Iterator[None]:
    """Scrub the file. Transactions may commit between steps. Raises sqlite3.Error and OSError."""
    connection, file = database.connection, database.descriptor
    (mark,) = connection.execute("PRAGMA application_id").fetchone()
    if mark != OVERWRITES:  # Whole pages of deleted rows may remain.
        connection.execute("PRAGMA temp_store = FILE")  # It makes a copy of the database.
        try:
            connection.execute("VACUUM")
        finally:
            connection.execute("PRAGMA temp_store = MEMORY")
        connection.execute(f"PRAGMA application_id = {OVERWRITES}")
    offset = size = database.page_bytes  # The first page holds only the schema.
    while True:
        database.checkpoint()
        pages = os.pread(file, STEP_BYTES, offset)
        if not pages:
            return
        is_written = False
        for at in range(0, len(pages) - size + 1, size):
            page = pages[at : at + size]
            for start, end in unused_spans(page):
                if page.count(0, start, end) < end - start:
                    os.pwrite(file, bytes(end - start), offset + at + start)
                    is_written = True
        if is_written:
            connection.execute("PRAGMA shrink_memory")  # A cached page would bring the bytes back.
            os.fsync(file)
        offset += len(pages)
        yield
