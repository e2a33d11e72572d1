"""The meanings of a `Removal`, each with its constructor, and the readers that recognise them.

The event has three independent effects: it ends the stays in ``covers``, *closes* the requests in
``causes`` (ends the stays that any node has recorded for them), and remembers the id in
``request``. No field says why. So some meanings show only in the event that the same node has
created just before or after the removal. A caller must create such a pair without another event in
between.
"""

from collections.abc import Sequence
from hashlib import blake2b
from typing import Final

from parkingd.core.cars.stays import Stays
from parkingd.core.cars.unmatched import settling_request
from parkingd.core.count.replicated_facts import LEFT_EARLIER_NOTE, since_note
from parkingd.core.events.kinds import WITHDRAWN_ENTRY, WITHDRAWN_EXIT, Removal
from parkingd.core.events.records import (
    NOTE_PREFIX,
    VERB_REREAD,
    RequestEffect,
    Stay,
    Tombstone,
    dot_of,
    effect_dot,
)
from parkingd.core.plates.normalization import UNREADABLE
from parkingd.core.time.ids import REQUEST_ID_BYTES, Dot
from parkingd.protocol.values.limits import CAUSES_MAX

REASON_SAME_HOLDER: Final = "left under a tag or plate of the same holder"
"""The reason of a `settlement` that a node has made for a stand-in. It names no plate, so that
either can be erased alone."""

# --- removals that end stays -------------------------------------------------------


def by_operator(
    plate: str, request: bytes | None, dots: tuple[Dot, ...], causes: tuple[bytes, ...], reason: str
) -> Removal:
    """The removal by which an operator ends the stays of a car that is not really inside."""
    return Removal(plate, request, dots, causes, reason)


def expiry(plate: str, dot: Dot) -> Removal:
    """The removal of a stay whose car has long been presumed gone. It names no request id, because
    the stay's request is too old to be retried."""
    return Removal(plate, None, (dot,), (), "probably gone")


def settlement(
    plate: str,
    exit_request: bytes,
    dots: tuple[Dot, ...] = (),
    causes: tuple[bytes, ...] = (),
    reason: str = "",
) -> Removal:
    """The removal that marks an unmatched exit as resolved, and ends the stays that its car had
    under this plate."""
    return Removal(plate, settling_request(exit_request), dots, causes, reason)


def discard(plate: str, dots: tuple[Dot, ...]) -> Removal:
    """The removal of exactly these stays. It names no request id, so a stay that a retry has
    recorded on another node still counts."""
    return Removal(plate, None, dots)


def closing(plate: str, requests: tuple[bytes, ...], dots: tuple[Dot, ...] = ()) -> Removal:
    """Ends these stays, and whatever any node has recorded for these requests."""
    return Removal(plate, None, dots, requests)


def merge(
    plate: str, successor: bytes | None, requests: Sequence[bytes], dots: tuple[Dot, ...] = ()
) -> Removal:
    """Ends these stays and requests, and names ``successor`` as the request whose stay represents
    the car from now on: see `successors`."""
    return closing(plate, merged_into(successor, requests), dots)


def entry_withdrawal(
    stay: Stay, request: bytes, dots: tuple[Dot, ...], causes: tuple[bytes, ...]
) -> Removal:
    """A gate takes back an entry that it had reported."""
    return Removal(stay.plate, request, dots, causes, "", WITHDRAWN_ENTRY, stay.gate)


def exit_withdrawal(
    tombstone: Tombstone, request: bytes, dots: tuple[Dot, ...], causes: tuple[bytes, ...]
) -> Removal:
    """A gate takes back an exit that it had reported."""
    return Removal(
        tombstone.plate,
        request,
        dots,
        causes,
        "",
        WITHDRAWN_EXIT,
        tombstone.gate,
        tombstone.since,
    )


def advance_withdrawal(plate: str, request: bytes, leg: bytes) -> Removal:
    """The removal that cancels an entry or exit in advance, because its car has backed out. ``leg``
    is the request id under which a delayed message may still record that entry or exit."""
    return Removal(plate, request, (), (leg,))


