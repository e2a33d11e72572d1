"""Ports of loopback for servers that have to be told their port before they start.

The kernel may hand out a port that it has called free again at once, to another server or to a
connection. So these ports lie below the kernel's range. A UDP socket of the same number reserves
each port until this process ends: no other test takes the port, even while its server is dead.
"""

from __future__ import annotations

import atexit
import random
import socket
from contextlib import ExitStack

PORTS = range(20_000, 32_000)
"""Below the range from which the kernel hands out ports."""


def free_port(count: int = 1) -> int:
    """The first of so many TCP ports in a row that no other test gets."""
    for first in random.SystemRandom().sample(PORTS, 100):
        with ExitStack() as held:
            try:
                for port in range(first, first + count):
                    reserving = held.enter_context(socket.socket(type=socket.SOCK_DGRAM))
                    reserving.bind(("127.0.0.1", port))
                    socket.create_server(("127.0.0.1", port)).close()
            except OSError:
                continue
            atexit.register(held.pop_all().close)
            return first
    raise AssertionError("no free ports")
