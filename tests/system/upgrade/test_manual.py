"""The commands of docs/operate/upgrading.md, typed on two machines.

The installers and the daemons are real. The machines are temporary roots, so systemd, sudo and pip
are stand-ins, and the car park has no shared address.
"""

import os
import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Final

import pytest

from parkingd import __version__
from tests import ROOT
from tests.support.markdown import blocks, blocks_under, inline
from tests.support.polling import until
from tests.system.deploy.temporary_root.clone import Clone
from tests.system.deploy.temporary_root.machine import Machine, blank_machine
from tests.system.upgrade.release import COMMITS, PREVIOUS, Release

pytestmark = [
    pytest.mark.skipif(os.geteuid() != 0, reason="a temporary root needs root"),
    pytest.mark.timeout(900),
]

PAGE: Final = ROOT / "docs/operate/upgrading.md"
STEPS: Final = ("1. Back up each machine", "2. Upgrade each machine", "3. Check each machine")
WAY_BACK: Final = "The way back"
INSTALLERS_BACKUP: Final = "var/lib/parkingd/before-upgrade.db"
MIGRATE: Final = f"""{sys.executable} -c '
from pathlib import Path
from parkingd.storage.state.database import Database
Database.open(Path("/var/lib/parkingd/parkingd.db")).close()'
"""
"""What a node of this version does before its start fails."""

BEFORE_THE_UPGRADE: Final = (
    "track STAYS1 1",
    "track LEAVES2 1",
    "track RETURNS3 1 --region F",
    "track --no-plate 1",
    "list add KEPT1 --holder Miller,Ann --days mon-fri --hours 7-19",
    "list add REMOVED2 --group season",
    "list add REMOVED3 --region F",
    "list add RENEWED4 --until 2090-12-31",
    "list add RENEWED4 --merge --from 2092-01-01 --until 2092-12-31",
    "list add PAID5 --deny --reason unpaid",
    "list add OWES6",
)


@pytest.fixture
def site(previous: Release) -> Iterator[list[Clone]]:
    """Two machines with one car park, on which the previous release has installed itself."""
    folders = [Path(previous.python).parents[2]]
    # The machines cannot write bytecode there, and would compile a release at every start.
    packages = [it / "source/parkingd" for it in folders]
    subprocess.run((sys.executable, "-m", "compileall", "-q", *packages), check=True)
    with ExitStack() as machines:
        one, two = site = [
            Clone(machines.enter_context(blank_machine(name, folders)))
            for name in ("lane-1", "lane-2")
        ]
        one.machine.connect_to(two.machine)
        for it in site:
            # A slow disk needs a minute to delete the copies of the programs.
            it.machine.shell("mount --types tmpfs --options mode=755 tmpfs /opt")
            # The previous installer uses Python through its link, and seeks the library beside it.
            it.machine.shell("ln -s /python/lib/python3.* /usr/local/lib")
            it.check_out(previous.python)
        install = ". .venv/bin/activate; pip install .; parkingd install --no-mdns"
        one.type(f"{install} --name lane-1 --spaces 100 --gates 2")
        invitation = one.machine.read("invite", "lane-2")["invitation"]
        two.type(f"{install} --name lane-2 --join {invitation}")
        yield site


def play(machine: Machine, lines: tuple[str, ...]) -> None:
    for line in lines:
        machine.read(*line.split())


def record(machine: Machine) -> dict[str, object]:
    """The cars with their entries, and the tickets with all their periods."""
    cars, tickets = machine.read("vehicles")["items"], machine.read("list")["items"]
    terms = ("access", "group", "holder", "reason", "days", "hours", "valid_from", "until", "later")
    return {
        "cars": sorted((it["plate"], it["gate"], it["since"]) for it in cars),
        "tickets": {it["plate"]: [it[key] for key in terms] for it in tickets},
    }


def assert_both_have(site: list[Clone], version: str, expected: dict[str, object]) -> None:
    for machine in (it.machine for it in site):
        until(lambda at=machine: record(at) == expected, f"{machine.name} has the record")
        assert [it["version"] for it in machine.read("members")["items"]] == [version] * 2
        assert "unknown_admission_mode" not in machine.read("status")["warning_codes"]


def test_every_block_of_the_page_is_under_a_heading_that_is_typed_below() -> None:
    assert [block for it in (*STEPS, WAY_BACK) for block in blocks_under(PAGE, it)] == blocks(
        PAGE, "bash"
    )


def test_the_way_back_checks_out_the_previous_release() -> None:
    named = {it for it in inline(PAGE) if re.fullmatch(r"git checkout [0-9a-f]+", it)}
    assert named == {f"git checkout {COMMITS[PREVIOUS]}"}


def test_two_machines_are_upgraded_and_go_back(site: list[Clone], previous: Release) -> None:
    (back_up,), (install,), (check,) = (blocks_under(PAGE, it) for it in STEPS)
    one, two = site

    def install_on_each(python: str) -> None:
        for it in site:
            it.check_out(python)
            it.type(install)

    play(one.machine, BEFORE_THE_UPGRADE)
    one.type(back_up)
    two.type(back_up)
    two.machine.read("wait", "--for", "synced")
    expected = backed_up = record(two.machine)
    one.type("rm checked-out")  # This makes pip fail.
    assert one.type(install, status=1).count("\n") == 1
    one.check_out(sys.executable)
    one.machine.read("token", "add", "mirror", "read")
    assert "refused: mirror (read)." in one.type(install, status=2)
    one.machine.read("token", "remove", "mirror")
    (one.machine.root / "run/systemd/fault").write_text(MIGRATE)
    assert "run again" in one.type(install, status=2)
    assert_both_have(site, PREVIOUS, expected)
    install_on_each(sys.executable)
    assert_both_have(site, __version__, expected)
    for it in (*site, one):
        it.type(check)
        backup = it.machine.root / INSTALLERS_BACKUP
        assert backup.stat().st_uid == backup.parent.stat().st_uid, "the node can change it"

    play(two.machine, ("gate open 1 --for 1h", "set holidays 2099-12-24", "track NEW5 1"))
    expected = record(two.machine)
    install_on_each(previous.python)
    assert_both_have(site, PREVIOUS, expected)

    install_on_each(sys.executable)
    play(one.machine, ("list add KEPT1 --deny --until 2090-01-01", "track LOST6 1"))
    for it in site:
        it.check_out(previous.python)
    for block in blocks_under(PAGE, WAY_BACK):
        for it in site:
            it.type(block)
    assert_both_have(site, PREVIOUS, backed_up)
