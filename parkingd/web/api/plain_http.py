"""Decides whether others could read a request, and tells its sender the way to HTTPS.

Many cameras have no TLS, so a port without it has to serve them. It serves nothing else to other
machines, because lists of plates and secrets would cross the network in clear text.
"""

from collections.abc import Callable
from ipaddress import ip_address
from typing import NamedTuple

from parkingd.client.errors import Error
from parkingd.protocol.values.addresses import Address, is_loopback
from parkingd.web.http.messages import Request


class PlainHttp(NamedTuple):
    """Whether plain HTTP to a port is protected, and where HTTPS is available instead."""

    is_behind_tls_proxy: bool = False
    """Whether the site's own proxy or mesh encrypts what other machines send."""
    office: Callable[[], Address | None] = lambda: None
    """The address of this node's office port, which serves the API over HTTPS."""

    def exposes(self, request: Request) -> bool:
        """Whether this request and its response cross a network in clear text."""
        is_own = request.host.partition("%")[0].removeprefix("::ffff:") == request.local_host
        return not (request.is_private or is_own or self.is_behind_tls_proxy)

    def refusal(self, request: Request) -> Error:
        """The error for a request in clear text that is not a lane's. Its hint shows the way to
        HTTPS."""
        office = self.office()
        if office is None or is_loopback(office.host):
            way = "give the node --office 0.0.0.0:9746 or --api-cert, and use https://"
        else:
            host = request.local_host if ip_address(office.host).is_unspecified else office.host
            way = (
                f"use https://{Address(host, office.port)} and trust its /ca.crt, which you fetch "
                "on the node's machine"
            )
        return Error(
            "forbidden",
            f"{request.path} requires HTTPS from another machine",
            f"{way}; if your own proxy or mesh encrypts the traffic, give the node "
            "--behind-tls-proxy",
        )
