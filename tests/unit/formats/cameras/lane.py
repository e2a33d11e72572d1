"""One camera's reader, with a clock that the test advances."""

import tomllib
from typing import Any

from parkingd.formats.cameras.bodies import BodyReducer
from parkingd.formats.cameras.camera import Camera
from parkingd.formats.cameras.messages import Message, read_messages
from parkingd.formats.cameras.reader import CameraReader
from parkingd.formats.cameras.tables import read_cameras
from tests.unit.formats.cameras.samples import NOW_S, Body, as_json


def camera(table: str) -> Camera:
    (found,) = read_cameras({"north": tomllib.loads(table)}, "file a.toml, line 1")
    return found


def one_way(format_: str, direction: str = "in") -> str:
    """The least table for this format."""
    return f'format = "{format_}"\ngate = 1\ndirection = "{direction}"\n'


def reduced(content_type: str, body: bytes, piece_bytes: int = 32_768) -> BodyReducer:
    """A body that has arrived in pieces of this size."""
    reducer = BodyReducer(content_type)
    for start in range(0, len(body), piece_bytes):
        reducer.feed(body[start : start + piece_bytes])
    return reducer


def parsed(content_type: str, body: bytes, piece_bytes: int = 32_768) -> list[Message]:
    return read_messages(content_type, reduced(content_type, body, piece_bytes).finish())


class Lane:
    def __init__(self, table: str) -> None:
        self.reader = CameraReader(camera(table))
        self.now_s = NOW_S

    def read_all(self, message: Body | dict[str, Any], **address: str) -> Any:
        kind, body = as_json(message) if isinstance(message, dict) else message
        return self.reader.read(kind, reduced(kind, body), self.now_s, address)

    def read(self, message: Body | dict[str, Any], **address: str) -> Any:
        (found,) = self.read_all(message, **address)
        return found
