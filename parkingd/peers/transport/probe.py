"""A TCP probe that diagnoses a failed link.

libzmq reports a refused connection and a timeout with the same event, and it does not distinguish
between listeners that disconnect. Both distinctions matter: only a refusal is evidence that a
process has died (docs/internals/membership.md#membership), and only a peer that speaks CURVE can be
reported as having a different cookie. The probe connects once and exchanges ZMTP 3.1 greetings
(ZeroMQ RFC 37, section 2).
"""

import asyncio
import socket
from enum import Enum, auto
from typing import Final

from parkingd.protocol.values.addresses import Address

TIMEOUT_S: Final = 1.0

SIGNATURE: Final = b"\xff" + bytes(7) + b"\x01\x7f"
MECHANISM: Final = b"CURVE".ljust(20, b"\0")
GREETING: Final = SIGNATURE + b"\x03\x01" + MECHANISM + bytes(32)
GREETING_BYTES: Final = 64
MECHANISM_AT: Final = 12


class ProbeResult(Enum):
    """What a probe found at an address."""

    REFUSED = auto()
    """The connection was refused: no process listens."""
    UNREACHABLE = auto()
    """The connection failed for any other reason."""
    CURVE = auto()
    """A ZeroMQ peer that requires CURVE."""
    OTHER = auto()
    """Any other listener: it disconnects, stays silent or speaks another protocol."""


async def probe_address(loop: asyncio.AbstractEventLoop, address: Address) -> ProbeResult:
    """Connect and read the peer's greeting. Takes at most two seconds."""
    family = socket.AF_INET6 if ":" in address.host else socket.AF_INET
    try:
        connection = socket.socket(family, socket.SOCK_STREAM)
    except OSError:  # No descriptor is left, or this machine has no IPv6.
        return ProbeResult.UNREACHABLE
    with connection:
        connection.setblocking(False)
        try:
            async with asyncio.timeout(TIMEOUT_S):
                await loop.sock_connect(connection, (address.host, address.port))
        except ConnectionRefusedError:
            return ProbeResult.REFUSED
        except OSError:
            return ProbeResult.UNREACHABLE
        try:
            async with asyncio.timeout(TIMEOUT_S):
                return await _read_greeting(loop, connection)
        except OSError:
            return ProbeResult.OTHER


async def _read_greeting(loop: asyncio.AbstractEventLoop, connection: socket.socket) -> ProbeResult:
    await loop.sock_sendall(connection, GREETING)
    greeting = b""
    while len(greeting) < GREETING_BYTES:
        more = await loop.sock_recv(connection, GREETING_BYTES - len(greeting))
        if not more:
            return ProbeResult.OTHER
        greeting += more
    mechanism = greeting[MECHANISM_AT : MECHANISM_AT + len(MECHANISM)]
    is_zmtp = greeting[0] == SIGNATURE[0] and greeting[9] == SIGNATURE[9]
    return ProbeResult.CURVE if is_zmtp and mechanism == MECHANISM else ProbeResult.OTHER
