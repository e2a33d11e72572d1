"""A temporary cluster of local daemons that never outlive the script that started them.

Each daemon gets a HOME and a runtime directory inside one temporary folder, and none of the user's
settings, so its cookie, data and sockets are isolated from the user's own daemons. The daemons
find each other through the runtime directory, and announce nothing on the network.

Leaving the `with` block kills the remaining daemons, removes the folder and restores the signal
handlers, also after an exception, Ctrl-C or SIGTERM. A block outside the main thread cannot handle
signals.

The demo and the examples use this module. A program that only talks to a daemon needs just
`parkingd.connect`.
"""

import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import ExitStack, suppress
from pathlib import Path
from types import TracebackType
from typing import Final

from parkingd.client.control.client import ControlClient
from parkingd.client.errors import Error
from parkingd.system.exit_signals import exit_on_termination, exit_signals_deferred

START_S_MAX: Final = 90.0
"""The timeout for a control socket to appear. That takes half a second on an idle machine, and
a daemon that fails to start is noticed at once."""

STOP_S_MAX: Final = 10.0
"""The timeout for a daemon to hand over its gates and exit."""

POLL_S: Final = 0.02
LOG_LINES_SHOWN: Final = 5


class Unexpected(Exception):
    """A step or a check of a script failed; the message is for people."""


def run_script(main: Callable[[], int]) -> int:
    """Run an example and return its exit status. An early end prints one line at most."""
    try:
        return main()
    except Unexpected as error:
        print(f"{Path(sys.argv[0]).stem}: failed: {error}", file=sys.stderr)
        return 1
    except BrokenPipeError:
        # The reader closed the pipe; discard the rest of the buffer.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        return 1
    except KeyboardInterrupt:
        return 130


