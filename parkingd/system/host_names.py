"""The addresses of a host, which stay usable while the name server is slow or down.

The name is resolved on another thread, and the last result is used meanwhile. A failed lookup
keeps that result.
"""

import socket
import threading
from typing import Final

from parkingd.system.clock import boot_ms

type Target = tuple[socket.AddressFamily, tuple[object, ...]]
"""An address family, and an address for ``socket.connect``."""

LOOKUP_INTERVAL_MS: Final = 10_000
"""How old a resolved address may be before its next use starts a new lookup."""

UNRESOLVED: Final = "the host name does not resolve"


class HostName:
    """A host name or an IP address, with a port. Any thread may use it."""

    def __init__(self, host: str, port: int) -> None:
        self._host, self._port = host, port
        self._targets: list[Target] = []
        self._lookup: threading.Thread | None = None
        self._lookup_due_ms = 0
        self._lock = threading.Lock()
        self._is_numeric = self._resolve(socket.AI_NUMERICHOST)

    @property
    def is_resolved(self) -> bool:
        """Whether an address is known."""
        return bool(self._targets)

    @property
    def is_looking_up(self) -> bool:
        """Whether a lookup is running."""
        return self._lookup is not None and self._lookup.is_alive()

    def targets(self, wait_s: float = 0.0) -> list[Target]:
        """The last known addresses. Waits only if the name has never resolved."""
        if not self._targets:
            self._start_lookup().join(wait_s)
        elif boot_ms() >= self._lookup_due_ms:
            self.look_up()
        return self._targets

    def look_up(self) -> None:
        """Resolve the name in the background, for example after a connection has failed."""
        if not self._is_numeric:
            self._start_lookup()

    def _start_lookup(self) -> threading.Thread:
        """Start a lookup, unless one is running. Returns its thread."""
        with self._lock:
            if self._lookup is None or not self._lookup.is_alive():
                self._lookup_due_ms = boot_ms() + LOOKUP_INTERVAL_MS
                self._lookup = threading.Thread(target=self._resolve, name="lookup", daemon=True)
                self._lookup.start()
            return self._lookup

    def _resolve(self, flags: int = 0) -> bool:
        try:
            found = socket.getaddrinfo(self._host, self._port, type=socket.SOCK_STREAM, flags=flags)
        except OSError, ValueError:
            return False
        self._targets = [(family, target) for family, _, _, _, target in found]
        return True
