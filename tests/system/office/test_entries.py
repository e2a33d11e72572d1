"""The office shows a plate as its entries, and each dialog changes only the entry that it names."""

import shutil
from collections.abc import Iterator
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

from parkingd.core.plates.normalization import REGION_MARK
from tests.system.office.browser import PROGRAM
from tests.system.office.desk import Desk, check
from tests.system.office.timed_site import WEEKDAYS, Site, complaint, enter, pick, save, timed_site

pytestmark = pytest.mark.skipif(shutil.which(PROGRAM) is None, reason=f"needs {PROGRAM}")

SEASON = ("--group", "season", "--holder", "Example Ltd", "--until", "2090-12-31")


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    with timed_site(tmp_path) as running:
        running.sign_in("attendant")
        yield running


def entries(site: Site, plate: str) -> list[dict[str, Any]]:
    """The entries of exactly this plate, the deciding one first."""
    texts = ("access", "group", "reason", "holder", "permit", "block_source", "is_booking")
    fields = (*texts, "valid_from", "until", "days", "hours", "zone")
    items = (it for it in site.node.read("list")["items"] if it["plate"] == plate)
    return [
        {name: it.get(name) for name in fields} for item in items for it in (item, *item["later"])
    ]


def state(site: Site, plate: str) -> str:
    (found,) = (it for it in site.node.read("search", plate)["items"] if it["match"] == "exact")
    return str(found["listed"]["state"])


def open_plate(desk: Desk, plate: str, *labels: str, **fields: str) -> None:
    desk.go_to("gates")  # The list is then loaded again.
    desk.go_to("plates")
    enter(desk, f"Change: {plate}", *labels, **fields)


def confirm(desk: Desk, *labels: str) -> None:
    enter(desk, *labels)
    desk.until("!document.querySelector('dialog')", "the dialog is closed")


def book(site: Site, plate: str, first_day: int, count: int = 1) -> None:
    """Books single nights from 14:00 to 11:00, as a hotel's program does."""
    for day in range(first_day, first_day + count):
        start = site.friday + timedelta(days=day, hours=14)
        dates = {
            "valid_from": start.isoformat(),
            "until": (start + timedelta(hours=21)).isoformat(),
        }
        body = {"plate": plate, "only_group": "hotel", **dates}
        script = f"import('./static/api/client.js').then((it) => it.post('list_add', {body!r}))"
        answer = site.desk.do("Runtime.evaluate", expression=script, awaitPromise=True)
        assert "exceptionDetails" not in answer


def preview(desk: Desk, file: Path, text: str) -> None:
    file.write_text(text)
    desk.go_to("plates")
    desk.click("Import")
    desk.choose_file(file)


def test_the_sentence_says_what_the_barrier_does_and_when_that_changes(site: Site) -> None:
    node, desk = site.node, site.desk
    node.read("list", "add", "AB1", *WEEKDAYS)
    node.read("list", "add", "AB2")
    node.read("list", "add", "AB2", "--deny", "--from", site.date(2), "--until", site.date(2))
    open_plate(desk, "AB1")
    desk.sees("accepts this car's ticket; from 19:00 it counts as a visitor.", ".outlook")
    desk.sees("Decides now")
    open_plate(desk, "AB2")
    desk.sees("accepts this car's ticket; from Sunday, 00:00 it is blocked.", ".outlook")

    site.leap_to(20)
    open_plate(desk, "AB1")
    desk.sees("treats this car as a visitor; from Monday, 07:00 its ticket applies.", ".outlook")
    assert "Decides now" not in desk.text()
    node.read("set", "admit", "known")
    desk.sees("visitors may not come in; from Monday, 07:00 its ticket applies.", ".outlook")
    node.read("set", "admit", "all", "--days", "sat", "--hours", "9-14")
    desk.sees("visitors may not come in; from Saturday, 09:00 they may.", ".outlook")
    assert site.meets("AB1") != "admitted"

    node.read("list", "add", "AB1", "--deny")
    desk.go_to("car=AB1")
    desk.sees("denies this car, because it is blocked, and no change is due.", ".car")


