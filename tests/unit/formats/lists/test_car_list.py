import io
from typing import Any

import pytest

from parkingd.core.plates.normalization import REGION_MARK, normalise_plate
from parkingd.errors import UsageError
from parkingd.formats.lists.car_list import CarList, ListOptions
from parkingd.formats.lists.import_rows import EntryRow, LeftRow
from parkingd.formats.lists.records import BadRow
from tests.unit.formats.lists.reading import local_ms


def cars(data: bytes | str, **options: Any) -> CarList:
    source = io.BytesIO(data if isinstance(data, bytes) else data.encode())
    return CarList(source, lambda: {"Nord 1": 4}, ListOptions(**options))


def rows(data: bytes | str, **options: Any) -> list[EntryRow | BadRow]:
    return list(cars(data, **options).rows())


NOON_MS = 1_785_585_600_000


def test_rows_without_a_header_are_plate_gate_and_perhaps_a_time() -> None:
    assert rows("A,1\nB,2,2026-08-01T12:00:00Z\n C , 3 ,\n") == [
        EntryRow(1, "A", 1, None),
        EntryRow(2, "B", 2, NOON_MS),
        EntryRow(3, "C", 3, None),
    ]


def test_a_header_names_the_columns_and_harmless_ones_are_not_used() -> None:
    text = "gate,colour,Plate,time\r\n1,red,A,2026-08-01T14:00:00.5+02:00\r\n2,blue,B,\r\n"
    assert rows(text) == [EntryRow(2, "A", 1, NOON_MS + 500), EntryRow(3, "B", 2, None)]


def test_quotes_are_removed() -> None:
    assert rows('"A ""1""",1\n"B",2') == [EntryRow(1, 'A "1"', 1, None), EntryRow(2, "B", 2, None)]


def test_json_lines_are_read_and_an_empty_unknown_key_is_not_used() -> None:
    first = '{"plate": "A", "gate": 1, "time": "2026-08-01T12:00:00Z", "x": []}'
    second = '{"gate": 2, "plate": "B", "time": null}'
    assert rows(f"{first}\n\n{second}") == [EntryRow(1, "A", 1, NOON_MS), EntryRow(3, "B", 2, None)]


def test_a_byte_order_mark_and_windows_line_ends_do_no_harm() -> None:
    assert rows(b"\xef\xbb\xbfplate,gate\r\nA,1\r\n") == [EntryRow(2, "A", 1, None)]


def test_the_only_row_of_a_table_fails_with_its_line_as_in_version_010() -> None:
    assert rows('plate,gate\n"A,1\n') == [BadRow(2, "broken quotes")]


def test_an_empty_file_has_no_rows() -> None:
    assert rows("") == []
    assert rows("\n \n") == []
    assert rows("plate,gate\n") == []


@pytest.mark.parametrize(
    "text",
    [
        "A",
        ",1",
        "A,0",
        "A,-1",
        "AB123,x",
        "A,99999999999999999999",
        "AB123,²",
        "A,1,yesterday",
        "A,1,12:00",
        "A,1,1969-12-31T23:59:59Z",
        '"A,1',
        "A" * 65 + ",1",
    ],
)
def test_an_invalid_csv_line_fails_alone(text: str) -> None:
    bad, good = rows(f"{text}\nB,1\n")
    assert isinstance(bad, BadRow)
    assert bad.line == 1
    assert good == EntryRow(2, "B", 1, None)


@pytest.mark.parametrize(
    "text",
    [
        "nonsense",
        "[]",
        '{"plate": "A"}',
        '{"plate": [1], "gate": 1}',
        '{"plate": "A", "gate": "x"}',
        '{"plate": "A", "gate": true}',
        '{"plate": "A", "gate": 1.5}',
        '{"plate": "A", "gate": 1, "time": 5}',
        '{"plate": "\\ud800", "gate": 1}',
        "[" * 3_000,
    ],
)
def test_an_invalid_json_line_fails_alone(text: str) -> None:
    good = '{"plate": "B", "gate": 1}'
    first, bad, last = rows(f"{good}\n{text}\n{good}\n")
    assert isinstance(bad, BadRow)
    assert bad.line == 2
    assert (first.line, last.line) == (1, 3)


def test_a_region_with_half_a_surrogate_pair_fails_its_row() -> None:
    (row,) = rows('{"plate": "A1", "region": "D\\ud800", "gate": 1}\n')
    assert isinstance(row, BadRow)


def test_an_overlong_line_fails_alone() -> None:
    result = rows(b"A,1\n" + b"x" * 200_000 + b"\nB,1\n")
    assert [(type(row), row.line) for row in result] == [(EntryRow, 1), (BadRow, 2), (EntryRow, 3)]


