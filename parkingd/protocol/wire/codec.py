"""Messages as bytes: MessagePack arrays in a versioned envelope. Only this module knows the frames.

A frame is [wire version, kind, cluster, name, replica, incarnation, body]. It is refused in this
order: by size, by version, by cluster, by kind, by content. In a frame of another version, only the
version is read. Long arrays are deflated: where an array is expected, a binary may stand instead.
It holds the deflated MessagePack of that array, and is inflated only within a bound.

Functions that end in ``_untrusted`` raise `WireError` and nothing else, for any bytes, in time and
memory bounded by the limit of the frame. Packing trusts its caller to keep the ranges, and raises
OversizeError for a message that does not fit in a frame. Arrays are checked in `message_arrays`,
`event_arrays` and `record_arrays`.
"""

import struct
import zlib
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from typing import Final, NamedTuple, cast

import msgpack  # type: ignore[import-untyped]

from parkingd.core.events.kinds import Event, Unknown
from parkingd.core.events.records import Record, RequestEffect
from parkingd.core.time.causal import Part
from parkingd.core.time.ids import SEQ_MAX, ReplicaId, Vector
from parkingd.errors import OversizeError, WireError
from parkingd.protocol.values.limits import (
    CHUNK_BYTES_MAX,
    CHUNK_FRAME_BYTES_MAX,
    CHUNK_RECORDS_MAX,
    DELTA_BYTES_MAX,
    EVENT_BYTES_MAX,
    FRAME_BYTES_MAX,
)
from parkingd.protocol.wire import checks, previous_release
from parkingd.protocol.wire.event_arrays import event_fields, event_of
from parkingd.protocol.wire.message_arrays import (
    KIND_DELTA,
    KIND_OF,
    KIND_PAST_PAGE,
    KIND_PULL_REPLY,
    KIND_SNAPSHOT_CHUNK,
    KIND_SNAPSHOT_HEADER,
    LARGE_KINDS,
    LAYOUTS,
)
from parkingd.protocol.wire.messages import WIRE_VERSION, Message
from parkingd.protocol.wire.part_arrays import (
    ARRAY_LENGTH_MAX,
    context_fields,
    context_of,
    packed_events,
)
from parkingd.protocol.wire.plain_entries import PlainEntries, entry_arrays, plain_entries
from parkingd.protocol.wire.record_arrays import (
    decode_requests,
    effects_of_rows,
    record_columns,
    record_of,
    record_rows,
    records_of,
    records_of_rows,
    request_columns,
)

DEFLATE_FROM_BYTES: Final = 512
"""Arrays with fewer bytes are not deflated: that would take more time than it saves."""
DEFLATE_LEVEL: Final = 1
"""The fastest level: 0.2 ms for 500 enters. Higher levels gain nothing, because the remaining bytes
are random ids."""
MAP_LENGTH_MAX: Final = 256
"""The maximum number of entries in a map. That is far more than the fields of any class, even in a
later version."""

_DEFLATED: Final = {
    KIND_DELTA: (0, DELTA_BYTES_MAX),
    KIND_PULL_REPLY: (2, DELTA_BYTES_MAX),
    KIND_SNAPSHOT_HEADER: (5, DELTA_BYTES_MAX),
    KIND_SNAPSHOT_CHUNK: (2, CHUNK_BYTES_MAX + 16),
    KIND_PAST_PAGE: (1, DELTA_BYTES_MAX),
}
"""kind -> (index of the body field that may be deflated, its maximum inflated size)."""

_ENVELOPE_FIELDS: Final = 7
_HEAD: Final = bytes((0x90 | _ENVELOPE_FIELDS, WIRE_VERSION))
"""The first bytes of every frame of this version."""
_SENDER_BYTES_MAX: Final = 192
"""The maximum size of an envelope's cluster, name, replica and incarnation, plus a nonce."""
_HEAD_BYTES_MAX: Final = 1_024
"""How many bytes of a refused frame are read to find the reason for the refusal."""
_PACKED_BYTES_MAX: Final = 4 * 1024 * 1024
"""The maximum size of packed data outside a frame: from a snapshot or the local disk."""

_pack: Final[Callable[[object], bytes]] = msgpack.Packer(use_bin_type=True, autoreset=True).pack
"""The packer. All threads share it, because packing plain data never releases the GIL."""

