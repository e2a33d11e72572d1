"""Sends a backup to a client, one part for each request.

A thread reads the copy of the database, so the event loop never waits for the disk. Only one part
is in memory at a time. The copy is an open file without a name, so it vanishes when the thread
ends: after the last part, or after `IDLE_S` without a request.
"""

import contextlib
import os
import secrets
import threading
from collections.abc import Callable
from queue import Empty, SimpleQueue
from typing import BinaryIO, Final

from parkingd.carpark.api.commands import MakeBackup
from parkingd.carpark.api.document_shapes import BackupPart
from parkingd.control.server import ControlServer
from parkingd.errors import StorageError
from parkingd.protocol.api.outcome import ErrorCode, Failure

PART_BYTES: Final = 128 * 1024
IDLE_S: Final = 120.0
"""How long a copy waits for the next request. This is enough for a person to type a password for
the program that reads `backup -`."""

_EXPIRED: Final = Failure(ErrorCode.STORAGE_FAILED, "this backup has expired", "make another")


class BackupParts:
    """Serves the requests of the verb `backup` that have no path."""

    def __init__(self, control: ControlServer, open_copy: Callable[[], BinaryIO]) -> None:
        self._control = control
        self._open_copy = open_copy
        self._requests: dict[str, SimpleQueue[tuple[int, int]]] = {}
        """The handles and offsets that wait for each copy."""

    def serve(self, handle: int, verb: MakeBackup) -> None:
        """Reply with the requested part. Does not block."""
        copy = verb.copy
        if copy is None:
            copy = secrets.token_hex(8)
            self._requests[copy] = SimpleQueue()
            threading.Thread(target=self._send, args=(copy,), name="backup", daemon=True).start()
        if requests := self._requests.get(copy):
            requests.put((handle, verb.offset))
        else:
            self._control.reply(handle, _EXPIRED)

    def _send(self, copy: str) -> None:
        control, in_loop = self._control, self._control.loop.call_soon_threadsafe
        handle, offset = self._requests[copy].get()
        with contextlib.suppress(Empty, RuntimeError):  # The client or the event loop has ended.
            try:
                with self._open_copy() as file:
                    size = os.fstat(file.fileno()).st_size
                    while True:
                        data = os.pread(file.fileno(), PART_BYTES, offset)
                        in_loop(control.reply, handle, BackupPart(copy, data, size))
                        if offset + len(data) >= size:
                            break
                        handle, offset = self._requests[copy].get(timeout=IDLE_S)
            except (OSError, StorageError) as error:
                failure = Failure(ErrorCode.STORAGE_FAILED, str(error), getattr(error, "hint", ""))
                in_loop(control.reply, handle, failure)
        del self._requests[copy]
