"""Starts a daemon by forking a process that has already imported it, which saves about a second.

The daemon is a real process with its own environment and log. It differs from a real start in its
command line, in its parent, in the modules that are loaded, and in sharing the seed of `hash` with
the other forks. Tests of these, and of the start itself, need a `Cluster` that does not fork.
"""

import multiprocessing
import multiprocessing.connection
import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path

from parkingd.__main__ import main

_server = multiprocessing.get_context("forkserver")
_server.set_forkserver_preload(
    [
        __name__,
        "parkingd.cli.parkingd",
        "parkingd.daemon.daemon",
        "parkingd.web.api.service",
        "parkingd.web.office.service",
        "parkingd.web.ops.service",
    ]
)
_statuses = threading.Lock()
"""An exit status can be read only once, and each start reads those of all ended forks."""


class ForkedDaemon:
    """``parkingd FLAGS``, with the methods of `subprocess.Popen` that tests use."""

    def __init__(self, flags: Sequence[str], environment: Mapping[str, str], log: Path) -> None:
        self._fork = _server.Process(target=_run, args=(flags, environment, log), daemon=True)
        with _statuses:
            self._fork.start()
        self.pid = self._fork.pid

    def poll(self) -> int | None:
        with _statuses:
            return self._fork.exitcode

    def wait(self, timeout: float | None = None) -> int:
        multiprocessing.connection.wait([self._fork.sentinel], timeout)
        if (status := self.poll()) is None:
            raise subprocess.TimeoutExpired("parkingd", timeout)
        return status

    def send_signal(self, number: int) -> None:
        if self.poll() is None:
            with suppress(ProcessLookupError):  # Its status is on the way.
                os.kill(self.pid, number)

    def kill(self) -> None:
        self.send_signal(signal.SIGKILL)


def _run(flags: Sequence[str], environment: Mapping[str, str], log: Path) -> None:
    """The life of the fork."""
    with open(os.devnull, "r+b") as nothing, log.open("ab") as stderr:
        for number, file in enumerate((nothing, nothing, stderr)):
            os.dup2(file.fileno(), number)
    os.environ.clear()
    os.environ.update(environment)
    time.tzset()
    sys.argv = ["parkingd", *flags]
    sys.exit(main())
