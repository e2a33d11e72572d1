"""The URLs of a node's HTTP ports, as people are shown them.

A port that listens on one address has only that one. Any other port is shown at the car park's
shared address, if there is one, so that a bookmark or a camera does not fail with this machine.
"""

from collections.abc import Sequence
from typing import Final, Literal, NamedTuple

from parkingd.config.loading import Config
from parkingd.core.lot.registers import NO_ADDRESS
from parkingd.peers.discovery.addresses import LOOPBACK, is_ip_address
from parkingd.protocol.values.addresses import Address, is_loopback

ANY_HOSTS: Final = ("0.0.0.0", "::")

Port = Literal["ops", "api", "office"]


class Urls(NamedTuple):
    """The URLs of one port. Each ends with a slash; a closed port has none."""

    own: str | None = None
    shared: str | None = None

    @property
    def shown(self) -> str | None:
        """The URL to give to people."""
        return self.shared or self.own


def urls_of(
    config: Config, port: Port, listener: Address | None, hosts: Sequence[str], shared: str
) -> Urls:
    """The URLs of one HTTP port. ``hosts``: the addresses of this machine, the best first.
    ``shared``: the shared address of the car park."""
    if listener is None:
        return Urls()

    def url(host: str) -> str:
        # On loopback the office also speaks plain HTTP, for which a browser shows no warning.
        is_local = is_ip_address(host) and is_loopback(host)
        is_tls = {"ops": False, "api": config.api_cert is not None, "office": not is_local}[port]
        return f"{'https' if is_tls else 'http'}://{Address(host, listener.port)}/"

    if listener.host not in ANY_HOSTS:
        return Urls(url(listener.host))
    usable = (host for host in hosts if ":" not in host or listener.host == "::")
    own = next(usable, LOOPBACK) if config.advertise is None else config.advertise.host
    return Urls(url(own), None if shared == NO_ADDRESS else url(shared))
