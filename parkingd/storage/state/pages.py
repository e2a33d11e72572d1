"""Reads the b-tree pages of a database without SQLite (https://www.sqlite.org/fileformat.html).

SQLite reads nothing from a file whose first page is damaged, and nothing below a damaged inner
page. `readable_rows` therefore visits the pages in file order and decodes each cell by itself. It
needs no schema: the caller recognises a table by the types of its columns.
"""

import contextlib
import io
import struct
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import BinaryIO, Final

from parkingd.storage.history.shared_lines import FIRST_COPY
from parkingd.storage.state.checksums import Row
from parkingd.storage.state.wal_file import PAGE_SIZES, committed_frames, read_at, wal_of

INDEX_INNER: Final = 2
TABLE_INNER: Final = 5
INDEX_LEAF: Final = 10
TABLE_LEAF: Final = 13
"""The first byte of a b-tree page. A table WITHOUT ROWID is an index, with rows in inner pages."""

_MAGIC: Final = b"SQLite format 3\0"
_FILE_HEADER_BYTES: Final = 100
_HEADER_BYTES: Final = {INDEX_INNER: 12, TABLE_INNER: 12, INDEX_LEAF: 8, TABLE_LEAF: 8}
_INTEGER_BYTES: Final = (0, 1, 2, 3, 4, 6, 8)
_COLUMNS_MAX: Final = 11
_PAYLOAD_BYTES_MAX: Final = 64 << 20

type ReadPage = Callable[[int], bytes]


def readable_rows(path: Path, is_wanted: Callable[[Row], bool] = bool) -> Iterator[Row]:
    """Every row that can be decoded in this database and its WAL. In a table with a rowid, that is
    the first column. An intact page is skipped if its first row is not wanted. Raises OSError
    if a file cannot be opened."""
    with _open_pages(path) as (numbers, read):
        for number in sorted(numbers - _free_pages(read) - {1}):
            page = read(number)
            rows = _rows_of_page(page, read)
            first = next(rows, None)
            if first is not None and (is_wanted(first) or _cell_offsets(page) is None):
                yield first
                yield from rows


def read_tables(path: Path, names: tuple[str, ...]) -> tuple[int, dict[str, list[Row]]]:
    """The ``user_version`` of this database, and the readable rows of those of these tables that
    its schema names. Takes no lock and writes nothing.
    Raises OSError if a file cannot be opened."""
    with _open_pages(path) as (_, read):
        first = read(1)
        is_sqlite = first.startswith(_MAGIC)
        version = int.from_bytes(first[60:64], "big", signed=True) if is_sqlite else 0
        # Cell offsets count from the start of the page, but its header follows that of the file.
        content = max(int.from_bytes(first[105:107], "big"), _FILE_HEADER_BYTES)
        schema = first[_FILE_HEADER_BYTES:content] + bytes(_FILE_HEADER_BYTES) + first[content:]
        tables: dict[str, list[Row]] = {}
        for row in _rows_of_tree(schema, read):
            match row:
                case (_, str(name), _, int(root), _) if name in names:
                    tables[name] = list(_rows_of_tree(read(root), read))
        return version, tables


