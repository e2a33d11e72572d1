"""A question that only a person is asked, so that scripts run on."""

from __future__ import annotations

import os
import sys


def declines(question: str) -> bool:
    """Whether a person is at the terminal, and does not answer yes."""
    try:
        # Reading would suspend a job in the background.
        if any(os.tcgetpgrp(stream) != os.getpgrp() for stream in range(3)):
            return False
    except OSError:
        return False
    print(f"{question} [y/N] ", end="", flush=True)
    return sys.stdin.readline().strip().lower() not in ("y", "yes")
