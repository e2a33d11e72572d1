"""Answers the challenges of HTTP authentication: basic, and digest with MD5 or SHA-256.

Source: RFC 7617 (basic); RFC 7616 section 3.4 (digest).
"""

import hashlib
import itertools
import re
import secrets
from base64 import b64encode
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from typing import Final

from parkingd.devices.barriers.failure import DeviceError
from parkingd.protocol.api.device_refusals import BarrierFault

_HASHES: Final = {"SHA-256": "sha256", "MD5": "md5"}
"""The algorithms of digest authentication in order of preference, with their names in hashlib."""

_ELEMENT: Final = re.compile(r'([\w-]+)(?:\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s,]*)))?')
"""The name of a scheme, or one of its parameters."""


@dataclass(frozen=True, slots=True)
class Challenge:
    """One challenge of a ``WWW-Authenticate`` header. It can be answered for many requests."""

    scheme: str
    parameters: dict[str, str]
    _uses: Iterator[int] = field(default_factory=lambda: itertools.count(1))

    @property
    def algorithm(self) -> str:
        """The hash function of a digest challenge."""
        return self.parameters.get("algorithm", "MD5").upper()

    def answer(self, user: str, password: str, method: str, target: str) -> str:
        """The value of the ``Authorization`` header of one request, as Latin-1 text."""
        user, password = (text.encode().decode("latin-1") for text in (user, password))
        if self.scheme == "basic":
            return "Basic " + b64encode(f"{user}:{password}".encode("latin-1")).decode()
        given = self.parameters
        realm, nonce = given.get("realm", ""), given.get("nonce", "")
        quoted = {"username": user, "realm": realm, "nonce": nonce, "uri": target}
        plain = {"algorithm": self.algorithm} if "algorithm" in given else {}
        session: tuple[str, ...] = ()
        if "qop" in given:
            plain |= {"qop": "auth", "nc": f"{next(self._uses):08x}"}
            quoted["cnonce"] = secrets.token_hex(8)
            session = (plain["nc"], quoted["cnonce"], "auth")
        secret, request = self._hash(user, realm, password), self._hash(method, target)
        quoted["response"] = self._hash(secret, nonce, *session, request)
        if "opaque" in given:
            quoted["opaque"] = given["opaque"]
        values = {key: _quoted(value) for key, value in quoted.items()} | plain
        return "Digest " + ", ".join(f"{key}={value}" for key, value in values.items())

    def _hash(self, *parts: str) -> str:
        return hashlib.new(_HASHES[self.algorithm], ":".join(parts).encode("latin-1")).hexdigest()


def strongest_challenge(headers: Iterable[str]) -> Challenge:
    """The best challenge of these ``WWW-Authenticate`` headers. Raises DeviceError if none is
    supported."""
    offered: list[Challenge] = []
    for element in _ELEMENT.finditer(", ".join(headers)):
        name, quoted, plain = element.groups()
        if quoted is None and plain is None:
            offered.append(Challenge(name.lower(), {}))
        elif offered:
            value = plain if quoted is None else re.sub(r"\\(.)", r"\1", quoted)
            offered[-1].parameters[name.lower()] = value
    for scheme, algorithm in (*(("digest", name) for name in _HASHES), ("basic", None)):
        for challenge in offered:
            if challenge.scheme == scheme and algorithm in (None, challenge.algorithm):
                return challenge
    raise DeviceError(BarrierFault.UNAUTHORIZED, "it offers no supported kind of authentication")


def _quoted(text: str) -> str:
    return '"' + re.sub(r'(["\\])', r"\\\1", text) + '"'
