"""Makes the context of every TLS client, so that all clients trust the same certificates.

``ssl.create_default_context`` is too strict. It refuses a certificate authority without the
extension keyUsage, and ``openssl req -x509`` makes such an authority.
"""

import ssl
from pathlib import Path
from typing import Final

VERIFY_FLAGS: Final = ssl.VERIFY_X509_TRUSTED_FIRST | ssl.VERIFY_X509_PARTIAL_CHAIN
"""How a chain of certificates is checked. A trusted authority need not be a root."""


def client_context(
    *, ca_text: str = "", ca_file: Path | None = None, verifies: bool = True
) -> ssl.SSLContext:
    """A new context that trusts the given authorities in PEM, or those of the machine if none is
    given. Without ``verifies``, the context accepts any certificate. Raises OSError."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.verify_flags = VERIFY_FLAGS
    if not verifies:
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    elif ca_text or ca_file:
        context.load_verify_locations(cafile=ca_file, cadata=ca_text or None)
    else:
        context.load_default_certs()
    return context
