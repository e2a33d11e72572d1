"""The commands of docs/operate/upgrading.md and upgrading-old.md, typed on two machines.

The installers and the daemons are real. The machines are temporary roots, so systemd, sudo and pip
are stand-ins, and the car park has no shared address.
"""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Final

import pytest

from parkingd import __version__
from tests import ROOT
from tests.support.markdown import blocks, blocks_under, text_of
from tests.support.polling import until
from tests.system.deploy.temporary_root.clone import Clone
from tests.system.deploy.temporary_root.machine import Machine, blank_machine
from tests.system.upgrade.release import PREVIOUS, Release

pytestmark = [
    pytest.mark.skipif(os.geteuid() != 0, reason="a temporary root needs root"),
    pytest.mark.timeout(900),
]

PAGE: Final = ROOT / "docs/operate/upgrading.md"
STEPS: Final = ("1. Back up each machine", "2. Upgrade each machine", "3. Check each machine")
OLD_PAGE: Final = ROOT / "docs/operate/upgrading-old.md"
RESTORING: Final = "Restoring the backups"
BACKUP: Final = "~/before-0.8.0.db"
INSTALLERS_BACKUP: Final = "var/lib/parkingd/before-upgrade.db"
REFUSAL: Final = "written by a newer parkingd"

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
IMPORT: Final = r"""echo plate,gate,time > old.csv
printf "%s,1,$(date -Iseconds -d '5 hours ago')\n" IMPORTED1 IMPORTED2 >> old.csv
sudo parkingd-ctl import old.csv"""
BETWEEN_THE_BACKUPS: Final = ("track LEAVES6 1", "list add REMOVED8")
GUARDED_SETTINGS: Final = ("gate open 1 --for 1h", "gate auto 1", "set holidays 2099-12-24")
SINCE_THE_BACKUP: Final = (
    "exit LEAVES2 2",
    "exit RETURNS3 2 --region F",
    "track RETURNS3 2 --region F",
    "exit LEAVES6 2",
    "exit IMPORTED2 2",
    "track NEW5 1",
    "list remove REMOVED2",
    "list remove REMOVED3 --region F",
    "list remove RENEWED4 --from 2092-01-01",
    "list remove REMOVED8",
    "list add PAID5",
    "list add OWES6 --deny",
    "list add NEW7 --group season",
)


@pytest.fixture
def site(previous: Release, version_0_6_0: Release) -> Iterator[list[Clone]]:
    """Two machines with one car park, on which the previous release has installed itself."""
    folders = [Path(it.python).parents[2] for it in (previous, version_0_6_0)]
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


def test_every_block_of_the_pages_is_under_a_heading_that_is_typed_below() -> None:
    assert [block for it in STEPS for block in blocks_under(PAGE, it)] == blocks(PAGE, "bash")
    assert blocks_under(OLD_PAGE, RESTORING) == blocks(OLD_PAGE, "bash")


def restore_the_backups(site: list[Clone]) -> None:
    """Type each step as written, with spoilt input, and twice."""
    (save,) = blocks_under(ROOT / "docs/operate/backup.md", "Export the cars and tickets")
    stop, restore, carry_over = blocks_under(OLD_PAGE, RESTORING)
    one, _ = site
    one.type(save)
    for _ in one.spoilt(BACKUP):
        one.type(stop, status=2)
        assert one.machine.service()[-1] == "active"
    for lines in (stop, restore):
        for it in site:
            it.type(lines)
    one.type(save, status=1)
    one.machine.read("wait", "--for", "synced", "--for", "members=2")
    until(lambda: "LEAVES6" in one.machine.plates(), "the backups have merged")
    restored = record(one.machine)
    for name in ("cars.csv", "tickets.csv"):
        for _ in one.spoilt(f"~/export/{name}"):
            one.type(carry_over, status=1)
            assert record(one.machine) == restored

    one.machine.read("track", "MEANWHILE1", 1)
    one.type(carry_over)
    one.machine.read("list", "add", "AFTERWARDS2")
    one.type(carry_over, status=1)
    play(one.machine, ("remove MEANWHILE1", "list remove AFTERWARDS2"))  # Both are still there.


def test_two_machines_go_back_with_holidays_and_further_back_from_their_backups(
    site: list[Clone], previous: Release, version_0_6_0: Release
) -> None:
    (back_up,), (install,), (check,) = (blocks_under(PAGE, it) for it in STEPS)
    one, two = site

    def install_on_each(python: str) -> None:
        for it in site:
            it.check_out(python)
            it.type(install)

    play(one.machine, BEFORE_THE_UPGRADE)
    one.type(IMPORT)
    one.type(back_up)
    play(two.machine, BETWEEN_THE_BACKUPS)
    two.type(back_up)
    two.machine.read("wait", "--for", "synced")
    expected = record(two.machine)
    one.type("rm checked-out")  # This makes pip fail.
    assert one.type(install, status=1).count("\n") == 1
    install_on_each(sys.executable)
    assert_both_have(site, __version__, expected)
    one.type(f"mv {BACKUP} kept.db")
    one.type(check, status=1)
    one.type(f"mv kept.db {BACKUP}; test -s /{INSTALLERS_BACKUP}")
    for it in (*site, one):
        it.type(check)
        assert not (it.machine.root / INSTALLERS_BACKUP).exists()

    play(two.machine, GUARDED_SETTINGS)
    expected = record(two.machine)
    install_on_each(previous.python)
    assert_both_have(site, PREVIOUS, expected)

    install_on_each(sys.executable)
    play(one.machine, SINCE_THE_BACKUP)
    expected = record(one.machine)
    assert_both_have(site, __version__, expected)
    for it in site:
        it.check_out(version_0_6_0.python)
        assert REFUSAL in it.type(install, status=2)
    assert REFUSAL in text_of(OLD_PAGE)

    restore_the_backups(site)
    assert "access_unconfirmed" in one.type(check, status=1)
    assert (one.machine.root / INSTALLERS_BACKUP).exists()
    one.type("sudo parkingd-ctl access confirm")
    install_on_each(previous.python)
    install_on_each(version_0_6_0.python)
    assert_both_have(site, version_0_6_0.version, expected)
    for it in site:
        assert "access_unconfirmed" not in it.machine.read("status")["warning_codes"]
