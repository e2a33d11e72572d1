"""Turns the readable rows of a damaged database into a state from which a node can start.

The log and the state are redundant copies of every event that some member lacks. If only the log is
damaged, it is dropped, and a member that lacks its events takes a snapshot. If the state is
damaged, the log is replayed over it. The result may still lack older records, which a join would
take for removed ones. It is therefore marked as incomplete until a member has repaired it: see
`replication.damage_repair`.
"""

import contextlib
from collections.abc import Callable, Iterable, Iterator
from itertools import chain
from typing import Final, NamedTuple

from parkingd.carpark.routing.exit_queue import META_EXIT_QUEUE
from parkingd.core.events.kinds import Event, Exit
from parkingd.core.events.records import Record, dot_of
from parkingd.core.lot.agreed_log import AGREED, head_of
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.ids import Dot, ReplicaId
from parkingd.protocol.api.effects import Persist
from parkingd.protocol.replica.agreed_head import META_AGREED
from parkingd.protocol.replica.event_log import EventLog
from parkingd.protocol.replica.meta_rows import (
    META_CONTEXT,
    META_EARLY,
    META_FLOORS,
    META_HYBRID,
    META_LOT,
    META_LOT_METADATA,
    PackedLot,
    framed,
    load_meta,
    pack_early,
    pack_floors,
    pack_held,
    unframed,
)
from parkingd.protocol.replica.replica import META_INCOMPLETE
from parkingd.protocol.wire.codec import (
    pack_request,
    pack_rows,
    unpack_effects_untrusted,
    unpack_event_untrusted,
    unpack_record_untrusted,
)
from parkingd.protocol.wire.messages import Run

_META_GROUPS: Final = (
    (META_CONTEXT, META_HYBRID, META_EARLY),
    (META_FLOORS,),
    (META_LOT_METADATA,),
)
"""The rows of the meta table that `load_meta` reads together."""


class Readable(NamedTuple):
    """The rows that could be read. Any of their values may be malformed."""

    runs: list[Run]
    records: list[tuple[ReplicaId, int, bytes]]
    requests: dict[bytes, bytes]
    meta: dict[str, bytes]
    """The rows of the meta table, except those that are known to be corrupted."""
    is_log_intact: bool | None
    """The runs match their checksum. None: the checksums are lost."""
    is_state_intact: bool
    """The records and the meta values match their checksums."""


def salvage(readable: Readable) -> Persist | None:
    """The batch that fills a new database; None if nothing of the state could be read."""
    records = {
        (origin, seq): record
        for origin, seq, packed in readable.records
        if (record := _decoded(unpack_record_untrusted, packed)) and dot_of(record) == (origin, seq)
    }
    meta = _decodable_meta(readable.meta)
    is_intact = (
        readable.is_state_intact and len(records) == len(readable.records) and meta == readable.meta
    )
    log = {} if is_intact and not readable.is_log_intact else dict(_events(readable.runs))
    if not (records or log or META_LOT_METADATA in meta):
        return None
    state = LotState()
    trimmed = EventLog()
    load_meta(meta, state, trimmed)
    requests = {
        request: packed
        for request, packed in readable.requests.items()
        if _decoded(unpack_effects_untrusted, [packed])
    }
    if META_CONTEXT not in meta or readable.is_log_intact is None:
        written = ((event.origin, event.seq) for event in state.metadata.events.values())
        for origin, seq in chain(records, log, written, trimmed.floors().items()):
            state.context.add_span(origin, 1, seq)
    replayed = _replay(event for dot, (event, _) in log.items() if state.context.contains(*dot))
    requests |= {key: pack_request(effect) for key, effect in replayed.stays.requests.items()}
    if not is_intact:
        records = _repaired(
            records, replayed, state, trusts_log=readable.is_log_intact is not False
        )
        meta = _meta_awaiting_repair(meta, state, replayed)
    if state.metadata.founding() is None and state.context.highest(AGREED):
        # Such a state matches no position of the agreed log, from which an empty node can start.
        return Persist(meta=((META_EXIT_QUEUE, meta.get(META_EXIT_QUEUE, b"")),))
    floors = {origin: _floor(origin, state, log) for origin in state.context.replicas()}
    meta[META_FLOORS] = pack_floors({origin: seq for origin, seq in floors.items() if seq})
    rows = zip(records, pack_rows(list(records.values())), strict=True)
    return Persist(
        runs=tuple(
            Run(origin, seq, (packed,))
            for (origin, seq), (_, packed) in log.items()
            if seq > floors.get(origin, seq) and state.context.contains(origin, seq)
        ),
        records=tuple((*dot, packed) for dot, packed in rows),
        requests=tuple(requests.items()),
        meta=tuple(meta.items()),
    )


