"""Asks a person at a terminal for confirmation. A script is not asked, and continues."""

import os
import sys


def declines(question: str) -> bool:
    """Ask the question, and return True unless the answer is yes. False without a terminal."""
    try:
        # Reading would suspend a job in the background.
        if any(os.tcgetpgrp(stream) != os.getpgrp() for stream in range(3)):
            return False
    except OSError:
        return False
    print(f"{question} [y/N] ", end="", flush=True)
    return sys.stdin.readline().strip().lower() not in ("y", "yes")
