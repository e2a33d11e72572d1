"""Creates the events for entries and exits, for every kind of request.

An entry or exit that is reported later, by an import or an operator, is backdated. An entry from
before the car's last exit thus does not revive the car, and an exit ends no later stay.
"""

from collections.abc import Sequence

from parkingd.carpark.readings.car_events.holders import group_and_holder_at, holder_at
from parkingd.carpark.readings.car_events.plate_keys import other_keys
from parkingd.core.cars.rights import ticket_group
from parkingd.core.cars.stays import Stays
from parkingd.core.count.replicated_facts import (
    COUNTED_NOTE,
    earlier_tombstones,
    kept_tombstones,
    since_note,
)
from parkingd.core.events.kinds import (
    MATCHED_CONFLICT,
    MATCHED_EXACT,
    MATCHED_NONE,
    Enter,
    Event,
    Exit,
    LaterFields,
    with_ticket,
)
from parkingd.core.events.records import (
    Stay,
    StayExtra,
    Tombstone,
    dot_of,
    is_of_removal,
    shared_extra,
    stay_cause,
    stay_group,
    stay_since_ms,
    time_of,
)
from parkingd.core.plates.normalization import UNREAD_WORDS, normalise_plate
from parkingd.core.state.lot_state import LotState
from parkingd.core.time import hybrid
from parkingd.core.time.ids import HYBRID_MAX, Dot, HybridTime
from parkingd.protocol.replica.absences import is_long_after, is_pinned
from parkingd.protocol.replica.replica import Replica
from parkingd.protocol.values import removals
from parkingd.protocol.values.limits import CAUSES_MAX, COVERS_MAX, GATES_MAX
from parkingd.protocol.wire.plain_entries import NewCar


def backdated_time(
    reported_ms: int | None, physical_ms: int, *, is_exit: bool = False
) -> HybridTime | None:
    """The hybrid time for ``reported_ms``; None if that is absent or not before ``physical_ms``.

    Within one millisecond an exit sorts after an entry, because imported lists round their times.
    """
    if reported_ms is None or reported_ms >= physical_ms:
        return None
    time = hybrid.from_ms(reported_ms)
    return hybrid.end_of_ms(time) if is_exit else time


def is_before(record: Stay | Tombstone, at: HybridTime | None, latest: HybridTime) -> bool:
    """Whether this stay or tombstone precedes an event at the time ``at`` (None means now). A time
    after ``latest`` came from a wrong clock and says nothing, so such a record counts as
    earlier."""
    return at is None or not at < record.time <= latest


def mint_entry(
    replica: Replica,
    plate: str,
    text: str,
    gate: int,
    request: bytes | None,
    *,
    physical_ms: int,
    at: HybridTime | None = None,
    since_ms: int | None = None,
    flags: int = 0,
    latest: HybridTime = HYBRID_MAX,
    spared: tuple[Stay | Tombstone, ...] = (),
) -> Event:
    """Record that this car came in. The event ends the earlier stays of the plate that are known
    here.

    ``text`` is the plate as it was given. ``at`` is when the car came, if that was earlier than
    now. ``since_ms`` is the time to display instead of the time of the event. A stay later than
    ``latest`` has a wrong time, and counts as earlier. The stays and tombstones in ``spared`` are
    not affected.
    """
    stays = replica.state.stays
    known = stays.stays_of(plate)
    requests: tuple[bytes, ...] = ()
    if known:  # Rare: the car is already inside.
        known = tuple([s for s in known if is_before(s, at, latest) and s not in spared])
        requests = tuple(
            [it for it in causes_for_missed_exit(replica.state, known) if it != request]
        )
    raw = text if text != plate else None
    later = _ticket_at(replica, plate, at, physical_ms)
    body = Enter(plate, gate, request, open_dots(known), raw, since_ms, flags, later)
    event = replica.mint(body, physical_ms) if at is None else replica.mint_at(body, at)
    if requests:
        replica.mint(removals.merge(plate, request, requests), physical_ms)
    return event


def _ticket_at(
    replica: Replica, plate: str, at: HybridTime | None, physical_ms: int
) -> LaterFields:
    at_ms = physical_ms if at is None else hybrid.physical_ms(at)
    return with_ticket((), *group_and_holder_at(replica.state, plate, at_ms))


class NewCars:
    """Collects the entries of cars that are not inside, and records them as one batch."""

    def __init__(self, replica: Replica, physical_ms: int, flags: int = 0) -> None:
        self._replica = replica
        self._flags = flags
        self._usual_extra = shared_extra(StayExtra(flags=flags))
        self._physical_ms = physical_ms
        self._now = hybrid.from_ms(physical_ms)
        self._gates = replica.state.metadata.gates
        self._has_list = bool(replica.state.plate_list.entries)
        self._entries: dict[str, NewCar] = {}
        self._requests: set[bytes] = set()
        self._times: list[HybridTime | None] = []

    def key_of(
        self, text: str, gate: int, request: bytes, at: HybridTime | None = None
    ) -> str | None:
        """Check whether an entry can join the batch: its car is outside, its request is new, and
        the gate exists. Returns the key of the plate, or None. ``at`` is when the car came, and
        None means now."""
        time = self._now if at is None else at
        plate = normalise_plate(text) if text.isascii() else None
        if (
            plate is None
            or not 1 <= gate <= self._gates
            or plate in self._entries
            or request in self._requests
            or plate in UNREAD_WORDS
            or not self._replica.state.stays.is_outside(plate, request, time)
        ):
            return None
        return plate

    def add(
        self,
        plate: str,
        text: str,
        gate: int,
        request: bytes,
        at: HybridTime | None = None,
        since_ms: int | None = None,
    ) -> None:
        """Add an entry that `key_of` accepted. The arguments are those of `mint_entry`."""
        extra = self._usual_extra
        later = _ticket_at(self._replica, plate, at, self._physical_ms) if self._has_list else ()
        if later or text != plate or since_ms is not None:
            extra = StayExtra(text if text != plate else None, since_ms, self._flags, later)
        self._entries[plate] = plate, gate, request, extra
        self._requests.add(request)
        self._times.append(at)

    def record(self) -> Sequence[Stay]:
        """Create the events of the collected entries. Returns the stays of these cars."""
        if not self._entries:
            return ()
        cars = list(self._entries.values())
        stays = self._replica.mint_entries(cars, self._times, self._physical_ms)
        self._entries, self._requests, self._times = {}, set(), []
        return stays


