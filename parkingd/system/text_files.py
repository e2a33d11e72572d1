"""Decodes text files in the encodings and line endings that common programs produce.

Windows Notepad and PowerShell save UTF-16, and spreadsheets save UTF-8 with a byte order mark. The
mark determines the encoding. A file without one is UTF-8, or UTF-16 if every other byte of its
first characters is zero. Old programs end lines with a carriage return alone.

An environment file that was saved on Windows leaves a carriage return at the end of each value.
"""

from __future__ import annotations

import codecs
from collections.abc import Mapping
from typing import Final

_MARKS: Final = (
    (codecs.BOM_UTF8, "utf-8-sig"),
    (codecs.BOM_UTF32_LE, "utf-32"),  # Must precede the UTF-16 mark, which is its prefix.
    (codecs.BOM_UTF32_BE, "utf-32"),
    (codecs.BOM_UTF16_LE, "utf-16"),
    (codecs.BOM_UTF16_BE, "utf-16"),
)


def encoding_of(beginning: bytes) -> str:
    """Detect the encoding from a file's first bytes. The returned codec strips the mark."""
    marked = next((name for mark, name in _MARKS if beginning.startswith(mark)), None)
    if marked is not None:
        return marked
    match [byte == 0 for byte in beginning[:4]]:
        case [False, True, False, True]:
            return "utf-16-le"
        case [True, False, True, False]:
            return "utf-16-be"
        case _:
            return "utf-8"


def decoded(data: bytes) -> str:
    """Decode a whole file and normalize its line endings. Raises UnicodeDecodeError."""
    text = data.decode(encoding_of(data))
    return text.replace("\r\n", "\n").replace("\r", "\n")


def trimmed(environ: Mapping[str, str]) -> dict[str, str]:
    """A copy of the environment in which the values of ``PARKINGD_*`` variables are stripped of
    surrounding whitespace."""
    return {
        name: value.strip() if name.startswith("PARKINGD_") else value
        for name, value in environ.items()
    }