CARS = "plate,gate,time\nA1,1,2026-08-01T12:00:00Z\nB2,2,\n"


@pytest.mark.parametrize(
    ("text", "encoding"),
    [
        (CARS, "utf-16"),
        (CARS, "utf-16-le"),
        (CARS, "utf-16-be"),
        (CARS, "utf-8-sig"),
        (CARS.replace("\n", "\r"), "utf-8"),
        (CARS.replace("\n", "\r\n"), "utf-8"),
        (CARS.replace(",", ";"), "utf-8"),
        (CARS.replace(",", "|"), "utf-8"),
        (CARS.replace(",", "\t"), "utf-16"),
        ("sep=;\n" + CARS.replace(",", ";"), "utf-8"),
        ("sep=;\n" + CARS.replace(",", ";").partition("\n")[2], "utf-8"),
        ("North car park,,\n\n" + CARS, "utf-8"),
        (CARS.replace("\n", ",,\n") + ",,,,\n", "utf-8"),
        (CARS.replace("\n", "\n,-,\n", 1), "utf-8"),
        (f"```csv\n{CARS}```\n", "utf-8"),
        (CARS + "\nTotal,2,\nExported by: the office,,\n", "utf-8"),
        (CARS.replace("A1,1,", '"A1","1","').replace("Z\n", 'Z"\n'), "utf-8"),
        (CARS.replace("1,2026", "1.0,2026").replace("B2,2", "B2,2E+00"), "utf-8"),
        (CARS.replace("plate", "Kennzeichen").replace("gate", "Straße/Tor"), "cp1252"),
    ],
)
def test_a_table_is_read_as_people_and_spreadsheets_save_it(text: str, encoding: str) -> None:
    found = cars(text.replace("Straße/", "").encode(encoding))
    assert [row[1:] for row in found.rows()] == [("A1", 1, NOON_MS), ("B2", 2, None)]


@pytest.mark.parametrize(
    "header",
    [
        "license_plate,lane,timestamp",
        "Licence Plate,Gate No.,Entry time",
        "Kennzeichen,Tor,Einfahrt",
        "Immatriculation,Voie,Date et heure",
        "Matrícula,Puerta,Fecha y hora",
        "Targa,Varco,Data/Ora",
        "Kenteken,Slagboom,Tijdstip",
        "Nr rejestracyjny,Brama,Data i godzina",
        "Госномер,Ворота,Время въезда",
        "車両番号,ゲート,入場日時",
        "车牌号,通道,进场时间",
        "차량번호,게이트,입차시간",
        "plate,camera_id,timestamp (UTC)",
        "plate,gate,date",
    ],
)
def test_columns_are_found_by_their_names_in_any_order(header: str) -> None:
    assert rows(f"{header}\nA1,1,2026-08-01T12:00:00Z\n") == [EntryRow(2, "A1", 1, NOON_MS)]
    backwards = ",".join(reversed(header.split(",")))
    assert rows(f"{backwards}\n2026-08-01T12:00:00Z,1,A1\n") == [EntryRow(2, "A1", 1, NOON_MS)]


def test_a_date_and_a_time_of_day_are_one_time() -> None:
    text = "Datum;Uhrzeit;Kennzeichen;Tor\n01.08.2026;12:00;A1;1\n2026-08-01 00:00:00;12:00;B2;1\n"
    first, second = cars(text, encoding=None).rows()
    assert first[3:] == second[3:] == (local_ms("2026-08-01T12:00"),)


def test_the_code_page_detected_from_the_header_applies_to_the_plates() -> None:
    text = "Госномер;Ворота\nА 123 ВС;1\n"
    assert rows(text.encode("cp1251")) == [EntryRow(2, "А 123 ВС", 1, None)]
    text = "車両番号,ゲート\n品川330あ12,1\n"
    assert rows(text.encode("cp932")) == [EntryRow(2, "品川330あ12", 1, None)]


def test_letters_of_an_unknown_code_page_are_not_guessed() -> None:
    text = "plate,gate\nА 123 ВС,1\nB2,1\n".encode("cp1251")
    found = cars(text)
    bad, good = found.rows()
    assert isinstance(bad, BadRow)
    assert "--encoding" in found.questions.text()[0]
    assert good == EntryRow(3, "B2", 1, None)
    assert rows(text, encoding="cp1251")[0] == EntryRow(2, "А 123 ВС", 1, None)
    assert rows("plate,gate\nMÜ-AB 1,1\n".encode("cp1252")) == [EntryRow(2, "MÜ-AB 1", 1, None)]


def test_an_undecodable_byte_fails_only_its_row() -> None:
    bad, good = rows(
        "plate,gate\nMü1".encode() + b"\xfc" + ",1\nMÜ2,1\n".encode(), encoding="utf-8"
    )
    assert isinstance(bad, BadRow)
    assert good == EntryRow(3, "MÜ2", 1, None)


