"""The list of known plates on three shared real daemons."""

from pathlib import Path

import pytest

from tests.support.harness import Daemon
from tests.support.polling import until


@pytest.mark.slow
def test_a_list_from_a_file_decides_at_every_gate(trio: tuple[Daemon, ...], tmp_path: Path) -> None:
    gary, diane, joe = trio
    file = tmp_path / "season.csv"
    lines = [f"KNOWN{number};season;" for number in range(1_500)]
    file.write_text("\n".join(["Kennzeichen;Gruppe;Status", *lines, "KNOWN-X;;gesperrt"]))
    assert gary.read("list", "import", str(file), "--reason", "unpaid")["accepted"] == 1_501
    assert gary.read("list", "import", str(file), "--reason", "unpaid")["skipped"] == 1_501
    until(lambda: len(joe.read("list")["items"]) == 1_501, "joe has the list")
    assert len(diane.read("list", "--group", "Season")["items"]) == 1_500
    for gate in range(1, 5):
        said = diane.read("enter", f"known {gate}", gate)
        assert (said["decision"], said["group"]) == ("admitted", "season")
        denied = diane.ctl("enter", "KNOWNX", gate).document
        assert (denied["reason"], denied["hint"]) == ("plate_denied", "unpaid")
    joe.read("set", "spaces", 10, "--group", "season")
    until(lambda: gary.read("lot")["groups"], "gary knows the spaces of the group")
    (group,) = gary.read("lot")["groups"]
    assert (group["group"], group["spaces"], group["inside"]) == ("season", 10, 4)
    joe.read("set", "spaces", 0, "--group", "season")
    joe.read("list", "remove", "KNOWNX")
    until(lambda: len(gary.read("list")["items"]) == 1_500, "gary has taken it off")


@pytest.mark.slow
def test_forget_names_the_other_plate_of_a_moved_entry(trio: tuple[Daemon, ...]) -> None:
    gary = trio[0]
    gary.read("list", "add", "FIRST1", "--reason", "flat 2")
    gary.read("list", "move", "FIRST1", "SECOND2")
    gary.read("list", "move", "SECOND2", "THIRD3")
    until(lambda: "THIRD3" in gary.ctl("log", "--plate", "SECOND2").out, "the journal has it")
    (remark,) = gary.read("forget", "SECOND2")["remarks"]
    assert (remark["code"], remark["values"]) == ("moved_plates_kept", {"plates": "FIRST1, THIRD3"})
    gary.read("forget", "THIRD3")
