"""The example cameras against a real control socket: each car keeps one request id."""

import os
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

import pytest

from parkingd.carpark.api.commands import AskToEnter, Command
from parkingd.carpark.api.outcomes import Decision
from parkingd.protocol.api.outcome import Outcome
from tests import ROOT
from tests.support.control_fake import RunningServer, running
from tests.support.polling import TIMEOUT_S
from tests.support.programs import program_or_skip

EXAMPLES = ROOT / "examples"
SHELL = ("bash", str(EXAMPLES / "camera.sh"))
PYTHON = (sys.executable, str(EXAMPLES / "camera.py"))
both = pytest.mark.parametrize("camera", [SHELL, PYTHON], ids=["shell", "python"])


def decision(word: str, reason: str, asked: AskToEnter) -> Decision:
    return Decision(word, reason, asked.plate, asked.gate, 7, "gary", 1, request=asked.request)


def run_camera(
    folder: Path, plates: str, barrier: str = "printf o", camera: Sequence[str] = SHELL
) -> list[str]:
    """Run a camera and return its output. Each opening of the barrier appends to `opened`."""
    program_or_skip(camera[0])
    environ = {
        "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}",
        "HOME": str(folder),
        "PARKINGD_RUNTIME_DIR": str(folder),
        "CAMERA_PAUSE_S": "0.01",
    }
    done = subprocess.run(
        [*camera, "3", "sh", "-c", f"{{ {barrier}; }} >>{folder}/opened"],
        input=plates,
        env=environ,
        capture_output=True,
        text=True,
        timeout=TIMEOUT_S,
    )
    assert (done.returncode, done.stderr) == (0, "")
    return done.stdout.splitlines()


def answer_with(server: RunningServer, *answers: tuple[str, str]) -> None:
    """Script the decisions for the next admission requests, in order."""
    left = list(answers)

    def answer(command: Command) -> tuple[Outcome, ...]:
        assert isinstance(command, AskToEnter)
        return (decision(*left.pop(0), command),)

    server.node._answer = answer  # type: ignore[method-assign]


@both
def test_the_barrier_opens_for_an_admitted_car_and_a_denial_shows_its_reason(
    tmp_path: Path, camera: Sequence[str]
) -> None:
    with running(tmp_path) as server:
        answer_with(server, ("admitted", "ok"), ("denied", "full"))
        assert run_camera(tmp_path, "KA PI 314\nM-TX 42\n", camera=camera) == [
            "KA PI 314: admitted",
            "M-TX 42: denied, full",
        ]
        assert (tmp_path / "opened").read_text() == "o"
        first, second = (asked for asked in server.node.seen if isinstance(asked, AskToEnter))
    assert (first.plate, first.gate) == ("KA PI 314", 3)
    assert first.request != second.request


@pytest.mark.parametrize(
    "plate", ["-h", "--help", "--version", "-KA12", "--", "--json", "--gate=5"]
)
def test_a_plate_that_looks_like_a_flag_is_decided_like_any_other(
    tmp_path: Path, plate: str
) -> None:
    with running(tmp_path) as server:
        answer_with(server, ("denied", "invalid_plate"))
        assert run_camera(tmp_path, f"{plate}\n") == [f"{plate}: denied, invalid_plate"]
        (asked,) = (asked for asked in server.node.seen if isinstance(asked, AskToEnter))
        assert (asked.plate, asked.gate) == (plate, 3)
        assert not (tmp_path / "opened").exists()


@both
@pytest.mark.parametrize("reason", ["no_owner", "draining"])
def test_an_undecided_admission_is_retried_with_the_same_request_id(
    tmp_path: Path, reason: str, camera: Sequence[str]
) -> None:
    with running(tmp_path) as server:
        answer_with(server, ("denied", reason), ("admitted", "ok"))
        assert run_camera(tmp_path, "ABC123\n", camera=camera) == ["ABC123: admitted"]
        ids = [asked.request for asked in server.node.seen if isinstance(asked, AskToEnter)]
    assert len(ids) == 2
    assert len(set(ids)) == 1
    assert (tmp_path / "opened").read_text() == "o"


def test_without_a_daemon_the_barrier_stays_closed_and_the_request_id_is_printed(
    tmp_path: Path,
) -> None:
    (line,) = run_camera(tmp_path, "ABC123\n")
    assert line.startswith("ABC123: nobody answered; repeat it with --request-id ")
    assert len(line.split()[-1]) == 32
    assert not (tmp_path / "opened").exists()


@both
def test_camera_input_reaches_neither_the_terminal_nor_the_barrier_command(
    tmp_path: Path, camera: Sequence[str]
) -> None:
    """Control characters are not shown, and the command that opens the barrier reads no plates."""
    with running(tmp_path) as server:
        answer_with(server, ("admitted", "ok"), ("denied", "full"))
        output = run_camera(tmp_path, "A\x1b[2J\r\nB2", "cat; printf o", camera)
    assert output == ["A?[2J: admitted", "B2: denied, full"]
