"""The rows of the meta table that describe the state as a whole, and their formats.

They hold the causal context and the highest hybrid time that a batch covers, the lot metadata, and
the seqs up to which the log was trimmed. The other rows belong to the parts: see `saved_cells`.
"""

from collections.abc import Iterable, Iterator

from parkingd.core.events.kinds import Event
from parkingd.core.lot.metadata import Key, LotMetadata
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.causal import CausalContext
from parkingd.core.time.ids import Dot, ReplicaId
from parkingd.protocol.replica.event_log import EventLog
from parkingd.protocol.values.limits import INTERVALS_MAX
from parkingd.protocol.wire.codec import (
    pack_context,
    pack_metadata,
    pack_vector,
    unpack_context_untrusted,
    unpack_metadata_untrusted,
)

META_CONTEXT = "context"
META_HYBRID = "hybrid_high"
META_LOT_METADATA = "small"
META_EARLY = "early"
META_FLOORS = "floors"
META_LOT = "lot"


def load_meta(meta: dict[str, bytes], state: LotState, log: EventLog) -> None:
    """Load the meta rows into an empty state and log. Raises WireError if a row is corrupt."""
    if META_CONTEXT in meta:
        state.load_context(CausalContext.from_parts(unpack_context_untrusted(meta[META_CONTEXT])))
        state.clock.merge(int.from_bytes(meta[META_HYBRID], "big"))
        for part in unframed(meta.get(META_EARLY, b"")):
            state.stays.early.update(dict.fromkeys(_dots_untrusted(part)))
    if META_FLOORS in meta:
        for origin, upto, _ in unpack_context_untrusted(meta[META_FLOORS]):
            log.raise_floor(origin, upto)
    if META_LOT_METADATA in meta:
        state.join_metadata(unpack_registers(meta[META_LOT_METADATA]))


def pack_registers(events: Iterable[Event]) -> bytes:
    """Pack events of the lot metadata."""
    return framed(pack_metadata(events))


def unpack_registers(packed: bytes) -> list[Event]:
    """The inverse of `pack_registers` and of `PackedLot.pack`. Raises WireError."""
    return unpack_metadata_untrusted(unframed(packed))


def pack_held(context: CausalContext) -> bytes:
    """Pack the causal context that a batch covers."""
    if context.intervals:
        return pack_context(context.parts())
    return pack_vector(context.vector)


def pack_early(early: Iterable[Dot]) -> bytes:
    """Pack the dots that were covered before they arrived."""
    return framed(_pack_dots(early))


def pack_floors(floors: dict[ReplicaId, int]) -> bytes:
    """Pack the seqs up to which the log of each replica was trimmed."""
    return pack_vector(floors)


class PackedLot:
    """Packs the lot metadata for the disk, and repacks only the events that have changed."""

    def __init__(self) -> None:
        self._packed: dict[Key, tuple[Event, bytes]] = {}

    def pack(self, record: LotMetadata) -> bytes:
        """The whole lot metadata, packed."""
        before = self._packed
        packed = dict[Key, tuple[Event, bytes]]()
        for key, event in record.events.items():
            cached, part = before.get(key, (None, b""))
            packed[key] = event, part if cached is event else pack_registers([event])
        self._packed = packed
        return b"".join([part for _, part in packed.values()])


def pack_id(replica: ReplicaId) -> bytes:
    """A replica id as eight bytes."""
    return replica.to_bytes(8, "big")


def pack_dot(dot: Dot) -> bytes:
    """Pack one dot in the format of a version vector."""
    origin, seq = dot
    return pack_vector({origin: seq})


def _pack_dots(dots: Iterable[Dot]) -> Iterator[bytes]:
    """A set of dots as contexts, each small enough to be read back."""
    context = CausalContext()  # A context is a set of dots.
    for dot in dots:
        context.add(*dot)
    for origin, upto, spans in context.parts():
        yield pack_context([(origin, upto, spans[:INTERVALS_MAX])])
        for start in range(INTERVALS_MAX, len(spans), INTERVALS_MAX):
            yield pack_context([(origin, 0, spans[start : start + INTERVALS_MAX])])


def _dots_untrusted(packed: bytes) -> Iterator[Dot]:
    for origin, upto, spans in unpack_context_untrusted(packed):
        for first, last in ((1, upto), *spans):
            yield from ((origin, seq) for seq in range(first, last + 1))


def framed(parts: Iterable[bytes]) -> bytes:
    """Several values joined into one, each with a length prefix."""
    return b"".join(len(part).to_bytes(4, "big") + part for part in parts)


def unframed(blob: bytes) -> list[bytes]:
    """Split the result of `framed` into its values."""
    parts = []
    position = 0
    while position < len(blob):
        size = int.from_bytes(blob[position : position + 4], "big")
        parts.append(blob[position + 4 : position + 4 + size])
        position += 4 + size
    return parts
