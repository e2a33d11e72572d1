"""The blocks of the manual that delete or overwrite: as written, twice, and with spoilt input.

The installer and the daemon are real, on a temporary root. `tests/system/upgrade/test_manual.py`
types the pages about upgrades.
"""

import os
import re
import shutil
import sys
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Final

import pytest

from tests import ROOT
from tests.support.markdown import FENCE, MANUAL, blocks, blocks_under, text_of
from tests.support.reader_shell import CLOSED
from tests.system.deploy.temporary_root.clone import Clone
from tests.system.deploy.temporary_root.machine import NAME, blank_machine

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="a temporary root needs root")

DOCS: Final = ROOT / "docs"
(BACK_UP,) = blocks_under(DOCS / "operate/backup.md", "Create a backup")
(RESTORE_BY_HAND,) = blocks_under(DOCS / "operate/backup.md", "Without the service")
(EXPORT,) = blocks_under(DOCS / "operate/backup.md", "Export the cars and tickets")
NEW_COOKIE, _, _, USE_COOKIE = blocks_under(DOCS / "operate/security.md", "Changing the cookie")
(SET_ASIDE,) = blocks_under(DOCS / "operate/service.md", "Set the data aside")
(INSTALL_BY_HAND,) = blocks_under(DOCS / "operate/service.md", "Install by hand")
CERTIFY, SET_UP_ETCD, _ = blocks_under(DOCS / "operate/strong.md", "On three machines")
(IMPORT,) = blocks_under(DOCS / "operate/strong.md", "From local to strong, and back")
EXPORT_DEVICES, _ = blocks_under(DOCS / "lane/devices.md", "Export, edit, apply")
ACCOUNTS, NIGHTLY = blocks_under(DOCS / "office/tickets.md", "A nightly import")
NEW_TOKEN, REMOTE_COMMAND = blocks(DOCS / "programs/remote.md", "sh")
TYPED: Final = {BACK_UP, RESTORE_BY_HAND, EXPORT, NEW_COOKIE, USE_COOKIE, SET_ASIDE}
TYPED.update((INSTALL_BY_HAND, CERTIFY, SET_UP_ETCD, IMPORT, EXPORT_DEVICES, NIGHTLY, NEW_TOKEN))

DESTRUCTIVE: Final = re.compile(
    r"\b(rm|mv|cp|tee|del) |(?<!\S)>(?! /dev/null) |-keyout|--purge|remove --all|import .*--replace"
)
EXEMPT: Final = {
    "docs/operate/upgrading.md": "test_manual.py types every block",
    "docs/start/lane.md": "it writes only into a new temporary folder",
    "docs/start/trial.md": "it writes only a new temporary file",
}

INSTALL: Final = f". .venv/bin/activate; parkingd install --no-mdns --name {NAME}"
CARS: Final = {"ABC123", "DEF456"}


@pytest.fixture(scope="module")
def shared() -> Iterator[Clone]:
    """A machine whose service has two cars and a ticket. Each test leaves it with these cars."""
    with blank_machine() as machine:
        machine.shell("mount --types tmpfs --options mode=755 tmpfs /opt")
        clone = Clone(machine)
        clone.check_out(sys.executable)
        clone.type(f". .venv/bin/activate; pip install .; {INSTALL}")
        for plate in CARS:
            machine.read("track", plate, 1)
        machine.read("list", "add", "TICKET1")
        yield clone
        assert clone.machine.plates() == CARS


@pytest.fixture
def blank() -> Iterator[Clone]:
    with blank_machine() as machine:
        yield Clone(machine)


def tickets(clone: Clone) -> set[str]:
    return {it["plate"] for it in clone.machine.read("list")["items"]}


def assert_private(clone: Clone, paths: str) -> None:
    assert clone.type(f"find {paths} -perm /077") == ""


def test_every_block_that_deletes_or_overwrites_is_typed_by_a_test() -> None:
    found = {
        body: page
        for page in MANUAL
        for language, body in FENCE.findall(text_of(page))
        if language in ("sh", "bash")
        and DESTRUCTIVE.search(body)
        and str(page.relative_to(ROOT)) not in EXEMPT
    }
    assert NIGHTLY in found
    assert {body: page for body, page in found.items() if body not in TYPED} == {}
    assert blocks(DOCS / "start/install.md", "bash")[-1] == BACK_UP


def test_the_shell_goes_on_after_a_failure_and_reports_it(blank: Clone) -> None:
    assert blank.type("(exit 3)\necho next", status=3) == "next\n"
    blank.type("false && true", status=1)
    blank.type("set -e; false", status=CLOSED)


def test_a_saved_cookie_outlasts_a_change_of_the_cookie(shared: Clone) -> None:
    shared.type(BACK_UP)
    shared.type(NEW_COOKIE)
    old, new = (shared.type(f"cat ~/{it}") for it in ("cookie", "cookie.new"))
    shared.type(NEW_COOKIE, status=1)
    shared.type("mv ~/cookie.new kept")
    shared.type(USE_COOKIE, status=2)
    shared.type("install -m 600 /dev/null ~/cookie.new")
    shared.type(USE_COOKIE, status=2)
    assert shared.type("cat /etc/parkingd/cookie") == old
    shared.type(f"mv kept ~/cookie.new\n{USE_COOKIE}{USE_COOKIE}")

    shared.fail(BACK_UP)
    assert shared.type("cat ~/cookie") == old
    shared.type(f"rm ~/lane-1.db\n{BACK_UP}")
    assert shared.type("cat ~/cookie.~1~ ~/cookie") == old + new
    assert_private(shared, "~/cookie* ~/lane-1.db")


