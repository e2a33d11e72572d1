"""Keeps the command of a relay out of the journal.

A URL, a header or a payload may have a key that opens the barrier. Only an operator may export the
devices, but every reader sees the journal, and the broker may get its events.
"""

import re
from typing import Final

HIDDEN: Final = "(hidden)"

_KEY: Final = r"barrier\.(?:url|check|expect|body|payload|headers\.[\w.-]+)"
_KEY_WITH_VALUE: Final = re.compile(rf'({_KEY})(?: =|:) ".*', re.DOTALL)


def may_be_secret(key: str) -> bool:
    """Whether this dotted key of a gate's table is part of its relay's command."""
    return re.fullmatch(_KEY, key) is not None


def without_commands(reason: str) -> str:
    """The reason of a setting, with everything from the first relay command onwards hidden. Version
    0.4.0 stored commands in the reason and truncated long ones, so the end of a command cannot be
    recognised."""
    return _KEY_WITH_VALUE.sub(rf"\1 = {HIDDEN}, ...", reason)
