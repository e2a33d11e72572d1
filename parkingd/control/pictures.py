"""The latest pictures of the cameras that send to this node: only in memory, and for minutes.

While a camera's message arrives, its body is only copied. The picture is extracted later, after the
decision about the car and the pulse of the barrier. Each picture is in an anonymous memory map, so
dropping the picture returns its memory to the system. A picture is shown with the journal line that
has the same gate, plate and request id.
"""

import asyncio
import mmap
import os
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Final, Protocol, runtime_checkable

from parkingd.carpark.api.document_shapes import PastEvent
from parkingd.client.lane_answers import Decision
from parkingd.control.steps import run_in_steps
from parkingd.core.plates.normalization import is_unreadable
from parkingd.core.plates.similarity import may_be_misreadings
from parkingd.core.time.ids import REQUEST_ID_BYTES
from parkingd.formats.cameras.pictures import extract
from parkingd.formats.cameras.readings import Car, Reading
from parkingd.formats.documents.office import CARS_SHOWN
from parkingd.system.clock import boot_ms

KEPT_MS: Final = 600_000
BODY_BYTES_MAX: Final = 2 * 1024 * 1024
"""The number of bytes that are kept of a message. Its picture must end within them."""
TOTAL_BYTES_MAX: Final = 3 * 1024 * 1024
"""The memory limit for all pictures, including the messages that are still arriving."""


@runtime_checkable
class GateAnswer(Protocol):
    """An answer about a car at a gate: a `Decision`, an `Entry` or an `Exit`."""

    @property
    def plate(self) -> str:
        """The normalised plate."""

    @property
    def gate(self) -> int:
        """The number of the gate."""


@dataclass(eq=False, slots=True)
class Picture:
    """A camera's message while it arrives, and then the picture that was extracted from it."""

    began_ms: int
    id: str = field(default_factory=lambda: os.urandom(16).hex())
    media_type: str | None = None
    size: int = 0
    gate: int = 0
    plate: str = ""
    lines: frozenset[tuple[str, str]] = frozenset()
    """The plates and request ids by which a journal line about this picture's car is recognised."""
    is_denial: bool = False
    is_repeat: bool = False
    """Whether the picture probably shows the same car as the previous one. Such a picture has no
    journal line."""


class Pictures:
    """Keeps the latest pictures in memory. Runs on the event loop. Any thread may call
    `permission`."""

    def __init__(self, permission: Callable[[], object] = lambda: None) -> None:
        """``permission`` returns None while pictures are off. Whenever its result changes, all
        pictures are dropped."""
        self.permission = permission
        self._granted: object = None
        self._held: dict[Picture, mmap.mmap] = {}
        self._is_watching = False

    def is_on(self) -> bool:
        """Whether pictures are switched on. The call also drops the pictures that are too old or no
        longer permitted."""
        granted, self._granted = self._granted, self.permission()
        for picture in list(self._held):
            if granted != self._granted or boot_ms() - picture.began_ms >= KEPT_MS:
                del self._held[picture]
        return self._granted is not None

    def _watch(self) -> None:
        self._is_watching = self.is_on() and bool(self._held)
        if self._is_watching:
            asyncio.get_running_loop().call_later(1, self._watch)

    def feed(self, picture: Picture, piece: bytes) -> None:
        """Take the next piece of a body."""
        if piece and not picture.size and self.is_on():
            self._held[picture] = mmap.mmap(-1, BODY_BYTES_MAX, mmap.MAP_PRIVATE)
            if not self._is_watching:
                self._watch()
        piece = piece[: BODY_BYTES_MAX - picture.size]
        picture.size += len(piece)
        if picture in self._held:
            while sum(it.size + mmap.PAGESIZE for it in self._held) > TOTAL_BYTES_MAX:
                self._drop_one([it for it in self._held if it is not picture])
            self._held[picture].write(piece)

    def _drop_one(self, among: list[Picture]) -> None:
        """Drop the least important of these pictures. Repeats go first, then the earlier cars of a
        gate. The picture of a waiting driver goes last."""
        latest = {it.gate: it for it in among if not it.is_repeat}.values()

        def importance(picture: Picture) -> int:
            if picture.is_repeat:
                return 0
            if picture not in latest:
                return 1
            return 3 if picture.is_denial else 2

        del self._held[min(among, key=importance)]

    def keep(
        self,
        picture: Picture,
        content_type: str,
        readings: Sequence[Reading],
        replies: Sequence[object],
    ) -> None:
        """Extract the picture of a complete message. ``replies`` has the node's reply to each
        reading. The picture is kept only if all readings show the same car."""
        cars = [
            (reading.args, reply)
            for reading, reply in zip(readings, replies, strict=False)
            if isinstance(reading, Car) and isinstance(reply, GateAnswer)
        ]
        plates = [reply.plate for args, reply in cars if not args.get("is_beside")]
        has_all_plates = bool(plates) and len(plates) == len(readings)
        is_one_car = has_all_plates and all(may_be_misreadings(it, plates[0]) for it in plates)
        if not (is_one_car and picture in self._held):
            self._held.pop(picture, None)
            return
        ids = [args.get(name) for args, _ in cars for name in ("request", "passage")]
        hex_ids = [it.hex() for it in ids if type(it) is bytes]
        picture.lines = frozenset((plate, id_) for plate in plates for id_ in hex_ids)
        picture.plate = "" if is_unreadable(plates[0]) else plates[0]
        _, reply = cars[0]

        def finish(media_type: str | None) -> None:
            if media_type is None:
                del self._held[picture]
                return
            before = [it for it in self._held if it.gate == reply.gate]
            picture.gate = reply.gate
            picture.is_denial = isinstance(reply, Decision) and reply.decision == "denied"
            picture.is_repeat = bool(before) and may_be_misreadings(before[-1].plate, picture.plate)
            picture.media_type = media_type
            picture.size = len(self._held[picture])
            if len(before) >= CARS_SHOWN:
                self._drop_one(before)

        run_in_steps(
            extract(self._held[picture], content_type), finish, lambda: picture in self._held
        )

    def id_for(self, event: PastEvent) -> str | None:
        """The id of the picture of this event at a gate. Call `is_on` first."""
        for it in self._held:
            if it.gate == event["gate"] and (event.get("plate"), event.get("request")) in it.lines:
                it.is_repeat = False
                return it.id
        return None

    def file(self, id_: str) -> tuple[str, mmap.mmap] | None:
        """The media type and the bytes of a picture."""
        if self.is_on():
            for picture, content in self._held.items():
                if picture.id == id_ and picture.media_type:
                    return picture.media_type, content
        return None


def identified(car: Car) -> dict[str, object]:
    """The request arguments of a car, with a random request id added if there is none. That id
    links the car's picture to its journal line."""
    car.args.setdefault("request", os.urandom(REQUEST_ID_BYTES))
    return car.args
