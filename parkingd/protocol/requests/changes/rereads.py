"""One car that is read several times at one gate has come, or left, once.

A camera reads a car again while it waits at the barrier, and two lane computers may read one car at
the same moment. The setting `reread-seconds` of the lot says how soon after a reading another one
of the same plate at the same gate tells nothing new. While a car stands there and is read again and
again, the time begins anew with each reading.

Nothing is recorded of such a reading but its request id: a repeat of that request has no effect
either, on whichever node.

A node that does not hear every member cannot know whether the car left, or came back, between two
readings. It records the stay or the exit anew, with the time of the second reading: so what a
member recorded between the two is right before it, and ends or begins nothing that came later.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Callable
from hashlib import blake2b
from itertools import islice
from typing import Final

from parkingd.core.cars.restamping import restamped_entry, restamped_exit
from parkingd.core.cars.stays import is_imported, stay_since_ms
from parkingd.core.events.kinds import FLAG_REDATED, FLAG_REREAD, Enter, Event, Exit, Removal
from parkingd.core.events.records import (
    GATE,
    ORIGIN,
    PLATE,
    STAY_FIELDS,
    Mark,
    Stay,
    dot_of,
    time_of,
)
from parkingd.core.plates.normalization import is_unreadable
from parkingd.core.plates.similarity import folded, near, plate_distance
from parkingd.core.time import hybrid
from parkingd.core.time.ids import REQUEST_ID_BYTES, Dot, HybridTime, Now
from parkingd.protocol.car_events.entries import requests_of
from parkingd.protocol.node_context import NodeContext

AT_ONCE_MS: Final = 200
"""Two readings are of the same moment when one node hears of the other's so soon after its own."""

UNSURE_MS: Final = 5_000
"""While events of other nodes may be missing here, only a reading within this time counts as the
same. Half: a car that waits before the camera is recorded twice. Double: a car that came in at the
other side of a partition meanwhile has not left."""

IN_A_ROW: Final = 4
"""Cars pass a camera one after the other, so only the last ones may be the car that it reads now.
Half: a car that stands at the barrier while two others are read beside it is not recognised.
Double: more plates are compared for each entry."""

UNREAD_AGAIN_MS: Final = 20
"""A camera sent one reading twice when two without a plate come so soon after each other. Half: a
busy lane computer counts such a car twice. Double: cars are lost that a script records in a row."""

READINGS_MAX: Final = 1_000
"""No node reads more cars within the time in which a reading may be repeated."""


def _cause_of(request: bytes) -> bytes:
    """The cause of a stay that is recorded anew. Nodes that are given the same reading choose the
    same, so that they record one stay; the request itself ends any other stay that it makes."""
    return blake2b(request, digest_size=REQUEST_ID_BYTES, person=b"again").digest()


def _read_ms(known: Stay | Mark) -> int:
    """Wall milliseconds at which this car was read. A list may have told of it much later."""
    if len(known) == STAY_FIELDS and is_imported(known):
        return stay_since_ms(known)
    return hybrid.physical_ms(time_of(known))