class LocalCluster:
    """The processes of one cluster, by name.

    Inside the block, ``environment`` holds the variables for the next start of a daemon. Set its
    ``PARKINGD_MDNS`` to ``"1"`` to announce the daemons on the network.
    """

    def __init__(self, flags: Sequence[str] = ()) -> None:
        """``flags`` go to every daemon."""
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.own_flags: dict[str, Sequence[str]] = {}
        """Further flags for the next start of a daemon, by its name."""
        self._replaced: list[subprocess.Popen[bytes]] = []
        """The processes whose names were started again. They may still run."""
        self._flags = tuple(flags)
        scripts = Path(sys.executable).parent
        self._search_path = f"{scripts}{os.pathsep}{os.environ.get('PATH', os.defpath)}"
        if any(self.find(command) is None for command in ("parkingd", "parkingd-ctl")):
            raise Unexpected("parkingd is not installed for this Python: see README.md")

    def __enter__(self) -> LocalCluster:
        with ExitStack() as cleanup:
            cleanup.enter_context(exit_on_termination())
            with exit_signals_deferred():
                # A socket's path has at most 100 bytes, so the user's TMPDIR may be too deep.
                self.folder = Path(tempfile.mkdtemp(prefix="parkingd-", dir="/tmp"))
                cleanup.callback(self._remove_daemons_and_folder)
            self.environment = self._make_environment()
            self._cleanup = cleanup.pop_all()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._cleanup.close()

    def _make_environment(self) -> dict[str, str]:
        """Create the daemons' directories, and return the variables that isolate the daemons."""
        home, runtime = self.folder / "home", self.folder / "run"
        home.mkdir()
        runtime.mkdir(mode=0o700)
        return {
            variable: value
            for variable, value in os.environ.items()
            if not variable.startswith(("PARKINGD_", "XDG_"))
        } | {
            "PATH": self._search_path,
            "HOME": str(home),
            "XDG_RUNTIME_DIR": str(runtime),
            # The same directory, set explicitly so that parkingd-ctl searches no other.
            "PARKINGD_RUNTIME_DIR": str(runtime / "parkingd"),
            # Other nodes on the network would remember a killed daemon's announcement.
            "PARKINGD_MDNS": "0",
        }

    def _remove_daemons_and_folder(self) -> None:
        with exit_signals_deferred():
            processes = [*self._replaced, *self.processes.values()]
            for process in processes:
                process.kill()
            for process in processes:
                # The signal may have interrupted a `poll`; `wait` then never sees the exit.
                with suppress(subprocess.TimeoutExpired):
                    process.wait(STOP_S_MAX)
            shutil.rmtree(self.folder, ignore_errors=True)

    def find(self, command: str) -> str | None:
        """The full path of an installed command; the one beside this Python comes first."""
        return shutil.which(command, path=self._search_path)

    def socket(self, name: str) -> Path:
        """Where the daemon of this name listens for requests. To reach it, call
        ``parkingd.connect(control=f"ipc://{cluster.socket(name)}")``."""
        return Path(self.environment["PARKINGD_RUNTIME_DIR"], "default", f"{name}.ctl")

    def log(self, name: str) -> Path:
        """The log file of this daemon, across all its restarts."""
        return self.folder / f"{name}.log"

    def start(self, names: Iterable[str]) -> None:
        """Start daemons and wait until each responds on its control socket."""
        names = list(names)
        command = self.find("parkingd")
        assert command is not None
        for name in names:
            with exit_signals_deferred(), self.log(name).open("ab") as log:
                if name in self.processes:
                    self._replaced.append(self.processes[name])
                self.processes[name] = subprocess.Popen(
                    [command, "--name", name, *self._flags, *self.own_flags.get(name, ())],
                    env=self.environment,
                    stdin=subprocess.DEVNULL,
                    stdout=log,
                    stderr=log,
                    process_group=0,  # Ctrl-C stops this script, and this script stops them
                )
        until_s = time.monotonic() + START_S_MAX
        for name in names:
            self._wait_for_socket(name, until_s)

    def kill(self, name: str) -> None:
        """Kill the daemon with SIGKILL."""
        with exit_signals_deferred():
            process = self.processes.pop(name)
            process.kill()
            process.wait()
            del process  # Its finalizer must also run inside the block.

    def freeze(self, name: str) -> None:
        """Suspend the daemon with SIGSTOP. Its connections stay open, and nothing responds."""
        process = self.processes[name]
        process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def resume(self, name: str) -> None:
        """Let a frozen daemon continue."""
        self.processes[name].send_signal(signal.SIGCONT)

    def stop(self, *names: str) -> None:
        """Stop these daemons cleanly with SIGINT, by default all, even frozen ones. Raises
        Unexpected unless they exit with status 0."""
        stopping = {name: self.processes[name] for name in names or self.processes}
        for name, process in stopping.items():
            process.send_signal(signal.SIGINT)
            self.resume(name)
        until_s = time.monotonic() + STOP_S_MAX
        for name, process in stopping.items():
            try:
                status = process.wait(max(0.0, until_s - time.monotonic()))
            except subprocess.TimeoutExpired:
                raise Unexpected(f"{name} did not stop within {STOP_S_MAX:g} s") from None
            if status != 0:
                raise Unexpected(f"{name} stopped with exit status {status}{self.tail(name)}")
            del self.processes[name]

    def tail(self, name: str) -> str:
        """The last lines of a daemon's log, indented, for a message."""
        lines = self.log(name).read_text(errors="replace").splitlines()[-LOG_LINES_SHOWN:]
        return "".join(f"\n  {name}: {line}" for line in lines)

    def _wait_for_socket(self, name: str, until_s: float) -> None:
        while time.monotonic() < until_s:
            if self.processes[name].poll() is not None:
                raise Unexpected(f"{name} did not start{self.tail(name)}")
            with suppress(Error):
                ControlClient.connect(self.socket(name), POLL_S).close()
                return
            time.sleep(POLL_S)
        raise Unexpected(f"{name} has no control socket after {START_S_MAX:g} s{self.tail(name)}")
