"""Translates the messages of one camera into requests.

A *passage* is one car at one gate. The camera's id of the car becomes the id of the passage, so a
later message with that id can correct the plate and the direction. The request id is derived from
the message, so a camera's retry is idempotent. Cars that share an id within one message are
numbered.

A camera that posts to two nodes must have the same name on both. If a camera of the replicated
settings or with a topic sends no ids, the request id is derived from the plate's text and the time
of arrival. So the copies of one message at several nodes are usually one request. For MQTT,
`carpark.lanes.broadcasts` covers the other cases.

The reader remembers the camera's clock (see `clock`) and its latest cars. It loses both at a
restart, but no entry or exit is lost by that.
"""

import hashlib
import threading
from collections import Counter, deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from copy import copy
from itertools import islice
from typing import Final, NamedTuple

from parkingd.core.lot.devices import IN
from parkingd.core.plates.normalization import NO_READING, UNREADABLE, normalise_plate
from parkingd.core.plates.similarity import folded
from parkingd.core.time.ids import REQUEST_ID_BYTES
from parkingd.errors import UsageError
from parkingd.formats.cameras.bodies import BodyReducer
from parkingd.formats.cameras.camera import OPPOSITE, Camera, Notes
from parkingd.formats.cameras.clock import TOLERANCE_S, CameraClock, Stamp, parse_stamp
from parkingd.formats.cameras.frigate import TrackedObjects
from parkingd.formats.cameras.hikvision import event_in_query
from parkingd.formats.cameras.loops import LoopState
from parkingd.formats.cameras.messages import Message, read_messages
from parkingd.formats.cameras.paths import each_car, has, meets, shown, text_at
from parkingd.formats.cameras.readings import (
    CameraHeartbeat,
    Car,
    NotUnderstood,
    PassedOver,
    Reading,
)
from parkingd.protocol.values.limits import NAME_LENGTH_MAX

CARS_MAX: Final = 16
"""The most cars in one message. No camera sees more, and all are recorded before the response."""

RECENT_CARS: Final = 64
RECENT_S: Final = 120.0
"""How many messages the reader remembers, and for how long, so that a later message can refer to
their car."""

COPIES_S: Final = 4.0
"""The length of the periods in which equal messages without an id count as one request, if they
reach different nodes. With half the length, twice as many copies would fall into different periods.
With twice the length, a new reading of a waiting car could get an id that is too old to open the
barrier."""


class _Seen(NamedTuple):
    """What one message has said about a car."""

    passage: bytes | None
    text: str
    plate: str
    """The text, or `UNREADABLE` if the camera doubts it."""
    direction: str | None
    stamp: Stamp | None
    arrived_s: float
    is_last: bool
    is_backing_out: bool = False
    is_late: bool = False

    @property
    def form(self) -> str:
        """The text with look-alike characters folded."""
        return folded(normalise_plate(self.text) or self.text)

    def is_same_car(self, other: _Seen) -> bool:
        """Whether both messages have the same passage id, or the same readable plate."""
        is_same_plate = self.form == other.form and self.text != UNREADABLE
        return is_same_plate or (self.passage is not None and self.passage == other.passage)


