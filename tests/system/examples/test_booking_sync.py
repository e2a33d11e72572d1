"""The booking example, with real daemons."""

import os
import subprocess
import sys
from datetime import UTC, datetime, timedelta

import pytest

import parkingd
from tests import ROOT
from tests.support.harness import CTL_COMMAND
from tests.support.polling import TIMEOUT_S, until

TODAY = datetime.now(UTC).replace(hour=0, minute=0, second=0, microsecond=0)


def day(number):
    return TODAY + timedelta(days=number)


def run(node, file):
    return in_new_york(node, sys.executable, ROOT / "examples/booking_sync.py", "hotel", file)


def in_new_york(node, *command):
    return subprocess.run(
        command,
        env=os.environ | {"PARKINGD_CONTROL": f"ipc://{node.control}", "TZ": "America/New_York"},
        capture_output=True,
        text=True,
        timeout=TIMEOUT_S,
        check=False,
    )


def sync(node, file, *bookings):
    rows = [f"{plate},{day(first)},{day(end)}" for plate, first, end in bookings]
    file.write_text("\n".join(["plate,from,until", *rows]))
    done = run(node, file)
    assert (done.returncode, done.stderr) == (0, "")
    return done.stdout


def groups(node):
    items = node.read("list")["items"]
    return {it["plate"]: [period["group"] for period in (it, *it["later"])] for it in items}


def test_the_list_follows_the_file_and_a_lost_cancellation_is_repaired(cluster, tmp_path):
    gary, larry = cluster.start_all("gary", "larry")
    file = tmp_path / "bookings.csv"
    gary.read("list", "add", "SEA111", "--group", "season", "--until", day(3).isoformat())
    gary.read("list", "add", "BLK777", "--deny")
    others = groups(gary)
    wanted = [("SEA111", -1, 5), ("BLK777", -1, 5), ("ka-pi 314", -1, 2)]
    assert sync(gary, file, *wanted).count("warning: a block denies") == 1
    booked = others | {"SEA111": ["season", "hotel"], "BLK777": ["", "hotel"], "KAPI314": ["hotel"]}
    assert groups(gary) == booked
    assert sync(gary, file, *wanted) == ""
    assert gary.ctl("enter", "BLK777", 1).document["reason"] == "plate_denied"

    file.write_text("")
    assert (run(gary, file).returncode, groups(gary)) == (1, booked)

    until(lambda: groups(larry) == booked, "larry has the bookings")
    with parkingd.connect(control=f"ipc://{gary.control}") as north:
        north.isolate(timedelta(minutes=5))
        sync(gary, file, *wanted, ("LATE1", 1, 2))
        with parkingd.connect(control=f"ipc://{larry.control}") as south:
            missed = south.unlist_plate("LATE1", period=day(1), only_group="hotel")
        assert [it.code for it in missed.remarks] == ["booking_not_found"]
        north.isolate(timedelta(0))
    until(lambda: "LATE1" in groups(larry), "the cancelled booking arrives")
    assert "the booking of LATE1 is cancelled" in sync(larry, file, *wanted)

    sync(larry, file)
    until(lambda: groups(gary) == others, "only the entries of others remain")


WRONG_ROWS = (
    "GUEST1,2091-06-06,2091-06-02",
    "GUEST1,2091-06-06,2019-06-08",
    "GUEST1,2091-06-05,2019-06-08",
    "GUEST1,2091-06-06,2091-06-38",
    "GUEST1,0001-01-01T00:00+02:00,2091-06-08",
    "GUEST1,2091-06-06",
    "GUEST1,2091-06-06,2091-06-08,",
    "GUEST1?,2091-06-05,2091-06-07",
    ",2091-06-05,2091-06-07",
)


def test_a_wrong_row_cancels_nothing_and_the_other_rows_are_booked(cluster, tmp_path):
    def starts():
        items = gary.read("list")["items"]
        return {it["plate"]: [each["valid_from"][:10] for each in it["bookings"]] for it in items}

    def run_with(*rows):
        file.write_text("\n".join(["plate,from,until", *rows]))
        return run(gary, file)

    gary, file = cluster.start("gary"), tmp_path / "bookings.csv"
    assert run_with("GUEST1,2091-06-05,2091-06-07").returncode == 0
    assert run(gary, file).stdout == ""
    expected, others = {"GUEST1": ["2091-06-05"]}, []
    for number, row in enumerate(WRONG_ROWS):
        others.append(f"NEW{number},2091-07-01,2091-07-02")
        expected[f"NEW{number}"] = ["2091-07-01"]
        done = run_with(row, *others)
        assert (done.returncode, len(done.stderr.splitlines()), starts()) == (1, 1, expected), row

    assert run_with("GUEST1,2091-06-04,2091-06-07", "OVER1,2019-06-04,2019-06-07").returncode == 0
    assert starts() == {"GUEST1": ["2091-06-04"]}
    assert gary.read("list")["items"][0]["bookings"][0]["is_complete"]
    # The list spells this plate otherwise than the script does.
    for _ in range(2):
        assert (run_with("GUEST.1,2091-06-04,2091-06-07").stderr, len(starts())) == ("", 1)


TIMES = {
    "DAYS1": ("2091-06-05", "2091-06-07"),
    "SHORT1": ("2091-03-25", "20910325"),
    "LONG1": ("2091-10-28", "2091-10-28"),
    "SKIP1": ("2091-03-11T02:30", "2091-03-25T02:30"),
    "TWICE1": ("2091-10-28T02:30", "2091-11-04 01:30"),
    "ZONED1": ("2091-06-05T14:00+02:00", "2091-06-07T00:00Z"),
    "NIGHT1": ("2091-06-05T14:00", "2091-06-07T00:00"),
    "EVER1": ("2091-06-05", "9999-12-31"),
}
"""In 2091, the clocks change on 25 March and 28 October in Berlin, and on 11 March and 4 November
in New York."""


@pytest.mark.parametrize(
    ("zone", "end"), [("Europe/Berlin", "2091-06-07T22:00"), ("none", "2091-06-08T04:00")]
)
def test_dates_and_times_are_read_as_by_the_command(cluster, tmp_path, zone, end):
    gary, file = cluster.start("gary"), tmp_path / "bookings.csv"
    gary.read("set", "time-zone", zone)
    for plate, (first, last) in TIMES.items():
        words = "list", "add", plate, "--only-group", "hotel", "--from", first, "--until", last
        assert in_new_york(gary, *CTL_COMMAND, *words).returncode == 0
    by_command = {it["plate"]: it["bookings"] for it in gary.read("list")["items"]}
    assert by_command["DAYS1"][0]["until"] == f"{end}:00.000Z"

    rows = [",".join((plate, *times)) for plate, times in TIMES.items()]
    file.write_text("\n".join(["plate,from,until", *rows]))
    done = run(gary, file)
    assert (done.returncode, done.stdout, done.stderr) == (0, "", "")
    assert {it["plate"]: it["bookings"] for it in gary.read("list")["items"]} == by_command
