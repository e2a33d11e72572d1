"""The Python interface: `parkingd.connect`, `parkingd.connect_async`, and what they give.

`import parkingd` loads nothing of it before it is used: `parkingd-ctl` could not afford that.
"""

from __future__ import annotations

import os

from parkingd.adapters.client import Trouble
from parkingd.adapters.ctl_client.conventions import timeout_s
from parkingd.adapters.ctl_client.target import Target, find_socket
from parkingd.adapters.system.text_files import trimmed
from parkingd.client.answers import PastCar
from parkingd.client.awaited import AsyncCarPark
from parkingd.client.car_park import CarPark
from parkingd.client.connections import Connections, error_of
from parkingd.client.errors import Error, NoAnswer, Refused
from parkingd.errors import LocalError

__all__ = [
    "AsyncCarPark",
    "CarPark",
    "Error",
    "NoAnswer",
    "PastCar",
    "Refused",
    "connect",
    "connect_async",
]


def connect(
    name: str | None = None,
    *,
    cluster: str | None = None,
    runtime_dir: str | None = None,
    control: str | None = None,
    timeout: float | None = None,
) -> CarPark:
    """The car park, as the daemon of this name on this machine knows it.

    The daemon is found as by ``parkingd-ctl``: by these arguments, which are its flags, by the
    ``PARKINGD_...`` variables, or because only one runs. ``timeout``: how many seconds a call may
    take; 5 unless told otherwise. Raises `NoAnswer` if there is no such daemon.
    """
    return CarPark(*_found(Target(name, cluster, runtime_dir, control), timeout))


def connect_async(
    name: str | None = None,
    *,
    cluster: str | None = None,
    runtime_dir: str | None = None,
    control: str | None = None,
    timeout: float | None = None,
) -> AsyncCarPark:
    """As `connect`, for asyncio. It is no coroutine: only the methods have to be awaited."""
    return AsyncCarPark(*_found(Target(name, cluster, runtime_dir, control), timeout))


def _found(given: Target, timeout: float | None) -> tuple[Connections, float]:
    """The connections to the daemon that is meant, and for how long a call may take."""
    environ = trimmed(os.environ)
    try:
        seconds = timeout_s(timeout, environ)
        socket = find_socket(given, environ)
    except LocalError as error:
        hint = error.hint.replace("--", "").replace("runtime-dir", "runtime_dir")  # Arguments here.
        raise NoAnswer("usage", str(error), hint) from None
    if isinstance(socket, Trouble):
        raise error_of(socket)
    return Connections(socket), seconds
