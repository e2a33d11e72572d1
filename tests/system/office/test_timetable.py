"""The steps of docs/office/timetable.md and docs/office/tickets.md#a-limit-for-a-group in a
browser, and what cars then meet."""

import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.system.office.browser import PROGRAM
from tests.system.office.desk import check
from tests.system.office.timed_site import (
    WEEKDAYS,
    ZONE,
    Site,
    complaint,
    enter,
    pick,
    refused_field,
    save,
    timed_site,
)

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(shutil.which(PROGRAM) is None, reason=f"needs {PROGRAM}"),
]


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    with timed_site(tmp_path) as started:
        yield started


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
    enter(desk, "Change: Who may", "Everybody at certain hours", days="Mon-Fri", hours="7-19")
    save(desk, "Add other days", days2="Sat", hours2="9-14")
    enter(desk, "Add hours", "Hold open", gate="1", days="Mon-Fri", hours="7-19")
    save(desk, "Add other days", days2="Sat", hours2="9-14")
    save(desk, "Add a group", group="acme", spaces="10", limit="10")

    assert {site.meets(it, 2) for it in (*first_ten, eleventh, "VIS22")} == {"admitted"}
    assert [site.meets("BAD99", gate) for gate in (2, 1)] == ["plate_denied", "admitted"]
    desk.click("Gates")
    desk.sees("Everybody may come in until 19:00")
    desk.sees("Timetable: open until 19:00, then normal", ".gate")
    desk.sees("acme: 10 of 10 in use, 1 more as a visitor")
    desk.sees("kim limited acme to 10 cars")
    desk.sees("kim set the open hours of Gate 1 to Mon-Fri 07:00-19:00; Sat 09:00-14:00\n")
    desk.sees("kim allowed everybody in Mon-Fri 07:00-19:00; Sat 09:00-14:00, otherwise")
    assert desk.flaws("timetable-day") == []

    site.leap_to(19)
    desk.sees("Only known plates may come in until Saturday, 09:00")
    desk.sees("Timetable: normal until Saturday, 09:00, then open", ".gate")
    node.read("exit", eleventh, 2)
    assert [site.meets(it) for it in ("GUEST33", twelfth)] == ["unknown_plate", "group_full"]
    desk.sees("The group acme had reached its limit of 10", ".last-car")
    assert desk.flaws("timetable-night") == []
    desk.click("Look for a missed exit")
    desk.sees(first_ten[0], "table")
    assert "VIS22" not in desk.text()
    desk.click("Passages")
    desk.sees("The group acme had reached its limit of 10", "table")

    site.leap_to(24 + 13)
    assert site.meets("SHOP77", 2) == "admitted"
    site.leap_to(24 + 14)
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

    save(desk, menu, "Normal", reason="roadworks")
    desk.sees("Until Saturday, 00:00\nTimetable paused by kim", ".mode")
    assert site.meets("VIS22") == "unknown_plate"
    check(desk, "pause")
    duration = "document.querySelector('[name=duration]').value"
    desk.click(menu)
    assert desk.evaluate(duration) == "until"
    desk.click("Close")
    assert desk.evaluate(duration) == "endless"
    desk.sees("the pause of the timetable, which lasts until Saturday, 00:00. It does not return")
    desk.sees("Cars still leave", "dialog")
    check(desk, "mode")
    enter(desk, "Cancel", "Back to timetable")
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
    pick(desk, until=f"{site.date(0)}T08:00")
    assert refused_field(desk, "End: ") == "until"
    assert desk.flaws("hold") == []
    pick(desk, until=f"{site.date(0)}T23:00")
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
    desk.sees("This replaces the setting “Only known plates daily 22:00-06:00, otherwise")
    save(desk)
    assert node.read("lot")["admit_hours"] is None

    enter(desk, "Add hours", hours="7-25")
    desk.sees("This replaces the hours Mon-Fri 07:00-19:00")
    desk.click("Remove: Row 2")
    assert refused_field(desk, "Hours: Write hours") == "hours"
    check(desk, "hours")
    enter(desk, "Cancel", "Change: Closed hours of Gate 1", days="Sa-So")
    desk.sees("This replaces the hours Sun all day.", "dialog")
    desk.sees("Cars still leave", "dialog")
    save(desk)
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


def test_a_limit_shows_the_places_that_exits_have_freed(site: Site) -> None:
    node, desk = site.node, site.desk
    node.read("set", "count", "likely")
    node.read("set", "limit", 1, "--group", "acme")
    for plate in ("KAPI314", "OLXY77", "MZT4711"):
        node.read("list", "add", plate, "--group", "acme")
        node.read("track", plate, 1)
    node.read("exit", "KXPI374", 2)
    site.sign_in("operator")
    desk.sees("acme: 1 of 1 in use, 1 more as a visitor; 1 place freed by an unrecognised exit")
    node.read("exit", "NO_PLATE", 2)
    desk.sees("acme: 1 of 1 in use; 2 places freed by unrecognised exits")
    check(desk, "freed-places")
    desk.go_to("settings")
    desk.sees("2 places freed by unrecognised exits")
    check(desk, "freed-places-settings")


