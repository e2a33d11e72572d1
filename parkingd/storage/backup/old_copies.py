"""Looks after the copies of a node's database: erases forgotten plates, and deletes old copies.

The copies are the node's daily backups, in every folder that it has used, the installer's backup,
and the databases that a restore has replaced. A file in the data directory lists them, with the
erasures that each has had. If that list is lost, the work is repeated and the copies last longer.

Invariant: a copy is deleted only if a newer daily backup of the same car park was verified.
"""

import contextlib
import json
import logging
import sqlite3
import threading
from collections.abc import Collection, Iterator
from pathlib import Path
from typing import Final, NamedTuple

from parkingd.core.lot.metadata import founder_of
from parkingd.core.time.ids import Now, ReplicaId
from parkingd.errors import LocalError, WireError
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind
from parkingd.protocol.replica.known_erasures import KnownErasures
from parkingd.protocol.replica.meta_rows import META_LOT
from parkingd.storage.backup import daily_backups
from parkingd.storage.backup.plate_erasure import draft_of, erase_plates
from parkingd.storage.disk.data_dir import DATABASE_FILE, replace_file
from parkingd.storage.disk.files import (
    BEFORE_UPGRADE,
    REPLACED,
    remove_database,
    set_aside_databases,
)
from parkingd.storage.state.pages import read_tables

KEPT_S: Final = (daily_backups.KEPT + 1) * daily_backups.INTERVAL_S
"""How long a copy is kept. This is longer than a daily backup lasts on a node that runs every
day."""
LOOK_MS: Final = 60_000
DELAY_MS: Final = 2_000
"""The work begins when nothing was erased for this long, so that a series of erasures shares it."""
SETTLE_S: Final = 3_600
"""Once this long has passed after an erasure, neither the database nor a new backup has a trace of
the plate."""

LIST_FILE: Final = "copies.json"

_log = logging.getLogger("parkingd")


class Retention(NamedTuple):
    """What decides whether a copy has expired."""

    now_s: int
    """The present time, by a clock that does not follow a jump at once."""
    verified_s: int
    """The time of the newest daily backup; 0 if there is none."""
    founders: Collection[ReplicaId]
    """The replicas that the car park knows, among them the founders of all lots merged into it."""


class _Copy(NamedTuple):
    version: str
    """The size and the time of the file. A file with another version counts as another copy."""
    made_s: int
    """When it was made, or else first seen."""
    erased: str
    """The digest of the erasures that were applied to it."""


