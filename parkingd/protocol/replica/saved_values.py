"""The rows of the meta table: what a replica stores besides events, records and requests.

This module packs and loads the causal context and the highest hybrid time that a batch covers, the
lot metadata, and the seqs up to which the log was trimmed.
"""

import json
from collections.abc import Iterable, Iterator
from itertools import islice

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
META_ADDRESS_BOOK = "address_book"
"""The last known address of each member: see `membership.address_book`."""
META_ABSENCES = "absences"
"""Since when each member is away: see `absences`."""
META_CORRECTIONS = "count_corrections"
"""The last result of the estimate: see `saved_count`."""
META_KEPT_SPACES = "kept_spaces"
"""The spaces reserved for unreachable members: see `admission.fair_shares`."""
META_AWAITS_SHARE = "awaits_share"
"""Not empty while a new node has met only members without a share: see `admission.fair_shares`."""
META_AGREED = "agreed"
"""The head of the local copy of the agreed log: see `core.lot.agreed_log`."""
META_EXIT_QUEUE = "late_exits"
"""Exits that wait for a quorum: see `routing.exit_queue`."""
META_TIME_LOWER_BOUND = "trusted_time"
"""A lower bound of the current time: see `clock.lower_bound`."""
META_CLOCK_OFFSETS = "dating"
"""The clock offsets under which events were recorded, saved with them: see
`clock.offsets`."""
META_CLOCK_EVIDENCE = "clock_evidence"
"""Whether the wall clock has been set since the boot: see `clock.evidence`."""
META_INTENDED_TIMES = "intended_times"
"""The newest `INTENDED_TIMES_MAX` entries of `Replica.intended_times_ms`."""
META_POSTPONED = "postponed"
"""The records that late readings have left open: see `readings.late_readings`."""
META_JOIN_KNOWN = "join_known"
"""The replica id whose join a member is known to hold."""
META_ABANDONED_ID = "abandoned_id"
"""The last replica id that this node has given up: see `identity.replica_id_check`."""
META_CLEAN_STOP = "clean_stop"
"""The last dot of a process that has left with a confirmed id: see `identity.replica_id_check`."""
META_RUNNING = "running"
"""Empty after a clean stop or a restore: see `notifications.power_cut`."""
META_POWER_CUTS = "power_cuts"
"""The daily starts after a power cut: see `notifications.power_cut`."""
META_INCOMPLETE = "incomplete"
"""Not empty while the state may lack records that its context covers: see `salvage`."""
META_MODES_REPORTED = "modes_reported"
"""The time up to which changes of modes have their journal lines: see `queries.mode_monitor`."""
META_UNCONFIRMED = "unconfirmed"
"""The id of a lot that was restored from a backup: see `access.confirmation`."""
META_CARRIED = "carried_removals"
"""The removals that a restore has taken from the replaced database: see `carried_removals`."""
META_MUST_JOIN = "must_join"
"""Not empty while a restore has left this node to copy the record of a member: see `founding`."""

INTENDED_TIMES_MAX = 1_000
"""How many intended times are saved. After a restart, clock repair gives the other events the times
of their arrival."""

BATCH_STARTING_KEYS = (
    META_UNCONFIRMED,
    META_ADDRESS_BOOK,
    META_INCOMPLETE,
    META_KEPT_SPACES,
    META_AWAITS_SHARE,
    META_EXIT_QUEUE,
    META_CLEAN_STOP,
    META_RUNNING,
    META_POWER_CUTS,
    META_CLOCK_EVIDENCE,
)
OPAQUE_KEYS = (
    *BATCH_STARTING_KEYS,
    META_CLOCK_OFFSETS,
    META_TIME_LOWER_BOUND,
    META_ABANDONED_ID,
    META_POSTPONED,
    META_ABSENCES,
    META_CORRECTIONS,
    META_MODES_REPORTED,
    META_CARRIED,
    META_MUST_JOIN,
)
"""The keys of `Replica.saved_values`. A change of one of `BATCH_STARTING_KEYS` causes a commit; the
other values are saved with the next commit that happens anyway."""


def load_meta(meta: dict[str, bytes], state: LotState, log: EventLog) -> None:
    """Load the meta rows into an empty state and log. Raises WireError if a row is corrupt."""
    if META_CONTEXT in meta:
        state.context = CausalContext.from_parts(unpack_context_untrusted(meta[META_CONTEXT]))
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


def pack_intended(times_ms: dict[Dot, int]) -> bytes:
    """Pack the newest of these times by dot, for `META_INTENDED_TIMES` or `META_POSTPONED`."""
    newest = islice(reversed(times_ms.items()), INTENDED_TIMES_MAX)
    return json.dumps([(*dot, time_ms) for dot, time_ms in newest][::-1]).encode()


def unpack_intended(packed: bytes) -> dict[Dot, int]:
    """Decode the times by dot that `pack_intended` wrote. An unreadable value counts as empty."""
    try:
        return {(int(origin), int(seq)): int(ms) for origin, seq, ms in json.loads(packed)}
    except ValueError, TypeError:
        return {}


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
