"""Asks a person at a terminal for confirmation. A script is not asked."""

import os
import sys


def confirms(question: str) -> bool:
    """Ask the question, and return whether the answer is yes. False without a terminal."""
    return _has_person() and _is_yes(question)


def declines(question: str) -> bool:
    """Ask the question, and return True unless the answer is yes. False without a terminal."""
    return _has_person() and not _is_yes(question)


def _has_person() -> bool:
    try:
        # Reading would suspend a job in the background.
        return all(os.tcgetpgrp(stream) == os.getpgrp() for stream in range(3))
    except OSError:
        return False


def _is_yes(question: str) -> bool:
    print(f"{question} [y/N] ", end="", flush=True)
    return sys.stdin.readline().strip().lower() in ("y", "yes")
