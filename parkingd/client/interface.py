"""The Python interface: `parkingd.connect`, `parkingd.connect_async` and their types."""

import logging
import os
from collections.abc import Sequence
from pathlib import Path

from parkingd.client.answers import KnownPlate, PastCar
from parkingd.client.awaited import AsyncCarPark
from parkingd.client.car_park import CarPark
from parkingd.client.connections import Connections, error_of
from parkingd.client.control.target import URL_SCHEMES, Target, find_endpoint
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
    name: str | Sequence[str] | None = None,
    *,
    cluster: str | None = None,
    runtime_dir: str | None = None,
    control: str | None = None,
    timeout: float | None = None,
    token: str | None = None,
    ca: str | os.PathLike[str] | None = None,
) -> CarPark:
    """Connect to the car park through the local daemon with this name, or through the nodes at
    these addresses, such as ``["https://10.0.0.1:9746", "https://10.0.0.2:9746"]``.

    The daemon is selected as in ``parkingd-ctl``: by these arguments, which match its flags, by the
    ``PARKINGD_...`` variables, or as the only one running. Among several nodes of one car park it
    takes the first that is ready, and logs its name. ``timeout``: the timeout of each call in
    seconds, 5 by default. Raises `NoAnswer` if there is no such daemon.

    Addresses need a ``token``, and ``ca`` is the file of the authority that has signed their
    certificates. The defaults are ``PARKINGD_TOKEN_FILE`` and ``PARKINGD_CA``. The first call
    connects, and any call moves to the next address if its node fails.
    """
    return CarPark(*_resolve(_target(name, cluster, runtime_dir, control), timeout, token, ca))


def connect_async(
    name: str | Sequence[str] | None = None,
    *,
    cluster: str | None = None,
    runtime_dir: str | None = None,
    control: str | None = None,
    timeout: float | None = None,
    token: str | None = None,
    ca: str | os.PathLike[str] | None = None,
) -> AsyncCarPark:
    """Like `connect`, for asyncio. Only the methods are coroutines; this function is not."""
    return AsyncCarPark(*_resolve(_target(name, cluster, runtime_dir, control), timeout, token, ca))


def _target(
    name: str | Sequence[str] | None,
    cluster: str | None,
    runtime_dir: str | None,
    control: str | None,
) -> Target:
    if name is None or (isinstance(name, str) and not name.startswith(URL_SCHEMES)):
        return Target(name, cluster, runtime_dir, control)
    urls = name if isinstance(name, str) else ",".join(name)
    if control or not urls.startswith(URL_SCHEMES):
        hint = 'give one list, such as ["https://10.0.0.1:9746"]'
        raise NoAnswer("usage", "the addresses are not valid", hint)
    return Target(control=urls)


def _resolve(
    given: Target, timeout: float | None, token: str | None, ca: str | os.PathLike[str] | None
) -> tuple[Connections, float]:
    """The connection pool for the selected daemon, and the timeout of a call."""
    access = {"PARKINGD_TOKEN": token, "PARKINGD_CA": None if ca is None else os.fspath(ca)}
    given_access = {variable: value for variable, value in access.items() if value is not None}
    environ = {**trimmed(os.environ), **given_access}
    try:
        seconds = timeout_s(timeout, environ)
        found = find_endpoint(given, environ, seconds)
    except LocalError as error:
        hint = error.hint.replace("--", "").replace("runtime-dir", "runtime_dir")  # Not flags here.
        raise NoAnswer("usage", str(error), hint) from None
    except Error as error:
        raise error_of(error) from None
    if given_access and isinstance(found.endpoint, Path):
        hint = "give the addresses of the nodes, or omit both"
        raise NoAnswer("usage", "a local daemon takes no token and no ca", hint)
    if found.choice:
        _log.warning("parkingd: %s; name= selects another", found.choice.text)
    return Connections(found.endpoint, found.choice), seconds