_unpack_short: Final[Callable[[bytes], object]] = partial(msgpack.unpackb, use_list=False)
"""The function that unpacks short untrusted input. It needs no limits, because no part can be
longer than the whole."""

_ARRAY_32: Final = 0xDD
_array_head: Final = struct.Struct(">BI").pack


class Decoded(NamedTuple):
    """A message, with the identity of its sender from the envelope."""

    name: str
    replica: ReplicaId
    incarnation: int
    message: Message


def encode(
    message: Message, *, cluster: str, name: str, replica: ReplicaId, incarnation: int
) -> bytes:
    """The frame of a message. Raises OversizeError if it is over the limit of its kind."""
    kind = KIND_OF[type(message)]
    body = LAYOUTS[kind].pack(message, 0)
    frame = _pack((WIRE_VERSION, kind, cluster, name, replica, incarnation, body))
    if len(frame) > DEFLATE_FROM_BYTES and kind in _DEFLATED:
        index, inflated_max = _DEFLATED[kind]
        body = (*body[:index], _deflated(body[index], inflated_max), *body[index + 1 :])
        frame = _pack((WIRE_VERSION, kind, cluster, name, replica, incarnation, body))
    if len(frame) > FRAME_BYTES_MAX and len(frame) > _frame_bytes_max(kind):
        raise OversizeError(f"{len(frame)} bytes are over the limit of {_frame_bytes_max(kind)}")
    return frame


def spare_bytes(message: Message, frame_bytes: int = FRAME_BYTES_MAX) -> int:
    """The room that this message leaves in a frame of this size, whichever node sends it.
    Negative if it does not fit."""
    try:
        frame = encode(message, cluster="", name="", replica=0, incarnation=0)
    except OversizeError:
        return -1
    return frame_bytes - _SENDER_BYTES_MAX - len(frame)


def fits(message: Message, frame_bytes: int) -> bool:
    """Whether the message fits into a frame of this size, whichever node sends it. Only a long
    message is deflated to find that out."""
    packed = _pack(LAYOUTS[KIND_OF[type(message)]].pack(message, 0))
    return (
        len(packed) + 2 * _SENDER_BYTES_MAX <= frame_bytes or spare_bytes(message, frame_bytes) >= 0
    )


def decode_untrusted(frame: bytes, *, cluster: str) -> Decoded:
    """The message in a frame from this cluster.

    Raises WireError: ``oversize``, ``protocol_version``, ``other_cluster``, ``unknown_kind`` or
    ``malformed``.
    """
    if len(frame) > FRAME_BYTES_MAX and len(frame) > _frame_bytes_max(frame[2]):
        raise WireError("oversize", f"{len(frame)} bytes")
    if not frame.startswith(_HEAD):
        _refuse_by_head(frame, cluster)
    try:
        envelope = _unpack(frame)
    except WireError:
        _refuse_by_head(frame, cluster)
        raise
    fields = checks.fields(envelope, _ENVELOPE_FIELDS, "envelope")
    _, kind, sender_cluster, name, replica, incarnation, array = fields[:_ENVELOPE_FIELDS]
    if sender_cluster != cluster or type(kind) is not int or kind not in LAYOUTS:
        _refuse_by_head(frame, cluster)
        raise checks.malformed("envelope")
    layout = LAYOUTS[kind]
    body = checks.fields(array, layout.required, "body")
    if kind in _DEFLATED:
        index, inflated_max = _DEFLATED[kind]
        deflated = body[index]
        if type(deflated) is bytes:
            inflated = _unpack(_inflated_untrusted(deflated, inflated_max))
            body = (*body[:index], inflated, *body[index + 1 :])
    return Decoded(
        checks.name(name),
        checks.replica_id(replica),
        checks.integer(incarnation, 0, checks.INCARNATION_MAX, "incarnation"),
        previous_release.with_codes(layout.unpack(body, 0)),
    )


def pack_maps(value: object) -> bytes:
    """Plain data with maps, which a message can carry only in packed form."""
    return _pack(value)


def unpack_maps_untrusted(packed: bytes) -> object:
    """The data that `pack_maps` has packed. The caller checks its types."""
    return _unpack(packed, MAP_LENGTH_MAX)


# --- events ------------------------------------------------------------------------------------


def pack_event(event: Event) -> bytes:
    """An event without its dot."""
    if type(event.body) is Unknown:
        return event.body.packed
    return _pack(event_fields(event))


