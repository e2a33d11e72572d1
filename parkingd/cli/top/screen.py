"""Takes over the terminal for the dashboard, and restores it afterwards.

`Screen` is a context manager. It switches to non-canonical input and the alternate screen, and
turns off the cursor and line wrapping. It undoes all of that on every exit path. Signal handlers
only wake `wait`, so resize, suspend, resume and termination are handled between frames.

Writes do not block: what the terminal does not accept is buffered. On a slow line keys are still
read while a frame is sent, and frames that would be late are skipped. The terminal is reopened for
this, because O_NONBLOCK on the inherited descriptor would affect every process that shares it,
including the shell.
"""

import contextlib
import os
import select
import signal
import time
from types import FrameType, TracebackType
from typing import Any, Final, NamedTuple

from parkingd.cli.top.keys import ESCAPE_WAIT_S, Decoder, RawTerminal
from parkingd.cli.top.layout import Size
from parkingd.cli.top.paint import END_UPDATE

ENTER_SCREEN: Final = b"\x1b[?1049h\x1b[?25l\x1b[?7l\x1b[0m\x1b[2J"
LEAVE_SCREEN: Final = END_UPDATE + b"\x1b[0m\x1b[?7h\x1b[?25h\x1b[?1049l"
"""The escape sequences that restore the terminal. They also end an interrupted synchronised
update."""

LEAVE_WAIT_S: Final = 1.0
"""The timeout for writing to a blocked terminal when the dashboard starts or quits."""

READ_BYTES: Final = 1_024
"""Input is read in chunks of this size, so that pasted text cannot stall the display."""

_HANDLED: Final = (
    signal.SIGWINCH,
    signal.SIGTSTP,
    signal.SIGCONT,
    signal.SIGINT,
    signal.SIGTERM,
    signal.SIGHUP,
)
_TERMINATING: Final = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


class Wakeup(NamedTuple):
    """Why `Screen.wait` returned."""

    keys: tuple[str, ...] = ()
    redraw: bool = False
    """The window was resized, or another program may have written to it."""
    ended_by: signal.Signals | None = None
    """The signal that ends the dashboard; SIGHUP if the terminal is gone."""


