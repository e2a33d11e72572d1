"""Stays and exit marks: which cars are inside, as a pure function of the events seen.

How it works (docs/protocol-cars.md#stays-and-exit-marks; the causal context is the construction of
Almeida, Shoker and Baquero 2018 with the context hoisted to node level). An enter creates a stay.
Any event may cover dots: covered stays and marks are gone. An exit leaves a mark. A stay is a
*candidate* when it is later than the latest mark of its plate and its cause was not closed by an
exit. Stays of one cause are one car, as when a request was retried on another node or a stay was
corrected twice. The greatest of them represents the car, whether it is a candidate or not: what was
corrected comes before what was read, then (time, origin, seq) decides. Representatives that are
candidates are *visible*: when the car has left under its right plate, no stay of it that another
node recorded under the misread plate takes its place. A car that has left after the first record of
its request has left, however late another node records the same request. A removal, and an entry
that replaces an older one, end a cause too, but not what an operator has corrected elsewhere.

Invariants:
  1. What is visible depends on the set of applied events alone, not on their order.
  2. `early` holds dots that were covered before they arrived. The stay or mark of such an event is
     never inserted, but the caller that applies the event still processes the dots that it covers.
  3. A mark leaves only when it hides nothing: see `hidden_by`.
  4. `visible_count`, `conflicts` and `stays_sum` always equal what a full scan would give.

This module is the only one that knows the bulk layout: exact tuples (see `records`) in two
dicts, a single record without a list around it, and packed when nobody has looked at it lately (see
`packed_stays`). 100,000 cars cost about 20 MB that way, and the garbage collector never has to look
at them.

The records of a plate that was erased, and those that have its erased key, are in one slot: see
`erased`. All methods take either of the two for the plate.
"""

from __future__ import annotations

import struct
from bisect import insort
from collections import deque
from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from hashlib import blake2b
from heapq import nsmallest
from itertools import islice
from typing import Final, cast

from parkingd.core import erasure
from parkingd.core.causal import CausalContext
from parkingd.core.erased import (
    ERASED,
    erased_effect,
    erased_key,
    is_erased,
)
from parkingd.core.events import FLAG_ADMITTED, FLAG_IMPORTED, FLAG_MERGED
from parkingd.core.hybrid import from_ms, physical_ms
from parkingd.core.ids import DOT_ORIGIN, DOT_SEQ, HYBRID_MAX, Dot, HybridTime, ReplicaId
from parkingd.core.packed_stays import cause_of
from parkingd.core.plates import bare
from parkingd.core.records import (
    CAUSE,
    CAUSES,
    EFFECT_TIME,
    EXTRA,
    EXTRA_FLAGS,
    EXTRA_SINCE,
    FLAGS_ALONE,
    GATE,
    ORIGIN,
    PLATE,
    SEQ,
    STAY_FIELDS,
    TIME,
    Mark,
    Record,
    RequestEffect,
    Stay,
    StayExtra,
    dot_of,
    is_of_removal,
    stay_cause,
    thinned,
)
from parkingd.core.stay_table import StayTable, find_by_dot, remove_from_slot, slot_of, slot_records

SUM_MODULUS: Final = 1 << 128

VERB_TRACK: Final = 0
VERB_EXIT: Final = 1
VERB_REMOVE: Final = 2
VERB_CORRECT: Final = 3
VERB_SET: Final = 4
VERB_ENTER: Final = 5
VERB_IMPORT: Final = 6
VERB_READ_AGAIN: Final = 7
"""The request told once more what had been recorded just before."""


FORGOTTEN_MAX: Final = 10_000
"""Requests that one call of `forget_requests` forgets: it takes 2 ms, and the next one forgets
more."""

FUTURE_MOVED_MAX: Final = 100
"""Requests from the future that one call of `forget_requests` moves out of the way."""