def unpack_event_untrusted(origin: ReplicaId, seq: int, packed: bytes) -> Event:
    """The event with this dot, from its packed form."""
    if len(packed) > EVENT_BYTES_MAX:
        raise WireError("oversize", "event")
    return event_of(origin, seq, _unpack(packed), packed)


def pack_entries(entries: PlainEntries) -> list[bytes]:
    """Many entries, each as `pack_event` packs it."""
    return list(map(_pack, entry_arrays(entries)))


def unpack_entries_untrusted(
    origin: ReplicaId, first: int, packed: Sequence[bytes]
) -> PlainEntries | None:
    """The same result as `unpack_event_untrusted` gives for each event, if all are plain entries.
    None if any event is invalid or is not a plain entry."""
    if max(map(len, packed)) > EVENT_BYTES_MAX:
        return None
    try:
        rows = list(map(_unpack_short, packed))
        if set(map(type, rows)) != {tuple}:
            return None
        return plain_entries(origin, first, cast("list[tuple[object, ...]]", rows))
    except (*_UNPACK_ERRORS, WireError):
        return None


def pack_metadata(events: Iterable[Event]) -> tuple[bytes, ...]:
    """Each event with its dot in front, for the header of a snapshot."""
    return tuple(_pack((event.origin, event.seq, pack_event(event))) for event in events)


def unpack_metadata_untrusted(metadata: Iterable[bytes]) -> list[Event]:
    """The events that `pack_metadata` packed."""
    found = []
    for packed in metadata:
        fields = checks.fields(_unpack(packed), 3, "small")
        origin = checks.replica_id(fields[0])
        seq = checks.integer(fields[1], 1, SEQ_MAX, "seq")
        if type(fields[2]) is not bytes:
            raise checks.malformed("small")
        found.append(unpack_event_untrusted(origin, seq, fields[2]))
    return found


def pack_metadata_chunk(metadata: Sequence[bytes]) -> bytes:
    """Up to `limits.CHUNK_RECORDS_MAX` results of `pack_metadata`, as a chunk carries them."""
    return _pack(metadata)


def unpack_metadata_chunk_untrusted(packed: bytes) -> list[Event]:
    """The events of a chunk that `pack_metadata_chunk` packed."""
    return unpack_metadata_untrusted(packed_events(_unpack(packed)))


# --- records, requests, contexts -----------------------------------------------------------------


def pack_rows(records: Sequence[Record]) -> Iterable[bytes]:
    """One packed row for each record, as it is stored on disk."""
    return map(_pack, record_rows(records))


def unpack_record_untrusted(packed: bytes) -> Record:
    """One record that `pack_rows` packed."""
    return record_of(_unpack(packed))


def decodes_as_record(packed: bytes) -> bool:
    """Whether these bytes from a damaged database are a valid row of a record."""
    try:
        unpack_record_untrusted(packed)
    except Exception:  # noqa: BLE001 - any exception about a stored value is damage
        return False
    return True


def unpack_rows_untrusted(rows: Sequence[bytes]) -> list[Record]:
    """The records that `pack_rows` packed: stays, then tombstones, then events of
    unknown kinds, then known plates."""
    return [record for array in _arrays_untrusted(rows) for record in records_of_rows(array)]


def pack_records(records: Sequence[Record]) -> bytes:
    """Up to `limits.CHUNK_RECORDS_MAX` records, as a snapshot carries them."""
    return _pack(record_columns(records))


def unpack_records_untrusted(packed: bytes) -> list[Record]:
    """The records that `pack_records` packed: stays, then tombstones, then events of
    unknown kinds, then known plates."""
    return records_of(_unpack(packed))


def pack_request(effect: RequestEffect) -> bytes:
    """What one request did, packed for the disk, so that a retry of the request can be
    recognised."""
    return _pack(effect)


def unpack_effects_untrusted(rows: Sequence[bytes]) -> list[RequestEffect]:
    """The effects that `pack_request` packed, in the same order."""
    return [effect for array in _arrays_untrusted(rows) for effect in effects_of_rows(array)]


def pack_requests(requests: Sequence[tuple[bytes, RequestEffect]]) -> bytes:
    """Up to `limits.CHUNK_RECORDS_MAX` remembered requests, as a snapshot carries them."""
    return _pack(request_columns(requests))


def unpack_requests_untrusted(packed: bytes) -> list[tuple[bytes, RequestEffect]]:
    """The remembered requests that `pack_requests` packed."""
    return decode_requests(_unpack(packed))


