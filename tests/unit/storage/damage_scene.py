"""A scripted pair of nodes, one of which has its data in a real database that a test can damage."""

import queue
import shutil
from collections import defaultdict
from collections.abc import Callable
from pathlib import Path

from parkingd.protocol.api.effects import StoredState
from parkingd.protocol.api.facts import Fact
from parkingd.storage.disk.data_dir import DataDir
from parkingd.storage.store import SqliteStore
from tests.sim.engine.disk import Image
from tests.support.polling import TIMEOUT_S, until
from tests.support.scripted import WALL_MS, Box, Stage

SECTOR = 512

SHARED = [f"SHARED{number:02}" for number in range(20)]
ALONE = [f"ALONE{number:02}" for number in range(8)]
INSIDE = {*SHARED[2:], *ALONE[1:]}


class Disk:
    """An open store, and the facts that it has reported."""

    def __init__(self, path: Path) -> None:
        self.facts: queue.SimpleQueue[Fact] = queue.SimpleQueue()
        self.data_dir = DataDir.open(path, cluster="c", name="n")
        self.store, self.state = SqliteStore.open(
            self.data_dir, wall_ms=WALL_MS, on_fact=self.facts.put
        )

    def write(self, box: Box, first: int = 0) -> None:
        """Commit the batches of this node, one by one."""
        for batch in box.batches[first:]:
            self.store.submit(batch._replace(replica=None))
            until(lambda: self.store.queued == 0 or batch.open_ended, pause_s_max=0.001)  # noqa: B023

    def close(self) -> StoredState:
        """Close the store, and return the state with which it was opened."""
        assert self.store.close(TIMEOUT_S)
        self.data_dir.close()
        return self.state


def pair() -> tuple[Box, Box]:
    """Two nodes with a common past. Only ``a`` has its latest entries and exits."""
    stage = Stage()
    a, b = stage.found("a", "b", spaces=77)
    stage.pass_ms(2_000)
    for number, plate in enumerate(SHARED):
        (a, b)[number % 2].track(plate)
    stage.pass_ms(100)
    a.exit(SHARED[0])
    stage.pass_ms(4_000)
    stage.partition("b")
    for plate in ALONE:
        a.track(plate)
    a.exit(SHARED[1], b"1" * 16)
    a.exit(ALONE[0], b"2" * 16)
    return a, b


def save(box: Box, path: Path, *, is_killed: bool = False) -> Path:
    """Write the data directory of this node, as a clean stop or a kill leaves it."""
    disk = Disk(path / "running")
    disk.write(box)
    if not is_killed:
        disk.close()
    saved = Path(shutil.copytree(path / "running", path / "saved"))
    disk.close()
    return saved


def damaged_copy(saved: Path, name: str, change: Callable[[bytes], bytes]) -> Path:
    """A copy of this data directory in which one file is changed."""
    copy = saved.with_name("damaged")
    shutil.rmtree(copy, ignore_errors=True)
    shutil.copytree(saved, copy)
    (copy / name).write_bytes(change((copy / name).read_bytes()))
    return copy


def zeroed(at: int) -> Callable[[bytes], bytes]:
    """The damage that zeroes the sector at this offset."""
    return lambda old: (old[:at] + bytes(SECTOR) + old[at + SECTOR :])[: len(old)]


def flipped(at: int) -> Callable[[bytes], bytes]:
    """The damage that changes one bit of a used byte in the sector at this offset."""

    def change(old: bytes) -> bytes:
        used = [place for place in range(at, min(len(old), at + SECTOR)) if old[place]]
        place = used[len(used) // 2]
        return old[:place] + bytes([old[place] ^ 2]) + old[place + 1 :]

    return change


def used_sectors(file: Path) -> list[int]:
    """The offsets of the sectors that are not all zeros."""
    content = file.read_bytes()
    return [at for at in range(0, len(content), SECTOR) if any(content[at : at + SECTOR])]


def restart_from(box: Box, path: Path, *knows: str) -> StoredState:
    """Restart this node with what the store loads from this data directory."""
    state = Disk(path).close()
    runs = defaultdict(list)
    for run in state.runs:
        runs[run.origin].append(run)
    image = Image(
        runs=dict(runs),
        records={(origin, seq): packed for origin, seq, packed in state.records},
        requests=dict(state.requests),
        meta=dict(state.meta),
        incarnation=box.incarnation,
    )
    box.stop()
    box.disk.restore(image, noticed=True)
    box.start(knows=knows)
    return state


def inside(box: Box) -> set[str]:
    """The plates of the cars that are inside at this node."""
    stays = box.node.state.stays
    return {stay.plate for plate in stays.plates() for stay in stays.visible(plate)}


def require_recovery(saved: Path, name: str, change: Callable[[bytes], bytes]) -> None:
    """After this damage of ``a``, both nodes end with every acknowledged event."""
    a, b = pair()
    restart_from(a, damaged_copy(saved, name, change), "b")
    a.stage.heal()
    a.stage.pass_ms(8_000)
    assert inside(a) == inside(b) == INSIDE
    assert a.node.state.checksum() == b.node.state.checksum()
    assert a.node.size == b.node.size
    assert a.node.state.metadata.spaces == 77
    assert a.node.is_synced()
