"""Parsing files of known plates."""

import io
import json
from datetime import datetime

import pytest

from parkingd.cli.text.times import parse_end
from parkingd.core.events.terms import Terms
from parkingd.core.plates.normalization import REGION_MARK
from parkingd.errors import UsageError
from parkingd.formats.documents.spreadsheet import LIST_COLUMNS, csv_line
from parkingd.formats.lists.choices import KNOWN_PLATES, Choices
from parkingd.formats.lists.known_list import KnownList
from parkingd.formats.lists.known_rows import FileRow
from parkingd.formats.lists.known_terms import PlateRow, ReadOptions
from parkingd.formats.lists.records import COLUMNS_MAX, BadRow
from parkingd.formats.lists.separated import QUOTED_LINES_MAX
from tests.unit.formats.lists.reading import NOW_MS, asked, denials, known, local_ms, plates


def rows(data: bytes | str, *columns: str, **options) -> list[FileRow]:
    """The rows, without the fields that they omit."""
    found = known(data, *columns, **options).rows
    return [it._replace(omitted=()) if isinstance(it, PlateRow) else it for it in found]


NEW_YEAR_MS = local_ms("2027-01-01")


def test_a_list_without_a_header_has_a_plate_in_each_line() -> None:
    plain = [PlateRow(1, "KA-PI 314", None, None, None, None), PlateRow(2, "B2", *[None] * 4)]
    assert rows("KA-PI 314\nB2\n") == plain
    assert rows("KA-PI 314;Anna\nB2;Bob\n", "plate=1", "ignore=2") == plain
    titled = known("Season tickets\nKA1\nKA2\n# second floor\nKA3\n")
    assert [row.line for row in titled.rows] == [2, 3, 5]
    assert [it.values["count"] for it in titled.warnings] == [2]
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
        assert row[1:7] == (f"A1{REGION_MARK}D", True, NEW_YEAR_MS, "season", "unpaid", Terms())


def test_unused_columns_are_reported() -> None:
    found = known("plate,owner,state,zone\nA1,Anna,OK,B\nA2,Bob,CA,C\n")
    assert found.unused == ["owner", "state", "zone"]
    assert found.columns == {"plate": "plate"}


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("plate,list\nA1,Blacklist\nA2,staff", [True, None]),
        ("plate,type,list\nA1,van,blacklist\nA2,car,whitelist", [True, False]),
        ("plate,list,status\nA1,blacklist,active\nA2,whitelist,blocked", [True, True]),
        ("plate,status,reason\nA1,active,stolen\nA2,active,", [True, None]),
        ("plate,blocked\nA1,yes\nA2,no\nA3,\nA4,1\nA5,TRUE", [True, False, None, True, True]),
        ("plate,is_blacklisted\nA1,x\nA2,", [True, None]),
        ("Kennzeichen;Gesperrt (J/N)\nA1;ja\nA2;nein", [True, False]),
        ("plate,allowed\nA1,0\nA2,1", [True, False]),
        ("plate,active\nA1,false\nA2,true", [True, None]),
        ("Type,Plate\nBlack,A1\nWhite,A2", [True, False]),
        ("plate,kind\nA1,Block list\nA2,Allow list", [True, False]),
        ("plate,List (white=0; black=1)\nA1,1\nA2,0", [True, False]),
        ("车牌号,名单类型\nA1,黑名单\nA2,白名单", [True, False]),
        ("plate,access,note\nA1,deny,stolen in May", [True]),
        ("plate,paint\nA1,black\nA2,red", [None, None]),
    ],
)
def test_any_column_can_deny_a_plate(text: str, expected: list[bool | None]) -> None:
    assert denials(text) == expected


