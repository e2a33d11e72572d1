"""The agreed log: the events of a lot in the mode `strong`, in the one order that a majority chose.

All agreed events have the same origin, `AGREED`, and their seqs are their positions in the log. So
whatever passes events on between nodes also keeps the order of the log. The head names the end of
the log: its position, and a hash of every event up to there. Equal heads are equal logs. Plates go
into the hash as if they were erased (see `core.erased`), so that erasing one changes no head.
"""

from __future__ import annotations

from collections.abc import Sequence
from hashlib import blake2b
from typing import Final, NamedTuple

from parkingd.core.ids import ReplicaId

AGREED: Final[ReplicaId] = int.from_bytes(b"\0agreed\0", "big")
"""The origin of every agreed event. No node records under this id, because ids of nodes begin with
the time at which they were made."""

AGREED_NAME: Final = "(agreed)"
"""What people are shown as the recorder of an agreed event. No node can have this name."""

DIGEST_BYTES: Final = 16


class Head(NamedTuple):
    """The end of an agreed log."""

    position: int
    """How many events the log has had so far."""
    digest: str
    """32 hex digits: a hash of all these events; empty for the empty log."""

    def then(self, events: Sequence[bytes]) -> Head:
        """The end of the log after these further events, which are packed."""
        digest = bytes.fromhex(self.digest)
        for packed in events:
            digest = blake2b(digest + packed, digest_size=DIGEST_BYTES).digest()
        return Head(self.position + len(events), digest.hex())

    def __str__(self) -> str:
        return f"{self.position} {self.digest}"


EMPTY: Final = Head(0, "")


def head_of(text: str) -> Head | None:
    """The inverse of `str`; None for any other text."""
    position, _, digest = text.partition(" ")
    is_hex = len(digest) == 2 * DIGEST_BYTES and set(digest) <= set("0123456789abcdef")
    if not (position.isascii() and position.isdecimal() and len(position) < 16 and is_hex):
        return None
    return Head(int(position), digest)
