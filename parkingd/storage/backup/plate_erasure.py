"""Erases plates from a copy of a database, such as a backup, and leaves its format as it is.

The work is done on a draft, which replaces the copy only after it was verified. The copy also gets
the registers of the erasures, which a node that is restored from it records again: see
`access.carried_removals`.
"""

import contextlib
import os
import shutil
import sqlite3
from collections.abc import Callable, Iterator, Sequence
from itertools import batched
from pathlib import Path
from typing import Final

from parkingd.carpark.access.carried_removals import META_CARRIED
from parkingd.core.events.erased import (
    erased_effect,
    erased_record,
    is_entry_erased,
)
from parkingd.core.events.records import Listed, UnknownRecord
from parkingd.core.time.ids import SEQ_MAX
from parkingd.protocol.api.effects import Persist
from parkingd.protocol.api.event_types import QUARTER_MS
from parkingd.protocol.context.journal import erasures
from parkingd.protocol.replica.known_erasures import CutOffs, KnownErasures
from parkingd.protocol.replica.meta_rows import pack_registers, unpack_registers
from parkingd.protocol.wire.codec import (
    pack_request,
    pack_rows,
    unpack_effects_untrusted,
    unpack_rows_untrusted,
)
from parkingd.storage.backup.daily_backups import require_space
from parkingd.storage.disk.files import SPARE_BYTES, evict_from_cache, remove_database
from parkingd.storage.disk.paced_writer import PacedWriter
from parkingd.storage.history import journal_table
from parkingd.storage.history.counts_table import QuarterTable
from parkingd.storage.history.shared_lines import FIRST_COPY
from parkingd.storage.state.checksums import STORE_CHECKSUM
from parkingd.storage.state.database import Contents, Database
from parkingd.storage.state.database_format import refuse_newer_format
from parkingd.storage.state.integrity import check_copy
from parkingd.storage.state.scrub import scrub_in_steps
from parkingd.storage.state.wal_file import hides_commits, wal_of
from parkingd.system.directories import fsync_directory
from parkingd.system.pace import STEP_BYTES, Pace

STEP_ROWS: Final = 500


def draft_of(path: Path) -> Path:
    """Where the replacement of this copy is made."""
    return path.with_name(f"{path.name}.erasing")


def erase_plates(path: Path, known: KnownErasures) -> None:
    """Erase the plates from this file, at the pace of background work. Raises OSError,
    sqlite3.Error, WireError and LocalError, and the file then has all that it had."""
    pace, draft = Pace(), draft_of(path)

    def rest_if_due() -> None:
        if not pace.has_time:
            pace.sleep_between_steps()

    remove_database(draft)
    try:
        _absorb_wal(path)
        _copy(path, draft)
        pace.begin_step()
        with _opened(draft) as database:
            contents = database.load()
            for _ in _Eraser(known).erase(database, contents):
                rest_if_due()
            os.fsync(database.descriptor)
        _verify(draft, rest_if_due, has_checksums=STORE_CHECKSUM in contents.own)
        path.stat()  # A file that was deleted meanwhile must not come back.
        draft.replace(path)
        fsync_directory(path.parent)
    finally:
        with contextlib.suppress(OSError):
            remove_database(draft)


def _absorb_wal(path: Path) -> None:
    """Move the last commits of a node that was killed into its file."""
    if wal_of(path).exists():
        if hides_commits(path):
            raise sqlite3.DatabaseError("its write-ahead log is broken before its end")
        with contextlib.closing(sqlite3.connect(path)) as connection:
            connection.execute("PRAGMA locking_mode = EXCLUSIVE")
            connection.execute("PRAGMA wal_checkpoint(TRUNCATE)")
        wal_of(path).unlink(missing_ok=True)


