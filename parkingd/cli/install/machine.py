"""The paths of an installed node, and the operations that change files and run programs."""

import contextlib
import os
import re
import shutil
import stat
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Final, NamedTuple

from parkingd.errors import ConfigError
from parkingd.system.directories import fsync_directory
from parkingd.system.rundir import INSTALLED_PROGRAM
from parkingd.system.service import SERVICE_CONFIG

USER: Final = "parkingd"
SERVICE: Final = "parkingd.service"
SYSTEMD_MIN: Final = 252

ETC: Final = SERVICE_CONFIG.parent
CONFIG: Final = SERVICE_CONFIG
COOKIE: Final = ETC / "cookie"
DATA: Final = Path("/var/lib/parkingd")
CURRENT: Final = INSTALLED_PROGRAM
SYSUSERS: Final = Path("/etc/sysusers.d/parkingd.conf")
UNITS: Final = Path("/usr/local/lib/systemd/system")
"""A unit that was copied to /etc/systemd/system by hand takes precedence, and keeps its changes."""
DROP_IN: Final = UNITS / f"{SERVICE}.d/00-install.conf"
LOCK: Final = Path("/run/parkingd-install.lock")
"""Locked by the process that carries out a plan."""

PRIVATE: Final = 0o640
"""The mode of a file that only root and the service may read."""

_HIDDEN: Final = ("/home", "/root", "/run/user", "/tmp", "/var/tmp")


class Step(NamedTuple):
    """One line of a plan. Its text contains no secret."""

    text: str
    run: Callable[[], object]


class PathState(NamedTuple):
    """What is at a path: a file with its content and mode, a symbolic link, or nothing."""

    path: Path
    content: bytes | Path | None
    """A path: a symbolic link to it. None: the file does not exist."""
    mode: int = 0o644

    @classmethod
    def read(cls, path: Path) -> PathState:
        """The state that this path has now."""
        if path.is_symlink():
            return cls(path, path.readlink())
        if not path.exists():
            return cls(path, None)
        return cls(path, path.read_bytes(), stat.S_IMODE(path.stat().st_mode))

    @property
    def is_change(self) -> bool:
        """Whether `write` would change the path."""
        return self != PathState.read(self.path)

    @property
    def step(self) -> Step:
        """The step that writes this state."""
        if isinstance(self.content, Path):
            return Step(f"link {self.path} to {self.content}", self.write)
        return Step(f"{'remove' if self.content is None else 'write'} {self.path}", self.write)

    def write(self) -> None:
        """Put the path into this state, atomically and durably."""
        if self.content is None:
            self.path.unlink(missing_ok=True)
            return
        self.path.parent.mkdir(parents=True, exist_ok=True)
        draft = self.path.with_name(f".{self.path.name}.new")
        draft.unlink(missing_ok=True)
        if isinstance(self.content, Path):
            draft.symlink_to(self.content)
        else:
            with open(os.open(draft, os.O_WRONLY | os.O_CREAT, self.mode), "wb") as file:
                file.write(self.content)
                file.flush()
                os.fsync(file.fileno())
            if self.mode == PRIVATE:
                shutil.chown(draft, group=USER)
        draft.replace(self.path)
        fsync_directory(self.path.parent)


def remove_empty_folders() -> None:
    """Remove the folders of the drop-in and the program, unless they still have files."""
    for folder in (DROP_IN.parent, CURRENT.parent):
        with contextlib.suppress(OSError):
            folder.rmdir()


def shipped(name: str) -> str:
    """The text of a file in ``units``."""
    return (Path(__file__).parent / "units" / name).read_text(encoding="utf-8")


def is_hidden(path: str | Path) -> bool:
    """Whether the sandbox of the service hides this path."""
    return any(Path(path).resolve().is_relative_to(folder) for folder in _HIDDEN)


def run(*words: str | Path, check: bool = True) -> str:
    """Run a program so that Ctrl-C does not end it, and return its output. Raises ConfigError."""
    ended = subprocess.run(
        words, input="", capture_output=True, text=True, errors="replace", start_new_session=True
    )
    if check and ended.returncode:
        reason = (ended.stderr or ended.stdout).strip()[-500:]
        raise ConfigError(f"`{' '.join(map(str, words))}` failed: {reason}")
    return ended.stdout.strip()


def property_of(unit: str, name: str) -> str:
    """A property of a unit, such as ``ActiveState``."""
    return run("systemctl", "show", "--value", f"--property={name}", unit)


def require_systemd() -> None:
    """Raise ConfigError unless a systemd that is new enough has booted this machine."""
    if not Path("/run/systemd/system").is_dir():
        hint = "let its service manager run `parkingd --config FILE`: see docs/operate/service.md"
        raise ConfigError("this machine does not run systemd", hint)
    found = re.search(r"\d+", run("systemctl", "--version"))
    if found is not None and int(found[0]) < SYSTEMD_MIN:
        raise ConfigError(
            f"the service needs systemd {SYSTEMD_MIN}, but this machine has {found[0]}",
            "use Debian 12, Ubuntu 23.04, RHEL 9.2 or a later system",
        )
