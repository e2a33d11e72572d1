"""A hotel imports its guests on three mornings, and answers questions only on the first."""

import shutil
from datetime import datetime, timedelta
from pathlib import Path

import pytest

from tests.support.polling import until
from tests.system.office.attended_lot import AttendedLot, attended_lot
from tests.system.office.browser import PROGRAM
from tests.system.office.desk import Desk, check

pytestmark = pytest.mark.skipif(shutil.which(PROGRAM) is None, reason=f"needs {PROGRAM}")

STAYS, CANCELS, NEXT_DAY, UNPAID, RETURNS = (f"QH{n}{n}{n}" for n in range(1, 6))
Booking = tuple[str, int, int, str]
"""The plate, the days of arrival and departure counted from today, and the status."""


def choose_bookings(desk: Desk, file: Path, *bookings: Booking) -> None:
    """Begin an import. Instead of the clock, the dates move from one morning to the next."""
    today = datetime.now().astimezone().date()
    lines = ["Guest,Arrival,Departure,Licence plate,Status,Category,Bay"]
    for plate, first, last, status in (("", 0, 2, "Confirmed"), *bookings):
        days = ",".join(str(today + timedelta(it)) for it in (first, last))
        lines.append(f"Party {plate[-1:] or 0},{days},{plate},{status},Double,B{plate[-1:] or 0}")
    file.write_text("\n".join(lines))
    desk.click("Import")
    desk.choose_file(file)


def confirm(desk: Desk) -> None:
    desk.click("Replace the group")
    desk.until("!document.querySelector('dialog')", "the import is done")


def admitted(lot: AttendedLot) -> set[str]:
    """The guests for whom the entrance opens. They leave again."""
    until(lambda: lot.last.ctl("digest").status == 0, "all nodes have the list")
    pulses = lot.pulses_at(1)
    for plate in (STAYS, CANCELS, NEXT_DAY, UNPAID, RETURNS):
        lot.arrive(plate, 1)
    until(lambda: lot.last.ctl("digest").status == 0, "all nodes have the cars")
    inside = {it["plate"] for it in lot.last.read("vehicles")["items"]}
    until(lambda: lot.pulses_at(1) == pulses + len(inside), "the barrier has opened for each")
    for plate in inside:
        lot.arrive(plate, 2)
    return inside


def test_three_mornings(tmp_path: Path) -> None:
    file = tmp_path / "arrivals.csv"
    with attended_lot(tmp_path) as lot, Desk() as desk:
        lot.last.read("set", "admit", "known")
        desk.look_like(1366, 768)
        lot.sign_in(desk, "reception", "attendant")
        desk.go_to("plates")

        choose_bookings(
            desk,
            file,
            *((it, 0, 4, "Confirmed") for it in (STAYS, CANCELS, UNPAID, RETURNS)),
            (NEXT_DAY, 2, 4, "Confirmed"),  # Still in the future if the test runs past midnight.
            ("QH999", 0, 2, "Cancelled"),
        )
        desk.fill("[name=group]", "guests")
        desk.click("Replace this group")
        desk.click("Preview")
        desk.click("Columns and options")
        for place, meaning in ((1, "holder"), (6, "ignore"), (7, "permit")):
            desk.fill(f".fields label:nth-child({place}) select", meaning)
        desk.fill(".fields label:nth-last-child(2) select", "day-first")
        check(desk, "hotel-question")
        for subject, answer in (
            ("“Arrival”", "The first valid day"),
            ("“Departure”", "The last valid day"),
            ("“Cancelled”", "These rows do not count"),
        ):
            desk.sees(subject, "#question")
            desk.click(answer)
            desk.click("Next")
        desk.sees("1 row has no car")
        confirm(desk)
        assert admitted(lot) == {STAYS, CANCELS, UNPAID, RETURNS}

        lot.daemons[0].read("list", "add", UNPAID, "--deny", "--reason", "unpaid bill")
        staying = [(it, -1, 3, "Confirmed") for it in (STAYS, UNPAID)]
        staying.append((NEXT_DAY, 0, 3, "Confirmed"))
        choose_bookings(desk, file, *staying, (CANCELS, -1, 3, "Cancelled"))
        desk.sees(f"A block denies these plates during their tickets: {UNPAID}")
        desk.sees("Day first")
        check(desk, "hotel-remembered")
        confirm(desk)
        assert admitted(lot) == {STAYS, NEXT_DAY}

        desk.evaluate("window.isOld = true")
        desk.do("Page.reload")
        desk.until("!window.isOld", "the page is loaded again")
        choose_bookings(desk, file, *staying[1:], (RETURNS, 0, 2, "Confirmed"))
        confirm(desk)
        assert admitted(lot) == {NEXT_DAY, RETURNS}
        guests = lot.last.read("list", "--group", "guests")["items"]
        assert [(it["access"], it["holder"], it["permit"]) for it in guests] == [
            ("allow", "Party 3", "B3"),
            ("deny", "Party 4", ""),
            ("allow", "Party 5", "B5"),
        ]

        assert [len(it["later"]) for it in guests] == [0, 1, 0]  # No old stay is left.

        stored = desk.evaluate("Object.values(localStorage).join()")
        assert [it for it in ("Cancelled", "Party", "QH", "Guest") if it in stored] == ["Cancelled"]
        choose_bookings(desk, file, *staying)
        desk.click("Forget the answers")
        desk.sees("Question 1 of")
        assert "guests" not in desk.evaluate("JSON.stringify(localStorage)")
        assert desk.faults() == []