@contextlib.contextmanager
def _open_pages(path: Path) -> Iterator[tuple[set[int], ReadPage]]:
    """The page numbers of this database, and a function that reads a page's latest version."""
    with contextlib.ExitStack() as files:
        file = files.enter_context(path.open("rb", buffering=0))
        wal: BinaryIO = io.BytesIO()
        if wal_of(path).exists():
            wal = files.enter_context(wal_of(path).open("rb", buffering=0))
        frames = committed_frames(wal)
        size = frames[0].size if frames else _page_size(file)
        places: dict[int, tuple[BinaryIO, int]]
        places = {n + 1: (file, n * size) for n in range(-(-file.seek(0, 2) // size))}
        places |= {frame.page: (wal, frame.offset) for frame in frames}

        def read(number: int) -> bytes:
            return read_at(*places[number], size) if number in places else bytes(size)

        yield set(places), read


def _page_size(file: BinaryIO) -> int:
    """The size that the header names. If that is damaged, the size that finds more pages."""
    header = read_at(file, 0, _FILE_HEADER_BYTES)
    end = file.seek(0, 2)
    named = int.from_bytes(header[16:18], "big")
    if header.startswith(_MAGIC) and named in PAGE_SIZES:
        return named

    def count_pages(size: int) -> int:
        return sum(1 for at in range(0, end, size) if _cell_offsets(read_at(file, at, size)))

    return max(PAGE_SIZES, key=count_pages)


def _rows_of_tree(root: bytes, read: ReadPage) -> Iterator[Row]:
    """The rows of the b-tree below this page, in no particular order."""
    pages = [root]
    seen = set[int]()
    while pages:
        page = pages.pop()
        cells = _cell_offsets(page)
        if cells is None:
            continue
        yield from _rows_of_page(page, read)
        if page[0] in (INDEX_INNER, TABLE_INNER):
            children = {int.from_bytes(page[at : at + 4], "big") for at in (*cells, 8)} - seen
            seen |= children
            pages += map(read, children)


def unused_spans(page: bytes) -> list[tuple[int, int]]:
    """(start, end) of the free space in a b-tree page other than the first. Empty for any other
    page, and for one whose header contradicts its cells."""
    cells = _cell_offsets(page)
    if cells is None:
        return []
    block, _, content = struct.unpack_from(">HHH", page, 1)
    if content > min(cells, default=len(page)):
        return []
    spans = [(_HEADER_BYTES[page[0]] + 2 * len(cells), content)]
    while block:
        if not spans[-1][1] <= block <= len(page) - 4:
            return []
        following, size = struct.unpack_from(">HH", page, block)
        if size < 4 or block + size > len(page):
            return []
        spans.append((block + 4, block + size))
        block = following
    return spans


def _cell_offsets(page: bytes) -> tuple[int, ...] | None:
    """Where the cells of a b-tree page begin; None unless the page has a plausible header."""
    if page[0] not in _HEADER_BYTES:
        return None
    header = _HEADER_BYTES[page[0]]
    (count, content) = struct.unpack_from(">HH", page, 3)
    if not header + 2 * count <= content <= len(page):
        return None
    cells = struct.unpack_from(f">{count}H", page, header)
    return cells if not cells or content <= min(cells) <= max(cells) < len(page) else None


def _free_pages(read: ReadPage) -> set[int]:
    """The pages of the freelist. In a file of version 0.1.0 they still hold deleted rows."""
    free: set[int] = set()
    (trunk,) = struct.unpack_from(">I", read(1), 32)
    while trunk and trunk not in free:
        page = read(trunk)
        following, count = struct.unpack_from(">II", page)
        if page[0] or count > len(page) // 4 - 2:
            break
        free.update((trunk, *struct.unpack_from(f">{count}I", page, 8)))
        trunk = following
    return free


def _rows_of_page(page: bytes, read: ReadPage) -> Iterator[Row]:
    cells = _cell_offsets(page)
    if cells is None:
        if page[0] or not any(page[:8]):  # Otherwise it is an overflow page or the freelist.
            yield from _search_cells(page, read)
    elif page[0] != TABLE_INNER:
        skipped = 4 if page[0] == INDEX_INNER else 0
        for offset in cells:
            if found := _cell(page, offset + skipped, read, has_rowid=page[0] == TABLE_LEAF):
                yield found[0]


def _search_cells(page: bytes, read: ReadPage) -> Iterator[Row]:
    """The cells of a page whose header is lost: try each offset."""
    offset = 0
    end = len(page.rstrip(b"\0"))
    while offset < end:
        found = _cell(page, offset, read, has_rowid=False) or _cell(
            page, offset, read, has_rowid=True
        )
        if found is None:
            offset += 1
        else:
            row, offset = found
            yield row


def _cell(page: bytes, offset: int, read: ReadPage, *, has_rowid: bool) -> tuple[Row, int] | None:
    """The row at this offset, and the end of its cell; None if no well-formed row begins there."""
    try:
        size, offset = _varint(page, offset)
        rowid, offset = _varint(page, offset) if has_rowid else (0, offset)
        types, start = _column_types(page, offset)
        if size > _PAYLOAD_BYTES_MAX or start + sum(map(_size_of, types)) != size:
            return None
        local = _local_bytes(size, len(page), has_rowid=has_rowid)
        payload = bytearray(page[offset : offset + local])
        end = offset + local
        link = page[end : end + 4]
        while len(payload) < size and any(link):
            overflow = read(int.from_bytes(link, "big"))
            link = overflow[:4]
            payload += overflow[4:]
        if len(payload) < size:
            return None
        row = tuple(_values(bytes(payload), start, types))
    except IndexError, ValueError:
        return None
    return ((rowid, *row[1:]) if has_rowid else row), end


def _local_bytes(size: int, page_bytes: int, *, has_rowid: bool) -> int:
    """How many bytes of a payload are on its page; the rest is in overflow pages."""
    local_max = page_bytes - 35 if has_rowid else (page_bytes - 12) * 64 // 255 - 23
    if size <= local_max:
        return size
    local_min = (page_bytes - 12) * 32 // 255 - 23
    local = local_min + (size - local_min) % (page_bytes - 4)
    return local if local <= local_max else local_min


def _column_types(page: bytes, start: int) -> tuple[list[int], int]:
    """The serial types of a record, and the size of its header."""
    size, offset = _varint(page, start)
    types: list[int] = []
    while offset < start + size and len(types) < _COLUMNS_MAX:
        type_, offset = _varint(page, offset)
        types.append(type_)
    if offset != start + size or len(types) < 2:
        raise ValueError("not a record")
    return types, size


def _size_of(type_: int) -> int:
    """The size in bytes of a value of this serial type. Raises IndexError for a float or a reserved
    type: no table has those."""
    if type_ >= 12:
        return (type_ - 12) // 2
    return 0 if type_ in (8, 9) else _INTEGER_BYTES[type_]


def _values(payload: bytes, offset: int, types: list[int]) -> Iterator[object]:
    for type_ in types:
        end = offset + _size_of(type_)
        value = payload[offset:end]
        offset = end
        if type_ >= 12:
            yield value.decode() if type_ & 1 else value
        elif type_ >= 8:
            yield type_ - 8
        else:
            yield int.from_bytes(value, "big", signed=True) if type_ else None


def _varint(page: bytes, offset: int) -> tuple[int, int]:
    """A variable-length integer, and the offset after it. Only the seq of a journal line copied
    from another node has nine bytes."""
    value = 0
    for at in range(offset, offset + 8):
        value = value << 7 | page[at] & 0x7F
        if page[at] < 0x80:
            return value, at + 1
    value = (value << 8 | page[offset + 8]) - (1 << 64)
    if 0 <= value - FIRST_COPY < 1 << 48:
        return value, offset + 9
    raise ValueError("too large for a size or a line number")
