"""The sd_notify protocol: reports readiness, status, liveness and shutdown to systemd.

systemd names a datagram socket in ``NOTIFY_SOCKET`` and reads ``KEY=value`` lines from it. Each
call here sends one datagram. With ``WATCHDOG_USEC``, systemd also expects a watchdog ping within
that time. The daemon sends one after half of the time, and only from its event loop, so that a
daemon whose loop hangs is restarted. A ping or status that cannot be sent is retried at a later
tick. The first failure is logged, because systemd kills a daemon whose pings do not arrive.

Without ``NOTIFY_SOCKET`` nothing is sent.

Source: sd_notify(3), sd_watchdog_enabled(3).
"""

import logging
import os
import socket
from collections.abc import Mapping
from typing import Final

from parkingd.carpark.api.outcomes import Status
from parkingd.protocol.members import MemberState

SOCKET_VARIABLE: Final = "NOTIFY_SOCKET"
WATCHDOG_VARIABLE: Final = "WATCHDOG_USEC"
WATCHDOG_PID_VARIABLE: Final = "WATCHDOG_PID"

STATUS_EVERY_MS: Final = 2_000
"""How often the status line is computed. It is sent only if it has changed."""

_log = logging.getLogger("parkingd")


class ServiceManager:
    """The service manager that has started the daemon. If there is none, all calls do nothing."""

    def __init__(self, address: str | None, watchdog_ms: int | None) -> None:
        """``address`` is the notification socket; None without a service manager. ``watchdog_ms``
        is the watchdog timeout; None if the watchdog is disabled."""
        self._address = address
        self._ping_every_ms = None if watchdog_ms is None else max(1, watchdog_ms // 2)
        self._next_ping_ms = 0
        self._next_status_ms = 0
        self._status = ""
        self._is_stopping = False
        self._has_warned = False
        self._socket: socket.socket | None = None
        if address is not None:
            self._socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
            self._socket.setblocking(False)

    @classmethod
    def from_environment(cls, environ: Mapping[str, str]) -> ServiceManager:
        """Read the notification settings from the environment. An invalid variable is logged and
        ignored."""
        named = environ.get(SOCKET_VARIABLE, "")
        if not named:
            return cls(None, None)
        if not named.startswith(("/", "@")) or len(named) == 1:
            _warn(f"{SOCKET_VARIABLE}={named} is not a valid socket address")
            return cls(None, None)
        # An abstract socket's name begins with a zero byte, which no variable can hold.
        address = "\0" + named[1:] if named.startswith("@") else named
        return cls(address, _watchdog_ms(environ))

    def ready(self, status: str) -> None:
        """Report that the daemon has started and accepts requests."""
        self._status = status
        self._send(f"READY=1\nSTATUS={status}")

    def waiting(self, status: str, *, for_s: float) -> None:
        """Report that the daemon is still starting, and extend the start timeout by ``for_s``. The
        daemon must report again within that time."""
        self._send(f"EXTEND_TIMEOUT_USEC={for_s * 1e6:.0f}\nSTATUS={status}")

    def tick(self, now_ms: int) -> bool:
        """Send the watchdog ping if it is due. The loop calls this at least every few hundred
        milliseconds.

        Returns whether a new `status` is due. ``now_ms`` is monotonic time.
        """
        if self._socket is None:
            return False
        if (
            self._ping_every_ms is not None
            and now_ms >= self._next_ping_ms
            and self._send("WATCHDOG=1")
        ):
            self._next_ping_ms = now_ms + self._ping_every_ms
        if self._is_stopping or now_ms < self._next_status_ms:
            return False
        self._next_status_ms = now_ms + STATUS_EVERY_MS
        return True

    def status(self, line: str) -> None:
        """Report the daemon's one-line status, if it has changed."""
        if line != self._status and not self._is_stopping and self._send(f"STATUS={line}"):
            self._status = line

    def stopping(self) -> None:
        """Report that the daemon is shutting down. Idempotent."""
        if not self._is_stopping:
            self._is_stopping = True
            self._send("STOPPING=1\nSTATUS=leaving")

    def close(self) -> None:
        """Close the socket. Later calls send nothing."""
        if self._socket is not None:
            self._socket.close()
            self._socket = None

    def _send(self, lines: str) -> bool:
        if self._socket is None or self._address is None:
            return False
        try:
            self._socket.sendto(lines.encode(), self._address)
        except OSError as error:
            if not self._has_warned:
                self._has_warned = True
                _warn(f"cannot notify the service manager: {error.strerror}")
            return False
        return True


def status_line(status: Status) -> str:
    """The line that `systemctl status` shows for the daemon."""
    counts = dict(status.members)
    alive = counts[MemberState.ALIVE.value]
    away = counts[MemberState.SUSPECT.value] + counts[MemberState.DEAD.value]
    parts = [
        "ready" if status.ready else "not ready",
        f"members: {alive} alive" + (f", {away} not" if away else ""),
        f"gates here: {', '.join(map(str, status.gates_owned)) or 'none'} of {status.gates_total}",
    ]
    if status.lot is not None:
        parts.append(f"{status.lot.inside} of {status.lot.spaces} spaces taken")
    if status.warnings:
        parts.append(f"warnings: {len(status.warnings)}")
    return "; ".join(parts)


def _watchdog_ms(environ: Mapping[str, str]) -> int | None:
    """The watchdog timeout in milliseconds; None if the watchdog is disabled for this process."""
    text = environ.get(WATCHDOG_VARIABLE, "")
    if not text:
        return None
    if not text.isdecimal() or int(text) == 0:
        _warn(f"{WATCHDOG_VARIABLE}={text} is not a number of microseconds")
        return None
    pid = environ.get(WATCHDOG_PID_VARIABLE, "")
    if pid and pid != str(os.getpid()):
        return None  # The watchdog is for another process of the service.
    return max(1, int(text) // 1000)


def _warn(what: str) -> None:
    _log.warning("service_manager", extra={"values": {"warning": what}})
