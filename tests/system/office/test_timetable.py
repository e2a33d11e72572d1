"""The steps of docs/office/timetable.md in a browser, and what cars then meet.

The node's clock leaps to a Friday, so the real day and time do not matter. The browser has another
date and time zone than the car park.
"""

from __future__ import annotations

import shutil
from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass
from datetime import datetime, timedelta
from pathlib import Path
from urllib.parse import urlsplit
from zoneinfo import ZoneInfo

import pytest

from tests import ROOT
from tests.support.harness import Cluster, Daemon
from tests.system.office.attended_lot import PASSWORD, office_url
from tests.system.office.browser import PROGRAM
from tests.system.office.desk import Desk, check
from tests.system.year.clock import LeapingClock

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(shutil.which(PROGRAM) is None, reason=f"needs {PROGRAM}"),
]
ZONE = "Asia/Kathmandu"
WEEKDAYS = ("--days", "mon-fri", "--hours", "7-19")


@dataclass
class Site:
    """One node with two gates, and a browser."""

    node: Daemon
    desk: Desk
    clock: LeapingClock
    friday: datetime

    def leap_to(self, hour: float) -> None:
        """Move the clock to this many hours after the start of Friday."""
        self.clock.leap_to(int((self.friday + timedelta(hours=hour)).timestamp() * 1000))

    def sign_in(self, role: str) -> None:
        link = self.node.read("user", "add", "kim", role)["link"]
        self.desk.open(f"{office_url(self.node)}#{urlsplit(link).fragment}")
        self.desk.type("password", PASSWORD)
        self.desk.press("Enter")
        self.desk.sees("Gate 1")

    def meets(self, plate: str, gate: int = 1) -> str:
        """``admitted``, or the reason of the denial."""
        result = self.node.ctl("enter", plate, gate)
        return "admitted" if result.status == 0 else str(result.document["reason"])


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    """It is Friday, 17:00."""
    today = datetime.now(ZoneInfo(ZONE)).replace(hour=0, minute=0, second=0, microsecond=0)
    friday = today + timedelta(days=11 - today.weekday())
    leaping = LeapingClock(tmp_path / "clock")
    leaping.leap_to(int(friday.replace(hour=17).timestamp() * 1000))
    with closing(leaping), Cluster(tmp_path) as cluster, Desk() as desk:
        node = cluster.start(
            "lane",
            "--office",
            0,
            "--gates",
            2,
            command=leaping.command("boot"),
            environment={"PYTHONPATH": str(ROOT)},
        )
        node.read("set", "time-zone", ZONE)
        desk.do("Emulation.setTimezoneOverride", timezoneId="America/New_York")
        desk.look_like(1366, 768)
        yield Site(node, desk, leaping, friday)
        assert desk.faults() == []


def enter(desk: Desk, *labels: str, **fields: str) -> None:
    """Click these controls, and fill in these fields of the dialog."""
    for label in labels:
        desk.click(label)
    for name, text in fields.items():
        desk.fill(f"dialog [name={name}]", text)


def save(desk: Desk, *labels: str, **fields: str) -> None:
    enter(desk, *labels, **fields)
    desk.click("Save")
    desk.until("!document.querySelector('dialog')", "the dialog is closed")


def refused_field(desk: Desk, text: str) -> str:
    """Submit with the keyboard, await this refusal, and return the field that has the focus."""
    desk.fill("dialog [name=reason]", "")
    desk.press("Enter")
    desk.sees(text, "dialog [role=alert]")
    return str(desk.evaluate("document.activeElement.name"))


@pytest.mark.parametrize("screen", [(1366, 768), (390, 844)], ids=["desk", "phone"])
def test_cars_meet_what_the_guide_sets_up(site: Site, screen: tuple[int, int]) -> None:
    node, desk = site.node, site.desk
    *first_ten, eleventh, twelfth = (f"Q{it * 3}1" for it in "ACEFHKLMNPRT")
    for plate in (*first_ten, eleventh):
        node.read("list", "add", plate, "--group", "acme")
    node.read("list", "add", "BAD99", "--deny")
    desk.look_like(*screen)
    site.sign_in("operator")
    save(desk, "Known plates", "Add a plate", plate=twelfth, group="acme")
    enter(desk, "Set-up", "Settings")
    save(desk, "Change: Who may", "Everybody at certain hours", days="Mon-Fri", hours="7-19")
    save(desk, "Add hours", "Hold open", gate="1", days="Mon-Fri", hours="7-19")
    save(desk, "Add a group", group="acme", spaces="10", limit="10")

    assert {site.meets(it, 2) for it in (*first_ten, eleventh, "VIS22")} == {"admitted"}
    assert [site.meets("BAD99", gate) for gate in (2, 1)] == ["plate_denied", "admitted"]
    desk.click("Gates")
    desk.sees("Everybody may come in until 19:00")
    desk.sees("Timetable: open until 19:00, then normal", ".gate")
    desk.sees("acme: 10 of 10 in use, 1 more as a visitor")
    desk.sees("kim limited acme to 10 cars")
    desk.sees("kim set the open hours of Gate 1 to Mon-Fri 07:00-19:00\n")
    desk.sees("kim allowed everybody in Mon-Fri 07:00-19:00, otherwise")
    assert desk.flaws("timetable-day") == []

    site.leap_to(19)
    desk.sees("Only known plates may come in until Monday, 07:00")
    desk.sees("Timetable: normal until Monday, 07:00, then open", ".gate")
    node.read("exit", eleventh, 2)
    assert [site.meets(it) for it in ("GUEST33", twelfth)] == ["unknown_plate", "group_full"]
    desk.sees("The group acme had reached its limit of 10", ".last-car")
    assert desk.flaws("timetable-night") == []
    desk.click("Look for a missed exit")
    desk.sees(first_ten[0], "table")
    assert "VIS22" not in desk.text()
    desk.click("Passages")
    desk.sees("The group acme had reached its limit of 10", "table")

    site.leap_to(24 + 12)
    node.read("exit", first_ten[0], 2)
    assert [site.meets(it) for it in ("GUEST33", twelfth)] == ["unknown_plate", "admitted"]


