"""Stays in a third of their memory, for the cars that nobody asks about: nearly all.

A stay that is alone with its plate and its cause is packed into 31 bytes, which stand under its
plate in the place of the tuple. `Stays` unpacks it again as soon as somebody looks at it alone.

`PackedStays` finds the plate of a packed stay by its cause. A dict would take more memory than the
stays themselves. Instead the plates stand in some thousand texts, each behind a part of its cause;
the hash of the cause says in which text. What is found there is compared with the whole cause, so
nothing depends on how causes are made.
"""

from __future__ import annotations

import struct
from collections.abc import Iterator, Mapping, Sequence
from typing import Final, cast

from parkingd.core.ids import ReplicaId
from parkingd.core.records import EXTRA_FLAGS, FLAGS_ALONE, Record, Stay, StayExtra

TEXTS: Final = 8_192
"""A power of two. Half: texts are twice as long, and to add to one takes longer in a lot of a
million cars. Double: 5 bytes a car more in a lot of 100,000."""

SIGN_BYTES: Final = 5
"""So many bytes of the cause stand before the plate."""
_END: Final = b"\n"

_GATE_BITS: Final = 10
_FLAG_BITS: Final = 4
ORIGINS_MAX: Final = 1 << 24 - _GATE_BITS - _FLAG_BITS
"""Stays of further replicas are not packed."""
SEQ_MAX: Final = 2**32 - 1

_fields: Final = struct.Struct(">Q16sIHB")
"""Time, cause, seq, and in 24 bits the place of the origin, the gate and the flags. The time comes
first, so that packed stays are in the order of their time."""

_pack: Final = _fields.pack

_FLAGS: Final[Mapping[StayExtra | None, int]] = {
    None: 0,
    **{e: e[EXTRA_FLAGS] for e in FLAGS_ALONE.values()},
}
_EXTRAS: Final = {flags: extra for extra, flags in _FLAGS.items()}


def cause_of(packed: bytes) -> bytes:
    """The cause of a packed stay."""
    return packed[8:24]


class PackedStays:
    """Packs and unpacks stays, and finds those that are packed by their causes."""

    def __init__(self, entries: Mapping[str, object]) -> None:
        """``entries``: plate -> packed stay, among others."""
        self._entries = entries
        self._origins: list[ReplicaId] = []
        self._places: dict[ReplicaId, int] = {}
        self._texts = [b""] * TEXTS

    def put(self, stay: Stay, plate: bytes) -> bytes | None:
        """The stay without its plate; from now on it is found by its cause. None: it is unusual, or
        another stay of its cause is packed. ``plate``: its plate as bytes."""
        seq, origin, time, _, gate, cause, extra = stay
        place, flags = self._places.get(origin), _FLAGS.get(extra)
        if place is None:
            if len(self._origins) == ORIGINS_MAX:
                return None
            place = self._places[origin] = len(self._origins)
            self._origins.append(origin)
        if flags is None or cause is None or seq > SEQ_MAX or gate >= 1 << _GATE_BITS:
            return None
        number, sign = hash(cause) % TEXTS, cause[-SIGN_BYTES:]
        text = self._texts[number]
        # The operator `in` first tries to read the sign as a number, and takes three times as long.
        if text.find(sign) >= 0 and self.plate_of(cause) is not None:
            return None
        self._texts[number] = b"".join((text, sign, plate, _END))
        rest = (place << _GATE_BITS | gate) << _FLAG_BITS | flags
        return _pack(time, cause, seq, rest >> 8, rest & 255)

    def unpack(self, plate: str, packed: bytes) -> Stay:
        """The inverse of `put`."""
        time, cause, seq, high, low = _fields.unpack(packed)
        gate = (high & 63) << 4 | low >> 4  # Plain numbers: a whole lot is unpacked at once.
        return seq, self._origins[high >> 6], time, plate, gate, cause, _EXTRAS[low & 15]

    def unpack_all(self, plates: Sequence[str], packed: Sequence[bytes]) -> list[Stay]:
        """Many stays, each as `unpack` makes it."""
        origins, extras = self._origins, _EXTRAS
        fields = _fields.iter_unpack(b"".join(packed))
        return [
            (seq, origins[hi >> 6], time, plate, (hi & 63) << 4 | lo >> 4, cause, extras[lo & 15])
            for plate, (time, cause, seq, hi, lo) in zip(plates, fields, strict=True)
        ]

    def remove(self, cause: bytes, plate: str) -> None:
        """It is not packed any more."""
        number = hash(cause) % TEXTS
        text, line = self._texts[number], cause[-SIGN_BYTES:] + plate.encode() + _END
        place = 0
        while not text.startswith(line, place):
            place = text.index(_END, place + SIGN_BYTES) + 1
        self._texts[number] = text[:place] + text[place + len(line) :]

    def plate_of(self, cause: bytes) -> str | None:
        """The plate under which the stay of this cause is packed; None if none is."""
        text, sign = self._texts[hash(cause) % TEXTS], cause[-SIGN_BYTES:]
        place = text.find(sign)
        while place >= 0:
            start = place + SIGN_BYTES
            plate = text[start : text.find(_END, start)].decode("latin-1")
            packed = self._entries.get(plate)
            if type(packed) is bytes and cause_of(packed) == cause:
                return plate
            place = text.find(sign, place + 1)
        return None


class Cut:
    """All records as they were at one moment. A packed stay is unpacked when it is looked at."""

    def __init__(
        self,
        packed: PackedStays,
        plates: Sequence[str],
        stays: Sequence[Stay | bytes],
        others: Sequence[Record],
    ) -> None:
        """``plates``: those of the stays, in the same order."""
        self._packed, self._plates, self._stays, self._others = packed, plates, stays, others

    def __len__(self) -> int:
        return len(self._stays) + len(self._others)

    def __getitem__(self, part: slice[int, int, None]) -> list[Record]:
        start, stop, _ = part.indices(len(self))
        unpack, count = self._packed.unpack, len(self._stays)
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
