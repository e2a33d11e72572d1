"""Requests the other machines' port for cameras, as a camera would, and reports the answers."""

import asyncio
import ssl
from collections.abc import Callable
from functools import cache
from typing import Final

from parkingd.node.node import Node
from parkingd.protocol.api.facts import Fact, PortsProbed
from parkingd.protocol.wire.reports import ApiPort
from parkingd.system.tls import client_context
from parkingd.web.api.camera_readiness import PROBE_QUERY, READY_PATH

INTERVAL_S: Final = 5.0
TIMEOUT_S: Final = 2.0

_REQUEST: Final = (
    f"GET {READY_PATH}?{PROBE_QUERY} HTTP/1.1\r\nHost: parkingd\r\nConnection: close\r\n\r\n"
).encode()


async def probe_ports(node: Node, observe: Callable[[Fact], None]) -> None:
    """Probe until the task is cancelled."""
    while True:
        targets = node.machines.probe_targets()
        answers = await asyncio.gather(*map(_answers, targets.values()))
        observe(PortsProbed(dict(zip(targets, answers, strict=True))))
        await asyncio.sleep(INTERVAL_S)


async def _answers(port: ApiPort) -> bool:
    """Whether the port answers with any HTTP response. An accepted connection is not enough,
    because the kernel also accepts for a frozen node."""
    try:
        async with asyncio.timeout(TIMEOUT_S):
            tls = _unverified_tls() if port.has_tls else None
            reader, writer = await asyncio.open_connection(port.host, port.port, ssl=tls)
            try:
                writer.write(_REQUEST)
                return (await reader.read(4_096)).startswith(b"HTTP/")
            finally:
                writer.transport.abort()
    except OSError, ValueError:
        return False


@cache
def _unverified_tls() -> ssl.SSLContext:
    """A TLS context that accepts any certificate. A probe carries no secret, and this machine need
    not trust what the cameras trust."""
    return client_context(verifies=False)
