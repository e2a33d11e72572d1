"""Copies the running parkingd and its packages into an environment that belongs to root.

The service cannot read a home folder, and must not run files that a user can change. The copy needs
no network. Its name has a hash of its content, so an equal program is not copied again.
"""

import hashlib
import os
import re
import shlex
import shutil
import sys
from collections.abc import Iterator
from importlib import metadata
from importlib.util import cache_from_source
from pathlib import Path
from typing import Final

import parkingd
from parkingd.cli.install.machine import CURRENT, PathState, is_hidden, run, shipped
from parkingd.cli.text.queued_output import queued_output
from parkingd.errors import ConfigError
from parkingd.protocol.api.node_warnings import WarningKind

COMMANDS: Final = {"parkingd": "parkingd.__main__", "parkingd-ctl": "parkingd.cli.ctl"}
LINKS: Final = Path("/usr/local/bin")

_PYTHON: Final = f"python{sys.version_info.major}.{sys.version_info.minor}"
_COPY: Final = re.compile(r"\d.*-[0-9a-f]{12}(\.new)?")


class Program:
    """The service's copy of the running parkingd. The constructor only plans the copy, and raises
    ConfigError if none can be made."""

    def __init__(self) -> None:
        self._python = _system_python()
        self._files = dict(_own_files()) | dict(_required_files())
        digest = hashlib.sha256(os.fsencode(self._python))
        for name, source in sorted(self._files.items()):
            if name.name != "RECORD":  # It has hashes of scripts, which name their environment.
                digest.update(f"{name}\0".encode() + source.read_bytes())
        self.folder = CURRENT.with_name(f"{parkingd.__version__}-{digest.hexdigest()[:12]}")

    def links(self) -> list[PathState]:
        """The links that make this copy the one in use. They replace no regular file."""
        free = [it for it in COMMANDS if (LINKS / it).is_symlink() or not (LINKS / it).exists()]
        commands = (PathState(LINKS / name, CURRENT / "bin" / name) for name in free)
        return [PathState(CURRENT, Path(self.folder.name)), *commands]

    def copy(self) -> None:
        """Make the copy. It gets its name when it is complete."""
        draft = self.folder.with_name(f"{self.folder.name}.new")
        run(self._python, "-I", "-m", "venv", "--clear", "--without-pip", draft)
        packages = draft / "lib" / _PYTHON / "site-packages"
        for name, source in self._files.items():
            _copy_file(source, packages / name)
            if name.suffix == ".py" and (compiled := Path(cache_from_source(source))).exists():
                _copy_file(compiled, Path(cache_from_source(packages / name)))
        for command, module in COMMANDS.items():
            script = f"#!{self.folder}/bin/python -I\nfrom {module} import main\n\n"
            script += "raise SystemExit(main())\n"
            PathState(draft / "libexec" / command, script.encode(), 0o755).write()
            PathState(draft / "bin" / command, self._launcher(command).encode(), 0o755).write()
        # The service cannot write bytecode, and would compile every module at every start.
        run(self._python, "-I", "-m", "compileall", "-q", packages)
        run("sync", "--file-system", draft)
        draft.rename(self.folder)

    def _launcher(self, command: str) -> str:
        remedy = WarningKind.PYTHON_REPLACED.of(python=str(self._python)).remedy
        message = f"{command}: this machine no longer has {self._python}. {remedy}"
        python, script = self.folder / "bin/python", self.folder / "libexec" / command
        return shipped("launcher").format(
            python=python, script=script, message=shlex.quote(message)
        )


@queued_output()
def announce() -> bool:
    """Print which program is installed over which, and return whether that is a downgrade."""
    own, current = parkingd.__version__, CURRENT.resolve()
    if Path(sys.prefix).resolve() == current:
        print(f"This is the service's own parkingd {own}, so the program stays as it is.")
        print("To upgrade, type `parkingd install` without sudo in the new version's environment.")
        return False
    old = installed_version()
    replaces = f" over {old}" if old else ""
    print(f"Installing parkingd {own} from {sys.prefix}{replaces}.")
    return version_order(own) < version_order(old)


def installed_version() -> str:
    """The version of the copy that is in use; empty if there is none."""
    return CURRENT.resolve().name.rpartition("-")[0]


def version_order(version: str) -> tuple[list[int], bool]:
    """The sort key of a version. A development version precedes its release."""
    numbers = [int(it) for it in re.findall(r"\d+", version)[:3]]
    is_release = re.search("dev|rc", version) is None
    return numbers, is_release


def copies() -> list[Path]:
    """The copies of parkingd on this machine, complete or not."""
    return sorted(it for it in CURRENT.parent.glob("*") if _COPY.fullmatch(it.name))


def _copy_file(source: Path, target: Path) -> None:
    """Copy a file with its modification time, by which Python knows that bytecode is current."""
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(source, target)
    modified_ns = source.stat().st_mtime_ns
    os.utime(target, ns=(modified_ns, modified_ns))


def _system_python() -> Path:
    """The interpreter for the service, by its real path. A link may be in a home folder, and an
    environment that is made through a link may not find the standard library."""
    for folder in ("/usr/bin", "/usr/local/bin", f"{sys.base_prefix}/bin"):
        if (path := Path(folder, _PYTHON)).exists() and not is_hidden(path):
            return path.resolve()
    raise ConfigError(
        f"this machine has no {_PYTHON} outside the home folders, which the service cannot read",
        f"install {_PYTHON} for all users, for example in /usr/local/bin",
    )


def _own_files() -> Iterator[tuple[Path, Path]]:
    """The files of parkingd itself, as (name in the copy, source). They are found by a walk of
    the package, because the metadata of an editable install does not list them."""
    package = Path(parkingd.__file__).parent
    for path in package.rglob("*"):
        if path.is_file() and "__pycache__" not in path.parts:
            yield path.relative_to(package.parent), path
    for name in metadata.files("parkingd") or ():
        if name.name in ("METADATA", "RECORD"):
            yield Path(name), Path(name.locate())


def _required_files() -> Iterator[tuple[Path, Path]]:
    """The files of the installed distributions that parkingd needs, directly or not."""
    needed = list(_requirements("parkingd"))
    for name in needed:
        try:
            files = metadata.files(name)
        except metadata.PackageNotFoundError:
            continue  # It belongs to another platform.
        if files is None or not any(it.name == "RECORD" for it in files):
            hint = "install parkingd in a virtual environment without the system's packages"
            raise ConfigError(f"{name} cannot be copied, because pip did not install it", hint)
        needed += [it for it in _requirements(name) if it not in needed]
        for file in files:
            if not {"..", "__pycache__"} & set(file.parts) and Path(file.locate()).is_file():
                yield Path(file), Path(file.locate())


def _requirements(distribution: str) -> Iterator[str]:
    for line in metadata.requires(distribution) or ():
        if not re.search(r"\bextra\s*==", line):
            yield re.split(r"[^\w.-]", line)[0]
