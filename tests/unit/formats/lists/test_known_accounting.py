"""Every cell of a list of known plates is read, or the user is shown it."""

import io

import pytest

from parkingd.core.cars.tickets import Ticket
from parkingd.errors import UsageError
from parkingd.formats.documents.document_values import entry_item
from parkingd.formats.lists.choices import KNOWN_PLATES, Choices
from parkingd.formats.lists.known_list import KnownList, PlateRow, ReadOptions
from parkingd.formats.lists.known_plan import ImportPlan
from tests.support.workbooks import workbook
from tests.unit.formats.lists.reading import NOW_MS, denials, known, local_ms, plates, shown

YEAR_MS = 365 * 86_400_000


def doubts(text, *columns, **options):
    return known(text, *columns, **options).doubts


def entry_of(plate, period):
    return {"plate": plate, **entry_item(period), "later": []}


def warning(file, code):
    (found,) = (it for it in file.warnings if it.code == code)
    return found


@pytest.mark.parametrize(
    ("name", "known_word", "word"),
    [
        ("Einfahrt", "erlaubt", "nicht erlaubt"),
        ("Parking", "Allowed", "No"),
        ("Parking", "blocked", "Revoked"),
        ("Parking", "active", "resting"),
        ("List", "whitelist", "denial"),
    ],
)
def test_one_known_word_does_not_make_its_column_understood(name, known_word, word):
    assert doubts(f"Plate,{name}\nA1,{known_word}\nA2,{word}") == {name: [word]}


def test_a_group_is_in_doubt_only_beside_a_word_that_allows():
    assert doubts("Plate,Type\nA1,allowed\nA2,resting") == {"Type": ["resting"]}
    assert doubts("Plate,Type\nA1,Staff\nA2,resting") == {}
    assert doubts("Plate,Note\nA1,allow\nA2,resting") == {}


@pytest.mark.parametrize(
    ("cells", "in_doubt"),
    [
        ("AB12CDE FG34HIJ", ""),
        ("4711007 4711007", ""),
        ("17 18", ""),
        ("17 17", "17"),
        ("1 0", "1 0"),
    ],
)
def test_a_few_values_are_in_doubt_unless_they_look_like_identifiers(cells, in_doubt):
    text = "Plate,Xyz\nA1,{}\nA2,{}".format(*cells.split())
    assert doubts(text).get("Xyz", []) == in_doubt.split()


def test_many_values_are_in_doubt_beside_a_word_that_allows():
    cells = [f"Firm {chr(65 + n)}" for n in range(20)]
    rows = (f"A{n},{it}" for n, it in enumerate([*cells, "allow"]))
    assert doubts("\n".join(("Plate,Xyz", *rows))) == {"Xyz": cells[:12]}


def test_a_taught_word_does_not_make_its_column_understood():
    text, words = "Plate,Billing\nA1,paid\nA2,overdue\nA3,", ("paid=allow", "overdue=deny")
    assert doubts(text, words=words) == {}
    assert doubts(f"{text}disputed", words=words) == {"Billing": ["disputed"]}


@pytest.mark.parametrize(
    "period",
    ["15.01.20{0} - 31.12.20{0}", "20{0}0115-20{0}1231", "1/15/{0}-12/31/{0}", "Winter 20{0}"],
)
def test_periods_are_shown_however_many_there_are(period):
    cells = [period.format(year) for year in range(10, 40)]
    text = "Plate,Period\n" + "\n".join(f"A{n},{it}" for n, it in enumerate(cells))
    assert shown(text)[1].startswith(f"Period, not used: {cells[0]!r}, {cells[1]!r}")
    assert doubts(text) == {"Period": cells[:12]}


def test_free_text_and_numbers_are_not_in_doubt():
    rows = [f"A{n},Firm {chr(65 + n)},{n + 3},555 01{n:02}" for n in range(20)]
    file = known("\n".join(("Plate,Firm,Bay,Phone", *rows)))
    assert file.warnings == ["unused columns: Firm, Bay, Phone (they limit no car)"]


def test_a_column_that_is_declared_unused_is_not_mentioned():
    assert known("Plate,Xyz\nA1,2020 to 2021", "ignore=Xyz").warnings == []
    with pytest.raises(UsageError) as refused:
        known("Auto,Xyz\n7ABC123,2020 to 2021", "ignore=Xyz")
    assert "Xyz" not in f"{refused.value} {refused.value.hint}"


def test_a_country_in_words_is_not_taken_for_a_region_in_silence():
    text = "Plate,Nationality\nA1,Germany"
    assert shown(text)[1] == "Nationality, as region: Germany"
    assert "'Nationality'" in warning(known(text), "column_in_doubt")
    assert known(text, "region=Nationality").warnings == []
    assert known("Plate,Country\nA1,D").warnings == []


@pytest.mark.parametrize("is_sheet", [False, True])
@pytest.mark.parametrize("count", [1, 40])
@pytest.mark.parametrize("heading", [[], [["Contractors"]]])
def test_a_second_header_has_its_own_columns(is_sheet, count, heading):
    first = [["Example Ltd", f"ABC{100 + n}"] for n in range(count)]
    second = [["Plate", "Name", "Valid until"], ["XYZ100", "Sample Ltd", "2020-12-31"]]
    rows = [["Name", "Plate"], *first, [], *heading, *second]
    file = known(workbook(rows).getvalue() if is_sheet else "\n".join(map(",".join, rows)))
    expected = [*((it[1], None) for it in first), ("XYZ100", local_ms("2021-01-01"))]
    assert [(it.plate, it.until_ms) for it in file.rows] == expected
    assert warning(file, "lines_without_plate").values["count"] == 1 + len(heading)


