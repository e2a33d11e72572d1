"""TLS certificates from PEM files: when they expire, and a server context that can be renewed."""

from __future__ import annotations

import re
import ssl
from base64 import b64decode
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

from parkingd.errors import ConfigError

_PEM: Final = re.compile(rb"-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----([^-]+)-----END ")
_VERSION_TAG: Final = 0xA0
_UTC_TIME_TAG: Final = 0x17


class ServerCertificate:
    """The certificate of a TLS port. The constructor raises ConfigError if it cannot be used."""

    def __init__(self, certificate: Path, key: Path | None) -> None:
        self._certificate, self._key = certificate, key
        self.context = self._current = self._load()
        """Gives each new connection the certificate that was loaded last."""
        # OpenSSL calls this in every handshake, even if the client sends no server name.
        self.context.sni_callback = self._select

    def reload(self) -> None:
        """Read the files again. Raises ConfigError, and then keeps the previous certificate."""
        self._current = self._load()

    def _select(self, connection: ssl.SSLObject | ssl.SSLSocket, *_: object) -> None:
        connection.context = self._current

    def _load(self) -> ssl.SSLContext:
        certificate, key = self._certificate, self._key
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        try:
            # Without a password, Python would ask for one on the terminal.
            context.load_cert_chain(certificate, key, password="")
        except (OSError, ValueError) as error:
            files = str(certificate) if key is None else f"{certificate} with {key}"
            reason = getattr(error, "strerror", None) or error
            raise ConfigError(
                f"cannot use the certificate {files}: {reason}",
                "give PEM files: --api-cert has the certificate, and --api-cert-key its key without"
                " a password",
            ) from error
        return context


def expiry_s(path: Path, *, is_bundle: bool = False) -> int | None:
    """The Unix time at which the certificates of this file stop working; None if it has none that
    can be read. A chain expires with its first certificate to expire. A bundle of authorities
    expires with its last one, because it may keep an old authority beside its successor."""
    try:
        times_s = [_not_after_s(b64decode(text)) for text in _PEM.findall(path.read_bytes())]
        return max(times_s) if is_bundle else min(times_s)
    except (OSError, ValueError, IndexError):
        return None


def _not_after_s(der: bytes) -> int:
    """The field notAfter of RFC 5280, section 4.1. The module `ssl` shows it only for a peer."""
    fields = _elements(_elements(_elements(der)[0][1])[0][1])
    validity = fields[4 if fields[0][0] == _VERSION_TAG else 3][1]
    tag, digits = _elements(validity)[1]
    if tag == _UTC_TIME_TAG:
        digits = (b"19" if digits >= b"50" else b"20") + digits
    return int(datetime.strptime(digits.decode(), "%Y%m%d%H%M%SZ").replace(tzinfo=UTC).timestamp())


def _elements(der: bytes) -> list[tuple[int, bytes]]:
    """The tag and the content of each consecutive DER element."""
    elements = []
    while der:
        tag, length, start = der[0], der[1], 2
        if length > 0x7F:
            start += length - 0x80
            length = int.from_bytes(der[2:start])
        elements.append((tag, der[start : start + length]))
        der = der[start + length :]
    return elements
