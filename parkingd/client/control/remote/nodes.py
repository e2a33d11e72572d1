"""The addresses of a car park's nodes, and which of them is in use.

All connections of a client go to one node, so that its reads see its writes. When that node fails,
it is passed over, and stays so until the others have failed too.
"""

import re
import ssl
import threading
import time
from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import Final

from parkingd.client.control.codes import CODE_NO_DAEMON, CODE_NOT_PERMITTED
from parkingd.client.control.remote.http_connection import HttpConnection, RemoteNode
from parkingd.client.control.remote.link import ApiAddress, HttpLink, parse_address, tls_context
from parkingd.client.control.remote.probe import ANSWER_S, NodeProbe
from parkingd.client.errors import Error
from parkingd.errors import UsageError

TOKEN_BYTES_MAX: Final = 4_096

_TOKEN: Final = re.compile(r"[!-~]+")


class RemoteNodes:
    """The nodes that a client may use, in the given order. Thread-safe."""

    def __init__(self, urls: str, environ: Mapping[str, str]) -> None:
        """``urls``: the addresses, with commas between them. ``environ`` names the token and the
        CA. Nothing is sent yet. Raises UsageError."""
        self.urls = urls
        addresses = [parse_address(it.strip()) for it in urls.split(",")]
        self.has_several = len(addresses) > 1
        self._token = _token_in(environ)
        has_tls = any(it.is_tls for it in addresses)
        tls = tls_context(environ.get("PARKINGD_CA") or None) if has_tls else None
        self._nodes = [self._node(index, it, tls) for index, it in enumerate(addresses)]
        self._index = 0
        self._lock = threading.Lock()

    @property
    def name(self) -> str:
        """The host and the port of the node in use."""
        return self._nodes[self._index].name

    def connect(self, timeout_s: float) -> HttpConnection:
        """A connection to the first node that accepts one, beginning with the one in use. Raises
        Error. A `wait` without time left still checks once, so it gets the time of a probe."""
        share_s = ANSWER_S
        until_s = time.monotonic() + (timeout_s if timeout_s > 0 else share_s)
        faults: dict[str, OSError] = {}
        while True:
            for _ in self._nodes:
                node, left_s = self._nodes[self._index], until_s - time.monotonic()
                if faults and left_s <= 0:
                    raise _unreachable(faults)
                wait_s = min(left_s, share_s) if self.has_several else left_s
                try:
                    return HttpConnection(node, self._token, max(wait_s, 0.001))
                except OSError as error:
                    faults[node.name] = error
                    node.pass_over()
            if not any(isinstance(it, TimeoutError) for it in faults.values()):
                raise _unreachable(faults)
            share_s *= 2  # The network may be slow.

    def _node(self, index: int, address: ApiAddress, tls: ssl.SSLContext | None) -> RemoteNode:
        dial = partial(HttpLink, address, tls)
        # A client with one address has nowhere to go, so it waits as a local client does.
        is_frozen = NodeProbe(dial).has_failed if self.has_several else lambda _: False
        pass_over = partial(self._pass_over, index)
        return RemoteNode(address.name, dial, is_frozen, lambda: self._index == index, pass_over)

    def _pass_over(self, index: int) -> None:
        with self._lock:
            if self._index == index:  # Otherwise another thread has moved on already.
                self._index = (index + 1) % len(self._nodes)


def _token_in(environ: Mapping[str, str]) -> str:
    """Read the token. Raises UsageError, which does not even name the file, because a user may have
    given the token in its place."""
    token = environ.get("PARKINGD_TOKEN", "")
    hint = (
        "put a token from `parkingd-ctl token add` into a file, and name it in PARKINGD_TOKEN_FILE"
    )
    if not token and (name := environ.get("PARKINGD_TOKEN_FILE")):
        try:
            with Path(name).open(encoding="utf-8-sig", errors="replace") as file:
                token = file.read(TOKEN_BYTES_MAX)
        except OSError as error:
            raise UsageError(f"cannot read PARKINGD_TOKEN_FILE: {error.strerror}", hint) from None
    if not (token := token.strip()):
        raise UsageError("the address of a node needs a token", hint)
    if not _TOKEN.fullmatch(token):
        raise UsageError("the token is not one word of ASCII", hint)
    return token


def _unreachable(faults: Mapping[str, OSError]) -> Error:
    reasons = "; ".join(f"{name}: {_in_words(error)}" for name, error in faults.items())
    if all(isinstance(it, ssl.SSLCertVerificationError) for it in faults.values()):
        hint = "name the car park's /ca.crt in PARKINGD_CA; a new cookie changes it"
        return Error(CODE_NOT_PERMITTED, f"no node has a trusted certificate ({reasons})", hint)
    hint = "check the addresses; a node serves HTTPS with --office or --api-cert"
    return Error(CODE_NO_DAEMON, f"no node is reachable ({reasons})", hint)


def _in_words(error: OSError) -> str:
    match error:
        case ssl.SSLCertVerificationError():
            return error.verify_message
        case TimeoutError():
            return "no response"
        case ssl.SSLError():
            return "the TLS handshake failed"
        case _:
            return error.strerror or str(error)
