"""The requests of `list import` at a scripted node, and what the command prints."""

from pathlib import Path

import pytest

from parkingd.carpark.operator import list_writes
from tests.sim.models.list_imports import Failing, Import, Importer
from tests.support.ruled_lots import lot_with

STAFF = {"group": "staff", "replace": True}


@pytest.fixture
def node(tmp_path: Path) -> Importer:
    return Importer(*lot_with("a"), tmp_path)


def listed(node: Importer) -> list[str]:
    return [it["plate"] for it in node.http("list")["items"]]


def test_a_failed_removal_stops_the_import(node: Importer) -> None:
    node.command(Import("OLD1\nOLD2", **STAFF))
    failing = Failing("list_rows", 2, is_carried_out=False)
    status, _ = node.send("command", Import("NEW1", **STAFF), failing)
    assert status != 0
    assert listed(node) == ["NEW1", "OLD1", "OLD2"]


def test_an_unchanged_file_sends_no_row(node: Importer) -> None:
    file, refused = Import("KA1\nKA2", **STAFF), Failing("list_rows", 1, is_carried_out=False)
    assert node.send("command", file, refused)[0] != 0
    node.command(file)
    assert node.send("command", file, Failing("list_rows", 1, is_carried_out=False))[0] == 0


def test_a_row_that_the_node_refuses_says_nothing_of_removals_if_there_are_none(
    node: Importer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(list_writes, "LISTED_MAX", 1)
    status, result = node.command(Import("NEW1\nNEW2"))
    assert (status, result["warnings"]) == (1, [])


def test_a_second_block_of_a_plate_is_described(node: Importer, tmp_path: Path) -> None:
    node.command(Import("plate,status\nKA314,overdue", words=("overdue=deny",)))
    (file := tmp_path / "blocked.csv").write_text("KA314")
    _, _, err = node.run("list", "import", file, "--deny")
    assert "changed KA314: gets a block" in err


def run(node: Importer, tmp_path: Path, text: str, *flags: str) -> tuple[int, str]:
    (file := tmp_path / "list.csv").write_text(text)
    status, _, err = node.run("list", "import", file, *flags)
    return status, err.replace(str(file), "list.csv")


def test_a_refused_file_changes_nothing_and_has_all_questions(
    node: Importer, tmp_path: Path
) -> None:
    text = "Plate,On hold,Type\nAB123,no,Staff\nCD456,yes,Xyz\n"
    status, err = run(node, tmp_path, text)
    assert (status, listed(node)) == (2, [])
    assert '--column blocked="On hold"' in err
    assert "--column group=Type" in err
    assert run(node, tmp_path, text, "--column=blocked=On hold", "--column=group=Type")[0] == 0


def test_a_row_that_is_not_understood_fails_alone_and_removes_nobody(
    node: Importer, tmp_path: Path
) -> None:
    node.command(Import("OLD1", **STAFF))
    text = "Plate,Status\nAB123,active\nCD456,resting\n"
    status, err = run(node, tmp_path, text, "--group=staff", "--replace")
    assert (status, listed(node)) == (1, ["AB123", "OLD1"])
    assert "list.csv:3: CD456: 'resting' in the column 'Status' is not understood" in err
    assert "(line 3): add --word resting=deny or --word resting=allow" in err
    (question,) = node.command(Import(text))[1]["questions"]
    assert (question["kind"], question["values"], question["lines"]) == ("word", ["resting"], [3])


@pytest.mark.parametrize("route", ["command", "preview"])
def test_the_groups_of_the_car_park_need_no_answer(node: Importer, route: str) -> None:
    node.http("list_add", plate="OLD1", group="Bakery")
    node.ctl("set", "spaces", "20")
    node.ctl("set", "spaces", "5", "--group", "Dentist")
    node.ctl("set", "limit", "5", "--group", "Florist")
    node.send(route, Import("plate,group\nA1,Bakery\nA2,Dentist\nA3,Florist\n"))
    assert listed(node) == ["A1", "A2", "A3", "OLD1"]


def test_the_group_of_a_block_is_not_understood_as_that_of_a_ticket(node: Importer) -> None:
    node.http("list_add", plate="OLD1", group="Debtors", access="deny")
    assert node.command(Import("plate,group\nA1,Debtors\n"))[0] == 2


@pytest.mark.parametrize("mode", [(), ("--dry-run",)])
def test_a_cut_off_file_removes_nobody_until_the_number_is_given(
    node: Importer, tmp_path: Path, mode: tuple[str, ...]
) -> None:
    node.command(Import("\n".join(f"OLD{n}" for n in range(9)), **STAFF))
    flags = "--group=staff", "--replace"
    status, err = run(node, tmp_path, "OLD0\nNEW1\n", *flags, *mode)
    assert (status, len(listed(node))) == (1, 9 if mode else 10)
    assert err.endswith("add --max-removals 8\n")
    assert run(node, tmp_path, "OLD0\nNEW1\n", *flags, "--max-removals=8")[0] == 0
    assert listed(node) == ["NEW1", "OLD0"]


@pytest.mark.parametrize("flags", [("--max-removals=0",), ("--replace", "--max-removals=-1")])
def test_a_senseless_limit_of_removals_is_refused(
    node: Importer, tmp_path: Path, flags: tuple[str, ...]
) -> None:
    status, err = run(node, tmp_path, "A1\n", "--group=staff", *flags)
    assert (status, "--max-removals" in err) == (2, True)


def test_only_the_changes_that_were_made_are_printed(
    node: Importer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    node.command(Import("OLD1", **STAFF))
    monkeypatch.setattr(list_writes, "LISTED_MAX", 2)
    _, err = run(node, tmp_path, "NEW1\nNEW2\n", "--group=staff", "--replace")
    assert listed(node) == ["NEW1", "OLD1"]
    assert "added NEW1: a ticket, group staff\n1 added, 0 changed, 0 removed" in err
