"""The address of a node. Clients use it too, so this module loads no message."""

from ipaddress import ip_address
from typing import Final

from parkingd.protocol.values.frozen import frozen

PORT_MAX: Final = 65_535


@frozen
class Address:
    """The address of a ROUTER socket. An IPv6 host has no brackets."""

    host: str
    port: int

    def __str__(self) -> str:
        """host:port, IPv6 in brackets."""
        host = f"[{self.host}]" if ":" in self.host else self.host
        return f"{host}:{self.port}"


def host_and_port(text: str) -> tuple[str, int | None]:
    """The parts of ``host:port`` as an `Address` shows it. An IPv6 address without brackets has no
    port. If the port is not valid, the whole text is returned as the host."""
    host, colon, port = text.rpartition(":")
    is_bracketed = host.startswith("[") and host.endswith("]")
    if not colon or (":" in host and not is_bracketed):
        return text.removeprefix("[").removesuffix("]"), None
    if not (port.isascii() and port.isdecimal() and len(port) <= 5 and int(port) <= PORT_MAX):
        return text, None
    return host[1:-1] if is_bracketed else host, int(port)


def is_loopback(host: str) -> bool:
    """Whether ``host`` is a loopback IP address. A name is not."""
    try:
        return ip_address(host).is_loopback
    except ValueError:
        return False