OLDEST_MIN: Final = 250
OLDEST_FACTOR: Final = 4
"""`oldest` remembers so many times more stays than it is asked for, and takes the number that is
asked for as at least `OLDEST_MIN`. Half: all stays are compared twice as often."""

ANOMALIES_MAX: Final = 64
"""Recent ambiguous plates kept for `status`."""

SHARED_EXTRAS: Final[dict[StayExtra | None, StayExtra | None]] = {
    (None, None, 0): None,
    **FLAGS_ALONE,
}

_pack_identity: Final = struct.Struct(">QQQH").pack
_new_hash: Final = blake2b(digest_size=16).copy
"""A copy takes two thirds of the time that a new hash with these parameters takes."""


def stay_hash(stay: Stay) -> int:
    """The contribution of a visible stay to the root: 128 bit, equal on every node."""
    seq, origin, time, plate, gate, _, _ = stay
    digest = _new_hash()
    digest.update(_pack_identity(origin, seq, time, gate) + plate.encode())
    return int.from_bytes(digest.digest(), "big")


def _sum_of(digests: list[bytes]) -> int:
    """The sum of these numbers of 128 bit."""
    halves = struct.unpack(f">{2 * len(digests)}Q", b"".join(digests))
    return (sum(halves[::2]) << 64) + sum(halves[1::2])


def shared_extra(extra: StayExtra) -> StayExtra | None:
    """The extra of a stay with these fields: the object that all stays share, if there is one."""
    return SHARED_EXTRAS.get(extra, extra)


def is_corrected(stay: Stay) -> bool:
    """Whether an operator gave this stay its plate. Besides corrections only lists and the meeting
    of two lots say since when a car is inside, and they leave a flag."""
    extra = stay[EXTRA]
    return (
        extra is not None
        and extra[EXTRA_SINCE] is not None
        and not extra[EXTRA_FLAGS] & (FLAG_IMPORTED | FLAG_MERGED)
    )


def is_of_list(stay: Stay) -> bool:
    """Whether a list told of this stay."""
    return stay[EXTRA] is not None and bool(stay[EXTRA][EXTRA_FLAGS] & FLAG_IMPORTED)


def stay_rank(stay: Stay) -> tuple[bool, HybridTime, ReplicaId, int]:
    """Of the stays of one cause the greatest represents the car."""
    return is_corrected(stay), stay[TIME], stay[ORIGIN], stay[SEQ]


def stay_since_ms(stay: Stay) -> int:
    """Wall milliseconds at which the stay began, for display: as the request gave them, else the
    physical part of the stay's time."""
    extra = stay[EXTRA]
    if extra is not None and extra[EXTRA_SINCE] is not None:
        return extra[EXTRA_SINCE]
    return physical_ms(stay[TIME])


def stay_effect(stay: Stay) -> RequestEffect:
    """What is remembered of the request that made this stay."""
    seq, origin, time, plate, gate, _, extra = stay
    flags = extra[EXTRA_FLAGS] if extra is not None else 0
    verb = VERB_TRACK
    if flags & FLAG_ADMITTED:
        verb = VERB_ENTER
    elif flags & FLAG_IMPORTED:
        verb = VERB_IMPORT
    return (time, verb, plate, origin, seq, gate, 0, None)


