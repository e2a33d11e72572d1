"""Parsing files of known plates."""

from __future__ import annotations

import io
from datetime import datetime

import pytest

from parkingd.cli.lists.known_list import KnownList, PlateRow
from parkingd.cli.lists.records import BadRow
from parkingd.cli.text.times import parse_end
from parkingd.core.plates.normalization import REGION_MARK
from parkingd.errors import UsageError


def known(data: bytes | str, dates: str | None = None) -> KnownList:
    source = io.BytesIO(data if isinstance(data, bytes) else data.encode())
    return KnownList(source, None, dates)


def rows(data: bytes | str, dates: str | None = None) -> list[PlateRow | BadRow]:
    return list(known(data, dates).rows())


def local_ms(text: str) -> int:
    return round(datetime.fromisoformat(text).timestamp() * 1_000)


NEW_YEAR_MS = local_ms("2027-01-01")


def test_a_list_without_a_header_has_a_plate_in_each_line() -> None:
    plain = [PlateRow(1, "KA-PI 314", None, None, None, None), PlateRow(2, "B2", *[None] * 4)]
    assert rows("KA-PI 314\nB2\n") == plain
    assert rows("KA-PI 314;Anna\nB2;Bob\n") == plain
    titled = known("Season tickets\nKA1\nKA2\n# moved away\nKA3\n")
    assert [row.line for row in titled.rows()] == [2, 3, 5]
    assert titled.title == BadRow(1, "Season tickets")
    assert [row.plate for row in rows("HELLO\n")] == ["HELLO"]  # type: ignore[union-attr]


@pytest.mark.parametrize(
    "text",
    [
        "Plate,Country,Group,Valid until,Status,Note\nA1,D,season,2026-12-31,blocked,unpaid\n",
        "Kennzeichen;Land;Gruppe;Gültig bis;Status;Notiz\nA1;D;season;31.12.2026;gesperrt;unpaid",
        "Matrícula\tPaís\tCategoría\tVálido hasta\tEstado\tMotivo\n"
        "A1\tD\tseason\t31/12/2026\tbloqueado\tunpaid\n",
        '[{"plate": "A1", "region": "D", "group": "season", "until": "2026-12-31 00:00:00",'
        ' "access": "deny", "reason": "unpaid"}]',
    ],
)
def test_columns_are_found_by_their_names_in_many_languages(text: str) -> None:
    for data in (text, text.encode("cp1252")):
        (row,) = rows(data)
        assert row[1:] == (f"A1{REGION_MARK}D", True, NEW_YEAR_MS, "season", "unpaid")


def test_unused_columns_are_reported() -> None:
    found = known("plate,holder,status\nA1,Anna,paid\n")
    assert found.unused == ("holder", "status")
    assert found.columns == {"plate": "plate"}
    assert list(found.rows()) == [PlateRow(2, "A1", None, None, None, None)]


def test_a_group_named_like_a_block_list_is_denied() -> None:
    denied = [row.is_denied for row in rows("plate,list\nA1,Blacklist\nA2,staff\n")]  # type: ignore[union-attr]
    assert denied == [True, None]


@pytest.mark.parametrize(
    ("row", "reason"),
    [
        ("?,,,", "'?' is not a valid plate"),
        (",season,,", "the plate is missing"),
        ("1.2E+05,,,", "1.2E+05 is a plate that a spreadsheet has converted to a number"),
        ("A1,season,soon,", "the time 'soon' is not a time"),
        ("A1,season,,perhaps", "'perhaps' means neither allow nor deny"),
        (f"A1,{'x' * 41},,", "the group has more than 40 characters"),
    ],
)
def test_a_row_that_cannot_be_read_is_refused_alone(row: str, reason: str) -> None:
    good, bad = rows(f"plate,group,until,access\nA0,season,unlimited,yes\n{row}\n")
    assert good == PlateRow(2, "A0", False, None, "season", None)
    assert isinstance(bad, BadRow)
    assert bad.reason.startswith(reason)


def test_ambiguous_dates_need_the_dates_option() -> None:
    text = "plate,until\nA1,01/02/2027\n"
    with pytest.raises(UsageError, match="whether the day or the month"):
        rows(text)
    (row,) = rows(text, "day-first")
    assert row == PlateRow(2, "A1", None, local_ms("2027-02-02"), None, None)


def test_objects_without_a_plate_are_refused_as_a_whole() -> None:
    with pytest.raises(UsageError, match="no plate"):
        rows('{"colour": "red"}')
    assert rows("") == []


@pytest.mark.parametrize(
    "text",
    ["group,until\nseason,2026-12-31\n", "Name;Gruppe\nAnna;Personal\n", "Nord\nName;Bis\nA;\n"],
)
def test_a_table_without_a_plate_column_is_refused(text: str) -> None:
    with pytest.raises(UsageError, match="no plate column among"):
        rows(text)


def test_group_names_are_normalised() -> None:
    composed, split, spaced = rows(
        "plate,group\nA1,Küche Süd\nA2,Ku\u0308che Su\u0308d\nA3,Küche\u00a0Süd\n"
    )
    assert composed[4] == split[4] == spaced[4]  # type: ignore[misc]


def test_an_expiry_date_lasts_to_the_end_of_the_day_and_a_time_is_exact() -> None:
    now_ms = local_ms("2026-08-01T12:00")
    assert parse_end("--until", "2026-12-31", now_ms) == NEW_YEAR_MS
    assert parse_end("--until", "today", now_ms) == local_ms("2026-08-02")
    assert parse_end("--until", "2026-12-31T18:00", now_ms) == local_ms("2026-12-31T18:00")
    assert parse_end("--until", "30d", now_ms) == now_ms + 30 * 86_400_000
    with pytest.raises(UsageError, match="--until: 'soon' is not a valid time"):
        parse_end("--until", "soon", now_ms)
    (row,) = rows('{"plate": "A1", "until": "2026-12-31T00:00:00.000Z"}')
    assert row[3] == round(datetime.fromisoformat("2026-12-31T00:00:00Z").timestamp() * 1_000)


def test_a_reason_that_is_too_long_is_not_blamed_on_the_group() -> None:
    found = rows(f"plate,group,reason\nA1,season,{'x' * 201}\n")
    assert found == [BadRow(2, "the reason has more than 200 characters")]
