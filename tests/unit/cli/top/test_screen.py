"""The terminal is restored, whatever happens while the dashboard owns it."""

import fcntl
import os
import pty
import signal
import struct
import termios
import threading
from collections.abc import Iterator
from typing import NamedTuple

import pytest

from parkingd.cli.top.layout import Size
from parkingd.cli.top.screen import LEAVE_SCREEN, Screen, Wakeup
from tests.support.polling import TIMEOUT_S


class Terminal(NamedTuple):
    leader: int
    fd: int

    def written(self) -> bytes:
        os.set_blocking(self.leader, False)
        data = b""
        try:
            while piece := os.read(self.leader, 65_536):
                data += piece
        except BlockingIOError:
            pass
        return data


@pytest.fixture
def terminal() -> Iterator[Terminal]:
    leader, follower = pty.openpty()
    fcntl.ioctl(leader, termios.TIOCSWINSZ, struct.pack("HHHH", 24, 80, 0, 0))
    yield Terminal(leader, follower)
    os.close(leader)
    os.close(follower)


def wakeup(screen: Screen) -> Wakeup:
    """The next wake-up that reports something."""
    for _ in range(100):
        found = screen.wait(0.1)
        if found != Wakeup():
            return found
    raise AssertionError("nothing happened")


def draw_and_fail(terminal: Terminal, before: list[object]) -> None:
    with Screen(terminal.fd, terminal.fd) as screen:
        screen.draw(b"half a frame")
        assert termios.tcgetattr(terminal.fd) != before
        raise ValueError("a bug")


def test_an_exception_while_drawing_restores_the_terminal(terminal: Terminal) -> None:
    before = termios.tcgetattr(terminal.fd)
    handlers = [signal.getsignal(number) for number in (signal.SIGINT, signal.SIGTSTP)]
    with pytest.raises(ValueError, match="a bug"):
        draw_and_fail(terminal, before)
    assert termios.tcgetattr(terminal.fd) == before
    assert terminal.written().endswith(LEAVE_SCREEN)
    assert [signal.getsignal(number) for number in (signal.SIGINT, signal.SIGTSTP)] == handlers


def test_keys_are_decoded_including_a_lone_escape(terminal: Terminal) -> None:
    with Screen(terminal.fd, terminal.fd) as screen:
        os.write(terminal.leader, b"j\x1b[A")
        assert wakeup(screen).keys == ("j", "up")
        os.write(terminal.leader, b"\x1b")
        assert wakeup(screen).keys == ("escape",)


@pytest.mark.slow
def test_another_thread_can_wake_the_screen(terminal: Terminal) -> None:
    with Screen(terminal.fd, terminal.fd) as screen:
        waker = threading.Timer(0.05, screen.wake)
        waker.start()
        assert screen.wait(TIMEOUT_S) == Wakeup()
        waker.join()
        for _ in range(100_000):  # More than a pipe holds.
            screen.wake()
        assert screen.wait(TIMEOUT_S) == Wakeup()


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP])
def test_a_terminating_signal_is_reported_and_not_raised(
    terminal: Terminal, number: signal.Signals
) -> None:
    with Screen(terminal.fd, terminal.fd) as screen:
        os.kill(os.getpid(), number)
        assert wakeup(screen).ended_by is number


def test_a_resize_causes_a_redraw(terminal: Terminal) -> None:
    with Screen(terminal.fd, terminal.fd) as screen:
        assert screen.size() == Size(80, 24)
        fcntl.ioctl(terminal.leader, termios.TIOCSWINSZ, struct.pack("HHHH", 30, 90, 0, 0))
        os.kill(os.getpid(), signal.SIGWINCH)
        assert wakeup(screen).redraw
        assert screen.size() == Size(90, 30)


def test_the_terminal_is_reacquired_after_a_suspend(terminal: Terminal) -> None:
    """As after `kill -STOP` and `fg`: the shell has changed the terminal meanwhile."""
    with Screen(terminal.fd, terminal.fd) as screen:
        raw = termios.tcgetattr(terminal.fd)
        changed = termios.tcgetattr(terminal.fd)
        changed[3] |= termios.ECHO | termios.ICANON
        termios.tcsetattr(terminal.fd, termios.TCSANOW, changed)
        terminal.written()
        os.kill(os.getpid(), signal.SIGCONT)
        assert wakeup(screen).redraw
        assert termios.tcgetattr(terminal.fd) == raw
        assert b"\x1b[?1049h" in terminal.written()


def test_output_to_a_blocked_terminal_is_buffered_while_keys_are_still_read(
    terminal: Terminal,
) -> None:
    with Screen(terminal.fd, terminal.fd) as screen:
        terminal.written()
        frame = bytes(range(0x61, 0x7B)) * 20_000
        screen.draw(frame)
        assert not screen.is_idle
        os.write(terminal.leader, b"j")
        assert wakeup(screen).keys == ("j",)
        taken = b""
        while not screen.is_idle:
            taken += terminal.written()
            screen.wait(0.01)
        assert taken + terminal.written() == frame


def test_a_closed_terminal_ends_the_dashboard() -> None:
    leader, follower = pty.openpty()
    try:
        with Screen(follower, follower) as screen:
            os.close(leader)
            screen.draw(b"for nobody")
            assert screen.is_idle
            assert screen.wait(TIMEOUT_S).ended_by is signal.SIGHUP
    finally:
        os.close(follower)
