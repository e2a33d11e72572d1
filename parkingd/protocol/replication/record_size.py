"""Whether the record has outgrown what older versions can transfer, and the warnings about size.

Up to level 2, the lot metadata travels in the header of a snapshot, and every message with a causal
context has at most `FRAME_BYTES_MAX`. Registers and replica ids are never removed, so a record
can outgrow both. An older member then still follows the log, but it cannot receive a snapshot, and
it exits when it tries to send one (docs/protocol-versions.md#what-grows).
"""

from __future__ import annotations

from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.limits import ORIGINS_MAX
from parkingd.protocol.members import Member
from parkingd.protocol.node_context import NodeContext, to_wire
from parkingd.protocol.wire.codec import pack_metadata, spare_bytes
from parkingd.protocol.wire.messages import SnapshotHeader
from parkingd.protocol.wire.part_arrays import ARRAY_LENGTH_MAX

LEVEL_OF_LARGE_RECORDS: Final = 3
NEWER_WAIT_MS: Final = 1_000
"""How long a node that has just met an older member waits for the heartbeat of a newer one."""


def whole_header(shared: NodeContext) -> SnapshotHeader:
    """The header of a snapshot with all the metadata, but without its nonce and its count."""
    state = shared.replica.state
    assert shared.lot is not None
    return SnapshotHeader(
        0,
        shared.lot,
        to_wire(state.context.copy()),
        tuple(state.stays.early),
        state.clock.last,
        pack_metadata(state.metadata.events.values()),
        0,
    )


def fits_one_frame(header: SnapshotHeader) -> bool:
    """Whether every version can read this header."""
    return len(header.metadata) <= ARRAY_LENGTH_MAX and spare_bytes(header) >= 0


class RecordSize:
    """Measures the record of one node."""

    def __init__(self, shared: NodeContext) -> None:
        self._shared = shared
        self._is_large = False
        self._measured: tuple[int, int, int] | None = None
        """The change counters of the metadata when `_is_large` was computed."""

    def is_large(self) -> bool:
        """Whether a snapshot needs `LEVEL_OF_LARGE_RECORDS`."""
        metadata = self._shared.replica.state.metadata
        if len(metadata.events) > ARRAY_LENGTH_MAX:
            return True
        changes = (metadata.settings_changed, metadata.claims_changed, len(metadata.events))
        if self._measured != changes:
            self._measured = changes
            self._is_large = not fits_one_frame(whole_header(self._shared))
        return self._is_large

    def tick(self) -> None:
        """Update the warnings. Call this once a second."""
        shared = self._shared
        shared.clear_warnings(WarningKind.RECORD_OUTGROWS_MEMBER)
        older = [m.name for m in shared.peers_in_lot() if m.level < LEVEL_OF_LARGE_RECORDS]
        if older and self.is_large():
            shared.warn(WarningKind.RECORD_OUTGROWS_MEMBER.of(names=", ".join(older)))
        if len(shared.replica.state.context.vector) >= ORIGINS_MAX:
            shared.warn(WarningKind.REPLICA_IDS_EXHAUSTED.of(count=ORIGINS_MAX))


class SnapshotSource:
    """Chooses the member to ask for a snapshot. The size of a record is unknown to a node that
    lacks it, so an older member, which may exit over the request, is asked last."""

    def __init__(self, shared: NodeContext) -> None:
        self._shared = shared
        self._has_used_other = False
        """The last snapshot came from a newer member in place of an older one."""
        self._is_other = False

    def choose(self, member: Member, now: Now, *, is_dialling: bool) -> Member | None:
        """The source in place of this member, whose log is too short; None: wait for the others.
        ``is_dialling``: some hello is unanswered."""
        self._is_other = False
        if member.level >= LEVEL_OF_LARGE_RECORDS or self._has_used_other:
            return member
        newer = [m for m in self._shared.peers_in_lot() if m.level >= LEVEL_OF_LARGE_RECORDS]
        for other in newer:
            if other.gates is not None:  # It may serve gates, so it has the record.
                self._is_other = True
                return other
        is_early = now.mono_ms - member.alive_since_ms < NEWER_WAIT_MS
        return None if is_early and (newer or is_dialling) else member

    def on_joined(self) -> None:
        """A snapshot was joined. If it was not enough, the older member is asked next."""
        self._has_used_other = self._is_other
