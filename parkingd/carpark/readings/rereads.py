"""Debouncing of camera readings: several readings of a car at one gate are one entry or exit.

A camera reads a car again while it waits at the barrier, and two lane computers may read one car at
the same moment. A reading is a duplicate if the same plate was read at the same gate within the
lot's `reread-seconds`. Each reading restarts that window, so a car may wait at the barrier for any
length of time.

Only the request id of a duplicate is recorded, so that a retry of that request has no effect on any
node either.

A node cannot always tell whether the car left, or came back, between two readings: another node may
have recorded that (`Readiness.may_miss_cars`), or the first reading has a future time. It then
restamps the stay or the exit with the time of the second reading. Whatever was recorded in between
is ordered before it, and cannot override it.
"""

from collections import defaultdict, deque
from collections.abc import Callable
from hashlib import blake2b
from itertools import islice
from typing import Final

from parkingd.carpark.readings.car_events.entries import requests_of
from parkingd.carpark.readings.last_cars import LastCars
from parkingd.core.cars.restamping import restamped_entry, restamped_exit
from parkingd.core.events.kinds import (
    FLAG_REDATED,
    FLAG_REREAD,
    Enter,
    Event,
    Exit,
)
from parkingd.core.events.records import Stay, Tombstone, dot_of, is_imported, stay_since_ms
from parkingd.core.plates.normalization import is_unreadable
from parkingd.core.plates.similarity import folded, near, plate_distance
from parkingd.core.time import hybrid
from parkingd.core.time.ids import REQUEST_ID_BYTES, Dot, HybridTime, Now
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.values import removals

SIMULTANEOUS_MS: Final = 200
"""Readings at two nodes are simultaneous if the remote one arrives this soon after the local."""

PARTITION_WINDOW_MS: Final = 5_000
"""Upper limit of the duplicate window while events of other nodes may be missing. If halved, a car
that waits at the camera is recorded twice. If doubled, the exit of a car that entered on the other
side of a partition meanwhile is missed."""

RECENT_ENTRIES: Final = 4
"""How many recent readings of a gate are compared with a new one; cars pass a camera in sequence.
If halved, a car that waits at the barrier while two others are read beside it is not recognised. If
doubled, each entry costs more comparisons."""

UNREADABLE_WINDOW_MS: Final = 20
"""Two unreadable readings within this time are one reading sent twice. If halved, a busy lane
computer counts such a car twice. If doubled, cars that a script records in a row are lost."""

READINGS_MAX: Final = 1_000
"""Upper bound of the cars that one node reads within the duplicate window."""


def restamp_cause(request: bytes) -> bytes:
    """The id (cause) for a stay that is recorded again with the time of a second reading.

    It is derived from the reading's request id, so nodes that receive the same reading record one
    stay. The request id itself cannot be used: it is recorded as ended, which hides any stay that
    another node creates under it.
    """
    return blake2b(request, digest_size=REQUEST_ID_BYTES, person=b"again").digest()


def reread_entry(stay: Stay, cause: bytes | None) -> Enter:
    """The body of the event that replaces this stay after a second reading."""
    body = restamped_entry(stay)
    return body._replace(cause=cause, flags=body.flags & ~FLAG_REDATED | FLAG_REREAD)


def _read_ms(known: Stay | Tombstone) -> int:
    """The wall time in milliseconds at which the car was read. An import may be much later."""
    if isinstance(known, Stay) and is_imported(known):
        return stay_since_ms(known)
    return hybrid.physical_ms(known.time)


