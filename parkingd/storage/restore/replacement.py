"""Puts a checked backup, or an empty database, in the place of a stopped node's database.

Invariants:

- The replaced database is set aside unchanged. It may be damaged, unreadable or of a newer format:
  a restore takes from it only what happens to be readable.
- The new database is complete before the old one moves, so the next start finishes a replacement
  that was interrupted: see `files.recover_replacement`.
- The new database has no replica id, so its node locks access: see `damage.replica_ids`.
"""

import contextlib
import os
import shutil
from pathlib import Path
from typing import NamedTuple

from parkingd.carpark.access.carried_removals import META_CARRIED, lacking_removals
from parkingd.core.events.kinds import Event
from parkingd.core.lot.devices import NO_DEVICES
from parkingd.core.lot.metadata import LotMetadata, founder_of
from parkingd.errors import WireError
from parkingd.protocol.cluster.lifecycle.founding import META_MUST_JOIN
from parkingd.protocol.replica.meta_rows import pack_registers, unpack_registers
from parkingd.storage.damage.rebuild import STORE_ASIDE, STORE_DAMAGE
from parkingd.storage.disk import files
from parkingd.storage.history.journal_table import STORE_JOURNAL
from parkingd.storage.restore.checked_backup import CheckedBackup, Fault, Owner, require_intact
from parkingd.storage.state.checksums import Row
from parkingd.storage.state.database import Database
from parkingd.storage.state.pages import read_tables
from parkingd.storage.state.stored_lot import lot_in


class Replaced(NamedTuple):
    """The result of a replacement."""

    aside: Path | None
    """Where the earlier database is now; None if there was none."""
    removals: int | None = None
    """How many removals and erasures were carried over; None if those of the backup's car park
    could not be read."""


def check_fit(backup: CheckedBackup, node: Owner, database: Path) -> None:
    """Raise ConfigError unless the backup may replace this database of this node. The node may
    still run."""
    require_intact(backup)
    if backup.owner not in (node, None):
        reason = f"it is a backup of {backup.owner}, and this is {node}"
        backup.refuse(Fault.OTHER_NODE, reason, "give this node's backup, or add")
    is_way_back = backup.file.parent.resolve() / backup.file.name in set_aside(database)
    if _has_other_lot(database, backup.lot) and not is_way_back:
        reason = f"it is a backup of another car park than the one in {database.parent}"
        backup.refuse(Fault.OTHER_CAR_PARK, reason, "to replace that car park, add")


def set_aside(database: Path) -> list[Path]:
    """The databases that restores have replaced here, oldest first."""
    folder = database.parent.resolve()
    is_listable = os.access(folder, os.R_OK)
    return files.set_aside_databases(folder / database.name, files.REPLACED) if is_listable else []


def restore(
    backup: CheckedBackup, node: Owner, database: Path, user: str | None = None
) -> Replaced:
    """Move the copy of the backup into place. ``user``: its owner, if that is not the caller.
    Raises OSError and sqlite3.Error."""
    removals = _removals(database, backup.lot)
    with contextlib.closing(Database.open(backup.copy)) as copy:
        contents = copy.load()
        dropped = {"fingerprint", STORE_DAMAGE, STORE_ASIDE}
        if backup.owner != node:
            dropped.add(STORE_JOURNAL)  # Its numbers are not those that this node's readers know.
        own = {key: it for key, it in contents.own.items() if key not in dropped} | node._asdict()
        carried = contents.meta.get(META_CARRIED, b"") + pack_registers(removals or ())
        copy.replace_own(own, [(META_CARRIED, carried)])
        copy.checkpoint()
    return Replaced(_put(backup.copy, database, user), None if removals is None else len(removals))


def await_members(database: Path, folder: Path) -> Replaced:
    """Replace the database with an empty one, whose node copies the record of a member and founds
    no lot. ``folder``: an empty folder to work in. Raises OSError and sqlite3.Error."""
    with contextlib.closing(Database.open(folder / database.name)) as empty:
        empty.replace_own({}, [(META_MUST_JOIN, b"1")])
        empty.checkpoint()
    return Replaced(_put(empty.path, database, None))


def revert(replaced: Replaced, database: Path) -> None:
    """Delete the restored database, and put the earlier one back. Raises OSError."""
    files.remove_database(database)
    if replaced.aside is not None:
        files.move_database(replaced.aside, database)


def _put(new: Path, database: Path, user: str | None) -> Path | None:
    draft = database.with_name("draft")
    draft.unlink(missing_ok=True)
    try:
        shutil.move(new, draft)
        if user is not None:
            shutil.chown(draft, user, user, follow_symlinks=False)
        with draft.open("rb") as file:
            os.fsync(file.fileno())
        draft.replace(files.next_path(database))
    finally:
        draft.unlink(missing_ok=True)
    aside = files.next_aside(database, files.REPLACED) if os.path.lexists(database) else None
    if aside is not None:
        files.remove_database(aside)  # A deleted file of that name may have left its WAL.
        files.move_database(database, aside)
    files.recover_replacement(database)
    return aside


def _has_other_lot(database: Path, lot: LotMetadata) -> bool:
    """Whether this database has an unrelated lot that is in use, or of another admission mode."""
    present = lot_in(_rows(database, "meta"))
    if present is None or _are_related(present, lot):
        return False
    is_equipped = present.access or present.devices != NO_DEVICES
    return bool(is_equipped or present.admission != lot.admission or _rows(database, "record"))


def _are_related(one: LotMetadata, other: LotMetadata) -> bool:
    """Whether these two lots are the same, or have merged. A merge changes the id of one lot, but
    the merged lot knows both founders."""
    assert one.lot is not None
    assert other.lot is not None
    has_merged = founder_of(one.lot) in other.names or founder_of(other.lot) in one.names
    return one.lot == other.lot or has_merged


def _removals(database: Path, lot: LotMetadata) -> list[Event] | None:
    """The removals in this database that the lot lacks; None if it has no related lot."""
    rows = _rows(database, "meta")
    if (present := lot_in(rows)) is None or not _are_related(present, lot):
        return None
    events = list(present.events.values())
    with contextlib.suppress(WireError, TypeError):  # An earlier restore, if no start followed it.
        events += unpack_registers({row[0]: row[1] for row in rows}.get(META_CARRIED, b""))
    return list(lacking_removals(events, lot).values())


def _rows(database: Path, table: str) -> list[Row]:
    with contextlib.suppress(OSError):
        return read_tables(database.resolve(), (table,))[1].get(table, [])
    return []