@pytest.mark.parametrize(
    ("text", "flag"),
    [
        ("plate,status\nA1,active\nA2,suspended", "--word suspended=deny"),
        ("plate,status\nA1,1", "--word 1=deny"),
        ("plate,Account status\nA1,overdue", "--word overdue=deny"),
        ("plate,blocked\nA1,\N{CHECK MARK}", "=deny"),
        ("plate,blocked\nA1,perhaps", "--word perhaps=deny"),
        ("plate,not blocked\nA1,no", '--column access="not blocked"'),
        ("plate,blocked since\nA1,2026-01-01", '--column from="blocked since"'),
        ("plate,allowed\nA1,x\nA2,", '--word ""=deny'),
        ("plate,B/W\nA1,black\nA2,white", "--column access=B/W"),
        ("plate,note\nA1,stolen in May", '--word "stolen in May"=deny'),
        ("plate,group\nA1,Blacklist 2026", '--word "Blacklist 2026"=deny'),
        ("plate,Contract expires\nA1,2020-01-01", '--column until="Contract expires"'),
        ("plate,paid through\nA1,2037-01-01", '--column until="paid through"'),
        ("plate,until,end\nA1,2037-01-01,2026-01-01", "'end' is not understood"),
        ("QZ100AA,2037-01-31,blocked\nQZ200BB,2037-01-31,allow", "--column plate=1"),
        ("Owner;Tag\nAnna;QZ100AA", "--column plate=Tag"),
        ("Lp.,Auto\n1,QZ100AA\n2,QZ200BB", "--column plate=Auto"),
        ('{"car": "QZ100AA", "x": 1}', "--column plate=car"),
        ("Stolen cars\nplate,make\nA1,VW", "--deny"),
        ("Sperrliste\nQZ100AA", "--deny"),
        ("Blocked plates\nQZ100AA", "--deny"),
        ("# blacklist\nQZ100AA", "--deny"),
        ('{"blocklist": [{"plate": "A1"}]}', "--deny"),
        ("plate,access\nA1,deny\nBlacklist\nA2,", "--word blacklist=deny"),
    ],
)
def test_a_question_names_the_flag_that_answers_it(text: str, flag: str) -> None:
    assert flag in asked(text)


def test_flags_settle_columns_and_words() -> None:
    text = "plate,status\nA1,gold\nA2,overdue\nA3,old\n"
    found = known(text, words=("Gold=allow", "overdue=deny", "old=ignore", "typo=deny"))
    assert [row[1:3] for row in found.rows] == [("A1", False), ("A2", True), ("--word ignores it",)]
    assert found.warnings == ["--word typo=deny matches no cell"]
    assert denials(text, "ignore=status") == [None] * 3
    assert denials("Owner;Tag\nAnna;QZ100AA", "plate=Tag") == [None]
    assert denials("QZ100AA,2037-01-31,blocked", "plate=1", "until=2") == [True]
    assert denials("plate,note\nA1,card was stolen", "reason=note") == [None]


def test_a_word_for_one_column_does_not_change_the_others() -> None:
    text = "no,plate,status,blocked\n1,A1,1,0\n2,A2,1,1\n"
    assert denials(text, words=("1=allow",)) == [False, True]
    assert denials("no,plate,status\n1,A1,0\n", words=("1=deny", "0=allow")) == [False]


def test_the_deny_flag_wins_or_stops_the_import() -> None:
    assert denials("plate,status\nA1,active\nA2,odd", is_denied=True) == [True, True]
    found = known("plate,access\nA1,allow", is_denied=True)
    assert found.rows[0][2] is True
    assert found.warnings == ["--deny overrides the file, which allows A1 (line 2)"]
    with pytest.raises(UsageError, match="--deny contradicts the file"):
        known("plate,access\nA1,allow\nA2,deny", is_denied=True)


def test_a_name_that_is_like_a_denial_is_kept_once_it_is_explained() -> None:
    options = ReadOptions(choices=Choices(words=(("black", "allow"),)), guesses_holder=True)
    (row,) = KnownList(io.BytesIO(b"plate,name\nA1,Black"), options, NOW_MS).rows
    assert row.terms == Terms(holder="Black")


def test_the_plate_column_is_chosen_by_its_values() -> None:
    assert plates("Lp.;Numer rejestracyjny\n1;QZ 100AA\n")[0].plate == "QZ 100AA"


def test_terms_are_read_and_the_plates_of_one_row_share_them() -> None:
    first, second = plates(
        "Plate,Plate 2,Permit No,Valid from,Weekdays,Hours,Time zone\n"
        "QZ100AA,QZ200BB,17,01.09.2026,Mon-Fri,8-18,Europe/Berlin\n"
    )
    terms = Terms(local_ms("2026-09-01"), "mon-fri", "08:00-18:00", "Europe/Berlin", "17")
    assert (second.plate, first.terms, second.terms) == ("QZ200BB", terms, terms)


