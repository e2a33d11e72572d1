"""Finds the picture in the body of a camera's message, whatever its format.

A picture is a JPEG or PNG file, known by its first bytes: a part of a multipart body, or a value in
base64. The largest is taken, which is the scene and not the crop of the plate.
"""

import binascii
import re
from collections.abc import Generator
from mmap import mmap
from typing import Final, NamedTuple

from parkingd.formats.cameras.bodies import boundary_of

STEP_BYTES: Final = 16 * 1024

_TYPES: Final = {b"\xff\xd8\xff": "image/jpeg", b"\x89PNG\r\n\x1a\n": "image/png"}
_START: Final = re.compile(
    rb"\n\r?\n(\xff\xd8\xff|\x89PNG)|/9j\\?/|%2[Ff]9j(?:%5[Cc])?%2[Ff]|iVBORw0KGg"
)
_OVERLAP_BYTES: Final = 80
"""The overlap between two steps of a search. It exceeds the length of any match."""
_END: Final = re.compile(rb"""["'<\]=-]|&(?!#)|%(?:22|3[CcDd])""")
_ESCAPE: Final = re.compile(rb"(?:%|\\u00)([0-9A-Fa-f]{2})|\\[nr]|&#\w{2,3};")
_ESCAPE_BYTES_MAX: Final = 6
_NOT_BASE64: Final = re.sub(rb"[A-Za-z0-9+/]", b"", bytes(range(256)))


class _Span(NamedTuple):
    """Where a picture is in the body. Spans sort by their length."""

    length: int
    start: int
    is_binary: bool
    """False for a picture in base64."""


def extract(body: mmap, content_type: str) -> Generator[None, None, str | None]:
    """Replace a body by its picture, in place, and return the media type; None if there is no
    picture. The generator yields after each short step. The body ends at ``body.tell()``. If it
    fills the whole map, its end was cut off."""
    span = yield from _largest_picture(body, content_type)
    yield from _decode_to_front(body, span)
    body.resize(max(1, body.tell()))  # A map cannot be empty.
    return next((kind for magic, kind in _TYPES.items() if body[: len(magic)] == magic), None)


def _largest_picture(body: mmap, content_type: str) -> Generator[None, None, _Span]:
    """Find the largest complete picture. The span is empty if there is none."""
    delimiter = re.compile(rb"\n--" + re.escape(boundary_of(content_type) or b""))
    largest = _Span(0, 0, is_binary=False)
    end = 0
    while opening := (yield from _search(_START, body, end)):
        is_binary = opening[1] is not None
        closing = yield from _search(delimiter if is_binary else _END, body, opening.end())
        start = opening.start(1) if is_binary else opening.start()
        end = closing.start() if closing else body.tell()
        is_complete = end < len(body)
        if is_complete:
            length = end - start
            if body[end - 1] == ord("\r"):
                length -= 1
            largest = max(largest, _Span(length, start, is_binary))
    return largest


def _decode_to_front(body: mmap, span: _Span) -> Generator[None]:
    """Write the bytes of the picture to the start of the map, one piece in each step."""
    body.seek(0)
    at = span.start
    end = span.start + span.length
    undecoded = b""
    while at < end:
        until = _end_of_piece(body, at, end)
        piece = body[at:until]
        at = until
        if not span.is_binary:
            text = undecoded + _ESCAPE.sub(_unescaped, piece).translate(None, _NOT_BASE64)
            # Base64 has groups of four characters. Only the last group may have two or three.
            has_short_last_group = at == end and len(text) % 4 > 1
            usable = len(text) if has_short_last_group else len(text) // 4 * 4
            piece = binascii.a2b_base64(text[:usable] + b"==")
            undecoded = text[usable:]
        body.write(piece)
        yield


def _end_of_piece(body: mmap, at: int, end: int) -> int:
    """The end of the piece that begins at ``at``. It never divides an escape sequence."""
    until = at + STEP_BYTES
    if until >= end:
        return end
    escape = _ESCAPE.search(body, until - _OVERLAP_BYTES, min(until + _ESCAPE_BYTES_MAX, end))
    return escape.start() if escape else until


def _search(
    pattern: re.Pattern[bytes], body: mmap, first: int
) -> Generator[None, None, re.Match[bytes] | None]:
    for at in range(first, body.tell(), STEP_BYTES):
        yield
        found = pattern.search(body, at, min(at + STEP_BYTES + _OVERLAP_BYTES, body.tell()))
        if found and found.start() < at + STEP_BYTES:
            return found
    return None


def _unescaped(escape: re.Match[bytes]) -> bytes:
    return binascii.a2b_hex(escape[1] or b"")
