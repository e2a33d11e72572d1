"""The timer of a deliberate partition (`parkingd-ctl isolate`). It is kept in memory only."""

import asyncio
from collections.abc import Callable


class IsolationTimer:
    """Knows whether the transport is isolated, and for how much longer."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._expiry: asyncio.TimerHandle | None = None

    @property
    def is_running(self) -> bool:
        """Whether the transport is isolated."""
        return self._expiry is not None

    @property
    def remaining_s(self) -> float | None:
        """The time until the isolation ends; None if there is none."""
        if self._expiry is None:
            return None
        return max(0.0, self._expiry.when() - self._loop.time())

    def start(self, duration_s: float, on_expiry: Callable[[], None]) -> None:
        """Start the timer with this duration. That replaces a timer that is running."""

        def expire() -> None:
            self.cancel()
            on_expiry()

        self.cancel()
        self._expiry = self._loop.call_later(duration_s, expire)

    def cancel(self) -> None:
        """Stop without calling ``on_expiry``. Idempotent."""
        if self._expiry is not None:
            self._expiry.cancel()
            self._expiry = None