class Rereads:
    """What was read at this node lately."""

    def __init__(
        self,
        shared: NodeContext,
        may_mint: Callable[[Now], bool],
        may_lack_events: Callable[[], bool],
    ) -> None:
        """``may_lack_events``: whether a member may have recorded what this node has not heard."""
        self._shared = shared
        self._may_mint = may_mint
        self._may_lack_events = may_lack_events
        self._last: dict[tuple[str, int, bool], int] = {}
        """(plate, gate, whether the car came) -> monotonic milliseconds of the last reading; the
        oldest first."""
        self._came: dict[int, deque[tuple[str, str]]] = defaultdict(lambda: deque(maxlen=IN_A_ROW))
        """Gate -> the plates that came there last, each with its folded form, the newest at the
        end."""

    def note(self, plate: str, gate: int, now: Now, *, came: bool) -> None:
        """This car is read at this moment."""
        if came:
            self._came[gate].append((plate, folded(plate)))
        self._note((plate, gate, came), now)

    def note_unlike(self, plate: str, gate: int, now: Now) -> bool:
        """As `note` for a car that comes, unless `alike` may find a car for it: then False."""
        form, before = folded(plate), self._came[gate]
        for other in near(form, before):
            if plate_distance(plate, other):
                return False
        before.append((plate, form))
        self._note((plate, gate, True), now)
        return True

    def _note(self, reading: tuple[str, int, bool], now: Now) -> None:
        self._last.pop(reading, None)
        self._last[reading] = now.mono_ms
        if len(self._last) > 2 * READINGS_MAX:
            # Many at once: to find the first entry of a dict takes as long as it has lost entries.
            for oldest in list(islice(self._last, READINGS_MAX)):
                del self._last[oldest]

    def unread_just_now(self, gate: int, now: Now, *, came: bool) -> str | None:
        """The key of the car without a readable plate that this gate has read at this moment, and
        no other car after it."""
        for (plate, at, has_come), last_ms in reversed(self._last.items()):
            if now.mono_ms - last_ms >= UNREAD_AGAIN_MS:
                return None
            if at == gate and has_come == came:
                return plate if is_unreadable(plate) else None
        return None

    def is_known(self, known: Stay | Mark | None, gate: int, now: Now, *, came: bool) -> bool:
        """Whether a reading of this moment at this gate tells the same as this stay or mark."""
        if known is None or known[GATE] != gate:
            return False
        reread_ms = self._shared.replica.state.metadata.reread_ms
        if self._may_lack_events():
            reread_ms = min(reread_ms, UNSURE_MS)
        last_ms = self._last.get((known[PLATE], gate, came), -reread_ms)
        since_ms = self._shared.event_time_ms(now) - _read_ms(known)
        return abs(since_ms) < reread_ms or abs(now.mono_ms - last_ms) < reread_ms

    def came_again(self, stay: Stay, request: bytes | None, now: Now, at: HybridTime | None) -> Dot:
        """This car, which is inside, was read once more. Returns the event that stands for it.
        ``at``: when that was, if the client has repeated its request for long."""
        self._ignore(stay[PLATE], request, now, came=True)
        replica, physical_ms = self._shared.replica, self._shared.event_time_ms(now)
        stays = replica.state.stays
        cause = None if request is None else _cause_of(request)
        is_told = cause is not None and stays.request_effect(cause) is not None
        if is_told or not self._may_lack_events():
            return dot_of(stay)
        earlier = requests_of(stays, (stay,))
        body = restamped_entry(stay)
        flags = body.flags & ~FLAG_REDATED | FLAG_REREAD
        event = self._record(body._replace(cause=cause, flags=flags), now, at)
        if earlier:
            replica.mint(Removal(stay[PLATE], None, (), earlier), physical_ms)
        return event.origin, event.seq

    def left_again(self, mark: Mark, request: bytes | None, now: Now, at: HybridTime | None) -> Dot:
        """This car, which has left, was read once more. Returns the event that stands for it.
        ``at`` is as for an entry."""
        self._ignore(mark[PLATE], request, now, came=False)
        if not self._may_lack_events():
            return dot_of(mark)
        event = self._record(restamped_exit(mark), now, at)
        return event.origin, event.seq

    def _record(self, body: Enter | Exit, now: Now, at: HybridTime | None) -> Event:
        replica = self._shared.replica
        if at is not None:
            return replica.mint_at(body, at)
        return replica.mint(body, self._shared.event_time_ms(now))

    def _ignore(self, plate: str, request: bytes | None, now: Now, *, came: bool) -> None:
        """Remember on all nodes that this request has had its effect."""
        if request is not None:
            body = Removal(plate, request, (), (request,) if came else ())
            self._shared.replica.mint(body, self._shared.event_time_ms(now))

    def has_just_read(self, now: Now) -> bool:
        """Whether this node has read any car so lately that `on_entered` has to look."""
        last_ms = next(reversed(self._last.values()), None)
        return last_ms is not None and now.mono_ms - last_ms <= AT_ONCE_MS

    def on_entered(self, event: Event, now: Now) -> None:
        """Another node has recorded an entry. If this node has read the same car at the same
        moment, one of the two stays goes: the node that made the later one removes it.

        Events pass in milliseconds between nodes that hear each other. What comes later was
        recorded while they could not, and is a conflict that a person has to judge.
        """
        _, _, _, body = event
        assert isinstance(body, Enter)
        read_ms = self._last.get((body.plate, body.gate, True))
        if read_ms is None or now.mono_ms - read_ms > AT_ONCE_MS or not self._may_mint(now):
            return
        shared = self._shared
        stays = shared.replica.state.stays
        inside = [stay for stay in stays.visible(body.plate) if stay[GATE] == body.gate]
        latest = max(inside, key=lambda stay: (time_of(stay), *dot_of(stay)), default=None)
        if latest is None or latest[ORIGIN] != shared.replica_id:
            return
        # An old entry may arrive at this moment too, and ahead of its exit.
        others = (stay for stay in inside if dot_of(stay) != dot_of(latest))
        if any(abs(_read_ms(latest) - _read_ms(stay)) < UNSURE_MS for stay in others):
            requests = requests_of(stays, (latest,))
            removal = Removal(body.plate, None, (dot_of(latest),), requests)
            shared.replica.mint(removal, shared.event_time_ms(now))

    def alike(self, plate: str, gate: int, now: Now) -> tuple[str, ...]:
        """Cars that are inside, and that this gate read just before under a plate like this one."""
        before = near(folded(plate), self._came.get(gate, ()))
        alike = {other: None for other in before if plate_distance(plate, other)}
        if not alike:  # Nearly no plate is like the ones before it.
            return ()
        state = self._shared.replica.state
        return tuple(
            other
            for other in alike
            if now.mono_ms - self._last.get((other, gate, True), 0) < state.metadata.reread_ms
            and state.stays.visible(other)
        )
