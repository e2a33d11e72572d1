"""The attendant sees why a driver waits, and his car, in a real browser."""

import shutil
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from itertools import count

import pytest

from tests.support.harness import agree
from tests.support.http import fetch, json_headers
from tests.support.office_client import Page, signed_in
from tests.support.polling import until
from tests.system.office.attended_lot import AttendedLot, attended_lot
from tests.system.office.browser import PROGRAM
from tests.system.office.desk import Desk

pytestmark = pytest.mark.skipif(shutil.which(PROGRAM) is None, reason=f"needs {PROGRAM}")
NUMBERS = count()
DRAW = """((plate) => {
  const canvas = Object.assign(document.createElement("canvas"), {width: 960, height: 540});
  const pen = canvas.getContext("2d");
  for (const [colour, ...box] of [["#778", 0, 0, 960, 540], ["#247", 220, 90, 520, 380],
      ["#bcd", 260, 120, 440, 130], ["#fff", 350, 370, 260, 60]]) {
    pen.fillStyle = colour;
    pen.fillRect(...box);
  }
  Object.assign(pen, {fillStyle: "#000", font: "40px monospace"}).fillText(plate, 360, 415);
  return canvas.toDataURL("image/jpeg");
})("%s")"""


@pytest.fixture(scope="module")
def lot(tmp_path_factory: pytest.TempPathFactory) -> Iterator[AttendedLot]:
    with attended_lot(tmp_path_factory.mktemp("gate")) as running:
        page, now = signed_in(running.daemons[0], "manager"), datetime.now(UTC)
        for entry in (
            {"plate": "QAEX100", "until": (now + timedelta(seconds=4)).isoformat()},
            {"plate": "QZNZ7197", "reason": "Bay 12, pays by invoice"},
            {"plate": "QABL200", "access": "deny", "reason": "Unpaid since May"},
            {"plate": "QFL501", "valid_from": "2090-01-01T00:00:00Z"},
            {"plate": "QFL502", "days": f"{now + timedelta(days=3):%a}".lower()},
        ):
            page.ask("/v1/list_add", entry | {"holder": "Example Ltd"}).checked()
        running.daemons[0].read("set", "admit", "known")
        running.daemons[0].read("set", "pictures", "on")
        yield running


@pytest.fixture
def desk(lot: AttendedLot) -> Iterator[Desk]:
    with Desk() as browser:
        browser.look_like(1366, 768)
        lot.sign_in(browser, f"desk-{next(NUMBERS)}", "attendant")
        yield browser
        assert browser.faults() == []


def arrive(lot: AttendedLot, desk: Desk, plate: str, gate: int = 1) -> None:
    message = {"plate": plate, "image": desk.evaluate(DRAW % plate)}
    path = f"/v1/gates/{gate}/plates"
    reply = fetch(lot.daemons[0].address("api"), path, message, json_headers(lot.token)).checked()
    assert not any(it in reply.text for it in ("Example", "Unpaid"))


def check(desk: Desk, name: str) -> None:
    """On a desk, and on a dark phone in German."""
    switch = "import('./static/app/state.js').then((it) => it.switchLanguage())"
    for size in ((390, 844), (1366, 768)):
        assert desk.flaws(name) == []
        desk.do("Runtime.evaluate", expression=switch, awaitPromise=True)
        desk.look_like(*size, dark=size[0] == 390)


def test_a_misread_holder_is_let_in_under_his_ticket(lot: AttendedLot, desk: Desk) -> None:
    arrive(lot, desk, "QZ-NZ 7I97")
    arrive(lot, desk, "QA-BL 200", 3)
    desk.sees("Resembles QZNZ7197 · Valid now · Example Ltd")
    desk.sees("Not let in: blocked")
    desk.sees("Also damaged readings", ".gate")
    check(desk, "misread")
    desk.click("Let in as QZNZ7197")
    desk.sees("Holder: Example Ltd", ".gate")
    assert "QZNZ7197" in lot.daemons[0].plates()
    desk.press("/")
    desk.type("search", "example")
    desk.sees("QFL502", ".results")
    check(desk, "search")
    desk.type("search", " Flat 9")
    desk.sees("Nothing found", ".results")
    assert "Let in or add" not in desk.text()


