"""Loopback ports for servers that need their port number before they start.

The kernel may reuse a free ephemeral port at once, for another server or a connection, so these
ports lie below the ephemeral range. A UDP socket with the same number reserves each port. No other
demo or test can take the port, even while its server is down.
"""

import atexit
import random
import socket
from contextlib import ExitStack
from typing import Final

PORTS: Final = range(20_000, 32_000)
"""Below the kernel's ephemeral range."""

TRIES_MAX: Final = 100


def free_port(count: int = 1, *, reservations: ExitStack | None = None) -> int:
    """Reserve ``count`` consecutive TCP ports and return the first. They stay reserved until
    ``reservations`` is closed, or else until this process ends."""
    for first in random.SystemRandom().sample(PORTS, TRIES_MAX):
        with ExitStack() as held:
            try:
                for port in range(first, first + count):
                    reserving = held.enter_context(socket.socket(type=socket.SOCK_DGRAM))
                    reserving.bind(("127.0.0.1", port))
                    socket.create_server(("127.0.0.1", port)).close()
            except OSError:
                continue
            if reservations is None:
                atexit.register(held.pop_all().close)
            else:
                reservations.enter_context(held.pop_all())
            return first
    raise OSError("found no free port on 127.0.0.1")