@pytest.mark.parametrize("name", ["Plate", "PLATE"])
@pytest.mark.parametrize("columns", [(), ("ignore=Rst",)])
def test_every_table_is_read_whichever_has_a_chosen_name(name, columns):
    text = f"{name},Xyz\nABC101,\n{name},Rst,Name\nABC102,\n{name},Uvw,Name\nABC103,"
    assert [it.plate for it in plates(text, *columns)] == ["ABC101", "ABC102", "ABC103"]


def test_a_shorter_second_header_loses_no_block():
    text = "Plate,Blocked\nABC101,no\nKennzeichen\nABC102,yes"
    assert denials(text) == [False, True]
    assert known(text).columns == {"plate": "Plate, Kennzeichen", "access": "Blocked"}


def test_a_first_table_without_a_known_name_is_reported_or_chosen():
    text = "Wer,Auto\nFlat 1,ABC101\nFlat 2,ABC102\nName,Plate\nFlat 3,ABC103"
    assert [isinstance(it, PlateRow) for it in known(text).rows] == [False, False, True]
    assert len(plates(text, "plate=Auto")) == 3


@pytest.mark.parametrize("count", [1, 29, 40])
def test_a_row_with_a_car_is_no_header(count):
    rows = [f"Firm {chr(65 + n % 26)},License plate,XYZ{100 + n}" for n in range(count)]
    assert len(plates("\n".join(("Name,Type,Credential", *rows)), "plate=3")) == count


def test_a_vanity_plate_is_no_second_header():
    assert len(plates("Plate,Name\nABC101,Example Ltd\nREG,Sample Ltd\nABC102,Other Ltd")) == 3


def test_the_rows_above_the_header_are_shown_and_their_cars_are_not_removed():
    text = b"Residents\nABC101,Example Ltd\nPlate,Name\nABC102,Sample Ltd\n"
    options = ReadOptions(defaults=PlateRow(0, "", None, None, "site", None))
    file = KnownList(io.BytesIO(text), options, NOW_MS)
    assert warning(file, "lines_without_plate") == (
        "not read as a plate: line 1 ('Residents'), line 2 ('ABC101 Example Ltd'); 2 in all"
    )
    entry = entry_of("ABC101", Ticket(group="site"))
    plan = ImportPlan(file, [entry], NOW_MS, "site")
    assert (plan.dropped, warning(plan, "cars_in_other_column").values["plate"]) == ({}, "ABC101")


def test_one_refusal_has_every_question_in_a_line_of_its_own():
    text = "Auto,Valid to,Card expiry,Status,Account status,On hold\n7ABC123,1/2/2027,x,odd,late,no"
    with pytest.raises(UsageError) as refused:
        known(text)
    wanted = ("plate=Auto", '"Card expiry"', "--dates", "odd=deny", "late=deny")
    lines = refused.value.hint.splitlines()
    assert [it in line for it, line in zip(wanted, lines, strict=True)] == [True] * len(wanted)


@pytest.mark.parametrize(
    ("text", "columns", "is_refused"),
    [
        ("Plate,Arrival,Departure\nA1,2026-08-01,2026-08-05", ["until=Departure"], False),
        ("Plate,Next invoice,Ends\nA1,2026-08-01,2026-08-05", ["until=Ends"], False),
        ("Plate,Arrival\nA1,2026-08-01", [], False),
        ("Plate,Departure\nA1,2026-08-01", [], True),
        ("7ABC123,2026-08-01", ["plate=1"], True),
        ("VehRef,Newsletter\n7ABC123,yes", ["plate=VehRef"], False),
        ("VehRef,Standing\n7ABC123,suspended", ["plate=VehRef"], True),
    ],
)
@pytest.mark.parametrize("years", [-1, 0, 1])
def test_a_refusal_does_not_depend_on_the_date(text, columns, is_refused, years):
    options = ReadOptions(choices=Choices.parse(columns, (), KNOWN_PLATES))
    try:
        file = KnownList(io.BytesIO(text.encode()), options, NOW_MS + years * YEAR_MS)
    except UsageError:
        assert is_refused
    else:
        assert (is_refused, len(file.doubts)) == (False, 1)


def test_unused_dates_refuse_a_file_without_expiries_only_if_they_are_in_the_future():
    text = "VehRef,CustRef,Created\n7ABC123,1,{}"
    assert shown(text.format("2026-01-01"), "plate=VehRef")[2] == "Created, not used: '2026-01-01'"
    with pytest.raises(UsageError, match="may be expiries"):
        known(text.format("2037-01-01"), "plate=VehRef")


def test_taught_words_do_not_answer_for_the_title():
    with pytest.raises(UsageError, match="suggests denied"):
        known("Plate,Status\nA1,open", words=("open=allow", "shut=deny"), name="blacklist.csv")
