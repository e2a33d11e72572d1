"""Validates a whole column of untrusted values at once.

Each function accepts exactly the values that its counterpart in `checks` accepts, and raises the
same error. The loops run inside the interpreter's built-in functions, which is about ten times as
fast as a call for each value. A start validates every stored record, so that time matters.
"""

from collections.abc import Collection, Sequence
from itertools import chain
from typing import cast

from parkingd.core.time.ids import REPLICA_MAX, REQUEST_ID_BYTES
from parkingd.protocol.wire import checks


def integers(column: Sequence[object], low: int, high: int, what: str) -> Sequence[int]:
    """Ints from ``low`` to ``high``, both inclusive."""
    numbers = _of_type(column, int, what)
    if numbers and not low <= min(numbers) <= max(numbers) <= high:
        raise checks.malformed(what)
    return numbers


def replica_ids(column: Sequence[object]) -> None:
    """Replica ids."""
    integers(column, 1, REPLICA_MAX, "replica")


def texts(column: Sequence[object], what: str, length_max: int) -> None:
    """Texts of at most ``length_max`` characters."""
    _require_lengths(_of_type(column, str, what), 0, length_max, what)


def plates(column: Sequence[object]) -> None:
    """Normalised plates."""
    for plate in set(_of_type(column, str, "plate")):
        checks.plate(plate)


def request_ids(column: Sequence[object], what: str) -> None:
    """Request ids."""
    _require_lengths(_of_type(column, bytes, what), REQUEST_ID_BYTES, REQUEST_ID_BYTES, what)


def arrays(column: Sequence[object], what: str) -> Sequence[tuple[object, ...]]:
    """Arrays of any length."""
    return _of_type(column, tuple, what)


def arrays_of_request_ids(column: Sequence[object], count_max: int, what: str) -> None:
    """Arrays of at most ``count_max`` request ids."""
    ids = arrays(column, what)
    _require_lengths(ids, 0, count_max, what)
    request_ids(list(chain.from_iterable(ids)), what)


def present(column: Sequence[object]) -> list[object]:
    """The values of an optional field that are not None."""
    return [it for it in column if it is not None]


def _of_type[T](column: Sequence[object], kind: type[T], what: str) -> Sequence[T]:
    if set(map(type, column)) - {kind}:
        raise checks.malformed(what)
    return cast("Sequence[T]", column)


def _require_lengths(values: Sequence[Collection[object]], low: int, high: int, what: str) -> None:
    if not all(low <= it <= high for it in set(map(len, values))):
        raise checks.malformed(what)
