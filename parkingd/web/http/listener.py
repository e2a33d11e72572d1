"""The listening socket of a port."""

import errno
import os
import socket
from typing import Final

from parkingd.errors import ConfigError
from parkingd.protocol.values.addresses import Address

BACKLOG: Final = 1_024
"""The length of the kernel's accept queue. If it is full, a client retries only after a second."""

ANY_IPV6: Final = "::"


def listen(address: Address, flag: str) -> socket.socket:
    """A non-blocking listening socket. Raises ConfigError if the address cannot be bound."""
    is_ipv6 = ":" in address.host
    try:
        listener = socket.create_server(
            (address.host, address.port),
            family=socket.AF_INET6 if is_ipv6 else socket.AF_INET,
            backlog=BACKLOG,
            dualstack_ipv6=address.host == ANY_IPV6 and socket.has_dualstack_ipv6(),
        )
    except OSError as error:
        if error.errno == errno.EADDRINUSE:
            raise ConfigError(
                f"port {address.port} of {flag} is in use",
                "give another one, or end the program that uses it",
            ) from error
        raise ConfigError(
            f"cannot listen on {address} ({flag}): {os.strerror(error.errno or 0)}",
            "give an address of this machine and a port that may be used",
        ) from error
    listener.setblocking(False)
    return listener
