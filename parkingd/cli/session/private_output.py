"""Keeps other users out of the file into which the shell redirects plates or a secret.

The other commands leave the file's mode alone, because a web server may read the output of `lot`,
and a change may be appended to a shared log.
"""

import os
import stat
from argparse import Namespace
from contextlib import suppress
from typing import Final, TextIO

_COMMANDS: Final = (
    *("vehicles", "where", "search", "conflicts", "unmatched", "log", "watch", "top", "office"),
    *("cameras", "export", "backup", "invite"),
)
_ACTIONS: Final = {
    "list": (None, "export"),
    "devices": ("export",),
    "token": ("add",),
    "user": ("add", "link"),
}


def protect_output(command: str, args: Namespace, out: TextIO) -> None:
    """If the command prints recorded plates or a secret, and ``out`` is a regular file, remove the
    rights of the file's group and of others."""
    if command in _COMMANDS or vars(args).get("action") in _ACTIONS.get(command, ()):
        with suppress(OSError):  # It has no descriptor, another owner, or a disk without modes.
            mode = os.fstat(out.fileno()).st_mode
            if stat.S_ISREG(mode):
                os.fchmod(out.fileno(), mode & stat.S_IRWXU)
