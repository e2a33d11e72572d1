"""What a failed installation, a restore and a removal delete, restore and keep."""

import os
import sys
from collections.abc import Iterator

import pytest

from parkingd.storage.state.database_format import FORMAT
from tests.system.deploy.temporary_root.machine import NAME, Machine, blank_machine

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="a temporary root needs root")

FLAGS = f"--name {NAME} --no-mdns"
DATA = "/var/lib/parkingd"
PROGRAM_AND_SETTINGS = ("etc", "opt", "usr/local")
RUNNING = ("loaded", "enabled", "active")
STOPPED = ("loaded", "enabled", "inactive")
ABSENT = ("not-found", "disabled", "inactive")
FOUND_A_CAR_PARK = f"cd {DATA}; mkdir -p backups; touch identity parkingd.db"
SET_FORMAT = f"""{sys.executable} -c '
import sqlite3
sqlite3.connect("{DATA}/parkingd.db").execute("PRAGMA user_version = %d").connection.close()'
"""
MIGRATE = SET_FORMAT % 99
UNUSABLE_DATABASES = {
    "a newer format": MIGRATE,
    "damaged": f"yes damaged | head -c 65536 > {DATA}/parkingd.db",
    # Root may read every file, but a folder fails as a file on a broken disk does.
    "unreadable": f"rm {DATA}/parkingd.db; mkdir {DATA}/parkingd.db",
}


@pytest.fixture
def machine() -> Iterator[Machine]:
    with blank_machine() as machine:
        yield machine


def changes(before: dict[str, object], after: dict[str, object]) -> set[str]:
    return {path for path, _ in before.items() ^ after.items()}


def versions(machine: Machine) -> list[str]:
    """The versions of the program's copies. The one in use has a star."""
    folder = machine.root / "opt/parkingd"
    current = (folder / "current").readlink().name
    names = sorted(it.name for it in folder.glob("*-*"))
    return [it.partition("-")[0] + "*" * (it == current) for it in names]


def test_a_failed_first_installation_deletes_only_what_it_has_created(machine: Machine) -> None:
    blank = machine.files()
    assert "was undone" in machine.fail_to_install(FLAGS, fault=FOUND_A_CAR_PARK)
    assert changes(blank, machine.files()) == {"etc/parkingd", "etc/sysusers.d/parkingd.conf"}
    assert machine.service() == ABSENT

    machine.shell(f"install -d -m 0700 -o parkingd {DATA} {DATA}/backups")
    machine.shell(f"echo the only backup > {DATA}/backups/old.db")
    before = machine.files()
    machine.fail_to_install(FLAGS, fault=FOUND_A_CAR_PARK)
    assert changes(before, machine.files()) == set()


def test_a_failed_upgrade_goes_back_unless_the_database_has_a_new_format(machine: Machine) -> None:
    machine.parkingd(f"install {FLAGS}")
    machine.read("track", "KEPT1", 1)
    machine.shell("mkdir /opt/parkingd/0.9.0-0123456789ab")
    before = machine.files(*PROGRAM_AND_SETTINGS)
    assert "run again" in machine.fail_to_install("--journal-days 9", "2.0.0")
    assert changes(before, machine.files(*PROGRAM_AND_SETTINGS)) == set()
    assert (machine.service(), machine.plates()) == (RUNNING, {"KEPT1"})

    machine.read("track", "LATER2", 1)
    machine.parkingd("install", "2.0.0")
    assert versions(machine) == ["1.0.0", "2.0.0*"]
    machine.shell(f"grep -q LATER2 {DATA}/before-upgrade.db")
    machine.parkingd("install", "1.0.0", status=2)  # Nobody has confirmed the downgrade.
    machine.parkingd("install --yes", "1.0.0")
    assert (versions(machine), machine.plates()) == (["1.0.0*", "2.0.0"], {"KEPT1", "LATER2"})

    machine.shell("systemctl stop parkingd.service")
    before = machine.files()
    assert "was undone" in machine.fail_to_install(version="2.0.0")
    assert (changes(before, machine.files()), machine.service()) == (set(), STOPPED)

    assert "new format" in machine.fail_to_install(version="2.0.0", fault=MIGRATE)
    assert versions(machine) == ["1.0.0", "2.0.0*"]
    machine.shell(f"grep -q LATER2 {DATA}/parkingd.db")