class CameraReader:
    """Translates the messages of one camera into readings. Thread-safe."""

    def __init__(
        self, camera: Camera, has_barrier: Callable[[int], bool] = lambda _: False
    ) -> None:
        self.camera = camera
        self._has_barrier = has_barrier
        self.answer = camera.format.answer
        """The fields that tell the camera not to repeat its message. Every response has them,
        unless a repetition could succeed."""
        self._lock = threading.Lock()
        self._clock = CameraClock()
        self._loop = LoopState(camera)
        self._objects = TrackedObjects(camera)
        self._recent: deque[_Seen] = deque(maxlen=RECENT_CARS)
        self._forward_lead = 0
        """How many more cars were first seen moving in the direction of a one-way lane than against
        it."""

    @property
    def clock_offset_s(self) -> float | None:
        """The camera's clock minus the node's; None while it is not known."""
        return self._clock.offset_s

    def for_trial(self) -> CameraReader:
        """A reader for a dry run. It starts with this reader's knowledge of the clock and the
        direction, and does not change this reader."""
        trial = CameraReader(self.camera, self._has_barrier)
        trial._clock, trial._forward_lead = copy(self._clock), self._forward_lead
        return trial

    def read(
        self,
        content_type: str,
        body: BodyReducer,
        arrived_s: float,
        address: Mapping[str, str] | None = None,
    ) -> list[Reading]:
        """One reading for each car of a complete body, and at least one.

        ``arrived_s``: by the node's wall clock. ``address``: fields that came beside the body.
        """
        known = self.camera.format
        fields = dict(address or {})
        try:
            messages = read_messages(content_type, body.finish())
            if known.is_tag or known.is_loop:
                fields.pop("payload", None)  # A whole document is neither a number nor a state.
        except UsageError as error:
            needs_no_body = known.is_loop and not (known.state and body.shown)
            has_reading = has(fields, known.plate or known.state)
            if not (needs_no_body or has_reading or event_in_query(self.camera, fields, ())):
                return [NotUnderstood(str(error), error.hint)]
            messages = [{}]
        if event := event_in_query(self.camera, fields, messages):
            messages = [event]
        return self.read_parsed([fields | each for each in messages], arrived_s)

    def read_parsed(self, messages: Sequence[Message], arrived_s: float) -> list[Reading]:
        """One reading for each car in these parsed messages."""
        path = self.camera.format.plate
        every = (car for message in messages for car in each_car(message, path, CARS_MAX + 1))
        cars = list(islice(every, CARS_MAX + 1))
        if len(cars) > CARS_MAX:
            reason = f"more than {CARS_MAX} cars in a request"
            return [NotUnderstood(reason, f"send {CARS_MAX} at most")]
        readings: list[Reading] = []
        numbers: Counter[bytes] = Counter()
        with self._lock:
            for car in cars:
                try:
                    readings.append(self._reading(car, arrived_s, numbers))
                except UsageError as error:
                    readings.append(NotUnderstood(str(error), error.hint))
        passing_cars = [it for it in readings if isinstance(it, Car) and "camera" in it.args]
        for further in passing_cars[1:]:
            further.args["is_beside"] = not self.camera.format.repeats_cars
        return readings

    def _reading(self, message: Message, arrived_s: float, numbers: Counter[bytes]) -> Reading:
        camera = self.camera
        notes = Notes()
        self._echo(message)
        message = self._objects.complete(message, arrived_s)
        stamp = parse_stamp(text_at(message, camera.format.time) or "", camera.zone, arrived_s)
        if (other := camera.without_car(message)) is not None:
            if stamp is not None and isinstance(other, CameraHeartbeat):
                self._clock.age_s(stamp, arrived_s, "", is_resent=None, is_urgent=True)
            return other
        if camera.format.is_loop:
            return self._loop.without_car(message) or self._loop_car(message, arrived_s, numbers)
        text = camera.plate_of(message, notes)
        gate = camera.gate_of(message)
        passage = self._passage(message, numbers)
        same = (it for it in self._newest(arrived_s) if passage and it.passage == passage)
        earlier = next(same, None)
        seen = _Seen(
            passage=passage,
            text=text,
            plate=text if text == UNREADABLE or camera.is_confident(message, notes) else UNREADABLE,
            direction=camera.direction_of(message, notes) or (earlier and earlier.direction),
            stamp=stamp,
            arrived_s=arrived_s,
            is_last=meets(message, camera.format.last),
        )
        seen = seen._replace(is_backing_out=self._is_backing_out(seen, notes))
        verb = _verb(camera, seen, notes)
        if verb == "enter" and earlier and _only_confirms(camera, earlier, seen):
            return PassedOver("the car is out of sight, and has been decided", "out_of_sight")
        if verb == "back_out" and not self._may_have_recorded(seen):
            return PassedOver(
                "the car moves against the lane, and was not seen coming", "wrong_way"
            )
        # The last of several messages is sent some seconds after its time, so it teaches nothing.
        clock = copy(self._clock) if seen.is_last and earlier else self._clock
        late_s = None
        # The later messages of a car may keep the time of its first one.
        if stamp and self._has_barrier(gate) and (earlier is None or earlier.is_late):
            late_s = clock.late_s(stamp, arrived_s, seen.form)
        age_s = self._age_s(clock, message, seen, notes, is_urgent=verb == "enter")
        if verb == "enter" and age_s is not None:
            verb = "track"
            notes.why.append("the car has gone, so it is recorded without a decision")
        if age_s is None and late_s is not None:
            age_s = late_s
            seen = seen._replace(is_late=True)
            notes.why.append(f"the message is {late_s:.0f} s late, so it opens no barrier")
        args = _args(verb, gate, seen, age_s) | _view(camera, verb, seen, earlier, notes)
        is_read = seen.plate != UNREADABLE and verb != "back_out"
        if is_read and (candidates := camera.candidates_of(message, text)):
            args["candidates"] = candidates
        if camera.is_replicated or camera.topic:
            args.setdefault("request", self._id_of_copies(verb, gate, seen))
        self._recent.append(seen)
        if verb == "enter" and seen.is_late:  # A record would lock the car out, if it still waits.
            return PassedOver(notes.why[-1], "late")
        return Car(verb, args, tuple(notes.why), notes.warning, has_id=passage is not None)

    def _echo(self, message: Message) -> None:
        for name, path in self.camera.format.echo.items():
            if (text := text_at(message, path)) is not None:
                self.answer = {**self.answer, name: text}

    def _loop_car(self, message: Message, arrived_s: float, numbers: Counter[bytes]) -> Car:
        """The request for a car that a loop has detected. At a gate without a barrier the car is
        only tracked, because a denied car would drive in and not be counted."""
        camera = self.camera
        gate = camera.gate_of(message)
        stated_way = camera.direction_of(message, Notes()) if camera.is_two_way else None
        way = stated_way or camera.direction
        entry = "enter" if camera.ask and self._has_barrier(gate) else "track"
        args = {"plate": NO_READING, "gate": gate, "camera": camera.name[:NAME_LENGTH_MAX]}
        if passage := self._passage(message, numbers):
            args["request"] = passage
        else:
            args["request"] = _hash(repr((camera.name, gate, way, int(arrived_s))))
        verb = entry if way == IN else "exit"
        return Car(verb, args, ("the loop reports a car",), has_id=passage is not None)

    def _id_of_copies(self, verb: str, gate: int, seen: _Seen) -> bytes:
        """A request id for a message without one, computed so that the copies at all nodes get the
        same id. Equal messages that reach the same node are separate readings, and get different
        ids."""
        period = seen.arrived_s // COPIES_S
        number = sum(
            1 for it in self._recent if it.text == seen.text and it.arrived_s // COPIES_S == period
        )
        return _hash(repr((self.camera.name, verb, gate, seen.text, seen.plate, period, number)))

    def _newest(self, arrived_s: float) -> Iterator[_Seen]:
        """The recent messages at this time, newest first."""
        return (it for it in reversed(self._recent) if arrived_s - it.arrived_s <= RECENT_S)

    def _may_have_recorded(self, seen: _Seen) -> bool:
        """Whether this camera may have reported the car before.

        If not, this camera must not withdraw the car's entry or exit: that came from another
        camera, which faces the other way.

        Always true for a format with several messages per car, because the first message may have
        gone to another node.
        """
        return bool(self.camera.format.last) or any(
            it.form == seen.form or (seen.passage and it.passage == seen.passage)
            for it in self._newest(seen.arrived_s)
        )

    def _passage(self, message: Message, numbers: Counter[bytes]) -> bytes | None:
        parts = [text_at(message, path) for path in self.camera.format.id]
        if not (parts and all(parts)):
            return None
        id_ = _hash("\0".join((self.camera.name, *map(str, parts))))
        numbers[id_] += 1
        return id_ if numbers[id_] == 1 else _hash(f"{id_!r}\0{numbers[id_] - 1}")

    def _is_backing_out(self, seen: _Seen, notes: Notes) -> bool:
        """Whether the car moves against a one-way lane.

        A car that moves away from the camera may be backing out, or the camera may be reading rear
        plates. The camera's setting ``directions`` decides that. Without the setting, the car
        counts as backing out only if the camera has seen this car, or else most cars, approach.
        """
        camera = self.camera
        if camera.is_two_way or seen.direction is None:
            return False
        is_against = seen.direction != camera.direction
        if "directions" in camera.given:
            return is_against
        own = [it for it in self._newest(seen.arrived_s) if it.direction and it.is_same_car(seen)]
        if own:
            sees_fronts = own[-1].direction == camera.direction or own[-1].is_backing_out
        else:
            sees_fronts = self._forward_lead > 0
            self._forward_lead += -1 if is_against else 1
        if is_against and not sees_fronts:
            notes.warn(_rear_plates_warning(camera))
        return is_against and sees_fronts

    def _age_s(
        self, clock: CameraClock, message: Message, seen: _Seen, notes: Notes, *, is_urgent: bool
    ) -> float | None:
        """For how long the message was buffered; None if it is live."""
        known = self.camera.format
        if seen.stamp is None:
            if known.time and self.camera.given.get("time"):
                notes.warn(f"{shown(known.time)} has no valid time, so the message counts as live")
            return None
        flag = text_at(message, known.resent)
        is_resent = None if flag is None else flag.lower() in ("true", "1")
        age_s = clock.age_s(
            seen.stamp, seen.arrived_s, seen.form, is_resent=is_resent, is_urgent=is_urgent
        )
        if abs(offset_s := clock.offset_s or 0) > TOLERANCE_S:
            side = "ahead" if offset_s > 0 else "behind"
            notes.why.append(f"the camera's clock seems to be {abs(offset_s):.0f} s {side}")
        if age_s is None or (is_urgent and 0 < age_s <= TOLERANCE_S):
            notes.why.append("the message is live")
            return None
        notes.why.append(f"by {shown(known.time)}, the message was buffered for {age_s:.0f} s")
        return age_s


