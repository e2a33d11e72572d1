"""How tests call other programs, which a minimal machine may lack."""

import os
import shutil
import subprocess

import pytest

from tests.support.polling import until

WITH_PRIORITY = ("nice", "-n", "-10") if os.geteuid() == 0 else ()
"""A prefix for a script with time limits of its own, which a test cannot extend. As root, the
script then does not have to share a core equally with the other tests."""


def program_or_skip(name: str) -> str:
    """The path of this program. Skips the test if it is not installed."""
    found = shutil.which(name)
    if found is None:
        pytest.skip(f"{name} is not installed here")
    return found


def terminate(*processes: subprocess.Popen[bytes]) -> None:
    """Repeat SIGTERM until these processes have ended. keepalived can miss one during its start."""

    def have_ended() -> bool:
        for process in processes:
            process.terminate()
        return all(process.poll() is not None for process in processes)

    until(have_ended, "the programs end")