@pytest.mark.parametrize("text", ["never", "N/A", "-", "0000-00-00", "1970-01-01", "30.12.1899"])
def test_a_placeholder_means_no_expiry(text: str) -> None:
    assert plates(f"plate,until\nA1,{text}\n")[0].until_ms is None


def test_the_last_day_of_the_calendar_is_an_expiry() -> None:
    assert (plates("plate,until\nA1,9999-12-31\n")[0].until_ms or 0) > local_ms("9999-12-30")


def test_a_header_can_give_the_order_of_day_and_month() -> None:
    (row,) = plates("plate,Expiry (MM/DD/YYYY)\nA1,01/02/2027\n")
    assert row.until_ms == local_ms("2027-01-03")


@pytest.mark.parametrize(
    ("header", "columns", "taken", "guessed"),
    [
        ("Holder,Name", (), "Example", "Example"),
        ("Firma,Name", (), "", "Ltd"),
        ("Nachname,Vorname", (), "", "Ltd Example"),
        ("Name,Colour", ("ignore=Name",), "", ""),
        ("a,Name", ("holder=a", "holder=Name"), "Example Ltd", "Example Ltd"),
    ],
)
def test_a_holder_is_guessed_only_on_request(
    header: str, columns: tuple[str, ...], taken: str, guessed: str
) -> None:
    text = f"plate,{header}\nA1,Example,Ltd\n"
    assert plates(text, *columns)[0].terms.holder == taken
    options = ReadOptions(choices=Choices.parse(columns, (), KNOWN_PLATES), guesses_holder=True)
    (row,) = KnownList(io.BytesIO(text.encode()), options, NOW_MS).rows
    assert row.terms == Terms(holder=guessed)


@pytest.mark.parametrize(
    ("row", "reason"),
    [
        ("?,,,", "'?' is not a valid plate"),
        ("1.2E+05,,,", "'1.2E+05' is a value that a spreadsheet has converted"),
        ("A1,season,soon,", "the time 'soon' is not a time"),
        ("QZ1 / QZ2,,,", "'QZ1 / QZ2' is not one plate"),
        ("QZ1 blocked,,,", "'QZ1 blocked' is not one plate"),
        ("HD-EF 56 (neu),,,", "'HD-EF 56 (neu)' is not one plate"),
        ("HD-EF 56 neu,,,", "'HD-EF 56 neu' is not one plate"),
        ("unknown,,,", "'unknown' is a placeholder"),
        (f"A1,{'x' * 41},,", "the group has more than 40 characters"),
    ],
)
def test_a_row_that_cannot_be_read_is_refused_alone(row: str, reason: str) -> None:
    text = f"plate,group,until,access\nA0,season,unlimited,allow\n{row}allow\n"
    good, bad = rows(text, "group=group")
    assert good == PlateRow(2, "A0", False, None, "season", None)
    assert isinstance(bad, BadRow)
    assert bad.reason.removeprefix("A1: ").startswith(reason)


def test_name_and_note_are_other_words_for_holder_and_reason() -> None:
    (row,) = plates("plate,a,b\nA1,Example Ltd,bay 12\n", "name=a", "note=b")
    assert (row.terms.holder, row.reason) == ("Example Ltd", "bay 12")


def test_ambiguous_dates_need_the_dates_option() -> None:
    text = "plate,until\nA1,01/02/2027\n"
    assert "--dates day-first or --dates month-first" in asked(text)
    (row,) = rows(text, dates="day-first")
    assert row == PlateRow(2, "A1", None, local_ms("2027-02-02"), None, None)


def test_objects_without_a_plate_are_refused_as_a_whole() -> None:
    assert "no plate column" in asked('{"colour": "red"}')
    assert rows("") == []


@pytest.mark.parametrize(
    "text",
    ["group,until\nseason,2026-12-31\n", "Name;Gruppe\nAnna;Personal\n", "Nord\nName;Bis\nA;\n"],
)
def test_a_table_without_a_plate_column_is_refused(text: str) -> None:
    assert "no plate column among" in asked(text)


def test_group_names_are_normalised() -> None:
    composed, split, spaced = rows(
        "plate,group\nA1,Küche Süd\nA2,Ku\u0308che Su\u0308d\nA3,Küche\u00a0Süd\n", "group=group"
    )
    assert composed[4] == split[4] == spaced[4]  # type: ignore[misc]


