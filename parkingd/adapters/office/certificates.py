"""The TLS contexts of an office port whose certificates come from the cluster's own authority.

A certificate is needed once for each address and year, so a child process issues it, and the daemon
does not load cryptography.
"""

from __future__ import annotations

import asyncio
import os
import ssl
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from datetime import UTC, datetime
from functools import lru_cache
from typing import Final

from parkingd.adapters.system.footprint import call_in_child
from parkingd.adapters.transport.curve import KeyPair, key_pair

CONTEXTS_MAX: Final = 32


class Certificates:
    """The certificates of one office port."""

    def __init__(self, keys: KeyPair) -> None:
        self._secret = keys.secret
        self.authority = call_in_child(_authority, keys.secret)
        """The authority's own certificate, as PEM."""
        self._context = lru_cache(CONTEXTS_MAX)(self._load)
        self._issuing = ThreadPoolExecutor(1, "certificates")

    async def context(self, host: str) -> ssl.SSLContext:
        """The TLS context for a connection to this address of the machine."""
        year = datetime.now(UTC).year
        return await asyncio.wrap_future(self._issuing.submit(self._context, host, year))

    def _load(self, host: str, year: int) -> ssl.SSLContext:
        certificate, key = call_in_child(_issue, self._secret, host, year)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        with _as_file(certificate) as certificate_file, _as_file(key) as key_file:
            context.load_cert_chain(certificate_file, key_file)
        return context


def _authority(secret: bytes) -> bytes:
    from parkingd.adapters.secrets.authority import Authority

    return Authority(key_pair(secret)).certificate


def _issue(secret: bytes, host: str, year: int) -> tuple[bytes, bytes]:
    from parkingd.adapters.secrets.authority import Authority

    authority = Authority(key_pair(secret))
    return authority.issue(host, year), authority.issued_key


@contextmanager
def _as_file(content: bytes) -> Iterator[str]:
    """The path of a pipe with this content. The module `ssl` reads keys from files only, and a key
    must not reach a disk."""
    reader, writer = os.pipe()
    try:
        with open(writer, "wb") as stream:
            stream.write(content)
        yield f"/dev/fd/{reader}"
    finally:
        os.close(reader)
