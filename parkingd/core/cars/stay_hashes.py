"""The contribution of the visible stays to the state checksum.

The hashes of the stays are added, so the order does not matter, and an entry or an exit updates the
sums without a scan.
"""

import struct
from collections.abc import Iterable
from dataclasses import dataclass
from hashlib import blake2b
from typing import Final

from parkingd.core.events.canonical import encode_stay_extra
from parkingd.core.events.records import SHARED_EXTRAS, Stay

SUM_MODULUS: Final = 1 << 128

_pack_identity: Final = struct.Struct(">QQQH").pack
_new_hash: Final = blake2b(digest_size=16).copy
"""Creates an empty hash object. Copying a hash object takes two thirds as long as creating one with
these parameters."""

_ENCODED_EXTRAS: Final = {it: encode_stay_extra(it) for it in SHARED_EXTRAS}
"""The encodings of the extras that most stays have, computed in advance."""


@dataclass(slots=True)
class StaySums:
    """Two sums of 128-bit hashes over a set of stays."""

    identities: int = 0
    """The sum over dot, time, gate and plate."""
    details: int = 0
    """The sum over the fields of `identities`, and also the cause and the extra."""

    def add(self, stays: Iterable[Stay]) -> None:
        """Add these stays to the set."""
        self._update(stays, +1)

    def subtract(self, stays: Iterable[Stay]) -> None:
        """Remove these stays from the set."""
        self._update(stays, -1)

    def _update(self, stays: Iterable[Stay], sign: int) -> None:
        identities = details = 0
        for stay in stays:
            hashed = _new_hash()
            identity = _pack_identity(stay.origin, stay.seq, stay.time, stay.gate)
            hashed.update(identity + stay.plate.encode())
            identities += int.from_bytes(hashed.digest())
            extra = _ENCODED_EXTRAS.get(stay.extra) or encode_stay_extra(stay.extra)
            hashed.update(extra + (stay.cause or b""))
            details += int.from_bytes(hashed.digest())
        self.identities = (self.identities + sign * identities) % SUM_MODULUS
        self.details = (self.details + sign * details) % SUM_MODULUS
