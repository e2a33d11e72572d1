"""The past outlives every disk of a car park, if the disks are replaced one after the other."""

import json
import shutil
import signal
from collections import Counter
from datetime import date, datetime, time, timedelta
from pathlib import Path
from typing import Any, NamedTuple

from tests.support.harness import Cluster, Daemon, agree
from tests.support.polling import until

NAMES = ("gary", "diane", "joe")
DAYS = 28
STAY = timedelta(hours=3)


class Past(NamedTuple):
    """What one node shows of the last month. Periods without traffic are left out, because a new
    one may begin during the test."""

    days: list[dict[str, Any]]
    gate_hours: list[dict[str, Any]]
    lines: list[dict[str, Any]]


def past_of(daemon: Daemon, since: date) -> Past:
    days = daemon.read("report", "--by", "day", "--since", since.isoformat())["items"]
    hours = daemon.read("report", "--each-gate", "--since", since.isoformat())["items"]
    log = daemon.ctl("log", "--shared", "--since", since.isoformat(), "--format", "jsonl")
    assert log.status == 0, log.err
    lines = filter(_is_car, map(json.loads, log.out.splitlines()))
    return Past(
        [day for day in days if day["entries"] or day["exits"] or day["denied"]],
        hours,
        [{key: line[key] for key in line.keys() - {"node", "at"}} for line in lines],
    )


def _is_car(line: dict[str, Any]) -> bool:
    return line["type"] in ("entered", "admitted", "exited", "denied")


def import_month(daemon: Daemon, first: date, path: Path) -> list[int]:
    """Import stays that overlap on their day. Returns the number of cars of each day."""
    cars = [1 + day % 5 for day in range(DAYS)]
    rows = ["plate,gate,time,exit-time"]
    for day, count in enumerate(cars):
        for car in range(count):
            came = datetime.combine(first + timedelta(days=day), time(9, 7 * car))
            rows.append(f"DAY{day}X{car},{1 + car % 3},{came},{came + STAY}")
    path.write_text("\n".join(rows))
    daemon.read("import", str(path))
    return cars


def wait_for_past(daemon: Daemon, since: date, expected: Past) -> None:
    shown = []

    def is_expected() -> bool:
        shown[:] = past_of(daemon, since)
        return shown == list(expected)

    def difference() -> str:
        pairs = zip(shown, expected, strict=True)
        rows = [[it for it in (*a, *b) if (it in a) != (it in b)][:6] for a, b in pairs]
        return f"{daemon.name} shows the same past; these rows differ: {rows}"

    until(is_expected, difference, pause_s_max=1.0)


def test_no_node_shows_an_expired_line_although_a_new_disk_deletes_it_later(
    cluster: Cluster, tmp_path: Path
) -> None:
    daemons = [cluster.start(name, "--journal-days", 2) for name in NAMES[:2]]
    daemons[1].wait_for("members=2", "synced")
    since = datetime.now().astimezone().date() - timedelta(days=DAYS + 3)
    cars = import_month(daemons[1], since, tmp_path / "month.csv")
    agree(daemons)
    daemons[1].stop()
    daemons[1] = cluster.start(NAMES[1], "--journal-days", 2)
    for daemon in daemons:
        assert past_of(daemon, since).lines == []
    assert sum(day["entries"] for day in past_of(daemons[1], since).days) == sum(cars)


def test_every_node_reports_the_same_month_after_all_disks_were_replaced(
    cluster: Cluster, tmp_path: Path
) -> None:
    daemons = cluster.start_all(*NAMES)
    gary, diane, joe = daemons
    since = datetime.now().astimezone().date() - timedelta(days=DAYS)
    cars = import_month(gary, since, tmp_path / "month.csv")
    gary.read("list", "add", "BANNED1", "--deny")
    joe.read("track", "FORGOTTEN1", 1)
    agree(daemons)
    diane.read("exit", "FORGOTTEN1", 2)
    for gate, daemon in enumerate(daemons, 1):
        assert daemon.ctl("enter", f"TODAY{gate}", gate).document["decision"] == "admitted"
        assert daemon.ctl("enter", "BANNED1", gate).document["decision"] == "denied"
    agree(daemons)
    joe.read("forget", "FORGOTTEN1")
    agree(daemons)
    totals = Counter(entries=sum(cars) + 4, exits=sum(cars) + 1, denied=3)

    def has_all_denials() -> bool:
        return sum(day["denied"] for day in past_of(gary, since).days) == totals["denied"]

    until(has_all_denials, "gary has the denials of all gates", pause_s_max=1.0)
    before = past_of(gary, since)
    assert {key: sum(day[key] for day in before.days) for key in totals} == totals
    assert [(day["peak"], day["mean_stay_s"]) for day in before.days[:DAYS]] == [
        (count, STAY.seconds) for count in cars
    ]
    assert len(before.lines) == totals.total()
    assert "FORGOTTEN1" not in str(before.lines)
    for daemon in daemons:
        wait_for_past(daemon, since, before)

    for place, name in enumerate(NAMES):
        daemons[place].end(signal.SIGKILL)
        shutil.rmtree(cluster.data_dir(name))
        daemons[place] = cluster.start(name)
        daemons[place].wait_for("members=3", "past")
        wait_for_past(daemons[place], since, before)

    for daemon in daemons:
        assert past_of(daemon, since) == before
        own = daemon.ctl("log", "--since", since.isoformat(), "--format", "jsonl").out.splitlines()
        assert own
        assert not any(map(_is_car, map(json.loads, own))), "a copy is shown as a line of the node"
