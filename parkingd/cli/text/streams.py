"""Handles standard streams that are closed from the start (``>&-``), or that fail later."""

import os
import sys
from collections.abc import Buffer
from io import FileIO, TextIOWrapper
from typing import TextIO


def replace_closed_streams() -> None:
    """Reopen closed streams on ``/dev/null`` before a file or socket reuses their descriptors."""
    if sys.stdin is None:
        sys.stdin = open(os.devnull)  # noqa: SIM115 - open as long as this process lives
    if sys.stdout is None:
        sys.stdout = open(os.devnull, "w")  # noqa: SIM115
    if sys.stderr is None:
        sys.stderr = open(os.devnull, "w")  # noqa: SIM115


class _GuardedFile(FileIO):
    """Records the first error of a write instead of raising it, and discards all later output.

    The descriptor is left as it is, so code that writes to it directly still gets the error.
    """

    def __init__(self, stream: TextIO) -> None:
        super().__init__(stream.fileno(), "w", closefd=False)
        self._owner = stream  # It may close the descriptor when it is collected.
        self.error: OSError | None = None

    def write(self, data: Buffer, /) -> int:
        unwritten = whole = memoryview(data)
        try:
            while unwritten and self.error is None:
                unwritten = unwritten[os.write(self.fileno(), unwritten) :]
        except OSError as error:
            self.error = error
        return whole.nbytes


def guarded(stream: TextIO) -> TextIO:
    """A replacement for an output stream, on which printing never raises: neither for a failed
    write (see `write_error`), nor for a character that the encoding lacks. Only a terminal keeps
    the encoding of the locale; a file or a pipe gets UTF-8, so that no plate changes."""
    if not isinstance(stream, TextIOWrapper):
        return stream
    stream.flush()
    return TextIOWrapper(
        _GuardedFile(stream),
        stream.encoding if stream.isatty() else "utf-8",
        errors="backslashreplace",
        line_buffering=stream.line_buffering,
        write_through=stream.write_through,
    )


def write_error(stream: TextIO) -> OSError | None:
    """The error since which a `guarded` stream discards its output, if there was one."""
    file = getattr(stream, "buffer", None)
    return file.error if isinstance(file, _GuardedFile) else None
