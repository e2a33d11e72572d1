"""Lets a command clean up its child processes when a signal ends it.

A signal ends the command by an exception, which Python raises between any two instructions.
`subprocess` is not safe against that: the exception can leave the lock of a `Popen` held, so that
`wait` blocks forever, and Python discards an exception in `Popen.__del__`. Code that starts, awaits
or drops a `Popen` therefore defers the signals.
"""

from __future__ import annotations

import signal
import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from types import FrameType
from typing import Final, NoReturn

EXIT_SIGNALS: Final = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


def exit_on_termination() -> None:
    """Make SIGTERM and SIGHUP raise SystemExit, as SIGINT raises KeyboardInterrupt."""
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, _exit)


@contextmanager
def exit_signals_deferred() -> Iterator[Sequence[int]]:
    """Deliver the `EXIT_SIGNALS` only after the block. Yields those that have arrived so far.

    An ignored signal stays ignored. Other threads defer nothing, because Python runs signal
    handlers only in the main thread.
    """
    pending: list[int] = []
    is_main = threading.current_thread() is threading.main_thread()
    handlers = {
        number: signal.signal(number, lambda received, _: pending.append(received))
        for number in EXIT_SIGNALS
        if is_main and signal.getsignal(number) not in (signal.SIG_IGN, None)
    }
    try:
        yield pending
    finally:
        for number, handler in handlers.items():
            signal.signal(number, handler)
        for received in pending:
            signal.raise_signal(received)


def _exit(number: int, frame: FrameType | None) -> NoReturn:
    raise SystemExit(128 + number)
