"""Pairs this node's copy of a message with the announcement of a member: see `broadcasts`."""

from dataclasses import dataclass
from typing import Final

from parkingd.carpark.api.outcomes import Change
from parkingd.carpark.readings.car_events.idempotency import as_retry
from parkingd.protocol.wire.messages import Approach

SPREAD_MS: Final = 3_000
"""A node's copy of a message may seem to arrive this much later than a member's copy. The link to
the broker detects no delay below 2.5 s."""

REMEMBERED_MAX: Final = 1_024

LEFT_TO_MEMBER: Final = Change((), (), as_retry(), "another node has taken the message")


@dataclass(slots=True)
class _Announcement:
    camera: str
    car: Approach
    is_matched: bool = False
    """Whether this node's own copy of the message has arrived."""


class Announcements:
    """Remembers the request ids under which nodes have performed recent messages."""

    def __init__(self) -> None:
        self._by_id: dict[bytes, _Announcement] = {}

    def note(self, camera: str, car: Approach, *, is_own: bool = False) -> None:
        """Remember the announcement of a car's first reading, or of its decision."""
        known = self._by_id.setdefault(car.id, _Announcement(camera, car))
        known.is_matched |= is_own
        if known.car.text == car.text and (car.is_recorded or car.denial):
            known.car = known.car._replace(is_recorded=car.is_recorded, denial=car.denial)
        if len(self._by_id) > REMEMBERED_MAX:
            del self._by_id[next(iter(self._by_id))]

    def match(self, camera: str, copy: Approach) -> Approach | None:
        """Find the car that a member has announced for the same message. Each announcement matches
        once."""
        message = (camera, copy.gate, copy.text, copy.is_entry)
        for known in self._by_id.values():
            car = known.car
            is_open = not known.is_matched and copy.seen_ms < car.began_ms + SPREAD_MS
            if is_open and (known.camera, car.gate, car.text, car.is_entry) == message:
                known.is_matched = True
                return car
        return None

    def is_used(self, request: bytes) -> bool:
        """Whether an earlier message has had this request id. That can happen if clocks differ."""
        return request in self._by_id and self._by_id[request].is_matched

    def forget_before(self, since_ms: int) -> None:
        """Forget the oldest announcements, up to this monotonic time."""
        while self._by_id and next(iter(self._by_id.values())).car.began_ms < since_ms:
            del self._by_id[next(iter(self._by_id))]