# --- removals that remember something -------------------------------------------------------


def remembered_id(plate: str, request: bytes) -> Removal:
    """Makes every node remember this request id, and changes no car."""
    return Removal(plate, request)


def second_entry_reading(plate: str, request: bytes, successor: bytes | None = None) -> Removal:
    """The removal for a request that is only a second camera reading of an entering car. It makes
    every node remember the request id. It also ends any stay of that request, because another node
    may have recorded the reading as an entry."""
    return Removal(plate, request, (), merged_into(successor, (request,)))


def remembered_revision(revision: int, request: bytes) -> Removal:
    """The removal that makes every node remember the revision number of a camera's message. The
    number is stored in the field ``plate``: see `revision_of`."""
    return Removal(str(revision), request)


def visit_note(plate: str, ended: Sequence[Stay]) -> Removal:
    """The removal that tells the count when the ``ended`` stays began, so that the unmatched exit
    of this plate counts as their end: see `core.count.replicated_facts`."""
    return Removal(plate, None, (), (since_note(ended),))


def left_earlier_note(plate: str, ended: Sequence[Stay]) -> Removal:
    """The removal that tells the count that the car of these stays had left earlier, under a
    similar plate. The exit that ended them belongs to a later visit: see
    `core.count.replicated_facts`."""
    return Removal(plate, None, (), (LEFT_EARLIER_NOTE, since_note(ended)))


def fence() -> Removal:
    """An event without effect, which only occupies a position of the agreed log."""
    return Removal(UNREADABLE, None)


def merged_into(successor: bytes | None, requests: Sequence[bytes]) -> tuple[bytes, ...]:
    """The field ``causes`` of a removal that merges these requests into ``successor``, which is
    None if it has no request id."""
    if successor is None or not requests:
        return tuple(requests)
    return *requests[: CAUSES_MAX - 1], successor_note(successor)


def successor_note(successor: bytes) -> bytes:
    """The value in ``causes`` by which a removal says that it has merged stays into the stay of
    this request: see `NOTE_PREFIX`."""
    size = REQUEST_ID_BYTES - len(NOTE_PREFIX)
    return NOTE_PREFIX + blake2b(successor, digest_size=size).digest()


# --- readers -------------------------------------------------------


def note_of(tombstone: Tombstone) -> bytes | None:
    """The last of this removal's ``causes`` if that is a note (encoded information) and not a
    request id; else None. A removal that merges stays has its `successor_note` there."""
    last = tombstone.causes[-1]
    return last if last.startswith(NOTE_PREFIX) else None


def replacing_entry(tombstone: Tombstone) -> Dot:
    """The dot of the event just before the `merge` removal that left this tombstone. If a new entry
    has replaced the merged stays, the result is the dot of that entry."""
    return tombstone.origin, tombstone.seq - 1


def is_exit_recorded_again(tombstone: Tombstone, reading: RequestEffect) -> bool:
    """Whether the exit of ``tombstone`` was recorded again because of this second camera reading.
    If so, the exit is the event just after the reading's `remembered_id`."""
    return effect_dot(reading) == (tombstone.origin, tombstone.seq - 1)


def correcting_reading(stays: Stays, plate: str, correction: Dot) -> bytes | None:
    """The request of the second reading that has caused this correction, if any. Its
    `second_entry_reading` is the event before the correction: see `WaitingCars.read_again`."""
    origin, seq = correction
    for tombstone in stays.tombstones_of(plate):
        if dot_of(tombstone) != (origin, seq - 1):
            continue
        for request in tombstone.causes:
            effect = stays.requests.get(request)
            if effect is not None and effect.verb == VERB_REREAD:
                return request
    return None


def revision_of(effect: RequestEffect) -> int | None:
    """The revision in the effect of a `remembered_revision`."""
    text = effect.plate
    return int(text) if text.isdecimal() else None
