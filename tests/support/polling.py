"""Polling with a deadline: the one way in which a test waits for a process, a thread or a task."""

import asyncio
import time
from collections.abc import Callable, Iterator
from typing import Final

type Description = str | Callable[[], str]
"""A description of the awaited condition. A function is called only at the deadline, so it can
report the last state.
"""

TIMEOUT_S: Final = 120.0
"""The deadline of everything that a test expects to happen: a condition, a response or an exit.

Only a failing test waits this long. The longest usual wait takes half a minute on an idle machine,
so a busy machine takes longer and does not fail.
"""
FIRST_PAUSE_S: Final = 0.002


def until[ValueT](
    condition: Callable[[], ValueT],
    what: Description = "the condition holds",
    timeout_s: float = TIMEOUT_S,
    *,
    pause_s_max: float = 0.05,
) -> ValueT:
    """The first true value of ``condition``. Raises AssertionError at the deadline."""
    pauses = _pauses(what, timeout_s, time.monotonic() + timeout_s, pause_s_max)
    while not (value := condition()):
        time.sleep(next(pauses))
    return value


async def until_async[ValueT](
    condition: Callable[[], ValueT],
    what: Description = "the condition holds",
    timeout_s: float = TIMEOUT_S,
    *,
    pause_s_max: float = 0.005,
) -> ValueT:
    """`until` for a coroutine: the event loop runs during the pauses."""
    pauses = _pauses(what, timeout_s, time.monotonic() + timeout_s, pause_s_max)
    while not (value := condition()):
        await asyncio.sleep(next(pauses))
    return value


def _pauses(
    what: Description, timeout_s: float, deadline_s: float, pause_s_max: float
) -> Iterator[float]:
    """Exponential backoff until the deadline."""
    pause_s = FIRST_PAUSE_S
    while time.monotonic() < deadline_s:
        yield pause_s
        pause_s = min(2 * pause_s, pause_s_max)
    raise AssertionError(f"not within {timeout_s:g} s: {what() if callable(what) else what}")
