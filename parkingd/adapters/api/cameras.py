"""Cameras that post in a format of their own: which of its values says what.

A value of a message is named by its *path*: the names on the way to it, with dots between them, as
in ``ANPR.licensePlate``. ``A|B`` is A, or B where there is no A.

A list on the way to the plate has a car in each item, and every other value is then looked up with
that item alone in the list. Of a list within it the first item is meant. A number in a path means
one item.

The id of a message becomes the request id. So a camera that repeats a message, because no answer
reached it, records the car once. Cars of one message that have one id are numbered. A camera that
has two nodes to post to has one name at both.
"""

from __future__ import annotations

import hashlib
from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from itertools import islice
from typing import Any, Final, NamedTuple

from parkingd.adapters.api.messages import Message
from parkingd.core.plates.normalization import UNREADABLE, normalise_plate
from parkingd.core.time.ids import REQUEST_ID_BYTES
from parkingd.errors import UsageError

LATE_S: Final = 60.0
"""A message that is older tells of the past. The clock of a camera may differ by so much."""

CARS_MAX: Final = 16
"""The cars in one message. No camera sees more at a time, and all are recorded before the answer
goes."""

WAYS: Final = {"in": "track", "out": "exit"}
"""From the direction of a car to the verb that records it."""


class CarSeen(NamedTuple):
    """What a message asks for."""

    verb: str
    args: dict[str, object]
    """The arguments of the verb, for the control socket."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Camera:
    """One camera, as the configuration describes it."""

    name: str
    plate: str
    gate: int | str
    """The number, or the path to it."""
    direction: str
    """``in``, ``out``, or the path to it."""
    directions: Mapping[str, str]
    """From the words of the camera, in small letters, to ``in`` and ``out``."""
    id: tuple[str, ...]
    time: str
    """Empty: cars come and go when the message arrives."""
    confidence: str
    confidence_min: float
    only: Mapping[str, str]
    ask: bool
    """Whether a car that comes in needs leave."""
    answer: Mapping[str, object]
    given: Mapping[str, object] = field(repr=False)
    """The table itself."""

    def read_all(
        self, messages: Iterable[Message], now_s: float
    ) -> list[CarSeen | str | UsageError]:
        """As `read`, for each car of each message. Raises UsageError when there are too many."""
        cars = (car for message in messages for car in _each_car(message, self.plate))
        each_car = list(islice(cars, CARS_MAX + 1))
        if len(each_car) > CARS_MAX:
            raise UsageError(f"more than {CARS_MAX} cars came at once", f"send {CARS_MAX} at most")
        found: list[CarSeen | str | UsageError] = []
        numbers: Counter[object] = Counter()
        for car in each_car:
            try:
                seen = self.read(car, now_s)
            except UsageError as error:
                found.append(error)
                continue
            if isinstance(seen, CarSeen) and "request" in seen.args:
                id_ = seen.args["request"]
                if numbers[id_]:
                    seen.args["request"] = _hash(f"{id_!r}\0{numbers[id_]}")
                numbers[id_] += 1
            found.append(seen)
        return found

    def read(self, message: Message, now_s: float) -> CarSeen | str:
        """What to do about a message, or why it tells of no car. Raises UsageError when it does not
        fit the configuration. No text has a plate in it."""
        for path, wanted in self.only.items():
            found = _text(message, path)
            if found is None or wanted not in ("*", found):
                return f"{path} is {'missing' if found is None else _shown(found)}"
        args: dict[str, object] = {"plate": self._plate(message), "gate": self._gate(message)}
        verb = WAYS[self._direction(message)]
        happened_s = self._time(message)
        if happened_s is not None and happened_s < now_s - LATE_S:
            args["time_ms"] = round(happened_s * 1_000)
        elif verb == "track" and self.ask:
            verb = "enter"
        parts = [_text(message, path) for path in self.id]
        if parts and all(parts):
            args["request"] = _hash("\0".join((self.name, *map(str, parts))))
        return CarSeen(verb, args)

    def _plate(self, message: Message) -> str:
        text = _needed(message, "plate", self.plate)
        if self.confidence and self.confidence_min:
            try:
                if float(_text(message, self.confidence) or 0) < self.confidence_min:
                    return UNREADABLE
            except ValueError:
                raise UsageError(f"{self.confidence} is not a number") from None
        return text if normalise_plate(text) is not None else UNREADABLE

    def _gate(self, message: Message) -> int:
        if isinstance(self.gate, int):
            return self.gate
        text = _needed(message, "gate", self.gate)
        if not (text.isascii() and text.isdecimal() and len(text) < 6):
            raise UsageError(f"{self.gate} is no number of a gate")
        return int(text)

    def _direction(self, message: Message) -> str:
        if self.direction in WAYS:
            return self.direction
        text = _needed(message, "direction", self.direction).lower()
        way = self.directions.get(text, text)
        if way not in WAYS:
            raise UsageError(
                f"{self.direction} is {_shown(text)}, and no direction",
                'say what it means: directions = { approach = "in", leave = "out" }',
            )
        return way

    def _time(self, message: Message) -> float | None:
        """When the car was seen, in seconds since 1970; None: now."""
        if not self.time:
            return None
        text = _needed(message, "time", self.time)
        try:
            if text.replace(".", "", 1).isdecimal():
                number = float(text)
                return number / 1_000 if number > 1e11 else number
            return datetime.fromisoformat(text).timestamp()
        except (ValueError, OverflowError):
            raise UsageError(f"{self.time} is no time") from None


def _hash(text: str) -> bytes:
    return hashlib.blake2b(text.encode(), digest_size=REQUEST_ID_BYTES).digest()


def _each_car(message: Message, plate: str) -> list[Message]:
    """The message once for each car, without the others."""
    for path in plate.split("|"):
        found: list[Message] = _each_item(message, path.split("."))
        if len(found) > 1:
            return found
    return [message]


def _each_item(value: Any, names: list[str]) -> list[Any]:
    """The value once for each item of the outermost list on this way, and that item alone in it.
    Of a list with too many items, one item more than `CARS_MAX`."""
    if isinstance(value, list):
        is_chosen = bool(names) and names[0].isdecimal()
        return [value] if is_chosen else [[item] for item in value[: CARS_MAX + 1]]
    if not names or not isinstance(value, dict) or names[0] not in value:
        return [value]
    name, *rest = names
    return [value | {name: inner} for inner in _each_item(value[name], rest)]


def _shown(text: str) -> str:
    """A word of the camera, unless it could be a plate."""
    return repr(text) if text.isalpha() and len(text) <= 32 else "something else"


def _needed(message: Message, what: str, path: str) -> str:
    text = _text(message, path)
    if text is None:
        names = ", ".join(list(message)[:8])
        raise UsageError(f"the message has no {path} for the {what}", f"it has {names[:160]}")
    return text


def _text(message: Message, path: str) -> str | None:
    """The value at this path as text; None if there is none."""
    for each in path.split("|"):
        value: Any = message
        for name in each.split("."):
            if not name.isdecimal():
                value = _first(value)
            if isinstance(value, dict):
                value = value.get(name)
            elif isinstance(value, list) and int(name) < len(value):
                value = value[int(name)]
            else:
                value = None
        value = _first(value)
        if isinstance(value, str | int | float):
            # JSON can name half a surrogate pair, which no encoding can carry.
            return str(value).strip().encode("utf-8", "replace").decode()
    return None


def _first(value: Any) -> Any:
    """The first item of a list, or of the list that is its first item; any other value itself."""
    while isinstance(value, list):
        value = value[0] if value else None
    return value
