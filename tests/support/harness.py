"""A harness that starts real daemons, sends them requests, and always stops them afterwards.

A `Cluster` is a home directory, a runtime directory with a short path (socket paths are limited to
about 100 bytes) and the daemons started there. Each daemon logs to a file, and `close` asserts that
no log has a traceback. `ctl` runs parkingd-ctl in this process, which takes a tenth of the time;
`ctl_process` runs the real command. `run_here` and `run` do the same for parkingd.
"""

import atexit
import io
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from pathlib import Path
from typing import Any, NamedTuple, Self

from parkingd.cli.ctl import main as ctl_main
from parkingd.cli.parkingd import main as daemon_main
from parkingd.client.control.client import ControlClient
from tests.support.forking import ForkedDaemon
from tests.support.http import Address
from tests.support.polling import TIMEOUT_S, until

COMMAND = (sys.executable, "-m", "parkingd")
CTL_COMMAND = (
    sys.executable,
    "-c",
    "import sys; from parkingd.cli.ctl import main; sys.exit(main())",
)

Process = subprocess.Popen[bytes] | ForkedDaemon

_living: set[Process] = set()


@atexit.register
def _end_all() -> None:
    for process in _living:
        process.kill()


def with_clock_ahead(
    seconds: int, *, is_rebooted: bool = False, python: str = sys.executable
) -> tuple[str, ...]:
    """The command of a daemon whose wall clock is offset by ``seconds``. ``is_rebooted``: it also
    sees another boot id than the machine has."""
    program = f"""
import sys, time
real, real_ns = time.time, time.time_ns
time.time = lambda: real() + {seconds}
time.time_ns = lambda: real_ns() + {seconds} * 10**9
if {is_rebooted}:
    from parkingd.system import clock
    clock.boot_id = lambda: "another-boot-{seconds}"
from parkingd.cli.parkingd import main
sys.exit(main())
"""
    return python, "-P", "-c", program


class Answer(NamedTuple):
    """The exit status and output of one run of parkingd-ctl."""

    status: int
    out: str
    err: str

    @property
    def document(self) -> dict[str, Any]:
        """The object on standard output."""
        assert self.status in (0, 1, 4, 5), (self.status, self.err)
        return dict(json.loads(self.out))

    @property
    def error(self) -> dict[str, Any]:
        """The object on standard error, the only line there."""
        assert self.status != 0, self.out
        assert self.err.count("\n") == 1, self.err
        assert "Traceback" not in self.err
        return dict(json.loads(self.err))


class Ended(NamedTuple):
    """The exit status and output of a daemon that has exited."""

    status: int
    err: str

    @property
    def complaint(self) -> str:
        """The last line of standard error: the one that is not a log record."""
        lines = self.err.splitlines()
        complaints = [line for line in lines if not line.startswith("{")]
        assert len(complaints) == 1, self.err
        assert complaints[0].startswith("parkingd: ")
        return complaints[0]