class Rereads:
    """The recent readings of one node."""

    def __init__(
        self,
        shared: NodeContext,
        may_mint: Callable[[Now], bool],
        may_lack_events: Callable[[], bool],
        may_miss_cars: Callable[[], bool],
    ) -> None:
        """Begin without readings. The callbacks are the methods of `Readiness` with the same names;
        `Parking` adds one case to ``may_miss_cars``."""
        self._shared = shared
        self._state = shared.replica.state
        self._may_mint = may_mint
        self._may_lack_events = may_lack_events
        self._may_miss_cars = may_miss_cars
        self._last: dict[tuple[str, int, bool], int] = {}
        """(plate, gate, is an entry) -> time of the last reading in monotonic milliseconds, oldest
        first."""
        self._recent_entries: dict[int, deque[tuple[str, str]]] = defaultdict(
            lambda: deque(maxlen=RECENT_ENTRIES)
        )
        """Gate -> the plates of its latest entries, each with its folded form, oldest first."""
        self.last_cars = LastCars(shared.settings, shared.clock)

    def note(self, plate: str, gate: int, read_ms: int, *, came: bool) -> None:
        """Note that the car was read at this monotonic time, unless it has been read since."""
        if read_ms < self._last.get((plate, gate, came), read_ms):
            return
        if came:
            self._recent_entries[gate].append((plate, folded(plate)))
        self._note((plate, gate, came), read_ms)

    def note_if_distinct(self, plate: str, gate: int, now: Now) -> bool:
        """Note an entry and return True, unless the gate may just have read a similar plate. In
        that case, note nothing and return False."""
        form = folded(plate)
        before = self._recent_entries[gate]
        for other in near(form, before):
            if plate_distance(plate, other):
                return False
        last_read_here, _ = before[-1] if before else (None, None)
        last = self.last_cars.before(gate, now.mono_ms, came=True)
        if last is not None and last != last_read_here and folded(last) == form:
            return False  # Another node has read it.
        before.append((plate, form))
        self._note((plate, gate, True), now.mono_ms)
        return True

    def _note(self, reading: tuple[str, int, bool], read_ms: int) -> None:
        self._last.pop(reading, None)
        self._last[reading] = read_ms
        plate, gate, came = reading
        self.last_cars.note(plate, gate, read_ms, came=came)
        if len(self._last) > 2 * READINGS_MAX:
            # Evict in bulk: finding the first key of a dict is linear in its deleted entries.
            for oldest in list(islice(self._last, READINGS_MAX)):
                del self._last[oldest]

    def recent_unreadable(self, gate: int, now: Now, *, came: bool) -> str | None:
        """The key of the last car that this gate read, if the reading was unreadable and happened
        just now."""
        for (plate, at, has_come), last_ms in reversed(self._last.items()):
            if now.mono_ms - last_ms >= UNREADABLE_WINDOW_MS:
                return None
            if at == gate and has_come == came:
                return plate if is_unreadable(plate) else None
        return None

    def is_duplicate(
        self,
        known: Stay | Tombstone | None,
        gate: int,
        now: Now,
        *,
        came: bool,
        ms: int | None = None,
    ) -> bool:
        """Whether a reading at this gate and time is a duplicate of this stay or tombstone. ``ms``:
        an upper limit of the window."""
        if known is None or known.gate != gate:
            return False
        reread_ms = self._state.metadata.reread_ms
        if self._may_lack_events():
            reread_ms = min(reread_ms, PARTITION_WINDOW_MS)
        reread_ms = reread_ms if ms is None else min(reread_ms, ms)
        last_ms = self._last.get((known.plate, gate, came), now.mono_ms - reread_ms)
        since_ms = self._shared.event_time_ms(now) - _read_ms(known)
        return abs(since_ms) < reread_ms or abs(now.mono_ms - last_ms) < reread_ms

    def came_again(self, stay: Stay, request: bytes | None, now: Now, at: HybridTime | None) -> Dot:
        """Handle a duplicate reading of an entry. Returns the dot of the event that represents it.
        ``at``: the time of the reading, if it is recorded late."""
        self.record_request_id(stay.plate, request, now, came=True, into=stay.cause)
        replica = self._shared.replica
        physical_ms = self._shared.event_time_ms(now)
        stays = replica.state.stays
        cause = None if request is None else restamp_cause(request)
        is_recorded = cause is not None and stays.request_effect(cause) is not None
        is_earlier = at is not None and at <= stay.time and not self.is_future(stay, now)
        if is_earlier and not self._is_comparable(stay):
            is_earlier = False
            at = stay.time + 1
        if is_recorded or is_earlier or not self._is_in_doubt(stay, now):
            return dot_of(stay)
        earlier = requests_of(stays, (stay,))
        event = self._record(reread_entry(stay, cause), now, at)
        if earlier:
            replica.mint(removals.merge(stay.plate, cause, earlier), physical_ms)
        return event.origin, event.seq

    def left_again(
        self, tombstone: Tombstone, request: bytes | None, now: Now, at: HybridTime | None
    ) -> Dot:
        """Handle a duplicate reading of an exit. Returns the dot of the event that represents it.
        ``at`` is as in `came_again`."""
        self.record_request_id(tombstone.plate, request, now, came=False)
        is_earlier = at is not None and at <= tombstone.time and not self.is_future(tombstone, now)
        if is_earlier or not self._is_in_doubt(tombstone, now):
            return dot_of(tombstone)
        event = self._record(restamped_exit(tombstone), now, at)
        return event.origin, event.seq

    def _is_comparable(self, stay: Stay) -> bool:
        """Whether this node's time can be compared with the time of this stay. That is possible if
        clocks have agreed, or if this node has stamped the stay since it booted. Otherwise the
        local clock may have been set back since the stay was stamped."""
        return self._shared.clock.was_agreed or self._shared.clock_offsets.of(stay) is not None

    def _is_in_doubt(self, known: Stay | Tombstone, now: Now) -> bool:
        """Whether the car may have passed in the other direction since this entry or exit."""
        return self._may_miss_cars() or self.is_future(known, now)

    def is_future(self, known: Stay | Tombstone, now: Now) -> bool:
        """Whether a fast clock has stamped this entry or exit."""
        return known.time > hybrid.latest_of(self._shared.event_time_ms(now))

    def _record(self, body: Enter | Exit, now: Now, at: HybridTime | None) -> Event:
        replica = self._shared.replica
        if at is not None:
            return replica.mint_at(body, at)
        return replica.mint(body, self._shared.event_time_ms(now))

    def record_request_id(
        self, plate: str, request: bytes | None, now: Now, *, came: bool, into: bytes | None = None
    ) -> None:
        """Record the request id, so that a retry is idempotent on every node. ``into``: the request
        whose stay represents the car."""
        if request is not None:
            body = (
                removals.second_entry_reading(plate, request, into)
                if came
                else removals.remembered_id(plate, request)
            )
            self._shared.replica.mint(body, self._shared.event_time_ms(now))

    def has_just_read(self, now: Now) -> bool:
        """Whether any local reading is recent enough for `on_entered` to find a duplicate."""
        last_ms = next(reversed(self._last.values()), None)
        return last_ms is not None and now.mono_ms - last_ms <= SIMULTANEOUS_MS

    def on_entered(self, event: Event, now: Now) -> None:
        """Handle an entry from another node. If this node read the same car at the same moment, the
        node that created the later of the two stays removes it.

        Connected nodes exchange events within milliseconds. An entry that arrives later was
        recorded during a partition, and is a conflict that an operator must resolve.
        """
        _, _, _, body = event
        assert isinstance(body, Enter)
        read_ms = self._last.get((body.plate, body.gate, True))
        if read_ms is None or now.mono_ms - read_ms > SIMULTANEOUS_MS or not self._may_mint(now):
            return
        shared = self._shared
        stays = self._state.stays
        inside = [stay for stay in stays.visible(body.plate) if stay.gate == body.gate]
        latest = max(inside, key=lambda stay: (stay.time, *dot_of(stay)), default=None)
        if latest is None or latest.origin != shared.replica_id:
            return
        # An old entry may also arrive just now, ahead of its exit.
        others = (stay for stay in inside if dot_of(stay) != dot_of(latest))
        within_ms = shared.settings.ambiguous_ms
        kept = next((it for it in others if abs(_read_ms(latest) - _read_ms(it)) < within_ms), None)
        if kept is not None:
            requests = requests_of(stays, (latest,))
            removal = removals.merge(body.plate, kept.cause, requests, (dot_of(latest),))
            shared.replica.mint(removal, shared.event_time_ms(now))

    def recent_similar_plates(self, plate: str, gate: int, now: Now) -> tuple[str, ...]:
        """The cars inside that this gate has just read under a plate similar to this one."""
        before = near(folded(plate), self._recent_entries.get(gate, ()))
        similar = {other: None for other in before if plate_distance(plate, other)}
        if not similar:  # The common case.
            return ()
        state = self._state
        return tuple(
            other
            for other in similar
            if now.mono_ms - self._last.get((other, gate, True), 0) < state.metadata.reread_ms
            and state.stays.visible(other)
        )
