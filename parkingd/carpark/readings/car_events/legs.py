"""Finds and withdraws the entries and exits that a passage has recorded.

A *passage* is one car at one gate, however many messages report it. A *leg* is one entry or exit of
a passage.

A leg is withdrawn by a removal whose request id is derived from that of the leg, so several nodes
may withdraw it at once. If the leg had ended a stay, that stay is restored, also under a derived
request id.
"""

from hashlib import blake2b
from typing import Final, NamedTuple

from parkingd.carpark.readings.car_events.entries import causes_for_missed_exit, open_dots
from parkingd.carpark.readings.car_events.holders import holder_at
from parkingd.core.cars.rights import ticket_group
from parkingd.core.cars.stays import Stays
from parkingd.core.events.kinds import (
    FLAG_IMPORTED,
    FLAG_REREAD,
    MATCHED_NONE,
    Correction,
    Enter,
    Event,
    with_ticket,
)
from parkingd.core.events.records import (
    VERB_EXIT,
    VERB_REREAD,
    Stay,
    Tombstone,
    dot_of,
    effect_dot,
    is_imported,
    is_of_removal,
    is_read_again,
    stay_cause,
    stay_since_ms,
    time_of,
)
from parkingd.core.time.hybrid import physical_ms
from parkingd.core.time.ids import REQUEST_ID_BYTES, Dot, HybridTime, Now, dot_cause
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.values import removals
from parkingd.protocol.values.limits import COVERS_MAX

_LATER_LEG: Final = b"\xffleg"
"""The id of each leg but the first is a hash of the passage id, this tag, and a one-byte number."""


class Leg(NamedTuple):
    """One entry or exit of a passage, as its request id has recorded it."""

    id: bytes
    plate: str
    time: HybridTime
    dot: Dot
    """The event that represents the leg."""
    record: Stay | Tombstone | None = None
    """The stay or tombstone of the leg; None if the car has passed a gate again since, or the
    record was removed."""
    is_second_reading: bool = False
    """Another request has made the record."""

    @property
    def stay(self) -> Stay | None:
        """The recorded stay, if this is an entry."""
        record = self.record
        return record if record is not None and isinstance(record, Stay) else None


def derived_id(request: bytes, purpose: str) -> bytes:
    """A request id that every node derives from this one. ``purpose``: at most 16 letters."""
    return blake2b(request, digest_size=REQUEST_ID_BYTES, person=purpose.encode()).digest()


def is_later_leg(request: bytes) -> bool:
    """Whether this is the request id of an entry or exit that is not the first of its passage."""
    return request.endswith(_LATER_LEG, 0, -1)


def next_leg_id(request: bytes) -> bytes:
    """The request id of the next entry or exit in the same passage."""
    if is_later_leg(request):
        return request[:-1] + bytes([(request[-1] + 1) % 256])
    return derived_id(request, "leg")[len(_LATER_LEG) + 1 :] + _LATER_LEG + b"\0"


def withdrawal_id(request: bytes) -> bytes:
    """The request id under which the entry or exit of this request is withdrawn."""
    return derived_id(request, "withdrawn")


def ending_id(request: bytes) -> bytes:
    """The request id that cancels the entry or exit of ``request`` in advance, because the car has
    backed out of the gate."""
    return derived_id(request, "ended")


def is_withdrawn(stays: Stays, record: Stay | Tombstone) -> bool:
    """Whether a node has withdrawn this entry or exit."""
    return _is_id_withdrawn(stays, id_of(record))


def _is_id_withdrawn(stays: Stays, request: bytes) -> bool:
    return withdrawal_id(request) in stays.requests or ending_id(request) in stays.requests


def id_of(record: Stay | Tombstone) -> bytes:
    """The id of the request that made this stay or tombstone, or else its own dot."""
    request = record.cause if isinstance(record, Stay) else record.request
    return request or dot_cause(dot_of(record))


def leg_of(stays: Stays, request: bytes, gate: int) -> Leg | None:
    """The entry or exit that this request has recorded at this gate; None if it has had no
    effect."""
    effect = stays.request_effect(request)
    if effect is None:
        return None
    for stay in stays.stays_of_cause(request):
        if stay in stays.visible(stay.plate):
            return Leg(request, stay.plate, stay.time, dot_of(stay), stay)
    is_reread = effect.verb == VERB_REREAD
    record = latest_record(stays, effect.plate)
    if record is None or record.gate != (effect.gate or gate):
        is_same = False
    elif isinstance(record, Stay):  # A second reading may have restamped the stay.
        is_entry = stays.is_ended_or_corrected(request) if is_reread else effect.verb != VERB_EXIT
        is_earlier = is_reread and record.time <= effect.time
        is_same = is_entry and not is_imported(record) and (is_earlier or is_read_again(record))
        is_same = is_same and stays.latest_tombstone_time(effect.plate) < effect.time
    else:
        is_exit = is_reread and not stays.is_ended_or_corrected(request)
        is_earlier = record.time <= effect.time or removals.is_exit_recorded_again(record, effect)
        is_same = record.request == request or (is_exit and is_earlier)
    if record is None or not is_same:
        return Leg(request, effect.plate, effect.time, effect_dot(effect))
    return Leg(request, effect.plate, record.time, dot_of(record), record, is_reread)


def latest_record(stays: Stays, plate: str) -> Stay | Tombstone | None:
    """The stay of this car if it is inside, or else the tombstone of its last exit."""
    if inside := stays.visible(plate):
        return max(inside, key=time_of)
    tombstones = (
        tombstone for tombstone in stays.tombstones_of(plate) if not is_of_removal(tombstone)
    )
    return max((it for it in tombstones if not is_withdrawn(stays, it)), key=time_of, default=None)


