"""Every view of the office in a real browser: accessibility, presses, forms and a lost node.

``OFFICE_PICTURES=FOLDER`` saves a screenshot of each view.
"""

import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.harness import frozen
from tests.support.inbox import inbox, received
from tests.support.polling import until
from tests.system.office.attended_lot import (
    PASSWORD,
    AttendedLot,
    attended_lot,
    busy_day,
    office_url,
)
from tests.system.office.browser import PROGRAM
from tests.system.office.desk import Desk

pytestmark = pytest.mark.skipif(shutil.which(PROGRAM) is None, reason=f"needs {PROGRAM}")
MARKUP = "<img src=x onerror=alert(1)>"
VIEWS = {
    "gates": ".gate .last",
    "car=QXLM482": ".offer:nth-last-child(2) button",
    "car=NOSUCH1": None,
    "inside": None,
    "passages": None,
    "plates": "td button",
    "week": None,
    "week=2020-01-06": None,
    "devices=1": "main button.primary",
    "devices=others": "main button",
    "access": "main button",
    "machines": "main button",
    "notifications": "main button",
    "settings": "td button",
}
"""The address of each view, and a button that opens one of its dialogs."""


@pytest.fixture(scope="module")
def lot(tmp_path_factory: pytest.TempPathFactory) -> Iterator[AttendedLot]:
    root = tmp_path_factory.mktemp("office")
    with attended_lot(root) as running:
        busy_day(running, root)
        running.last.read("set", "time-zone", "Europe/Berlin")
        yield running


@pytest.fixture
def desk(lot: AttendedLot, request: pytest.FixtureRequest) -> Iterator[Desk]:
    """An operator who is signed in."""
    with Desk() as browser:
        browser.look_like(1440, 900)
        name = f"manager-{len(lot.daemons[0].read('users')['items'])}"
        lot.sign_in(browser, name, getattr(request, "param", "operator"))
        yield browser
        assert browser.faults() == []


@pytest.mark.parametrize(
    ("width", "is_dark", "language"), [(1440, False, "en"), (1024, True, "de"), (320, False, "de")]
)
def test_every_view_is_accessible_and_fits_the_screen(
    desk: Desk, width: int, is_dark: bool, language: str
) -> None:
    found = {}

    def check(name: str) -> None:
        if problems := desk.flaws(name):
            found[name] = problems

    if language == "de":
        desk.click("Account")
        desk.click("Deutsch")
        desk.sees("Abmelden")
        desk.press("Escape")
    desk.look_like(width, 900, dark=is_dark)
    for view, opener in VIEWS.items():
        desk.go_to(view)
        check(view)
        if opener:
            desk.evaluate(f"document.querySelector('{opener}').click()")
            desk.until("document.querySelector('dialog')?.open", "the dialog is open")
            check(f"{view}-dialog")
            desk.press("Escape")
            desk.until("!document.querySelector('dialog')", "the dialog is closed")
    desk.press("/")
    desk.type("search", "QX")
    desk.sees("QX LM 482", ".results")
    check("search")
    desk.evaluate("document.querySelector('.account').click()")
    desk.sees("Abmelden" if language == "de" else "Sign out", "dialog .primary")
    desk.evaluate("document.querySelector('dialog .primary').click()")
    desk.until("document.querySelector('.entrance form') !== null", "the sign-in is shown")
    check("sign-in")
    assert (found, desk.refusals()) == ({}, [])


def test_a_recipient_is_added_tested_and_removed(desk: Desk, tmp_path: Path) -> None:
    with inbox(file := tmp_path / "inbox") as (_, web):
        desk.go_to("notifications")
        desk.click("Add a recipient")
        desk.type("name", "desk")
        desk.fill("[name=marked]", MARKUP)
        for url, shown in (("nonsense", "URL cannot be used"), (f"json://{web}", MARKUP)):
            desk.fill("[name=url]", url)
            desk.click("Add")
            desk.sees(shown)
        desk.click("Send a test")
        desk.sees("desk has accepted the test")
        assert len(received(file, "POST")) == 1
    desk.sees("Last reached")
    assert desk.flaws("recipient") == []
    desk.look_like(390, 844)
    desk.click("Send a test")
    desk.sees("Connection refused")
    assert desk.flaws("recipient-failed") == []
    desk.click("Remove")
    desk.sees("will get nothing more")
    desk.click("Remove")
    desk.sees("Nobody is told of a fault")


def test_a_press_applies_to_the_car_that_was_shown_when_it_began(
    lot: AttendedLot, desk: Desk
) -> None:
    for plate in ("FIRST 1", "SECOND 2"):
        lot.last.read("list", "add", plate, "--deny")
    until(lambda: lot.last.ctl("digest").status == 0, "all nodes have the list")
    lot.arrive("FIRST 1", 1)
    desk.sees("FIRST 1", ".last-car")
    place = desk.place_of("Let this car in")
    desk.mouse("mousePressed", place)
    lot.arrive("SECOND 2", 1)
    answers = "performance.getEntriesByName(new URL('v1/office', location).href).length"
    before = desk.evaluate(answers)
    desk.until(f"{answers} > {before} + 1", "the page has been refreshed")
    desk.mouse("mouseReleased", place)
    desk.click("Let in anyway")
    desk.sees("no longer the one at the gate", "dialog")
    desk.click("Cancel")
    assert {"FIRST1", "SECOND2"}.isdisjoint(lot.daemons[0].plates())


