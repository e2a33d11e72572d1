"""A scripted site that is switched off every night, and what a car costs there."""

from collections.abc import Iterable
from contextlib import closing
from pathlib import Path
from tempfile import TemporaryDirectory

from parkingd.carpark.api.commands import Leave
from parkingd.protocol.api.effects import Persist
from parkingd.storage.state.database import Database
from tests.support.scripted import Box
from tests.support.watching import wait_until


def switch_off(boxes: Iterable[Box], *, is_clean: bool) -> None:
    """Stop the nodes one after the other, or cut the power of all at once."""
    for box in boxes:
        if is_clean:
            box.submit(Leave())
            wait_until(box.stage, lambda box=box: not box.runs)
            box.disk.close()
        box.stop()


def switch_on(boxes: Iterable[Box], gap_ms: int = 3_000) -> None:
    """Start the nodes, and let this time pass after each."""
    for box in boxes:
        box.start(knows=[name for name in box.stage.boxes if name != box.name])
        box.stage.pass_ms(gap_ms)


def id_count(box: Box) -> int:
    """The replica ids in this node's record."""
    return len(box.node.state.context.vector)


def commit_bytes(box: Box, plate: str) -> int:
    """Record a car. Returns what SQLite writes for it into a file with the node's meta values."""
    before = Persist(meta=tuple(box.disk.snapshot().meta.items()))
    box.batches.clear()
    box.track(plate)
    with TemporaryDirectory() as folder, closing(Database.open(Path(folder, "db"))) as database:
        for batch in (before, box.batches[0]):
            database.checkpoint()
            database.begin()
            database.apply(batch)
            database.commit()
        return Path(folder, "db-wal").stat().st_size
