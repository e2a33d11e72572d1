"""The systemd unit: verified, checked for its sandboxing, and run by systemd in a container."""

import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests import ROOT
from tests.support.polling import until
from tests.system.deploy.booted import START_S, Machine, booted, build
from tests.system.deploy.engine import Engine

UNIT = ROOT / "examples/systemd/parkingd.service"
PAGE = ROOT / "docs/operate/service.md"
EXPOSURE_MAX = 1.5
"""The exposure score of systemd-analyze; 10 is a service without any restriction."""
WATCHDOG_S = 60.0
"""Six times the daemon's timeout in the unit."""

BY_HAND = """\
COPY --from=parkingd-test /opt/parkingd /opt/parkingd
COPY parkingd.service /etc/systemd/system/
RUN ln -s /opt/parkingd/bin/parkingd-ctl /usr/local/bin/ \\
    && install -d -m 0700 /etc/parkingd && umask 077 \\
    && echo 'a cookie for tests only' > /etc/parkingd/cookie \\
    && echo 'PARKINGD_NAME=lane-1' > /etc/parkingd/environment \\
    && systemctl enable parkingd
"""


# --- without running it --------------------------------------------------------------------------


@pytest.fixture
def installed(tmp_path: Path) -> Path:
    """A copy of the unit that behaves as if parkingd were installed."""
    if shutil.which("systemd-analyze") is None:
        pytest.skip("needs `systemd-analyze` (Debian package systemd)")
    program = tmp_path / "parkingd"
    program.write_text("#!/bin/sh\n")
    program.chmod(0o755)
    unit = tmp_path / UNIT.name
    unit.write_text(UNIT.read_text().replace("/opt/parkingd/bin/parkingd", str(program)))
    return unit


def test_systemd_finds_nothing_wrong_with_the_unit(installed: Path) -> None:
    words = ["systemd-analyze", "verify", "--man=no", "--recursive-errors=no", str(installed)]
    found = subprocess.run(words, capture_output=True, text=True, check=False)
    assert (found.returncode, found.stderr) == (0, "")


def test_the_unit_has_the_documented_exposure_score(installed: Path) -> None:
    words = ["systemd-analyze", "security", "--offline=true", "--no-pager", str(installed)]
    said = subprocess.run(words, capture_output=True, text=True, check=True).stdout
    (level,) = re.findall(r"Overall exposure level for \S+: ([0-9.]+)", said)
    assert float(level) <= EXPOSURE_MAX
    assert re.search(r"reports \d\.\d, \"OK\"", PAGE.read_text())


def test_no_secret_is_in_the_unit_and_the_cookie_comes_as_a_credential() -> None:
    settings = UNIT.read_text()
    assert "LoadCredential=cookie:/etc/parkingd/cookie" in settings
    assert "PARKINGD_COOKIE_FILE=%d/cookie" in settings
    assert "PARKINGD_COOKIE=" not in settings


@pytest.mark.parametrize(
    "unit", sorted(UNIT.resolve().parent.glob("*.service")), ids=lambda it: it.name
)
def test_no_unit_has_a_limit_of_starts(unit: Path) -> None:
    section, _ = unit.read_text().split("[Service]")
    assert "\nStartLimitIntervalSec=0\n" in section


# --- run by systemd ------------------------------------------------------------------------------


@pytest.fixture(scope="module")
def machine(
    engine: Engine, base: str, image: str, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Machine]:
    folder = tmp_path_factory.mktemp("systemd")
    assert image == "parkingd-test"
    shutil.copy(UNIT, folder)
    tag = build(engine, base, folder, "parkingd-test-systemd", "", BY_HAND)
    with booted(engine, tag) as machine:
        until(lambda: machine.shown("ActiveState") == "active", "systemd says active", START_S)
        yield machine


@pytest.mark.needs_containers
def test_the_service_is_active_once_bound_and_reports_its_status(machine: Machine) -> None:
    machine.run("parkingd-ctl wait --for ready --for gates=4 --timeout 30")
    status = "ready; members: 1 alive; gates here: 1, 2, 3, 4 of 4; 0 of 100 spaces taken"
    until(lambda: machine.shown("StatusText") == status, "the status line", START_S)
    assert machine.shown("NRestarts") == "0"


@pytest.mark.needs_containers
def test_the_service_user_owns_two_directories_and_reads_the_cookie_as_a_credential(
    machine: Machine,
) -> None:
    user = machine.run("stat --format=%u /proc/$(systemctl show --value -p MainPID parkingd)")
    assert int(user) >= 61184  # The start of systemd's range of dynamic users.
    owned = machine.run("stat --format='%u %a' /var/lib/private/parkingd /run/parkingd")
    assert owned.split("\n") == [f"{user} 700"] * 2
    log = machine.log()
    assert '"event": "started", "name": "lane-1"' in log
    assert '"level": "warning"' not in log


@pytest.mark.needs_containers
def test_the_watchdog_restarts_a_hung_daemon_with_its_record(machine: Machine) -> None:
    machine.run("parkingd-ctl wait --for ready --timeout 30")
    machine.run("parkingd-ctl track ABC123 1")
    before = machine.shown("NRestarts")
    machine.run("kill -STOP $(systemctl show --value -p MainPID parkingd)")
    until(lambda: machine.shown("NRestarts") != before, "it was started anew", WATCHDOG_S)
    assert "Watchdog timeout" in machine.log()
    until(lambda: machine.shown("SubState") == "running", "it runs", START_S)
    machine.run("parkingd-ctl wait --for ready --for inside=1 --timeout 30")


@pytest.mark.needs_containers
def test_a_node_that_fails_many_times_in_a_row_is_still_restarted(machine: Machine) -> None:
    """By default, systemd gives up after five starts within ten seconds."""
    before = int(machine.shown("NRestarts"))
    machine.run("chmod -x /opt/parkingd/bin/parkingd; systemctl kill --signal=KILL parkingd")
    until(lambda: int(machine.shown("NRestarts")) >= before + 8, "eight restarts", START_S)
    machine.run("chmod +x /opt/parkingd/bin/parkingd")
    until(lambda: machine.shown("SubState") == "running", "it runs", START_S)


@pytest.mark.needs_containers
def test_stopping_the_service_leaves_the_cluster_gracefully(machine: Machine) -> None:
    machine.run("systemctl start parkingd && parkingd-ctl wait --for ready --timeout 30")
    before = machine.log().count('"event": "left"')
    machine.run("systemctl stop parkingd")
    assert machine.shown("Result") == "success"
    assert machine.shown("ExecMainStatus") == "0"
    assert machine.log().count('"event": "left"') == before + 1


@pytest.mark.needs_containers
def test_a_configuration_error_is_not_restarted(machine: Machine) -> None:
    machine.run("systemctl stop parkingd; echo PARKINGD_PORT=none >> /etc/parkingd/environment")
    machine.run("systemctl start parkingd || true")
    assert machine.shown("ActiveState") == "failed"
    assert machine.shown("ExecMainStatus") == "2"
    assert machine.shown("SubState") == "failed"  # Not "auto-restart".
