"""Decodes text files in the encodings and line endings that common programs produce.

Windows Notepad and PowerShell save UTF-16, and spreadsheets save UTF-8 with a byte order mark. Some
programs end lines with a carriage return alone.

An environment file that was saved on Windows leaves a carriage return at the end of each value.
"""

import json
from collections.abc import Mapping


def encoding_of(beginning: bytes) -> str:
    """The codec for a file with these first bytes: UTF-8, UTF-16 or UTF-32. It strips the mark."""
    return json.detect_encoding(beginning)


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
