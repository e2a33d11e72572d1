"""Reads what the unit and its drop-ins will give the daemon at its next start.

`systemctl show` cannot answer that: it knows only the state at the last ``daemon-reload``, and
hides the sources of credentials. The rules are those of systemd.unit(5) and systemd.exec(5).
"""

import grp
import os
import pwd
import shlex
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Final, NamedTuple

from parkingd.cli.install.machine import ETC, SERVICE, UNITS, USER, is_hidden, shipped
from parkingd.errors import ConfigError

FOLDERS: Final = (UNITS, Path("/run/systemd/system"), Path("/etc/systemd/system"))
"""A file in a later folder hides that of the same name in an earlier one."""
CREDENTIALS: Final = f"/run/credentials/{SERVICE}"

_SPECIFIERS: Final = {"%d": CREDENTIALS, "%S": "/var/lib", "%t": "/run", "%E": "/etc"}


class Assignment(NamedTuple):
    """A value, and the file that sets it."""

    value: str
    file: Path


class Unit:
    """The unit of the service with its drop-ins. Raises ConfigError for a file that systemd needs
    and cannot read."""

    def __init__(self) -> None:
        by_hand = [it / SERVICE for it in FOLDERS[1:] if (it / SERVICE).exists()]
        drop_ins = {it.name: it for folder in FOLDERS for it in folder.glob(f"{SERVICE}.d/*.conf")}
        self.files = [*by_hand[-1:], *(drop_ins[name] for name in sorted(drop_ins))]
        """The files that an operator can edit, including the environment files."""
        self._texts = {} if by_hand else {UNITS / SERVICE: shipped(SERVICE)}
        self._texts |= {it: _read(it) for it in self.files}
        self.variables = dict(self._variables())
        self.credentials = dict(self._credentials())
        """The source of each credential, by the path at which the running service finds it."""

    def require_readable(self, path: Path) -> None:
        """Raise ConfigError unless the service can read this file."""
        if str(path) in self.credentials.values():
            return  # systemd reads it as root.
        if is_hidden(path):
            raise ConfigError(f"the sandbox of the service hides {path}", f"move it to {ETC}")
        added = {name for it in self._listed("SupplementaryGroups") for name in it.value.split()}
        groups = os.getgrouplist(USER, pwd.getpwnam(USER).pw_gid)
        groups += (it.gr_gid for it in grp.getgrall() if {it.gr_name, str(it.gr_gid)} & added)
        if subprocess.call(("test", "-r", path), user=USER, group=USER, extra_groups=groups):
            raise ConfigError(
                f"the user {USER} cannot read {path}",
                f"run `sudo chgrp {USER} {path}` and `sudo chmod 640 {path}`, and check its folder",
            )

    def _listed(self, key: str) -> list[Assignment]:
        """The assignments to a setting that is a list. An empty one clears the list."""
        found: list[Assignment] = []
        for file, text in self._texts.items():
            for value in (value for name, value in _assignments(text) if name == key):
                for specifier, meaning in _SPECIFIERS.items():
                    value = value.replace(specifier, meaning)
                found = [*found, Assignment(value.replace("%%", "%"), file)] if value else []
        return found

    def _variables(self) -> Iterator[tuple[str, Assignment]]:
        """Yield the variables. A later one wins, so the environment files come last."""
        for line in self._listed("Environment"):
            for word in _words(line.value, line.file):
                name, _, value = word.partition("=")
                yield name, Assignment(value, line.file)
        for line in self._listed("EnvironmentFile"):
            file = Path(line.value.removeprefix("-"))
            if file.exists() or not line.value.startswith("-"):
                self.files.append(file)
                for name, value in _assignments(_read(file)):
                    is_quoted = value.startswith(('"', "'"))
                    yield (
                        name,
                        Assignment(" ".join(_words(value, file)) if is_quoted else value, file),
                    )

    def _credentials(self) -> Iterator[tuple[str, str]]:
        for line in self._listed("LoadCredential"):
            name, _, source = line.value.partition(":")
            is_shipped = name == "cookie"  # The installer writes that file.
            if source.startswith("/") and not is_shipped and not os.path.exists(source):
                what = f"{line.file} loads the credential {source}, which is missing"
                raise ConfigError(what, "restore that file, or remove the line")
            yield f"{CREDENTIALS}/{name}", source


def _assignments(text: str) -> Iterator[tuple[str, str]]:
    """The name and value of each line that is no comment."""
    for line in text.replace("\\\n", " ").splitlines():
        name, is_assignment, value = map(str.strip, line.partition("="))
        if is_assignment and not name.startswith(("#", ";")):
            yield name, value


def _words(value: str, file: Path) -> list[str]:
    try:
        return shlex.split(value)
    except ValueError:
        raise ConfigError(f"a quote in {file} is not closed", "correct that line") from None


def _read(file: Path) -> str:
    try:
        return file.read_text(encoding="utf-8", errors="replace")
    except OSError as error:
        what = f"cannot read {file}, which the service needs: {error.strerror}"
        raise ConfigError(what, f"restore it, or run `sudo systemctl edit {USER}`") from error
