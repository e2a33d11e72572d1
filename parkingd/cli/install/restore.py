"""The restore of the service: `storage.restore` as a step of an installation.

The backup of another car park is refused while a member of this one answers. All sites that follow
the manual have the same node and cluster names, so only the lot's id tells their backups apart. A
restored node would merge the other site's cars, tokens and devices into every member, and no later
restore on this machine could take them back.
"""

import asyncio
import atexit
import contextlib
import shutil
import sqlite3
import tempfile
from collections.abc import Collection, Mapping
from pathlib import Path

from parkingd.cli.install import service
from parkingd.cli.install.machine import CONFIG, COOKIE, DATA, USER, Step, run
from parkingd.cli.install.settings import ServiceSettings, address_file, is_listening
from parkingd.cli.install.sources import Flags
from parkingd.cli.text.backup_summary import backup_summary, restore_summary
from parkingd.client import Error
from parkingd.config import Config
from parkingd.core.lot.metadata import LotMetadata, founder_of
from parkingd.daemon.version_check import collect_hellos
from parkingd.errors import ConfigError
from parkingd.protocol.context.node_context import from_wire
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.wire.messages import Hello
from parkingd.storage.disk import files
from parkingd.storage.disk.data_dir import DATABASE_FILE, stored_identity
from parkingd.storage.restore import replacement
from parkingd.storage.restore.checked_backup import (
    CheckedBackup,
    Owner,
    check_backup,
    refusal,
    require_intact,
)
from parkingd.storage.state.stored_lot import stored_addresses


class Restore:
    """The restore of one backup. The constructor checks and shows it, and raises ConfigError."""

    def __init__(self, file: Path, flags: Flags, accepted: Collection[str] = ()) -> None:
        self._file, self._database = file, DATA / DATABASE_FILE
        self._backup = backup = _checked(file, accepted)
        print(backup_summary(backup), flush=True)
        require_intact(backup)
        known = stored_identity(DATA) or backup.owner
        if known is None and "name" not in flags:
            raise refusal(file, "the name of its node is unreadable", "give --name")
        defaults: Flags = {} if known is None else {"cluster": known.cluster, "name": known.name}
        self.flags = defaults | flags
        """The caller's flags, completed with the name of this machine's node, or else of the
        backup's node."""
        self._node: Owner
        self._replaced: replacement.Replaced

    @property
    def folder(self) -> Path:
        """A data directory that contains only the checked copy of the backup, until `step` runs."""
        return self._backup.copy.parent

    def check_fit(self, config: Config) -> None:
        """Raise ConfigError if the backup is not of this node, or not of its car park."""
        self._node = Owner(config.cluster, config.name)
        replacement.check_fit(self._backup, self._node, (config.data_dir or DATA) / DATABASE_FILE)

    def check_cookie(self, settings: ServiceSettings) -> None:
        """Check a restore without the cookie (the cluster secret), which no backup contains.

        Raises ConfigError if a member of the car park still answers. With a new cookie, this node
        would become a second car park that drives the same barriers. If no member answers, the
        operator only gets a note.
        """
        if settings.has_record or settings.is_cookie_given:
            return
        address = next(filter(is_listening, stored_addresses(self.folder)), None)
        if address is not None:
            raise ConfigError(
                f"a member of this car park answers at {address}, and a backup has no cookie",
                "use --join instead of --restore, or give the cookie with --cookie-file",
            )
        settings.notes.append(
            "a backup has no cookie: without the earlier one (`parkingd install --cookie-file "
            "FILE`), set the passwords of devices and the notifications again, and let the other "
            "machines join anew"
        )

    def check_car_park(self, settings: ServiceSettings) -> None:
        """Raise ConfigError if a running member shows that the backup is of another car park."""
        refuse_other_car_park(self._backup, settings)

    @property
    def step(self) -> Step:
        """The step that replaces the database. The service must be stopped before it."""
        text = f"restore {self._file}"
        if self._database.exists():
            aside = files.next_aside(self._database, files.REPLACED)
            text += f", and keep the present database as {aside}"
        return Step(text, self._replace)

    def _replace(self) -> None:
        run("install", "--directory", "--mode=0700", f"--owner={USER}", f"--group={USER}", DATA)
        try:
            self._replaced = replacement.restore(self._backup, self._node, self._database, USER)
        except sqlite3.Error as error:
            raise refusal(self._file, str(error)) from error

    def undo(self) -> None:
        """Reverse `step`: give the stopped service its earlier database back."""
        replacement.revert(self._replaced, self._database)

    def conclude(self, warning_codes: tuple[str, ...], kept: Mapping[Path, Path]) -> None:
        """Print what the operator has to know and do after the restore. ``kept``: see
        `KeptFiles.paths`."""
        print(f"\n{restore_summary(self._replaced)}")
        if "access_unconfirmed" in warning_codes:
            print("Accounts and all but lane tokens are locked: see `sudo parkingd-ctl status`.")
        if (aside := self._replaced.aside) is not None:
            print(self._way_back(aside, kept))
            print(f"{aside} has plates: delete it when you no longer need it.")

    def _way_back(self, aside: Path, kept: Mapping[Path, Path]) -> str:
        try:
            require_intact(_checked(aside))
        except ConfigError as error:
            return f"The earlier database is kept, but you cannot go back to it: {error}"
        flags = {COOKIE: "--cookie-file", CONFIG: "--config"}
        earlier = "".join(f" {flag} {kept[path]}" for path, flag in flags.items() if path in kept)
        return (
            "A member that keeps its record also brings back what this backup has added. So before "
            "you go back,\nrun `sudo systemctl stop parkingd` on all machines, and then restore "
            f"each of them.\nTo go back: parkingd install --restore {aside}{earlier}"
        )


