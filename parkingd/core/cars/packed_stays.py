"""Packed stays: a third of the memory for stays that are not being read, which is nearly all.

The *cause* of a stay is the id of the request that created it. A stay that shares neither its plate
nor its cause with another stay is packed into 31 bytes, which replace its tuple in `StayTable`. The
table unpacks the stay again when its plate is looked up.

`PackedStays` also indexes these stays by cause. A dict would take more memory than the stays
themselves, so the index is a hash table whose buckets are byte strings. Each line of a bucket is a
*tag* (the end of the cause) followed by the plate. A match is verified against the whole cause, so
correctness does not depend on how causes are generated.
"""

from __future__ import annotations

import struct
from collections.abc import Iterator, Mapping, Sequence
from typing import Final, cast

from parkingd.core.events.records import EXTRA_FLAGS, FLAGS_ONLY_EXTRAS, Record, Stay, StayExtra
from parkingd.core.time.ids import ReplicaId

BUCKETS: Final = 8_192
"""The number of buckets in the index by cause, a power of two. With half as many, buckets are twice
as long, and inserts are slower in a lot of a million cars. With twice as many, a lot of 100,000
cars needs 5 more bytes per car."""

TAG_BYTES: Final = 5
"""How many of the last bytes of a cause are stored in the index, as its tag."""
_END: Final = b"\n"

_GATE_BITS: Final = 10
_FLAG_BITS: Final = 4
ORIGINS_MAX: Final = 1 << 24 - _GATE_BITS - _FLAG_BITS
"""The number of origins that the packed format can name. The stays of any further replicas are not
packed."""
SEQ_MAX: Final = 2**32 - 1

_fields: Final = struct.Struct(">Q16sIHB")
"""The layout of a packed stay: time, cause, seq, then 24 bits for the index of the origin, the gate
and the flags. The time comes first, so that packed stays sort by time."""

_pack: Final = _fields.pack

_FLAGS: Final[Mapping[StayExtra | None, int]] = {
    None: 0,
    **{e: e[EXTRA_FLAGS] for e in FLAGS_ONLY_EXTRAS.values()},
}
_EXTRAS: Final = {flags: extra for extra, flags in _FLAGS.items()}


def cause_of(packed: bytes) -> bytes:
    """The cause of a packed stay: the id of the request that created it."""
    return packed[8:24]


class PackedStays:
    """Packs and unpacks stays, and finds a packed stay by its request id."""

    def __init__(self, entries: Mapping[str, object]) -> None:
        """Begin with an empty index. ``entries`` has the table's stays by plate; some of them are
        packed."""
        self._entries = entries
        self._origins: list[ReplicaId] = []
        self._origin_indexes: dict[ReplicaId, int] = {}
        self._buckets = [b""] * BUCKETS

    def put(self, stay: Stay, plate: bytes) -> bytes | None:
        """Pack the stay without its plate, and index it by request id. ``plate`` is the
        encoded plate. Returns None if the stay does not fit the format, or a stay of the same cause
        is packed."""
        seq, origin, time, _, gate, cause, extra = stay
        index, flags = self._origin_indexes.get(origin), _FLAGS.get(extra)
        if index is None:
            if len(self._origins) == ORIGINS_MAX:
                return None
            index = self._origin_indexes[origin] = len(self._origins)
            self._origins.append(origin)
        if flags is None or cause is None or seq > SEQ_MAX or gate >= 1 << _GATE_BITS:
            return None
        number = hash(cause) % BUCKETS
        tag = cause[-TAG_BYTES:]
        bucket = self._buckets[number]
        # `in` would first try to read the tag as an int, and take three times as long.
        if bucket.find(tag) >= 0 and self.plate_of(cause) is not None:
            return None
        self._buckets[number] = b"".join((bucket, tag, plate, _END))
        rest = (index << _GATE_BITS | gate) << _FLAG_BITS | flags
        return _pack(time, cause, seq, rest >> 8, rest & 255)

    def unpack(self, plate: str, packed: bytes) -> Stay:
        """Rebuild the tuple of a stay from its plate and the bytes that `put` returned."""
        time, cause, seq, high, low = _fields.unpack(packed)
        gate = (high & 63) << 4 | low >> 4  # Literals, because this is a hot path.
        return seq, self._origins[high >> 6], time, plate, gate, cause, _EXTRAS[low & 15]

    def unpack_all(self, plates: Sequence[str], packed: Sequence[bytes]) -> list[Stay]:
        """Rebuild the tuples of many packed stays. ``plates`` has the plate of each."""
        origins, extras = self._origins, _EXTRAS
        fields = _fields.iter_unpack(b"".join(packed))
        return [
            (seq, origins[hi >> 6], time, plate, (hi & 63) << 4 | lo >> 4, cause, extras[lo & 15])
            for plate, (time, cause, seq, hi, lo) in zip(plates, fields, strict=True)
        ]

    def remove(self, cause: bytes, plate: str) -> None:
        """Remove a stay from the index."""
        number = hash(cause) % BUCKETS
        bucket = self._buckets[number]
        line = cause[-TAG_BYTES:] + plate.encode() + _END
        offset = 0
        while not bucket.startswith(line, offset):
            offset = bucket.index(_END, offset + TAG_BYTES) + 1
        self._buckets[number] = bucket[:offset] + bucket[offset + len(line) :]

    def plate_of(self, cause: bytes) -> str | None:
        """The plate of the packed stay with this request id, if there is one."""
        bucket, tag = self._buckets[hash(cause) % BUCKETS], cause[-TAG_BYTES:]
        offset = bucket.find(tag)
        while offset >= 0:
            start = offset + TAG_BYTES
            plate = bucket[start : bucket.find(_END, start)].decode("latin-1")
            packed = self._entries.get(plate)
            if type(packed) is bytes and cause_of(packed) == cause:
                return plate
            offset = bucket.find(tag, offset + 1)
        return None


class Cut:
    """A consistent view of all records at one moment. Packed stays are unpacked when read."""

    def __init__(
        self,
        packed: PackedStays,
        plates: Sequence[str],
        stays: Sequence[Stay | bytes],
        others: Sequence[Record],
    ) -> None:
        """Combine the stays with the other records. ``plates`` has the plate of each of
        ``stays``."""
        self._packed, self._plates, self._stays, self._others = packed, plates, stays, others

    def __len__(self) -> int:
        return len(self._stays) + len(self._others)

    def __getitem__(self, part: slice[int, int, None]) -> list[Record]:
        start, stop, _ = part.indices(len(self))
        unpack = self._packed.unpack
        count = len(self._stays)
        plates, stays = self._plates[start:stop], self._stays[start:stop]
        found: list[Record]
        if set(map(type, stays)) == {bytes}:
            found = list(self._packed.unpack_all(plates, cast("Sequence[bytes]", stays)))
        else:
            found = [
                unpack(plate, stay) if type(stay) is bytes else cast("Stay", stay)
                for plate, stay in zip(plates, stays, strict=True)
            ]
        if stop > count:
            found += self._others[max(0, start - count) : stop - count]
        return found

    def __iter__(self) -> Iterator[Record]:
        for start in range(0, len(self), 1_000):
            yield from self[start : start + 1_000]
