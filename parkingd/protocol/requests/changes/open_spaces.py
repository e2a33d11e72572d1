"""Full and almost full, where groups of known plates have spaces of their own.

Such a lot is full for everybody else while spaces of a group are free. That depends on the list of
known plates, and on the time, because entries of the list end. So no node looks at it with each
car, but once a second. The living node with the lowest replica id remembers it for all: see
`registers`.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from parkingd.core.events.kinds import Setting
from parkingd.core.lot.registers import HELD_KEYS
from parkingd.core.time.ids import Now
from parkingd.protocol.consensus.requests import Request
from parkingd.protocol.consensus.rounds import Consensus
from parkingd.protocol.node_context import NodeContext

ANSWER_MS: Final = 3_000
"""How long one attempt may wait for a majority. After that there is another one."""


class OpenSpaces:
    """One per node."""

    def __init__(
        self, shared: NodeContext, consensus: Consensus, may_mint: Callable[[Now], bool]
    ) -> None:
        self._shared = shared
        self._consensus = consensus
        self._may_mint = may_mint

    def tick(self, now: Now) -> None:
        """Remember how full the lot is for cars of no group. To be called each second."""
        shared = self._shared
        if not shared.has_lot or not shared.replica.state.metadata.has_groups:
            return
        own = shared.replica_id
        is_first = all(member.replica > own for member in shared.peers_in_lot())
        if not is_first or not self._may_mint(now) or self._consensus.refusal() is not None:
            return
        if not self._changes(now):
            return
        if shared.is_strong:
            request = Request(self._write, lambda _: None, now.mono_ms + ANSWER_MS)
            self._consensus.ask(request, now)
        else:
            self._write(now)

    def _changes(self, now: Now) -> list[tuple[str, bool]]:
        """The registers that have to change."""
        state = self._shared.replica.state
        groups = state.group_spaces(self._shared.clock.cluster_time_ms(now))
        wanted = zip(HELD_KEYS, state.open_fullness(groups), state.metadata.held, strict=True)
        return [(key, holds) for key, holds, held in wanted if holds != held]

    def _write(self, now: Now) -> None:
        shared = self._shared
        shared.replies.when_decided(lambda: None)
        for key, holds in self._changes(now):
            shared.replica.mint(Setting(key, int(holds), None), shared.event_time_ms(now))
