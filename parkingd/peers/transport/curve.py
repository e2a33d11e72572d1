"""The CURVE key pair that every node of a cluster shares.

A node authenticates with the same pair as a server and as a client, and the ZAP handler (`zap`)
accepts no other client key. The public key is effectively a secret, because only holders of the
cookie can compute it. Only its fingerprint may be shown.
"""

from dataclasses import dataclass, field
from hashlib import blake2b
from typing import Final

import zmq
from zmq.utils import z85

from parkingd.errors import ConfigError

SECRET_BYTES: Final = 32
FINGERPRINT_BYTES: Final = 8


@dataclass(frozen=True, slots=True)
class KeyPair:
    """One CURVE key pair. Neither key appears in its ``repr``."""

    secret: bytes = field(repr=False)
    """32 raw bytes."""
    public_z85: bytes = field(repr=False)
    """40 characters of Z85, the form that libzmq expects."""
    secret_z85: bytes = field(repr=False)
    fingerprint: str
    """16 hex digits of a hash of the public key: safe to show, compare and publish."""


def key_pair(secret: bytes) -> KeyPair:
    """Derive the pair from a 32-byte secret key. Raises ConfigError if libzmq lacks CURVE."""
    assert len(secret) == SECRET_BYTES
    if not zmq.has("curve"):
        raise ConfigError(
            "this build of libzmq does not support CURVE encryption",
            "install pyzmq from a wheel: pip install --force-reinstall --only-binary :all: pyzmq",
        )
    secret_z85 = z85.encode(secret)
    public_z85 = zmq.curve_public(secret_z85)
    return KeyPair(
        secret=secret,
        public_z85=public_z85,
        secret_z85=secret_z85,
        fingerprint=blake2b(public_z85, digest_size=FINGERPRINT_BYTES).hexdigest(),
    )
