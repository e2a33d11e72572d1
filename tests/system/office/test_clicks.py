"""One click is one request, and the page shows what it has done. Two nodes, in a real browser."""

import shutil
import time
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import quote, urlsplit

import pytest

from parkingd.carpark.readings.rereads import SIMULTANEOUS_MS
from tests.support.harness import agree
from tests.support.polling import until
from tests.system.office.attended_lot import PASSWORD, AttendedLot, attended_lot, office_url
from tests.system.office.browser import PROGRAM
from tests.system.office.desk import Desk, check
from tests.system.office.timed_site import enter, save

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(shutil.which(PROGRAM) is None, reason=f"needs {PROGRAM}"),
]

LOSE = """window.realFetch ??= fetch;
window.fetch = async (url, init) => {
  if (init.method !== "POST") return realFetch(url, init);
  if (%s) await realFetch(url, init);
  throw new TypeError("lost");
}; 0"""
LOSE_ANSWERS, LOSE_REQUESTS = LOSE % "true", LOSE % "false"
OPEN = "Open: North, in"


@pytest.fixture
def lot(tmp_path: Path) -> Iterator[AttendedLot]:
    with attended_lot(tmp_path, ("lane-1", "lane-2")) as running:
        yield running


@pytest.fixture
def desk(lot: AttendedLot) -> Iterator[Desk]:
    with Desk() as browser:
        browser.look_like(1366, 768)
        lot.sign_in(browser, "anna", "operator")
        yield browser
        assert browser.faults() == []


def deny(lot: AttendedLot, desk: Desk, plate: str) -> None:
    lot.last.read("set", "admit", "known")
    agree(lot.daemons)
    lot.arrive(plate, 1)
    desk.sees(plate, ".is-waiting")


def lines(lot: AttendedLot, type_: str) -> int:
    return lot.last.ctl("log", "--shared", "--type", type_).out.count(f'"{type_}"')


def heal(lot: AttendedLot) -> None:
    """End the isolation, once it is too long for the nodes to merge two entries by themselves."""
    due_s = time.monotonic() + SIMULTANEOUS_MS / 1000
    until(lambda: time.monotonic() > due_s, "the entries are no longer simultaneous")
    lot.last.read("isolate", "off")


def reload(desk: Desk) -> None:
    desk.evaluate("window.isOld = true")
    desk.do("Page.reload")
    desk.until("!window.isOld", "the page is loaded again")


def test_a_click_without_an_answer_keeps_its_key_through_a_reload(
    lot: AttendedLot, desk: Desk
) -> None:
    desk.evaluate(LOSE_ANSWERS)
    desk.click(OPEN)
    desk.sees("No answer: “Open” at North, in", ".unknown-click")
    reload(desk)
    desk.sees("The barrier last opened at", ".unknown-click")
    desk.sees("Your click was recorded", ".unknown-click")
    desk.sees("anna pressed “Open” at", ".gate")
    check(desk, "click-recorded")
    desk.click(OPEN)
    desk.sees("nothing was done now", ".notices")
    assert (lot.pulses_at(1), lines(lot, "gate_pulsed")) == (1, 1)
    desk.click(OPEN)
    desk.sees("the barrier has been opened")
    assert (lot.pulses_at(1), desk.evaluate("localStorage.length")) == (2, 1)  # The language.


def test_the_link_to_another_node_carries_the_key(lot: AttendedLot, desk: Desk) -> None:
    desk.evaluate(LOSE_ANSWERS)
    desk.do("Network.setBlockedURLs", urls=[f"{lot.url}v1/office"])
    desk.click(OPEN)
    desk.sees("Go to lane-2", ".unknown-click")
    check(desk, "click-unknown")
    desk.do("Network.clearBrowserCookies")  # A real node is another host.
    desk.evaluate("document.querySelector('.unknown-click a').click()")
    desk.type("name", "anna")
    desk.fill("[name=password]", PASSWORD)
    desk.press("Enter")
    desk.sees("Your click was recorded", ".unknown-click")
    assert desk.evaluate("location.href") == f"{office_url(lot.last)}#gates"
    desk.click(OPEN)
    desk.sees("nothing was done now", ".notices")
    assert (lot.pulses_at(1), lines(lot, "gate_pulsed")) == (1, 1)


