"""The dashboard end to end: a real daemon, a real terminal, and a shell with job control."""

import fcntl
import os
import pty
import re
import select
import signal
import struct
import subprocess
import sys
import termios
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.support.emulator import Emulator
from tests.support.harness import TIMEOUT_S, Answer, Cluster, Daemon, frozen
from tests.support.polling import until

SHELL = """
import fcntl, os, signal, sys, termios
fcntl.ioctl(0, termios.TIOCSCTTY, 0)
signal.signal(signal.SIGTTOU, signal.SIG_IGN)
job = os.fork()
if job == 0:
    os.setpgid(0, 0)
    os.tcsetpgrp(0, os.getpid())
    signal.signal(signal.SIGTTOU, signal.SIG_DFL)
    from parkingd.cli.ctl import main
    sys.exit(main())
while True:
    _, status = os.waitpid(job, os.WUNTRACED)
    os.tcsetpgrp(0, os.getpgrp())
    if not os.WIFSTOPPED(status):
        break
    print("stopped", flush=True)
    sys.stdin.readline()
    os.tcsetpgrp(0, job)
    os.killpg(job, signal.SIGCONT)
sys.exit(os.waitstatus_to_exitcode(status) % 256)
"""
"""A minimal shell with job control for one job. Any input line acts as `fg`."""

ALTERNATE_SCREEN = 1049
SYNCHRONIZED_UPDATE = 2026
"""Synchronized output: until it is turned off, the received bytes are an incomplete frame."""
AT_REST = {7, 25}
"""The normal terminal modes: line wrap, a cursor, no alternate screen, no pending update."""


Trio = tuple[Daemon, ...]


class Window:
    """A terminal window in which the dashboard runs."""

    def __init__(self, arguments: list[str], environment: dict[str, str]) -> None:
        self.leader, follower = pty.openpty()
        self.screen = Emulator(80, 24)
        self._set_size(80, 24)
        self.settings = termios.tcgetattr(self.leader)
        self.shell = subprocess.Popen(
            [sys.executable, "-c", SHELL, *arguments],
            stdin=follower,
            stdout=follower,
            stderr=follower,
            env=environment,
            start_new_session=True,
        )
        os.close(follower)

    def _set_size(self, width: int, height: int) -> None:
        fcntl.ioctl(self.leader, termios.TIOCSWINSZ, struct.pack("HHHH", height, width, 0, 0))

    def resize(self, width: int, height: int) -> None:
        self.screen.resize(width, height)
        self._set_size(width, height)

    def type(self, keys: bytes) -> None:
        os.write(self.leader, keys)

    def read(self, wait_s: float = 0.05) -> bool:
        """Read the pending output. Returns False once the other end is closed."""
        readable, _, _ = select.select([self.leader], [], [], wait_s)
        if not readable:
            return True
        try:
            data = os.read(self.leader, 65_536)
        except OSError:
            return False
        self.screen.feed(data)
        return bool(data)

    def until(self, holds: Callable[[], object], what: str) -> None:
        deadline_s = time.monotonic() + TIMEOUT_S
        while not holds():
            assert time.monotonic() < deadline_s, f"{what}:\n{self.screen.text}"
            assert self.read() or holds(), f"it ended before: {what}:\n{self.screen.text}"

    def until_shown(self, *words: str) -> None:
        def holds() -> bool:
            is_whole = SYNCHRONIZED_UPDATE not in self.screen.modes
            return is_whole and all(word in self.screen.text for word in words)

        self.until(holds, f"{words} are shown")

    def end(self) -> int:
        """Wait for the exit status, reading what is still written."""
        deadline_s = time.monotonic() + TIMEOUT_S
        while self.shell.poll() is None:
            assert time.monotonic() < deadline_s, f"it does not end:\n{self.screen.text}"
            self.read()
        while self.read(0) and select.select([self.leader], [], [], 0)[0]:
            pass
        return self.shell.returncode

    def leave(self) -> None:
        """Quit with the dashboard's key, and assert a clean exit and a restored terminal."""
        self.type(b"q")
        assert self.end() == 0
        assert self.is_restored()

    def is_restored(self) -> bool:
        """Whether the terminal has its original settings."""
        return self.screen.modes == AT_REST and termios.tcgetattr(self.leader) == self.settings

    def close(self) -> None:
        if self.shell.poll() is None:
            os.close(self.leader)  # Closing the terminal sends SIGHUP to its programs.
            self.leader = -1
            self.shell.kill()
            self.shell.wait()
        if self.leader >= 0:
            os.close(self.leader)


