"""The states *full* and *almost full* of a lot that reserves spaces for groups.

Such a lot can be full for other cars while reserved spaces are free. That depends on the list of
known plates, and on the time, because its entries expire. So the state is evaluated once a second,
not for each car. The live node with the lowest replica id records it for all: see `registers`.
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

ATTEMPT_MS: Final = 3_000
"""Timeout of one attempt to reach the etcd quorum. The attempt is then retried."""


class OpenSpaces:
    """Keeps the fullness registers up to date for cars that belong to no group."""

    def __init__(
        self, shared: NodeContext, consensus: Consensus, may_mint: Callable[[Now], bool]
    ) -> None:
        self._shared = shared
        self._consensus = consensus
        self._may_mint = may_mint

    def tick(self, now: Now) -> None:
        """Record how full the lot is for cars without a group. Call this once a second."""
        shared = self._shared
        if not shared.has_lot or not shared.replica.state.metadata.has_groups:
            return
        own = shared.replica_id
        is_lowest = all(member.replica > own for member in shared.peers_in_lot())
        if not is_lowest or not self._may_mint(now) or self._consensus.refusal() is not None:
            return
        if not self._changes(now):
            return
        if shared.is_strong:
            request = Request(self._write, lambda _: None, now.mono_ms + ATTEMPT_MS)
            self._consensus.submit(request, now)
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