def _verb(camera: Camera, seen: _Seen, notes: Notes) -> str:
    """The verb for a live message."""
    if seen.is_backing_out:
        notes.why.append(f"the lane leads {camera.direction}, so the car is backing out")
        return "back_out"
    if seen.direction is None:
        notes.why.append(f"the message gives no direction, and the default is {camera.direction}")
    direction = seen.direction if seen.direction and camera.is_two_way else camera.direction
    if direction != IN:
        return "exit"
    return "enter" if camera.ask else "track"


def _rear_plates_warning(camera: Camera) -> str:
    forward, back = camera.direction, OPPOSITE[camera.direction]
    away = camera.format.away[0] if camera.format.away else back
    towards = camera.format.towards[0] if camera.format.towards else forward
    return (
        f"{away!r} is taken for the way {forward}, as if the camera read rear plates: write "
        f'directions = {{ {away} = "{forward}", {towards} = "{back}" }}, or the reverse'
    )


def _args(verb: str, gate: int, seen: _Seen, age_s: float | None) -> dict[str, object]:
    args: dict[str, object] = {"plate": seen.plate, "gate": gate}
    if verb != "back_out" and seen.plate != seen.text:
        args["guess"] = seen.text
    if age_s is not None:
        args["time_ms"] = round((seen.arrived_s - age_s) * 1_000)
    if seen.passage is not None:
        revision = max(0, seen.stamp.face_ms) if seen.stamp else 0
        args["request"] = _hash(repr((seen.passage, verb, seen.text, seen.plate, revision)))
        args["passage"] = seen.passage
        if revision:
            args["revision"] = revision
    return args


def _view(
    camera: Camera, verb: str, seen: _Seen, earlier: _Seen | None, notes: Notes
) -> dict[str, object]:
    """The arguments that only a camera's request has: see `CameraView` and `BackOut`."""
    if verb == "back_out":
        return {"is_entry": camera.direction == IN}
    is_only = camera.format.may_be_only_last and (earlier is None or earlier.is_last)
    is_gone = seen.is_last and not is_only
    if is_gone:
        notes.why.append("the car is out of sight, so the message opens no barrier")
    is_assumed = camera.is_two_way and seen.direction is None
    return {"camera": camera.name[:NAME_LENGTH_MAX], "is_gone": is_gone, "is_assumed": is_assumed}


def _only_confirms(camera: Camera, earlier: _Seen, seen: _Seen) -> bool:
    """Whether this is a car's last message, and adds nothing to its entry. A second decision could
    admit a car that was denied and has driven away."""
    was_entering = _verb(camera, earlier, Notes()) == "enter"
    return seen.is_last and not earlier.is_last and was_entering and earlier.plate == seen.plate


def _hash(text: str) -> bytes:
    return hashlib.blake2b(text.encode(), digest_size=REQUEST_ID_BYTES).digest()