@pytest.mark.parametrize(
    "text",
    [
        '[{"plate": "A1", "gate": 1}, {"plate": "B2", "gate": 2}]',
        '[\n {"plate": "A1",\n "gate": 1},\n {"plate": "B2", "gate": "2"}\n]\n',
        '{"count": 2, "items": [{"plate": "A1", "gate": 1}, {"plate": "B2", "gate": 2.0}]}',
        '{"plate": "A1", "gate": "1"},\n{"gate": 2, "plate": "B2"}\n',
        '// made yesterday\n{"plate": "A1", "gate": 1}\n\n{"plate": "B2", "gate": 2, "box": [1]}\n',
    ],
)
def test_json_is_read_as_lines_and_as_an_array(text: str) -> None:
    assert [row[1:] for row in rows(text)] == [("A1", 1, None), ("B2", 2, None)]


def test_a_gate_has_a_number_or_a_name_that_the_lot_knows() -> None:
    known, unknown = rows("plate,gate\nA1,nord 1\nB2,South\n")
    assert known == EntryRow(2, "A1", 4, None)
    assert isinstance(unknown, BadRow)
    assert "set gate-name" in unknown.reason
    assert rows("plate\nA1\n", gate=3) == [EntryRow(2, "A1", 3, None)]


@pytest.mark.parametrize(
    "text",
    [
        "plate,gate,direction\nA,1,out\nB,1,in\n",
        "Kennzeichen,Tor,Richtung\nA,1,Ausfahrt\nB,1,Einfahrt\n",
        "plate,gate,event\nA,1,exited\nB,1,entered\n",
        "plate,gate,exit_time\nA,1,2026-08-01T12:00:00Z\nB,1,\n",
        '{"plate": "A", "gate": 1, "direction": "out"}\n{"plate": "B", "gate": 1}\n',
    ],
)
def test_an_exit_in_a_file_is_an_exit(text: str) -> None:
    left, inside = rows(text)
    assert isinstance(left, LeftRow)
    assert left.plate == "A"
    assert inside[1:] == ("B", 1, None)


def test_an_exit_has_the_time_given_in_the_file() -> None:
    times = "2026-08-01T08:00:00Z,2026-08-01T09:30:00Z"
    eight_ms, half_past_nine_ms = 1_785_571_200_000, 1_785_576_600_000
    (stay,) = rows(f"plate,gate,time,exit_time\nA,1,{times}\n")
    assert stay == LeftRow(2, "A", 1, eight_ms, half_past_nine_ms)
    (left,) = rows("plate,gate,time,direction\nA,1,2026-08-01T09:30:00Z,out\n")
    assert left == LeftRow(2, "A", 1, None, half_past_nine_ms)
    _, bad = rows(f"plate,gate,time,exit_time\nA,1,{times}\nB,1,2026-08-01T08:00:00Z,soon\n")
    assert isinstance(bad, BadRow)


@pytest.mark.parametrize("name", ["region", "Country", "plate_state", "Länderkennung", "pays"])
def test_a_column_with_the_region_keeps_equal_plates_apart(name: str) -> None:
    text = f"{name};plate;gate\nD;KA 314;1\nA;KA 314;1\n;KA 314;1\nN/A;KA 314;1\n"
    assert [normalise_plate(row.plate) for row in rows(text)] == [  # type: ignore[union-attr]
        f"KA314{REGION_MARK}D",
        f"KA314{REGION_MARK}A",
        "KA314",
        "KA314",
    ]
    assert cars(text).detected.columns["region"] == name


def test_a_type_that_is_a_group_is_no_direction() -> None:
    found = cars("plate,gate,type\nA1,1,visitor\n")
    assert list(found.rows()) == [EntryRow(2, "A1", 1, None)]


@pytest.mark.parametrize(
    ("other", "given", "day"),
    [
        ("13/08/2026", None, 2),
        ("08/13/2026", None, 1),
        ("", "day-first", 2),
        ("", "month-first", 1),
    ],
)
def test_the_date_order_is_inferred_from_all_dates(other: str, given: str | None, day: int) -> None:
    text = f"plate,gate,time\nA1,1,02/01/2026 12:00\nB2,1,{other}\n"
    month = 3 - day
    expected = local_ms(f"2026-{month:02}-{day:02}T12:00")
    assert rows(text, dates=given)[0] == EntryRow(2, "A1", 1, expected)


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("plate,colour\nA1,red\n", "no gate column among"),
        ("colour,gate\nred,1st\n", "no plate column among: colour, gate"),
        (
            "Parkhaus Nord\nTicket;Spur;Einfahrt\n4711;1;14.08.2026 07:52\n",
            "no plate column among: Ticket, Spur, Einfahrt",
        ),
        ("%PDF-1.7\n", "not text, but application/pdf"),
        ('[{"plate": "A1"', "not JSON"),
        ('[{"car": "A1"}]', "no plate"),
        ("PK\x03\x04 and nothing", "cannot read the spreadsheet"),
    ],
)
def test_an_ambiguous_or_unreadable_list_is_refused_as_a_whole(text: str, cause: str) -> None:
    with pytest.raises(UsageError) as refused:
        rows(text)
    assert cause in f"{refused.value} {refused.value.hint}"