def test_an_attendant_overrides_a_timetable_for_a_while(site: Site) -> None:
    node, desk, menu = site.node, site.desk, "Hold open or close: Gate 1"
    node.read("set", "admit", "known")
    node.read("gate", "open", 1, *WEEKDAYS)
    node.read("gate", "close", 2, *WEEKDAYS)
    site.sign_in("attendant")
    desk.sees("Timetable: closed until 19:00")
    desk.sees("No warnings")

    save(desk, menu, "Normal", reason="holiday")
    desk.sees("Until Saturday, 00:00\nTimetable paused by kim", ".mode")
    assert site.meets("VIS22") == "unknown_plate"
    check(desk, "holiday")
    desk.click("Back to timetable")
    desk.sees("Timetable: open until 19:00")

    save(desk, menu, "Close", duration="1")
    desk.sees("Until 18:", ".mode")
    assert site.meets("GUEST33") == "gate_closed"
    assert site.meets("VAN66", 2) == "gate_closed"
    desk.sees("2 drivers wait")
    desk.click("Dismiss: Gate 1")
    desk.until("document.querySelectorAll('.is-waiting').length === 1", "one driver waits")
    desk.click("Let this car in")
    desk.sees("VAN66 has been let in at Gate 2")
    site.leap_to(18.5)
    desk.sees("Timetable: open until 19:00")

    enter(desk, menu, "Hold open", duration="until")
    desk.sees("blocked cars get in", "dialog")
    end = "document.querySelector('[name=until]').value"
    desk.evaluate(f"{end} = '{site.friday.date()}T08:00'")
    assert refused_field(desk, "End: ") == "until"
    assert desk.flaws("hold") == []
    desk.evaluate(f"{end} = '{site.friday.date()}T23:00'")
    save(desk)
    desk.sees("Until 23:00", ".mode")
    save(desk, menu, reason="concert")
    desk.sees("kim held Gate 1 open until 23:00: concert")
    site.leap_to(22.5)
    assert site.meets("FAN44") == "admitted"
    site.leap_to(23)
    desk.sees("Timetable: normal until Monday, 07:00")
    assert site.meets("LATE55") == "unknown_plate"
    desk.go_to("passages=kind%3Dhand")
    desk.sees("Held open until", "table")
    desk.go_to("passages=kind%3Dtimed")
    desk.sees("Gate 1 opened as scheduled", "table")


def test_a_form_changes_only_what_was_edited(site: Site) -> None:
    node, desk = site.node, site.desk
    node.read("set", "admit", "known", "--hours", "22-6", "--zone", "UTC")
    node.read("gate", "open", 1, *WEEKDAYS)
    node.read("gate", "close", 1, "--days", "sun")
    node.read("set", "spaces", 5, "--group", "acme")
    node.read("set", "limit", 8, "--group", "ACME")
    hours = node.read("lot")["admit_hours"]
    site.sign_in("operator")
    desk.go_to("settings")
    check(desk, "timetable-settings")

    enter(desk, "Change: Who may", days="someday")
    assert refused_field(desk, "Days: Write days") == "days"
    check(desk, "admission")
    save(desk, days="")
    assert node.read("lot")["admit_hours"] == hours
    desk.sees("daily 22:00-06:00 (UTC), otherwise")
    save(desk, "Change: Who may", zone=ZONE)
    desk.sees("daily 22:00-06:00, otherwise")
    enter(desk, "Change: Who may", "Everybody")
    desk.sees("This removes the hours daily 22:00-06:00.")
    save(desk)
    assert node.read("lot")["admit_hours"] is None

    enter(desk, "Add hours", hours="7-25")
    desk.sees("This replaces the hours Mon-Fri 07:00-19:00")
    assert refused_field(desk, "Hours: Write hours") == "hours"
    check(desk, "hours")
    save(desk, "Cancel", "Change: Closed hours of Gate 1", days="Sa-So")
    enter(desk, "Change: Open hours of Gate 1", "Remove these hours", "Remove")
    desk.until("!document.querySelector('dialog')", "the hours are removed")
    assert node.read("gates")["items"][0]["timetable"] == [
        {"value": "closed", "days": "sat-sun", "hours": "", "zone": ZONE}
    ]

    enter(desk, "Change: ACME", spaces="99999")
    assert refused_field(desk, "Reserved spaces: That reserves more") == "spaces"
    check(desk, "group")
    node.read("set", "spaces", 6, "--group", "acme")
    save(desk, spaces="5", limit="")
    lot = node.read("lot")
    assert ([it["spaces"] for it in lot["groups"]], lot["limits"]) == ([6], [])
