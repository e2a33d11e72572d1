"""Holds back readiness until a new node has reached one of its configured peers.

An operator configures addresses with ``--peer`` or a name with ``--srv``. Until such a node has
reached another one, it cannot know whether it is the first to start or whether the address, the
name or the cookie is wrong. It still serves its gates. But a rollout must not proceed to the next
node, because every node would found its own lot.

A node that has ever reached another one, since its last start or before, does not wait for peers
that are silent. So a node that is partitioned from a running lot is ready, even after a restart.
But it does wait if it starts among peers that refuse it, as with a wrong cookie. Otherwise a
rollout would go on, and split the car park in two.
"""

from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.api.facts import LinkFailure
from parkingd.protocol.cluster.membership.candidates import (
    CONFIGURED_SOURCES,
    STATE_SELF,
    STATE_TRYING,
    Candidates,
)
from parkingd.protocol.context.node_context import NodeContext

ALONE_MS: Final = 10_000
"""A node that finds only itself at the configured addresses for this long is meant to run alone.
With a shorter time, a source may still be in its first round, or the first of several nodes may
conclude that it is the only one."""

_REFUSALS: Final = {it.value for it in LinkFailure} - {
    LinkFailure.REFUSED.value,
    LinkFailure.TIMEOUT.value,
}
"""The states of an address at which a node answers, but does not accept this one."""

FIRST_HELLOS: Final = 2
"""A peer that has not answered this many hellos counts as silent."""


class FirstContact:
    """Tracks whether this node is still waiting for the first of its configured peers."""

    def __init__(self, shared: NodeContext, table: Candidates) -> None:
        self._shared = shared
        self._book = shared.address_book
        self._table = table
        self._is_done = False
        """This node has reached a peer, or is meant to run alone. The flag is never cleared."""
        self._alone_since_ms: int | None = None
        self._is_accepted = False
        """Since its start, this node has had a member, or `ALONE_MS` without a refusal. The flag is
        never cleared, so that a new peer with a wrong cookie makes no running node unready."""
        self._unrefused_since_ms: int | None = None

    def tick(self, now: Now) -> None:
        """Check whether the wait has ended."""
        self._check_accepted(now)
        if self._is_done:
            return
        if self.is_missed:
            self._alone_since_ms = None
        elif self._knows_a_peer():
            self._is_done = True
        elif self._alone_since_ms is None:
            self._alone_since_ms = now.mono_ms
        else:
            self._is_done = now.mono_ms - self._alone_since_ms >= ALONE_MS

    def _check_accepted(self, now: Now) -> None:
        if self._is_accepted:
            return
        if self._unrefused_since_ms is None or self.may_be_refused:
            self._unrefused_since_ms = now.mono_ms
        is_unrefused = now.mono_ms - self._unrefused_since_ms >= ALONE_MS
        self._is_accepted = is_unrefused or bool(self._shared.members.all())

    @property
    def may_be_refused(self) -> bool:
        """Whether this node has had no member since its start, and a configured peer refuses it or
        has yet to answer its first hellos."""
        if self._is_accepted or self._shared.members.all():
            return False
        return any(
            it.state in _REFUSALS or (it.state == STATE_TRYING and it.attempts <= FIRST_HELLOS)
            for it in self._table.entries
            if it.is_configured
        )

    @property
    def is_awaited(self) -> bool:
        """Whether this node is still waiting for its first contact with a configured peer."""
        return self.may_be_refused or (not self._is_done and self.is_missed)

    @property
    def is_missed(self) -> bool:
        """Whether peers other than this node are configured, and none was ever reached."""
        if self._knows_a_peer():
            return False
        given = (each for each in self._table.entries if each.is_configured)
        is_given = any(each.state != STATE_SELF for each in given)
        return is_given or not self._table.failed_sources.isdisjoint(CONFIGURED_SOURCES)

    def _knows_a_peer(self) -> bool:
        """Whether this node knows of another node, from a contact since its start or from its
        disk."""
        shared = self._shared
        if shared.members.all() or not self._book.is_empty:
            return True
        own = shared.settings.name
        return any(join.name != own for join in shared.replica.state.metadata.names.values())
