"""The commands and the screens of timetables, and a machine that waits for its time server."""

from __future__ import annotations

import re
import sys
from datetime import UTC, datetime, timedelta

import pytest

import parkingd
from tests.support.harness import ctl_plain
from tests.support.polling import until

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
    ],
)
def test_a_flag_that_would_have_no_effect_is_refused(words):
    assert ctl_plain(*words.split()).status == 2


def test_the_timetable_begins_when_the_time_server_has_set_the_clock(cluster, tmp_path):
    (state := tmp_path / "run/systemd/timesync").mkdir(parents=True)
    program = f"""
import pathlib, parkingd.system.clock, parkingd.cli.parkingd
parkingd.system.clock.is_clock_set.__defaults__ = (pathlib.Path({str(tmp_path)!r}),)
parkingd.cli.parkingd.main()
"""
    node = cluster.start("ann", command=(sys.executable, "-c", program))
    node.read("gate", "open", 1, "--hours", "0-24")
    until(lambda: "timetable_suspended" in node.read("status")["warning_codes"], "it warns")
    assert "auto while the clock is not trusted" in screen(node, "gates", "-o", "table")
    (state / "synchronized").touch()
    until(lambda: node.read("gates")["items"][0]["mode"] == "open", "the gate opens")
