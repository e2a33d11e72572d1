"""Several entries at once: those of one holder, and those that have expired."""

import pytest

from parkingd.carpark.api.commands import ForgetPlate, MoveTicket, UnlistPlate
from parkingd.carpark.api.outcomes import Change
from tests.sim.models.entrances import Entrances
from tests.support.ruled_lots import lot_with
from tests.support.scripted import Stage
from tests.support.tickets import PLATE, add, items


def named(change):
    return [it.values["plates"] for it in change.warnings if it.code == "holder_has_others"]


@pytest.mark.parametrize("admission", ["local", "strong"])
@pytest.mark.parametrize(
    ("change", "expected"),
    [
        (lambda a: add(a, access="deny"), ["RFID1004, SOON1"]),
        (lambda a: add(a, access="deny", merge=True), ["RFID1004, SOON1"]),
        (lambda a: add(a, end=30, merge=True), ["RFID1004"]),
        (lambda a: a.ask(UnlistPlate(PLATE), Change), ["RFID1004, SOON1"]),
        (lambda a: a.ask(ForgetPlate(PLATE, 0), Change), ["RFID1004, SOON1"]),
        (lambda a: add(a, end=400, merge=True), []),
        (lambda a: a.ask(MoveTicket(PLATE, "NEW1"), Change), []),
        (lambda a: a.ask(UnlistPlate("NOBODY1"), Change), []),
    ],
)
def test_a_loss_of_access_names_the_entries_that_still_admit_the_holder(
    admission, change, expected
):
    (a,) = Stage().found("a", admission=admission)
    add(a, end=300, holder="Flat 4")
    add(a, plate="RFID1004", holder="flat  4")
    add(a, plate="SOON1", end=30, holder="Flat 4")
    add(a, plate="OVER1", end=-1, holder="Flat 4")
    add(a, plate="DENIED1", access="deny", holder="Flat 4")
    add(a, plate="SOLD1", holder="Flat 4")
    add(a, plate="SOLD1", holder="Flat 40")
    add(a, plate="NOBODY1")
    add(a, plate="NOBODY2")
    assert named(change(a)) == expected


def test_the_warning_about_a_company_stays_short():
    (a,) = lot_with("a")
    rows = [{"plate": f"VAN{it}", "holder": "Example Ltd"} for it in range(30)]
    Entrances(a).http("list_rows", rows=rows)
    (plates,) = named(a.ask(UnlistPlate("VAN7"), Change))
    assert (plates.count("VAN"), plates[-3:]) == (10, "...")


@pytest.mark.parametrize("admission", ["local", "strong"])
def test_expired_entries_are_removed_by_group_and_age_in_batches(admission, monkeypatch):
    monkeypatch.setattr("parkingd.carpark.operator.known_plates.IMPORT_ROWS_MAX", 1)
    a, b = Stage().found("a", "b", admission=admission)
    for plate, end, group in (("A1", -40, "a"), ("A2", -2, "a"), ("B1", -2, "b"), ("C1", -2, "")):
        add(a, end=end, plate=plate, group=group)
    add(a, plate="A1\u02d0D", group="a")
    add(a, plate="BLOCK1", access="deny")
    add(a, until_ms=a.now.wall_ms + 500)
    add(a, 30, 60)
    a.stage.pass_ms(1_000)
    desk = Entrances(a)
    for flags, left in ((["--until=30d"], "A2 B1 C1"), (["--group=A"], "B1 C1"), ([], "")):
        done = desk.ctl("list", "remove", "--expired", *flags)
        assert [it["plate"] for it in desk.ctl("list", "--expired")["items"]] == left.split()
    assert done["what"] == "expired entries removed: 2"
    assert [it["plate"] for it in items(b)] == ["A1\u02d0D", "BLOCK1", PLATE]


def test_an_import_names_only_the_entries_that_its_file_lacks(tmp_path):
    (a,) = lot_with("a")
    for plate in (PLATE, "MU907", "RFID1004"):
        add(a, plate=plate, holder="Flat 4")
    (file := tmp_path / "list.csv").write_text(f"plate,blocked\n{PLATE},yes\nMU907,no\n")
    warnings = Entrances(a).ctl("list", "import", file)["warnings"]
    assert [it for it in warnings if "holder" in it] == [
        "the holder 'Flat 4' can still enter with RFID1004"
    ]
