"""Hours such as 9-5, and an end in a distant century, are refused at every entrance."""

from datetime import UTC, datetime
from unittest.mock import patch

import pytest

from parkingd.carpark.operator.list_writes import ListWrite
from parkingd.carpark.routing.import_steps import PART_ROWS
from parkingd.core.events.improbable_terms import (
    is_improbable_end,
    unambiguous_hours,
)
from parkingd.core.time.zones import DAY_MS
from parkingd.errors import UsageError
from parkingd.protocol.api.facts import LocalBarriers
from tests.sim.models.entrances import Entrances
from tests.support.ruled_lots import lot_with

HOURS = "hours_pass_midnight"
FAR = "2569-11-15T00:00:00Z"
NINE_TO_FIVE = {"typed": "9-5", "read": "09:00-05:00", "meant": "09:00-17:00"}
BOOKING = ("--only-group", "hotel", "--from", "1d")


@pytest.fixture
def node():
    (box,) = lot_with("a", admit="known")
    return Entrances(box)


def new_year_ms(year):
    return int(datetime(year, 1, 1, tzinfo=UTC).timestamp()) * 1_000


@pytest.mark.parametrize(
    ("text", "meant"),
    [
        ("9-5", ["09:00-17:00"]),
        ("8:30 to 5.30", ["08:30-17:30"]),
        ("09:00-5:00", ["09:00-17:00"]),
        ("12:59-1", ["12:59-13:00"]),
        ("12-11", ["12:00-23:00"]),
        ("6-7, 10-2", ["10:00-14:00"]),
        *((it, []) for it in ("22-6", "18-8", "13-2", "07:00-01:00", "11:00-10:00", "9-05")),
        *((it, []) for it in ("", "9-17", "1-5", "8-11", "8-0", "8-0:30", "8-24")),
    ],
)
def test_only_a_range_of_a_12_hour_clock_that_passes_midnight_is_improbable(text, meant):
    try:
        unambiguous_hours(text)
    except ValueError as error:
        found = [error.args[0].values["meant"]]
    else:
        found = []
    assert found == meant


def test_an_end_is_improbable_after_100_years_and_before_9999_in_any_zone():
    now_ms, century_ms = new_year_ms(1990), new_year_ms(2090)
    placeholder_ms = new_year_ms(9999) - DAY_MS
    ends = century_ms, century_ms + 1, placeholder_ms - 1, placeholder_ms
    assert [is_improbable_end(it, now_ms) for it in ends] == [False, True, True, False]


@pytest.mark.parametrize(
    ("words", "hours"),
    [
        (("list", "add", "ABC123"), "{}"),
        (("list", "add", "ABC123", "--merge"), "{}"),
        (("list", "add", "ABC123", *BOOKING), "{}"),
        (("gate", "open", 1), "{}"),
        (("gate", "close", 1, "--days", "sat"), "{}"),
        (("gate", "open", 1), "mon-thu 7-19; Fri:{0}, sat {0}"),
        (("set", "admit", "all"), "{}"),
        (("set", "admit", "known"), "mon-fri 22-6; sat {}"),
    ],
)
def test_a_command_refuses_typed_hours_and_names_both_meanings(node, words, hours):
    before = node.http("settings")["items"], node.http("list")["items"]
    status, _, error = node.run(*words, "--hours", hours.format("9-5"))
    assert (status, "09:00-17:00 or 09:00-05:00" in error) == (2, True)
    assert (node.http("settings")["items"], node.http("list")["items"]) == before
    assert node.ctl(*words, "--hours", hours.format("09:00-05:00"))["created"]


@pytest.mark.parametrize(
    ("verb", "args"),
    [
        ("list_add", {"plate": "AB1", "hours": "9-5"}),
        ("list_rows", {"rows": [{"plate": "AB1", "hours": "9-5"}]}),
        ("set_timetable", {"gate": 1, "mode": "open", "hours": "sat 9-5"}),
    ],
)
def test_http_refuses_them_with_the_values_for_a_translation(node, verb, args):
    with pytest.raises(UsageError) as refusal:
        node.http(verb, **args)
    reason = refusal.value.args[0]
    assert (reason.code, NINE_TO_FIVE.items() <= reason.values.items()) == (HOURS, True)


@pytest.mark.parametrize("flags", [(), BOOKING, ("--deny",)])
def test_list_add_refuses_a_far_end_but_not_the_placeholder(node, flags):
    node.http("set_time_zone", time_zone="Asia/Bangkok")
    words = "list", "add", "ABC123", *flags, "--until"
    status, _, error = node.run(*words, "2569-11-15T05:00Z")
    assert (status, "2569-11-15 12:00 is over 100 years" in error) == (2, True)
    assert node.http("list")["items"] == []
    assert node.ctl(*words, "9999-12-31")["created"]


@pytest.mark.parametrize("count", [2, PART_ROWS + 1], ids=["at once", "in parts"])
def test_a_row_with_a_far_end_fails_alone(node, count):
    node.box.observe(LocalBarriers(frozenset({1})))
    rows = [{"plate": f"AB{it}", "hours": "22-6"} for it in range(count)]
    answer = node.http("list_rows", rows=[{"plate": "FAR1", "until": FAR}, *rows])
    assert [it["line"] for it in answer["failed"]] == [1]
    assert [it["hours"] for it in node.http("list")["items"]] == ["22:00-06:00"] * count


@pytest.mark.parametrize("flag", [("--hours", "9-5"), ("--until", "2569-11-15")])
def test_an_import_refuses_such_a_flag(node, tmp_path, flag):
    (file := tmp_path / "list.csv").write_text("plate,hours,until\nAB1,,\nAB2,,\n")
    status, _, error = node.run("list", "import", file, *flag)
    assert (status, flag[1] in error, node.http("list")["items"]) == (2, True, [])


def test_a_stored_far_end_survives_an_edit_an_import_and_an_export(node, tmp_path):
    row = {"plate": "AB1", "until": FAR, "change": "add"}
    assert node.http("list_rows", rows=[row])["failed"]  # The office's form sends such a row.
    with patch.object(ListWrite, "check_end"):  # An earlier release has stored it.
        node.http("list_rows", rows=[row])
    assert node.http("list_add", plate="AB1", until=FAR, reason="key 12")["created"]
    (file := tmp_path / "list.csv").write_text("plate,holder\nAB1,Example Ltd\n")
    assert node.ctl("list", "import", file)["accepted"] == 1
    file.write_text(node.run("list", "export")[1])
    assert node.ctl("list", "import", file)["failed"] == []
    (entry,) = node.http("list")["items"]
    assert (entry["until"][:4], entry["holder"]) == ("2569", "Example Ltd")
