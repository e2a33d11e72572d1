"""Errors and warnings as a terminal shows them."""

import re
import textwrap
from collections.abc import Iterable
from typing import Final, Protocol

from parkingd.formats.documents.printable import printable

LINE_LETTERS_MAX: Final = 400
"""The maximum length of a line in a message: enough for a sentence with a long path."""


def message(text: str, *, is_whole: bool = False) -> str:
    """An error or warning for a terminal: printable, with very long lines shortened. ``is_whole``:
    the user needs all of it, so no line is shortened."""
    lines = map(printable, text.splitlines())
    return "\n".join(lines if is_whole else map(shortened, lines))


def shortened(line: str) -> str:
    """The line, without its middle if it is very long."""
    half = LINE_LETTERS_MAX // 2
    return line if len(line) <= LINE_LETTERS_MAX else f"{line[:half]} ... {line[-half:]}"


def wrapped(text: str, width: int) -> list[str]:
    """The text as lines. A command in backquotes stays on one line, so that it can be copied."""
    joined = re.sub("`.*?`", lambda it: it[0].replace(" ", "\0"), printable(text))
    lines = textwrap.wrap(joined, width, break_long_words=False, break_on_hyphens=False)
    return [it.replace("\0", " ") for it in lines]


class _Fault(Protocol):
    @property
    def remedy(self) -> str: ...


def by_remedy[FaultT: _Fault](faults: Iterable[FaultT]) -> dict[str, list[FaultT]]:
    """The faults, grouped by remedy. The groups are in the order of their first fault."""
    groups: dict[str, list[FaultT]] = {}
    for fault in faults:
        groups.setdefault(fault.remedy, []).append(fault)
    return groups
