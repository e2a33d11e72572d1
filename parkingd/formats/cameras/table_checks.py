"""Finds what is wrong with a camera's table although each of its values has a valid type.

These faults make ``--check-config`` fail. The daemon still starts, so that one wrong table does
not stop the other lanes.
"""

import re
from collections.abc import Iterator
from typing import Final

from parkingd.core.lot.devices import IN, OUT
from parkingd.formats.cameras.camera import ANGLES, OPPOSITE, Camera
from parkingd.formats.cameras.formats import FORMATS, Format
from parkingd.formats.cameras.paths import shown

_DIRECTION_WORDS: Final = frozenset(
    """
    in inbound incoming ingress inside inward enter entering entrance entry arrival approach
    out outbound outgoing egress outside outward exit exiting departure leave leaving
    both any auto in/out in|out in,out inout forward reverse ein aus einfahrt ausfahrt
    """.split()  # noqa: SIM905 - a list literal would take one line for each word
)
"""Words that a user probably meant as a direction. They would be read as the path of a field, like
every value except ``in`` and ``out``."""

_NO_PATH: Final = re.compile(r"^[$/]|\[(\d*|\*)\]|(^|[.|])([.|]|$)")
"""JSONPath, XPath, or a path with an empty name."""


def table_faults(camera: Camera) -> Iterator[tuple[str, str]]:
    """Why the table cannot work, each reason with its remedy."""
    known, gate, least = camera.format, camera.gate, camera.confidence_min
    if isinstance(gate, str) and gate.strip().isdecimal():
        what = f"gate = {gate!r} is taken for the name of a field"
        yield what, f"write gate = {gate.strip()}, without quotes"
    paths = (known.plate, str(gate), known.motion, known.time, known.confidence, known.state)
    for path in filter(None, (*paths, *known.id, *known.only)):
        if _NO_PATH.search(path):
            yield f"{path!r} is not a path", "write names and indexes with dots, as results.0.plate"
    if not (0 <= least <= 100 or (least > 100 and known.confidence_max is None)):
        yield (
            f"confidence_min = {camera.given['confidence_min']} is not a percentage",
            "give 0 to 100",
        )
    if "in_zone" in camera.given and camera.topic.endswith("/tracked_object_update"):
        yield "the topic tracked_object_update has no zones", "use Frigate's topic events"
    if camera.given.get("format") == "unifi" and ":" in known.only.get(known.camera, ""):
        yield "camera has colons, which UniFi does not send", "omit them"
    yield from _direction_faults(camera)


def table_doubts(camera: Camera) -> Iterator[str]:
    """Warnings about settings that are probably mistakes, or whose meaning has to be guessed."""
    known, given = camera.format, camera.given
    for key, path in _single_word_paths(camera):
        yield f"{key} = {path!r} is taken for the name of a field in the camera's messages"
    if camera.confidence_min and not known.confidence:
        yield "confidence_min has no effect without confidence"
    elif camera.confidence_min and known.confidence_max is None:
        yield (
            "the scale of the confidence is not known, so a value up to 1 is taken for a fraction "
            "and a greater one for percent: give confidence_max"
        )
    elif camera.confidence_min != given.get("confidence_min", 0) and known.confidence_max != 1:
        yield f"confidence_min = {given['confidence_min']} is taken for {camera.confidence_min:g}%"
    if "directions" in given and not known.motion:
        yield "directions has no effect, because direction is fixed"
    if "default_direction" in given and not camera.is_two_way:
        yield "default_direction has no effect, because direction is fixed"
    if "zone" in given and not known.time:
        yield "zone has no effect without time"
    if camera.ask and camera.direction == OUT and not camera.is_two_way:
        yield "ask has no effect on cars that leave"


def _direction_faults(camera: Camera) -> Iterator[tuple[str, str]]:
    path, named = camera.format.motion, _named_format(camera)
    if not _is_own_field(path, named):
        if camera.is_two_way and _is_direction_word(path) and not camera.directions:
            yield (
                f"direction = {path!r} is taken for the name of a field",
                'write direction = "in" or "out"; if that field exists, map its values with '
                "directions",
            )
        return
    if named.has_angles:
        example = '"45-135" = "in", "225-315" = "out"'
        is_mapped = any(map(ANGLES.fullmatch, camera.directions))
    else:
        towards, away = named.towards or (IN,), named.away or (OUT,)
        example = f'{towards[0]} = "in", {away[0]} = "out"'
        is_mapped = not (camera.directions or OPPOSITE).keys().isdisjoint(towards + away)
    if not is_mapped and (camera.is_two_way or camera.directions):
        yield (
            f"directions maps none of the values of {shown(path)}",
            f"write directions = {{ {example} }}, or the reverse",
        )


def _single_word_paths(camera: Camera) -> Iterator[tuple[str, str]]:
    """The settings ``gate`` and ``direction``, if they are read as the name of a message field but
    were probably meant as a fixed value. A name without a dot is suspect, because a vendor's
    top-level field rarely holds a gate number, or the word ``in`` or ``out``. Settings that are
    already reported as faults are left out."""
    if "format" not in camera.given:
        return
    gate, path = str(camera.gate), camera.format.motion
    if "." not in gate and not gate.strip().isdecimal():
        yield "gate", gate
    is_meant = "." in path or camera.directions or _is_own_field(path, _named_format(camera))
    if camera.is_two_way and not (is_meant or _is_direction_word(path)):
        yield "direction", path


def _named_format(camera: Camera) -> Format:
    return FORMATS.get(str(camera.given.get("format")), Format())


def _is_own_field(path: str, named: Format) -> bool:
    """Whether this is the path of the direction in the named format."""
    return bool(path) and path in (named.motion, *named.motion.split("|"))


def _is_direction_word(text: str) -> bool:
    return text.strip().lower() in _DIRECTION_WORDS
