"""Shorthands for reading a list and for the times in it."""

import io
from datetime import datetime
from typing import Any, cast

from parkingd.cli.text.column_table import table_lines
from parkingd.formats.lists.choices import KNOWN_PLATES, Choices
from parkingd.formats.lists.known_list import KnownList, PlateRow, ReadOptions


def local_ms(text: str) -> int:
    return round(datetime.fromisoformat(text).timestamp() * 1_000)


def known(
    data: bytes | str,
    *columns: str,
    words: tuple[str, ...] = (),
    name: str = "-",
    dates: str | None = None,
    is_denied: bool = False,
) -> KnownList:
    source = io.BytesIO(data if isinstance(data, bytes) else data.encode())
    choices = Choices.parse(columns, words, KNOWN_PLATES)
    return KnownList(source, ReadOptions(name, None, dates, choices, is_denied), NOW_MS)


def plates(data: bytes | str, *columns: str, **options: Any) -> list[PlateRow]:
    found = known(data, *columns, **options).rows
    assert all(isinstance(row, PlateRow) for row in found), found
    return cast("list[PlateRow]", found)


def shown(data: bytes | str, *columns: str, **options: Any) -> list[str]:
    """The line of each column in the table."""
    return [it.strip() for it in table_lines(known(data, *columns, **options).table)[1:-1]]


def denials(data: bytes | str, *columns: str, **options: Any) -> list[bool | None]:
    return [row.is_denied for row in plates(data, *columns, **options)]


NOW_MS = local_ms("2026-08-01T12:00")
