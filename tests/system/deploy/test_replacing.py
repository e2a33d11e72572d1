"""What `parkingd install` checks and keeps before it replaces a database, a cookie or settings."""

import os
import re

import pytest

from tests.system.deploy.temporary_root.machine import NAME, Machine, blank_machine

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="a temporary root needs root")

INSTALL = f"install --name {NAME} --no-mdns"
CTL = "/opt/parkingd/current/bin/parkingd-ctl"
STOP = "systemctl stop parkingd"
DATA, ETC = "/var/lib/parkingd", "/etc/parkingd"
OTHER = "install --restore /srv/other.db"


def go_back(machine: Machine, printed: str) -> str:
    assert f"`sudo {STOP}` on all machines" in printed
    machine.shell(STOP)
    return machine.parkingd(*re.findall("To go back: parkingd (.*)", printed))


def test_the_backup_of_another_car_park_is_restored_only_when_no_member_runs() -> None:
    with blank_machine() as one, blank_machine("lane-2") as two:
        one.parkingd(INSTALL)
        one.read("track", "OTHER1", 1)
        one.shell(f"{CTL} backup /srv/other.db; cp -p {ETC}/cookie /srv/other-cookie")
        one.parkingd("uninstall --purge", stdin=f"{NAME}\n")
        one.connect_to(two)
        one.parkingd(INSTALL)
        one.read("track", "OWN1", 1)
        assert f"runs on {NAME}; nothing was changed" in one.parkingd(OTHER, status=2)

        _, invitation = one.shell(f"{CTL} invite lane-2 2> /dev/null").splitlines()
        two.parkingd("install --no-mdns --join", stdin=invitation)
        one.shell(STOP)
        before = one.files()
        with_cookie = f"{OTHER} --cookie-file /srv/other-cookie"
        assert "runs on lane-2;" in one.parkingd(with_cookie, status=2)
        assert one.files() == before

        two.shell(STOP)
        cookie = one.shell(f"cat {ETC}/cookie")
        # The operator has deleted an earlier database, but not its WAL.
        one.shell(f"echo orphan > {DATA}/parkingd.db.set-aside-1-wal")
        assert "--accept other-car-park" in one.parkingd(with_cookie, status=2)
        printed = one.parkingd(f"{with_cookie} --journal-days 77 --accept other-car-park")
        one.shell(f"! grep -rx orphan {DATA}")
        assert one.plates() == {"OTHER1"}
        printed = go_back(one, printed)
        assert (one.plates(), one.shell(f"cat {ETC}/cookie")) == ({"OWN1"}, cookie)
        one.shell(f"! grep journal_days {ETC}/parkingd.toml")
        go_back(one, printed)
        assert one.plates() == {"OTHER1"}

        # Without its identity file, a record is still not merged into the inviting car park.
        two.shell(f": > {DATA}/identity")
        invitation = one.read("invite", "lane-2")["command"]
        assert "another car park" in two.parkingd("install --join -", stdin=invitation, status=2)
        assert "Type lane-2 to delete" in two.parkingd("uninstall --purge", status=2)
        two.shell(f"grep -q OWN1 {DATA}/parkingd.db")


def test_replaced_settings_and_cookies_are_kept_until_a_purge() -> None:
    with blank_machine() as machine:
        blank = machine.files()
        machine.parkingd(INSTALL)
        machine.shell(f"chmod 644 {ETC}/parkingd.toml; echo 'mdns = false' > /srv/cut.toml")
        machine.shell("umask 077; head -c 32 /dev/urandom | base64 > /srv/cookie")
        before = machine.files(ETC[1:])
        flags = "--config /srv/cut.toml --cookie-file /srv/cookie"
        assert "is kept as" not in machine.fail_to_install(flags)
        assert machine.files(ETC[1:]).keys() == before.keys()

        before = machine.files(f"{ETC[1:]}/parkingd.toml", f"{ETC[1:]}/cookie")
        printed = machine.parkingd(f"install {flags}")
        machine.parkingd(f"install {flags}")
        for path, state in before.items():
            assert f"is kept as /{path}.replaced-1;" in printed
            assert [*machine.files(f"{path}.replaced-1").values()] == [state]
        machine.shell("head -c 32 /dev/urandom | base64 > /srv/cookie")
        printed = machine.parkingd("install --journal-days 78 --cookie-file /srv/cookie")
        assert re.findall(r"is kept as (\S+);", printed) == [f"{ETC}/cookie.replaced-2"]

        machine.parkingd("uninstall --purge", stdin=f"{NAME}\n")
        assert machine.files().keys() - blank.keys() == {"srv/cookie", "srv/cut.toml"}


def test_restore_acts_for_the_service_and_stops_it_only_for_a_good_file() -> None:
    with blank_machine() as machine:
        machine.parkingd(INSTALL)
        machine.read("track", "SAVED1", 1)
        machine.read("token", "add", "stolen", "lane")
        machine.shell(f"{CTL} backup /srv/good.db; head -c -1 /srv/good.db > /srv/cut.db")
        machine.read("track", "LATER1", 1)
        machine.read("token", "remove", "stolen")
        incarnation = machine.read("status")["incarnation"]
        assert "--accept damaged" in machine.parkingd("restore /srv/cut.db", status=2)
        assert f"{NAME} of cluster default" in machine.parkingd("restore /srv/good.db --dry-run")
        assert machine.read("status")["incarnation"] == incarnation

        machine.parkingd("restore /srv/good.db")
        assert (machine.plates(), machine.read("tokens")["items"]) == ({"SAVED1"}, [])
        machine.parkingd("restore --undo 1")
        assert machine.plates() == {"SAVED1", "LATER1"}


def test_a_linked_file_is_never_replaced() -> None:
    with blank_machine() as machine:
        machine.parkingd(INSTALL)
        for name in ("parkingd.toml", "cookie"):
            machine.shell(f"mv {ETC}/{name} /srv; ln -s /srv/{name} {ETC}")
        machine.shell("umask 077; head -c 32 /dev/urandom | base64 > /srv/new")
        before = machine.files("etc", "srv")
        assert "write `journal_days = 90`" in machine.parkingd(
            "install --journal-days 90", status=2
        )
        assert "is a link to" in machine.parkingd("install --cookie-file /srv/new", status=2)
        machine.parkingd("install", "1.0.1")
        assert machine.files("etc", "srv") == before


def test_an_observer_is_installed_by_its_flag_and_becomes_a_full_node_without_its_key() -> None:
    with blank_machine() as one, blank_machine("hq") as two:
        one.connect_to(two)
        one.parkingd(INSTALL)
        _, invitation = one.shell(f"{CTL} invite hq 2> /dev/null").splitlines()
        two.parkingd("install --no-mdns --join --observer", stdin=invitation)
        assert [it["is_observer"] for it in one.read("members")["items"]] == [False, True]
        two.shell(f"sed -i '/^observer = true$/d' {ETC}/parkingd.toml")
        two.parkingd("install")
        two.read("wait", "--for", "members=2", "--for", "balanced")
        assert [it["gates"] for it in two.read("members")["items"]] == [2, 2]
