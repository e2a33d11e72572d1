"""Decides whether this node may trust its tokens and accounts.

A database that was restored from a backup may still have tokens and accounts that were removed
later. So the store *marks* it as unconfirmed, with the id of its lot. A marked node accepts only
lane tokens and its token file. The mark is saved, and is part of each hello. It is cleared in one
of two ways:

- An unmarked member of that lot *vouches* for the node: the node has all events that the member has
  named in its hello.
- An operator confirms the tokens and accounts.

Only tokens and accounts with another role than `lane` need this protection. A node that has never
held any of them drops its own mark at the start, cannot vouch, and copies the mark of a marked
member. Otherwise a new machine, or one with a still older backup, would replicate the restored data
and then vouch for it. For the same reason, a node of another lot copies the mark.
"""

from typing import Final

from parkingd.core.events.kinds import Setting
from parkingd.core.lot.access import ACCOUNT, LANE, TOKEN
from parkingd.core.lot.metadata import founder_of
from parkingd.core.time.ids import Dot, Now
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.cluster.membership.peering import Peering
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.replica.saved_cells import Urgency
from parkingd.protocol.wire.messages import ContextWire, Hello, Sender

META_UNCONFIRMED: Final = "unconfirmed"


class CredentialConfirmation:
    """Sets and clears the mark "unconfirmed". The mark says that this node's data comes from a
    backup, and may still have tokens or accounts that were removed later."""

    def __init__(self, shared: NodeContext, peering: Peering) -> None:
        self._shared = shared
        self._peering = peering
        self._cell = shared.replica.cells.register(META_UNCONFIRMED, Urgency.STARTS_BATCH)
        self._unmarked: dict[str, ContextWire] = {}
        """By name: the context in the last hello of each unmarked member."""
        self._set(self.mark if self._guarded() else b"")

    @property
    def mark(self) -> bytes:
        """The id of the lot in which tokens or accounts may have been removed without this node's
        knowledge; empty if this node's tokens and accounts are confirmed."""
        return self._cell.value

    def on_hello(self, sender: Sender, hello: Hello, now: Now) -> None:
        """Note whether the sender has the mark "unconfirmed", and copy that mark to this node if
        necessary. Call this before any event from the sender is applied."""
        self._unmarked.pop(sender.name, None)
        if hello.unconfirmed is None:
            self._unmarked[sender.name] = hello.context
        elif not self.mark and not (self._upto(founder_of(hello.unconfirmed)) and self._guarded()):
            self._set(hello.unconfirmed)
            self._peering.send_hello_to_members(now)

    def tick(self, now: Now) -> None:
        """Confirm this node's tokens and accounts, if it has all events of a member whose own
        tokens and accounts are confirmed."""
        if self.mark and any(map(self._vouches, self._unmarked.values())):
            self.confirm(now)

    def confirm(self, now: Now) -> None:
        """Trust this node's tokens and accounts from now on, and announce that in a hello.
        Unconfirmed members can then confirm theirs too."""
        self._set(b"")
        self._peering.send_hello_to_members(now)

    def _vouches(self, context: ContextWire) -> bool:
        held = {origin: upto for origin, upto, _ in context}
        return (
            held.get(founder_of(self.mark), 0) > 0
            and any(seq <= held.get(origin, 0) for origin, seq in self._guarded())
            and all(self._upto(origin) >= upto for origin, upto in held.items())
        )

    def _guarded(self) -> list[Dot]:
        """The events that created a token or an account, except those with the role `lane`. Tokens
        and accounts that were removed later are included."""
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
        self._cell.set(mark)
        self._peering.announce_unconfirmed(mark or None)
        kind = WarningKind.ACCESS_UNCONFIRMED
        self._shared.warnings.replace((kind,), (kind.of(),) if mark else ())