@pytest.mark.parametrize(("earlier", "result"), [("0.6.0", "new format"), ("0.7.0", "was undone")])
def test_an_upgrade_that_fails_after_the_migration_goes_back_to_a_version_that_can_read_it(
    machine: Machine, earlier: str, result: str
) -> None:
    machine.parkingd(f"install {FLAGS}", earlier)
    machine.shell(f"systemctl stop parkingd.service; {SET_FORMAT % 3}")
    assert result in machine.fail_to_install(fault=SET_FORMAT % FORMAT)
    assert (f"{earlier}*" in versions(machine)) == (result == "was undone")


def test_a_restore_sets_aside_a_database_that_this_version_cannot_use(machine: Machine) -> None:
    machine.parkingd(f"install {FLAGS}")
    machine.read("track", "KEPT1", 1)
    machine.shell("/opt/parkingd/current/bin/parkingd-ctl backup /srv/backup.db")
    for number, (case, spoil) in enumerate(UNUSABLE_DATABASES.items(), 1):
        machine.read("track", "LATER2", 1)
        machine.shell(f"systemctl stop parkingd.service; {spoil}")
        spoilt = machine.files(f"{DATA[1:]}/parkingd.db").values()
        assert "restore was undone" in machine.fail_to_install("--restore /srv/backup.db"), case
        assert machine.service() == STOPPED, case
        assert [*machine.files(f"{DATA[1:]}/parkingd.db").values()] == [*spoilt], case

        printed = machine.parkingd("install --restore /srv/backup.db")
        assert ("cannot go back" in printed, "To go back" in printed) == (True, False), case
        assert (machine.service(), machine.plates()) == (RUNNING, {"KEPT1"}), case
        aside = machine.files(f"{DATA[1:]}/parkingd.db.set-aside-{number}")
        assert [*aside.values()] == [*spoilt], case

    # The database may also belong to a trial that the service takes over.
    machine.parkingd("uninstall")
    machine.shell(MIGRATE)
    machine.shell(f"mv {DATA} /srv/trial; mv /etc/parkingd /srv/etc; chown -R root /srv/trial")
    trial = "--data-dir /srv/trial --cookie-file /srv/etc/cookie"
    machine.parkingd(f"install {FLAGS} {trial} --restore /srv/backup.db")
    assert (machine.service(), machine.plates()) == (RUNNING, {"KEPT1"})


def test_only_a_confirmed_purge_deletes_the_cars(machine: Machine) -> None:
    machine.shell("mkdir -p /opt/parkingd/by_hand; echo by hand > /usr/local/bin/parkingd-ctl")
    blank = machine.files()
    machine.parkingd(f"install {FLAGS} --backup-dir /srv/backups")
    machine.shell("/opt/parkingd/current/bin/parkingd-ctl backup /srv/backups/empty.db")
    machine.read("track", "KEPT1", 1)
    assert "restore was undone" in machine.fail_to_install("--restore /srv/backups/empty.db")
    machine.parkingd("uninstall --purge", stdin="yes\n", status=2)
    machine.parkingd("uninstall --purge --dry-run", stdin=f"{NAME}\n")
    assert (machine.service(), machine.plates()) == (RUNNING, {"KEPT1"})

    settings = machine.files("etc/parkingd", "etc/sysusers.d")
    assert "The cars stay" in machine.parkingd("uninstall")
    kept = blank | settings | machine.files("var/lib/parkingd", "srv")
    assert (changes(kept, machine.files()), machine.service()) == (set(), ABSENT)
    machine.shell(f"id parkingd; grep -q KEPT1 {DATA}/parkingd.db")
    machine.fail_to_install()
    assert (changes(kept, machine.files()), machine.service()) == (set(), ABSENT)

    backups = machine.files("srv")
    machine.shell(f"mv {DATA} /srv/disk; ln -s /srv/disk {DATA}")
    printed = machine.parkingd("uninstall --purge", stdin=f"{NAME}\n")
    assert "Its cars are lost" in printed
    assert "The cars stay" not in printed
    assert "backups" not in printed
    assert changes(blank | backups, machine.files()) == set()
    machine.run("id", "parkingd", status=1)
