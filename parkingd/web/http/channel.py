"""The bytes of one accepted connection, with or without TLS.

A channel reads only when it is asked to, and a write returns when the kernel has the bytes. The
streams of asyncio are not used: they read up to 256 KiB ahead and allocate as much again for TLS,
which is too much for the hundreds of connections that a port holds.
"""

import asyncio
import contextlib
import ipaddress
import socket
import ssl
from collections.abc import Callable
from functools import lru_cache
from typing import Final

from parkingd.web.http.arrival import TimedSocket

PAUSE_S: Final = 20.0
"""The longest time that a client may take none of a response, or send none of a body."""

UNSENT_BYTES_MAX: Final = 32 * 1024
"""The limit on a connection's unsent bytes in the kernel, whose buffers count towards the memory
limit of a container."""

OPENING_BYTES: Final = 256
TLS_RECORD_BYTES: Final = 16 * 1024
RESET_POLL_S: Final = 0.05
RESET_POLL_S_MAX: Final = 1.0

TLS_HANDSHAKE: Final = b"\x16\x03"

Tls = ssl.SSLContext | Callable[[str], ssl.SSLContext] | None
"""The TLS configuration of a port. It may be a function that returns the context for the local
address of a connection. The port then also accepts plain HTTP."""


class Channel:
    """One connection. Its methods raise OSError, which includes TimeoutError and TLS errors."""

    def __init__(self, accepted: socket.socket, tls: Tls) -> None:
        self.socket = TimedSocket(accepted)
        self.is_private = False
        """Whether the connection is encrypted, or stays on this machine."""
        self.local_host = ""
        self._offered = tls
        self._loop = asyncio.get_running_loop()
        self.heard_s = self._loop.time()
        """The loop time at which the client last sent something."""
        self.opening = b""
        """The first bytes that the client has sent, which show its protocol."""
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls: ssl.SSLObject | None = None

    async def open(self) -> None:
        """Set the socket options, and complete the TLS handshake."""
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with contextlib.suppress(AttributeError, OSError):  # Not every system has this option.
            self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NOTSENT_LOWAT, UNSENT_BYTES_MAX)
        local, context = _local_address(self.socket.getsockname()[0]), self._offered
        self.local_host = str(local)
        if callable(context):
            first = await self._receive(OPENING_BYTES, socket.MSG_PEEK)
            context = context(str(local)) if first[:1] == TLS_HANDSHAKE[:1] else None
        self.is_private = context is not None or local.is_loopback
        if context is not None:
            self.socket.is_tls = True
            self._tls = context.wrap_bio(self._incoming, self._outgoing, server_side=True)
            await self._through_tls(self._tls.do_handshake)

    async def read(self, size: int) -> bytes:
        """At most ``size`` bytes; none if the client has closed its side."""
        if (tls := self._tls) is None:
            return await self._receive(size)
        try:
            return await self._through_tls(lambda: tls.read(size))
        except _Ended:
            return b""

    async def write(self, data: bytes) -> None:
        """Send all of these bytes."""
        if self._tls is None:
            await self._send(data)
            return
        for start in range(0, len(data), TLS_RECORD_BYTES):
            self._tls.write(data[start : start + TLS_RECORD_BYTES])
            await self._send(self._outgoing.read())

    async def end_writing(self) -> None:
        """Tell the client that nothing more follows. Afterwards only `discard` may read."""
        if self._tls is not None:
            with contextlib.suppress(ssl.SSLError):  # The client's close_notify is not needed.
                self._tls.unwrap()
            await self._send(self._outgoing.read())
        self.socket.shutdown(socket.SHUT_WR)

    async def discard(self, size: int) -> int:
        """Drop at most ``size`` bytes and return their number; 0 if the client has closed."""
        return len(await self._receive(size))

    async def wait_for_reset(self) -> None:
        """Return when the client's system has refused data. After the client's FIN the socket is
        always readable, so the event loop cannot wait for this."""
        pause_s = RESET_POLL_S
        while not self.socket.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
            await asyncio.sleep(pause_s)
            pause_s = min(pause_s * 1.5, RESET_POLL_S_MAX)

    async def _through_tls[ResultT](self, operation: Callable[[], ResultT]) -> ResultT:
        """Run a TLS operation, and send and receive bytes until it completes. Raises _Ended at the
        end of the input. OpenSSL is not told of that end, because it would refuse to write the
        response for a half-closed client."""
        while True:
            try:
                return operation()
            except ssl.SSLWantReadError:
                pass
            finally:
                if self._outgoing.pending:
                    await self._send(self._outgoing.read())
            if not (data := await self._receive(TLS_RECORD_BYTES)):
                raise _Ended
            self._incoming.write(data)

    async def _receive(self, size: int, flags: int = 0) -> bytes:
        while True:
            try:
                data = self.socket.recv(size, flags)
            except BlockingIOError:
                await self._wait(self._loop.add_reader, self._loop.remove_reader)
            else:
                self.heard_s = self._loop.time()
                self.opening = self.opening or data[:OPENING_BYTES]
                return data

    async def _send(self, data: bytes) -> None:
        rest = memoryview(data)
        while rest:
            try:
                rest = rest[self.socket.send(rest) :]
            except BlockingIOError:
                async with asyncio.timeout(PAUSE_S):
                    await self._wait(self._loop.add_writer, self._loop.remove_writer)

    async def _wait(
        self, add: Callable[[int, Callable[[], None]], None], remove: Callable[[int], bool]
    ) -> None:
        """Wait until the socket is ready. No data is lost if the wait is cancelled."""
        ready, descriptor = asyncio.Event(), self.socket.fileno()
        add(descriptor, ready.set)
        try:
            await ready.wait()
        finally:
            remove(descriptor)


@lru_cache(maxsize=16)
def _local_address(host: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address:
    """The address to which the client has connected, without a zone. A dual-stack socket reports
    an IPv4 address in the form of IPv6."""
    address = ipaddress.ip_address(host.partition("%")[0])
    return getattr(address, "ipv4_mapped", None) or address


class _Ended(ConnectionError):
    """The client closed its side within a TLS operation."""
