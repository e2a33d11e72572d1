"""Chooses the replica id at start, and replaces it while the node runs.

The id in the ``identity`` file is reused only if the database exists, is intact, names that id and
the fingerprint of that file, and has recorded the latest start. Otherwise the node takes a new id
and starts with the stored state. The new id is durable in ``identity`` before the database names
it, so a crash in between wastes one id and never gives one id to two diverging histories.

A WAL must never be applied to another database: a database is renamed before its side files, and
orphaned side files are removed. The reverse order could leave an older state under the same id.
"""

from __future__ import annotations

import os
import sqlite3
from pathlib import Path
from typing import Final

from parkingd.adapters.storage.data_dir import DataDir, fsync_directory, new_journal_name
from parkingd.adapters.storage.database import Contents, Database, is_corruption
from parkingd.adapters.storage.journal_table import STORE_JOURNAL
from parkingd.core.time.ids import ReplicaId, replica_hex
from parkingd.errors import LocalError, StorageError
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.effects import StoredState

SIDE_FILES: Final = ("-wal", "-shm", "-journal")
"""The suffixes of the files that SQLite keeps beside a database."""


def open_latest(data_dir: DataDir, *, wall_ms: int) -> tuple[Database, StoredState]:
    """Load what is stored, settle the replica id and commit a new incarnation.

    Raises StorageError when the disk cannot be used, ConfigError when the database is of a newer
    format or belongs to another node.
    """
    path = data_dir.database
    try:
        _recover_replacement(path)
        database, contents, reason = _load(path)
    except (sqlite3.Error, OSError) as error:
        raise _unusable(path, error) from error
    try:
        return database, _start(database, contents, data_dir, reason=reason, wall_ms=wall_ms)
    except sqlite3.Error as error:
        database.close()
        raise _unusable(path, error) from error
    except LocalError:
        database.close()
        raise


def renew(database: Database, data_dir: DataDir, replica: ReplicaId) -> None:
    """Switch the running node to this replica id, starting with the open transaction.

    Raises StorageError when the identity cannot be written.
    """
    created_ms = (replica >> 32) * 1000
    data_dir.renew_identity(created_ms, replica)
    database.put_own({"replica": replica_hex(replica), "fingerprint": data_dir.fingerprint()})


def _next_path(path: Path) -> Path:
    return path.with_name(path.name + ".next")


def _recover_replacement(path: Path) -> None:
    """Version 0.1.0 replaced the database file when its node changed lots. Finish or undo a
    replacement that a crash interrupted."""
    successor = _next_path(path)
    if path.exists():
        successor.unlink(missing_ok=True)
        _remove_side_files(successor)
        return
    _remove_side_files(path)
    if successor.exists():
        os.rename(successor, path)
    fsync_directory(path.parent)


def _remove_side_files(path: Path) -> None:
    for suffix in SIDE_FILES:
        path.with_name(path.name + suffix).unlink(missing_ok=True)


def _set_aside(path: Path, label: str) -> Path:
    """Rename a database and its side files to an unused numbered name."""
    number = 1
    while (target := path.with_name(f"{path.name}.{label}-{number}")).exists():
        number += 1
    os.rename(path, target)
    fsync_directory(path.parent)
    for suffix in SIDE_FILES:
        side = path.with_name(path.name + suffix)
        if side.exists():
            os.rename(side, target.with_name(target.name + suffix))
    return target


def _load(path: Path) -> tuple[Database, Contents, str | None]:
    """Open and load the database. A corrupt file is set aside and replaced by an empty one; the
    third value then says why."""
    database: Database | None = None
    try:
        database = Database.open(path)
        return database, database.load(), None
    except sqlite3.Error as error:
        if database is not None:
            database.close()
        if not is_corruption(error):
            raise
        aside = _set_aside(path, "corrupt")
        database = Database.open(path)
        return database, database.load(), f"the database was damaged ({error}), see {aside}"


def _start(
    database: Database, contents: Contents, data_dir: DataDir, *, reason: str | None, wall_ms: int
) -> StoredState:
    """Settle the replica id and the incarnation of this start, and commit them."""
    own = contents.own
    data_dir.check_identity(
        cluster=own.get("cluster", data_dir.cluster), name=own.get("name", data_dir.name)
    )
    warnings = []
    reason = reason or _reason_for_new_id(own, data_dir)
    identity = data_dir.identity
    is_id_old = identity is not None and reason is None
    if identity is None or reason is not None:
        if reason is not None:
            warnings.append(WarningKind.NEW_REPLICA_ID.of(reason=reason))
        identity = data_dir.renew_identity(wall_ms)
    journal = own.get(STORE_JOURNAL) or new_journal_name()
    incarnation = max(wall_ms, _incarnation(own) + 1, data_dir.incarnation + 1)
    database.replace_own(
        {
            "cluster": data_dir.cluster,
            "name": data_dir.name,
            "replica": replica_hex(identity.replica),
            "fingerprint": data_dir.fingerprint(),
            "incarnation": str(incarnation),
            STORE_JOURNAL: journal,
        }
    )
    data_dir.record_incarnation(incarnation)
    return StoredState(
        replica=identity.replica,
        incarnation=incarnation,
        fresh=not (contents.runs or contents.records or contents.requests or contents.meta),
        is_id_old=is_id_old,
        runs=contents.runs,
        records=contents.records,
        requests=contents.requests,
        meta=contents.meta,
        pending=contents.pending,
        journal_seq=contents.journal_seq,
        journal=journal,
        warnings=tuple(warnings),
    )


def _incarnation(own: dict[str, str]) -> int:
    text = own.get("incarnation", "")
    return int(text) if text.isdecimal() else 0


def _reason_for_new_id(own: dict[str, str], data_dir: DataDir) -> str | None:
    """Why the replica id in the identity file must not be used again; None if it may be used."""
    identity = data_dir.identity
    if not own:
        return None if identity is None else "the database is missing"
    if "renewed" in own:
        return own["renewed"]
    if identity is None:
        return "the identity file is missing or damaged"
    if own.get("replica") != replica_hex(identity.replica) or (
        not data_dir.is_original(own.get("fingerprint", ""))
    ):
        return "the data directory or its database is a copy or was restored"
    if _incarnation(own) < data_dir.incarnation:
        return "the database is older than the latest start: it was restored"
    return None


def _unusable(path: Path, error: sqlite3.Error | OSError) -> StorageError:
    return StorageError(
        f"cannot use the database {path}: {error}",
        hint="free some space, repair the disk or fix the permissions; the data is still there",
    )