def mint_exit(
    replica: Replica,
    plate: str,
    text: str,
    gate: int,
    request: bytes | None,
    *,
    physical_ms: int,
    at: HybridTime | None = None,
    since_ms: int | None = None,
    misread: Stay | None = None,
    latest: HybridTime = HYBRID_MAX,
    is_provisional: bool = False,
    slow_until: HybridTime = 0,
    spared: tuple[Stay | Tombstone, ...] = (),
) -> tuple[Event, Exit]:
    """Record that this car left, which ends every earlier stay.

    - ``text``, ``at``, ``latest`` and ``spared``: as in `mint_entry`.
    - ``since_ms``: when the car came, if the exit reports that.
    - ``misread``: a stay that was recorded as an entry but was really this exit.
    - ``is_provisional``: a clock correction may move this exit before other exits, so it replaces
      no other exit.
    - ``slow_until``: a backdated exit removes no stay or tombstone from before this time, because a
      slow clock may have stamped it. See `correctable_times`.
    """
    stays = replica.state.stays
    visible = [stay for stay in stays.visible(plate) if stay is not misread]
    inside = [stay for stay in visible if is_before(stay, at, latest)]

    def is_ended(record: Stay | Tombstone) -> bool:
        is_doubtful = record.time < slow_until or record in spared
        return at is None or (not is_doubtful and is_before(record, at, latest))

    known = tuple(filter(is_ended, stays.stays_of(plate)))
    replaceable = () if is_provisional else stays.tombstones_of(plate)
    tombstones = [m for m in replaceable if not is_of_removal(m) and is_ended(m)]
    causes = dict.fromkeys(stays.causes_of(known))
    for tombstone in sorted(tombstones, key=time_of, reverse=True):
        causes.update(dict.fromkeys(tombstone.causes))
    if replica.state.metadata.is_likely:
        earlier = earlier_tombstones(stays, plate, hybrid.latest_of(physical_ms))
        needed = kept_tombstones(earlier, replica.state.metadata.hand_count.time)
        tombstones = [it for it in tombstones if it not in needed]
    for other in other_keys(stays, plate):
        twins = filter(is_ended, stays.visible(other))
        causes.update(dict.fromkeys(map(stay_cause, twins)))
    matched = min(len(inside), MATCHED_CONFLICT)
    at_ms = physical_ms if at is None else hybrid.physical_ms(at)
    if inside:
        ended = max(inside, key=time_of)
        since_ms, group = stay_since_ms(ended), stay_group(ended)
    elif since_ms is not None:
        matched, group = MATCHED_EXACT, ticket_group(replica.state.plate_list, plate, since_ms)
    else:
        group = ticket_group(replica.state.plate_list, plate, at_ms)
        # This exit may repeat one that has ended a stay, and `stand_ins` must still see that one.
        tombstones = [it for it in tombstones if it.matched == MATCHED_NONE]
    absent_ms = replica.absences.since_ms.values()
    if absent_ms and is_long_after(
        since_ms, min(absent_ms)
    ):  # The new tombstone may be dropped first.
        kept = earlier_tombstones(stays, plate, hybrid.latest_of(physical_ms))
        tombstones = [
            it for it in tombstones if it not in kept or not is_pinned(it, max(absent_ms))
        ]
    body = Exit(
        plate,
        gate if gate <= GATES_MAX else 0,  # 0: the gate number is out of range
        request,
        (*open_dots(known), *map(dot_of, tombstones))[:COVERS_MAX],
        tuple(causes)[:CAUSES_MAX],
        matched,
        since_ms,
        text if text != plate else None,
        group=group,
        holder=holder_at(replica.state, plate, at_ms),
    )
    return (replica.mint(body, physical_ms) if at is None else replica.mint_at(body, at)), body


def requests_of(stays: Stays, known: tuple[Stay, ...]) -> tuple[bytes, ...]:
    """The ids of the requests that created these stays. A removal of the stays must name these ids,
    so that it also ends any stay that another node has recorded for the same request."""
    return stays.causes_of([stay for stay in known if stay.cause is not None])[:CAUSES_MAX]


def causes_for_missed_exit(state: LotState, known: tuple[Stay, ...]) -> tuple[bytes, ...]:
    """The field ``causes`` for the removal of stays whose exit was missed: the ids of their
    requests, and the notes that the count needs about them (see `core.count.replicated_facts`)."""
    notes = [since_note(known)] if known and state.metadata.is_likely else []
    if any(map(state.count.is_counted_by_hand, known)):
        notes.insert(0, COUNTED_NOTE)
    return (*notes, *requests_of(state.stays, known))[:CAUSES_MAX]


def open_dots(stays: tuple[Stay, ...]) -> tuple[Dot, ...]:
    """The dots that an event must name to end these stays, but no more than fit into one event."""
    return tuple(map(dot_of, stays[:COVERS_MAX]))
