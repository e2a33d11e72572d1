"""Adapts Python's garbage collector to programs that make few reference cycles."""

import contextlib
import gc
from collections.abc import Iterator


def collect_rarely() -> None:
    """Run the collector about 100 times less often than by default."""
    gc.set_threshold(50_000, 20, 100)


@contextlib.contextmanager
def without_collector() -> Iterator[None]:
    """Hide the state that is loaded within this context from the garbage collector. It has no
    cycles, and a full collection would traverse it for 0.2 s at 600,000 cars."""
    gc.disable()
    try:
        yield
        gc.freeze()
    finally:
        gc.enable()