@contextmanager
def dashboard(
    cluster: Cluster, daemon: Daemon | None, *flags: str, **environment: str
) -> Iterator[Window]:
    """``daemon``: None lets the dashboard choose."""
    target = () if daemon is None else ("--control", f"ipc://{daemon.control}")
    arguments = ["top", *target, *flags]
    settings = {"TERM": "xterm-256color", "PYTHONPATH": os.getcwd(), "LANG": "C.UTF-8"}
    window = Window(arguments, cluster.environment(**settings | environment))
    try:
        yield window
    finally:
        window.close()


def test_the_first_frame_shows_node_and_gates_and_q_restores_the_terminal(
    shared_cluster: Cluster,
    trio: Trio,
) -> None:
    trio[0].wait_for("gates=4")
    with dashboard(shared_cluster, trio[0]) as window:
        window.until_shown("gary", "4 served", "inside", "all 3 equal")
        assert window.screen.modes == {ALTERNATE_SCREEN}
        assert not window.is_restored()
        window.leave()


def test_a_new_car_is_shown_and_the_frame_follows_the_window_size(cluster: Cluster) -> None:
    gary = cluster.start("gary")
    with dashboard(cluster, gary, "--interval", "0.2") as window:
        window.until_shown("0/100")
        gary.read("track", "ABC123", 1)
        window.until_shown("1/100", "in 1/min")
        window.resize(120, 36)
        window.until_shown("q quit", "1/100", "entered", "local")
        assert len(window.screen.lines[-1]) <= 120
        window.until(lambda: window.screen.lines[-1].startswith("q quit"), "the last line is used")
        window.until_shown("99 of 100 spaces free", "1 car in, 0 out; most inside: 1")
        assert "most inside: 1 at" not in window.screen.text
        window.resize(40, 10)
        window.until_shown("40x10 is too small")
        window.resize(80, 24)
        window.until_shown("1/100", "q quit")
        window.type(b"?")
        window.until_shown("mask plates")
        window.leave()
    # The interval at which the stays are read again grows with the load, so read them anew.
    with dashboard(cluster, gary) as window:
        window.until_shown("q quit")
        window.resize(120, 36)
        window.until(
            lambda: re.search(r"ABC123 +\d+ (s|min) ", window.screen.text), "its stay is listed"
        )


def test_a_killed_daemon_leaves_its_last_frame_and_a_new_one_is_found(cluster: Cluster) -> None:
    gary = cluster.start("gary")
    gary.wait_for("gates=4")
    gary.read("track", "ABC123", 1)
    with dashboard(cluster, gary) as window:
        window.until_shown("1/100", "4 served")
        gary.end(signal.SIGKILL)
        window.until_shown("DISCONNECTED", "lost gary at", "1/100", "4 unknown")
        cluster.start("gary")
        window.until(lambda: "DISCONNECTED" not in window.screen.text, "it is found again")
        window.until_shown("1/100", "4 served")
        window.leave()


def test_without_a_name_the_dashboard_goes_on_with_a_node_of_the_same_car_park(
    cluster: Cluster,
) -> None:
    gary, harry = cluster.start_all("gary", "harry")
    here = ("--runtime-dir", str(gary.control.parent.parent))
    with dashboard(cluster, None, *here) as free:
        free.until_shown("all 2 equal", "seen by")
        first, second = (gary, harry) if "seen by gary" in free.screen.text else (harry, gary)
        with dashboard(cluster, None, *here, "--name", first.name) as named:
            named.until_shown(f"seen by {first.name}")
            first.end(signal.SIGKILL)
            named.until_shown("DISCONNECTED", f"seen by {first.name}")
        switch = f"seen by {second.name} instead of {first.name}"
        free.until_shown(switch, f"{first.name} is dead", "4 served")
        free.leave()


