"""Whether the record has outgrown what older versions can transfer, and the warnings about size.

Up to level 2, the lot metadata travels in the header of a snapshot, and every message with a causal
context has at most `FRAME_BYTES_MAX`. Registers and replica ids are never removed, so a record
can outgrow both. An older member then still follows the log, but it cannot receive a snapshot, and
it exits when it tries to send one (docs/protocol-versions.md#what-grows).
"""

from __future__ import annotations

from typing import Final

from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.limits import ORIGINS_MAX
from parkingd.protocol.members import Member
from parkingd.protocol.node_context import NodeContext, to_wire
from parkingd.protocol.wire.codec import pack_metadata, spare_bytes
from parkingd.protocol.wire.messages import SnapshotHeader
from parkingd.protocol.wire.part_arrays import ARRAY_LENGTH_MAX

LEVEL_OF_LARGE_RECORDS: Final = 3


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


def snapshot_source(shared: NodeContext, member: Member) -> Member:
    """The member to ask for a snapshot in place of this one. If this member would exit over a large
    record, that is a newer member which serves gates, and so has the record."""
    if member.level >= LEVEL_OF_LARGE_RECORDS or not shared.replica.is_empty:
        return member
    newer = (m for m in shared.peers_in_lot() if m.level >= LEVEL_OF_LARGE_RECORDS)
    return next((m for m in newer if m.gates is not None), member)
