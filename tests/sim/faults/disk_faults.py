"""More disk faults: a disk hangs, is full at startup, is rolled back or is cloned.

A rollback models a virtual machine restored from a snapshot, or a memory card restored from an
image. A clone models a card copied into another machine. Neither is always detectable from the
disk, and the peers that know the replica's highest seq may be unreachable.
"""

import random
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from tests.sim.engine.disk import Image
    from tests.sim.engine.machine import Machine
    from tests.sim.faults.nemesis import Nemesis


class DiskFaults:
    """Injects these faults into the disks of one cluster."""

    def __init__(self, nemesis: Nemesis) -> None:
        self._nemesis = nemesis
        self._cluster = nemesis.cluster

    def hang(self, rng: random.Random) -> None:
        """Block all writes to one disk for a while, without an error."""
        cluster = self._cluster
        machine = rng.choice(cluster.machines)
        if not machine.disk_hangs(cluster.time_ms):
            lasts_ms = min(rng.randrange(5_000, 60_000), cluster.episode_left_ms)
            machine.disk_hangs_until_ms = cluster.time_ms + lasts_ms
            cluster.trace_line(machine, "disk", f"hangs for {lasts_ms} ms")

    def start_full(self, rng: random.Random) -> None:
        """Power a machine off, and restart it with a full disk."""
        cluster = self._cluster
        machine = rng.choice(cluster.machines)
        if machine.node is None or machine.disk_full or machine.settings.ephemeral:
            return
        cluster.kill(machine, keep=True, torn=False, off=True)
        cluster.fill_disk(machine)
        begins_ms = cluster.time_ms + rng.randrange(500, 5_000)
        cluster.at(begins_ms, cluster.start, machine)
        cluster.at(begins_ms + rng.randrange(500, 30_000), cluster.free_disk, machine)

    def restore_backup(self, rng: random.Random) -> None:
        """Back a disk up, and restore the backup some seconds later."""
        cluster = self._cluster
        machine = rng.choice(cluster.machines)
        if machine.node is None or machine.settings.ephemeral:
            return
        image, generation = machine.disk.snapshot(), machine.disk_generation

        def restore() -> None:
            if machine.node is not None and machine.disk_generation == generation:
                cluster.kill(machine, keep=False, torn=False)
                machine.disk.restore(image, noticed=True)
                cluster.trace_line(machine, "disk", "is restored from a backup")
                cluster.at(cluster.time_ms + rng.randrange(100, 5_000), cluster.start, machine)

        cluster.at(cluster.time_ms + rng.randrange(min(20_000, cluster.episode_left_ms)), restore)

    def roll_back(self, rng: random.Random) -> None:
        """Roll a disk back. In half of the cases its node restarts partitioned from all peers."""
        cluster = self._cluster
        machine = rng.choice(cluster.machines)
        if machine.node is None or machine.settings.ephemeral:
            return
        after_ms = rng.choice((1_000, 10_000, 30_000)) + rng.randrange(1_000)
        alone_ms = rng.choice((0, 0, 4_000, 20_000))
        copy = (machine.disk.snapshot(), machine.disk_generation)
        if after_ms < cluster.episode_left_ms:
            cluster.at(cluster.time_ms + after_ms, self._restore, machine, *copy, alone_ms)

    def _restore(self, machine: Machine, image: Image, disk_generation: int, alone_ms: int) -> None:
        cluster = self._cluster
        if machine.node is None or machine.disk_generation != disk_generation:
            return
        cluster.kill(machine, keep=True, torn=False, off=True)
        cluster.lose(machine)
        # A node whose roster has no peers cannot wait for them, and proceeds with those in reach.
        machine.disk.restore(image, noticed=image.has_no_peers())
        cluster.checkers.rolled_back.add(machine.index)
        cluster.trace_line(
            machine, "disk", f"is rolled back, and the node is isolated for {alone_ms} ms"
        )
        if alone_ms:
            self._nemesis.isolate(machine, alone_ms)
        cluster.at(cluster.time_ms + 100, cluster.start, machine)

    def clone(self, rng: random.Random) -> None:
        """Replace a machine's disk with a clone of the disk of another running machine."""
        cluster = self._cluster
        origin, machine = rng.sample(cluster.machines, 2)
        if origin.node is None or machine.node is None:
            return
        if origin.settings.ephemeral or machine.settings.ephemeral:
            return
        cluster.kill(machine, keep=False, torn=False, off=True)
        image = origin.disk.snapshot()
        is_noticed = rng.random() < 0.3 or image.has_no_peers()  # See `_restore`.
        machine.disk.restore(image, noticed=is_noticed)
        seen = "" if is_noticed else ", unnoticed"
        cluster.trace_line(machine, "disk", f"is a clone of the disk of {origin.name}{seen}")
        if rng.random() < 0.5:
            self._nemesis.isolate(machine, rng.choice((4_000, 20_000)))
        cluster.at(cluster.time_ms + 100, cluster.start, machine)
