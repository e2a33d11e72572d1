"""TLS certificates from PEM files: when they expire, and a server context that can be renewed."""

import re
import ssl
import warnings
from base64 import b64decode
from pathlib import Path
from typing import Final

from parkingd.errors import ConfigError

_PEM: Final = re.compile(rb"-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----([^-]+)-----END ")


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
    # It is slow to load. A node that has a certificate makes its first call during the start.
    from cryptography import x509  # noqa: PLC0415

    try:
        encoded = [_without_trust(b64decode(text)) for text in _PEM.findall(path.read_bytes())]
        with warnings.catch_warnings(action="ignore"):  # Some public authorities have the serial 0.
            ends = [x509.load_der_x509_certificate(der).not_valid_after_utc for der in encoded]
        return int((max(ends) if is_bundle else min(ends)).timestamp())
    except OSError, ValueError, x509.InvalidVersion:
        return None


def _without_trust(der: bytes) -> bytes:
    # OpenSSL appends its trust settings to a TRUSTED CERTIFICATE. Bytes 2 and 3 hold the length.
    return der[: 4 + int.from_bytes(der[2:4])]