def _checked(file: Path, accepted: Collection[str] = ()) -> CheckedBackup:
    folder = tempfile.mkdtemp(prefix="parkingd-", dir="/var/tmp")
    atexit.register(shutil.rmtree, folder)
    return check_backup(file, Path(folder), accepted)


def refuse_other_car_park(backup: CheckedBackup, settings: ServiceSettings) -> None:
    """Raise ConfigError if a node of another lot answers."""
    name, file, lot = settings.config.name, backup.file, backup.lot
    known = [*stored_addresses(DATA), *stored_addresses(backup.copy.parent)]
    # Local discovery does not read the runtime directory of another user.
    if (replaced := settings.replaced) and (own := address_file(replaced.socket)):
        known.append(Address(own.host, own.port))
    others: set[str] = set()
    for keys, config in settings.memberships().items():
        hellos, _ = asyncio.run(collect_hellos(config, keys, known))
        others |= {member for member, hello in hellos.values() if is_other_lot(lot, hello)}
    if replaced and _is_unused(replaced.socket):
        others.discard(name)
    if others:
        raise ConfigError(
            f"{file} is a backup of another car park than the one that runs on "
            f"{', '.join(sorted(others))}; nothing was changed",
            "give a backup of this car park; to replace the car park, first run `sudo systemctl "
            "stop parkingd` on all its machines",
        )


def is_other_lot(lot: LotMetadata, hello: Hello) -> bool:
    """Whether the sender of the hello has a lot that is unrelated to this one. A merge changes the
    id of one lot, but the merged lot has the events of both founders."""
    if hello.lot is None or lot.lot is None or not hello.founded:
        return False
    has_merged = bool(from_wire(hello.context).upto(founder_of(lot.lot)))
    return not (hello.lot == lot.lot or has_merged or founder_of(hello.lot) in lot.names)


def _is_unused(control: Path) -> bool:
    """Whether this node has no other member, no car and no listed plate, as after a plain
    `parkingd install` on a new machine."""
    with contextlib.suppress(Error), service.connect(control) as park:
        return not (park.members().items[1:] or park.lot().inside or park.known_plates().items)
    return False
