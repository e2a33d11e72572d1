"""The configuration of one camera, with methods that read the fields of one message."""

import math
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import tzinfo
from typing import Final

from parkingd.carpark.api.arguments import PLATE_CANDIDATES_MAX
from parkingd.core.lot.devices import IN, OUT
from parkingd.core.plates.normalization import (
    UNREAD_WORDS,
    UNREADABLE,
    is_resting,
    normalise_plate,
    partial_key,
    tag_key,
)
from parkingd.core.remarks import Coded
from parkingd.errors import UsageError
from parkingd.formats.cameras.formats import FORMATS, Format
from parkingd.formats.cameras.messages import Message
from parkingd.formats.cameras.paths import (
    has,
    is_null,
    meets,
    mismatch,
    redacted,
    shown,
    text_at,
    texts_at,
)
from parkingd.formats.cameras.readings import OTHER_FORMAT, CameraHeartbeat, PassedOver

OPPOSITE: Final = {IN: OUT, OUT: IN}

ANGLES: Final = re.compile(r"(\d{1,3}) *- *(\d{1,3})", re.ASCII)
"""A key of ``directions`` that is a range of degrees. ``315-45`` includes 0."""

_NO_DIRECTION: Final = frozenset(
    {"", "-", "unk", "unknow", "unknown", "undefined", "none", "null", "n/a"}
)


@dataclass(slots=True)
class Notes:
    """Collects the explanation of one reading."""

    why: list[str] = field(default_factory=list)
    warning: str = ""

    def warn(self, text: str) -> None:
        """Note where the message does not fit the table."""
        self.why.append(text)
        self.warning = self.warning or text