def pack_context(parts: Sequence[Part]) -> bytes:
    """A causal context, as the disk keeps it; see `CausalContext.parts`."""
    return _pack(context_fields(parts))


def pack_vector(vector: Vector) -> bytes:
    """A causal context without holes, as `pack_context` packs it."""
    return _pack(sorted(vector.items()))


def unpack_context_untrusted(packed: bytes) -> list[Part]:
    """The causal context that `pack_context` packed."""
    parts = context_of(_unpack(packed))
    return list(parts)


def _arrays_untrusted(rows: Sequence[bytes]) -> Iterator[object]:
    """Rows that were packed one by one, as arrays. Each array is unpacked in one call."""
    for start in range(0, len(rows), CHUNK_RECORDS_MAX):
        part = rows[start : start + CHUNK_RECORDS_MAX]
        yield _unpack(_array_head(_ARRAY_32, len(part)) + b"".join(part))


# --- MessagePack -------------------------------------------------------------------------------


def _frame_bytes_max(kind: int) -> int:
    return CHUNK_FRAME_BYTES_MAX if kind in LARGE_KINDS else FRAME_BYTES_MAX


def _unpack(packed: bytes, map_length_max: int = 0) -> object:
    """Unpack MessagePack. The result holds ints, texts, binaries and tuples, and maybe other values
    that `checks` refuses. The input bounds each text and binary, and the layouts limit them."""
    if len(packed) > _PACKED_BYTES_MAX:
        raise WireError("oversize", f"{len(packed)} bytes")
    try:
        unpacked: object = msgpack.unpackb(
            packed,
            use_list=False,
            max_array_len=ARRAY_LENGTH_MAX,
            max_map_len=map_length_max,
            max_ext_len=0,
        )
    except _UNPACK_ERRORS as error:
        raise checks.malformed("not the MessagePack expected") from error
    return unpacked


_UNPACK_ERRORS: Final = (
    ValueError,  # nearly all, also bad UTF-8
    TypeError,
    OverflowError,
    RecursionError,
    msgpack.exceptions.UnpackException,
)


def _head_untrusted(frame: bytes) -> tuple[object, ...]:
    """The first four fields of a frame, or fewer if the rest cannot be read."""
    unpacker = msgpack.Unpacker(
        max_buffer_size=CHUNK_FRAME_BYTES_MAX,
        use_list=False,
        max_bin_len=0,
        max_array_len=0,
        max_map_len=0,
        max_ext_len=0,
    )
    head: list[object] = []
    try:
        unpacker.feed(frame[:_HEAD_BYTES_MAX])
        count = min(4, unpacker.read_array_header())
        head.extend(unpacker.unpack() for _ in range(count))
    except _UNPACK_ERRORS:
        return tuple(head)
    return tuple(head)


def _refuse_by_head(frame: bytes, cluster: str) -> None:
    """Raise WireError if the head of the envelope is invalid. The body is not read."""
    head = _head_untrusted(frame)
    if not head or type(head[0]) is not int:
        raise checks.malformed("envelope")
    if head[0] != WIRE_VERSION:
        raise WireError("protocol_version", str(head[0]))
    if len(head) < 4 or type(head[2]) is not str:
        raise checks.malformed("envelope")
    if head[2] != cluster:
        raise WireError("other_cluster", checks.text(head[2], "cluster"))
    if type(head[1]) is int and head[1] not in LAYOUTS:
        raise WireError("unknown_kind", str(head[1]))


def _deflated(value: object, inflated_max: int) -> object:
    """The array itself, or its deflated form if that is shorter."""
    packed: bytes = _pack(value)
    if len(packed) <= DEFLATE_FROM_BYTES:
        return value
    if len(packed) > inflated_max:
        raise OversizeError(f"{len(packed)} bytes are over the limit of {inflated_max}")
    deflated = zlib.compress(packed, DEFLATE_LEVEL)
    return deflated if len(deflated) < len(packed) else value


def _inflated_untrusted(deflated: bytes, inflated_max: int) -> bytes:
    inflater = zlib.decompressobj()
    try:
        inflated = inflater.decompress(deflated, inflated_max + 1)
    except zlib.error as error:
        raise checks.malformed("deflated") from error
    if len(inflated) > inflated_max:
        raise WireError("oversize", "when inflated")
    if not inflater.eof or inflater.unused_data:
        raise checks.malformed("deflated")
    return inflated
