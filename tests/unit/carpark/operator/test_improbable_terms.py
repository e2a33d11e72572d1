"""Hours such as 9-5, and an end in a distant century, cause one warning at every entrance."""

from datetime import UTC, datetime

import pytest

from parkingd.carpark.routing.import_steps import PART_ROWS
from parkingd.core.events.improbable_terms import (
    improbable_ends,
    improbable_hours,
    is_improbable_end,
)
from parkingd.core.time.zones import DAY_MS
from parkingd.protocol.api.facts import LocalBarriers
from tests.sim.models.entrances import Entrances
from tests.support.ruled_lots import lot_with

HOURS, END = "hours_pass_midnight", "end_far_ahead"
NINE_TO_FIVE = {"typed": "9-5", "read": "09:00-05:00", "meant": "09:00-17:00"}
BOOKING = ("--only-group", "hotel", "--from", "1d")


@pytest.fixture
def node():
    (box,) = lot_with("a", admit="known")
    return Entrances(box)


def new_year_ms(year):
    return int(datetime(year, 1, 1, tzinfo=UTC).timestamp()) * 1_000


def values(answer, code):
    return [it["values"] for it in answer.get("remarks", ()) if it["code"] == code]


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
    assert [it.values["meant"] for it in improbable_hours([text])] == meant


def test_each_range_is_named_once_and_at_most_five_are():
    warnings = improbable_hours(["9-1", "9 - 1", *(f"9-{it}" for it in range(2, 8))])
    assert [it.values["typed"] for it in warnings] == ["9-1", "9-2", "9-3", "9-4", "9-5"]
    assert warnings[-1] == (
        "the hours 9-5 are read as 09:00-05:00, until the next day;"
        " for the same day, write 09:00-17:00"
    )


@pytest.mark.parametrize(("texts", "shown"), [("abcde", ""), ("abcdef", ", ...")])
def test_at_most_five_ends_are_named(texts, shown):
    assert [it.values for it in improbable_ends(texts)] == [{"ends": f"a, b, c, d, e{shown}"}]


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
def test_a_command_warns_once_of_typed_hours_but_not_of_canonical_ones(node, words, hours):
    assert values(node.ctl(*words, "--hours", hours.format("9-5")), HOURS) == [NINE_TO_FIVE]
    assert values(node.ctl(*words, "--hours", hours.format("09:00-05:00")), HOURS) == []


@pytest.mark.parametrize("flags", [(), BOOKING])
def test_list_add_warns_of_a_far_end_in_the_zone_of_the_car_park(node, flags):
    node.http("set_time_zone", time_zone="Asia/Bangkok")
    words = "list", "add", "ABC123", *flags, "--until"
    assert values(node.ctl(*words, "2569-11-15T05:00Z"), END) == [{"ends": "2569-11-15 12:00"}]
    assert values(node.ctl(*words, "9999-12-31"), END) == []


def test_an_edit_does_not_warn_of_the_values_that_it_keeps(node):
    node.ctl("list", "add", "ABC123", "--hours", "9-5", "--until", "2569-11-15")
    assert node.ctl("list", "add", "ABC123", "--merge", "--reason", "key 12")["warnings"] == []


@pytest.mark.parametrize("count", [2, PART_ROWS + 1], ids=["at once", "in parts"])
def test_rows_over_http_warn_once_and_are_stored_in_canonical_form(node, count):
    node.box.observe(LocalBarriers(frozenset({1})))
    terms = {"hours": "9-5", "until": "2569-11-15T00:00:00Z"}
    answer = node.http("list_rows", rows=[{"plate": f"AB{it}", **terms} for it in range(count)])
    assert values(answer, HOURS) == [NINE_TO_FIVE]
    assert values(answer, END) == [{"ends": "2569-11-15 00:00 UTC"}]
    assert [it["hours"] for it in node.http("list")["items"]] == ["09:00-05:00"] * count


@pytest.mark.parametrize("mode", [(), ("--dry-run",)])
def test_an_import_warns_once_of_its_flags(node, tmp_path, mode):
    (file := tmp_path / "list.csv").write_text("plate,hours,until\nAB1,,\nAB2,,\n")
    answer = node.ctl("list", "import", file, "--hours", "9-5", "--until", "2569-11-15", *mode)
    assert values(answer, HOURS) == [NINE_TO_FIVE]
    assert values(answer, END) == [{"ends": "2569-11-15"}]


def test_an_import_does_not_warn_of_placeholders_or_of_the_values_that_it_keeps(node, tmp_path):
    node.ctl("list", "add", "AB1", "--hours", "9-5", "--until", "2569-11-15")
    file = tmp_path / "list.csv"
    for text, flags in (
        ("plate,holder\nAB1,Example Ltd\n", ()),
        ("plate,until\nAB2,never\nAB3,9999-01-01\nAB4,\n", ("--until", "9999-12-31")),
    ):
        file.write_text(text)
        answer = node.ctl("list", "import", file, *flags)
        assert answer["accepted"] > 0
        assert values(answer, HOURS) + values(answer, END) == []
