"""The commands and the screens of timetables."""

import json
import re
from datetime import UTC, datetime, timedelta

import pytest

import parkingd
from tests.support.harness import ctl_plain
from tests.support.http import fetch

pytestmark = pytest.mark.slow


def screen(node, *words):
    return " ".join(ctl_plain("--control", f"ipc://{node.control}", *words).out.split())


def test_each_screen_says_why_and_until_when_in_the_zone_of_the_car_park(cluster):
    node = cluster.start("ann")
    node.read("set", "time-zone", "Asia/Kolkata")
    node.read("gate", "open", 1, "--hours", "6:10-19:10")
    node.read(
        "gate",
        "close",
        2,
        "--until",
        f"{datetime.now(UTC) + timedelta(days=9):%F}T23:30",
        "--reason",
        "works",
    )
    node.read("set", "admit", "known", "--hours", "19:20-7:20")
    gate = r"by the timetable until \w+ (\S+ )?(06|19):10"
    admit = r"by the timetable until \w+ (\S+ )?(07|19):20"
    hold = r"until \w+ \S+ 23:30"
    for words, patterns in {
        "gates -o table": (gate, f"held closed {hold}, then auto: works"),
        "settings -o table": (gate, admit, hold, r"open-hours-1 daily 06:10-19:10 \(Asia/Kolkata"),
        "lot -o table": (f"{admit}; known daily 19:20-07:20",),
        "top --once": (gate, admit, f"gate 2 held closed {hold}"),
    }.items():
        shown = screen(node, *words.split())
        assert all(re.search(it, shown) for it in patterns), shown
    with parkingd.connect(control=f"ipc://{node.control}") as park:
        park.set_timetable(1, "open", hours="none")
        park.set_mode(2, "open", until=timedelta(hours=3))
        first, second, *_ = park.gates().items
        assert (first.timetable, second.mode, second.mode_next) == ((), "open", "auto")


def test_the_screens_show_rows_holidays_and_limits_and_offer_visitors_no_space(cluster):
    node = cluster.start("ann", "--ops", 0)
    node.read("set", "time-zone", "UTC")
    node.read("set", "limit", 10, "--group", "acme")
    node.read("set", "admit", "all", "--hours", "mon-fri 7-19; sat 9-14")
    dates = f"{datetime.now(UTC):%F}..{datetime.now(UTC) + timedelta(days=9):%F},2099-04-14"
    node.read("set", "holidays", dates)
    hours = "all mon-fri 07:00-19:00; sat 09:00-14:00 (UTC)"
    for words, texts in {
        "settings -o table": (f"admit-hours {hours}", f"holidays {dates}"),
        "lot -o table": (hours, f"holidays {dates} (today is a holiday)"),
        "log": (hours.removeprefix("all "), f"old none, new {dates}"),
        "top --once": ("closed to visitors", "holiday; admits known", "limit acme: 0 of 10"),
    }.items():
        shown = screen(node, *words.split())
        assert all(it in shown for it in texts), shown
    sign = json.loads(fetch(node.address("ops"), "/v1/sign").text)
    assert (sign["free"], sign["state"]) == (0, "closed")
    with parkingd.connect(control=f"ipc://{node.control}") as park:
        assert park.lot().holidays[1].last == "2099-04-14"
        park.set("holidays", "none")
        assert (park.lot().holidays, len(park.lot().admit_timetable)) == ((), 2)


@pytest.mark.parametrize(
    "words",
    [
        "gate open 1 --for 3h --until 23:00",
        "gate open 1 --for 3h --hours 6-19",
        "gate open 1 --hours= --days mon",
        "gate open 1 --for=",
        "gate open 1 --for 3",
        "gate open 1 --zone UTC",
        "gate auto 1 --hours 6-19",
        "gate pulse 1 --for 3h",
        "set policy strict --hours 6-19",
        "set holidays 2099-12-24 2099-12-25",
    ],
)
def test_a_flag_that_would_have_no_effect_is_refused(words):
    assert ctl_plain(*words.split()).status == 2
