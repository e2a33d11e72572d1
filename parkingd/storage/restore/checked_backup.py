"""Checks a whole backup, and says what it holds.

The checks run on a private copy, and that copy becomes the node's database. So the original is
never changed, and what was checked is what is restored.
"""

import contextlib
import shutil
import sqlite3
import sys
from collections.abc import Collection, Iterator
from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path
from typing import Final, NamedTuple

from parkingd.core.lot.metadata import LotMetadata
from parkingd.core.time.hybrid import physical_ms
from parkingd.errors import ConfigError, WireError
from parkingd.protocol.api.effects import StoredState
from parkingd.protocol.api.settings import NodeSettings
from parkingd.protocol.replica.replica import Replica
from parkingd.storage.damage.rebuild import rebuild_at_start
from parkingd.storage.disk.data_dir import DATABASE_FILE
from parkingd.storage.disk.failures import is_damage
from parkingd.storage.state.checksums import STORE_CHECKSUM
from parkingd.storage.state.database import Database
from parkingd.storage.state.integrity import check_copy
from parkingd.storage.state.pages import read_tables
from parkingd.storage.state.wal_file import hides_commits, wal_of

STDIN: Final = Path("-")

_NO_BACKUP: Final = "it is not a backup of parkingd, or nothing of its record is readable"


class Fault(StrEnum):
    """A reason to refuse a backup, which the operator can overrule with ``--accept``."""

    DAMAGED = "damaged"
    OTHER_CAR_PARK = "other-car-park"
    OTHER_NODE = "other-node"


class Owner(NamedTuple):
    """A node, by the names of its settings."""

    cluster: str
    name: str

    def __str__(self) -> str:
        return f"{self.name} of cluster {self.cluster}"


@dataclass(frozen=True, slots=True)
class CheckedBackup:
    """A backup from which a node can start."""

    file: Path
    """The original."""
    copy: Path
    accepted: Collection[str]
    """The values of `Fault` that the operator accepts."""
    damage: str | None
    """What was wrong with the original. The copy then has only its readable rows."""
    owner: Owner | None
    """The node that made it; None if damage has taken that name."""
    lot: LotMetadata
    changed_ms: int
    """The wall time of its last event."""
    cars: int
    known_plates: int

    def refuse(self, fault: Fault, reason: str, remedy: str) -> None:
        """Raise ConfigError, unless the operator accepts this fault."""
        if fault not in self.accepted:
            raise refusal(self.file, reason, f"{remedy} --accept {fault}")


def refusal(file: Path, reason: str, remedy: str = "") -> ConfigError:
    """The error for a file that is not restored."""
    name = "standard input" if file == STDIN else file
    return ConfigError(f"cannot restore {name}: {reason}; nothing was changed", remedy)


def check_backup(file: Path, folder: Path, accepted: Collection[str] = ()) -> CheckedBackup:
    """Copy a backup, or `STDIN`, into this empty folder, and check it. Raises ConfigError if no
    node could start from it. A damaged backup is rebuilt, and `require_intact` refuses it."""
    copy = folder / DATABASE_FILE
    try:
        _copy(file, copy)
        own = {row[0]: row[-1] for row in read_tables(copy, ("store",))[1].get("store", ())}
        damage = None
        try:
            replica = _load(copy)
        except sqlite3.Error as error:
            if not is_damage(error):
                raise
            rebuild_at_start(copy, damage := str(error))
            replica = _load(copy)
    except (OSError, sqlite3.Error, ConfigError) as error:
        reason = getattr(error, "strerror", None) or str(error).replace(f" {copy}", "")
        raise refusal(file, reason) from error
    state = replica.state
    if replica.lot is None or state.metadata.founding() is None:
        raise refusal(file, _NO_BACKUP, "give another file")
    has_owner = all(isinstance(own.get(key), str) for key in Owner._fields)
    return CheckedBackup(
        file,
        copy,
        accepted,
        damage,
        Owner(own["cluster"], own["name"]) if has_owner else None,
        state.metadata,
        physical_ms(state.clock.last),
        state.stays.visible_count,
        state.plate_list.key_count,
    )


def require_intact(backup: CheckedBackup) -> None:
    """Raise ConfigError for a damaged backup, unless the operator accepts it."""
    if backup.damage is not None:
        remedy = "give another backup, or restore its readable part with"
        backup.refuse(Fault.DAMAGED, f"it is damaged ({backup.damage})", remedy)


def _copy(file: Path, copy: Path) -> None:
    copy.touch(0o600)
    if file == STDIN:
        with copy.open("wb") as target:
            shutil.copyfileobj(sys.stdin.buffer, target)
        return
    if file.exists() and not file.is_file():
        raise ConfigError("it is not a regular file")
    shutil.copyfile(file, copy)
    if (wal := wal_of(file.resolve())).exists():  # The database of a node that was killed has one.
        shutil.copyfile(wal, wal_of(copy))


def _load(path: Path) -> Replica:
    """Read every page and row, and decode the state as a start would. Raises sqlite3.Error."""
    if hides_commits(path):
        raise sqlite3.DatabaseError("its write-ahead log is broken before its end")
    size = path.stat().st_size
    with contextlib.closing(Database.open(path)) as database, _decoding():
        if size % database.page_bytes:  # SQLite would fill the last page with zeros.
            raise sqlite3.DatabaseError("it ends within a page")
        contents = database.load()
        if STORE_CHECKSUM in contents.own:
            check_copy(database.connection)
        stored = StoredState(
            replica=1,
            incarnation=0,
            fresh=False,
            is_verified=False,
            runs=contents.runs,
            records=contents.records,
            requests=contents.requests,
            meta=contents.meta,
        )
        return Replica(NodeSettings(name=""), stored)


@contextlib.contextmanager
def _decoding() -> Iterator[None]:
    try:
        yield
    except (WireError, ValueError, LookupError) as error:
        raise sqlite3.DatabaseError("a stored value cannot be decoded") from error
