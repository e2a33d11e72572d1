"""The TLS contexts of an office port whose certificates come from the cluster's own authority."""

import os
import ssl
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from functools import lru_cache
from typing import Final

from parkingd.peers.secrets.authority import Authority
from parkingd.peers.transport.curve import KeyPair

CONTEXTS_MAX: Final = 32


class Certificates:
    """The certificates of one office port."""

    def __init__(self, keys: KeyPair) -> None:
        self._issuer = Authority(keys)
        self.authority = self._issuer.certificate
        """The authority's own certificate, as PEM."""
        self._context = lru_cache(CONTEXTS_MAX)(self._load)

    def context(self, host: str) -> ssl.SSLContext:
        """The TLS context for a connection to this address of the machine."""
        return self._context(host, datetime.now(UTC).year)

    def _load(self, host: str, year: int) -> ssl.SSLContext:
        certificate, key = self._issuer.issue(host, year), self._issuer.issued_key
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        with _as_file(certificate) as certificate_file, _as_file(key) as key_file:
            context.load_cert_chain(certificate_file, key_file)
        return context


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