class OldCopies:
    """The copies of one node's database. Call its methods from one thread."""

    def __init__(self, data_dir: Path, backup_dir: Path | None, node: str) -> None:
        self._data_dir = data_dir
        self._node = node
        self._folders = set() if backup_dir is None else {str(backup_dir)}
        self._copies: dict[str, _Copy] = {}
        self._digest, self._digest_s = "", 0
        """The erasures at the last look, and the wall time at which they were first seen."""
        self._saved: str | None = None
        self._failures: dict[Path, tuple[str, int]] = {}
        """Why a copy still has a plate, and the monotonic time of the next attempt."""
        self._known: KnownErasures | None = None
        self._thread: threading.Thread | None = None
        self._next_ms = 0

    @property
    def is_busy(self) -> bool:
        """Whether the copies are being inspected or changed."""
        return self._thread is not None and self._thread.is_alive()

    @property
    def warnings(self) -> tuple[NodeWarning, ...]:
        """A warning for each copy that still has a plate, because it could not be changed."""
        return tuple(
            WarningKind.BACKUP_NOT_ERASED.of(path=str(path), reason=reason)
            for path, (reason, _) in sorted(dict(self._failures).items())
        )

    def on_erasure(self, now: Now, known: KnownErasures) -> None:
        """Note the erasures that the node knows, at its start and after each change."""
        self._known, self._next_ms = known, now.mono_ms + DELAY_MS

    def poll(self, now: Now, retention: Retention) -> None:
        """Begin the work that is due. Does not block."""
        is_due = now.mono_ms >= self._next_ms or bool(self._failures)
        if self._known is not None and not self.is_busy and is_due:
            self._next_ms = now.mono_ms + LOOK_MS
            self._thread = threading.Thread(
                target=self._look, args=(now, self._known, retention), name="copies", daemon=True
            )
            self._thread.start()

    def _look(self, now: Now, known: KnownErasures, retention: Retention) -> None:
        if self._saved is None:
            self._load()
        digest = known.digest()
        if digest != self._digest:
            self._digest, self._digest_s = digest, now.wall_ms // 1_000
        with contextlib.suppress(OSError):  # The data directory has its own warnings.
            self._update_list(now)
            for name, copy in list(self._copies.items()):
                if _has_expired(Path(name), copy, retention):
                    self._delete(Path(name))
                if name in self._copies and digest not in ("", copy.erased):
                    self._erase(Path(name), known, now)
            self._failures = {it: why for it, why in self._failures.items() if it.exists()}
            self._save()

    def _update_list(self, now: Now) -> None:
        copies = {}
        for path, made_s in self._files():
            with contextlib.suppress(OSError):
                copy, version = self._copies.get(str(path)), _version(path)
                if copy is None or copy.version != version:
                    is_clean = made_s is not None and made_s > self._digest_s + SETTLE_S
                    erased = self._digest if is_clean and copy is None else ""
                    seen_s = max(now.wall_ms // 1_000, int(path.stat().st_mtime))
                    copy = _Copy(version, made_s or seen_s, erased)
                copies[str(path)] = copy
        for name in self._copies.keys() - copies.keys():
            with contextlib.suppress(OSError):
                remove_database(draft_of(Path(name)))
        self._copies = copies

    def _files(self) -> Iterator[tuple[Path, int | None]]:
        """The files that may exist, each with the time at which it was made, if that is known."""
        for folder in sorted(self._folders):
            yield from daily_backups.listed_in(Path(folder), self._node)
        for path in set_aside_databases(self._data_dir / DATABASE_FILE, REPLACED):
            yield path, None
        yield self._data_dir / BEFORE_UPGRADE, None

    def _delete(self, path: Path) -> None:
        with contextlib.suppress(OSError):
            remove_database(draft_of(path))
            remove_database(path)
            del self._copies[str(path)]
            _log.info("backup_expired", extra={"values": {"file": str(path)}})

    def _erase(self, path: Path, known: KnownErasures, now: Now) -> None:
        if path in self._failures and now.mono_ms < self._failures[path][1]:
            return
        try:
            erase_plates(path, known)
            copy = self._copies[str(path)]
            self._copies[str(path)] = _Copy(_version(path), copy.made_s, self._digest)
            self._failures.pop(path, None)
        except (OSError, sqlite3.Error, LocalError, WireError, ValueError, LookupError) as error:
            reason = getattr(error, "strerror", None) or str(error)
            self._failures[path] = reason, now.mono_ms + daily_backups.RECOPY_MS

    def _load(self) -> None:
        self._saved = ""
        with contextlib.suppress(OSError, ValueError, TypeError, AttributeError):
            text = (self._data_dir / LIST_FILE).read_text("ascii")
            folders, copies, digest, digest_s = json.loads(text)
            self._copies = {
                name: _Copy(version, int(made_s), erased)
                for name, (version, made_s, erased) in copies.items()
            }
            self._folders.update(map(str, folders))
            self._digest, self._digest_s, self._saved = digest, int(digest_s), text

    def _save(self) -> None:
        text = json.dumps([sorted(self._folders), self._copies, self._digest, self._digest_s])
        if text != self._saved and (self._copies or self._saved):
            replace_file(self._data_dir / LIST_FILE, text.encode("ascii"))
            self._saved = text


def _version(path: Path) -> str:
    status = path.stat()
    return f"{status.st_size} {status.st_mtime_ns}"


def _has_expired(path: Path, copy: _Copy, retention: Retention) -> bool:
    if copy.made_s >= min(retention.verified_s, retention.now_s - KEPT_S):
        return False
    with contextlib.suppress(OSError):
        lot = {row[0]: row[-1] for row in read_tables(path, ("meta",))[1].get("meta", ())}
        found = lot.get(META_LOT)
        return isinstance(found, bytes) and founder_of(found) in retention.founders
    return False
