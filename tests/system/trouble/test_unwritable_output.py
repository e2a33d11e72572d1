"""A failure to print does not decide what parkingd-ctl does: real processes and real pipes."""

import os
import shlex
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

import pytest

from tests import ROOT
from tests.support.harness import CTL_COMMAND, Cluster, Daemon
from tests.support.polling import TIMEOUT_S

NO_SPACE = "parkingd-ctl: standard output: No space left on device"

TRACES_PAGES = (
    sys.executable,
    "-c",
    "import sys; from parkingd.cli.ctl import ControlClient, main; page = ControlClient.page;"
    "ControlClient.page = lambda *given: print('page', file=sys.stderr) or page(*given);"
    "sys.exit(main())",
)

pytestmark = pytest.mark.skipif(not os.path.exists("/dev/full"), reason="needs /dev/full")


class Shell(NamedTuple):
    """Runs parkingd-ctl with redirections. Descriptor 3 is a pipe whose reader has gone."""

    daemon: Daemon
    folder: Path
    environment: dict[str, str]

    def run(self, line: str, command: Sequence[str] = CTL_COMMAND) -> tuple[int, str]:
        """The exit status and the standard error."""
        reader, writer = os.pipe()
        os.close(reader)
        with open(writer, "wb") as unread:
            done = subprocess.run(
                ["sh", "-c", f"exec {shlex.join(command)} 3>&1 >/dev/null {line}"],
                cwd=self.folder,
                env=self.environment | {"PARKINGD_CONTROL": f"ipc://{self.daemon.control}"},
                stdout=unread,
                stderr=subprocess.PIPE,
                text=True,
                timeout=TIMEOUT_S,
                check=False,
            )
        return done.returncode, done.stderr


@pytest.fixture(params=["", "1"], ids=["buffered", "unbuffered"])
def shell(cluster: Cluster, request: pytest.FixtureRequest) -> Shell:
    environment = cluster.environment(
        PYTHONPATH=str(ROOT), PYTHONUNBUFFERED=request.param, PARKINGD_TIMEOUT=str(TIMEOUT_S)
    )
    return Shell(cluster.start("gary"), cluster.root, environment)


def test_an_import_finishes_whatever_happens_to_its_output(shell: Shell) -> None:
    statuses = {
        ">&3 2>&3": 0,
        "2>/dev/full": 0,
        ">&- 2>&-": 0,
        ">/dev/full": 1,
        ">/dev/full 2>&1": 1,
    }
    for number, (redirection, status) in enumerate(statuses.items(), start=1):
        rows = "".join(f"K{number}T{row}\n" for row in range(30))
        (shell.folder / "cars.csv").write_text(f"plate\n{rows}")
        assert shell.run(f"import cars.csv --gate 1 {redirection}")[0] == status, redirection
        assert shell.run(f"list import cars.csv {redirection}")[0] == status, redirection
        assert len(shell.daemon.plates()) == 30 * number
        assert len(shell.daemon.read("list")["items"]) == 30 * number


def test_a_closed_pipe_leaves_a_command_its_own_status(shell: Shell) -> None:
    shell.daemon.read("list", "add", "BAD1", "--deny")
    (shell.folder / "monday.db").write_text("an older file")
    statuses = {
        "--help": 0,
        "track GOOD1 1": 0,
        "enter BAD1 1": 1,
        "--nope": 2,
        "track GOOD1 1 --control ipc://$PWD/absent": 3,
        "wait --for members=9 --timeout 1": 4,
        "where ABSENT1": 5,
        "backup monday.db": 6,
        "backup -": 6,
    }
    assert {line: shell.run(f"{line} >&3 2>&3")[0] for line in statuses} == statuses


def test_a_lost_result_is_reported_and_turns_only_success_into_status_1(shell: Shell) -> None:
    for line, expected in (("track GOOD1 1", 1), ("where ABSENT1 --json", 5)):
        status, errors = shell.run(f"{line} >/dev/full")
        assert (status, errors.count("No space left on device")) == (expected, 1)
    assert shell.daemon.plates() == ["GOOD1"]


def test_a_lost_error_message_changes_no_status(shell: Shell) -> None:
    assert shell.run("--nope 2>/dev/full")[0] == 2
    assert shell.run("remove ABSENT1 2>/dev/full")[0] == 5


def test_doctor_saves_its_report_without_a_reader(shell: Shell) -> None:
    shell.run("doctor --report report.json >&3 2>&3")
    assert (shell.folder / "report.json").exists()


@pytest.mark.parametrize("line", ["watch", "watch --from 1", "log --follow"])
def test_endless_output_ends_when_it_cannot_be_written(shell: Shell, line: str) -> None:
    assert shell.run(f"{line} >&3") == (0, "")
    status, errors = shell.run(f"{line} >/dev/full")
    assert (status, errors.count(NO_SPACE)) == (1, 1)


def test_the_demo_ends_when_it_cannot_be_written(shell: Shell) -> None:
    assert shell.run("demo >&3") == (1, "")
    status, errors = shell.run("demo >/dev/full")
    assert (status, errors.count(NO_SPACE)) == (1, 1)


def test_a_paged_listing_stops_early_when_it_cannot_be_written(shell: Shell) -> None:
    rows = "".join(f"KT{row}\n" for row in range(6_000))
    (shell.folder / "cars.csv").write_text(f"plate\n{rows}")
    assert shell.run("import cars.csv --gate 1")[0] == shell.run("list import cars.csv")[0] == 0
    for line in ("export", "list export", "log", "log --shared"):
        status, errors = shell.run(line, TRACES_PAGES)
        assert status == 0, errors
        all_pages = errors.count("page\n")
        for redirection, expected in ((">&3", 0), (">/dev/full", 1)):
            status, errors = shell.run(f"{line} {redirection}", TRACES_PAGES)
            assert status == errors.count(NO_SPACE) == expected, line
            assert errors.count("page\n") < all_pages, line
