"""Text files as people's programs save them.

Windows' own editor and PowerShell save UTF-16, spreadsheets put a byte order mark before UTF-8. A
mark says how its file is encoded. A file without one is UTF-8, or UTF-16 if every other byte of its
first letters is zero. Old programs end lines with a carriage return alone.

A file of variables that Windows has saved leaves a carriage return at the end of each value.
"""

from __future__ import annotations

import codecs
from collections.abc import Mapping
from typing import Final

_MARKS: Final = (
    (codecs.BOM_UTF8, "utf-8-sig"),
    (codecs.BOM_UTF32_LE, "utf-32"),  # Before that of UTF-16, which it begins with.
    (codecs.BOM_UTF32_BE, "utf-32"),
    (codecs.BOM_UTF16_LE, "utf-16"),
    (codecs.BOM_UTF16_BE, "utf-16"),
)


def encoding_of(beginning: bytes) -> str:
    """The encoding of a file that begins like this; decoding by it removes the mark."""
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
    """The text of a whole file, with line feeds at the ends of lines. Raises UnicodeDecodeError."""
    text = data.decode(encoding_of(data))
    return text.replace("\r\n", "\n").replace("\r", "\n")


def trimmed(environ: Mapping[str, str]) -> dict[str, str]:
    """The variables. The values of parkingd's variables lose the spaces and ends of lines around
    them."""
    return {
        name: value.strip() if name.startswith("PARKINGD_") else value
        for name, value in environ.items()
    }