def test_each_entry_has_its_own_actions(site: Site, tmp_path: Path) -> None:
    node, desk = site.node, site.desk
    node.read("list", "add", "AB1", *SEASON, *WEEKDAYS, "--permit", "P17", "--zone", "Europe/Rome")
    book(site, "AB1", 8)
    node.read("list", "add", "AB1", "--deny", "--reason", "unpaid", "--until", "3d")
    (file := tmp_path / "accounts.csv").write_text("Plate,Status\nAB1,Blocked\n")
    node.read("list", "import", str(file))
    before = entries(site, "AB1")
    open_plate(desk, "AB1")
    desk.sees("Block Decides now", ".entries li")
    desk.sees("unpaid", ".entries li")
    desk.sees("The next import may set it again", ".entries li:nth-child(2)")
    desk.sees("Booking · hotel", ".entries li:nth-child(4)")
    check(desk, "entries")
    desk.press("Escape")

    labels = ("blocked, until", "blocked, no end", "season", "booking")
    for label in labels:
        open_plate(desk, "AB1", f"Change: {label}")
        check(desk, f"entry-{label.replace(' ', '')}")
        save(desk, reason="seen")
    assert entries(site, "AB1") == [it | {"reason": "seen"} for it in before]

    open_plate(desk, "AB1", "Lift the block: blocked, until", "Cancel")
    confirm(desk, "Lift the block: blocked, until", "Lift the block")
    desk.sees("because it is blocked, and no change is due", ".notices")
    open_plate(desk, "AB1", "Lift the block")
    desk.sees("The next import may set it again", "dialog")
    confirm(desk, "Lift the block")
    desk.sees("accepts this car's ticket", ".notices")
    open_plate(desk, "AB1")
    confirm(desk, "Remove: booking", "Remove")
    assert entries(site, "AB1") == [it | {"reason": "seen"} for it in before if it["days"]]
    desk.go_to("car=AB1")
    desk.sees("kim lifted a block of AB1", ".story")
    desk.sees("kim removed an entry of AB1", ".story")


def test_an_extra_day_leaves_the_ticket(site: Site) -> None:
    desk = site.desk
    site.node.read("list", "add", "AB1", *SEASON, *WEEKDAYS, "--permit", "P17")
    (ticket,) = entries(site, "AB1")
    open_plate(desk, "AB1", "Add a ticket", days="sat")
    pick(desk, valid_from="0027-01-01")
    assert complaint(desk)[0] == "valid_from"
    pick(desk, valid_from=site.date(2), until=site.date(1))
    desk.click("Save")
    desk.sees("The last day is before the first.", "dialog [role=alert]")
    pick(desk, valid_from=site.date(1))
    save(desk)
    kept, extra = entries(site, "AB1")
    assert kept == ticket
    assert extra | {"valid_from": None, "until": ticket["until"]} == ticket | {"days": "sat"}
    assert datetime.fromisoformat(extra["until"]) == site.friday + timedelta(days=2)

    open_plate(desk, "AB1", "Add a ticket")
    pick(desk, valid_from=site.date(8), until=site.date(8))
    save(desk)
    desk.sees("its days and hours do not occur between its dates", ".notices")

    open_plate(desk, "AB1", "Add a ticket")
    pick(desk, until="2020-12-31")
    save(desk)
    desk.sees("It has already expired.", ".notices")


def test_adding_a_listed_plate_leads_to_its_entries(site: Site) -> None:
    desk = site.desk
    site.node.read("list", "add", "AB1", *SEASON)
    (ticket,) = entries(site, "AB1")
    desk.go_to("plates")
    enter(desk, "Add a plate", plate="ab-1", group="guests")
    pick(desk, until=site.date(3))
    desk.click("Save")
    desk.sees("AB1 is already listed")
    check(desk, "listed-already")
    assert entries(site, "AB1") == [ticket]
    save(desk, "Add a ticket")
    kept, visit = entries(site, "AB1")
    assert (kept, visit["group"], visit["holder"]) == (ticket, "guests", "Example Ltd")
    assert datetime.fromisoformat(visit["until"]) == site.friday + timedelta(days=4)

    enter(desk, "Add a plate", plate="CD2")
    pick(desk, until=site.date(0))
    save(desk, "Block this plate")
    desk.sees("it is blocked; from Saturday, 00:00 it counts as a visitor.", ".notices")


