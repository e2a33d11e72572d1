"""Real faults of a car park, as its operator and its attendant see them."""

import re
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from parkingd.cli.demo.ports import free_port
from tests.support.http import fetch, json_headers
from tests.support.polling import until
from tests.system.office.attended_lot import AttendedLot, attended_lot
from tests.system.office.browser import PROGRAM
from tests.system.office.desk import Desk

pytestmark = pytest.mark.skipif(shutil.which(PROGRAM) is None, reason=f"needs {PROGRAM}")


@pytest.fixture
def lot(tmp_path: Path) -> Iterator[AttendedLot]:
    with attended_lot(tmp_path) as running:
        running.last.read("set", "admit", "known")
        yield running


@pytest.fixture
def desk() -> Iterator[Desk]:
    with Desk() as it:
        it.look_like(1366, 768)
        yield it
        assert it.faults() == []


def test_a_waiting_driver_does_not_hide_a_lane_that_is_down(
    lot: AttendedLot, desk: Desk, tmp_path: Path
) -> None:
    lot.sign_in(desk, "manager", "operator")
    lot.arrive("QX 71", 3)
    desk.sees("· River, in", ".status")
    break_first_relay(lot, tmp_path)
    for text in ("North, in: no car gets through.", "cable of its relay", "Driver waits"):
        desk.sees(text, ".status.is-critical")
    for text in ("North, in", "Out of service", "The barrier cannot be operated."):
        desk.sees(text, ".gate.is-down")
    assert desk.evaluate("document.title").startswith("(!) North, in: no car gets through.")
    assert desk.flaws("lane-down") == []
    desk.click("Account")
    desk.click("Deutsch")
    desk.press("Escape")
    desk.look_like(390, 844, dark=True)
    desk.sees("North, in: keine Durchfahrt.", ".status")
    assert desk.flaws("lane-down") == []
    desk.evaluate("document.querySelector('.status button').click()")
    desk.sees("Kritisch", "dialog .banner.is-bad")
    assert "Betreiber" not in desk.text()
    assert desk.flaws("warnings") == []


def test_a_lane_that_has_lost_only_its_tag_reader_is_not_out_of_service(
    lot: AttendedLot, desk: Desk, tmp_path: Path
) -> None:
    lot.sign_in(desk, "manager", "operator")
    file = tmp_path / "devices.toml"
    both = r'plates = [\1, { format = "tag", topic = "tag" }]'
    tables = re.sub(r"plates = (.*)", both, file.read_text(), count=1)
    file.write_text(f'mqtt.broker = "127.0.0.1:{free_port()}"\n{tables}')
    lot.last.read("devices", "apply", "--yes", str(file))
    desk.sees("North, in: tags do not open the barrier.", ".status.is-critical")
    desk.sees("Nothing arrives from the tag reader.", ".gate.is-down")
    assert "Out of service" not in desk.text()
    assert desk.flaws("tags-down") == []


def test_a_dead_machine_is_named_first_and_an_attendant_calls_the_operator(
    lot: AttendedLot, desk: Desk
) -> None:
    lot.sign_in(desk, "day-desk", "attendant")
    for daemon in lot.daemons[:2]:
        daemon.end()
    desk.sees("lane-1 is down or cut off. Tell your operator.", ".status.is-warn")
    desk.look_like(390, 844)
    assert desk.flaws("machine-down") == []


def test_an_operator_learns_where_to_make_the_missing_token(lot: AttendedLot, desk: Desk) -> None:
    lot.sign_in(desk, "manager", "operator")
    lot.last.read("token", "remove", "cameras")
    desk.sees("The cameras have no token yet. Make one under Set-up, Access.", ".status")
    assert desk.flaws("no-token") == []


def test_a_refused_camera_is_shown_at_its_device(lot: AttendedLot, desk: Desk) -> None:
    lot.sign_in(desk, "manager", "operator")
    fetch(lot.last.address("api"), "/v1/gates/3/plates", {"other": "A1"}, json_headers(lot.token))
    desk.go_to("devices=3")
    desk.sees("Camera: refused", ".places [aria-current]")
    assert desk.text().count("Camera: refused") == 1


def test_passages_tell_misread_early_and_unknown_cars_apart(lot: AttendedLot, desk: Desk) -> None:
    lot.last.read("list", "add", "QXAB1234")
    lot.last.read("list", "add", "QVIS11", "--from", "2090-01-01")
    until(lambda: lot.last.ctl("digest").status == 0, "all nodes have the list")
    for plate, gate in (("QXA81234", 1), ("QVIS11", 3), ("QZZ987", 1)):
        lot.arrive(plate, gate)
    lot.last.read("list", "remove", "QVIS11")
    lot.sign_in(desk, "manager", "operator")
    desk.go_to("passages")
    for text in ("resembled one on the list", "had not begun yet", "was like none on it"):
        desk.sees(text, "table")
    assert desk.flaws("denials") == []


def test_the_set_up_is_explained_in_plain_words(
    lot: AttendedLot, desk: Desk, tmp_path: Path
) -> None:
    lot.sign_in(desk, "manager", "operator")
    desk.go_to("notifications")
    desk.click("Add a recipient")
    desk.type("name", "boss")
    desk.fill("[name=url]", "boss@example.org")
    desk.press("Enter")
    desk.sees("needs a mailbox to send from", "dialog")
    assert desk.flaws("mail-address") == []
    desk.fill("[name=url]", f"json://127.0.0.1:{free_port()}/")
    desk.press("Enter")
    desk.sees("Now send a test")
    break_first_relay(lot, tmp_path)
    desk.go_to("gates")
    desk.sees("manager changed the notifications to boss", ".changes")
    desk.sees("changed the devices of North, in", ".changes")
    assert "host" not in desk.text()


def break_first_relay(lot: AttendedLot, root: Path) -> None:
    file = root / "devices.toml"
    file.write_text(re.sub(r":\d+", f":{free_port()}", file.read_text(), count=1))
    lot.last.read("devices", "apply", "--yes", str(file))
