"""Refuses to restore the backup of another car park while a member of this one answers.

All sites that follow the manual have the same node and cluster names, so only the lot's id tells
their backups apart. A restored node would merge the other site's cars, tokens and devices into
every member, and no later restore on this machine could take them back.
"""

import asyncio
import contextlib
from pathlib import Path

from parkingd.cli.install import service
from parkingd.cli.install.machine import DATA
from parkingd.cli.install.settings import Settings, address_file
from parkingd.client import Error
from parkingd.core.lot.metadata import LotMetadata, founder_of
from parkingd.daemon.version_check import collect_hellos
from parkingd.errors import ConfigError
from parkingd.protocol.context.node_context import from_wire
from parkingd.protocol.wire.messages import Address, Hello
from parkingd.storage.restore.checked_backup import CheckedBackup
from parkingd.storage.state.stored_lot import stored_addresses


def refuse_other_car_park(backup: CheckedBackup, settings: Settings) -> None:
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
