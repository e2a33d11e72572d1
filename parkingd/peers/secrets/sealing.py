"""Seals the passwords of devices with AES-GCM, under a key that is derived from the cookie.

The kind, host, port and user of the device are the associated data, so a password cannot be
unsealed for another device. A node keeps its last keys in its data directory. After a change of the
cookie it can therefore still unseal the passwords, and seal them anew.
"""

import hmac
import json
import logging
import os
from base64 import b64decode, b64encode
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from parkingd.core.lot.devices import Endpoint

KEYS_FILE: Final = "seal-keys"
KEYS_MAX: Final = 4
"""The number of keys that a node keeps. A node that was away may bring a password that is sealed
under an earlier cookie."""
KEY_BYTES: Final = 32
NONCE_BYTES: Final = 12
BLOCK_BYTES: Final = 32
"""A password is padded with zeros to a multiple of this, which hides its length."""

_log = logging.getLogger("parkingd")


class Unsealed(NamedTuple):
    """A password, and whether it is sealed under the present cookie."""

    password: str
    is_current: bool


class Sealer:
    """Seals and unseals passwords."""

    def __init__(self, cluster_secret: bytes, data_dir: Path | None) -> None:
        keys = [hmac.digest(cluster_secret, b"seal", "sha256")]
        if data_dir is not None:
            keys = _with_earlier_keys(keys[0], data_dir / KEYS_FILE)
        self._ciphers = list(map(AESGCM, keys))

    def seal(self, password: str, device: Endpoint) -> str:
        """Encrypt the password of this device. The result is safe to replicate."""
        nonce, clear = os.urandom(NONCE_BYTES), password.encode()
        clear += bytes(-len(clear) % BLOCK_BYTES)
        return b64encode(nonce + self._ciphers[0].encrypt(nonce, clear, _bound(device))).decode()

    def unseal(self, sealed: str, device: Endpoint) -> Unsealed | None:
        """Decrypt the password of this device. None if the text was sealed for another device, or
        under an unknown cookie."""
        for cipher in self._ciphers:
            with suppress(InvalidTag, ValueError):
                raw = b64decode(sealed)
                clear = cipher.decrypt(raw[:NONCE_BYTES], raw[NONCE_BYTES:], _bound(device))
                return Unsealed(clear.rstrip(b"\0").decode(), cipher is self._ciphers[0])
        return None


def _bound(device: Endpoint) -> bytes:
    return json.dumps(device.login).encode()


def _with_earlier_keys(key: bytes, file: Path) -> list[bytes]:
    """This key and the earlier keys in the file, the newest first. Also saves the newest `KEYS_MAX`
    keys to the file."""
    keys = [key]
    try:
        stored = file.read_bytes() if file.exists() else b""
        starts = range(0, len(stored) - KEY_BYTES + 1, KEY_BYTES)
        keys = list(dict.fromkeys([key, *(stored[at : at + KEY_BYTES] for at in starts)]))
        if stored != (wanted := b"".join(keys[:KEYS_MAX])):
            draft = file.with_suffix(".new")
            with open(draft, "wb", opener=lambda path, flags: os.open(path, flags, 0o600)) as out:
                out.write(wanted)
                out.flush()
                os.fsync(out.fileno())
            draft.replace(file)
    except OSError as error:
        warning = f"cannot use {file}: {error.strerror}; it is needed after a change of the cookie"
        _log.warning("seal_keys", extra={"values": {"warning": warning}})
    return keys
