"""Errors and warnings as a terminal shows them."""

from __future__ import annotations

from typing import Final

from parkingd.formats.documents.printable import printable

LINE_LETTERS_MAX: Final = 400
"""The maximum length of a line in a message: enough for a sentence with a long path."""


def message(text: str) -> str:
    """An error or warning for a terminal: printable, with very long lines shortened."""
    return "\n".join(shortened(printable(line)) for line in text.splitlines())


def shortened(line: str) -> str:
    """The line, without its middle if it is very long."""
    half = LINE_LETTERS_MAX // 2
    return line if len(line) <= LINE_LETTERS_MAX else f"{line[:half]} ... {line[-half:]}"
