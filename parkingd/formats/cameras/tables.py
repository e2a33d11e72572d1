"""Parses the ``[cameras.NAME]`` configuration tables, with defaults from each camera's format."""

import difflib
import re
from dataclasses import replace
from datetime import timedelta, timezone, tzinfo
from typing import Any, Final
from zoneinfo import ZoneInfo

from parkingd.core.lot.device_tables import place_of_camera
from parkingd.core.lot.devices import IN
from parkingd.core.remarks import Coded, about_field
from parkingd.errors import ConfigError
from parkingd.formats.cameras.camera import OPPOSITE, Camera
from parkingd.formats.cameras.formats import FORMATS, Format
from parkingd.protocol.values.limits import GATES_MAX

KEYS: Final = {
    "format": "The name of a known format. The other keys override its paths.",
    "gate": "The number of the gate, or the path to it.",
    "direction": '`"in"` or `"out"`; on a two-way lane, the path of the direction.',
    "directions": 'Maps the camera\'s values to `"in"` and `"out"`. A key such as `"315-45"` is a '
    "range of degrees.",
    "default_direction": "On a two-way lane, the direction of a car whose message has none. "
    'Default: `"in"`.',
    "ask": "`true`: a car that comes in is decided by `enter`, and may be denied. Otherwise "
    "`track` records it.",
    "camera": "The camera's name in a product that serves several. The others are passed over.",
    "in_zone": "Only a car in this [zone](#zones) of the picture counts.",
    "topic": "The [MQTT](../lane/mqtt.md) topic of the messages. It may have `+` and `#`.",
    "only": 'Messages without these values are passed over, as in `{ type = "plate" }`. `"a|b"` '
    'is either value, and `"*"` is any. A list needs one such item. These conditions are added '
    "to those of the format.",
    "plate": "The path of the plate. A car with an unreadable plate is counted too.",
    "id": "The path, or the list of paths, whose values identify one car. Later messages with "
    "that id correct the plate or the direction.",
    "time": "The path of the time. `false`: ignore the camera's clock, and take every message "
    "for live.",
    "zone": 'The time zone of times that name none, as `"Europe/Berlin"` or `"-05:00"`. Default: '
    "that of the node.",
    "confidence_min": "A plate that is read with less confidence counts as unreadable, but a "
    "denied plate stays denied. In percent, for every format; `0.8` means 80 too.",
    "confidence": "The path of the confidence.",
    "confidence_max": "The confidence that the camera sends when it is certain, such as 1, 100 "
    "or 255.",
    "state": "The path of the state of a [loop](#loops). `false`: every message is a car.",
    "occupied": "The state of a loop while a car is there. Any other state is then free.",
}
"""The keys of a table, with their descriptions for the reference."""

_LOOP_KEYS: Final = {"state", "occupied"}
_PLATE_KEYS: Final = {"plate", "time", "zone", "confidence_min", "confidence", "confidence_max"}

_TOPIC: Final = re.compile(r"(?=[^$].{0,199}$)((\+|[^+#/]*)/)*(\+|#|[^+#/]*)")
"""Matches a valid MQTT filter, in which a wildcard is a whole level. A leading ``$`` is refused,
because under ``$share`` only one node would get each message."""
_OFFSET: Final = re.compile(r"(?:UTC|GMT)?([+-])(0?\d|1[0-4])(?::?([0-5]\d))?|UTC|GMT", re.ASCII)


def read_cameras(tables: object, origin: str) -> tuple[Camera, ...]:
    """The configured cameras. ``origin``: the source of the tables. Raises ConfigError."""
    if not isinstance(tables, dict):
        raise ConfigError(f"cameras (from {origin}) is not a table", "write [cameras.NAME]")
    return tuple(
        _camera(name, table, f"cameras.{name} ({origin})") for name, table in tables.items()
    )


def read_replicated_camera(name: str, table: object) -> Camera:
    """Parse the table of a camera that all nodes share (`Devices.cameras`). Raises ConfigError."""
    return _camera(name, table, place_of_camera(name), is_replicated=True)