def test_an_expiry_date_lasts_to_the_end_of_the_day_and_a_time_is_exact() -> None:
    assert parse_end("--until", "2026-12-31", NOW_MS) == NEW_YEAR_MS
    assert parse_end("--until", "today", NOW_MS) == local_ms("2026-08-02")
    assert parse_end("--until", "2026-12-31T18:00", NOW_MS) == local_ms("2026-12-31T18:00")
    assert parse_end("--until", "30d", NOW_MS) == NOW_MS + 30 * 86_400_000
    with pytest.raises(UsageError, match="--until: 'soon' is not a valid time"):
        parse_end("--until", "soon", NOW_MS)
    (row,) = rows('{"plate": "A1", "until": "2026-12-31T00:00:00.000Z"}')
    assert row[3] == round(datetime.fromisoformat("2026-12-31T00:00:00Z").timestamp() * 1_000)


def test_a_reason_that_is_too_long_is_not_blamed_on_the_group() -> None:
    found = rows(f"plate,group,note\nA1,season,{'x' * 201}\n")
    assert found == [BadRow(2, "A1: the reason has more than 200 characters")]


def test_an_array_in_a_json_object_is_read() -> None:
    text = '[{"plate": "A1", "labels": ["blacklist"]}, {"plate": "B2", "labels": []}]'
    assert denials(text) == [True, None]
    assert plates('{"plate": "A1", "days": ["mon", "wed"]}')[0].terms.days == "mon,wed"
    assert isinstance(rows('{"plate": ["A1", "B2"]}')[0], BadRow)


@pytest.mark.parametrize(
    "text",
    [
        '{"plate": "A1", "tags": ["van", "blacklist"]}',
        '{"plate": "A1", "lists": [{"id": 4, "name": "Blacklist"}]}',
        '{"plate": "A1", "a": {"b": {"c": {"d": {"blocked": true}}}}}',
        '{"items": [{"plate": "A1"}], "type": "blacklist"}',
        "plate,revoked\nA1,yes\nB2,no\n",
        "plate,is_deleted\nA1,true\n",
        "plate,cancelled_on\nA1,2026-01-01\n",
        "plate,note\nA1,do not admit\n",
    ],
)
def test_a_denial_in_an_unusual_place_refuses_the_list(text: str) -> None:
    with pytest.raises(UsageError, match="not understood"):
        known(text)


def test_flags_fill_only_the_cells_that_are_empty() -> None:
    flags = PlateRow(0, "", None, NEW_YEAR_MS, "staff", None, Terms(NOW_MS, "sat", "08:00-09:00"))
    text = b"plate,from,until,days,hours\nA1,always,never,daily,always\nB2,,-,,N/A\n"
    assert rows(text, defaults=flags) == [
        PlateRow(2, "A1", None, None, "staff", None),
        flags._replace(line=3, plate="B2"),
    ]


@pytest.mark.parametrize("text", ["+49 171", "'=1", "a; -b", "'quoted", "open", "none"])
@pytest.mark.parametrize("zone", ["US/Eastern", "Japan"])
def test_an_export_is_read_back_unchanged(text: str, zone: str) -> None:
    cells = dict.fromkeys(("group", "permit", "reason", "holder"), text)
    cells |= {"plate": "A1", "access": "allow", "days": "sat", "zone": zone}
    export = f"{csv_line(LIST_COLUMNS)}\n{csv_line(cells.get(it, '') for it in LIST_COLUMNS)}\n"
    terms = Terms(None, "sat", "", zone, text, text)
    assert rows(export) == [PlateRow(2, "A1", False, None, text, text, terms)]


@pytest.mark.parametrize("column", ["Group", "Permit number", "Time zone"])
def test_a_spreadsheets_error_where_it_limits_a_car_is_a_bad_row(column: str) -> None:
    _, row = rows(f"Plate,{column}\nA1,UTC+1\nA2,#N/A", groups=["UTC+1"])
    assert isinstance(row, BadRow)
    assert "spreadsheet's error" in row.reason


def test_a_row_that_cannot_be_parsed_is_reported() -> None:
    assert [type(it) for it in rows('[{"plate": "A1"}, 7, {"plate": "A2"}]')] == [
        PlateRow,
        BadRow,
        PlateRow,
    ]