def _copy(path: Path, draft: Path) -> None:
    require_space(path.parent, path.stat().st_size + SPARE_BYTES)
    draft.touch(0o600, exist_ok=False)
    with path.open("rb") as original, draft.open("wb") as copy:
        writer = PacedWriter(copy, is_urgent=False)
        shutil.copyfileobj(original, writer, STEP_BYTES)
        writer.sync()


@contextlib.contextmanager
def _opened(path: Path) -> Iterator[Database]:
    """Open a draft. `Database.open` would convert it to the present format."""
    with (
        path.open("r+b") as file,
        contextlib.closing(sqlite3.connect(path, isolation_level=None)) as connection,
    ):
        connection.execute("PRAGMA locking_mode = EXCLUSIVE")
        refuse_newer_format(path, connection.execute("PRAGMA user_version").fetchone()[0])
        for setting in ("journal_mode = MEMORY", "synchronous = OFF", "secure_delete = ON"):
            connection.execute(f"PRAGMA {setting}")
        yield Database(connection, path, file.fileno())


def _verify(path: Path, between_steps: Callable[[], None], *, has_checksums: bool) -> None:
    evict_from_cache(path)
    with _opened(path) as database:
        if has_checksums:
            check_copy(database.connection, between_steps)
        else:
            database.load()


class _Eraser:
    """Applies erasures to the rows of a database, in short steps."""

    def __init__(self, known: KnownErasures) -> None:
        self._registers = known.registers
        self._cut_offs = CutOffs(known)

    def erase(self, database: Database, contents: Contents) -> Iterator[None]:
        """Change the rows, and overwrite the free space."""
        carried = unpack_registers(contents.meta.get(META_CARRIED, b""))
        packed = pack_registers(dict.fromkeys((*carried, *self._registers)))
        database.begin()
        database.apply(Persist(meta=((META_CARRIED, packed),)))
        for batch in self._batches(contents):
            database.apply(batch)
            yield
        yield from self._erase_lines(database.connection)
        database.commit()
        yield from scrub_in_steps(database)

    def _batches(self, contents: Contents) -> Iterator[Persist]:
        for rows in batched(contents.records, STEP_ROWS, strict=False):
            yield self._records([packed for _, _, packed in rows])
        for requests in batched(contents.requests, STEP_ROWS, strict=False):
            effects = unpack_effects_untrusted([packed for _, packed in requests])
            yield Persist(
                requests=tuple(
                    (id_, pack_request(erased))
                    for (id_, _), it in zip(requests, effects, strict=True)
                    if (erased := erased_effect(it, self._cut_offs.of([it.plate]))) is not it
                )
            )
        for origin, first, events in contents.runs:
            changed = self._cut_offs.erased_events(origin, first, events)
            yield Persist(rewritten=tuple((origin, seq, it) for seq, it in changed.items()))

    def _records(self, rows: Sequence[bytes]) -> Persist:
        changed, dropped = [], []
        for it in unpack_rows_untrusted(rows):
            if isinstance(it, UnknownRecord):
                continue
            until = self._cut_offs.of([it.plate])
            if isinstance(it, Listed):
                dropped += [(it.origin, it.seq)] if is_entry_erased(it, until) else []
            elif (erased := erased_record(it, until)) is not it:
                changed.append((it.origin, it.seq, next(iter(pack_rows([erased])))))
        return Persist(records=tuple(changed), dropped=tuple(dropped))

    def _erase_lines(self, connection: sqlite3.Connection) -> Iterator[None]:
        state = self._cut_offs.state
        keys = state.stays.erased
        erased, after = erasures(state, keys, SEQ_MAX), FIRST_COPY
        has_digests = connection.execute("PRAGMA table_info(quarter)").fetchall()
        while page := journal_table.scan_for_plates(connection, keys, after, has_index=False):
            after, lines = page
            for line in lines:
                if (without := erased.without(line)) is not line:
                    journal_table.insert_lines(connection, [without])
                    if has_digests:
                        QuarterTable(connection).mark_dirty([line.at_ms // QUARTER_MS])
                yield
            yield
