"""Selects the daemon that a command line or a program addresses.

The order of precedence is ``--control``, ``--name``, ``PARKINGD_CONTROL``, ``PARKINGD_NAME``, then
the only running daemon, or else one daemon of the only car park (`choice`). A daemon is running
if the lock file beside its control socket is held. The search covers the given runtime directory,
or else all those of this user and of the system.

``--control`` may also give the addresses of nodes on other machines: see `remote`.
"""

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Final, NamedTuple

from parkingd.client.control.choice import NodeChoice, choose
from parkingd.client.control.client import Endpoint
from parkingd.client.control.codes import CODE_NO_DAEMON, CODE_NOT_PERMITTED
from parkingd.client.errors import Error
from parkingd.errors import UsageError
from parkingd.system.rundir import (
    SYSTEM_DIR,
    RunningDaemon,
    check_name,
    dirs_of_all_users,
    find_daemons,
    hidden_directory,
    hidden_lock,
    search_dirs,
)
from parkingd.system.service import has_service

URL_SCHEMES: Final = ("https://", "http://")

ONE_ADDRESS: Final = (
    "run it on that node's machine; except for backup, isolate and leave, its address alone will do"
)


class Target(NamedTuple):
    """The options that select a daemon; None: not given."""

    name: str | None = None
    cluster: str | None = None
    runtime_dir: str | None = None
    control: str | None = None


class FoundDaemon(NamedTuple):
    """The daemon that a client addresses."""

    endpoint: Endpoint
    choice: NodeChoice | None = None
    """Set if the daemon is one of several, and the client has named none."""


def find_endpoint(
    given: Target, environ: Mapping[str, str], timeout_s: float, *, may_choose: bool = True
) -> FoundDaemon:
    """Where to connect. Choosing among several takes at
    most half of ``timeout_s``. Raises Error if there is none, UsageError and ConfigError."""
    if control := given.control or (not given.name and environ.get("PARKINGD_CONTROL")):
        return FoundDaemon(_named_endpoint(control, environ, may_choose=may_choose))
    name = given.name or environ.get("PARKINGD_NAME") or None
    cluster = given.cluster or environ.get("PARKINGD_CLUSTER") or None
    directories = places(given.runtime_dir, environ)
    for what, text in (("node", name), ("cluster", cluster)):
        if text is not None:
            check_name(what, text)
    running = find_daemons(directories, cluster)
    matching = [daemon for daemon in running if name is None or daemon.name == name]
    if len(matching) == 1:
        return FoundDaemon(matching[0].socket)
    if matching:
        if name is None and may_choose and (choice := choose(matching, timeout_s / 2)):
            return FoundDaemon(choice.daemon.socket, choice)
        listed = "\n".join(f"  {daemon.name}  in cluster {daemon.cluster}" for daemon in matching)
        what = "daemons run here" if name is None else f"daemons named {name} run here"
        raise UsageError(f"{len(matching)} {what}:\n{listed}", _disambiguation_hint(matching))
    hidden = hidden_lock(directories, cluster, name)
    if hidden is None and not running:
        hidden = hidden_directory(directories)
    who = f"no daemon named {name}" if name else "no daemon"
    if hidden is not None:
        raise Error(
            CODE_NOT_PERMITTED,
            f"{who} of this user runs here, and {hidden} is not readable",
            "run this with sudo" if hidden == SYSTEM_DIR else "run this as the daemon's user",
        )
    raise _no_daemon(who, name, cluster, running, directories)


def names_one_daemon(given: Target, environ: Mapping[str, str]) -> bool:
    """Whether a flag or a variable asks for one particular daemon."""
    variables = (environ.get("PARKINGD_CONTROL"), environ.get("PARKINGD_NAME"))
    return any((given.control, given.name, *variables))


def places(runtime_dir: str | None, environ: Mapping[str, str]) -> list[Path]:
    """The directories to search for daemons."""
    chosen = runtime_dir or environ.get("PARKINGD_RUNTIME_DIR")
    return [Path(chosen).absolute()] if chosen else search_dirs(environ)


def _named_endpoint(control: str, environ: Mapping[str, str], *, may_choose: bool) -> Endpoint:
    if control.startswith(URL_SCHEMES):
        from parkingd.client.control.remote.nodes import RemoteNodes  # noqa: PLC0415 - loads ssl

        nodes = RemoteNodes(control, environ)
        if nodes.has_several and not may_choose:
            raise UsageError("this command concerns one node", ONE_ADDRESS)
        return nodes
    if not control.startswith("ipc://") or len(control) == len("ipc://"):
        shown = "this" if "@" in control else repr(control)  # It may contain a token.
        raise UsageError(
            f"{shown} is not the address of a control socket or a node",
            "use the form ipc:///run/... or https://10.0.0.1:9746",
        )
    return Path(control.removeprefix("ipc://")).absolute()


def _disambiguation_hint(matching: list[RunningDaemon]) -> str:
    if len({daemon.name for daemon in matching}) == len(matching):
        return "choose one with --name"
    if len({daemon.cluster for daemon in matching}) == len(matching):
        return "choose one with --cluster"
    return "choose one with --name, --cluster and --runtime-dir"


def _no_daemon(
    who: str,
    name: str | None,
    cluster: str | None,
    running: list[RunningDaemon],
    directories: list[Path],
) -> Error:
    who += f" of cluster {cluster}" if cluster else ""
    looked = f"(looked in {', '.join(map(str, directories))})"
    elsewhere = f"if {name} runs on another machine, run this command there"
    if running:
        hint = "running here: " + ", ".join(daemon.name for daemon in running)
        hint += f"; {elsewhere}" if name else ""
    elif SYSTEM_DIR in directories and has_service() and not find_daemons([SYSTEM_DIR], None):
        hint = "run `sudo systemctl start parkingd`; if that fails, `sudo parkingd-ctl doctor`"
    elif other := _of_another_user(name, cluster, directories):
        hint = (
            f"{other.name} runs here as another user: run this command as that user, without sudo"
        )
    elif name:
        # A suggestion to start it would create a second node of that name.
        hint = f"{elsewhere}; if it belongs to this one, start its daemon or service {looked}"
    else:
        hint = f"start one: parkingd{f' --cluster {cluster}' if cluster else ''} {looked}"
    return Error(CODE_NO_DAEMON, f"{who} is running here", hint)


def _of_another_user(
    name: str | None, cluster: str | None, searched: list[Path]
) -> RunningDaemon | None:
    """A daemon that root can see in the runtime directory of a user, after a default search."""
    if os.geteuid() or SYSTEM_DIR not in searched:
        return None
    found = find_daemons(dirs_of_all_users(), cluster)
    return next((it for it in found if name in (None, it.name)), None)