class Daemon:
    """One daemon, running or ended."""

    def __init__(self, name: str, process: Process, log: Path, control: Path) -> None:
        self.name = name
        self.process = process
        self.log = log
        self.control = control

    def __repr__(self) -> str:
        return f"<{self.name} {self.process.pid}>"

    @property
    def is_running(self) -> bool:
        """Whether the process is still running."""
        return self.process.poll() is None

    def stderr(self) -> str:
        """Everything on standard error so far."""
        return self.log.read_text()

    def records(self) -> list[dict[str, Any]]:
        """The complete log records so far."""
        lines = self.stderr().splitlines()
        return [json.loads(line) for line in lines if line.startswith("{") and line.endswith("}")]

    def events(self, event: str, **fields: str) -> list[dict[str, Any]]:
        """The log records of this event so far, whose ``fields`` contain these texts. The log lags
        behind the responses, so a test that expects a record uses `wait_for_events`."""
        return [
            record
            for record in self.records()
            if record["event"] == event
            and all(text in str(record.get(field, "")) for field, text in fields.items())
        ]

    def wait_for_events(self, event: str, number: int = 1, **fields: str) -> list[dict[str, Any]]:
        """Wait for ``number`` of the records that `events` selects, and return all of them."""
        until(
            lambda: len(self.events(event, **fields)) >= number,
            lambda: f"{number} times {event} with {fields} among {self.events(event)}",
        )
        return self.events(event, **fields)

    def address(self, service: str) -> Address:
        """Where the HTTP port ``api``, ``ops`` or ``office`` listens."""
        host, _, port = self.wait_for_events(f"{service}_listening")[0]["address"].rpartition(":")
        return Address(host, int(port))

    def ctl(self, *words: str | int, timeout_s: float = TIMEOUT_S) -> Answer:
        """Run parkingd-ctl in this process, with JSON output."""
        where = ("--control", f"ipc://{self.control}", "--timeout", str(timeout_s), "--json")
        return ctl_plain(*words, *where)

    def read(self, *words: str | int) -> dict[str, Any]:
        """Run a command that must succeed, and return its document."""
        answer = self.ctl(*words)
        assert answer.status == 0, (words, answer)
        return answer.document

    def client(self, timeout_s: float = TIMEOUT_S) -> ControlClient:
        """A connection to its control socket."""
        return ControlClient.connect(self.control, timeout_s)

    def wait_for(self, *conditions: str, timeout_s: float = TIMEOUT_S) -> None:
        """Run `wait --for` with each condition."""
        words = [word for condition in conditions for word in ("--for", condition)]
        answer = self.ctl("wait", *words, timeout_s=timeout_s)
        assert answer.status == 0, (self.name, answer.out, answer.err, self.stderr())

    def answers(self) -> bool:
        """Whether its control socket responds."""
        assert self.is_running, self.stderr()
        return self.ctl("status", timeout_s=2.0).status == 0

    def is_ready(self) -> bool:
        """Whether the daemon reports that it is ready."""
        assert self.is_running, self.stderr()
        answer = self.ctl("status", timeout_s=2.0)
        return answer.status == 0 and bool(answer.document["ready"])

    def until_status(
        self,
        holds: Callable[[dict[str, Any]], object],
        what: str,
        timeout_s: float = TIMEOUT_S,
    ) -> dict[str, Any]:
        """Poll the status until the condition holds, and return that status."""
        status: dict[str, Any] = {}

        def is_shown() -> object:
            nonlocal status
            status = self.read("status")
            return holds(status)

        until(is_shown, lambda: f"{self.name} shows {what}: {status}", timeout_s)
        return status

    @property
    def port(self) -> int:
        """The port of its ROUTER socket; the PUB socket uses the next one."""
        (own, *_) = self.read("members")["items"]
        return int(own["address"].rpartition(":")[2])

    def plates(self) -> list[str]:
        """The plate of each stay, sorted."""
        return sorted(item["plate"] for item in self.read("vehicles")["items"])

    def end(self, number: int = signal.SIGKILL, timeout_s: float = TIMEOUT_S) -> int:
        """Send a signal, wait, and return the exit status."""
        if self.is_running:
            self.process.send_signal(number)
        return self.wait(timeout_s)

    def stop(self) -> None:
        """Shut the daemon down gracefully."""
        assert self.end(signal.SIGTERM) == 0, self.stderr()

    def wait(self, timeout_s: float = TIMEOUT_S) -> int:
        """Wait until the daemon exits by itself, and return the exit status."""
        status = self.process.wait(timeout_s)
        _living.discard(self.process)
        return status


