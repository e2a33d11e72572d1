"""Lets a command clean up its child processes when a signal ends it.

A signal ends the command by an exception, which Python raises between any two instructions.
`subprocess` is not safe against that: the exception can leave the lock of a `Popen` held, so that
`wait` blocks forever, and Python discards an exception in `Popen.__del__`. Code that starts, awaits
or drops a `Popen` therefore defers the signals.
"""

import signal
import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from types import FrameType
from typing import Final

TERMINATION_SIGNALS: Final = (signal.SIGTERM, signal.SIGHUP)
EXIT_SIGNALS: Final = (signal.SIGINT, *TERMINATION_SIGNALS)


@contextmanager
def exit_on_termination(*, unless_ignored: bool = False) -> Iterator[None]:
    """Make SIGTERM and SIGHUP raise SystemExit in the block, as SIGINT raises KeyboardInterrupt.

    The previous handlers return afterwards, unless the block has installed its own. Blocks may
    overlap and end in any order. A block outside the main thread has no effect.
    ``unless_ignored``: a signal that is ignored, as under ``nohup``, stays so.
    """
    handler = _ExitHandler()
    try:
        for number, previous in handler.previous.items():
            if not (unless_ignored and previous is signal.SIG_IGN):
                signal.signal(number, handler)
        yield
    finally:
        handler.has_ended = True
        for number in _replaceable(TERMINATION_SIGNALS):
            _remove_ended_handlers(number)


@contextmanager
def exit_signals_deferred() -> Iterator[Sequence[int]]:
    """Deliver the `EXIT_SIGNALS` only after the block. Yields those that have arrived so far.

    An ignored signal stays ignored. Other threads defer nothing, because Python runs signal
    handlers only in the main thread.
    """
    pending: list[int] = []
    handlers = {
        number: signal.signal(number, lambda received, _: pending.append(received))
        for number in _replaceable(EXIT_SIGNALS)
        if signal.getsignal(number) is not signal.SIG_IGN
    }
    try:
        yield pending
    finally:
        for number, handler in handlers.items():
            signal.signal(number, handler)
        for received in pending:
            signal.raise_signal(received)


class _ExitHandler:
    """The signal handler of one `exit_on_termination` block, and the handlers that it replaces."""

    def __init__(self) -> None:
        self.previous = {
            number: signal.getsignal(number) for number in _replaceable(TERMINATION_SIGNALS)
        }
        self.has_ended = False

    def __call__(self, number: int, frame: FrameType | None) -> None:
        if not self.has_ended:
            raise SystemExit(128 + number)
        # The block has ended in another thread, which could not remove this handler.
        signal.signal(number, self.previous[number])
        signal.raise_signal(number)


def _remove_ended_handlers(number: int) -> None:
    """Uninstall handlers, the newest first, until one is the caller's or has an open block."""
    while isinstance(handler := signal.getsignal(number), _ExitHandler) and handler.has_ended:
        signal.signal(number, handler.previous[number])


def _replaceable(numbers: Sequence[int]) -> list[int]:
    """The signals whose handlers this thread can replace and restore. Only the main thread can set
    a handler, and Python cannot restore one that C code has installed."""
    if threading.current_thread() is not threading.main_thread():
        return []
    return [number for number in numbers if signal.getsignal(number) is not None]
