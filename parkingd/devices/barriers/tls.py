"""TLS to a device: the handshake, and the check of its certificate."""

import hashlib
import socket
import ssl
from functools import lru_cache

from parkingd.core.lot.devices import Endpoint
from parkingd.devices.barriers.failure import DeviceError
from parkingd.protocol.api.device_refusals import BarrierFault
from parkingd.system.tls import client_context


def secured(connection: socket.socket, device: Endpoint) -> ssl.SSLSocket:
    """Take over a connection, and shake hands within its timeout. Raises DeviceError."""
    context = _context(device.ca, checks_issuer=device.verify and not device.fingerprint)
    try:
        return context.wrap_socket(connection, server_hostname=device.host.removesuffix("."))
    except ssl.SSLCertVerificationError as error:
        _context.cache_clear()  # The system's certificates may have changed.
        raise DeviceError(BarrierFault.UNTRUSTED, error.verify_message.partition(",")[0]) from None
    except TimeoutError:
        raise DeviceError(BarrierFault.TOO_LATE, "the TLS handshake has timed out") from None
    except OSError:
        detail = f"the handshake has failed: check that port {device.port} has TLS 1.2 or later"
        raise DeviceError(BarrierFault.NO_ANSWER, detail) from None


def fingerprint_of(connection: socket.socket) -> str:
    """The SHA-256 of the certificate of a `secured` connection. Raises OSError."""
    assert isinstance(connection, ssl.SSLSocket)
    return hashlib.sha256(connection.getpeercert(binary_form=True) or b"").hexdigest()


@lru_cache(maxsize=16)
def _context(ca: str, *, checks_issuer: bool) -> ssl.SSLContext:
    return client_context(ca_text=ca, verifies=checks_issuer)
