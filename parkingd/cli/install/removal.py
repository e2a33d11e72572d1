"""The plan of `parkingd uninstall`."""

from __future__ import annotations

import contextlib
import functools
import shutil
import sys
from collections.abc import Iterator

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
from parkingd.client import Error
from parkingd.errors import UsageError
from parkingd.storage.disk.data_dir import stored_name
from parkingd.system.rundir import SYSTEM_DIR, find_daemons


class Removal:
    """Removes what `parkingd install` has created, and with ``purge`` also the node's data."""

    def __init__(self, *, purge: bool) -> None:
        self._purge = purge
        self._name = stored_name(DATA)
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
        self.notes.append(
            f"only if no machine will join as {self._name} again, run `parkingd-ctl members forget "
            f"{self._name}` on another node"
        )

    def _confirm(self) -> None:
        others = _members_with_record()
        print(
            f"The record of the car park stays on {', '.join(others)}."
            if others
            else "No other member is known to have the record: all cars and their past may be lost."
        )
        if DEFAULT_BACKUPS.exists():
            print(f"The daily backups in {DEFAULT_BACKUPS} are deleted too.")
        print(f"Type {self._name} to delete its cars, cookie and settings: ", end="", flush=True)
        if sys.stdin.readline().strip() != self._name:
            raise UsageError("that is not the name of this node", "nothing was changed")


def _members_with_record() -> list[str]:
    for daemon in find_daemons([SYSTEM_DIR], None):
        with contextlib.suppress(Error), service.connect(daemon.socket) as park:
            if park.wait("synced", timeout=5):
                alive = (it.name for it in park.members().items if it.state == "alive")
                return [name for name in alive if name != daemon.name]
    return []
