"""Around every view: the waiting driver, a slow or lost connection, the account, and errors."""

import shutil
import threading
from collections.abc import Iterator
from urllib.parse import urlsplit

import pytest

from tests.support.harness import frozen
from tests.support.office_client import Page
from tests.support.polling import until
from tests.system.office import browser
from tests.system.office.attended_lot import (
    PASSWORD,
    AttendedLot,
    SharedAddress,
    attended_lot,
    office_url,
)
from tests.system.office.desk import Desk

pytestmark = pytest.mark.skipif(
    shutil.which(browser.PROGRAM) is None, reason=f"needs {browser.PROGRAM}"
)
COUNT_CHIMES = """window.chimes = 0;
    const start = OscillatorNode.prototype.start;
    OscillatorNode.prototype.start = function (at) { chimes += 0.5; start.call(this, at); };"""


@pytest.fixture(scope="module")
def lot(tmp_path_factory: pytest.TempPathFactory) -> Iterator[AttendedLot]:
    with attended_lot(tmp_path_factory.mktemp("frame")) as running:
        running.last.read("set", "admit", "known")
        yield running


@pytest.fixture
def desk(lot: AttendedLot) -> Iterator[Desk]:
    with Desk() as it:
        it.look_like(1366, 768)
        it.do("Page.addScriptToEvaluateOnNewDocument", source=COUNT_CHIMES)
        lot.sign_in(it, f"desk-{len(lot.daemons[0].read('users')['items'])}", "operator")
        yield it
        assert it.faults() == []


def to_german_phone(desk: Desk) -> None:
    desk.click("Account")
    desk.click("Deutsch")
    desk.press("Escape")
    desk.look_like(390, 844, dark=True)


def await_polls(desk: Desk) -> None:
    before = desk.requests("office")
    until(lambda: desk.text() and desk.requests("office") > before + 2, "the page has polled")


def test_late_answers_count_and_a_click_is_one_pulse(lot: AttendedLot, desk: Desk) -> None:
    line = {"offline": False, "downloadThroughput": -1, "uploadThroughput": -1}
    desk.settle()
    desk.do("Network.emulateNetworkConditions", latency=6_000, **line)
    desk.sees("The connection is slow")
    lot.last.read("set", "gate-name", 4, "Harbour")
    desk.click("Open: Harbour")
    desk.sees("the barrier has been opened")
    assert lot.pulses_at(4) == 1


def test_the_page_follows_the_address_away_from_a_silent_node(lot: AttendedLot) -> None:
    ports = [urlsplit(office_url(it)).port or 0 for it in lot.daemons]
    with SharedAddress(ports) as address, Desk() as desk:
        threading.Thread(target=address.serve_forever, daemon=True).start()
        lot.sign_in(desk, "mover", "attendant", f"https://127.0.0.1:{address.server_address[1]}/")
        with frozen(lot.daemons[0]):
            del ports[0]
            # Each idle connection of the browser still leads to the silent node, and costs a copy.
            until(lambda: "lane-2 ·" in desk.text(), "the next node answers")
        address.shutdown()
    lot.daemons[0].wait_for("members=3", "synced", "gates=4")


def test_a_waiting_driver_leads_every_view_and_rings_once(lot: AttendedLot, desk: Desk) -> None:
    lot.last.read("gate", "close", 2)
    desk.go_to("settings")
    desk.click("Sound when")
    desk.until("chimes === 1", "the sample has sounded")
    desk.do("Target.createTarget", url="about:blank")
    desk.until("document.hidden", "another tab is in front")
    lot.arrive("QX 71", 3)
    desk.until("document.title.startsWith('(!) Waiting: QX')", "the title calls")
    lot.arrive("QX 71", 3)
    await_polls(desk)
    assert desk.evaluate("chimes") == 2
    desk.do("Page.bringToFront")
    assert desk.flaws("waiting") == []
    desk.click("1 warning")
    desk.sees("is closed", "dialog")
    desk.press("Escape")
    to_german_phone(desk)

    desk.open("about:blank")
    desk.open(f"{lot.url}#settings")
    desk.sees("Ton erlauben")
    assert (desk.flaws("waiting"), desk.evaluate("chimes")) == ([], 0)
    desk.evaluate("scrollTo(0, 600)")
    for step in ("mousePressed", "mouseReleased"):
        desk.mouse(step, {"x": 20, "y": 20})
    desk.until("document.activeElement.ariaLabel === 'River, in'", "the gate has the focus")
    desk.until("chimes === 1", "the click has allowed the sound")
    assert desk.flaws("waiting-gate") == []


