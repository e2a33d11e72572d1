"""Finds the picture in the body of a camera's message, whatever its format.

A picture is a JPEG or PNG file, known by its first bytes: a part of a multipart body, or a value in
base64. The largest is taken, which is the scene and not the crop of the plate.
"""

from __future__ import annotations

import binascii
import re
from collections.abc import Generator
from mmap import mmap
from typing import Final

from parkingd.formats.cameras.bodies import boundary_of

STEP_BYTES: Final = 16 * 1024

_TYPES: Final = {b"\xff\xd8\xff": "image/jpeg", b"\x89PNG\r\n\x1a\n": "image/png"}
_START: Final = re.compile(
    rb"\n\r?\n(\xff\xd8\xff|\x89PNG)|/9j\\?/|%2[Ff]9j(?:%5[Cc])?%2[Ff]|iVBORw0KGg"
)
_OVERLAP_BYTES: Final = 80
"""More than the length of any match."""
_END: Final = re.compile(rb"""["'<\]=-]|&(?!#)|%(?:22|3[CcDd])""")
_ESCAPE: Final = re.compile(rb"(?:%|\\u00)([0-9A-Fa-f]{2})|\\[nr]|&#\w{2,3};")
_NOT_BASE64: Final = re.sub(rb"[A-Za-z0-9+/]", b"", bytes(range(256)))


def extract(body: mmap, content_type: str) -> Generator[None, None, str | None]:
    """Replace a body by its picture, in place and in short steps, and return its media type. The
    body ends at its position; if that is the end of the map, the rest was cut off."""
    size, at, best = body.tell(), 0, (0, 0, False)
    delimiter = re.compile(rb"\n--" + re.escape(boundary_of(content_type) or b""))
    while start := (yield from _search(_START, body, at)):
        is_binary = start[1] is not None
        end = yield from _search(delimiter if is_binary else _END, body, start.end())
        first, at = start.start(is_binary), end.start() if end else size
        if at < len(body):
            best = max(best, (at - first - (body[at - 1] == ord("\r")), first, is_binary))
    length, at, is_binary = best
    body.seek(0)
    stop, rest = at + length, b""
    while at < stop:
        until = min(at + STEP_BYTES, stop)
        if escape := _ESCAPE.search(body, until - _OVERLAP_BYTES, min(until + 6, stop)):
            until = until if until == stop else escape.start()
        piece, at = body[at:until], until
        if not is_binary:
            text = rest + _ESCAPE.sub(_unescaped, piece).translate(None, _NOT_BASE64)
            whole = len(text) if at == stop and len(text) % 4 > 1 else len(text) // 4 * 4
            piece, rest = binascii.a2b_base64(text[:whole] + b"=="), text[whole:]
        body.write(piece)
        yield
    body.resize(body.tell() or 1)
    return next((kind for magic, kind in _TYPES.items() if body[: len(magic)] == magic), None)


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