def test_a_lost_request_is_repeated_only_by_a_person(lot: AttendedLot, desk: Desk) -> None:
    deny(lot, desk, "QVN4410")
    desk.evaluate(LOSE_REQUESTS)
    desk.click("Let this car in")
    desk.sees("No opening has been confirmed", ".unknown-click")
    desk.sees("QVN4410 is still shown as waiting", ".unknown-click")
    check(desk, "click-not-found")
    desk.click("Close this message")
    reload(desk)
    desk.settle()
    assert (lot.pulses_at(1), "No answer" in desk.text()) == (0, False)
    desk.click("Let this car in")
    desk.sees("QVN4410 has been let in")
    assert lot.pulses_at(1) == 1


def test_a_car_counts_once_at_a_node_that_knows_neither_the_click_nor_its_key(
    lot: AttendedLot, desk: Desk
) -> None:
    deny(lot, desk, "QVN4410")
    with Desk() as other:
        link = lot.last.read("user", "add", "ben", "attendant")["link"]
        other.open(f"{office_url(lot.last)}#{urlsplit(link).fragment}")
        other.type("password", PASSWORD)
        other.press("Enter")
        other.sees("QVN4410", ".is-waiting")
        lot.last.read("isolate", "60s")
        for each in (desk, other):
            each.click("Let this car in")
            each.sees("QVN4410 has been let in")
    heal(lot)
    agree(lot.daemons)
    assert lot.last.read("lot")["inside"] == 1


def test_a_dialog_keeps_its_key_too(lot: AttendedLot, desk: Desk) -> None:
    desk.evaluate(LOSE_ANSWERS)
    enter(desk, "Set the count", inside="17")
    desk.click("Save")
    desk.sees("Your click was recorded", "dialog")
    check(desk, "click-dialog")
    lot.arrive("QVN4410", 1)
    desk.evaluate("window.fetch = realFetch; 0")
    save(desk, inside="17")
    desk.sees("nothing was done now", ".notices")
    desk.sees("18 cars on")


def test_a_made_up_link_is_ignored(lot: AttendedLot, desk: Desk) -> None:
    for text in ("%", "null", "[null]", '[{"id": 1, "key": [], "atMs": "x"}]'):
        desk.open("about:blank")
        desk.open(f"{lot.url}#gates&clicks={quote(text, safe='%')}")
        desk.place_of(OPEN)
        assert "No answer" not in desk.text()


def test_a_conflict_names_its_plate_and_its_stays_differ(lot: AttendedLot, desk: Desk) -> None:
    lot.last.read("isolate", "60s")
    for node in lot.daemons:
        node.read("let-in", "QVN4410", 1)
    heal(lot)
    desk.until("document.querySelector('.status').innerText.includes('QVN4410')", "it is named")
    desk.evaluate("document.querySelector('.status button').click()")
    check(desk, "conflict")
    enter(desk, "QVN4410", "It is not inside")
    for words in ("Stay 1, since", "Stay 2, since", "machine lane-1", "machine lane-2"):
        desk.sees(words, "dialog")
    check(desk, "conflict-stays")


def test_a_refused_let_in_ends_no_stay(lot: AttendedLot, desk: Desk) -> None:
    node = lot.last
    for plate in ("QPM1100", "QWK8214"):
        node.read("list", "add", plate, "--permit", "C-1")
    node.read("track", "QPM1100", 3)
    deny(lot, desk, "QWK8214")
    place = until(lambda: desk.hold("End its stay"), "the button is pressed")
    lot.arrive("QXX7000", 1)
    first = lot.daemons[0]
    until(lambda: first.read("office")["gates"][0]["cars"][0]["plate"] == "QXX7000", "it is known")
    desk.mouse("mouseReleased", place)
    desk.sees("no longer the one at the gate")
    check(desk, "neither")
    assert (first.plates(), lot.pulses_at(1)) == (["QPM1100"], 0)
    lot.arrive("QWK8214", 1)
    desk.click("End its stay")
    desk.sees("QWK8214 has been let in")
    check(desk, "both")
    assert (first.plates(), lot.pulses_at(1), desk.requests("remove")) == (["QWK8214"], 1, 0)