def _camera(name: str, table: object, where: str, *, is_replicated: bool = False) -> Camera:
    if not isinstance(table, dict):
        header = "NAME" if name in KEYS else name
        raise ConfigError(f"{where} is not a table", f"write [cameras.{header}]")
    for key in table:
        if key not in KEYS:
            near = difflib.get_close_matches(key, KEYS, n=1, cutoff=0.7)
            more = f" (did you mean {near[0]}?)" if near else ""
            raise ConfigError(
                f"{where}: unknown key {key!r}{more}", f"the keys are {', '.join(KEYS)}"
            )
    given = _Table(table, where)
    known = _format(given)
    misplaced_keys = table.keys() & (_PLATE_KEYS if known.is_loop else _LOOP_KEYS)
    if misplaced_keys:
        key = min(misplaced_keys)
        use = "not" if known.is_loop else "only"
        raise ConfigError(f'{where}: {key} is {use} for format = "loop"', "omit it")
    if known.time and not known.id and (is_replicated or given.topic()):
        known = replace(known, id=(known.time, known.plate))  # Equal at every node.
    gate = given.gate()
    direction = given.required(
        "direction",
        given.value("direction", str),
        'write direction = "in" or "out", or give the path of its field',
    )
    directions = given.texts("directions", tuple(OPPOSITE))
    is_two_way = direction not in OPPOSITE
    if not (directions or is_two_way):
        directions = dict.fromkeys(known.towards, direction)
        directions |= dict.fromkeys(known.away, OPPOSITE[direction])
    default = given.word("default_direction", tuple(OPPOSITE)) or IN
    least = given.value("confidence_min", int, float) or 0
    is_fraction = least < 1 or (least == 1 and known.confidence_max != 100)
    return Camera(
        name=name,
        format=replace(known, motion=direction) if is_two_way else known,
        gate=gate,
        direction=default if is_two_way else direction,
        is_two_way=is_two_way,
        directions=directions,
        zone=given.zone(),
        confidence_min=round(least * 100, 6) if is_fraction else least,
        ask=given.value("ask", bool) or False,
        topic=given.topic(),
        is_replicated=is_replicated,
        given=table,
    )


def _format(given: _Table) -> Format:
    """The named format with the paths and conditions of the table."""
    known = given.format()
    plate = given.value("plate", str)
    hint = f"give the path of its field, or a format: {', '.join(FORMATS)}"
    time = given.value("time", str, bool)
    if time is True:
        time = given.required("time", known.time, "give the path of its field")
    known = _with_paths(known, plate, time)
    only = given.texts("only")
    # A condition on the same field replaces that of the format.
    only |= {path: it for path, it in known.only.items() if not only.keys() & path.split("|")}
    only |= given.condition("camera", known.camera) | given.condition("in_zone", known.zones)
    state = given.value("state", str, bool)
    if state is False:
        state = ""
    occupied = given.value("occupied", str, int, bool)
    confidence = given.value("confidence", str) or known.confidence
    is_usual = confidence in (known.confidence, *known.confidence.split("|"))
    has_usual_plate = plate in (None, known.plate, *known.plate.split("|"))
    return replace(
        known,
        only=only,
        plate="" if known.is_loop else given.required("plate", plate or known.plate, hint),
        candidates=known.candidates if has_usual_plate else "",
        state=state if isinstance(state, str) else known.state,
        occupied=str(occupied) if known.is_loop and occupied not in (None, "") else known.occupied,
        id=given.id() or known.id,
        time=known.time if time is None else time or "",
        confidence=confidence,
        confidence_max=given.confidence_max() or (known.confidence_max if is_usual else None),
    )


def _with_paths(known: Format, plate: str | None, time: str | None) -> Format:
    """The format with the user's paths of the plate and the time added as alternatives, for
    recognising a car and its id. They are tried last, so a message with the usual fields has the
    same id in every version."""
    for usual, own in ((known.plate, plate), (known.time, time)):
        if usual and own:
            known = replace(
                known, id=tuple(f"{it}|{own}" if usual in it else it for it in known.id)
            )
    if not plate:
        return known
    only = {f"{path}|{plate}" if it == "*" else path: it for path, it in known.only.items()}
    # A tag reader with a path of its own has no known messages.
    signature = f"{known.signature}|{plate}" if known.signature and not known.is_tag else ""
    return replace(known, only=only, signature=signature)


