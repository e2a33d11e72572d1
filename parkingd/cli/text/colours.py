"""The colours of words in a terminal.

A warning is not yellow, whose contrast on white is only 1.7:1 in xterm. Dark orange has about 4.5:1
on both white and black. Of the 16 basic colours, only magenta and red come close to that, and red
is for errors.
"""

import os
from typing import Final

DARK_ORANGE: Final = 130
"""The number of #af5f00 among the 256 colours."""

_CODES: Final = {"dim": "2", "good": "32", "bad": "31", "critical": "31;1"}
"""The parameters of the escape sequence SGR for each style but that of warnings."""


def has_256_colours() -> bool:
    """Whether the environment says that the terminal has more than the 16 basic colours."""
    return "256color" in os.environ.get("TERM", "") or bool(os.environ.get("COLORTERM"))


def coloured(text: str, style: str) -> str:
    """The text in a style: ``dim``, ``good``, ``warn``, ``bad`` or ``critical``."""
    warning = f"38;5;{DARK_ORANGE}" if has_256_colours() else "35"
    return f"\x1b[{warning if style == 'warn' else _CODES[style]}m{text}\x1b[0m"
