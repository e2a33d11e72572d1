"""Handles standard streams that a supervisor closed (``>&-``) before starting this process."""

import os
import sys


def replace_closed_streams() -> None:
    """Reopen closed streams on ``/dev/null`` before a file or socket reuses their descriptors."""
    if sys.stdin is None:
        sys.stdin = open(os.devnull)  # noqa: SIM115 - open as long as this process lives
    if sys.stdout is None:
        sys.stdout = open(os.devnull, "w")  # noqa: SIM115
    if sys.stderr is None:
        sys.stderr = open(os.devnull, "w")  # noqa: SIM115