class _Table:
    """The table of one camera. Each value is validated when it is read."""

    def __init__(self, table: dict[str, object], where: str) -> None:
        self._table = table
        self._where = where

    def value(self, key: str, *kinds: type) -> Any:
        """The value, which must have one of these types; None if the key is absent."""
        value = self._table.get(key)
        if value is None or type(value) in kinds:
            return value
        names = {str: "a string", int: "an integer", float: "a number", bool: "true or false"}
        wanted = " or ".join(names[kind] for kind in kinds)
        raise self._invalid(key, f"give {wanted}")

    def required(self, key: str, value: str | None, hint: str) -> str:
        """The value of a required key."""
        if not value:
            raise ConfigError(
                Coded(f"{self._where}: {key} is missing", "missing_value", field=key), hint
            )
        return value

    def gate(self) -> int | str:
        """The number of the gate, or the path to it."""
        hint = "write gate = 1, or give the path of its field"
        gate = self.value("gate", int, str)
        if isinstance(gate, int) and 1 <= gate <= GATES_MAX:
            return gate
        if isinstance(gate, int):
            raise ConfigError(f"{self._where}: there is no gate {gate}", hint)
        return self.required("gate", gate, hint)

    def format(self) -> Format:
        """The named message format; an empty one if the table names none."""
        name = self.value("format", str)
        if name is None or name in FORMATS:
            return FORMATS.get(name, Format())
        what = f"{self._where}: unknown format {name!r}"
        raise ConfigError(what, f"give {', '.join(FORMATS)}, or omit it and give the field paths")

    def id(self) -> tuple[str, ...]:
        """The paths of the values that together identify a message."""
        given = self._table.get("id", [])
        paths = [given] if isinstance(given, str) else given
        if isinstance(paths, list) and all(isinstance(path, str) for path in paths):
            return tuple(paths)
        raise self._invalid("id", "give a path or a list of paths")

    def topic(self) -> str:
        """An MQTT filter; empty if the key is absent."""
        topic: str | None = self.value("topic", str)
        if topic is None or (topic.isprintable() and _TOPIC.fullmatch(topic)):
            return topic or ""
        raise self._invalid("topic", 'give an MQTT topic, as "frigate/events" or "lanes/+/plate"')

    def word(self, key: str, words: tuple[str, ...]) -> str | None:
        """One of these words; None if the key is absent."""
        word: str | None = self.value(key, str)
        if word is None or word in words:
            return word
        raise self._invalid(key, f"give {' or '.join(words)}")

    def texts(self, key: str, allowed: tuple[str, ...] = ()) -> dict[str, str]:
        """A table of values as strings; empty if the key is absent."""
        given = self._table.get(key, {})
        if isinstance(given, dict) and all(
            value in allowed if allowed else isinstance(value, str | int)
            for value in given.values()
        ):
            return {(name.lower() if allowed else name): str(text) for name, text in given.items()}
        wanted = f" that are {' or '.join(allowed)}" if allowed else ", with dotted keys in quotes"
        what = about_field(key, f"{self._where}: {key} is not valid")
        raise ConfigError(what, f"give a table of strings{wanted}")

    def condition(self, key: str, path: str) -> dict[str, str]:
        """The condition that this path has the value of this key; empty if the key is absent."""
        value = self.value(key, str, int)
        if value is None:
            return {}
        if not path:
            what = f"this format names no {key.removeprefix('in_')}"
            raise self._invalid(key, f'{what}: write only = {{ PATH = "NAME" }}')
        return {path: str(value)}

    def confidence_max(self) -> float | None:
        """The top of the camera's scale; None if the key is absent."""
        top: float | None = self.value("confidence_max", int, float)
        if top is None or 1 <= top <= 1e9:
            return top
        raise self._invalid("confidence_max", "give the top of the camera's scale, such as 100")

    def zone(self) -> tzinfo | None:
        """The camera's time zone; None if the key is absent."""
        name = self.value("zone", str)
        if name is None:
            return None
        if offset := _OFFSET.fullmatch(name):
            span = timedelta(hours=int(offset[2] or 0), minutes=int(offset[3] or 0))
            return timezone(-span if offset[1] == "-" else span)
        try:
            return ZoneInfo(name)
        except LookupError, ValueError, OSError:
            hint = (
                'give a zone of /usr/share/zoneinfo, as "Europe/Berlin", or an offset, as "-05:00"'
            )
            hint += "; a zone of the picture is in_zone" if self.format().zones else ""
            raise self._invalid("zone", hint) from None

    def _invalid(self, key: str, hint: str) -> ConfigError:
        what = f"{self._where}: {key} = {self._table[key]!r} is not valid"
        return ConfigError(about_field(key, what), hint)