def test_a_row_with_a_plate_is_no_comment() -> None:
    assert [it.plate for it in plates("Bay,Plate\n#1,AB12CDE")] == ["AB12CDE"]


def test_a_plate_that_begins_like_a_total_is_no_total() -> None:
    assert [it.plate for it in plates("Plate\nAB12CDE\nSUM 123")] == ["AB12CDE", "SUM 123"]


def test_only_a_plate_from_a_guessed_code_page_needs_the_encoding() -> None:
    text = "Plate,Holder\nAB123CD,José Muñoz García\nÉA123,Ann\n".encode("cp1252")
    good, bad = rows(text)
    assert (type(good), type(bad)) == (PlateRow, BadRow)
    assert [it.values["cell"] for it in known(text).warnings] == [good.terms.holder]
    assert "--encoding" in asked(text)
    assert plates(text, encoding="cp1252")[1].plate == "ÉA123"


@pytest.mark.parametrize("encoding", ["utf-8", "cp1252"])
def test_an_umlaut_at_the_end_of_a_long_file_is_decoded(encoding: str) -> None:
    cars = "".join(f"AB{number}CD,Example Ltd at the market square\n" for number in range(6_000))
    assert plates(f"Plate,Name\n{cars}MÜ123,\n".encode(encoding))[-1].plate == "MÜ123"


def test_garbled_names_cause_a_question_about_the_encoding() -> None:
    assert "--encoding" in asked("Plate,Źródło płatności\nA1,7\n".encode("cp1250"))


def test_a_key_that_an_object_lacks_leaves_its_field_unchanged() -> None:
    first, second = plates('{"plate": "A1", "until": null}\n{"plate": "A2"}')
    assert ("until_ms" in first.omitted, "until_ms" in second.omitted) == (False, True)


@pytest.mark.parametrize("period", ["15.01.2020 - 31.12.2026", "20200115-20261231"])
def test_a_period_in_one_cell_has_a_start_and_an_end(period: str) -> None:
    (row,) = plates(f"Plate,Period\nA1,{period}", "until=Period")
    assert (row.terms.from_ms, row.until_ms) == (local_ms("2020-01-15"), NEW_YEAR_MS)


def test_a_quote_that_stays_open_for_too_long_swallows_no_rows() -> None:
    cars = [f"AB{number}CD" for number in range(QUOTED_LINES_MAX + 1)]
    found = rows("\n".join(("Plate,Note", 'A1,"open', *cars, 'A2,5"')))
    assert [it.plate for it in found if isinstance(it, PlateRow)] == [*cars, "A2"]


def test_the_declared_separator_wins_over_a_more_frequent_one() -> None:
    assert (
        known("sep=|\nAB12CDE|a,b,c\nFG34HIJ,d\n", "plate=1", "ignore=2").form == "text with bars"
    )


def test_below_the_lone_name_plate_a_semicolon_separates_plates() -> None:
    assert [it.plate for it in plates("Plate\nAB12CDE;FG34HIJ")] == ["AB12CDE", "FG34HIJ"]


def test_a_header_with_a_line_break_is_not_its_own_title() -> None:
    assert known('Plate,"Valid\nuntil"\nAB12CDE,2027-12-31').warnings == []


@pytest.mark.parametrize("key", ["plate", "region", "group", "note", "permit"])
def test_half_a_surrogate_pair_fails_only_its_row(key: str) -> None:
    objects = [{"plate": "A1"}, {"plate": "A2", key: "A2\ud800"}]
    assert [type(it) for it in rows(json.dumps(objects))] == [PlateRow, BadRow]


@pytest.mark.parametrize(
    "text",
    [
        "Plate," + ",".join(map("c{}".format, range(COLUMNS_MAX))) + "\nA1\n",
        "\n".join(json.dumps({"plate": "A1", f"c{it}": 1}) for it in range(COLUMNS_MAX)),
    ],
    ids=["text", "JSON"],
)
def test_a_file_with_too_many_columns_is_refused(text: str) -> None:
    assert "more than 1,000 columns" in asked(text)


def test_half_a_surrogate_pair_reaches_no_question() -> None:
    said = asked('{"plate": "A1", "x\\ud800": 1, "status": "q\\ud800"}')
    assert "'x\ufffd'" in said
    assert "'q\ufffd'" in said.encode().decode()
