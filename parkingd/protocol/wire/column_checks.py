"""Validation of whole columns, with a dozen C calls instead of a Python call for each value.

As in `checks`, an invalid value raises `WireError("malformed")`, and ``what`` names the field."""

from __future__ import annotations

from typing import TypeAlias, cast

from parkingd.core.plates.normalization import PLATE_LENGTH_MAX
from parkingd.core.time.ids import REQUEST_ID_BYTES
from parkingd.protocol.wire import checks

Column: TypeAlias = tuple[object, ...]
"""The values of one field of many rows. It is not empty."""


def integers(column: Column, low: int, high: int, what: str) -> tuple[int, ...]:
    """A column of ints of ``low`` to ``high``, both inclusive."""
    if set(map(type, column)) != {int}:
        raise checks.malformed(what)
    numbers = cast("tuple[int, ...]", column)
    if min(numbers) < low or max(numbers) > high:
        raise checks.malformed(what)
    return numbers


def optional_integers(column: Column, high: int, what: str) -> None:
    """As `integers`, from 0 to ``high``; some may be None."""
    numbers = tuple([number for number in column if number is not None])
    if numbers:
        integers(numbers, 0, high, what)


def binaries(column: Column, what: str) -> None:
    """A column of 16-byte ids."""
    if set(map(type, column)) != {bytes}:
        raise checks.malformed(what)
    if set(map(len, cast("tuple[bytes, ...]", column))) != {REQUEST_ID_BYTES}:
        raise checks.malformed(what)


def optional_binaries(column: Column, what: str) -> None:
    """As `binaries`; some may be None."""
    present = tuple(item for item in column if item is not None) if None in column else column
    if present:
        binaries(present, what)


def arrays(column: Column, what: str) -> tuple[Column, ...]:
    """A column of arrays."""
    if set(map(type, column)) != {tuple}:
        raise checks.malformed(what)
    return cast("tuple[Column, ...]", column)


def texts(column: Column, low: int, high: int, what: str) -> tuple[str, ...]:
    """A column of texts, each of ``low`` to ``high`` characters."""
    if set(map(type, column)) != {str}:
        raise checks.malformed(what)
    found = cast("tuple[str, ...]", column)
    lengths = set(map(len, found))
    if min(lengths) < low or max(lengths) > high:
        raise checks.malformed(what)
    return found


def plates(column: Column) -> None:
    """A column of normalised plates."""
    plates = texts(column, 1, PLATE_LENGTH_MAX, "plate")
    together = "".join(plates)
    if together.isascii():
        if not together.isalnum() or together != together.upper():
            raise checks.malformed("plate")
    else:
        for plate in plates:
            checks.plate(plate)


def raw_plates(column: Column) -> None:
    """A column of plates as they were given; most are None."""
    for raw in column:
        if raw is not None:
            checks.raw_plate(raw)