def test_a_shortened_block_gives_the_days_back_to_the_ticket(site: Site) -> None:
    desk = site.desk
    site.node.read("list", "add", "AB1", *SEASON)
    (ticket,) = entries(site, "AB1")
    open_plate(desk, "AB1", "Block")
    pick(desk, until=site.date(30))
    save(desk)
    open_plate(desk, "AB1", "Change: blocked")
    pick(desk, until=site.date(0))
    save(desk)
    desk.sees("it is blocked; from Saturday, 00:00 its ticket applies.", ".notices")
    assert (site.meets("AB1"), entries(site, "AB1")[1:]) == ("plate_denied", [ticket])
    site.leap_to(25)
    assert state(site, "AB1") == "valid"


def test_a_ticket_that_is_added_during_a_block_is_a_ticket(site: Site) -> None:
    desk = site.desk
    site.node.read("list", "add", "AB1", "--deny", "--until", site.date(0), "--reason", "unpaid")
    (block,) = entries(site, "AB1")
    open_plate(desk, "AB1", "Add a ticket")
    pick(desk, valid_from=site.date(1), until=site.date(30))
    save(desk)
    kept, ticket = entries(site, "AB1")
    assert (kept, ticket["access"], ticket["reason"]) == (block, "allow", "")
    site.leap_to(25)
    assert state(site, "AB1") == "valid"


def test_a_dialog_does_not_undo_what_was_changed_meanwhile(site: Site) -> None:
    node, desk = site.node, site.desk
    node.read("list", "add", "AB1", *SEASON)
    node.read("list", "add", "AB2", *SEASON)
    other = entries(site, "AB2")
    open_plate(desk, "AB1", "Change: season", reason="moves out")
    pick(desk, until=site.date(3))
    desk.click("End these too")
    node.read("list", "add", "AB1", "--until", "2091-12-31")
    renewed = entries(site, "AB1")
    desk.click("Save")
    desk.sees("nothing was saved. Now: season, until Dec 31, 2091.", "dialog [role=alert]")
    assert desk.evaluate("document.querySelector('[name=reason]').value") == "moves out"
    assert desk.flaws("outdated") == []
    assert (entries(site, "AB1"), entries(site, "AB2")) == (renewed, other)

    node.read("list", "add", "AB1", "--deny", "--reason", "unpaid")
    enter(desk, "Cancel", "Lift the block")
    node.read("list", "add", "AB1", "--deny", "--merge", "--reason", "stolen")
    desk.click("Lift the block")
    desk.sees("nothing was saved. Now: blocked", "dialog [role=alert]")
    assert state(site, "AB1") == "blocked"

    enter(desk, "Cancel", "Lift the block")
    node.read("list", "unblock", "AB1")
    confirm(desk, "Lift the block")
    desk.sees("accepts this car's ticket", ".notices")


def test_each_spelling_keeps_its_own_entries(site: Site) -> None:
    node, desk, german = site.node, site.desk, f"AB1{REGION_MARK}D"
    node.read("list", "add", "AB1", "--region", "D", *SEASON)
    node.read("list", "add", "AB1", "--deny")
    open_plate(desk, german)
    desk.sees("because it is blocked", ".outlook")
    desk.sees("AB1", ".entries li .plate")
    save(desk, "Change: blocked", reason="stolen")
    assert [[it["reason"] for it in entries(site, key)] for key in ("AB1", german)] == [
        ["stolen"],
        [""],
    ]
    open_plate(desk, german, "Take off the list")
    desk.sees("all tickets, bookings and blocks", "dialog")
    confirm(desk, "Remove")
    assert node.read("list")["items"] == []


def test_removing_a_holders_other_tickets_leaves_their_blocks(site: Site) -> None:
    for plate in ("AB1", "AB2"):
        site.node.read("list", "add", plate, *SEASON)
    site.node.read("list", "add", "AB2", "--deny", "--days", "sun")
    open_plate(site.desk, "AB1")
    enter(site.desk, "Remove: season", "Remove these too")
    site.desk.press("Enter")
    site.desk.sees("The same was done for AB2.")
    assert [entries(site, "AB1"), [it["access"] for it in entries(site, "AB2")]] == [[], ["deny"]]


