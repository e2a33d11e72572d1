"""The Python interface: `parkingd.connect`, `parkingd.connect_async` and their types."""

import logging
import os

from parkingd.client.answers import KnownPlate, PastCar
from parkingd.client.awaited import AsyncCarPark
from parkingd.client.car_park import CarPark
from parkingd.client.connections import Connections, error_of
from parkingd.client.control.target import Target, find_socket
from parkingd.client.errors import Error, NoAnswer, Refused
from parkingd.client.operations.conventions import timeout_s
from parkingd.errors import LocalError
from parkingd.system.text_files import trimmed

__all__ = [
    "AsyncCarPark",
    "CarPark",
    "Error",
    "KnownPlate",
    "NoAnswer",
    "PastCar",
    "Refused",
    "connect",
    "connect_async",
]

_log = logging.getLogger("parkingd.client")


def connect(
    name: str | None = None,
    *,
    cluster: str | None = None,
    runtime_dir: str | None = None,
    control: str | None = None,
    timeout: float | None = None,
) -> CarPark:
    """Connect to the car park through the local daemon with this name.

    The daemon is selected as in ``parkingd-ctl``: by these arguments, which match its flags, by the
    ``PARKINGD_...`` variables, or as the only one running. Among several nodes of one car park it
    takes the first that is ready, and logs its name. ``timeout``: the timeout of each call in
    seconds, 5 by default. Raises `NoAnswer` if there is no such daemon.
    """
    return CarPark(*_resolve(Target(name, cluster, runtime_dir, control), timeout))


def connect_async(
    name: str | None = None,
    *,
    cluster: str | None = None,
    runtime_dir: str | None = None,
    control: str | None = None,
    timeout: float | None = None,
) -> AsyncCarPark:
    """Like `connect`, for asyncio. Only the methods are coroutines; this function is not."""
    return AsyncCarPark(*_resolve(Target(name, cluster, runtime_dir, control), timeout))


def _resolve(given: Target, timeout: float | None) -> tuple[Connections, float]:
    """The connection pool for the selected daemon, and the timeout of a call."""
    environ = trimmed(os.environ)
    try:
        seconds = timeout_s(timeout, environ)
        found = find_socket(given, environ, seconds)
    except LocalError as error:
        hint = error.hint.replace("--", "").replace("runtime-dir", "runtime_dir")  # Not flags here.
        raise NoAnswer("usage", str(error), hint) from None
    except Error as error:
        raise error_of(error) from None
    if found.choice:
        _log.warning("parkingd: %s; name= selects another", found.choice.text)
    return Connections(found.socket, found.choice), seconds