def test_without_a_name_the_dashboard_leaves_a_frozen_node(cluster: Cluster) -> None:
    gary, harry = cluster.start_all("gary", "harry")
    with dashboard(cluster, None, "--runtime-dir", str(gary.control.parent.parent)) as window:
        window.until_shown("all 2 equal", "seen by")
        first, second = (gary, harry) if "seen by gary" in window.screen.text else (harry, gary)
        with frozen(first):
            window.until_shown(f"{first.name} is dead", f"{second.name} received", "4 served")
            second.read("track", "LATER1", 1)
            window.type(b"/LATER1\r")
            window.until_shown("LATER1 entered")
        window.leave()


def test_a_partition_and_its_healing_are_shown_at_80x24(cluster: Cluster) -> None:
    gary, larry = cluster.start_all("gary", "larry")
    with dashboard(cluster, gary) as window:
        window.until_shown("all 2 equal")
        larry.read("isolate", "10m")
        gary.read("track", "HERE1", 1)
        larry.read("track", "THERE1", 2)
        window.until_shown("larry is isolated", "; gary lacks", "CARS", "by larry", "1/100")
        both = r"larry is isolated and lacks \d+ events?; gary lacks \d+ "
        until(lambda: re.search(both, ctl(cluster, larry, "top", "--once").out), "larry shows both")
        with frozen(larry):
            window.until_shown("larry is dead and lacks", "at most")
        larry.read("isolate", "off")
        window.until_shown("all 2 equal", "2/100")
        window.type(b"/THERE1\r")
        path = r"THERE1 entered at gate 2 .* (anti-entropy|gap repair)"
        window.until(lambda: re.search(path, window.screen.text), "the car has its path")
        window.leave()


def test_a_frozen_daemon_is_shown_as_stale_and_keys_still_work(cluster: Cluster) -> None:
    gary = cluster.start("gary")
    with dashboard(cluster, gary, "--interval", "0.2") as window:
        window.until_shown("gary", "inside")
        with frozen(gary):
            window.until_shown("STALE", "gary is running, but has not responded")
            window.type(b"?")
            window.until_shown("mask plates")
            window.type(b"?")
            window.until_shown("q quit", "STALE")
            assert "DISCONNECTED" not in window.screen.text
        window.until(lambda: "STALE" not in window.screen.text, "it answers again")
        window.leave()


def test_control_c_exits_with_130_and_restores_the_terminal(
    shared_cluster: Cluster, trio: Trio
) -> None:
    with dashboard(shared_cluster, trio[0]) as window:
        window.until_shown("gary", "inside")
        window.type(b"\x03")
        assert window.end() == 130
        assert window.is_restored()
        assert "Traceback" not in window.screen.text


def test_suspending_restores_the_terminal_and_fg_redraws_the_dashboard(
    shared_cluster: Cluster, trio: Trio
) -> None:
    with dashboard(shared_cluster, trio[0]) as window:
        window.until_shown("gary", "inside")
        window.type(b"\x1a")
        window.until_shown("stopped")
        assert window.is_restored()
        window.resize(100, 30)
        window.type(b"fg\n")
        window.until_shown("gary", "inside", "q quit")
        assert window.screen.modes == {ALTERNATE_SCREEN}
        window.leave()


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGHUP])
def test_every_kind_of_exit_restores_the_terminal(
    shared_cluster: Cluster, trio: Trio, number: signal.Signals
) -> None:
    with dashboard(shared_cluster, trio[0]) as window:
        window.until_shown("gary", "inside")
        os.killpg(os.tcgetpgrp(window.leader), number)
        assert window.end() == 256 - number
        assert window.is_restored()


