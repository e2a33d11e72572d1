"""Reads SQLite's write-ahead log without SQLite (https://www.sqlite.org/fileformat.html, part 4).

SQLite ends its recovery at the first frame with a wrong checksum, and silently discards the rest.
That is right for the torn last transaction of a power cut. If later transactions follow, however,
the frame was damaged after its commit, and acknowledged events would be lost.
"""

import struct
from collections.abc import Iterable, Iterator
from itertools import pairwise
from pathlib import Path
from typing import BinaryIO, Final, NamedTuple

PAGE_SIZES: Final = (1_024, 4_096)
"""A new database has the first page size, and a database of version 0.1.0 or 0.2.0 the second. A
car changes a few bytes in each of some eight pages, and a commit writes those pages whole."""

_HEADER_BYTES: Final = 32
_FRAME_HEADER: Final = struct.Struct(">II8sII")
_BIG_ENDIAN_MAGIC: Final = b"\x37\x7f\x06\x83"


class Frame(NamedTuple):
    """The header of one frame."""

    page: int
    database_pages: int
    """The size of the database if this frame commits a transaction; otherwise 0."""
    salt: bytes
    checksum: tuple[int, int]
    offset: int
    """Where the page begins in the file."""
    size: int


def wal_of(database: Path) -> Path:
    """The path of the WAL of this database."""
    return database.with_name(database.name + "-wal")


def read_at(file: BinaryIO, offset: int, size: int) -> bytes:
    """These bytes of a file. Bytes that are missing or cannot be read are zeros."""
    try:
        file.seek(offset)
        return file.read(size).ljust(size, b"\0")
    except OSError:
        return bytes(size)


def committed_frames(file: BinaryIO) -> list[Frame]:
    """The frames up to the last commit, whether or not their checksums are right."""
    header = read_at(file, 0, _HEADER_BYTES)
    if _is_header_intact(header):
        frames = _with_salt(_frames(file, int.from_bytes(header[8:12], "big")), header[16:24])
    else:
        frames = max((_without_header(file, size) for size in PAGE_SIZES), key=len)
    while frames and not frames[-1].database_pages:
        frames.pop()
    return frames


def hides_commits(database: Path) -> bool:
    """Whether SQLite would discard transactions of this WAL that were completely committed. Takes
    about 30 ms for each MiB; there is no WAL after a clean stop. Raises OSError."""
    if not wal_of(database).exists():
        return False
    with wal_of(database).open("rb", buffering=0) as file:
        frames = committed_frames(file)
        if frames and database.stat().st_size == 0:
            return True
        header = read_at(file, 0, _HEADER_BYTES)
        valid = _count_valid(file, header, frames) if _is_header_intact(header) else 0
    return sum(1 for frame in frames[valid:] if frame.database_pages) > 1


def _frames(file: BinaryIO, page_bytes: int) -> Iterator[Frame]:
    frame_bytes = _FRAME_HEADER.size + page_bytes
    for at in range(_HEADER_BYTES, file.seek(0, 2) - frame_bytes + 1, frame_bytes):
        page, pages, salt, low, high = _FRAME_HEADER.unpack(read_at(file, at, _FRAME_HEADER.size))
        yield Frame(page, pages, salt, (low, high), at + _FRAME_HEADER.size, page_bytes)


def _with_salt(frames: Iterable[Frame], salt: bytes) -> list[Frame]:
    return [frame for frame in frames if frame.salt == salt and frame.page]


def _without_header(file: BinaryIO, page_bytes: int) -> list[Frame]:
    """The frames of a WAL whose header is damaged, assuming this page size.

    Valid frames are recognised by their salt. The damage may reach into the first frames, so the
    salt is taken from the first two neighbouring frames that agree on it.
    """
    frames = list(_frames(file, page_bytes))
    salts = (a.salt for a, b in pairwise(frames) if a.salt == b.salt and any(a.salt))
    return _with_salt(frames, next(salts, b""))


def _count_valid(file: BinaryIO, header: bytes, frames: list[Frame]) -> int:
    """How many of the first frames form an unbroken chain of checksums."""
    checksum = _checksum(header, header[:24], (0, 0))
    for count, frame in enumerate(frames):
        frame_bytes = _FRAME_HEADER.size + frame.size
        content = read_at(file, _HEADER_BYTES + count * frame_bytes, frame_bytes)
        checksum = _checksum(header, content[:8] + content[_FRAME_HEADER.size :], checksum)
        if checksum != frame.checksum:
            return count
    return len(frames)


def _is_header_intact(header: bytes) -> bool:
    return any(header) and _checksum(header, header[:24], (0, 0)) == struct.unpack(
        ">II", header[24:]
    )


def _checksum(header: bytes, content: bytes, start: tuple[int, int]) -> tuple[int, int]:
    low, high = start
    words = ">II" if header.startswith(_BIG_ENDIAN_MAGIC) else "<II"
    for first, second in struct.iter_unpack(words, content):
        low = (low + first + high) & 0xFFFFFFFF
        high = (high + second + low) & 0xFFFFFFFF
    return low, high