def test_each_cause_has_its_own_words(lot: AttendedLot, desk: Desk) -> None:
    for plate, words in {
        "QY-AK 6965": "not on the list",
        "QFL501": "Begins",
        "QFL502": "Valid only",
        "unknown": "could not be read",
    }.items():
        arrive(lot, desk, plate)
        desk.sees(words, ".last-car")
    desk.click("Let this car in")
    desk.sees("The car has been let in")
    desk.click("No plate")
    desk.sees("Inside since", ".car")
    assert "NOPLATE" not in desk.text()
    arrive(lot, desk, "QFL503")
    arrive(lot, desk, "QAEX100", 3)
    desk.go_to("gates=3")
    desk.sees("Not let in: expired")
    check(desk, "expired")
    desk.click("Choose the plate")
    desk.sees("Let in as read: QFL503")
    check(desk, "choice")
    desk.click("Let in as QFL502")
    desk.sees("Inside since", ".car")


def test_every_way_past_a_block_asks_first(lot: AttendedLot, desk: Desk) -> None:
    pulses = lot.pulses_at(1)
    for plate, view, label in (
        ("QABL200", "gates", "Let this car in…"),
        ("QABL200", "gates", "Open: North, in"),
        ("QABL2O0", "car=QABL2O0", "Let in as read"),
    ):
        arrive(lot, desk, plate)
        desk.sees(plate, ".last-car")
        desk.go_to(view)
        desk.click(label)
        desk.sees("Unpaid since May", "dialog")
        desk.click("Cancel")
    arrive(lot, desk, "XY77")
    desk.go_to("car=XY77")
    desk.click("Correct the plate")
    desk.type("plate", "qa-bl 200")
    desk.click("Correct and let in")
    desk.sees("Unpaid since May", "dialog")
    check(desk, "block")
    assert lot.pulses_at(1) == pulses
    desk.click("Let in anyway")
    desk.sees("Unpaid since May", ".car")
    assert lot.pulses_at(1) == pulses + 1
    check(desk, "car")


def test_a_picture_needs_a_session_and_ends_with_an_erasure(lot: AttendedLot, desk: Desk) -> None:
    def reads(verb: str) -> int:
        sent = (it["params"].get("request", {}).get("url", "") for it in desk.events)
        return sum(f"/v1/{verb}?" in it for it in sent)

    desk.go_to("car=PIC1")
    until(lambda: desk.text() and reads("where") >= 4, "the page has polled")
    assert reads("past") <= 2
    arrive(lot, desk, "PIC1")
    desk.until("document.querySelector('.picture img')?.naturalWidth === 960", "it is loaded")
    desk.evaluate("document.querySelector('.picture').click()")
    check(desk, "picture")
    path = desk.evaluate("new URL(document.querySelector('dialog img').src).pathname")
    node = lot.daemons[0]
    token = node.read("token", "add", "admin", "operator")["token"]
    assert Page(node).ask(path, Authorization=f"Bearer {token}").status == 401
    assert fetch(node.address("api"), path, None, json_headers(token)).status == 404
    lot.last.read("forget", "PIC1")
    desk.sees("No picture", "dialog")
    assert signed_in(node, "late").ask(path).status == 404


@pytest.mark.parametrize("size", [(1366, 768), (390, 844)], ids=["desk", "phone"])
def test_a_button_acts_only_on_the_car_that_it_names(
    lot: AttendedLot, desk: Desk, size: tuple[int, int]
) -> None:
    desk.look_like(*size)
    pulses, stranger = lot.pulses_at(1), f"STR{size[0]}"
    arrive(lot, desk, stranger)
    desk.sees(stranger, ".last-car")
    place = until(lambda: desk.hold("Let this car in"), "the button is pressed")
    arrive(lot, desk, "QABL200")
    node = lot.daemons[0]
    until(lambda: node.read("office")["gates"][0]["cars"][0]["plate"] == "QABL200", "it is known")
    desk.mouse("mouseReleased", place)
    desk.sees("no longer the one at the gate")
    desk.sees("Not let in: blocked", ".last-car")
    assert desk.flaws("other-car") == []
    desk.click("Dismiss: North, in")
    desk.until("!document.querySelector('.gate').matches('.is-waiting')", "nobody waits")
    desk.sees("dismissed a driver at North, in")
    assert (lot.pulses_at(1), stranger in node.plates()) == (pulses, False)


