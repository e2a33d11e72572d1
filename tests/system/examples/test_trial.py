"""The commands of the README and of the tour work as written beside three nodes.

Every process lacks the calls and files that only Linux has, because the trial should run on macOS.
"""

import os
import pty
import re
import select
import shlex
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from tests import ROOT
from tests.support.emulator import Emulator
from tests.support.harness import CTL_COMMAND, Cluster
from tests.support.markdown import blocks, text_of
from tests.support.polling import TIMEOUT_S, until

README, TOUR = ROOT / "README.md", ROOT / "docs/internals/how-it-works.md"


def commands(page: Path, program: str = "parkingd-ctl") -> list[list[str]]:
    """The arguments of the program in each line of shell and each code span, in order."""
    pattern = rf"(?:^|&& ){program} (.+)"
    lines = [*blocks(page, "sh"), *re.findall(r"`([^`\n]+)`", text_of(page))]
    found = re.findall(pattern, "\n".join(lines), re.MULTILINE)
    return [shlex.split(it, comments=True) for it in found]


class Terminal:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.variables = {
            "PYTHONPATH": str(Path(__file__).with_name("without_linux")),
            "PARKINGD_RUNTIME_DIR": str(cluster.runtime / "all"),
            "PARKINGD_TIMEOUT": str(TIMEOUT_S),
            "TERM": "xterm-256color",
        }
        self.environment = cluster.environment(**self.variables)

    def ctl(self, *words: str, status: int = 0) -> str:
        answer = self.cluster.ctl_process(*words, **self.variables)
        assert answer.status == status, (words, answer)
        return answer.out + answer.err

    def python(self, *words: str) -> str:
        command = [sys.executable, *words]
        ended = subprocess.run(
            command, env=self.environment, capture_output=True, text=True, timeout=TIMEOUT_S
        )
        assert ended.returncode == 0, ended.stdout + ended.stderr
        return ended.stdout + ended.stderr

    def dashboard(self, words: list[str]) -> None:
        """Run a command until it shows the nodes, and quit it."""
        leader, follower = pty.openpty()
        screen = Emulator(80, 24)
        streams = dict.fromkeys(("stdin", "stdout", "stderr"), follower)
        process = subprocess.Popen(
            [*CTL_COMMAND, *words], env=self.environment, start_new_session=True, **streams
        )

        def has_ended() -> bool:
            while select.select([leader], [], [], 0)[0]:
                screen.feed(os.read(leader, 65_536))
            return process.poll() is not None

        try:
            until(lambda: has_ended() or re.search(r"\d alive", screen.text), "the dashboard")
            assert not has_ended(), screen.text
            os.write(leader, b"q")
            until(has_ended, "the end of the dashboard")
            assert process.returncode == 0, screen.text
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
                process.wait()
            os.close(leader)
            os.close(follower)

    def type(self, words: list[str]) -> None:
        if {"top", "demo"}.isdisjoint(words):
            self.ctl(*words)
        else:
            self.dashboard(words)


@pytest.fixture
def terminal(cluster: Cluster) -> Terminal:
    terminal = Terminal(cluster)
    for _, name, *flags in dict.fromkeys(map(tuple, commands(README, "parkingd"))):
        cluster.start(name, *flags, answers=False, environment=terminal.variables)
    for daemon in cluster.daemons:
        until(daemon.is_ready, f"{daemon.name} is ready")
        daemon.wait_for("members=3", "synced", "balanced")
    return terminal


def test_the_commands_of_the_readme_and_the_tour_work_as_written(terminal: Terminal) -> None:
    for words in commands(README):
        terminal.type(words)
        if "isolate" in words:  # A slow machine must not outlast the partition.
            terminal.ctl(*words[:-1], "10m")
    assert "one of 3 nodes here (isolated: larry)" in terminal.ctl("vehicles")
    assert "synced\tfalse" in terminal.ctl("wait", "--for", "synced", "--timeout", "3", status=4)
    waits = "import parkingd; print(parkingd.connect().wait('synced', timeout=2).met)"
    assert terminal.python("-c", waits).startswith("False")

    terminal.ctl("--name", "larry", "isolate", "off")
    assert any("wait" in words for words in commands(TOUR))
    for words in commands(TOUR):
        terminal.type(words)
    for daemon in terminal.cluster.daemons:
        assert daemon.plates() == ["ABC123", "EAST2", "WEST1"]
    assert "cable" not in terminal.ctl("status")


def test_the_python_page_works_as_written_with_many_open_files(terminal: Terminal) -> None:
    page = terminal.cluster.root / "page.txt"
    page.write_text("\n".join(blocks(ROOT / "docs/programs/python.md", "pycon")), encoding="utf-8")
    program = """
import doctest, os, select, sys
from parkingd.system.descriptors import raise_descriptor_limit
assert not hasattr(select, "poll")
raise_descriptor_limit()
files = [os.dup(1) for _ in range(1024)]
sys.exit(doctest.testfile(sys.argv[1], False, optionflags=doctest.ELLIPSIS).failed)
"""
    assert terminal.python("-c", program, str(page)).count("one of 3 nodes here") == 2
