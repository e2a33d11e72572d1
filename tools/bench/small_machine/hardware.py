"""Imitates a small machine with cgroup v1: a CPU quota, and ext4 on a throttled loop device."""

import os
import time
import uuid
from contextlib import ExitStack, closing
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from parkingd.storage.disk.files import evict_from_cache
from tests.system.net.mixture.disks import Disk
from tests.system.net.network import Machine, kill_processes, run
from tools.bench.figures import Unavailable

CPU: Final = Path("/sys/fs/cgroup/cpu")
BLKIO: Final = Path("/sys/fs/cgroup/blkio")
PERIOD_US: Final = 20_000
"""The period of the quota. A short one resembles a slow core more than a fast one with pauses."""
CORE_SHARE: Final = 0.25
CARD_LIMITS: Final = {"write_bps": 5_000_000, "write_iops": 500, "read_bps": 20_000_000}
"""The 500 writes a second are the minimum of the application class A1."""
CARD_BYTES: Final = 1 << 30
BOOT_ID: Final = Path("/proc/sys/kernel/random/boot_id")


@dataclass(frozen=True, slots=True)
class _InGroup(Machine):
    """A machine whose programs start in a cgroup, and read their boot id from a file."""

    group: Path = CPU
    boot_id: Path = BOOT_ID

    @property
    def prefix(self) -> tuple[str, ...]:
        enter = f'echo $$ > {self.group}/cgroup.procs && exec "$@"'
        # `ip netns exec` gives its program mounts of its own.
        boot = f'mount --bind {self.boot_id} {BOOT_ID} && exec "$@"'
        inside = ("ip", "netns", "exec", self.namespace, "sh", "-c", boot, "sh")
        return ("sh", "-c", enter, "sh", *inside)


class SmallMachine:
    """One machine. It has the full speed of this one until `slow_down`."""

    def __init__(self, host: Machine, folder: Path, cleanup: ExitStack) -> None:
        if not (CPU / "cpu.cfs_quota_us").exists() or not BLKIO.is_dir():
            raise Unavailable("needs the controllers cpu and blkio of cgroup v1")
        self.host = host
        try:
            self._card = cleanup.enter_context(closing(Disk(folder, CARD_BYTES)))
            (group := CPU / host.namespace).mkdir()
        except (OSError, RuntimeError) as error:
            raise Unavailable(f"needs root, cgroups and a loop device: {error}") from error
        cleanup.callback(group.rmdir)
        self.limited = _InGroup(host.namespace, host.address, host.port, group, folder / "boot-id")
        """The machine for the daemon, which has the quota."""
        self.renew_boot_id()
        self.data = self._card.data
        device = self.data.parent.stat().st_dev
        self._device = f"{os.major(device)}:{os.minor(device)}"

    def renew_boot_id(self) -> None:
        """Make the daemon's next start the first after a boot."""
        self.limited.boot_id.write_text(f"{uuid.uuid4()}\n")

    def slow_down(self, cleanup: ExitStack) -> None:
        """Apply the limits, until ``cleanup`` ends."""
        run("sync", "--file-system", str(self.data))
        cleanup.callback(self._limit, is_slow=False)
        self._limit(is_slow=True)

    def _limit(self, *, is_slow: bool) -> None:
        (self.limited.group / "cpu.cfs_period_us").write_text(str(PERIOD_US))
        quota_us = round(CORE_SHARE * PERIOD_US) if is_slow else -1
        (self.limited.group / "cpu.cfs_quota_us").write_text(str(quota_us))
        # The limits name only this loop device. They are set in the root group, so that the
        # kernel's own writeback waits in the same queue as the daemon.
        for name, limit in CARD_LIMITS.items():
            line = f"{self._device} {limit if is_slow else 0}"
            (BLKIO / f"blkio.throttle.{name}_device").write_text(line)

    def stall(self, seconds: float) -> None:
        """Let the card accept no write for this time."""
        self._card.hang()
        try:
            time.sleep(seconds)
        finally:
            self._card.resume()

    def kill(self) -> None:
        """End every program of the machine."""
        kill_processes(self.host.namespace)

    def forget_cache(self) -> None:
        """Make the next start read its database from the card, as after a boot."""
        run("sync", "--file-system", str(self.data))
        for path in self.data.parent.glob("*/parkingd.db*"):
            evict_from_cache(path)
