"""The first meeting of a node with one of those that it was told to look for.

An operator gives addresses with ``--peer`` or a name with ``--srv``. As long as such a node has
never met another one, it does not know whether it is the first to start, or whether the address,
the name or the cookie is wrong. It serves its gates all the same. But a rollout must not go on to
the next node, because every node would found a car park of its own.

A node that has ever met another one, in this run or in an earlier one, expects nothing here. So a
node that is cut off from a running car park does not wait, and a restart does not change that.
"""

from __future__ import annotations

from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.membership.address_book import AddressBook
from parkingd.protocol.membership.candidates import STATE_SELF, Candidates
from parkingd.protocol.node_context import NodeContext

ALONE_MS: Final = 10_000
"""A node that finds only itself at the given addresses for this time is meant to be alone. Less: a
source may still be in its first round, or the first of several nodes may take itself for the only
one."""

_NAMED_SOURCES: Final = ("static", "srv")
"""Sources of addresses that the operator has given."""


class FirstContact:
    """Whether this node still waits for the first of the nodes that it was told to look for."""

    def __init__(self, shared: NodeContext, book: AddressBook, table: Candidates) -> None:
        self._shared = shared
        self._book = book
        self._table = table
        self._is_over = False
        """This node has met another one, or is meant to be alone. That holds until it ends."""
        self._alone_since_ms: int | None = None

    def tick(self, now: Now) -> None:
        """Notice the end of the wait."""
        if self._is_over:
            return
        if self.is_missed:
            self._alone_since_ms = None
        elif self._has_company():
            self._is_over = True
        elif self._alone_since_ms is None:
            self._alone_since_ms = now.mono_ms
        else:
            self._is_over = now.mono_ms - self._alone_since_ms >= ALONE_MS

    @property
    def is_awaited(self) -> bool:
        """Whether this node has never met another one, although it was told where to look."""
        return not self._is_over and self.is_missed

    @property
    def is_missed(self) -> bool:
        """Whether no node but this one answers at the addresses that the operator has given, and
        none was ever met."""
        if self._has_company():
            return False
        given = (each for each in self._table.greetings if each.source in _NAMED_SOURCES)
        is_given = any(each.state != STATE_SELF for each in given)
        return is_given or self._table.has_failed_look_ups

    def _has_company(self) -> bool:
        """Whether this node knows of another one: from this run, or from its disk."""
        shared = self._shared
        if shared.members.all() or not self._book.is_empty:
            return True
        own = shared.settings.name
        return any(join.name != own for join in shared.replica.state.metadata.names.values())
