"""Predicts whether this process may write a path or listen on an address, without doing so.

Each function raises the OSError that the real operation would raise, so that its caller can tell a
transient error from a permanent one.
"""

import errno
import os
import socket
from pathlib import Path
from typing import Final

_KERNEL_DIRECTORIES: Final = (Path("/proc"), Path("/sys"))
"""Not even root can create a file in these."""

_FIRST_OPEN_PORT: Final = Path("/proc/sys/net/ipv4/ip_unprivileged_port_start")
_CAP_NET_BIND_SERVICE: Final = 1 << 10


def require_writable_directory(path: Path, *, may_be_created: bool = True) -> None:
    """Raise OSError unless files can be created in this directory."""
    while may_be_created and _is_missing(path):
        path = path.parent
    path.stat()
    if not path.is_dir():
        raise _error(errno.ENOTDIR, path)
    if any(map(path.resolve().is_relative_to, _KERNEL_DIRECTORIES)):
        raise _error(errno.EACCES, path)
    _require_access(path, os.W_OK | os.X_OK)


def require_writable_file(path: Path) -> None:
    """Raise OSError if this file exists and cannot be opened for reading and writing."""
    if path.is_dir():
        raise _error(errno.EISDIR, path)
    if path.exists():
        _require_access(path, os.R_OK | os.W_OK)


def require_own_address(host: str) -> None:
    """Raise OSError unless a socket can be bound to this IP address. Takes no TCP port."""
    flags = socket.AI_NUMERICHOST
    family, kind, _, _, address = socket.getaddrinfo(host, 0, 0, socket.SOCK_DGRAM, 0, flags)[0]
    with socket.socket(family, kind) as probe:
        probe.bind(address)


def is_port_privileged(port: int) -> bool:
    """Whether Linux forbids this process to listen on the port; False if that is not known."""
    try:
        if not 0 < port < int(_FIRST_OPEN_PORT.read_text()):
            return False
        status = Path("/proc/self/status").read_text()
        return not int(status.partition("CapEff:")[2].split()[0], 16) & _CAP_NET_BIND_SERVICE
    except OSError, ValueError, IndexError:
        return False


def _is_missing(path: Path) -> bool:
    try:
        path.lstat()
    except FileNotFoundError:
        return True
    return False


def _require_access(path: Path, mode: int) -> None:
    if not os.access(path, mode, effective_ids=True):
        is_read_only = os.statvfs(path).f_flag & os.ST_RDONLY
        raise _error(errno.EROFS if is_read_only else errno.EACCES, path)


def _error(number: int, path: Path) -> OSError:
    return OSError(number, os.strerror(number), str(path))
