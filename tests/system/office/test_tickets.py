"""An attendant imports, renews and edits season tickets in a real browser."""

import re
import shutil
from collections.abc import Iterator
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

from tests.support.polling import until
from tests.system.office.attended_lot import AttendedLot, attended_lot
from tests.system.office.browser import PROGRAM
from tests.system.office.desk import Desk, check

pytestmark = pytest.mark.skipif(shutil.which(PROGRAM) is None, reason=f"needs {PROGRAM}")
TODAY = datetime.now().astimezone().date()
SOON, NEXT, END = (TODAY + timedelta(days=it) for it in (20, 21, 385))


@pytest.fixture(scope="module")
def lot(tmp_path_factory: pytest.TempPathFactory) -> Iterator[AttendedLot]:
    with attended_lot(tmp_path_factory.mktemp("office")) as running:
        yield running


@pytest.fixture
def desk(lot: AttendedLot) -> Iterator[Desk]:
    with Desk() as browser:
        browser.look_like(1366, 768)
        lot.sign_in(browser, f"desk-{len(lot.daemons[0].read('users')['items'])}", "attendant")
        yield browser
        assert browser.faults() == []


def listed(lot: AttendedLot, group: str) -> dict[str, Any]:
    return {it["plate"]: it for it in lot.daemons[0].read("list", "--group", group)["items"]}


def preview(desk: Desk, file: Path, group: str, *, replace: bool = False) -> None:
    desk.go_to("plates")
    desk.click("Import")
    desk.choose_file(file)
    desk.fill("[name=group]", group)
    if replace:
        desk.click("Replace this group")
    desk.click("Preview")
    desk.sees("at the barrier")


def check_filled(desk: Desk, name: str) -> None:
    """Like `check`, but in English only, because a change of the language empties a form."""
    for size in ((390, 844), (1366, 768)):
        desk.look_like(*size)
        assert desk.flaws(name) == []


def set_date(desk: Desk, name: str, day: object) -> None:
    script = f"""((it) => {{
        it.value = "{day}";
        return it.dispatchEvent(new Event("input", {{bubbles: true}}));
    }})(document.querySelector("[name={name}]"))"""
    desk.until(script, "the date is set")


def test_a_file_with_names_is_renewed_and_replaced(
    lot: AttendedLot, desk: Desk, tmp_path: Path
) -> None:
    file = tmp_path / "Dauerparker.csv"
    rows = [f"QY-AK {it}0;Bäckerei {it};Platz {it};{SOON}" for it in (11, 12, 13)]
    lines = ["Kennzeichen;Name;Stellplatz;Gültig bis", *rows, "HD-EF 56 (neu);Kiosk;;"]
    file.write_text("\n".join(lines), "cp1252")
    preview(desk, file, "season")
    desk.click("Columns and options")
    desk.fill(".fields label:nth-child(3) select", "reason")
    desk.sees("Stellplatz: note")
    check(desk, "preview")
    desk.click("Import")
    desk.sees("Imported: 3.")

    rows = [f"QYAK110,,{SOON},", f"QYAK110,{NEXT},{END},tue-thu", f"QYAK120,,{SOON},"]
    file.write_text("\n".join(("plate,from,until,days", *rows)))
    preview(desk, file, "season", replace=True)
    desk.sees("Lose their ticket: 1")
    desk.click("What is new for 1 plate")
    desk.sees("New: Bäckerei 11 · season · from")
    check(desk, "replace")
    lot.daemons[0].read("list", "add", "QYAK110", "--merge", "--permit", "P17")
    desk.click("Replace the group")
    desk.sees("The list has changed meanwhile")
    desk.click("Replace the group")
    desk.sees("Imported: 1. Removed: 1. Unchanged: 1.")
    renewed, _ = listed(lot, "season").values()
    facts = [(it["holder"], it["reason"], it["permit"]) for it in (renewed, *renewed["later"])]
    assert facts == [("Bäckerei 11", "Platz 11", "P17")] * 2
    desk.sees("Also: season")
    check(desk, "list")

    desk.do("Page.setDownloadBehavior", behavior="allow", downloadPath=str(tmp_path))
    desk.click("Download")
    until((saved := tmp_path / "known-plates.csv").exists, "the list is saved")
    assert re.match(f"(?s)\ufeffplate.*,{NEXT},{END},", saved.read_text())
    assert lot.daemons[0].read("list", "import", str(saved))["changes"] == []
    desk.click("Ending within")
    desk.fill("input.filter", "bäckerei")
    desk.sees("Bäckerei 12")
    assert "Bäckerei 11" not in desk.text()


def test_cancel_stops_an_import(lot: AttendedLot, desk: Desk, tmp_path: Path) -> None:
    file = tmp_path / "guests.csv"
    file.write_text("\n".join(f"QZ{it}" for it in range(600)))
    preview(desk, file, "guests")
    desk.do("Fetch.enable", patterns=[{"urlPattern": "*/list_rows"}])
    desk.click("Import")
    desk.sees("0 of 600 done")
    desk.press("Escape")
    desk.until("!document.querySelector('dialog')", "the dialog is closed")
    desk.do("Fetch.disable")
    desk.sees("Cancelled. Already imported: 30,")
    assert len(listed(lot, "guests")) == 30


