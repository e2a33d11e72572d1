"""A TCP proxy between two local daemons, with which a test partitions them.

Linux routes all of 127.0.0.0/8 to loopback. One daemon listens on 127.0.0.2, the other on
127.0.0.3, and each knows the other only as 127.0.0.1 at the same port. The proxy listens there and
forwards each port to the daemon that owns it. Connections in the reverse direction also pass the
proxy, because a peer is dialled back at the address it came from.

During a partition, open connections are closed, and new ones are accepted but get no data.
"""

import asyncio
import threading
from collections.abc import Coroutine
from types import TracebackType
from typing import Any

from parkingd.cli.demo.ports import free_port

FIRST_HOST, SECOND_HOST, CABLE_HOST = "127.0.0.2", "127.0.0.3", "127.0.0.1"
BLOCK_BYTES = 65_536


class Cable:
    """The proxy. It runs in its own thread until it is closed."""

    def __init__(self) -> None:
        self.first_port, self.second_port = free_port(2), free_port(2)
        self._whole = True
        self._writers: set[asyncio.StreamWriter] = set()
        self._servers: list[asyncio.Server] = []
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        self._thread.start()
        self._do(self._listen())

    def __enter__(self) -> Cable:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._do(self._close())
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()

    @property
    def first(self) -> tuple[str, ...]:
        """The flags of the daemon that waits to be dialled."""
        return ("--host", FIRST_HOST, "--port", str(self.first_port))

    @property
    def second(self) -> tuple[str, ...]:
        """The flags of the daemon that dials."""
        peer = f"{CABLE_HOST}:{self.first_port}"
        return ("--host", SECOND_HOST, "--port", str(self.second_port), "--peer", peer)

    def cut(self) -> None:
        """Start the partition."""
        self._do(self._set(whole=False))

    def heal(self) -> None:
        """Heal the partition: new connections are forwarded again."""
        self._do(self._set(whole=True))

    def _do(self, work: Coroutine[Any, Any, None]) -> None:
        asyncio.run_coroutine_threadsafe(work, self._loop).result(5.0)

    async def _listen(self) -> None:
        for host, first_port in ((FIRST_HOST, self.first_port), (SECOND_HOST, self.second_port)):
            for port in (first_port, first_port + 1):
                server = await asyncio.start_server(self._accept(host, port), CABLE_HOST, port)
                self._servers.append(server)

    def _accept(self, host: str, port: int) -> Any:
        async def forward(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            self._writers.add(writer)
            if not self._whole:
                return  # Held open, and never answered.
            try:
                there_reader, there = await asyncio.open_connection(host, port)
            except OSError:
                writer.transport.abort()
                return
            self._writers.add(there)
            await asyncio.gather(_pump(reader, there), _pump(there_reader, writer))

        return forward

    async def _set(self, *, whole: bool) -> None:
        self._whole = whole
        for writer in self._writers:
            writer.transport.abort()
        self._writers.clear()

    async def _close(self) -> None:
        for server in self._servers:
            server.close()
        await self._set(whole=False)
        others = asyncio.all_tasks() - {asyncio.current_task()}
        if others:
            await asyncio.wait(others, timeout=2.0)  # Each ends with its connection.


async def _pump(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    try:
        while block := await reader.read(BLOCK_BYTES):
            writer.write(block)
            await writer.drain()
    except OSError:
        pass
    finally:
        writer.transport.abort()
