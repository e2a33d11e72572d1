"""A ZeroMQ context for the sockets of tests, which always terminates."""

from collections.abc import Iterator
from contextlib import contextmanager

import zmq


@contextmanager
def context_without_linger() -> Iterator[zmq.Context[zmq.Socket[bytes]]]:
    """Yield a context whose sockets discard unsent messages, and close them all at the end.

    Each socket gets ``LINGER`` 0 when it is created. ``destroy(linger=0)`` alone is too late:
    an accepted connection keeps the value that its socket had at ``bind``. With the default
    value, a reply to a client that has just disconnected can block the termination forever.
    """
    context: zmq.Context[zmq.Socket[bytes]] = zmq.Context()
    context.setsockopt(zmq.LINGER, 0)
    try:
        yield context
    finally:
        context.destroy(linger=0)
