"""Opens the file of a list, or standard input, so that it can be read twice."""

import shutil
import sys
import tempfile
from contextlib import AbstractContextManager
from typing import IO, Final

from parkingd.errors import UsageError
from parkingd.system.text_files import decoded

READ_BYTES: Final = 1024 * 1024
SPOOL_BYTES_MAX: Final = 16 * 1024 * 1024
"""Standard input up to this size stays in memory."""


def open_file(name: str) -> AbstractContextManager[IO[bytes]]:
    """The file, or a temporary copy if it is not seekable. Raises UsageError."""
    try:
        if name == "-":
            return _spooled(sys.stdin.buffer)
        source = open(name, "rb")  # noqa: SIM115 - the caller closes it
        if source.seekable():
            return source
        with source:
            return _spooled(source)
    except OSError as error:
        raise UsageError(
            f"cannot read {name}: {error.strerror}", "give a readable file, or - for standard input"
        ) from error


def read_text(name: str, bytes_max: int) -> str:
    """The whole text of a small file. Raises UsageError."""
    with open_file(name) as source:
        content = source.read(bytes_max + 1)
    if len(content) > bytes_max:
        raise UsageError(f"{name} has more than {bytes_max:,} bytes", "shorten it")
    try:
        return decoded(content)
    except UnicodeDecodeError:
        raise UsageError(f"{name} is not text", "save it as UTF-8") from None


def _spooled(source: IO[bytes]) -> IO[bytes]:
    copy = tempfile.SpooledTemporaryFile(SPOOL_BYTES_MAX)  # noqa: SIM115 - the caller closes it
    shutil.copyfileobj(source, copy, READ_BYTES)
    copy.seek(0)
    return copy


def size_of(source: IO[bytes]) -> int:
    """The size of the file in bytes. Reads the whole file and rewinds it, so that a read error is
    detected before anything is recorded. Raises UsageError."""
    size = 0
    try:
        while block := source.read(READ_BYTES):
            size += len(block)
        source.seek(0)
    except OSError as error:
        raise UsageError(
            f"cannot read the file: {error.strerror}", "try again, or copy it elsewhere first"
        ) from error
    return size
