"""The memory that the rows of a database take while a node starts."""

import gc
import tracemalloc
from contextlib import closing
from pathlib import Path

import pytest

from parkingd.protocol.api.effects import Persist
from parkingd.storage.state.database import Database
from parkingd.storage.state.loaded_rows import PAGE_ROWS

ROWS = PAGE_ROWS + 1
RECORDS = tuple((it, seq, b"%050d" % seq) for it in (7, 2**64 - 2) for seq in range(1, ROWS + 1))
REQUESTS = tuple((b"%016d" % number, b"%050d" % number) for number in range(ROWS))


@pytest.mark.slow
def test_loaded_rows_are_compact_and_are_freed_as_they_are_read(tmp_path: Path) -> None:
    with closing(Database.open(tmp_path / "db")) as database:
        database.begin()
        database.apply(Persist(records=RECORDS, requests=REQUESTS))
        database.commit()
        tracemalloc.start()
        try:
            contents = database.load()
            loaded_bytes, _ = tracemalloc.get_traced_memory()
            assert tuple(contents.records) == RECORDS
            assert tuple(contents.requests) == REQUESTS
            gc.collect()  # Empties the free lists of the interpreter.
            remaining_bytes, _ = tracemalloc.get_traced_memory()
        finally:
            tracemalloc.stop()
    assert loaded_bytes < 100 * (len(RECORDS) + len(REQUESTS))
    assert remaining_bytes < loaded_bytes / 10
    with pytest.raises(RuntimeError, match="read before"):
        tuple(contents.records)
