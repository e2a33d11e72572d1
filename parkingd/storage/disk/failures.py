"""Tells a damaged database from a disk that cannot be used at the moment."""

import contextlib
import sqlite3
from collections.abc import Iterator
from typing import Final

from parkingd.errors import LocalError

DAMAGE_CODES: Final = frozenset(
    (sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB, sqlite3.SQLITE_FORMAT, sqlite3.SQLITE_ERROR)
)
"""Primary result codes that mean that the file is corrupt or is not a parkingd database.
SQLITE_ERROR is a missing table or column, or malformed JSON. Disk full, busy, I/O error and
permission denied are not included: they are transient or need an operator.
"""

PROGRAMMING_ERRORS: Final = (
    sqlite3.ProgrammingError,
    sqlite3.InterfaceError,
    sqlite3.IntegrityError,
    sqlite3.DataError,
    sqlite3.NotSupportedError,
)
"""Programming errors, as opposed to disk errors: the operation must not be retried."""


def is_damage(error: BaseException) -> bool:
    """Whether this error means that the file itself is broken. An `sqlite3.Error` without a result
    code reports a stored value that is malformed."""
    if not isinstance(error, sqlite3.Error) or isinstance(error, PROGRAMMING_ERRORS):
        return False
    code: int = getattr(error, "sqlite_errorcode", sqlite3.SQLITE_CORRUPT)
    return code & 0xFF in DAMAGE_CODES


@contextlib.contextmanager
def decoding(what: str) -> Iterator[None]:
    """Within this context, an exception about a value is damage: it becomes sqlite3.DatabaseError.

    The text of the exception is left out, because it may quote a plate.
    """
    try:
        yield
    except MemoryError, LocalError:
        raise
    except Exception as error:
        if hasattr(error, "sqlite_errorcode") or type(error) is sqlite3.DatabaseError:
            raise
        raise sqlite3.DatabaseError(f"{what} cannot be decoded") from error
