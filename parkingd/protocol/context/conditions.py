"""Conditions of this process that one part decides, and that many parts read.

Each class names the part that decides. The fields are read only: the methods change them.
"""

from collections.abc import Callable
from typing import Final, NamedTuple

from parkingd.protocol.values.addresses import Address

SETTLE_MS: Final = 2_000
"""How long the settings may still change after the events of the other lot have arrived. The nodes
of that lot need one round trip to write its values again."""


class LastPause:
    """The last pause of this process, as `PauseRecovery` has noticed it."""

    def __init__(self) -> None:
        self.ended_ms: int | None = None
        """When the pause ended, in monotonic milliseconds; None if there was none."""
        self.length_ms = 0

    def record(self, length_ms: int, now_ms: int) -> None:
        """Record a pause that has just ended."""
        self.ended_ms, self.length_ms = now_ms, length_ms


class Refuser(NamedTuple):
    """A node to which this process yields its name."""

    name: str
    until_ms: int
    """When its refusal expires."""


class OwnName:
    """The nodes that refuse this node's name: see `NameConflicts`. Times are monotonic."""

    def __init__(self) -> None:
        self.refused_ms: dict[str, int] = {}
        """When each node last refused the name, because it knows another node by that name or is
        that node. While there is an entry, this node may not serve gates."""
        self.yields_to: dict[Address, Refuser] = {}
        self.is_yielding = False
        """Another process holds the name, so this one records nothing."""

    def on_refusal(self, by: str, now_ms: int) -> None:
        """Record that this node has refused the name."""
        self.refused_ms[by] = now_ms

    def forget_refusal(self, by: str) -> None:
        """Drop the refusal of this node, if there is one."""
        self.refused_ms.pop(by, None)

    def yield_to(self, address: Address, refuser: Refuser) -> None:
        """Yield the name to the node at this address, until its refusal expires."""
        self.yields_to[address] = refuser
        self.is_yielding = True

    def keep_yielding_to(self, is_kept: Callable[[Refuser], bool]) -> None:
        """Stop yielding to all nodes but these."""
        self.yields_to = {address: it for address, it in self.yields_to.items() if is_kept(it)}
        self.is_yielding = bool(self.yields_to)


class IdDeferral:
    """Whether this node puts off a new replica id: see `ReplicaIdCheck`."""

    def __init__(self) -> None:
        self.is_active = False
        """The replica id is unconfirmed, and nobody waits for an event yet."""

    def begin(self) -> None:
        """Defer a new id. Only a starting node does this."""
        self.is_active = True

    def end(self) -> None:
        """Stop deferring. Any part calls this when it gets a request that needs an event or the
        owner of a gate."""
        self.is_active = False


class MergeSettling:
    """Whether a merge of two lots may still change the fill level: see `LotMerge`."""

    def __init__(self) -> None:
        self.is_active = False
        """Whether the cars of one lot may still be compared with the spaces of the other. Meanwhile
        the journal, the signs and MQTT publish no fill level."""
        self._ends_ms: int | None = None

    def begin(self) -> None:
        """Record that two lots have met."""
        self.is_active, self._ends_ms = True, None

    def advance(self, now_ms: int, *, has_all_events: bool) -> None:
        """End the settling `SETTLE_MS` after this node has first had all events of the other
        lot."""
        if self._ends_ms is None and has_all_events:
            self._ends_ms = now_ms + SETTLE_MS
        self.is_active = self._ends_ms is None or now_ms < self._ends_ms

    def end(self) -> None:
        """Stop waiting for the other lot."""
        self.is_active = False