def test_saturday_gets_its_own_hours_and_the_weekdays_stay(site: Site) -> None:
    node, desk = site.node, site.desk
    node.read("gate", "open", 1, *WEEKDAYS)
    node.read("set", "admit", "all", *WEEKDAYS)
    site.sign_in("operator")
    desk.go_to("settings")

    enter(desk, "Add hours", gate="2", days="Sat", hours="9-14")
    enter(desk, gate="1")
    assert "This replaces" not in desk.text()
    desk.click("Add other days")
    desk.type("days3", "Sunny")
    assert refused_field(desk, "Days: Write days") == "days3"
    enter(desk, days3="So", hours3="10-25")
    assert refused_field(desk, "Hours: Write hours") == "hours3"
    check(desk, "rows")
    enter(desk, days3="", hours3="Sun 10-12")
    assert complaint(desk) == ["hours3", "Write hours like 08:00-18:00."]
    save(desk, "Remove: Row 3")
    desk.sees("Gate 1\nOpen Mon-Fri 07:00-19:00; Sat 09:00-14:00")

    enter(desk, "Change: Who may", "Add other days", days2="Fri-Sat", hours2="9-14")
    save(desk)
    desk.sees("Several rows name the same days (Fri)")
    desk.sees("Fri-Sat 09:00-14:00", "main")
    enter(desk, "Change: Who may", days2="Sat")
    desk.sees("This replaces the hours Fri-Sat 09:00-14:00.", "dialog")
    save(desk)
    desk.sees("Everybody Mon-Fri 07:00-19:00; Sat 09:00-14:00, otherwise")

    enter(desk, "Change: Open hours of Gate 1", "Remove: Row 1")
    desk.sees("This replaces the hours Mon-Fri 07:00-19:00.", "dialog")
    save(desk)
    desk.sees("Gate 1\nOpen Sat 09:00-14:00")


def test_each_form_refuses_hours_that_were_probably_meant_for_the_afternoon(site: Site) -> None:
    desk = site.desk
    site.sign_in("operator")
    enter(desk, "Known plates", "Add a plate", plate="ABC123")
    desk.evaluate("document.querySelector('dialog details').open = true")
    pick(desk, until="2569-11-15")
    enter(desk, hours="9-5")
    desk.click("Save")
    desk.sees("Write 09:00-17:00 for the same day, or 09:00-05:00 for the next day.", "dialog")
    enter(desk, hours="9-17")
    desk.click("Save")
    desk.sees("An end is over 100 years ahead: 2569-11-16 00:00.", "dialog")
    desk.click("Cancel")
    assert site.node.read("list")["items"] == []

    desk.go_to("settings")
    enter(desk, "Add hours", hours="8-6")
    desk.click("Save")
    desk.sees("Write 08:00-18:00 for the same day", "dialog")
    save(desk, hours="8-18")
    enter(desk, "Change: Who may", "Everybody at certain hours", days="Mon-Fri", hours="7-19")
    enter(desk, "Add other days", days2="Sat", hours2="9-2")
    desk.click("Save")
    desk.sees("Write 09:00-14:00 for the same day", "dialog")


def test_a_holiday_is_entered_ahead_and_outlasts_a_hold(site: Site) -> None:
    node, desk = site.node, site.desk
    monday, tuesday, later, latest = (site.date(it) for it in (3, 4, 30, 41))
    node.read("gate", "open", 1, *WEEKDAYS)
    node.read("set", "admit", "all", *WEEKDAYS)
    site.sign_in("operator")
    desk.go_to("settings")
    desk.sees("There are no holidays. On a holiday,")

    desk.click("Add a holiday")
    desk.sees("First day", "dialog")
    pick(desk, first=tuesday, last=monday)
    name, text = complaint(desk)
    assert (name, text.endswith("or a later day.")) == ("last", True)
    check(desk, "holiday-form")
    pick(desk, first=monday, last=tuesday)
    node.read("set", "holidays", later)
    desk.sees("Sun,", "main")
    save(desk)
    desk.sees("Tue,")
    desk.click("Add a holiday")
    pick(desk, first=latest)
    save(desk)
    desk.sees("Thu,")
    enter(desk, "Remove: Sun,", "Remove")
    desk.sees("The holiday has been removed.", ".notices .is-good")
    assert node.read("lot")["holidays"] == [
        {"first": monday, "last": tuesday},
        {"first": latest, "last": latest},
    ]
    check(desk, "holidays")

    desk.click("Gates")
    desk.sees("kim added the holiday ")
    desk.sees("kim removed the holiday ")
    assert "Today is a holiday" not in desk.text()
    site.leap_to(3 * 24 + 10)
    desk.sees("Your session has ended")
    site.sign_in("attendant", "joe")
    desk.sees("Today is a holiday.")
    desk.sees("Closed to visitors.", ".count")
    desk.sees("Timetable: normal until Wednesday, 07:00, then open", ".gate")
    check(desk, "holiday-gates")
    save(desk, "Hold open or close: Gate 1", "Hold open", duration="1")
    assert site.meets("VAN66") == "admitted"
    site.leap_to(3 * 24 + 12)
    assert site.meets("VIS22") == "unknown_plate"