def test_a_page_without_connection_offers_a_reload_first(desk: Desk) -> None:
    desk.do("Network.setBlockedURLs", urls=["*/v1/office"])
    desk.sees("Reload", ".status :is(a, button)")
    assert "No connection" in desk.evaluate("document.title")
    assert desk.flaws("lost") == []
    to_german_phone(desk)
    assert desk.flaws("lost") == []


def test_a_person_changes_the_password_and_learns_why_a_session_ended(desk: Desk) -> None:
    name = desk.evaluate("document.querySelector('.account').textContent")
    to_german_phone(desk)
    desk.click("Konto")
    assert desk.flaws("account") == []
    desk.click("Passwort ändern")
    desk.type("old_password", "a wrong one")
    desk.fill("[name=password]", "red gate at dusk")
    desk.click("Passwort anzeigen")
    desk.click("Speichern")
    desk.sees("Das alte Passwort ist falsch")
    assert desk.evaluate("document.querySelector('[type=password]') === null")
    assert desk.flaws("password") == []
    desk.fill("[name=old_password]", PASSWORD)
    desk.press("Enter")
    desk.sees("Das Passwort ist geändert")
    desk.do("Network.clearBrowserCookies")
    desk.sees("Ihre Sitzung ist beendet", ".entrance")
    assert desk.flaws("ended") == []
    desk.type("name", name)
    desk.fill("[type=password]", "red gate at dusk")
    desk.press("Enter")
    for label in ("Konto", "Abmelden"):
        desk.click(label)
    desk.sees("Im Büro anmelden")
    assert "Sitzung" not in desk.text()
    assert desk.requests("sign_out") == 0


def test_a_german_form_has_german_errors(desk: Desk) -> None:
    to_german_phone(desk)
    desk.go_to("plates")
    desk.click("Kennzeichen eintragen")
    desk.press("Enter")
    assert desk.evaluate("document.activeElement.validationMessage") == "Diese Angabe fehlt."
    desk.type("plate", "QX 5")
    desk.fill("[name=hours]", "abends")
    desk.click("Speichern")
    desk.sees(": Schreiben Sie Zeiten wie", "dialog")
    assert desk.evaluate("document.activeElement.name") == "hours"
    assert desk.flaws("error") == []


def test_a_warning_is_translated_by_its_code_and_never_dropped(desk: Desk) -> None:
    script = """import("./static/app/actions.js").then(({showDone}) => showDone("Saved.", {
        warnings: ["a replica is odd", "any words"],
        remarks: [{code: "overbooked", text: "any words", values: {cars: 3}}]}))"""
    to_german_phone(desk)
    desk.evaluate(script)
    desk.sees("Um 3 überbelegt.")
    assert "replica" not in desk.text()
    desk.click("Technische Details")
    desk.sees("A replica is odd")


def test_plain_http_is_named_before_a_password_is_typed(
    lot: AttendedLot, monkeypatch: pytest.MonkeyPatch
) -> None:
    rule = "--host-resolver-rules=MAP office.test 127.0.0.1"
    monkeypatch.setattr(browser, "FLAGS", (*browser.FLAGS, rule, "--no-proxy-server"))
    with Desk() as desk:
        desk.open(f"http://office.test:{urlsplit(lot.url).port}/")
        desk.sees("begins with https://")
        assert desk.flaws("plain-http") == []


def test_a_sign_out_without_a_node_ends_the_session_when_a_node_answers(
    lot: AttendedLot, desk: Desk
) -> None:
    (cookie,) = desk.do("Network.getCookies")["cookies"]
    copy = Page(lot.last, f"{cookie['name']}={cookie['value']}")
    desk.do("Network.setBlockedURLs", urls=["*/v1/*"])
    desk.sees("Reload", ".status :is(a, button)")
    to_german_phone(desk)
    desk.click("Konto")
    desk.click("Abmelden")
    desk.sees("Sie sind hier abgemeldet", ".entrance")
    assert desk.flaws("signed-out-offline") == []
    assert copy.ask("/v1/lot").status == 200
    desk.do("Network.setBlockedURLs", urls=[])
    desk.do("Page.reload")
    desk.sees("Im Büro anmelden", ".entrance")
    until(lambda: copy.ask("/v1/lot").status == 401, "another node has ended the session")
