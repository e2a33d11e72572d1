"""Chooses the replica id at start, and replaces it while the node runs.

The id in the ``identity`` file is reused only if the database exists, is intact, names that id and
the fingerprint of that file, and has recorded the latest start. Otherwise the node takes a new id
and starts with the stored state. The new id is durable in ``identity`` before the database names
it, so a crash in between wastes one id and never gives one id to two diverging histories.
"""

import contextlib
import sqlite3
from pathlib import Path

from parkingd.carpark.access.confirmation import META_UNCONFIRMED
from parkingd.core.time.ids import ReplicaId, replica_hex
from parkingd.errors import ConfigError, StorageError
from parkingd.protocol.api.effects import StoredState
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.cluster.lifecycle.graceful_shutdown import META_RUNNING
from parkingd.protocol.replica.meta_rows import META_LOT
from parkingd.storage.damage.rebuild import STORE_ASIDE, STORE_DAMAGE, rebuild_at_start
from parkingd.storage.disk.data_dir import DataDir, new_journal_name
from parkingd.storage.disk.failures import is_damage
from parkingd.storage.disk.files import recover_replacement
from parkingd.storage.history.journal_numbers import skip_used, stored_gaps
from parkingd.storage.history.journal_table import STORE_JOURNAL, greatest_seq
from parkingd.storage.state.checksums import STORE_CHECKSUM
from parkingd.storage.state.database import Contents, Database
from parkingd.storage.state.wal_file import hides_commits


def open_latest(
    data_dir: DataDir, *, wall_ms: int, damage: str | None = None
) -> tuple[Database, StoredState]:
    """Load what is stored, choose the replica id and commit a new incarnation. A damaged database
    is rebuilt first. If the caller has found damage already, ``damage`` describes it.

    Raises StorageError when the disk cannot be used, ConfigError when the database is of a newer
    format or belongs to another node.
    """
    path = data_dir.database
    try:
        recover_replacement(path)
        if damage is None and hides_commits(path):
            damage = "its write-ahead log is broken before its end"
        if damage is None:
            try:
                return _open(data_dir, wall_ms)
            except sqlite3.Error as error:
                if not is_damage(error):
                    raise
                damage = str(error)
        rebuild_at_start(path, damage)
        return _open(data_dir, wall_ms)
    except (sqlite3.Error, OSError) as error:
        raise unusable(path, error) from error


def _open(data_dir: DataDir, wall_ms: int) -> tuple[Database, StoredState]:
    database = Database.open(data_dir.database)
    try:
        return database, _start(database, database.load(), data_dir, wall_ms)
    except BaseException:
        database.close()
        raise


def renew(database: Database, data_dir: DataDir, replica: ReplicaId) -> None:
    """Switch the running node to this replica id, starting with the open transaction.

    Raises StorageError when the identity cannot be written.
    """
    created_ms = (replica >> 32) * 1000
    data_dir.renew_identity(created_ms, replica)
    database.put_own({"replica": replica_hex(replica), "fingerprint": data_dir.fingerprint()})


def continue_in_copy(original: DataDir, copy: DataDir) -> None:
    """Let the copy of a data directory keep the replica id. The caller must then remove the
    ``identity`` file of the original. A copy that is damaged or has a newer format is left to
    the next start, or to a restore."""
    with (
        contextlib.suppress(sqlite3.Error, ConfigError),
        contextlib.closing(Database.open(copy.database)) as it,
    ):
        if original.is_original(it.load().own.get("fingerprint", "")):
            it.begin()
            it.put_own({"fingerprint": copy.fingerprint()})
            it.commit()


def _start(database: Database, contents: Contents, data_dir: DataDir, wall_ms: int) -> StoredState:
    """Choose the replica id and the incarnation of this start, and commit them."""
    own = contents.own
    data_dir.check_identity(
        cluster=own.get("cluster", data_dir.cluster), name=own.get("name", data_dir.name)
    )
    warnings = []
    if STORE_DAMAGE in own:
        aside = str(data_dir.path / own[STORE_ASIDE])
        warnings.append(WarningKind.DATABASE_DAMAGED.of(reason=own[STORE_DAMAGE], file=aside))
    reason = _reason_for_new_id(own, data_dir)
    identity = data_dir.identity
    is_lost = identity is not None and not own
    is_restored = "renewed" not in own and _sign_of_copy(own, data_dir) is not None
    is_id_old = identity is not None and reason is None
    if identity is None or reason is not None:
        if reason is not None:
            warnings.append(WarningKind.NEW_REPLICA_ID.of(reason=reason))
        identity = data_dir.renew_identity(wall_ms)
        database.begin()
        skip_used(database.connection, identity.replica, wall_ms)
        database.commit()
    journal = own.get(STORE_JOURNAL) or new_journal_name()
    incarnation = max(wall_ms, _incarnation(own) + 1, data_dir.incarnation + 1)
    lot = contents.meta.get(META_LOT)
    # A backup is made while its node runs, so it would look like the disk after a power cut.
    mark = {META_UNCONFIRMED: lot, META_RUNNING: b""} if is_restored and lot else {}
    database.replace_own(
        {
            "cluster": data_dir.cluster,
            "name": data_dir.name,
            "replica": replica_hex(identity.replica),
            "fingerprint": data_dir.fingerprint(),
            "incarnation": str(incarnation),
            STORE_JOURNAL: journal,
        },
        mark.items(),
    )
    data_dir.record_incarnation(incarnation)
    return StoredState(
        replica=identity.replica,
        incarnation=incarnation,
        fresh=not (contents.runs or contents.records or contents.requests or contents.meta),
        is_lost=is_lost,
        is_restored=is_restored,
        is_id_old=is_id_old,
        is_verified=STORE_CHECKSUM in own,
        runs=contents.runs,
        records=contents.records,
        requests=contents.requests,
        meta=contents.meta | mark,
        journal_seq=greatest_seq(database.connection),
        journal_gaps=stored_gaps(database.connection),
        journal=journal,
        warnings=tuple(warnings),
    )


def _incarnation(own: dict[str, str]) -> int:
    text = own.get("incarnation", "")
    return int(text) if text.isdecimal() else 0


def _reason_for_new_id(own: dict[str, str], data_dir: DataDir) -> str | None:
    """Why the replica id in the identity file must not be used again; None if it may be used."""
    if not own:
        return None if data_dir.identity is None else "the database is missing"
    if STORE_DAMAGE in own:
        return "the database was damaged"
    if "renewed" in own:
        return own["renewed"]
    return _sign_of_copy(own, data_dir)


def _sign_of_copy(own: dict[str, str], data_dir: DataDir) -> str | None:
    """Why the database may not be the one that this node has used last; None if it is that one."""
    identity = data_dir.identity
    if identity is None:
        return "the identity file is missing or damaged"
    if own.get("replica") != replica_hex(identity.replica) or (
        not data_dir.is_original(own.get("fingerprint", ""))
    ):
        return "the data directory or its database is a copy or was restored"
    if _incarnation(own) < data_dir.incarnation:
        return "the database is older than the latest start: it was restored"
    return None


def unusable(path: Path, error: sqlite3.Error | OSError) -> StorageError:
    """The error for a database that cannot be opened."""
    return StorageError(
        f"cannot use the database {path}: {error}",
        hint="free some space, repair the disk or fix the permissions; the data is still there",
    )
