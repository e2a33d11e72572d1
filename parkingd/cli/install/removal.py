"""The plan of `parkingd uninstall`."""

import contextlib
import functools
import shutil
import sys
from collections.abc import Iterator
from typing import NamedTuple

from parkingd.cli.install import service, shared_address
from parkingd.cli.install.machine import (
    CURRENT,
    DATA,
    DROP_IN,
    ETC,
    SERVICE,
    SYSUSERS,
    UNITS,
    USER,
    PathState,
    Step,
    property_of,
    remove_empty_folders,
    run,
)
from parkingd.cli.install.program import COMMANDS, LINKS, copies
from parkingd.cli.install.settings import DEFAULT_BACKUPS
from parkingd.cli.install.sources import service_source
from parkingd.client import CarPark, Error
from parkingd.errors import ConfigError, UsageError
from parkingd.protocol.api.cluster_outcomes import ONLY_DISK
from parkingd.storage.disk.data_dir import stored_name
from parkingd.system.rundir import SYSTEM_DIR, find_daemons


class _Peers(NamedTuple):
    """What the running node knows about the other members."""

    alive: list[str]
    have_record: bool
    """Whether those members have the state and the journal of this node on their disks."""


class Uninstallation:
    """Removes what `parkingd install` has created, and with ``purge`` also the node's data."""

    def __init__(self, *, purge: bool) -> None:
        self._purge = purge
        self._name = stored_name(DATA) or _name_without_identity()
        """The name of the node on this machine; None if the machine has no data to lose."""
        self._peers = _ask_for_peers()
        self.notes: list[str] = []

    def plan(self) -> Iterator[Step]:
        """Yield the steps of the removal."""
        if self._purge and self._name is not None:
            yield Step("ask for the name of the node", self._confirm)
        yield from shared_address.removal()
        if property_of(SERVICE, "LoadState") == "loaded":
            text = f"stop and disable {SERVICE}; its gates go to the other nodes"
            yield Step(text, lambda: run("systemctl", "disable", "--now", SERVICE))
        links = [LINKS / name for name in COMMANDS]
        ours = [it for it in links if PathState.read(it).content == CURRENT / "bin" / it.name]
        files = [PathState(path, None) for path in (UNITS / SERVICE, DROP_IN, *ours, CURRENT)]
        yield from (file.step for file in files if file.is_change)
        data = dict.fromkeys((DATA.resolve(), ETC)) if self._purge else ()
        for folder in (*copies(), *filter(lambda it: it.exists(), data)):
            yield Step(f"delete {folder}", functools.partial(shutil.rmtree, folder))
        if self._purge and DATA.is_symlink():
            yield PathState(DATA, None).step
        if self._purge and SYSUSERS.exists():
            yield PathState(SYSUSERS, None).step
            yield Step(f"remove the user {USER}", lambda: run("userdel", USER))

    def conclude(self) -> None:
        """Reload systemd, and print which data remains on this machine."""
        remove_empty_folders()
        run("systemctl", "daemon-reload")
        run("systemctl", "reset-failed", SERVICE, check=False)
        if self._name is None:
            return
        if not self._purge:
            print(f"The cars stay in {DATA}, and the cookie and the settings in {ETC}.")
            print("`parkingd install` brings the node back.")
        # A node that does not run may be a clone, whose name belongs to a living machine.
        if self._peers is not None and self._peers.alive:
            self.notes.append(
                f"only if no machine will join as {self._name} again, run `sudo parkingd-ctl "
                f"members forget {self._name}` on {self._peers.alive[0]}"
            )

    def _confirm(self) -> None:
        if self._peers is None:
            print("This node does not run. Its cars are lost, unless another machine has them.")
        elif self._peers.alive and self._peers.have_record:
            print(f"The record of the car park stays on {', '.join(self._peers.alive)}.")
        else:
            print("No other member is known to have the record: its cars and journal may be lost.")
        if DEFAULT_BACKUPS.exists():
            print(f"The daily backups in {DEFAULT_BACKUPS} are deleted too.")
        print(f"Type {self._name} to delete its cars, cookie and settings: ", end="", flush=True)
        if sys.stdin.readline().strip() != self._name:
            raise UsageError("that is not the name of this node", "nothing was changed")


def _ask_for_peers() -> _Peers | None:
    """Ask the service's node for its members; None if it does not run, or does not respond."""
    for daemon in find_daemons([SYSTEM_DIR], None):
        with contextlib.suppress(Error), service.connect(daemon.socket) as park:
            have_record = _is_record_copied(park)
            alive = (it.name for it in park.members().items if it.state == "alive")
            return _Peers([name for name in alive if name != daemon.name], have_record)
    return None


def _is_record_copied(park: CarPark) -> bool:
    with contextlib.suppress(Error):  # The node may not respond.
        if park.wait("synced", "past", timeout=5) and (past := park.status().past):
            return past.text != ONLY_DISK
    return False


def _name_without_identity() -> str | None:
    """The name that the operator must confirm if the identity file is missing or damaged: the one
    in the settings, or else that of the service. None if the folders of the data and the settings
    are empty."""
    if not any(it.is_dir() and any(it.iterdir()) for it in (DATA, ETC)):
        return None
    with contextlib.suppress(ConfigError, OSError, ValueError):
        return str(service_source().values().get("name", USER))
    return USER
