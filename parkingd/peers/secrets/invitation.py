"""Invitations: the join token with which another machine becomes a member of the cluster.

A token is ``parkingd1.`` followed by the base64url of a checksum and a JSON object. The checksum,
eight hex digits of SHA-256, detects a truncated copy. The token contains the cookie in clear text,
so `until_s` is advisory: anyone who has read the token has the cookie.
"""

import base64
import json
import re
import shlex
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from hashlib import sha256
from typing import Final

from parkingd.errors import ConfigError, UsageError
from parkingd.peers.discovery.addresses import dialable, is_ip_address, valid_name
from parkingd.protocol.values.addresses import Address, host_and_port

MARK: Final = "parkingd1."
TEXT_BYTES_MAX: Final = 16_384
"""The maximum size of an invitation's text. It has room for the longest cookie."""
ADDRESSES_MAX: Final = 8

DEFAULT_CLUSTER: Final = "default"
DEFAULT_PORT: Final = 7744
INVITED_NAME: Final = "name"
"""The key of `InvitationContent.settings` for the name that `parkingd-ctl invite` has chosen."""

_CHECKSUM_DIGITS: Final = 8
_TOKEN: Final = re.compile(re.escape(MARK) + r"([A-Za-z0-9_-]+)")


@dataclass(frozen=True, slots=True)
class InvitationContent:
    """The information that a new machine needs to join."""

    cluster: str
    addresses: tuple[Address, ...]
    """The addresses of the inviting node."""
    cookie: str = field(repr=False)
    until_s: int
    """The expiry time, in seconds since the Unix epoch."""
    settings: Mapping[str, str] = field(default_factory=dict)
    own_files: tuple[str, ...] = ()
    """This and ``settings`` describe the inviting node: see `config.invited`."""

    def __str__(self) -> str:
        """The token that the operator copies."""
        body: dict[str, object] = {
            "cluster": self.cluster,
            "addresses": [str(address) for address in self.addresses],
            "cookie": self.cookie,
            "until": self.until_s,
        }
        body |= {"settings": dict(self.settings)} if self.settings else {}
        body |= {"files": self.own_files} if self.own_files else {}
        content = json.dumps(body, separators=(",", ":")).encode()
        packed = _checksum(content) + content
        return MARK + base64.urlsafe_b64encode(packed).decode().rstrip("=")


def read_invitation(text: str) -> InvitationContent:
    """Parse the invitation in this text, which may be all that `parkingd-ctl invite` has
    printed. Raises ConfigError."""
    found = _TOKEN.search(text)
    if found is None:
        raise ConfigError("the value of --join contains no invitation", _INVITE_HINT)
    token = found[1]
    packed = (
        base64.urlsafe_b64decode(token + "=" * (-len(token) % 4)) if len(token) % 4 != 1 else b""
    )
    content = packed[_CHECKSUM_DIGITS:]
    if packed[:_CHECKSUM_DIGITS] != _checksum(content):
        raise ConfigError(
            "the invitation is not complete",
            "copy the whole line again, without a line break in it",
        )
    invitation = _parsed(content)
    if invitation is None:
        raise ConfigError(
            "this version cannot read the invitation", "install the same version on both machines"
        )
    return invitation


def is_complete(text: str) -> bool:
    """Whether this text contains an invitation that can be read."""
    try:
        read_invitation(text)
    except ConfigError:
        return False
    return True


def joining_command(
    name: str, cluster: str, invitation: str, *, install: bool = False, asks: bool = False
) -> str:
    """The command line that starts or installs a new node with this name on another machine. With
    ``asks``, the command asks for the invitation, so that no shell's history has the cookie."""
    words = ["parkingd", *(["install"] if install else []), "--name", name]
    if cluster != DEFAULT_CLUSTER:
        words += ["--cluster", cluster]
    settings = read_invitation(invitation).settings if is_complete(invitation) else {}
    if settings.get("admission") == "strong" and not install:  # `install` reads them itself.
        words += ["--admission", "strong"]
        for url in filter(None, settings.get("etcd", "").split(",")):
            words += ["--etcd", url]
    return shlex.join([*words, "--join", "-" if asks else invitation])


def for_name(invitation: str, name: str) -> str:
    """The invitation with the name of the new node in it. Raises ConfigError."""
    found = read_invitation(invitation)
    return str(replace(found, settings={**found.settings, INVITED_NAME: name}))


def peer_address(text: str) -> Address:
    """Parse a peer address of the form HOST or HOST:PORT. Raises UsageError."""
    if MARK in text:
        raise UsageError(
            "join takes an address, not an invitation",
            "start the new node with `parkingd --name NAME --join -`, which asks for it",
        )
    host, port = host_and_port(text.strip())
    if (
        not host
        or port == 0
        or re.search(r"[\s/]", host)
        or (":" in host and port is None and not is_ip_address(host))
    ):
        raise UsageError(
            f"{text!r} is not HOST:PORT", "gate-2.lan, 10.0.0.2:7744 or [fd00::2]:7744"
        )
    return Address(host, DEFAULT_PORT if port is None else port)


_INVITE_HINT: Final = "run `parkingd-ctl invite` on a running node to get one"


def _checksum(content: bytes) -> bytes:
    return sha256(content).hexdigest()[:_CHECKSUM_DIGITS].encode()


def _parsed(content: bytes) -> InvitationContent | None:
    try:
        body: object = json.loads(content)
    except ValueError, RecursionError:
        return None
    match body:
        case {
            "cluster": str(cluster),
            "addresses": list(listed),
            "cookie": str(cookie),
            "until": int(until_s),
            **rest,
        } if valid_name(cluster) and len(listed) <= ADDRESSES_MAX:
            addresses = [_address(each) for each in listed]
            settings, files = rest.get("settings", {}), rest.get("files", [])
            if None in addresses or not isinstance(settings, dict) or not isinstance(files, list):
                return None
            texts = {key: str(value) for key, value in settings.items()}
            reachable = tuple(filter(None, addresses))
            return InvitationContent(
                cluster, reachable, cookie, until_s, texts, tuple(map(str, files))
            )
        case _:
            return None


def _address(item: object) -> Address | None:
    host, port = host_and_port(item) if isinstance(item, str) else ("", None)
    return Address(host, port) if port and dialable(host) else None