def test_a_partial_reading_offers_its_ticket_and_the_setting(lot: AttendedLot, desk: Desk) -> None:
    lot.daemons[0].read("list", "add", "QPRT4471")
    arrive(lot, desk, "QP-RT 4?71")
    desk.sees("Let in as QPRT4471")
    desk.sees("Also damaged readings", ".gate")
    lot.daemons[0].read("set", "near-match", "damaged")
    until(lambda: "To deny fewer" not in desk.text(), "the advice is gone")
    lot.daemons[0].read("set", "near-match", "off")


def test_a_denial_leads_to_the_car_with_the_permit_and_ends_its_missed_stay(
    lot: AttendedLot, desk: Desk
) -> None:
    node = lot.daemons[0]
    for plate in ("QPM1100", "QWK8214"):
        node.read("list", "add", plate, "--permit", "<b>C-1", "--holder", "Example Ltd")
    node.read("track", "QPM1100", 1)
    node.read("exit", "UNREADABLE", 2)
    agree(lot.daemons)
    gate = 3 if node.read("gates")["items"][0]["owner"] == node.name else 1
    arrive(lot, desk, "QWK8214", gate)
    desk.sees("QPM1100 has used the permit <b>C-1 since")
    check(desk, "permit")
    desk.evaluate("document.querySelector('.last-car p a').click()")
    desk.sees("Shared permit: <b>C-1 · also for QWK8214", "header.car")
    desk.sees("Came in", ".story")
    assert "Not let in" not in desk.evaluate("document.querySelector('.story').innerText")
    desk.fill(".search input", "<b>c1")
    desk.sees("Cars with the permit", ".results")
    desk.sees("QWK8214", ".results")
    check(desk, "permit-car")
    desk.press("Escape")
    desk.go_to("gates")
    pulses = lot.pulses_at(gate)
    desk.click("End its stay")
    until(lambda: lot.pulses_at(gate) > pulses, "the barrier opens")
    assert {"QPM1100", "QWK8214"}.intersection(node.plates()) == {"QWK8214"}

    node.read("list", "add", "QRS9035", "--deny")
    node.read("gate", "open", 1)
    agree(lot.daemons)
    arrive(lot, desk, "QRS9035")
    node.read("gate", "auto", 1)
    desk.sees("Blocked, but came in")
    check(desk, "blocked-entry")
    desk.go_to("passages=from%3D")
    desk.sees("QPM1100 was using the permit <b>C-1.", "tbody")
    desk.sees("Blocked, but came in", "tbody")
    check(desk, "permit-passages")
    node.read("forget", "QPM1100")
    desk.go_to("passages=from%3D2020-01-01T00:00")
    desk.sees("Another car with its permit", "tbody")
    desk.sees("Erased", "tbody")
    assert "QPM1100" not in desk.text()


def test_a_new_plate_names_the_old_one_until_either_is_erased(lot: AttendedLot, desk: Desk) -> None:
    node = lot.daemons[0]
    node.read("list", "add", "QMA417")
    node.read("list", "move", "QMA417", "QNB528")
    node.read("list", "move", "QNB528", "QPC639")
    desk.go_to("car=QPC639")
    desk.sees("moved the entry of QNB528 to QPC639", ".story")
    desk.click("QNB528")
    desk.sees("moved the entry of QMA417 to QNB528", ".story")
    node.read("forget", "QNB528")
    until(lambda: "QNB528" not in node.ctl("log", "--shared").out, "both links are erased")
