"""The files that were set aside in a data directory, and the warnings about them.

They are damaged databases, and the review files of version 0.1.0. The node
cannot erase one plate from them, so an erasure deletes them. A file that may hold the only copy of
a car is retained instead, with a warning. Empty marker files beside it keep these facts across
restarts.

Every function raises OSError.
"""

import contextlib
import time
from collections.abc import Generator, Iterator
from pathlib import Path
from typing import Final

from parkingd.core.state.lot_state import LotState
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind
from parkingd.protocol.replica.event_log import EventLog
from parkingd.protocol.replica.meta_rows import load_meta
from parkingd.protocol.wire.codec import decodes_as_record
from parkingd.storage.disk.columns import unsigned
from parkingd.storage.disk.failures import decoding
from parkingd.storage.disk.files import remove_database, set_aside_databases
from parkingd.storage.state.database import Database
from parkingd.storage.state.integrity import read_meta
from parkingd.storage.state.pages import readable_rows

KINDS: Final = (WarningKind.DAMAGE_REPEATED, WarningKind.FILE_NOT_ERASED)

REPEAT_S: Final = 7 * 24 * 3600
"""Two damaged databases within this time point to a failing disk."""

ROWS_PER_STEP: Final = 500

_NOT_ERASED: Final = ".not-erased"
_UNREPAIRED: Final = ".unrepaired"
"""The suffixes of the markers: a file may hold an erased plate; it may hold unreadable cars."""
_REVIEW_FILES: Final = "review-*.csv"


def mark_for_erasure(path: Path) -> None:
    """Note that every damaged or review file beside this database may hold an erased plate."""
    for file in (*set_aside_databases(path, "corrupt"), *path.parent.glob(_REVIEW_FILES)):
        _marker_of(file, _NOT_ERASED).touch(mode=0o600)


def mark_unrepaired(path: Path) -> None:
    """Note that the damaged databases may hold cars that the node lacks."""
    for file in set_aside_databases(path, "corrupt"):
        _marker_of(file, _UNREPAIRED).touch(mode=0o600)


def mark_repaired(path: Path) -> None:
    """Note that the damaged databases no longer hold cars that the node lacks."""
    for file in _marked(path, _UNREPAIRED):
        _marker_of(file, _UNREPAIRED).unlink()


def erase_in_steps(database: Database) -> Iterator[Path | None]:
    """Delete the old databases that were set aside and may hold an erased plate. A file is kept if
    it holds a record that ``database`` has not seen.

    Yields each deleted path, and None between steps. Raises sqlite3.Error too.
    """
    unrepaired = _marked(database.path, _UNREPAIRED)
    for file in _marked(database.path, _NOT_ERASED):
        is_kept = file.match(_REVIEW_FILES) or file in unrepaired
        if not is_kept and (yield from _is_superseded(file, database)):
            remove_database(file)
            _marker_of(file, _NOT_ERASED).unlink()
            yield file


def warnings(path: Path) -> tuple[NodeWarning, ...]:
    """The warnings about the files beside this database."""
    found = [WarningKind.FILE_NOT_ERASED.of(file=str(file)) for file in _marked(path, _NOT_ERASED)]
    since_s = time.time() - REPEAT_S
    recent = [it for it in set_aside_databases(path, "corrupt") if it.stat().st_ctime > since_s]
    if len(recent) > 1:
        found.append(WarningKind.DAMAGE_REPEATED.of(file=str(recent[-1])))
    return tuple(found)


def _is_superseded(file: Path, database: Database) -> Generator[None, None, bool]:
    state = LotState()
    with decoding("a value"):
        load_meta(read_meta(database.connection)[0], state, EventLog())
    with contextlib.suppress(FileNotFoundError):
        for count, row in enumerate(readable_rows(file), 1):
            if tuple(map(type, row)) == (int, int, bytes):
                is_seen = state.context.contains(unsigned(row[0]), row[1])
                if not is_seen and decodes_as_record(row[2]):
                    return False
            if count % ROWS_PER_STEP == 0:
                yield
    return True


def _marker_of(file: Path, suffix: str) -> Path:
    return file.with_name(file.name + suffix)


def _marked(path: Path, suffix: str) -> list[Path]:
    """The files that have a marker file with this suffix. If an operator has deleted such a file,
    its markers and side files are removed."""
    files = []
    for marker in sorted(path.parent.glob(f"*{suffix}")):
        file = marker.with_name(marker.name.removesuffix(suffix))
        if file.exists():
            files.append(file)
        else:
            remove_database(file)
            for each in (_NOT_ERASED, _UNREPAIRED):
                _marker_of(file, each).unlink(missing_ok=True)
    return files