def withdraw(shared: NodeContext, record: Stay | Tombstone, now: Now) -> Event:
    """Take this entry or exit back. The withdrawal has the same time as the entry or exit, so that
    both fall into the same period of a report."""
    replica, stays = shared.replica, shared.replica.state.stays
    plate = record.plate
    request = id_of(record)
    time = record.time
    # Another node may have recorded the leg too, even as an entry in place of this exit.
    causes: tuple[bytes, ...] = (request,)
    if isinstance(record, Stay):
        copies = tuple(it for it in stays.stays_of(plate) if stay_cause(it) == request)
        replaced = _replaced_by(stays, record)
        body = removals.entry_withdrawal(record, withdrawal_id(request), open_dots(copies), causes)
        event = replica.mint_at(body, time)
        _restore(shared, plate, replaced, time)
        return event
    tombstones: tuple[Dot, ...] = ()
    if not record.causes:  # Otherwise the tombstone must go on hiding what it has closed.
        tombstones = tuple(dot_of(it) for it in stays.tombstones_of(plate) if id_of(it) == request)
    elif replica.state.metadata.is_likely:  # The count ignores a tombstone whose dot is closed.
        causes += (dot_cause(dot_of(record)),)
    body = removals.exit_withdrawal(record, withdrawal_id(request), tombstones[:COVERS_MAX], causes)
    event = replica.mint_at(body, time)
    if record.matched == MATCHED_NONE:
        replica.mint(removals.settlement(plate, request), shared.event_time_ms(now))
    elif (since_ms := record.since) is not None and not _ends_only_withdrawn(stays, record):
        ended = next(map(stays.request_effect, record.causes), None)
        gate = record.gate if ended is None else ended.gate
        _restore(shared, plate, _Ended(request, gate, since_ms), time + 1)
    return event


def _ends_only_withdrawn(stays: Stays, tombstone: Tombstone) -> bool:
    """Whether another node has withdrawn the entry whose stay this exit has ended."""
    return bool(tombstone.causes) and all(_is_id_withdrawn(stays, it) for it in tombstone.causes)


def mint_correction(
    shared: NodeContext, stay: Stay, plate: str, text: str, request: bytes | None, now: Now
) -> Event:
    """Give this stay another plate. ``text``: that plate as it was given."""
    stays = shared.replica.state.stays
    physical = shared.event_time_ms(now)
    time, old, gate = stay.time, stay.plate, stay.gate
    group = ticket_group(shared.replica.state.plate_list, plate, stay_since_ms(stay))
    holder = holder_at(shared.replica.state, plate, stay_since_ms(stay))
    body = Correction(
        old,
        open_dots(stays.stays_of(old)),
        plate,
        gate,
        stay_cause(stay),
        request,
        stay_since_ms(stay),
        text if text != plate else None,
        later=with_ticket(stay.extra.later, group, holder),
    )
    # The new stay must outrank what another node has corrected to a third plate.
    if any(it.plate != old for it in stays.stays_of_cause(body.cause)):
        time += 1
    event = shared.replica.mint_at(body._replace(made=physical), time)
    shared.clock_offsets.note_inherited((event.origin, event.seq), (dot_of(stay),))
    return event


def correct_reading(shared: NodeContext, stay: Stay, plate: str, text: str, now: Now) -> Event:
    """Correct an entry as if it had been read right. An earlier stay of the new plate ends, and an
    earlier stay of the misread plate, which the entry had replaced, is restored."""
    stays = shared.replica.state.stays
    replaced = _replaced_by(stays, stay)
    earlier = tuple(it for it in stays.visible(plate) if stay_cause(it) != stay_cause(stay))
    closing = removals.closing(
        plate, causes_for_missed_exit(shared.replica.state, earlier), open_dots(earlier)
    )
    event = mint_correction(shared, stay, plate, text, None, now)
    if earlier:
        shared.replica.mint(closing, shared.event_time_ms(now))
    _restore(shared, stay.plate, replaced, stay.time)
    return event


class _Ended(NamedTuple):
    """A stay that is to be restored."""

    request: bytes
    gate: int
    since_ms: int


def _replaced_by(stays: Stays, stay: Stay) -> _Ended | None:
    """The earlier stay that this one has replaced. A second reading of the same entry does not
    count as a replacement, and a withdrawn entry does not count as a stay."""
    entries = {dot_of(it) for it in stays.stays_of_cause(stay_cause(stay)) if not is_read_again(it)}
    left = stays.latest_tombstone_time(stay.plate)
    candidates = []
    for tombstone in stays.tombstones_of(stay.plate):
        if not is_of_removal(tombstone) or removals.replacing_entry(tombstone) not in entries:
            continue
        for cause in (it for it in tombstone.causes if not _is_id_withdrawn(stays, it)):
            effect = stays.request_effect(cause)
            if effect and effect.gate and left < effect.time < stay.time:
                since_ms = physical_ms(effect.time)
                candidates.append(_Ended(cause, effect.gate, since_ms))
    return max(candidates, key=lambda it: it.since_ms, default=None)


def _restore(shared: NodeContext, plate: str, ended: _Ended | None, at: HybridTime) -> None:
    """Put a car inside again, because the event that ended its stay is taken back. The new stay
    shows the original time of entry, and not the time of the new event."""
    if ended is not None:
        cause = derived_id(ended.request, "restored")
        flags = FLAG_IMPORTED | FLAG_REREAD
        group = ticket_group(shared.replica.state.plate_list, plate, ended.since_ms)
        later = with_ticket((), group, "")  # Its line is no passage.
        body = Enter(plate, ended.gate, cause, (), None, ended.since_ms, flags, later)
        shared.replica.mint_at(body, at)
