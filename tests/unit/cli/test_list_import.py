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


@pytest.mark.parametrize(
    ("content", "has_table"),
    [(b"a,b\nKA314,MU907", True), (b"%PDF-1.7\n\0", False)],
    ids=["unclear", "no list"],
)
def test_a_refusal_shows_the_table_of_columns_only_if_the_rows_were_read(
    node: Importer, tmp_path: Path, content: bytes, has_table: bool
) -> None:
    (file := tmp_path / "list.csv").write_bytes(content)
    status, _, err = node.run("list", "import", file)
    assert (status, "the columns, with their values" in err) == (2, has_table)
