"""Reads a camera's message from a file, which has no Content-Type header."""

import re
from typing import Final
from urllib.parse import urlencode

from parkingd.formats.cameras.bodies import BodyReducer

_REQUEST_HEAD: Final = re.compile(rb"(?:POST|PUT) \S+ HTTP/1\.\d\r?\n.*?\n\r?\n", re.DOTALL)
_BOUNDARY: Final = re.compile(rb"\s*--([!-~]{1,70})\r?\n")
_ONE_VALUE: Final = re.compile(rb"[\w :-]{1,64}\s*")


def saved_text(saved: bytes | str) -> str:
    """The text of a body or of a whole request, without its pictures. Raises UsageError."""
    data = saved.encode("utf-8", "replace") if isinstance(saved, str) else saved
    if head := _REQUEST_HEAD.match(data):
        data = data[head.end() :]
    if _ONE_VALUE.fullmatch(data):
        return data.decode()
    boundary = _BOUNDARY.match(data)
    body = BodyReducer(f'multipart/mixed; boundary="{boundary[1].decode()}"' if boundary else "")
    body.feed(data)
    text = body.finish()
    return urlencode(text) if isinstance(text, dict) else text.decode("utf-8", "replace")
