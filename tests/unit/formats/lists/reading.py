"""Shorthands for reading a list and for the times in it."""

import io
from datetime import datetime
from typing import Any, cast

import pytest

from parkingd.errors import UsageError
from parkingd.formats.lists.choices import KNOWN_PLATES, Choices
from parkingd.formats.lists.known_list import KnownList
from parkingd.formats.lists.known_terms import PlateRow, ReadOptions


def local_ms(text: str) -> int:
    return round(datetime.fromisoformat(text).timestamp() * 1_000)


def known(data: bytes | str, *columns: str, words: tuple[str, ...] = (), **options) -> KnownList:
    """``options`` are fields of `ReadOptions`."""
    source = io.BytesIO(data if isinstance(data, bytes) else data.encode())
    choices = Choices.parse(columns, words, KNOWN_PLATES)
    return KnownList(source, ReadOptions(choices=choices, **options), NOW_MS)


def plates(data: bytes | str, *columns: str, **options: Any) -> list[PlateRow]:
    found = known(data, *columns, **options).rows
    assert all(isinstance(row, PlateRow) for row in found), found
    return cast("list[PlateRow]", found)


def denials(data: bytes | str, *columns: str, **options: Any) -> list[bool | None]:
    return [row.is_denied for row in plates(data, *columns, **options)]


def refusal(data: bytes | str, *columns: str, **options: Any) -> str:
    """The whole message that refuses this file."""
    with pytest.raises(UsageError) as refused:
        known(data, *columns, **options)
    return f"{refused.value}\n{refused.value.hint}"


def asked(data: bytes | str, *columns: str, **options: Any) -> str:
    """The questions about this file, whether they refuse it or fail some of its rows."""
    try:
        return "\n".join(known(data, *columns, **options).questions.text())
    except UsageError as error:
        return f"{error}\n{error.hint}"


NOW_MS = local_ms("2026-08-01T12:00")
