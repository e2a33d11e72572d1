"""The agreed log: the replicated log of a lot in the mode `strong`, in the order a quorum chose.

All agreed events have the origin `AGREED`, and the seq of each is its position in the log. Ordinary
replication therefore preserves the order of the log. The *head* identifies the end of the log by
its position and a hash chain over all events, so equal heads mean equal logs. Plates are hashed in
their erased form (see `core.events.erased`), so erasing a plate changes no head.
"""

from collections.abc import Sequence
from hashlib import blake2b
from typing import Final, NamedTuple

from parkingd.core.time.ids import ReplicaId

AGREED: Final[ReplicaId] = int.from_bytes(b"\0agreed\0", "big")
"""The origin of every agreed event. No node has this id, because the id of a node begins with its
creation time."""

AGREED_NAME: Final = "(agreed)"
"""The node name shown for an agreed event. It is not a valid name for a node."""

DIGEST_BYTES: Final = 16


class Head(NamedTuple):
    """The end of an agreed log."""

    position: int
    """The number of events in the log."""
    digest: str
    """The hash chain over these events as 32 hex digits; empty for the empty log."""

    def then(self, events: Sequence[bytes]) -> Head:
        """The head after these packed events are appended."""
        digest = bytes.fromhex(self.digest)
        for packed in events:
            digest = blake2b(digest + packed, digest_size=DIGEST_BYTES).digest()
        return Head(self.position + len(events), digest.hex())

    def __str__(self) -> str:
        return f"{self.position} {self.digest}"


EMPTY: Final = Head(0, "")


def head_of(text: str) -> Head | None:
    """Parse the text that `str` gives for a head; None for any other text."""
    position, _, digest = text.partition(" ")
    is_hex = len(digest) == 2 * DIGEST_BYTES and set(digest) <= set("0123456789abcdef")
    if not (position.isascii() and position.isdecimal() and len(position) < 16 and is_hex):
        return None
    return Head(int(position), digest)