def test_a_blocked_terminal_gets_only_the_newest_frame_when_it_resumes(
    cluster: Cluster,
) -> None:
    """Like a stalled connection: output is not read while cars come and go, then resumes."""
    gary = cluster.start("gary")
    with dashboard(cluster, gary, "--interval", "0.1") as window:
        window.until_shown("0/100")
        client = gary.client()
        try:
            for number in range(300):
                client.call("track", {"plate": f"CAR{number}", "gate": 1})
                window.resize(80 + number % 2, 24)
        finally:
            client.close()
        window.resize(80, 24)
        window.until_shown("300/100", "OVERBOOKED by 200")
        window.leave()


def test_quitting_works_while_the_terminal_is_blocked(shared_cluster: Cluster, trio: Trio) -> None:
    with dashboard(shared_cluster, trio[0], "--interval", "0.1") as window:
        window.until_shown("gary", "inside")
        for number in range(200):  # Each causes a 4 KB frame that is not read.
            window.resize(80 + number % 2, 24)
            time.sleep(0.005)
        window.type(b"q")
        assert window.shell.wait(TIMEOUT_S) == 0
        assert termios.tcgetattr(window.leader) == window.settings


def test_no_information_is_lost_without_colours_or_in_an_ascii_locale(
    shared_cluster: Cluster,
    trio: Trio,
) -> None:
    trio[0].wait_for("gates=4")
    with dashboard(shared_cluster, trio[0], NO_COLOR="1", LC_ALL="C") as window:
        window.until_shown("gary", "4 served", "inside")
        assert window.screen.text.isascii()
        assert window.screen.coloured_text == []
        window.leave()


@pytest.mark.parametrize("term", ["dumb", ""])
def test_a_terminal_without_cursor_movement_gets_a_hint(
    shared_cluster: Cluster, trio: Trio, term: str
) -> None:
    with dashboard(shared_cluster, trio[0], TERM=term) as window:
        assert window.end() == 2
        assert "top --once" in window.screen.text.replace("\n", "")
        assert window.is_restored()


# --- without a terminal --------------------------------------------------------------------------


def ctl(cluster: Cluster, daemon: Daemon, *words: str, **environment: str) -> Answer:
    return cluster.ctl_process(*words, "--control", f"ipc://{daemon.control}", **environment)


def test_output_that_is_not_a_terminal_gets_a_hint_to_use_once(
    shared_cluster: Cluster, trio: Trio
) -> None:
    answer = ctl(shared_cluster, trio[0], "top")
    assert (answer.status, answer.out) == (2, "")
    assert "top needs a terminal" in answer.err
    assert "top --once" in answer.err


def test_once_prints_one_plain_frame_and_exits(shared_cluster: Cluster, trio: Trio) -> None:
    trio[0].wait_for("gates=4")

    def settled_frame() -> list[Answer]:
        """In their first seconds the nodes record levels and move gates."""
        answer = ctl(shared_cluster, trio[0], "top", "--once", COLUMNS="120")
        is_settled = "4 served" in answer.out and "all 3 equal" in answer.out
        return [answer] if answer.status or is_settled else []

    (answer,) = until(settled_frame, "a frame shows equal replicas")
    assert (answer.status, answer.err) == (0, "")
    assert "\x1b" not in answer.out
    for words in ("gary", "/100 inside", "4 served", "all 3 equal"):
        assert words in answer.out, answer.out
    assert max(map(len, answer.out.splitlines())) <= 120


def test_an_svg_picture_can_be_written_of_a_real_daemon(
    shared_cluster: Cluster, trio: Trio, tmp_path: Path
) -> None:
    picture = tmp_path / "top.svg"
    assert ctl(shared_cluster, trio[0], "top", "--svg", str(picture)).status == 0
    assert ">gary<" in picture.read_text()


def test_without_a_daemon_top_fails_at_once(cluster: Cluster) -> None:
    answer = cluster.ctl_process("top", "--once", "--name", "nobody")
    assert (answer.status, answer.out) == (3, "")
    assert "no daemon named nobody" in answer.err
