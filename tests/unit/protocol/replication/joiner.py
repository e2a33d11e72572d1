"""A scripted node that is about to receive a snapshot."""

from hashlib import blake2b

from parkingd.carpark.api.commands import ImportRows
from parkingd.carpark.api.list_arguments import ImportRow
from parkingd.carpark.api.outcomes import ImportResult
from parkingd.protocol.values.limits import CHUNK_RECORDS_MAX, IMPORT_ROWS_MAX
from parkingd.protocol.wire.messages import (
    Message,
    SnapshotChunk,
    SnapshotHeader,
    SnapshotRequest,
    SnapshotTrailer,
)
from tests.support.scripted import Box, Packet, Stage

PARTS = (SnapshotHeader, SnapshotChunk, SnapshotTrailer)
CARS = 2 * CHUNK_RECORDS_MAX + 10


def import_many(box: Box, count: int, first: int = 1) -> None:
    """Import cars with hashed request ids, which compress as badly as real ones."""
    for start in range(first, first + count, IMPORT_ROWS_MAX):
        rows = tuple(
            ImportRow(
                number, f"KA{number}", 1, None, blake2b(b"%d" % number, digest_size=16).digest()
            )
            for number in range(start, min(start + IMPORT_ROWS_MAX, first + count))
        )
        assert box.ask(ImportRows(rows), ImportResult).accepted == len(rows)


def a_joiner(cars: int = CARS, *, skew_ms: int = 0) -> tuple[Stage, Box, Box]:
    """A lot of two whose logs are empty, and a third node about to get its snapshot."""
    stage = Stage()
    a, _ = stage.found("a", "b")
    import_many(a, cars)
    a.exit("KA1")
    stage.pass_ms(8_000)
    stage.holds = PARTS
    c = stage.box("c", 3)
    c.skew_ms = skew_ms
    c.start(knows=["a"])
    for _ in range(50):
        if stage.waiting(SnapshotHeader):
            break
        stage.pass_ms(20)
    assert len(c.has_sent(SnapshotRequest)) == 1
    return stage, a, c


def deliver(stage: Stage, *kinds: type[Message], count: int = 100) -> int:
    """Deliver up to ``count`` held letters of these kinds, in order."""
    delivered = 0
    while delivered < count and (packets := stage.waiting(*kinds[:1]) if kinds else []):
        stage.deliver(packets[0])
        delivered += 1
    return delivered


def header(stage: Stage) -> Packet:
    (packet,) = stage.waiting(SnapshotHeader)
    return packet