def test_a_token_file_is_kept_and_lets_a_remote_client_in(shared: Clone) -> None:
    shared.type(NEW_TOKEN)
    shared.type(NEW_TOKEN, status=1)
    assert_private(shared, "token")
    here = REMOTE_COMMAND.replace("10.0.0.1:9746", "127.0.0.1:1").replace("10.0.0.2", "127.0.0.1")
    assert f"inside\t{len(CARS)}\n" in shared.type(here)


def test_an_export_of_the_devices_keeps_a_hand_written_file(shared: Clone) -> None:
    shared.type("echo by hand > devices.toml")
    shared.type(f"sudo() {{ return 3; }}\n{EXPORT_DEVICES}", status=3)
    assert shared.type("cat devices.toml") == "by hand\n"
    shared.type(EXPORT_DEVICES * 2)
    assert shared.type("cat devices.toml.~1~") == "by hand\n"
    assert_private(shared, "devices.toml")


def test_the_nightly_import_removes_nothing_if_its_file_is_spoilt(shared: Clone) -> None:
    paid = ACCOUNTS.replace("2027", "2090").replace("overdue", "paid")
    paid += "".join(f"TNT{it}00,Example Ltd,2090-12-31,paid\n" for it in range(6))
    shared.type(f"cat > accounts.csv\n{NIGHTLY * 2}", stdin=paid)
    listed = partial(shared.type, "sudo parkingd-ctl list export")
    before = listed()
    shared.type("mv accounts.csv whole.csv")
    shared.fail(NIGHTLY)
    for cut in ("--bytes 0", "--lines 1", "--lines 3", "--bytes -10"):
        shared.fail(f"head {cut} whole.csv > accounts.csv\n{NIGHTLY}")
        assert listed() == before, cut


def test_a_restore_without_the_service_keeps_the_present_database(shared: Clone) -> None:
    data = "~/own/.local/state/parkingd/default/lane-1"
    shared.type(f"mkdir -p {data}; sudo parkingd-ctl backup ~/own/lane-1.db")
    shared.type(f"cd {data}; echo db > parkingd.db; echo wal > parkingd.db-wal")
    restore = f". .venv/bin/activate; HOME=~/own\n{RESTORE_BY_HAND}"
    for _ in shared.spoilt("~/own/lane-1.db"):
        shared.type(restore, status=2)
    shared.type(f"exec 9> {data}/lock; flock 9\n{restore}", status=2)
    assert shared.type(f"cat {data}/parkingd.db*") == "db\nwal\n"

    shared.type(restore)
    shared.type(f"grep -q TICKET1 {data}/parkingd.db")
    assert shared.type(f"cat {data}/parkingd.db.set-aside-1*") == "db\nwal\n"
    assert_private(shared, f"{data}/parkingd.db")


def test_a_new_car_park_gets_the_export_and_the_old_one_is_kept(shared: Clone) -> None:
    before = tickets(shared)
    shared.type(EXPORT)
    shared.machine.read("track", "LATER1", 1)
    shared.type(EXPORT, status=1)
    assert_private(shared, "~/export")
    set_aside = f". .venv/bin/activate\n{SET_ASIDE}"
    shared.type(set_aside)
    shared.type(set_aside, status=1)

    shared.type(INSTALL)
    for _ in shared.spoilt("~/export/cars.csv"):
        shared.type(IMPORT, status=1)
    assert shared.machine.plates() == set()
    shared.type(IMPORT * 2)
    assert (shared.machine.plates(), tickets(shared)) == (CARS, before)

    shared.type(set_aside)
    shared.type("for it in /etc /var/lib; do mv $it/parkingd.old.~1~ $it/parkingd; done")
    shared.type(INSTALL)
    assert shared.machine.plates() == CARS | {"LATER1"}
    shared.machine.read("remove", "LATER1")


def test_an_installation_by_hand_replaces_no_cookie(blank: Clone) -> None:
    blank.type(f"ln -s {ROOT}/examples; mkdir -p /etc/systemd/system")
    install = f"python3() {{ :; }}; systemctl() {{ :; }}\n{INSTALL_BY_HAND}"
    blank.type(install, status=127)  # The stand-in for Python has made no pip.
    blank.type(f"test ! -e /etc/parkingd; install -D /bin/true /opt/parkingd/bin/pip\n{install}")
    before = blank.machine.files("etc")
    blank.type(f"rm /usr/local/bin/parkingd-ctl\n{install}", status=1)
    assert blank.machine.files("etc") == before
    assert_private(blank, "/etc/parkingd")


def test_the_certificates_and_settings_of_etcd_are_kept(blank: Clone) -> None:
    root = blank.machine.root
    blank.type("mkdir /etc/default /etc/ssl")
    shutil.copy(Path("/etc/ssl/openssl.cnf"), root / "etc/ssl")
    blank.type("echo etcd:x:7:7::/: >> /etc/passwd; echo earlier > /etc/default/etcd")
    blank.type("for it in apt systemctl; do install /stand-ins/sync /stand-ins/$it; done")
    blank.type(CERTIFY)
    before = blank.machine.files("root")
    blank.type(CERTIFY, status=1)
    assert blank.machine.files("root") == before

    set_up = f"cd etcd-certificates\n{SET_UP_ETCD}"
    for name in ("ca.crt", "10.0.0.1.crt", "10.0.0.1.key"):
        for _ in blank.spoilt(f"etcd-certificates/{name}"):
            blank.fail(set_up)
            assert blank.type("cat /etc/default/*") == "earlier\n"
    for _ in range(2):
        blank.type(set_up)
    assert blank.type("cat /etc/default/etcd.~1~") == "earlier\n"
    assert "ETCD_NAME=lane-1\n" in blank.type("cat /etc/default/etcd")
