"""Decides whether this node may trust its tokens and accounts.

A restored database lacks every removal that followed the backup. So the store marks it with the id
of its lot, and a marked node accepts only lane tokens and its token file. The mark is saved, and is
part of each hello. It ends in one of two ways:

- The node has all events that an unmarked member of that lot has named in its hello.
- An operator confirms the tokens and accounts.

Only tokens and accounts of other roles than `lane` need the mark. A node that has never held one
drops its mark at the start, cannot vouch, and takes over the mark of a member. Otherwise a new
machine or a still older backup would copy the backup, and then vouch for it. For the same reason, a
node of another lot takes over the mark.
"""

from __future__ import annotations

from collections.abc import Callable

from parkingd.core.events.kinds import Setting
from parkingd.core.lot.access import ACCOUNT, LANE, TOKEN
from parkingd.core.lot.metadata import founder_of
from parkingd.core.time.ids import Dot, Now
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.replica.saved_values import META_UNCONFIRMED
from parkingd.protocol.wire.messages import ContextWire, Hello, Sender


class Confirmation:
    """Sets and clears the mark which says that this node may lack removals of tokens or
    accounts."""

    def __init__(self, shared: NodeContext, send_hellos: Callable[[Now], None]) -> None:
        self._shared = shared
        self._send_hellos = send_hellos
        self._unmarked: dict[str, ContextWire] = {}
        """By name: the context in the last hello of each unmarked member."""
        self._set(self.mark if self._guarded() else b"")

    @property
    def mark(self) -> bytes:
        """The lot whose removals this node may lack; empty if there is none."""
        return self._shared.replica.saved_values[META_UNCONFIRMED]

    def on_hello(self, sender: Sender, hello: Hello, now: Now) -> None:
        """Note whether the sender is marked, and take over its mark if necessary. Call this before
        any event from the sender is applied."""
        self._unmarked.pop(sender.name, None)
        if hello.unconfirmed is None:
            self._unmarked[sender.name] = hello.context
        elif not self.mark and not (self._upto(founder_of(hello.unconfirmed)) and self._guarded()):
            self._set(hello.unconfirmed)
            self._send_hellos(now)

    def tick(self, now: Now) -> None:
        """End the mark if a member vouches for this node."""
        if self.mark and any(map(self._vouches, self._unmarked.values())):
            self.confirm(now)

    def confirm(self, now: Now) -> None:
        """End the mark. The marked members follow when they get the hello."""
        self._set(b"")
        self._send_hellos(now)

    def _vouches(self, context: ContextWire) -> bool:
        held = {origin: upto for origin, upto, _ in context}
        return (
            held.get(founder_of(self.mark), 0) > 0
            and any(seq <= held.get(origin, 0) for origin, seq in self._guarded())
            and all(self._upto(origin) >= upto for origin, upto in held.items())
        )

    def _guarded(self) -> list[Dot]:
        """The events that created a token or an account that needs the mark, also a removed one."""
        return [
            (origin, seq)
            for key, (origin, seq, _, body) in self._shared.replica.state.metadata.access.items()
            if key[0] in (TOKEN, ACCOUNT)
            and isinstance(body, Setting)
            and not str(body.value).startswith(f"{LANE} ")
        ]

    def _upto(self, origin: int) -> int:
        return self._shared.replica.state.context.upto(origin)

    def _set(self, mark: bytes) -> None:
        self._shared.replica.saved_values[META_UNCONFIRMED] = mark
        kind = WarningKind.ACCESS_UNCONFIRMED
        self._shared.replace_warnings((kind,), (kind.of(),) if mark else ())