def test_many_bookings_hide_no_other_entry(site: Site) -> None:
    desk = site.desk
    site.node.read("list", "add", "AB1", *SEASON, *WEEKDAYS)
    book(site, "AB1", 1, 200)
    site.node.read("list", "add", "AB1", "--deny", "--from", site.date(300))
    desk.go_to("plates")
    desk.sees("Also: blocked", "table")
    check(desk, "bookings-list")
    desk.click("and 199 more")
    desk.sees("Block", ".entries li:nth-child(2)")
    check(desk, "bookings")
    last = site.friday + timedelta(days=200)
    label = f"Remove: booking (hotel), from {last:%b} {last.day}, {last.year}"
    confirm(desk, "197 more bookings", label, "Remove")
    starts = [it["valid_from"] for it in entries(site, "AB1") if it["is_booking"]]
    assert (len(starts), datetime.fromisoformat(max(starts)) < last) == (199, True)
    desk.go_to("car=AB1")
    desk.sees("07:00-19:00; blocked, from", ".car")
    desk.sees("and 198 more", ".car")
    check(desk, "bookings-car")


def test_a_plate_is_expired_only_if_all_its_entries_are(site: Site) -> None:
    for plate in ("AB1", "AB2"):
        site.node.read("list", "add", plate, "--until", "2020-12-31")
    site.node.read("list", "add", "AB1", "--deny", "--from", site.date(5))
    site.desk.go_to("plates")
    site.desk.click("Expired 1")
    site.desk.sees("Remove expired entries")
    assert [it in site.desk.text() for it in ("AB1", "AB2")] == [False, True]


@pytest.mark.parametrize("word", ["Suspended", "Blocked"])
def test_the_next_file_lifts_the_block_of_a_word(site: Site, tmp_path: Path, word: str) -> None:
    desk, file = site.desk, tmp_path / "residents.csv"
    preview(desk, file, f"Plate,Status\nRES101,{word}\nRES102,Active\n")
    desk.click("Preview")
    if is_unknown := word == "Suspended":
        enter(desk, "These cars are blocked", "Next")
    desk.sees("Will be blocked: 1")
    confirm(desk, "Import")
    assert site.meets("RES101") == "plate_denied"
    preview(desk, file, "Plate,Status\nRES101,Active\nRES102,Active\n")
    if not is_unknown:  # A file with remembered answers goes straight to its preview.
        desk.click("Preview")
    desk.sees("Goes: blocked")
    check(desk, "import-lifts")
    confirm(desk, "Import")
    desk.sees("Imported: 1. Removed: 0. Unchanged: 1.")
    assert [it["access"] for it in entries(site, "RES101")] == ["allow"]


def test_a_blocked_row_blocks_although_its_date_has_passed(site: Site, tmp_path: Path) -> None:
    text = "Plate,Status,Expiry date\nRES101,Blocked,2020-12-31\nRES102,Active,2090-12-31\n"
    preview(site.desk, tmp_path / "residents.csv", text)
    site.desk.click("Preview")
    site.desk.sees("Will be blocked: 1")
    confirm(site.desk, "Import")
    assert site.meets("RES101") == "plate_denied"


def test_an_imported_renewal_applies_after_an_attendants_block(site: Site, tmp_path: Path) -> None:
    desk = site.desk
    site.node.read("list", "add", "RES101", "--until", site.date(0))
    site.node.read("list", "add", "RES101", "--deny", "--until", site.date(1))
    preview(desk, tmp_path / "renewals.csv", "Plate,Until\nRES101,2090-12-31\n")
    desk.click("Preview")
    desk.sees("A block denies these plates during their tickets: RES101")
    desk.sees("Will be blocked: 1")
    desk.click("What is new for 1 plate")
    desk.sees("→ until Dec 31, 2090")
    confirm(desk, "Import")
    site.leap_to(25)
    assert state(site, "RES101") == "blocked"
    site.leap_to(49)
    assert state(site, "RES101") == "valid"


def test_all_changes_of_a_plate_fit_into_one_request(site: Site, tmp_path: Path) -> None:
    """The 480 rows of the last plate and the 25 before them are too many for one request."""
    desk, file = site.desk, tmp_path / "days.csv"
    header = "plate,from,until,note\n"
    days = "".join(f"ZZ999,{site.date(it)},{site.date(it)},old\n" for it in range(1, 241))
    file.write_text(header + days)
    site.node.read("list", "import", str(file))
    others = "".join(f"AB{it},,,\n" for it in range(100, 125))
    preview(desk, file, header + others + days.replace("old", "new"))
    desk.click("Preview")
    desk.click("What is new for 26 plates")
    desk.sees("And 232 more.")
    confirm(desk, "Import")
    desk.sees("Imported: 26.")
    assert [it["reason"] for it in entries(site, "ZZ999")] == ["new"] * 240
