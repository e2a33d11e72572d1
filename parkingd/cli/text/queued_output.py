"""Non-blocking standard output and standard error for the daemon, written by a separate thread.

A write to a paused terminal (Ctrl-S) or an unread pipe blocks. The daemon's event loop serves gates
and must never block, so within `queued_output` both `print` and the log append to one queue, which
a thread writes in order.

The queue is bounded. Lines that do not fit are dropped and counted, and once half of the queue has
drained, the count is written in their place. At exit the queue is flushed for as long as the
readers make progress.
"""

import io
import os
import select
import sys
import threading
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Final, TextIO, cast

QUEUE_BYTES_MAX: Final = 1024 * 1024
"""About 5,000 log lines: hours of a quiet car park, minutes of a busy one."""

FLUSH_TIMEOUT_S: Final = 2.0
"""At exit, the flush is abandoned if a reader makes no progress for this long."""


@contextmanager
def queued_output() -> Iterator[None]:
    """Replace both standard streams for the duration of the block. A stream without a file
    descriptor, as in tests, is left unchanged.
    """
    before = sys.stdout, sys.stderr
    writer = _Writer()
    sys.stdout, sys.stderr = (_queued(stream, writer) for stream in before)
    try:
        yield
    finally:
        if writer.close():
            sys.stdout, sys.stderr = before


class QueuedStream(io.TextIOBase):
    """A text stream whose `write` never blocks."""

    def __init__(self, fd: int, encoding: str, writer: _Writer) -> None:
        super().__init__()
        self._fd = fd
        self._encoding = encoding
        self._writer = writer
        self._partial_line = ""
        """The incomplete last line: `print` writes the newline separately."""

    def write(self, text: str) -> int:
        """Queue the lines that are complete."""
        lines, end, self._partial_line = (self._partial_line + text).rpartition("\n")
        if end:
            self._writer.put(self._fd, (lines + end).encode(self._encoding, "backslashreplace"))
        return len(text)

    def flush(self) -> None:
        """Also queue an incomplete line, such as a prompt."""
        text, self._partial_line = self._partial_line, ""
        if text:
            self._writer.put(self._fd, text.encode(self._encoding, "backslashreplace"))

    def fileno(self) -> int:
        """The descriptor of the file behind this stream."""
        return self._fd

    def isatty(self) -> bool:
        """Whether the file behind this stream is a terminal."""
        return os.isatty(self._fd)

    def writable(self) -> bool:
        """A queued stream is always writable."""
        return True

    def set_loss_formatter(self, describe: Callable[[int], str]) -> None:
        """Set the function that formats the notice for a number of dropped lines."""
        self._writer.loss_line = lambda count: (self._fd, f"{describe(count)}\n".encode())


def _queued(stream: TextIO, writer: _Writer) -> TextIO:
    try:
        fd = stream.fileno()
    except OSError, ValueError:
        return stream
    stream.flush()
    return cast(TextIO, QueuedStream(fd, stream.encoding or "utf-8", writer))


class _Writer:
    """The queue and its thread."""

    def __init__(self) -> None:
        self.loss_line: Callable[[int], tuple[int, bytes]] = lambda count: (2, b"")
        self._queue: deque[tuple[int, bytes]] = deque()
        """The first item is being written."""
        self._bytes = 0
        self._lost = 0
        """Lines dropped since the queue filled up. New lines are dropped until it is half empty."""
        self._written = 0
        self._is_ending = False
        self._changed = threading.Condition()
        self._thread = threading.Thread(target=self._run, name="output", daemon=True)
        self._thread.start()

    def put(self, fd: int, lines: bytes) -> None:
        """Queue the lines, or drop them if the queue is full. Never blocks."""
        with self._changed:
            if self._lost or (self._queue and self._bytes + len(lines) > QUEUE_BYTES_MAX):
                self._lost += lines.count(b"\n")
            else:
                self._append(fd, lines)

    def close(self) -> bool:
        """Flush the queue and stop the thread; False if a reader is blocked."""
        with self._changed:
            self._is_ending = True
            self._changed.notify()
        written = -1
        while self._thread.is_alive() and written != self._written:
            written = self._written
            self._thread.join(FLUSH_TIMEOUT_S)
        return not self._thread.is_alive()

    def _append(self, fd: int, lines: bytes) -> None:
        self._queue.append((fd, lines))
        self._bytes += len(lines)
        self._changed.notify()

    def _run(self) -> None:
        while True:
            with self._changed:
                while not self._queue and not self._is_ending:
                    self._changed.wait()
                if not self._queue:
                    return
                fd, lines = self._queue[0]
            _write(fd, lines)
            with self._changed:
                self._queue.popleft()
                self._bytes -= len(lines)
                self._written += 1
                if self._lost and self._bytes <= QUEUE_BYTES_MAX // 2:
                    self._append(*self.loss_line(self._lost))
                    self._lost = 0


def _write(fd: int, lines: bytes) -> None:
    """Write all lines, blocking if necessary. On an error such as a full disk they are dropped."""
    left = memoryview(lines)
    while left:
        try:
            left = left[os.write(fd, left) :]
        except BlockingIOError:
            select.select((), (fd,), ())
        except OSError:
            return
