"""The report by group in parkingd-ctl, the API, Python and the office."""

import json
import shutil
import sys
from collections.abc import Iterator
from datetime import datetime, timedelta
from pathlib import Path
from urllib.parse import urlsplit
from zoneinfo import ZoneInfo

import pytest

import parkingd
from tests.support.harness import Cluster, ctl_plain
from tests.support.http import fetch, json_headers
from tests.support.polling import until
from tests.system.office.attended_lot import GATES, AttendedLot, attended_lot, office_url
from tests.system.office.browser import PROGRAM
from tests.system.office.desk import Desk

pytestmark = pytest.mark.slow

ZONE = ZoneInfo("Asia/Kathmandu")
_TODAY = datetime.now(ZONE).replace(hour=0, minute=0, second=0, microsecond=0)
START = _TODAY - timedelta(days=_TODAY.weekday() + 14)
END = START + timedelta(days=7)
STAYS = (
    ("AA1", -2, 3),
    ("AA2", 1, 2.5),
    ("AA1", 30, None),
    ("AA1", 167, 170),
    ("CC3", 158, None),
    ("XX9", 5, 6),
)
"""Plate, entry and exit, in hours from `START`."""


@pytest.fixture(scope="module")
def lot(tmp_path_factory: pytest.TempPathFactory) -> Iterator[AttendedLot]:
    with attended_lot(tmp_path_factory.mktemp("groups")) as running:
        node = running.last
        node.read("set", "time-zone", ZONE.key)
        node.read("set", "count", "listed")
        for plate, group in (("AA1", "Acme"), ("AA2", "acme"), ("CC3", "staff")):
            node.read("list", "add", plate, "--group", group)
        for plate, *times in STAYS:
            for verb, hours in zip(("track", "exit"), times, strict=True):
                if hours is not None:
                    node.read(
                        verb, plate, 1, "--time", (START + timedelta(hours=hours)).isoformat()
                    )
        node.read("list", "remove", "AA1")
        until(lambda: node.ctl("digest").status == 0, "all nodes agree")
        for daemon in running.daemons:
            daemon.wait_for("past")
        yield running


def test_every_interface_reports_the_days_of_the_car_park(lot: AttendedLot) -> None:
    asked = ("report", "--by", "group", "--since", str(START.date()), "--until", str(END.date()))
    for daemon in lot.daemons:
        assert daemon.ctl(*asked, "--format", "csv").out.splitlines() == [
            "group,entries,hours,peak,inside,inside_hours,no_exit",
            "Acme,3,5.5,2,0,0.0,1",
            "staff,1,10.0,1,1,10.0,0",
            ",1,1.0,1,0,0.0,0",
        ]
    node = lot.last
    control = f"ipc://{node.control}"
    table = ctl_plain(*asked[:4], "40d", "--control", control, "-o", "table")
    assert "(no group)" in table.out
    assert f"from {START - timedelta(hours=2):%Y-%m-%dT%H:%M}" in table.out
    with parkingd.connect(control=control) as park:
        report = park.group_report(since=START, until=END)
        assert (report.items[0].hours, report.known_since, report.groups_since) == (5.5, None, None)
        assert park.group_report(until=START + timedelta(hours=1)).since == START.replace(day=1)
    headers = json_headers(node.read("token", "add", "billing", "read")["token"])
    answer = fetch(node.address("api"), "/v1/group_report?since=1970-01-01T00:00Z", None, headers)
    assert json.loads(answer.text)["items"][0]["hours"] == 9.5
    for flags in (("--each-gate",), ("--since", "2999-01-01", "--until", "2999-02-01")):
        assert node.ctl(*asked[:3], *flags).status == 2


@pytest.mark.skipif(shutil.which(PROGRAM) is None, reason=f"needs {PROGRAM}")
def test_the_office_shows_and_saves_the_groups(lot: AttendedLot, tmp_path: Path) -> None:
    with Desk() as desk:
        desk.look_like(1366, 768)
        lot.sign_in(desk, "manager", "operator")
        desk.do("Page.setDownloadBehavior", behavior="allow", downloadPath=str(tmp_path))
        desk.go_to(f"week={START.date()}")
        desk.sees("1 still inside (10.00 h)")
        desk.look_like(390, 844)
        assert desk.flaws("groups") == []
        desk.click("Groups as CSV")
        file = tmp_path / f"groups-week-{START.date()}.csv"
        text = until(lambda: file.exists() and file.read_text("utf-8"), "the file is saved")
        assert str(text).splitlines()[1] == "Acme,3,5.50,2,0,0.00,1"
        assert desk.faults() == []


@pytest.mark.skipif(shutil.which(PROGRAM) is None, reason=f"needs {PROGRAM}")
def test_the_open_report_follows_when_the_node_has_copied_the_journal(cluster: Cluster) -> None:
    gary = cluster.start("gary")
    gary.read("set", "gate-name", 1, GATES[1])
    gary.read("list", "add", "AA1", "--group", "Acme")
    gary.read("track", "AA1", 1)
    may_copy = cluster.root / "may-copy"
    copies_later = (
        "from os.path import exists;"
        "from parkingd.protocol.history.journal_sync.pull import JournalPull;"
        "tick = JournalPull.tick;"
        f"JournalPull.tick = lambda *args: exists({str(may_copy)!r}) and tick(*args);"
        "from parkingd.cli.parkingd import main; main()"
    )
    larry = cluster.start("larry", "--office", 0, command=(sys.executable, "-c", copies_later))
    larry.wait_for("members=2", "synced")
    assert larry.ctl("report", "--by", "group").error["code"] == "not_ready"
    url = f"https://127.0.0.1:{urlsplit(office_url(larry)).port}/"
    with Desk() as desk:
        AttendedLot([larry], url, [], "").sign_in(desk, "manager", "operator")
        desk.go_to("week")
        desk.sees("still copying")
        may_copy.touch()
        until(lambda: "still copying" not in desk.text(), "the report has lost its warning")
        desk.sees("Acme")
