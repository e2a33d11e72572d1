"""Rewrites Hikvision's other message, which has the reading in the query of its URL, as an event.

The body of that message is only a picture. Its bytes may happen to parse as a form or a document,
so the body counts only if it is an event about a car itself.
"""

import re
from collections.abc import Mapping, Sequence
from typing import Final

from parkingd.formats.cameras.camera import Camera
from parkingd.formats.cameras.messages import Message
from parkingd.formats.cameras.paths import meets

_READING: Final = {"eventType": "vehicleDetection", "licensePlate": "*"}

_TIME: Final = re.compile(r"(\d{8}T\d{6})([ +-])(\d{3,4})", re.ASCII)
"""A time such as ``20260315T112740-300``. In a query, a plus sign is decoded as a space."""


def event_in_query(
    camera: Camera, query: Mapping[str, str], body: Sequence[Message]
) -> Message | None:
    """The event that the query describes. None if the query has no reading, or if the camera's
    table finds a car without this rewriting."""
    fields: Message = dict(query)
    if camera.given.get("format") != "hikvision" or not meets(fields, _READING):
        return None
    if any(meets(fields | each, camera.format.only) for each in ({}, *body)):
        return None
    event = fields | {"eventType": "ANPR", "ANPR": fields}
    if time := query.get("dateTime"):
        event |= {"dateTime": _with_full_zone(time), "UUID": f"{time} {query['licensePlate']}"}
    return event


def _with_full_zone(time: str) -> str:
    if (found := _TIME.fullmatch(time)) is None:
        return time
    face, sign, zone = found.groups()
    return f"{face}{'-' if sign == '-' else '+'}{zone.zfill(4)}"
