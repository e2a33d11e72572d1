"""Writes a large file in synced steps, so that no commit on the same disk waits for all of it."""

import os
from typing import IO

from parkingd.system.pace import STEP_BYTES, Pace


class PacedWriter:
    """Writes to a file by the rule of `system.pace`. It blocks the calling thread."""

    def __init__(self, file: IO[bytes], *, is_urgent: bool) -> None:
        self._file = file
        self._is_urgent = is_urgent
        self._unsynced = 0
        self._pace = Pace()
        self._pace.begin_step()

    def write(self, data: bytes) -> int:
        """Write data of at most `STEP_BYTES`, and return its size. Raises OSError."""
        if self._unsynced + len(data) > STEP_BYTES:
            self.sync()
            self._pace.sleep_between_steps(is_urgent=self._is_urgent)
        self._unsynced += len(data)
        return self._file.write(data)

    def sync(self) -> None:
        """Wait until all data is on the disk. Raises OSError."""
        self._file.flush()
        os.fsync(self._file.fileno())
        self._unsynced = 0
