"""A slip in the office loses nothing, and the page offers only what can work."""

import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.system.office.browser import PROGRAM
from tests.system.office.desk import check
from tests.system.office.timed_site import Site, complaint, enter, pick, save, timed_site

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(shutil.which(PROGRAM) is None, reason=f"needs {PROGRAM}"),
]


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    with timed_site(tmp_path) as started:
        yield started


def test_a_gate_is_held_open_for_an_hour_unless_another_end_is_chosen(site: Site) -> None:
    desk, menu = site.desk, "Hold open or close: Gate 1"
    site.sign_in("attendant")
    enter(desk, menu, "Hold open")
    check(desk, "hold-open")
    save(desk)
    desk.sees("Until 18:", ".mode")
    enter(desk, menu, duration="until")
    pick(desk, until="0027-01-01T08:00")
    assert complaint(desk) == ["until", "This date is not possible."]
    save(desk, duration="0.5")
    desk.sees("Until 17:", ".mode")
    save(desk, menu, duration="endless")
    desk.sees("No end", ".mode")
    save(desk, menu, reason="market")
    desk.sees("market", ".mode")
    assert site.node.read("gates")["items"][0]["mode_until"] is None


def test_adding_a_group_that_exists_opens_it_and_changes_nothing(site: Site) -> None:
    desk = site.desk
    site.node.read("set", "limit", 10, "--group", "Acme")
    site.sign_in("operator")
    enter(desk, "Set-up", "Settings", "Add a group", group="acme", spaces="2", limit="3")
    desk.click("Save")
    desk.sees("exists already", "dialog")
    check(desk, "group-exists")
    lot = site.node.read("lot")
    assert ([it["limit"] for it in lot["limits"]], lot["groups"]) == ([10], [])
    save(desk, limit="3")
    assert [it["limit"] for it in site.node.read("lot")["limits"]] == [3]


def test_an_error_goes_with_the_next_success(site: Site) -> None:
    desk = site.desk
    site.node.read("track", "ACE333", 1)
    site.sign_in("attendant")
    desk.do("Network.setBlockedURLs", urls=["*/v1/search*"])
    desk.fill(".search input", "ACE333")
    desk.press("Enter")
    desk.until("document.querySelector('.notices').textContent", "the error is shown")
    desk.do("Network.setBlockedURLs", urls=[])
    desk.press("Enter")
    desk.until("location.hash.includes('ACE333')", "the car is open")
    desk.until("!document.querySelector('.notices').textContent", "the error is gone")


def test_a_viewer_on_a_phone_sees_the_waiting_plate_and_no_action(site: Site) -> None:
    desk = site.desk
    site.node.read("set", "admit", "known")
    site.node.read("set", "gate-name", 2, "Underground entrance Whitworth West Wing")
    desk.look_like(320, 640)
    site.sign_in("read")
    site.node.ctl("enter", "WXYZ2468", 2)
    desk.sees("Waiting: WXYZ2468", ".status")
    assert desk.flaws("long-name") == []
    desk.fill(".search input", "QQ 17")
    desk.sees("QQ 17", ".results")
    assert "Let in or add" not in desk.text()


def test_two_plates_in_one_field_are_refused(site: Site) -> None:
    site.sign_in("attendant")
    enter(site.desk, "Known plates", "Add a plate", plate="AB 123, CD 456")
    site.desk.click("Save")
    site.desk.sees("These are several plates", "dialog")
    assert site.node.read("list")["items"] == []
