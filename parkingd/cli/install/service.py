"""Starts, stops and queries the service.

Invariant: a service that `stop` has stopped starts again. After `stop`, this process ignores the
signals that it can catch. If it is killed before `start`, systemd starts the service.
"""

import contextlib
import signal
import sys
import time
from pathlib import Path
from typing import Final

import parkingd
from parkingd.cli.install.machine import LOCK, SERVICE, property_of, run
from parkingd.cli.install.unit import Unit
from parkingd.client import CarPark, Error
from parkingd.errors import ConfigError
from parkingd.system.service import SERVICE_CONFIG
from parkingd.system.start_progress import LOADING

READY_S: Final = 60.0
POLL_S: Final = 0.25
LOG_LINES: Final = 15
GUARD: Final = "parkingd-install-guard.service"


def connect(control: Path) -> CarPark:
    """The client of the daemon with this control socket."""
    return parkingd.connect(control=f"ipc://{control}", timeout=READY_S)


def is_active(unit: str = SERVICE) -> bool:
    """Whether the unit runs."""
    return property_of(unit, "ActiveState") == "active"


def has_unread_settings(control: Path) -> bool:
    """Whether the settings were edited after the running node created its control socket."""
    edited = (it.stat().st_mtime for it in (SERVICE_CONFIG, *Unit().files) if it.exists())
    return control.exists() and max(edited, default=0) > control.stat().st_mtime


def resist_signals() -> None:
    """Ignore Ctrl-C and similar signals, so that this process finishes its plan."""
    note = "parkingd: this cannot be interrupted now, because the node would stay stopped"
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGQUIT, signal.SIGTSTP):
        signal.signal(number, lambda *_: print(note, file=sys.stderr))


def stop() -> None:
    """Stop the service; its node hands over its gates. If this process ends without calling
    `start`, `LOCK` becomes free and systemd starts the service again."""
    resist_signals()
    if not is_active(GUARD):
        script = f"flock {LOCK} true; systemctl daemon-reload; systemctl start --no-block {SERVICE}"
        run("systemd-run", "--collect", f"--unit={GUARD}", "sh", "-c", script, check=False)
    run("systemctl", "stop", SERVICE, check=False)


def start(control: Path, *, is_joining: bool = False) -> None:
    """Enable and start the stopped service, and wait until its node is ready. Raises ConfigError,
    after it has printed the end of the log."""
    # A node that finds nobody, as with an outdated cookie, founds a car park of its own.
    conditions = ("ready", "members>=2") if is_joining else ("ready",)
    run("systemctl", "daemon-reload")
    run("systemctl", "reset-failed", SERVICE, check=False)
    run("systemctl", "enable", SERVICE)
    since = f"--since=@{time.time():.6f}"
    run("systemctl", "start", "--no-block", SERVICE)
    run("systemctl", "stop", GUARD, check=False)
    until_s = time.monotonic() + READY_S
    while property_of(SERVICE, "Result") == "success" and time.monotonic() < until_s:
        if control.exists():
            with contextlib.suppress(Error), connect(control) as park:
                if park.wait(*conditions, timeout=4 * POLL_S):
                    return
        elif property_of(SERVICE, "StatusText") == LOADING:  # systemd watches its progress.
            until_s = time.monotonic() + READY_S
        time.sleep(POLL_S)
    is_late = time.monotonic() >= until_s
    run("journalctl", "--sync", check=False)
    log = run("journalctl", f"--unit={SERVICE}", since, "--output=cat", check=False)
    print("The end of the log:", *log.splitlines()[-LOG_LINES:], sep="\n    ")
    if not is_late:
        raise ConfigError("the node ended")
    state = "has found no member" if is_joining else "is not ready"
    raise ConfigError(f"the node {state} after {READY_S:.0f} s")


def setting(park: CarPark, name: str) -> int | str | None:
    """The value of a setting of the lot; None if it was never set."""
    return next((row.value for row in park.settings().items if row.key == name), None)