@dataclass(frozen=True, slots=True, kw_only=True)
class Camera:
    """One camera, as the configuration describes it. Errors and notes never contain a plate."""

    name: str
    format: Format
    """The named format, with the paths and conditions of the table applied."""
    gate: int | str
    """The gate number, or the path to it."""
    direction: str
    """The direction of a car whose message has none."""
    is_two_way: bool
    """Whether cars pass in both directions. If not, a car against `direction` is backing out."""
    directions: Mapping[str, str]
    """Maps the values of `Format.motion`, in lower case, to ``in`` and ``out``."""
    zone: tzinfo | None
    """The zone of times that name none; None: the node's."""
    confidence_min: float
    """The confidence, in percent, below which a plate counts as unreadable."""
    ask: bool
    """Whether an entering car needs admission (``enter`` instead of ``track``)."""
    topic: str
    """The MQTT filter of its messages; empty if it only posts."""
    is_replicated: bool
    """Whether every node has this table, so that several may get the same message."""
    given: Mapping[str, object] = field(repr=False)
    """The raw configuration table."""

    @property
    def availability_topic(self) -> str:
        """The MQTT topic that says whether the camera is online. It is empty if the format has no
        such topic, or if `topic` may match several senders."""
        prefix = self.topic.rpartition("/")[0]
        last = self.format.availability
        return f"{prefix}/{last}" if prefix and last and "+" not in prefix else ""

    def without_car(self, message: Message) -> CameraHeartbeat | PassedOver | None:
        """Classify a message that reports no car; None if it reports one. Raises UsageError if the
        message has another format."""
        known = self.format
        if meets(message, known.test):
            return PassedOver("it is a test", "test")
        if (reason := mismatch(message, known.only)) is None:
            for path, value in known.unless.items():
                if meets(message, {path: value}):
                    return PassedOver(f"by {path}, the car is not passing", "parked")
            if known.is_tag and is_resting(text_at(message, known.plate) or ""):
                return PassedOver("the reader sees no tag", "resting")
            return None
        if meets(message, known.heartbeat) and not has(message, known.event):
            return CameraHeartbeat()
        if known.signature and not has(message, known.signature):
            what = f"the message does not have the format {self.given['format']}"
            raise UsageError(Coded(what, OTHER_FORMAT), _contents(message))
        name_condition = {path: it for path, it in known.only.items() if path == known.camera}
        is_own_camera = mismatch(message, name_condition) is None
        if not is_own_camera and has(message, known.camera):
            return PassedOver(reason, "other_camera")
        is_own_car = is_own_camera and has(message, known.plate)
        return PassedOver(reason, "filtered" if is_own_car else "no_car")

    def plate_of(self, message: Message, notes: Notes) -> str:
        """The text of the plate, in which one character may be unknown, or `UNREADABLE`. Raises
        UsageError."""
        known = self.format
        text = text_at(message, known.plate)
        if text is None and "plate" in self.given and not is_null(message, known.plate):
            error = _missing(message, known.plate, "plate")
            only = f'only = {{ "{known.plate}" = "*" }}'
            raise UsageError(str(error), f"{error.hint}; to pass over keep-alives, add {only}")
        if known.is_tag:
            text = tag_key(text or "")
            if not text:
                raise UsageError("the tag is not a number", "send decimal or hexadecimal digits")
        key = normalise_plate(text or "") or partial_key(text or "")
        if text is None or key is None or key in UNREAD_WORDS or meets(message, known.no_plate):
            notes.why.append(f"{shown(known.plate)} has no readable plate, and the car counts")
            return UNREADABLE
        notes.why.append(f"the plate is in {shown(known.plate)}")
        return text

    def candidates_of(self, message: Message, best: str) -> list[str]:
        """The valid plates that the camera considers possible beside its best reading."""
        others = [it for it in texts_at(message, self.format.candidates) if it != best]
        return list(filter(normalise_plate, others[:PLATE_CANDIDATES_MAX]))

    def gate_of(self, message: Message) -> int:
        """The number of the car's gate, from the configuration or from the message. Raises
        UsageError."""
        if isinstance(self.gate, int):
            return self.gate
        text = text_at(message, self.gate)
        if text is None:
            raise _missing(message, self.gate, "gate")
        if not (text.isascii() and text.isdecimal() and len(text) < 6):
            raise UsageError(f"{self.gate} is not a gate number")
        return int(text)

    def direction_of(self, message: Message, notes: Notes) -> str | None:
        """The direction that the message states, if any. Raises UsageError."""
        path = self.format.motion
        found = text_at(message, path)
        text = (found or "").lower()
        angle = _number(text)
        sectors = [(ANGLES.fullmatch(key), way) for key, way in self.directions.items()]
        way = self.directions.get(text)
        if way is None and angle is not None:
            way = next((way for span, way in sectors if span and _covers(span, angle)), None)
        if way is None and text in OPPOSITE and (self.is_two_way or not self.directions):
            way = text
        if way is not None:
            value = redacted(text) if angle is None or angle > 360 else f"{angle:g}"
            notes.why.append(f"{shown(path)} is {value}, which means {way}")
            return way
        is_between_sectors = angle is not None and any(span for span, _ in sectors)
        if self.is_two_way and text not in _NO_DIRECTION and not is_between_sectors:
            raise UsageError(
                f"{shown(path)} is {redacted(text)}, which is not a known direction",
                'map it: directions = { approach = "in", leave = "out" }',
            )
        if self.is_two_way and found is None and not is_null(message, path):
            notes.warn(f"the message has no {shown(path)} for the direction")
        return None

    def is_confident(self, message: Message, notes: Notes) -> bool:
        """Whether the plate reaches `confidence_min`. True if the message has no confidence."""
        path, top = self.format.confidence, self.format.confidence_max
        if not (path and self.confidence_min):
            return True
        text = text_at(message, path)
        if text is None:
            notes.warn(f"the message has no {shown(path)}, so confidence_min is not applied")
            return True
        if (value := _number(text.removesuffix("%"))) is None:
            notes.why.append(f"{shown(path)} is not a number, so confidence_min is not applied")
            return True
        if not top:
            top = 1 if value <= 1 else 100
        percent = round(value * 100 / top, 6)
        is_confident = percent >= self.confidence_min
        verdict = "reaches" if is_confident else "makes the plate unreadable, being below"
        notes.why.append(
            f"the confidence of {percent:.3g}% {verdict} confidence_min ({self.confidence_min:g}%)"
        )
        return is_confident


def _number(text: str) -> float | None:
    """A finite number that is not negative, or None."""
    try:
        number = float(text)
    except ValueError:
        return None
    return number if math.isfinite(number) and number >= 0 else None


def _covers(span: re.Match[str], angle: float) -> bool:
    first, last = int(span[1]), int(span[2])
    return first <= angle <= last if first <= last else angle >= first or angle <= last


def _missing(message: Message, path: str, what: str) -> UsageError:
    return UsageError(f"the message has no {path} for the {what}", _contents(message))


def _contents(message: Message) -> str:
    """A hint about an unexpected message: the known format that fits it, or else the names of its
    fields."""
    for name, known in FORMATS.items():
        if has(message, known.plate) and has(message, known.time) and meets(message, known.only):
            return f'it looks like format = "{name}"'
    return f"it has {', '.join(list(message)[:8])[:160] or 'no fields'}"