class Stays(StayTable):
    """The cars inside, the marks of those that left, and what requests have done."""

    def __init__(self, ambiguous_ms: int = 2_000) -> None:
        super().__init__()
        self._closed: dict[bytes, int] = {}
        """Causes that exits closed, with the number of the marks that say so."""
        self._removed: dict[bytes, int] = {}
        """The same for the marks of removals."""
        self._ambiguous = from_ms(ambiguous_ms)
        self.early: dict[Dot, None] = {}
        self.conflicts: dict[str, None] = {}
        self.anomalies: deque[str] = deque(maxlen=ANOMALIES_MAX)
        self._oldest: list[Stay] = []
        """The stays that began first, when `oldest` looked last; some may have gone."""
        self._oldest_until_ms = 0
        """All others began then or later."""
        self.visible_count = 0
        self.stays_sum = 0

    # --- what is inside ------------------------------------------------------------------

    def visible(self, plate: str) -> tuple[Stay, ...]:
        """The stays of this plate that count as inside; more than one is a conflict."""
        if self.erased:
            plate = self.place_of(plate)
        entry = self._entry(plate)
        if entry is None:
            return ()
        if isinstance(entry[SEQ], int) and plate not in self._marks:  # Nearly all are like this.
            return (entry,) if self._represents(entry) else ()
        latest = self.latest_mark_time(plate)
        return tuple(
            [
                s
                for s in slot_records(entry)
                if self._represents(s) and self._arrival_time(s) > latest
            ]
        )

    def seen(self, plate: str) -> tuple[Stay, ...]:
        """As `visible`, for a look at many plates: packed stays stay packed. So the same stay may
        be another tuple at the next call."""
        packed = self._entries.get(plate)
        if type(packed) is not bytes or plate in self._marks:
            return self.visible(plate)
        cause = cause_of(packed)
        if cause in self._closed or cause in self._removed:
            return self.visible(plate)
        return (self._packed.unpack(plate, packed),)

    def seen_packed(self, plates: Sequence[str]) -> list[Stay] | None:
        """The one stay of each plate, if all of them are packed and no stay is hidden. Such a stay
        has neither a text nor a beginning of its own."""
        entries = list(map(self._entries.get, plates))
        if self.visible_count != self.stay_count or set(map(type, entries)) != {bytes}:
            return None
        return self._packed.unpack_all(plates, cast("list[bytes]", entries))

    def all_visible(self) -> Iterator[Stay]:
        """Every visible stay, in order of arrival of its plate."""
        for plate in list(self._entries):
            yield from self.seen(plate)

    def oldest(self, count: int) -> list[Stay]:
        """The visible stays that began first, at most this many.

        To compare all stays takes 0.1 s for a million. So more of them are remembered than were
        asked for, and they serve until most of them have gone.
        """
        found = self._oldest_visible()
        if len(found) < min(count, self.visible_count):
            looked = OLDEST_FACTOR * max(count, OLDEST_MIN)
            while True:
                self._oldest = nsmallest(looked, self._oldest_candidates(looked), key=stay_since_ms)
                found = self._oldest_visible()
                if len(found) >= count or looked >= self.stay_count:
                    break
                looked *= OLDEST_FACTOR
            self._oldest_until_ms = stay_since_ms(self._oldest[-1])
        return found[:count]

    def _oldest_visible(self) -> list[Stay]:
        return [stay for stay in self._oldest if stay in self.seen(stay[PLATE])]

    def inside_among(self, texts: Set[str]) -> dict[str, int]:
        """The keys of the cars inside whose bare key is one of these texts, and how often each is
        inside."""
        found = dict.fromkeys(self._entries.keys() & texts)
        for text in self._spellings.keys() & texts if self._spellings else ():
            found |= self._spellings[text]
        for place in self.erased.keys() & self._entries.keys() if self.erased else ():
            plate = self.stays_of(place)[-1][PLATE]
            if bare(plate) in texts:
                found[plate] = None
        return {plate: count for plate in found if (count := len(self.seen(plate)))}

    def _represents(self, stay: Stay) -> bool:
        cause = stay_cause(stay)
        if cause in self._closed or (cause in self._removed and not is_corrected(stay)):
            return False
        peers = self._by_cause[cause]
        return peers is stay or max(slot_records(peers), key=stay_rank) is stay

    def _arrival_time(self, stay: Stay) -> HybridTime:
        """When the car of this stay came. A node that stood still may record a request again long
        after the car has left, so the earliest record of the request counts."""
        peers = self._by_cause[stay_cause(stay)]
        if peers is stay or is_corrected(stay):
            return stay[TIME]
        twins = [
            p[TIME]
            for p in slot_records(peers)
            if self.have_same_plate(p, stay) and not is_corrected(p)
        ]
        return min(twins)

    def have_same_plate(self, stay: Stay, other: Stay) -> bool:
        """Whether two stays have the same plate."""
        plate, other_plate = stay[PLATE], other[PLATE]
        return plate == other_plate or (
            bool(self.erased) and self.place_of(plate) == self.place_of(other_plate)
        )

    def causes_of(self, stays: Iterable[Stay]) -> tuple[bytes, ...]:
        """The causes of these stays, without those that were misread: an operator has given their
        cars another plate."""
        causes = {
            stay_cause(stay): None
            for stay in stays
            if is_corrected(stay)
            or self.have_same_plate(max(self.stays_of_cause(stay_cause(stay)), key=stay_rank), stay)
        }
        return tuple(causes)

    def shared_causes(self) -> list[bytes]:
        """The causes that have made several stays. All but one of such stays are hidden."""
        if self.visible_count == self.stay_count:
            return []
        return [cause for cause, entry in self._by_cause.items() if not isinstance(entry[SEQ], int)]

    def is_outside(self, plate: str, request: bytes, time: HybridTime) -> bool:
        """Whether all that is known of this plate are exits before this time, nothing is known of
        another key of the same text, and this request has done nothing."""
        return not (
            plate in self._entries
            or (plate in self._marks and self._exit_time(plate) >= time)
            or request in self._by_cause
            or self._packed.plate_of(request) is not None
            or request in self.requests
            or request in self._closed
            or request in self._removed
            or plate in self._spellings
            or ERASED in plate
            or (self.erased and erased_key(plate) in self.erased)
        )

    # --- requests ------------------------------------------------------------------------

    def request_effect(self, request: bytes) -> RequestEffect | None:
        """What this request id has done, if it is known to have done anything."""
        effect = self.requests.get(request)
        if effect is not None:
            return effect
        made = self.stays_of_cause(request)
        return stay_effect(made[0]) if made else None

    def is_settled(self, request: bytes) -> bool:
        """Whether what this request recorded has ended, or was corrected by an operator."""
        if request in self._closed or request in self._removed:
            return True
        return any(map(is_corrected, self.stays_of_cause(request)))

    def remember(self, request: bytes, effect: RequestEffect) -> None:
        """Keep the effect of a request beyond the record that shows it."""
        if request not in self.requests:
            if self.erased:
                effect = erased_effect(effect, self.erased)
            self.requests[request] = effect
            self.unsaved.requests.append((request, effect))

    def remember_record(self, record: Record) -> None:
        """Keep the effect of the request that made this record, when the record itself is not kept.

        The effect that belongs to a mark was remembered when the mark was made, and comes with
        every snapshot.
        """
        if len(record) == STAY_FIELDS and record[CAUSE] is not None:
            self.remember(record[CAUSE], stay_effect(record))

    def redate_request(self, request: bytes, time: HybridTime) -> None:
        """What this request did, if that is remembered, was done at another time."""
        effect = self.requests.get(request)
        if effect is not None and effect[EFFECT_TIME] != time:
            _, verb, plate, origin, seq, gate, matched, since = effect
            effect = (time, verb, plate, origin, seq, gate, matched, since)
            if self.erased:
                effect = erased_effect(effect, self.erased)
            self.requests[request] = effect
            self.unsaved.requests.append((request, effect))

    def forget_requests(self, before: HybridTime, latest: HybridTime = HYBRID_MAX) -> None:
        """Forget requests older than ``before``, at most `FORGOTTEN_MAX` in one call. It looks only
        at the front.

        A request that seems later than ``latest``, which is now, goes to the end: it must not keep
        the others until a wrong clock would be right.
        """
        requests = self.requests
        ahead: list[bytes] = []
        old: list[bytes] = []
        for request, effect in islice(requests.items(), FORGOTTEN_MAX):
            if effect[EFFECT_TIME] > latest and len(ahead) < FUTURE_MOVED_MAX:
                ahead.append(request)
            elif effect[EFFECT_TIME] >= before:
                break
            else:
                old.append(request)
        for request in ahead:
            requests[request] = requests.pop(request)
        for request in old:
            del requests[request]
        self.unsaved.expired += old

    # --- changes -------------------------------------------------------------------------

    def cover(self, plate: str, covers: Iterable[Dot], context: CausalContext) -> None:
        """Remove these dots. The dots that have not arrived are remembered as early."""
        self.meet(plate)
        for dot in covers:
            if not context.contains(dot[DOT_ORIGIN], dot[DOT_SEQ]):
                self.early[dot] = None
            else:
                self.drop(plate, dot)

    def drop(self, plate: str, dot: Dot) -> bool:
        """Forget the stay or mark of this dot; False if it is not kept (any more)."""
        return self.remove_stay(plate, dot) or self._remove_mark_of(plate, dot)

    def add_stay(self, stay: Stay, *, save: bool = True) -> None:
        """Insert a stay whose dot is neither kept nor covered."""
        seq, origin, time, plate, gate, own_cause, extra = stay
        shared = FLAGS_ALONE.get(extra)
        if shared is not extra and shared is not None:
            stay = (seq, origin, time, plate, gate, own_cause, shared)
        cause = stay_cause(stay)
        if not plate.isascii():
            self._note_spelling(plate)
        if save:
            self.unsaved.records.append(stay)
        if self._oldest and stay_since_ms(stay) < self._oldest_until_ms:
            self._oldest = []
        if plate.startswith(ERASED):
            self.meet(plate)
        if self.erased:
            plate = self.place_of(plate)
        self.stay_count += 1
        entries = self._entries
        if (
            plate not in entries
            and (plate not in self._marks or self._exit_time(plate) < time - self._ambiguous)
            and not self.stays_of_cause(cause)
            and cause not in self._closed
            and cause not in self._removed
        ):
            entries[plate] = stay
            self._by_cause[cause] = stay
            self._unpacked.append(plate)
            self.visible_count += 1
            self.stays_sum = (self.stays_sum + self._hash(stay)) % SUM_MODULUS
            return
        plates = self._plates_sharing_cause(stay)
        self._uncount(plates)
        entries[plate] = slot_of((*self.stays_of(plate), stay))
        self._by_cause[cause] = slot_of((*slot_records(self._by_cause.get(cause)), stay))
        self._count(plates)
        self._note_ambiguity(stay, self.marks_of(plate))

    def add_stays(self, stays: Sequence[Stay], *, save: bool = True) -> None:
        """Insert many stays, each as `add_stay` does. Most cars have no other stay, and no exit
        that could hide this stay."""
        entries, marks, by_cause = self._entries, self._marks, self._by_cause
        closed, removed = self._closed, self._removed
        unsaved: list[Record] = self.unsaved.records if save else []
        put = self._packed.put
        erased = self.erased
        digests: list[bytes] = []
        for stay in stays:
            seq, origin, time, plate, gate, cause, _ = stay
            if (
                (erased and erased_key(plate) in erased)
                or cause is None
                or plate in entries
                or (plate in marks and self._exit_time(plate) >= time - self._ambiguous)
                or cause in by_cause
                or cause in closed
                or cause in removed
                or not plate.isascii()
                or ERASED in plate  # A third of the time of `startswith`.
                or (packed := put(stay, text := plate.encode())) is None
            ):
                self.add_stay(stay, save=save)
                continue
            entries[plate] = packed
            unsaved.append(stay)
            digest = _new_hash()
            digest.update(_pack_identity(origin, seq, time, gate) + text)
            digests.append(digest.digest())
        if self._oldest and min(map(stay_since_ms, stays)) < self._oldest_until_ms:
            self._oldest = []
        self.stay_count += len(digests)
        self.visible_count += len(digests)
        self.stays_sum = (self.stays_sum + _sum_of(digests)) % SUM_MODULUS

    def remove_stay(self, plate: str, dot: Dot) -> bool:
        """Forget the stay of this dot; False if it is not kept (any more)."""
        stay = find_by_dot(self.stays_of(plate), dot)
        if stay is not None:
            self._remove_stay(stay)
        return stay is not None

    def discard(self, record: Stay | Mark) -> None:
        """Forget exactly this record because it is damaged; no request effect is taken from it."""
        for stay in self.stays_of(record[PLATE]):
            if stay == record:
                self._remove_stay(stay, remember=False)
                return
        self._remove_mark_of(record[PLATE], dot_of(record))

    def restore(self, record: Stay | Mark) -> None:
        """Insert a sound record, perhaps in place of a discarded one of the same dot."""
        self.unsaved.dropped.pop(dot_of(record), None)
        if len(record) == STAY_FIELDS:
            self.add_stay(record)
        else:
            self.add_mark(record)

    def _remove_stay(self, stay: Stay, *, remember: bool = True) -> None:
        plate, cause = self.place_of(stay[PLATE]), stay_cause(stay)
        entries, by_cause = self._entries, self._by_cause
        if entries[plate] is stay and by_cause[cause] is stay:  # Nearly all are alone.
            self._uncount([plate])
            del entries[plate], by_cause[cause]
        else:
            plates = self._plates_sharing_cause(stay)
            self._uncount(plates)
            remove_from_slot(self._slots, plate, stay)
            remove_from_slot(by_cause, cause, stay)
            self._unpacked.extend(plates)
            self._count(plates)
        if not stay[PLATE].isascii():
            self._forget_spelling(stay[PLATE])
        if remember:
            self.remember_record(stay)
        self.stay_count -= 1
        self.unsaved.dropped[stay[ORIGIN], stay[SEQ]] = None

    def add_mark(self, mark: Mark, *, save: bool = True) -> None:
        """Insert the mark of an exit, which hides earlier stays of the plate and closes its causes,
        or the mark of a removal, which closes its causes only."""
        seq, origin, _, plate, _, _, causes, _, _ = mark
        if not plate.isascii():
            self._note_spelling(plate)
        if save:
            self.unsaved.records.append(mark)
        self.meet(plate)
        plates = self._plates_of_causes(plate, causes)
        self._uncount(plates)
        self._marks[self.place_of(plate)] = slot_of((*self.marks_of(plate), mark))
        closed = self._removed if is_of_removal(mark) else self._closed
        for cause in causes:
            closed[cause] = closed.get(cause, 0) + 1
        self._count(plates)
        self.mark_count += 1
        insort(self.mark_order.setdefault(origin, []), (seq, plate))
        self._note_ambiguity(mark, self.stays_of(plate))

    def _remove_mark_of(self, plate: str, dot: Dot) -> bool:
        mark = find_by_dot(self.marks_of(plate), dot)
        if mark is not None:
            self._remove_mark(mark)
        return mark is not None

    def _remove_mark(self, mark: Mark) -> None:
        plate, causes = mark[PLATE], mark[CAUSES]
        plates = self._plates_of_causes(plate, causes)
        self._uncount(plates)
        remove_from_slot(self._marks, self.place_of(plate), mark)
        if not plate.isascii():
            self._forget_spelling(plate)
        self._reopen(mark)
        self._count(plates)
        self.mark_count -= 1
        self.unsaved.dropped[mark[ORIGIN], mark[SEQ]] = None
        self._note_stale_order_entry()

    def thin(self, mark: Mark) -> None:
        """Keep only what hides earlier stays of the plate. The mark must close no stay by its
        cause: see `hidden_by`."""
        thin = thinned(mark)
        marks = self.marks_of(mark[PLATE])
        self._marks[self.place_of(mark[PLATE])] = slot_of(
            tuple([thin if each is mark else each for each in marks])
        )
        self._reopen(mark)
        self.unsaved.records.append(thin)

    def _reopen(self, mark: Mark) -> None:
        closed = self._removed if is_of_removal(mark) else self._closed
        for cause in mark[CAUSES]:
            if closed[cause] == 1:
                del closed[cause]
            else:
                closed[cause] -= 1

    # --- erased plates -------------------------------------------------------------------

    def erase(self, until: Mapping[str, HybridTime]) -> None:
        """Replace the plates of these erased keys in everything up to the given times."""
        self._oldest = []
        to_move = erasure.plates_to_move(self, until)
        self._uncount([*to_move, *(key for key in until if key in self.erased)])
        erasure.erase_records(self, until, to_move)
        self._count(list(until))
        if with_register := [key for key, time in until.items() if time]:
            erasure.erase_requests(self, with_register)
            self.anomalies = deque(map(self.place_of, self.anomalies), maxlen=ANOMALIES_MAX)

    def meet(self, *plates: str) -> None:
        """An erased key may arrive before the register that says so: from then on it has one slot
        with its plate."""
        keys = [plate for plate in plates if plate.startswith(ERASED) and plate not in self.erased]
        if keys:
            self.erase({key: 0 for key in keys if is_erased(key)})

    def awaits_erasure(self) -> bool:
        """Whether a car is inside under an erased key whose register has not arrived. Another node
        with the same events may still have the plate."""
        return any(not time and self.visible(key) for key, time in self.erased.items())

    # --- counters that follow every change -----------------------------------------------

    def _plates_sharing_cause(self, stay: Stay) -> list[str]:
        plates = {self.place_of(stay[PLATE]): None}
        for peer in self.stays_of_cause(stay_cause(stay)):
            plates[self.place_of(peer[PLATE])] = None
        return list(plates)

    def _plates_of_causes(self, plate: str, causes: Iterable[bytes]) -> list[str]:
        place = self.place_of(plate)
        plates = {place: None} if place in self._entries else {}
        for cause in causes:
            for stay in self.stays_of_cause(cause):
                plates[self.place_of(stay[PLATE])] = None
        return list(plates)

    def _uncount(self, plates: list[str]) -> None:
        for plate in plates:
            shown = self.visible(plate)
            self.visible_count -= len(shown)
            for stay in shown:
                self.stays_sum = (self.stays_sum - self._hash(stay)) % SUM_MODULUS
            if len(shown) > 1:
                del self.conflicts[min(shown)[PLATE]]

    def _count(self, plates: list[str]) -> None:
        for plate in plates:
            shown = self.visible(plate)
            self.visible_count += len(shown)
            for stay in shown:
                self.stays_sum = (self.stays_sum + self._hash(stay)) % SUM_MODULUS
            if len(shown) > 1:
                self.conflicts[min(shown)[PLATE]] = None

    def _hash(self, stay: Stay) -> int:
        """What this stay adds to the sum. It does not depend on whether an erased plate has been
        replaced here."""
        if self.erased and self.erased.get(key := erased_key(stay[PLATE])):
            stay = (*stay[:PLATE], key, *stay[GATE:])
        return stay_hash(stay)

    def _note_ambiguity(
        self, record: Stay | Mark, others: tuple[Stay, ...] | tuple[Mark, ...]
    ) -> None:
        origin, time, plate = record[ORIGIN], record[TIME], record[PLATE]
        # An origin knows its earlier records when it makes a later one: their order is no guess.
        if others and any(
            o[ORIGIN] != origin and abs(o[TIME] - time) < self._ambiguous for o in others
        ):
            self.anomalies.append(plate)