@pytest.mark.parametrize("others", ["", "B,1,13/01/2026\nC,1,01/13/2026\n"])
def test_an_ambiguous_date_fails_only_its_row(others: str) -> None:
    found = cars(f"plate,gate,time\nA1,1,02/01/2026\nA2,1,\n{others}")
    assert [it.line for it in found.rows() if isinstance(it, BadRow)] == [2]
    assert found.questions.text()[0].endswith("--dates day-first or --dates month-first")


def test_a_last_row_that_is_cut_off_fails() -> None:
    text = "plate,gate,time,exit time\nA1,1,2026-08-01 08:00"
    assert rows(text)[0].reason.code == "row_cut_off"
    assert isinstance(rows(f"{text}\n")[0], EntryRow)


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("A,1,12:00\n", "has no date"),
        ("A,1,2026-02-30 12:00\n", "is not a time"),
        ("1.2E+08,1\n", "spreadsheet"),
        ("A,\n", "gate is missing"),
        ("A,#DIV/0!\n", "gate is missing"),
        ("A,NaN\n", "gate is missing"),
        ("A,1,46249.73\n", "a spreadsheet's serial number"),
        ("\x1b[32mA7\x1b[0m,1\n", "contains control characters"),
        ("<b>KA7</b>,1\n", "contains HTML"),
        ('"KA&nbsp;7",1\n', "contains HTML"),
        (
            '"KA-PI 314\nof a guest of ours",1\n',
            "'KA-PI 314 of a guest of ours' is not a valid plate",
        ),
    ],
)
def test_a_row_that_is_refused_names_the_cause(text: str, cause: str) -> None:
    _, bad = rows("B,1\n" + text)
    assert isinstance(bad, BadRow)
    assert cause in bad.reason


def test_the_detected_format_and_unused_columns_are_reported() -> None:
    found = cars("My cars\nplate,gate,make,colour\nA1,1,Fiat,red\nSum,1,,\n")
    detected = found.detected
    assert (detected.header, detected.unused) == (2, ("make", "colour"))
    assert detected.columns == {"plate": "plate", "gate": "gate"}
    assert detected.first == EntryRow(3, "A1", 1, None)
    assert list(found.rows()) == [EntryRow(3, "A1", 1, None)]
    assert found.warnings() == [
        "not read as a plate: line 1 ('My cars'), line 4 ('Sum 1'); 2 in all"
    ]


def test_white_space_and_unicode_normalisation_do_not_change_a_row() -> None:
    plain = rows("KÄ PI 314,1\n")
    assert rows("KA\u0308\u00a0PI\u2009314,1\n") == plain
    assert rows('{"plate": "KA\u0308 PI 314\\u0000", "gate": 1}') == plain


def test_a_time_in_the_future_causes_a_warning() -> None:
    found = cars("A1,1,2126-08-01T12:00:00Z\n")
    assert len(list(found.rows())) == 1
    assert found.warnings() == ["the time is in the future: line 1"]


def test_a_field_in_quotes_may_have_several_lines() -> None:
    text = 'plate,gate,remark\nA1,1,"two\nlines"\n"B\n2",1,\nC3,1,"never closed\nD4,1,\n'
    one, two, broken, last = rows(text)
    assert (one, two) == (EntryRow(2, "A1", 1, None), EntryRow(4, "B 2", 1, None))
    assert (broken, last) == (BadRow(6, "broken quotes"), EntryRow(7, "D4", 1, None))


@pytest.mark.parametrize(
    "text",
    [
        '{"plate": "J0", "ga\n{"plate": "A1", "gate": 1}\n',
        '{"plate": "J0"}\n{"plate": "A1", "gate": 1}\n',
        '{"notes": [{"a": 1}]}\n{"plate": "A1", "gate": 1}\n',
        "plate,lane,gate\nA1,left,1\n",
        "plate,gate,time\nB1,2,01/08/2026\nA1,1,\n",
        "A1,1\nREG,2\n",
    ],
)
def test_a_good_row_is_read_beside_a_bad_one(text: str) -> None:
    assert ("A1", 1, None) in [row[1:] for row in rows(text)]