def test_a_group_and_a_holder_change_in_one_request(lot: AttendedLot, desk: Desk) -> None:
    enter(desk, "Set-up", "Settings", "Add a group", group="acme", spaces="999", limit="3")
    desk.click("Save")
    desk.until("document.querySelector('dialog [role=alert]') !== null", "it is refused")
    assert lot.daemons[0].read("lot")["limits"] == []
    save(desk, spaces="2")
    found = lot.daemons[0].read("lot")
    assert (found["limits"][0]["limit"], found["groups"][0]["spaces"]) == (3, 2)
    assert (desk.requests("set_limit"), desk.requests("set_group_spaces")) == (2, 0)
    for plate in ("QPM1100", "QWK8214"):
        lot.daemons[0].read("list", "add", plate, "--holder", "Acme")
    desk.go_to("car=QPM1100")
    enter(desk, "Change the known plate", "Block")
    desk.fill("dialog [name='other:']", "")
    save(desk)
    assert [it["access"] for it in lot.daemons[0].read("list")["items"]] == ["deny", "deny"]
    assert desk.requests("list_rows") == 1


def test_a_wait_ends_when_the_arm_has_opened(lot: AttendedLot, desk: Desk) -> None:
    deny(lot, desk, "QVN4410")
    lot.relay_is_down.set()
    desk.click(OPEN)
    desk.sees("The barrier did not answer", ".notices")
    desk.sees("has not confirmed it", ".gate")
    check(desk, "relay-down")
    desk.sees("QVN4410", ".is-waiting")
    enter(desk, "Hold open or close: North, in", "Hold open")
    desk.sees("QVN4410 is waiting, and is recorded", "dialog")
    check(desk, "hold-van")
    save(desk)
    desk.sees("Held open by anna")
    desk.sees("QVN4410", ".is-waiting")
    lot.relay_is_down.clear()
    desk.sees("Recorded by anna", ".last-car")
    desk.sees("1 car on")
    check(desk, "held-van")
    until(lambda: lot.pulses_at(1) >= 3, "the other node has had its turn")
    assert (lot.last.plates(), lines(lot, "entered")) == (["QVN4410"], 1)
    assert "Waiting" not in desk.text()


def test_cards_passages_and_cars_follow_corrections(lot: AttendedLot, desk: Desk) -> None:
    lot.arrive("QYT9O51", 1)
    lot.arrive("QZB2200", 3)
    lot.last.read("correct", "QYT9O51", "QYT9O57")
    desk.sees("Corrected from QYT9O51 by terminal.", ".last-car")
    desk.click("QYT9O57")
    enter(desk, "Correct the plate", plate="QYT9057")
    desk.click("Correct")
    desk.sees("QYT9057", "h1")
    desk.sees("Admitted · North, in", ".story")
    desk.sees("Corrected from QYT9O57 by anna", ".story")
    check(desk, "corrected-car")
    desk.go_to("car=QZB2200")
    enter(desk, "It is not inside", "Its last entry was really an exit", "Remove")
    desk.sees("Corrected from an entry by anna", ".story")
    assert "Admitted" not in desk.text()
    check(desk, "turned-car")
    desk.go_to("gates")
    desk.sees("QYT9057", ".last-car")
    desk.sees("Corrected from an entry by anna", ".gate:nth-child(3) .last-car")
    desk.sees("anna corrected an entry at River, in to an exit", ".changes")
    desk.sees("anna corrected QYT9O57 to QYT9057", ".changes")
    check(desk, "corrected-cards")
    shown = "[...document.querySelectorAll('tbody tr')].map((it) => it.cells[1].innerText.trim())"
    for kind, plates in (
        ("in", ["QYT9057"]),
        ("out", ["QZB2200"]),
        ("all", ["QZB2200", "QYT9057"]),
    ):
        desk.go_to(f"passages=from%3D%26kind%3D{kind}")
        desk.sees("by anna", "tbody")
        assert desk.evaluate(shown) == plates
    check(desk, "corrected-passages")