class Cluster:
    """Daemons of one user on one machine. With ``forks``, a daemon that has only flags starts as a
    `ForkedDaemon`."""

    daemon_type = Daemon

    def __init__(self, root: Path, *, forks: bool = False) -> None:
        self.forks = forks
        self.root = root
        self.home = root / "home"
        self.home.mkdir(parents=True, exist_ok=True)
        self.runtime = Path(tempfile.mkdtemp(prefix="pk-", dir="/tmp"))
        self.daemons: list[Daemon] = []

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def environment(self, **more: str) -> dict[str, str]:
        """The environment of the daemons, isolated from the machine's own settings."""
        names = ("PATH", "LANG", "COVERAGE_FILE", "LD_PRELOAD")
        kept = {name: os.environ[name] for name in names if name in os.environ}
        return kept | {"HOME": str(self.home), "XDG_RUNTIME_DIR": str(self.runtime)} | more

    def start(
        self,
        name: str,
        *flags: str | int | Path,
        apart: bool = False,
        mdns: bool = False,
        answers: bool = True,
        lot: bool = True,
        prefix: Sequence[str] = (),
        command: Sequence[str] = COMMAND,
        environment: Mapping[str, str] | None = None,
    ) -> Daemon:
        """Start a daemon, by default without mDNS, on any port, and wait until it is ready.

        ``apart``: use a separate runtime directory, so that local discovery does not find it.
        ``lot``: wait until it has a lot (1.5 s when it is alone), not only until it ``answers``.
        ``prefix``: arguments before the ``command``.
        """
        runtime = self.runtime / (name if apart else "all")
        words = [*prefix, *command, "--name", name, "--runtime-dir", str(runtime)]
        if "--port" not in flags:
            words += ["--port", "0"]
        if not mdns:
            words.append("--no-mdns")
        words += [str(flag) for flag in flags]
        cluster = words[words.index("--cluster") + 1] if "--cluster" in words else "default"
        control = runtime / cluster / f"{name}.ctl"
        daemon = self._launch(name, words, control, **(environment or {}))
        if answers:
            until(daemon.is_ready if lot else daemon.answers, f"{name} answers")
        return daemon

    def _launch(self, name: str, words: Sequence[str], control: Path, **environment: str) -> Daemon:
        log = self.root / f"{name}-{len(self.daemons)}.log"
        log.write_bytes(b"")
        program, flags = tuple(words[: len(COMMAND)]), words[len(COMMAND) :]
        if self.forks and program == COMMAND and not environment:
            process: Process = ForkedDaemon(flags, self.environment(), log)
        else:
            with log.open("wb") as stderr:
                process = subprocess.Popen(
                    words,
                    env=self.environment(**environment),
                    stdin=subprocess.DEVNULL,
                    stdout=subprocess.DEVNULL,
                    stderr=stderr,
                )
        _living.add(process)
        self.daemons.append(daemon := self.daemon_type(name, process, log, control))
        return daemon

    def start_all(self, *names: str) -> list[Daemon]:
        """Start daemons, and wait until they are members of one lot and in sync."""
        daemons = [self.start(name, answers=False) for name in names]
        for daemon in daemons:
            until(daemon.is_ready, f"{daemon.name} is ready")
            daemon.wait_for(f"members={len(names)}", "synced")
        return daemons

    def data_dir(self, name: str) -> Path:
        """Where the daemon of this name keeps its database by default."""
        return self.home / ".local/state/parkingd/default" / name

    def run(
        self,
        *flags: str | int | Path,
        environment: Mapping[str, str] | None = None,
        timeout_s: float = TIMEOUT_S,
    ) -> Ended:
        """Run parkingd until it exits: for starts that must fail, and for flags that only print."""
        ended = subprocess.run(
            [*COMMAND, *(str(flag) for flag in flags)],
            env=self.environment() | dict(environment or {}),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
            timeout=timeout_s,
            check=False,
        )
        err = ended.stderr.decode()
        assert "Traceback" not in err, err
        return Ended(ended.returncode, err)

    def fail_to_start(self, name: str, *flags: str | int | Path, **more: Any) -> Ended:
        """Start a daemon as `start` does; it must end by itself."""
        daemon = self.start(name, *flags, answers=False, **more)
        return Ended(daemon.wait(), daemon.stderr())

    def ctl_process(self, *words: str, **environment: str) -> Answer:
        """Run parkingd-ctl in a separate process."""
        ended = subprocess.run(
            [*CTL_COMMAND, *words],
            env=self.environment(**environment),
            stdin=subprocess.DEVNULL,
            capture_output=True,
            timeout=TIMEOUT_S,
            check=False,
        )
        return Answer(ended.returncode, ended.stdout.decode(), ended.stderr.decode())

    def close(self) -> None:
        """Stop every daemon, then assert that none logged a traceback."""
        for daemon in self.daemons:
            daemon.end(signal.SIGKILL)
        shutil.rmtree(self.runtime, ignore_errors=True)
        for daemon in self.daemons:
            said = daemon.stderr()
            assert "Traceback" not in said, said
            assert '"level": "critical"' not in said, said


@contextmanager
def frozen(server: Any) -> Iterator[None]:
    """Suspend the ``process`` of a daemon or another server, as a VM migration would."""
    server.process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        server.process.send_signal(signal.SIGCONT)


def run_here(*flags: str | int | Path) -> Ended:
    """Run parkingd in this process, for cases that exit before anything is started."""
    err = io.StringIO()
    with redirect_stderr(err):
        status = daemon_main([str(flag) for flag in flags])
    assert "Traceback" not in err.getvalue(), err.getvalue()
    return Ended(status, err.getvalue())


def ctl_plain(*words: str | int) -> Answer:
    """Run parkingd-ctl in this process, with exactly these arguments."""
    out, err = io.StringIO(), io.StringIO()
    with redirect_stdout(out), redirect_stderr(err):
        status = ctl_main([str(word) for word in words])
    assert "Traceback" not in err.getvalue(), err.getvalue()
    return Answer(status, out.getvalue(), err.getvalue())


def same_checksum(daemons: Sequence[Daemon]) -> str | None:
    """The checksum that all of them have; None while they differ."""
    checksums = {str(daemon.read("status")["root"]) for daemon in daemons}
    return checksums.pop() if len(checksums) == 1 else None


def agree(daemons: Sequence[Daemon], timeout_s: float = TIMEOUT_S) -> str:
    """Wait until all daemons have the same checksum, and return it."""
    checksum = until(lambda: same_checksum(daemons), f"{daemons} have one checksum", timeout_s)
    assert checksum is not None
    return checksum


def plate_numbers(prefix: str) -> Iterator[str]:
    """Generate plates with a prefix that no other test uses."""
    number = 0
    while True:
        number += 1
        yield f"{prefix}{number:05}"


def findings(daemon: Daemon, *flags: str) -> tuple[int, dict[str, dict[str, str]]]:
    """The exit status, and the findings by their code, or by their check if they are ok."""
    answer = daemon.ctl("doctor", *flags)
    items = answer.document["items"]
    assert all(bool(it["remedy"]) == (it["state"] != "ok") for it in items)
    return answer.status, {it["code"] or it["check"]: it for it in items}
