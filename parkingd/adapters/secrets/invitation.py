"""What one machine tells another so that both are one car park: an invitation, as one word.

The word is ``parkingd1.`` and base64url of JSON behind eight digits of its SHA-256: so a word that
was cut while it was copied is told from a whole one. It holds the cookie in clear. `until_s` is a
rule for people who use the word and no lock: everybody who has read the word has the cookie.
"""

from __future__ import annotations

import base64
import hashlib
import json
import re
import shlex
from dataclasses import dataclass, field
from typing import Final

from parkingd.adapters.discovery.addresses import dialable, is_ip_address, valid_name
from parkingd.errors import ConfigError, UsageError
from parkingd.protocol.wire.messages import Address, host_and_port

MARK: Final = "parkingd1."
TEXT_BYTES_MAX: Final = 16_384
"""More than the longest cookie takes."""
ADDRESSES_MAX: Final = 8

DEFAULT_CLUSTER: Final = "default"
DEFAULT_PORT: Final = 7744

_CHECK_DIGITS: Final = 8
_WORD: Final = re.compile(re.escape(MARK) + r"([A-Za-z0-9_-]+)")


@dataclass(frozen=True, slots=True)
class Invitation:
    """What a new machine has to know."""

    cluster: str
    addresses: tuple[Address, ...]
    """Where the inviting node listens."""
    cookie: str = field(repr=False)
    until_s: int
    """Until when the word is to be used, in seconds since 1970."""

    def __str__(self) -> str:
        """The word that people copy."""
        body = {
            "cluster": self.cluster,
            "addresses": [str(address) for address in self.addresses],
            "cookie": self.cookie,
            "until": self.until_s,
        }
        content = json.dumps(body, separators=(",", ":")).encode()
        packed = _check(content) + content
        return MARK + base64.urlsafe_b64encode(packed).decode().rstrip("=")


def read_invitation(text: str) -> Invitation:
    """The invitation in this text, which may be the whole line that `parkingd-ctl invite` has
    printed. Raises ConfigError."""
    found = _WORD.search(text)
    if found is None:
        raise ConfigError("there is no invitation in what --join was given", _NEXT)
    word = found[1]
    packed = base64.urlsafe_b64decode(word + "=" * (-len(word) % 4)) if len(word) % 4 != 1 else b""
    content = packed[_CHECK_DIGITS:]
    if packed[:_CHECK_DIGITS] != _check(content):
        raise ConfigError("the invitation is not complete", "copy the whole line once more")
    invitation = _parsed(content)
    if invitation is None:
        raise ConfigError("this version cannot read the invitation", "install the same on both")
    return invitation


def joining_command(name: str, cluster: str, invitation: str) -> str:
    """What starts a new node of this name on another machine."""
    words = ["parkingd", "--name", name]
    if cluster != DEFAULT_CLUSTER:
        words += ["--cluster", cluster]
    return shlex.join([*words, "--join", invitation])


def peer_address(text: str) -> Address:
    """The address of another node, as people write it. Raises UsageError."""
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


_NEXT: Final = "`parkingd-ctl invite`, on a machine that runs, prints one"


def _check(content: bytes) -> bytes:
    return hashlib.sha256(content).hexdigest()[:_CHECK_DIGITS].encode()


def _parsed(content: bytes) -> Invitation | None:
    try:
        body: object = json.loads(content)
    except (ValueError, RecursionError):
        return None
    match body:
        case {
            "cluster": str(cluster),
            "addresses": list(listed),
            "cookie": str(cookie),
            "until": int(until_s),
        } if valid_name(cluster) and len(listed) <= ADDRESSES_MAX:
            addresses = [_address(each) for each in listed]
            if None in addresses:
                return None
            return Invitation(cluster, tuple(filter(None, addresses)), cookie, until_s)
        case _:
            return None


def _address(item: object) -> Address | None:
    host, port = host_and_port(item) if isinstance(item, str) else ("", None)
    return Address(host, port) if port and dialable(host) else None
