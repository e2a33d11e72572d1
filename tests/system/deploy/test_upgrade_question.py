"""The installer names the tokens that lose plain HTTP, and upgrades only with a yes."""

import os
import sys
from collections.abc import Iterator

import pytest

from tests.system.deploy.temporary_root.machine import NAME, Machine, blank_machine

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="a temporary root needs root")

INSTALL = (sys.executable, "-m", "parkingd", "install")


@pytest.fixture
def machine() -> Iterator[Machine]:
    """A service that counts as 0.8.0 while it is stopped, with a token for a camera."""
    with blank_machine() as machine:
        machine.parkingd(f"install --name {NAME} --no-mdns", "0.8.0")
        machine.read("token", "add", "camera", "lane")
        machine.read("user", "add", "anna", "attendant")
        yield machine


def test_an_upgrade_names_the_tokens_of_other_roles_and_changes_nothing_without_a_yes(
    machine: Machine,
) -> None:
    machine.read("token", "add", "mirror", "read")
    machine.read("token", "add", "gone", "operator")
    machine.read("token", "remove", "gone")
    machine.shell("systemctl stop parkingd.service")
    before = machine.files()
    assert "refused: mirror (read)." in (printed := machine.run(*INSTALL, stdin="y\n", status=2))
    assert "--yes" in printed
    assert "mirror (read)" in machine.run(*INSTALL, "--dry-run")
    assert machine.at_a_terminal(*INSTALL, answer="") == 2
    for flag in ("--yes", "--behind-tls-proxy", "--api=9745"):
        assert "mirror" not in machine.run(*INSTALL, "--dry-run", flag)
    assert machine.files() == before
    assert machine.at_a_terminal(*INSTALL, answer="y") == 0
    assert machine.service()[-1] == "active"
    machine.shell("systemctl stop parkingd.service")
    assert "mirror" not in machine.run(*INSTALL, "--behind-tls-proxy")
    machine.shell("grep -qx 'behind_tls_proxy = true' /etc/parkingd/parkingd.toml")


def test_an_upgrade_with_only_lanes_and_accounts_asks_nothing(machine: Machine) -> None:
    machine.shell("systemctl stop parkingd.service")
    assert "plain HTTP" not in machine.run(*INSTALL)