class Screen:
    """One terminal, as a context manager. Use it in the main thread, which gets the signals."""

    def __init__(self, read_fd: int, write_fd: int) -> None:
        self._read_fd = read_fd
        self._write_fd = _reopened(write_fd)
        self._raw = RawTerminal(read_fd)
        self._decoder = Decoder()
        self._pending = b""
        self._is_gone = False
        """The terminal has no reader any more."""
        self._signals: list[signal.Signals] = []
        self._handlers: dict[signal.Signals, Any] = {}
        self._wake_read, self._wake_write = os.pipe()
        for fd in (self._wake_read, self._wake_write):
            os.set_blocking(fd, False)
        self._signal_fd_before = -1

    def __enter__(self) -> Screen:
        for number in _HANDLED:
            self._handlers[number] = signal.signal(number, self._on_signal)
        self._signal_fd_before = signal.set_wakeup_fd(self._wake_write, warn_on_full_buffer=False)
        with contextlib.ExitStack() as undo:
            undo.callback(self._restore_signals)
            self._acquire_terminal()
            undo.pop_all()  # From here on, `__exit__` restores everything.
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        try:
            self._restore_terminal()
        finally:
            self._restore_signals()

    def wake(self) -> None:
        """Make `wait` return. Any thread may call this."""
        try:
            os.write(self._wake_write, b"\0")
        except BlockingIOError:
            return  # The pipe is full, so a wake-up is pending.

    def size(self) -> Size:
        """The size of the window; 80x24 if the terminal does not know, such as a serial line."""
        try:
            columns, lines = os.get_terminal_size(self._write_fd)
        except OSError:
            self._is_gone = True
            columns = lines = 0
        return Size(columns or 80, lines or 24)

    @property
    def is_idle(self) -> bool:
        """Whether all output has been written, so that the next frame may be drawn."""
        return not self._pending

    def draw(self, data: bytes) -> None:
        """Begin to write these bytes."""
        self._pending += data
        self._write_some(0.0)

    def wait(self, timeout_s: float) -> Wakeup:
        """Wait for a key, a signal, `wake` or a writable terminal, or until the timeout."""
        if self._decoder.is_waiting:
            timeout_s = min(timeout_s, ESCAPE_WAIT_S)
        readers = [self._read_fd, self._wake_read]
        writers = [self._write_fd] if self._pending else []
        readable, writable, _ = select.select(readers, writers, [], max(0.0, timeout_s))
        if self._wake_read in readable:
            os.read(self._wake_read, READ_BYTES)
        if writable:
            self._write_some(0.0)
        keys: list[str] = []
        if self._read_fd in readable:
            keys = self._decoder.feed(self._read())
        elif self._decoder.is_waiting:
            keys = self._decoder.flush()
        if self._is_gone:
            return Wakeup(ended_by=signal.SIGHUP)
        return self._with_signals(tuple(keys))

    def _with_signals(self, keys: tuple[str, ...]) -> Wakeup:
        redraw = "redraw" in keys
        while self._signals:
            number = self._signals.pop(0)
            if number in _TERMINATING:
                return Wakeup(ended_by=number)
            if number is signal.SIGTSTP:
                self._suspend()
            elif number is signal.SIGCONT:
                self._restore_terminal()
                self._acquire_terminal()
            redraw = True
        return Wakeup(keys, redraw)

    def _suspend(self) -> None:
        """Restore the terminal and suspend the process; take the terminal again on resume."""
        self._restore_terminal()
        handler = signal.signal(signal.SIGTSTP, signal.SIG_DFL)
        os.kill(os.getpid(), signal.SIGTSTP)
        signal.signal(signal.SIGTSTP, handler)
        self._signals = [number for number in self._signals if number is not signal.SIGCONT]
        self._acquire_terminal()

    def _acquire_terminal(self) -> None:
        self._raw.enter()
        self._pending = b""
        self._write_all(ENTER_SCREEN)

    def _restore_terminal(self) -> None:
        self._pending = b""
        self._write_all(LEAVE_SCREEN)
        self._is_gone = not self._raw.leave() or self._is_gone

    def _restore_signals(self) -> None:
        signal.set_wakeup_fd(self._signal_fd_before)
        for number, handler in self._handlers.items():
            signal.signal(number, handler)
        for fd in (self._wake_read, self._wake_write, self._write_fd):
            os.close(fd)

    def _on_signal(self, number: int, frame: FrameType | None) -> None:
        self._signals.append(signal.Signals(number))

    def _read(self) -> bytes:
        try:
            data = os.read(self._read_fd, READ_BYTES)
        except OSError:
            data = b""
        self._is_gone = self._is_gone or not data
        return data

    def _write_all(self, data: bytes) -> None:
        self._pending += data
        until_s = time.monotonic() + LEAVE_WAIT_S
        while self._pending and time.monotonic() < until_s:
            self._write_some(until_s - time.monotonic())

    def _write_some(self, wait_s: float) -> None:
        _, writable, _ = select.select([], [self._write_fd], [], max(0.0, wait_s))
        if writable and self._pending:
            try:
                written = os.write(self._write_fd, self._pending)
            except BlockingIOError:
                return  # select() may report a spurious readiness.
            except OSError:
                self._is_gone, written = True, len(self._pending)
            self._pending = self._pending[written:]


def _reopened(fd: int) -> int:
    """A non-blocking descriptor for the same terminal, or a duplicate if it cannot be reopened."""
    try:
        return os.open(os.ttyname(fd), os.O_WRONLY | os.O_NOCTTY | os.O_NONBLOCK)
    except OSError:
        return os.dup(fd)  # As after su: the terminal belongs to another user.


def exit_by_signal(number: signal.Signals) -> None:
    """Terminate by the signal's default action, so that the parent sees the signal."""
    signal.signal(number, signal.SIG_DFL)
    os.kill(os.getpid(), number)