def test_the_end_of_a_press_does_not_release_the_next_one(desk: Desk) -> None:
    """On a busy machine the next press comes before the timer that ends the last one."""
    script = """import("./static/app/presses.js").then(async ({isPressed}) => {
        for (const type of ["pointerdown", "pointerup", "click", "pointerdown"])
            document.body.dispatchEvent(new PointerEvent(type, {bubbles: true}));
        await new Promise((resolve) => setTimeout(resolve));
        return isPressed();
    })"""
    assert desk.do("Runtime.evaluate", expression=script, awaitPromise=True)["result"]["value"]


def test_a_double_click_is_one_pulse_and_the_button_keeps_its_place(
    lot: AttendedLot, desk: Desk
) -> None:
    desk.settle()
    place, before = desk.place_of("Open: River, out"), lot.pulses_at(4)
    desk.click("Open: River, out", times=2)
    desk.sees("the barrier has been opened")
    lot.last.read("gate", "close", 3, "--reason", MARKUP)
    desk.sees(MARKUP)
    assert desk.place_of("Open: River, out") == place
    assert lot.pulses_at(4) == before + 1
    lot.last.read("gate", "auto", 3)


def test_the_keyboard_alone_signs_in_and_lists_a_car(lot: AttendedLot, desk: Desk) -> None:
    name = desk.evaluate("document.querySelector('.account').innerText").strip()
    desk.do("Network.clearBrowserCookies")
    desk.type("name", name)
    desk.press("Tab")
    desk.type("password", PASSWORD)
    desk.press("Enter")
    desk.sees("North, in")
    desk.press("/")
    desk.type("search", "t 9051")
    desk.press("Enter")
    desk.sees("Add to known plates")
    for _ in range(12):
        if desk.evaluate("document.activeElement.innerText") != "Add to known plates":
            desk.press("Tab")
    desk.press("Enter")
    desk.type("group", "staff")
    desk.press("Enter")
    desk.sees("staff, no end", ".car")
    assert desk.evaluate("document.activeElement.innerText") == "Change the known plate"


def test_a_file_is_imported_after_its_preview(lot: AttendedLot, desk: Desk, tmp_path: Path) -> None:
    file = tmp_path / "Dauerparker.csv"
    rows = [f"QI {number};31.12.2099;Wohnung {number}" for number in range(100, 220)]
    file.write_text("\n".join(["Kennzeichen;gültig bis;Bemerkung", *rows, "QI 9;bald;"]), "cp1252")
    desk.click("Known plates")
    desk.click("Import")
    desk.choose_file(file)
    desk.click("Preview")
    desk.sees("Left out: 1")
    assert desk.violations() == []
    assert "QI100" not in str(lot.daemons[0].read("list"))
    desk.click("Import")
    desk.sees("Imported: 120.")
    desk.sees("until Dec 31, 2099", "table")


def test_an_operator_changes_a_device_a_setting_and_the_access(
    lot: AttendedLot, desk: Desk
) -> None:
    desk.go_to("devices=2")
    (api,) = lot.daemons[0].wait_for_events("api_listening")
    desk.sees(f"http://{api['address']}/v1/gates/2/plates")
    desk.click("Test the connection")
    desk.sees("All 3 machines reach the barrier")
    desk.click("Change the devices")
    desk.click("User")
    desk.type("user", "lane")
    desk.click("Preview")
    desk.sees("North, out: changed")
    assert desk.text().count(": changed") == 1
    desk.click("Apply")
    desk.sees("The devices have been saved")
    assert 'user = "lane"' in lot.daemons[0].read("devices", "export")["file"]
    desk.click("Settings")
    desk.sees("Who may come in")
    assert "Almost full" not in desk.text()
    desk.click("Advanced settings")
    desk.click("Change: Almost full")
    desk.type("value", "95")
    desk.click("Save")
    desk.sees("95", "details table")
    desk.click("Access")
    desk.click("Add a person")
    desk.type("name", "night-desk")
    desk.press("Enter")
    desk.sees(f"{lot.url}#link=")
    desk.press("Escape")
    desk.click("Remove: night-desk")
    desk.click("Remove")
    desk.sees("night-desk has been removed")


@pytest.mark.parametrize("desk", ["read"], indirect=True)
def test_a_viewer_gets_no_button_that_changes_something(desk: Desk) -> None:
    desk.settle()
    assert desk.evaluate("document.querySelectorAll('main button').length") == 0


def test_a_silent_node_turns_the_buttons_off_and_links_the_others(
    lot: AttendedLot, desk: Desk
) -> None:
    first, second, _ = lot.daemons
    with frozen(first):
        desk.sees("No connection since")
        assert desk.evaluate("document.querySelector('main button:not([aria-disabled])')") is None
        assert desk.evaluate("document.querySelector('.status a').href").startswith(
            office_url(second)
        )
        assert desk.violations() == []
    desk.place_of("Open: North, in")


def test_a_camera_shows_how_well_it_reads_in_both_languages(lot: AttendedLot, desk: Desk) -> None:
    lot.arrive("QW 7713", 4)
    lot.arrive("NO_PLATE", 4)
    desk.go_to("devices=4")
    desk.sees("50% of 2 cars in 24 hours")
    desk.click("Account")
    desk.click("Deutsch")
    desk.sees("100 % von 2 Ausfahrten in 24 Stunden")
