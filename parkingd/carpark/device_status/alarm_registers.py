"""The replicated registers that keep the state of notifications and open faults across restarts.

A node reads its own writes at once, and records them as events when it can. So a node whose disk
has failed still has the writes in memory.
"""

from base64 import b32encode
from collections.abc import Callable
from functools import lru_cache
from hashlib import blake2b
from typing import Final

from parkingd.core.events.kinds import Setting
from parkingd.core.lot.recipients import NOTIFIED
from parkingd.core.time.ids import Now
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.wire.layout import shortened

REWRITE_MS: Final = 10_000
"""The minimum interval between two writes of one register by this node, even while another node
keeps overwriting it."""


@lru_cache(maxsize=4_096)
def tag(text: str, length: int) -> str:
    """Hash the text to a short tag of capital letters and digits."""
    return b32encode(blake2b(text.encode(errors="replace")).digest())[:length].decode()


class AlarmRegisters:
    """Maps keys of at most 15 letters and digits to texts. An empty text is no entry."""

    def __init__(self, shared: NodeContext, may_mint: Callable[[Now], bool]) -> None:
        self._shared = shared
        self._may_mint = may_mint
        self._unrecorded: dict[str, str] = {}
        self._next_mint_ms: dict[str, int] = {}

    @property
    def _recorded(self) -> dict[str, str]:
        return self._shared.replica.state.metadata.notified

    def get(self, key: str) -> str:
        """The text under this key."""
        key = NOTIFIED + key
        return self._unrecorded[key] if key in self._unrecorded else self._recorded.get(key, "")

    def under(self, prefix: str) -> dict[str, str]:
        """The entries whose keys have this prefix, by the rest of their keys."""
        prefix = NOTIFIED + prefix
        entries = (self._recorded | self._unrecorded).items()
        return {key[len(prefix) :]: it for key, it in entries if it and key.startswith(prefix)}

    def put(self, key: str, text: str) -> None:
        """Replace the text under this key. An observer only reads, because it cannot tell a fault
        of the site from one of its own link."""
        if not self._shared.settings.is_observer:
            self._unrecorded[NOTIFIED + key] = shortened(text)

    def record(self, now: Now) -> None:
        """Record the pending writes as replicated events, if this node can."""
        shared = self._shared
        if not self._unrecorded or shared.disk.is_failing or not self._may_mint(now):
            return
        for key, text in list(self._unrecorded.items()):
            if text == self._recorded.get(key, ""):
                del self._unrecorded[key]
            elif now.mono_ms >= self._next_mint_ms.get(key, 0):
                del self._unrecorded[key]
                self._next_mint_ms[key] = now.mono_ms + REWRITE_MS
                shared.replica.mint(Setting(key, text, None), shared.event_time_ms(now))