def _decoded[*Arguments, T](decode: Callable[[*Arguments], T], *arguments: *Arguments) -> T | None:
    """The decoded value; None after any exception."""
    with contextlib.suppress(Exception):
        return decode(*arguments)
    return None


def _events(runs: Iterable[Run]) -> Iterator[tuple[Dot, tuple[Event, bytes]]]:
    for origin, first, events in runs:
        for seq, packed in enumerate(events, first):
            if not origin or seq <= 0:
                continue
            event = _decoded(unpack_event_untrusted, origin, seq, packed)
            if event is not None:
                yield (origin, seq), (event, packed)


def _decodable_meta(readable: dict[str, bytes]) -> dict[str, bytes]:
    """The rows without those that would make a start fail."""
    meta = dict(readable)
    for keys in _META_GROUPS:
        try:
            load_meta({key: meta[key] for key in keys if key in meta}, LotState(), EventLog())
        except Exception:  # noqa: BLE001 - any exception about a stored value is damage
            meta = {key: value for key, value in meta.items() if key not in keys}
    if META_AGREED in meta and not _decoded(lambda: head_of(meta[META_AGREED].decode())):
        del meta[META_AGREED]
    if META_EXIT_QUEUE in meta:
        meta[META_EXIT_QUEUE] = framed(
            packed
            for packed in unframed(meta[META_EXIT_QUEUE])
            if (event := _decoded(unpack_event_untrusted, AGREED, 1, packed))
            and isinstance(event.body, Exit)
        )
    return meta


def _replay(events: Iterable[Event]) -> LotState:
    """The state that these events alone produce."""
    state = LotState()
    for event in sorted(events, key=lambda event: (event.origin, event.seq)):
        state.apply(event)
    return state


def _repaired(
    records: dict[Dot, Record], replayed: LotState, state: LotState, *, trusts_log: bool
) -> dict[Dot, Record]:
    """The readable records, completed and corrected by the replayed log."""
    kept = {
        dot: record
        for dot, record in records.items()
        if state.context.contains(*dot) and dot not in replayed.stays.early
    }
    from_log = {dot_of(record): record for record in replayed.records()}
    return kept | from_log if trusts_log else from_log | kept


def _meta_awaiting_repair(
    meta: dict[str, bytes], state: LotState, replayed: LotState
) -> dict[str, bytes]:
    """The meta values of a state that waits for a repair."""
    state.join_metadata(replayed.metadata.events.values())
    early = chain(state.stays.early, replayed.stays.early)
    meta = meta | {
        META_INCOMPLETE: b"1",
        META_CONTEXT: pack_held(state.context),
        META_HYBRID: max(state.clock.last, replayed.clock.last).to_bytes(8, "big"),
        META_EARLY: pack_early(dot for dot in early if not state.context.contains(*dot)),
        META_LOT_METADATA: PackedLot().pack(state.metadata),
    }
    founding = state.metadata.founding()
    if founding is None:  # The node joins or founds a lot, as a new node does.
        meta.pop(META_LOT, None)
    else:
        meta.setdefault(META_LOT, founding.lot)
    return meta


def _floor(origin: ReplicaId, state: LotState, log: dict[Dot, tuple[Event, bytes]]) -> int:
    """The seq of this origin's last event that the log lacks."""
    seq = state.context.upto(origin)
    while (origin, seq) in log:
        seq -= 1
    return seq