@pytest.mark.parametrize("size", [(1366, 768), (390, 844)], ids=["desk", "phone"])
def test_the_monthly_jobs(lot: AttendedLot, size: tuple[int, int]) -> None:
    node, old, new, group = lot.daemons[0], f"OLD{size[0]}", f"NEW{size[0]}", f"g{size[0]}"
    add = ("list", "add", old, "--group", group, "--holder", "Example Ltd")
    node.read(*add, "--until", "2090-12-31")
    node.read(*add, "--from", "2091-01-01", "--days", "sat")
    with Desk() as desk:
        desk.look_like(*size)
        lot.sign_in(desk, group, "operator")
        desk.go_to("plates")
        desk.click(f"Change: {old}")
        desk.click(f"Change: {group}, until")
        desk.fill("[name=reason]", "bay 12")
        desk.click("Save")
        desk.sees("saved")
        desk.click(f"Change: {old}")
        desk.click("Move to another plate")
        desk.type("plate", new)
        assert desk.flaws("move") == []
        desk.click("Save")
        desk.sees(new, "table")
        (moved,) = listed(lot, group).values()
        assert [it["reason"] for it in (moved, *moved["later"])] == ["bay 12", ""]

        for label in (f"Change: {new}", f"Remove: {group}, from", "Remove"):
            desk.click(label)
        desk.sees("from Jan 1, 2091, 00:00 it counts as a visitor.", ".notices")
        desk.click(f"Change: {new}")
        desk.click(f"Change: {group}, until")
        set_date(desk, "until", "2089-01-03")
        desk.fill("[name=reason]", "moves out")
        assert desk.flaws("shorten") == []
        desk.click("Save")
        desk.sees("shorter time")
        ended = listed(lot, group)[new]
        assert (ended["until"][:4], ended["reason"], ended["later"]) == ("2089", "moves out", [])

        for gate in (1, 2):
            lot.arrive(new, gate)
        desk.go_to(f"car={new}")
        desk.sees("Left", ".story")
        desk.sees("Not inside", ".car")
        desk.click("Erase this car")
        desk.sees("Example Ltd", "dialog")
        assert desk.flaws("erase") == []
        desk.click("Erase")
        desk.sees("not a known plate", ".car")
        assert node.read("search", new)["items"] == []

        desk.click("Reports")
        desk.click("Month")
        desk.sees("peak of each day")
        assert desk.flaws("month") == []
        desk.click("Month before")
        desk.place_of("Month after")
        assert desk.faults() == []


def test_a_second_column_of_plates_needs_no_answer(
    lot: AttendedLot, desk: Desk, tmp_path: Path
) -> None:
    file = tmp_path / "residents.csv"
    file.write_text("Plate,Second car\nRES101 / RES102,RES103\n")
    preview(desk, file, "residents")
    desk.sees("several cars of one holder")
    desk.sees("Second car: plate")
    desk.click("Import")
    desk.sees("Imported: 3.")
    assert list(listed(lot, "residents")) == ["RES101", "RES102", "RES103"]


def admits(lot: AttendedLot, plate: str) -> bool:
    """Whether the barrier opens for this car, if only known plates may enter."""
    node = lot.daemons[0]
    node.read("set", "admit", "known")
    until(lambda: node.ctl("digest").status == 0, "all nodes have the list")
    is_admitted = node.ctl("enter", plate, 1).status == 0
    if is_admitted:
        node.read("exit", plate, 2)
    node.read("set", "admit", "all")
    return is_admitted


def test_a_resident_departs_with_all_plates_and_tags(lot: AttendedLot, desk: Desk) -> None:
    node, (car, second, tag) = lot.daemons[0], ("QD41", "QD42", "RFID10045874")
    for plate, holder in ((car, "Flat 4"), (second, "flat  4"), (tag, "Flat 4"), ("QD5", "Flat 5")):
        node.read("list", "add", plate, "--group", "flats", "--holder", holder, "--until", END)
    node.read("list", "add", tag, "--merge", "--from", "2090-01-01", "--until", "2090-12-31")
    desk.go_to("plates")
    desk.click(f"Change: {car}")
    desk.click("Change: flats")
    set_date(desk, "until", SOON)
    desk.sees(f"The holder can also enter with {second}, {tag}.")
    desk.click("End these too")
    check_filled(desk, "end-these-too")
    desk.click("Save")
    desk.sees(f"The same was done for {second}, {tag}.")
    assert "can still enter" not in desk.text()
    ends = {plate: it["ticket_ends"] for plate, it in listed(lot, "flats").items()}
    until(lambda: "Also: flats" not in desk.text(), "the list is loaded again")
    assert ends[car] == ends[second] == ends[tag] < ends["QD5"]

    for label in (f"Change: {car}", "Block", "Block these too", second):
        desk.click(label)
    check_filled(desk, "block-these-too")
    desk.click("Save")
    desk.sees(f"Flat 4 can still enter with {second}.")
    check(desk, "blocked")
    assert [admits(lot, it) for it in (car, second, tag)] == [False, True, False]

    for label in (f"Change: {car}", "Take off the list", "Remove these too"):
        desk.click(label)
    check_filled(desk, "remove-these-too")
    desk.press("Enter")
    desk.sees(f"The same was done for {second}.")
    assert list(listed(lot, "flats")) == ["QD5", tag]


def test_expired_entries_are_removed_together(lot: AttendedLot, desk: Desk) -> None:
    for plate, group in (("QE1", "left"), ("QE2", "left"), ("QE3", "due")):
        lot.daemons[0].read("list", "add", plate, "--group", group, "--until", "2020-01-01")
    desk.go_to("plates")
    desk.click("Expired")
    desk.click("Remove expired entries")
    desk.fill("[name=group]", "left")
    desk.sees("2 entries will be removed")
    check_filled(desk, "expired")
    lot.daemons[0].read("list", "add", "QE2", "--merge", "--until", END)
    desk.click("Remove")
    desk.sees("One expired entry has been removed")
    assert [*listed(lot, "left"), *listed(lot, "due")] == ["QE2", "QE3"]
