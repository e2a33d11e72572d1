"""Finds what the service continues: an earlier service, a trial of the caller, or nothing.

A *trial* is a daemon that a user has started by hand. The settings of a running trial are read from
its process. A stopped trial has left only its data directory.
"""

import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import NamedTuple

import parkingd
from parkingd.cli.grammar.daemon_flags import daemon_parser, given_flags
from parkingd.cli.install.machine import CONFIG, DATA
from parkingd.cli.install.unit import Unit
from parkingd.config.layers import environment_layer, file_layer
from parkingd.config.options import FILE_VARIABLE
from parkingd.errors import ConfigError, UsageError
from parkingd.peers.secrets.invitation import read_invitation
from parkingd.storage.disk.data_dir import DATABASE_FILE, state_home, stored_identity
from parkingd.system.rundir import SYSTEM_DIR, RunningDaemon, find_daemons

type Flags = dict[str, str | bool | list[str]]


class InstallRequest(NamedTuple):
    """What the caller has asked for. It passes through sudo as JSON."""

    flags: Flags
    """The settings of the daemon. Their paths are absolute, and ``join`` is the invitation."""
    config_file: str | None
    address: str | None
    is_dry_run: bool
    uid: int
    environ: dict[str, str]
    runtime_dirs: list[str]
    restore: str | None = None
    accepted: Sequence[str] = ()
    """The faults of the backup that the caller accepts."""
    is_confirmed: bool = False
    """Whether the caller has agreed to what `Installation.question` says."""


@dataclass(frozen=True, slots=True)
class ConfigSource:
    """The inputs of `load_config` for a node, as it was or would be started."""

    flags: Flags = field(repr=False)
    environ: Mapping[str, str] = field(repr=False)
    config_file: str | None = None
    folder: Path = Path("/")
    """The working directory."""
    is_service: bool = False
    daemon: RunningDaemon | None = None
    """The running trial."""
    notes: tuple[str, ...] = ()
    set_in: Mapping[str, Path] = field(default_factory=dict)
    """The file that sets each variable of the service."""

    def values(self) -> dict[str, object]:
        """The settings that are given in any way, without validation."""
        path = self.config_file or self.environ.get(FILE_VARIABLE)
        if path and not path.startswith("~/"):
            path = str(self.folder / path)
        from_file = file_layer(path, self.environ)[0] if path else {}
        return {**from_file, **environment_layer(self.environ)[0], **self.flags}

    def amended(self, request: InstallRequest) -> ConfigSource:
        """This source with the caller's flags and file."""
        file = request.config_file or self.config_file
        return replace(self, flags=self.flags | request.flags, config_file=file)


def find_source(request: InstallRequest) -> ConfigSource:
    """Find the node that the service continues. Raises a LocalError if that is ambiguous."""
    runtime_dirs = [Path(it) for it in request.runtime_dirs if Path(it) != SYSTEM_DIR]
    running = find_daemons(runtime_dirs, None)
    is_service = (DATA / DATABASE_FILE).exists() or CONFIG.exists()
    if is_service or "join" in request.flags:
        notes = tuple(f"the trial {it.name} is not taken over, and still runs" for it in running)
        return replace(service_source(), is_service=is_service, notes=notes)
    blank = ConfigSource({}, request.environ, folder=Path.cwd())
    wanted = blank.amended(request).values()
    if running:
        nodes = {(it.cluster, it.name): it for it in running}
        if (chosen := _choose(list(nodes), wanted)) is None:
            raise UsageError(
                f"the trial {running[0].name} of cluster {running[0].cluster} runs here, and a "
                "node cannot change its name",
                "leave out --name and --cluster to keep its cars, or stop it to start anew",
            )
        return _running_trial(nodes[chosen])
    records = {} if "data_dir" in wanted else _records(request.environ)
    if (chosen := _choose(list(records), wanted)) is None:
        notes = tuple(f"the trial in {path} is not taken over" for path in records.values())
        return replace(blank, notes=notes)
    note = f"the trial {chosen[1]} is not running, so only flags that are given now are kept"
    return replace(blank, flags={"cluster": chosen[0], "name": chosen[1]}, notes=(note,))


def service_source() -> ConfigSource:
    """The settings with which the unit starts the daemon."""
    unit = Unit()
    ours = {name: it for name, it in unit.variables.items() if name.startswith("PARKINGD_")}
    # A credential exists only while the service runs, so its source takes its place.
    environ = {name: unit.credentials.get(it.value, it.value) for name, it in ours.items()}
    file = str(CONFIG) if CONFIG.exists() else None
    set_in = {name: it.file for name, it in ours.items()}
    return ConfigSource({}, environ, file, is_service=True, set_in=set_in)


def _choose(nodes: list[tuple[str, str]], wanted: Mapping[str, object]) -> tuple[str, str] | None:
    matching = [
        it for it in nodes if it == (wanted.get("cluster", it[0]), wanted.get("name", it[1]))
    ]
    if len(matching) > 1:
        listed = ", ".join(f"{name} of cluster {cluster}" for cluster, name in matching)
        hint = "choose one with --name, and with --cluster if their names are equal"
        raise UsageError(f"this machine has several trials: {listed}", hint)
    return matching[0] if matching else None


def _records(environ: Mapping[str, str]) -> dict[tuple[str, str], Path]:
    """The default data directories of the caller, by cluster and name."""
    state = state_home(environ, Path(environ["HOME"]) if "HOME" in environ else None)
    found = {path: stored_identity(path) for path in sorted(state.glob("*/*") if state else ())}
    return {(it.cluster, it.name): path for path, it in found.items() if it is not None}


def _running_trial(daemon: RunningDaemon) -> ConfigSource:
    process = Path(f"/proc/{daemon.pid}")
    try:
        words = os.fsdecode((process / "cmdline").read_bytes()).split("\0")[:-1]
        variables = os.fsdecode((process / "environ").read_bytes()).split("\0")
        folder = (process / "cwd").readlink()
    except OSError as error:
        what = f"cannot read the settings of the trial {daemon.name}: {error.strerror}"
        raise ConfigError(what, "stop it, and give its flags to `parkingd install`") from error
    # The interpreter and the script come first, and the parser leaves them over.
    given, _ = daemon_parser().parse_known_args(words)
    flags = given_flags(given) | {"cluster": daemon.cluster, "name": daemon.name}
    environ = dict(it.partition("=")[::2] for it in variables)
    flags.pop("join", None)
    environ.pop("PARKINGD_JOIN", None)
    if "cookie" in flags:  # The daemon has masked it in its command line.
        with parkingd.connect(control=f"ipc://{daemon.socket}") as park:
            flags["cookie"] = read_invitation(park.invite().invitation).cookie
    return ConfigSource(flags, environ, given.config, folder, daemon=daemon)
