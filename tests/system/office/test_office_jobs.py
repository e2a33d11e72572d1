"""An attendant does his eight jobs in a real browser, and the node under him is killed midway."""

import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime, timedelta
from pathlib import Path

import pytest

from tests.support.polling import until
from tests.support.workbooks import workbook
from tests.system.office.attended_lot import attended_lot
from tests.system.office.browser import PROGRAM
from tests.system.office.desk import Desk

pytestmark = pytest.mark.skipif(shutil.which(PROGRAM) is None, reason=f"needs {PROGRAM}")
CLICKS_MAX = 3


@contextmanager
def job(desk: Desk) -> Iterator[None]:
    desk.clicks = 0
    yield
    assert desk.clicks <= CLICKS_MAX


def search(desk: Desk, text: str, plate: str) -> None:
    desk.press("/")
    desk.type("search", text)
    desk.sees(plate, ".results")
    desk.click(plate)
    desk.sees(plate, "h1")


def test_the_eight_jobs_survive_the_death_of_a_node(tmp_path: Path) -> None:
    with attended_lot(tmp_path) as lot, Desk() as desk:
        noon = f"{datetime.now().astimezone().date() - timedelta(days=7)}T12:00"
        lot.last.read("track", "QX LM 482", 1, "--time", noon)
        lot.arrive("QY T 9O51", 3)
        desk.look_like(1440, 900)
        lot.sign_in(desk, "day-desk", "attendant")
        lot.arrive("QX LM 482", 1)
        desk.sees("Not let in", ".gate")
        assert desk.requests("link_check") == 1
        assert "Set-up" not in desk.text()
        assert desk.violations() == []

        with job(desk):  # Find the car, and see why it was denied.
            search(desk, "lm 48", "QX LM 482")
            desk.sees("It counts as inside", ".story")
        with job(desk):
            desk.click("Let it in at North, in", times=2)
            desk.sees("Recorded by day-desk", ".story")
            until(lambda: lot.pulses_at(1), "the barrier is up")
            assert lot.pulses_at(1) == 1
        with job(desk):
            search(desk, "9o5", "QY T 9O51")
            desk.click("Correct the plate")
            desk.type("plate", "QY T 9051")
            desk.click("Correct")
            desk.sees("day-desk corrected QYT9O51 to QYT9051", ".story")
        until(lambda: lot.last.plates() == ["QXLM482", "QYT9051"], "the other nodes have both cars")

        lot.daemons[0].end()

        with job(desk):
            desk.click("Add to known plates")
            desk.type("group", "season")
            desk.click("Save")
            desk.sees("season, no end", ".car")
        desk.sees("lane-2", ".status small")
        desk.click("Gates")
        with job(desk):
            desk.click("Hold open or close: North, out")
            desk.click("Hold open")
            desk.click("Save")
            desk.sees("Held open by day-desk since")
            until(lambda: lot.pulses_at(2), "the barrier is up")
        with job(desk):
            desk.click("Set the count")
            desk.type("inside", "17")
            desk.click("Save")
            desk.sees("17 cars on 180 spaces")
            desk.sees("without a plate")
            desk.sees("Last count by hand: 17")
        with job(desk):
            desk.evaluate("window.print = () => { window.printed = document.body.innerText; }")
            desk.click("Reports")
            desk.click("Week before")
            desk.place_of("Week after")
            desk.click("Print")
            assert "1\nCars in" in desk.until("window.printed", "the week is printed")

        lot.last.wait_for("inside=17")
        assert [(it["plate"], it["group"]) for it in lot.last.read("list")["items"]] == [
            ("QYT9051", "season")
        ]
        assert lot.pulses_at(1) == 1
        assert (desk.faults(), desk.refusals()) == ([], [])


def test_a_car_that_is_probably_gone_is_found_only_by_the_search(tmp_path: Path) -> None:
    with attended_lot(tmp_path) as lot, Desk() as desk:
        lot.last.read("track", "QXLM482", 1, "--time", "29d")
        lot.arrive("QYT9051", 3)
        desk.look_like(1440, 900)
        lot.sign_in(desk, "day-desk", "attendant")
        desk.evaluate("location.hash = '#inside'")
        desk.sees("QYT9051", "table")
        assert "QXLM482" not in desk.text()
        search(desk, "lm 48", "QXLM482")
        desk.sees("Probably gone", ".car")


def test_a_ticket_is_imported_renewed_misread_and_found_in_the_past(tmp_path: Path) -> None:
    yesterday, last, first, end = (
        str(datetime.now().astimezone().date() + timedelta(days=it)) for it in (-1, 20, 21, 385)
    )
    tickets, renewal = tmp_path / "tickets.xlsx", tmp_path / "renewal.csv"
    sheet = [["Plate", "Name", "Valid until"], ["QZ-NZ 7197", "Example Ltd", last]]
    tickets.write_bytes(workbook(sheet).getvalue())
    renewal.write_text(f"Plate,Valid from,Valid until\nQZNZ7197,{first},{end}\n")
    with attended_lot(tmp_path) as lot, Desk() as desk:
        lot.last.read("set", "admit", "known")
        desk.look_like(1440, 900)
        lot.sign_in(desk, "day-desk", "attendant")
        desk.click("Known plates")
        for file, previewed, listed in (
            (tickets, "Will get in: 1", "Example Ltd"),
            (renewal, "What is new for 1 plate", "Ending within 30 days: 0"),
        ):
            desk.click("Import")
            desk.choose_file(file)
            desk.click("Preview")
            desk.sees(previewed, "dialog")
            desk.click("Import")
            desk.until("!document.querySelector('dialog')", "the import is done")
            desk.sees(listed, "main")

        lot.last.wait_for("synced")
        lot.last.read("track", "QZNZ7197", 1, "--time", f"{yesterday}T08:00")
        lot.last.read("exit", "QZNZ7197", 2, "--time", f"{yesterday}T14:00")
        lot.arrive("QZNZ7I97", 1)
        desk.until("document.title.includes('QZNZ7I97')", "the title names the driver")
        desk.click("Waiting: QZNZ7I97")
        desk.sees("Valid now")
        desk.click("Let in as QZNZ7197")
        until(lambda: lot.pulses_at(1), "the barrier is up")
        until(lambda: lot.last.plates() == ["QZNZ7197"], "the holder is inside")
        desk.until("!document.title.includes('QZNZ7I97')", "nobody waits")

        desk.click("Passages")
        desk.place_of("Show")
        for name, time in (("from", "13:45"), ("until", "14:15")):
            desk.evaluate(f"document.querySelector('[name={name}]').value = '{yesterday}T{time}'")
        desk.click("Show")
        for text in ("North, out", "14:00", "Example Ltd"):
            desk.sees(text, "tbody tr:only-child")
        assert (desk.faults(), desk.refusals()) == ([], [])
