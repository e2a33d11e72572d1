"""The open warnings of which each recipient was told: one register for each pair.

So neither a failover nor a restart of all nodes repeats a warning, or loses its end. A node that
cannot write keeps its entries in memory.
"""

from __future__ import annotations

from base64 import b32encode
from collections.abc import Mapping
from hashlib import blake2b

from parkingd.core.events.kinds import Setting
from parkingd.core.lot.devices import Recipient
from parkingd.core.lot.recipients import NOTIFIED
from parkingd.core.time.ids import Now
from parkingd.protocol.context.node_context import NodeContext


def tag(text: str, length: int) -> str:
    """A short hash of letters and digits."""
    return b32encode(blake2b(text.encode(errors="replace")).digest())[:length].decode()


class Ledger:
    """Maps the key of a warning to a text, for each recipient."""

    def __init__(self, shared: NodeContext) -> None:
        self._shared = shared
        self._unrecorded: dict[str, str] = {}

    def read(self, recipient: Recipient) -> dict[str, str]:
        """The entries of this recipient."""
        prefix, stored = _prefix(recipient), self._shared.replica.state.metadata.notified
        entries = (stored | self._unrecorded).items()
        return {key[len(prefix) :]: it for key, it in entries if it and key.startswith(prefix)}

    def update(self, recipient: Recipient, entries: Mapping[str, str]) -> None:
        """An empty text removes its entry."""
        self._unrecorded |= {_prefix(recipient) + key: it for key, it in entries.items()}

    def record(self, now: Now) -> None:
        """Mint the updates."""
        while self._unrecorded:
            body = Setting(*self._unrecorded.popitem(), None)
            self._shared.replica.mint(body, self._shared.event_time_ms(now))


def _prefix(recipient: Recipient) -> str:
    return NOTIFIED + tag(recipient.secret, 6)
