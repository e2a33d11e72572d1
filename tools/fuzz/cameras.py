"""Camera messages: the reduction of the body, its parsing, and every camera format."""

import json
from collections.abc import Iterable, Iterator
from contextlib import nullcontext
from typing import Final
from urllib.parse import quote_from_bytes

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.errors import UsageError
from parkingd.formats.cameras.bodies import BodyReducer, Text
from parkingd.formats.cameras.formats import FORMATS
from parkingd.formats.cameras.reader import CameraReader
from parkingd.formats.cameras.readings import Car
from parkingd.formats.cameras.tables import read_cameras
from tests.unit.formats.cameras.samples import NOW_S, SAMPLES
from tools.fuzz.target import Target, head_and_rest, in_pieces

CONTENT_TYPES: Final = (
    "",
    "multipart/form-data; boundary=B",
    'multipart/mixed; boundary="--a-a"; charset=gbk',
    "application/json; charset=windows-1252",
    "multipart/related",
)

_LANE: Final = {"gate": 1, "direction": "in", "ask": True, "confidence_min": 50}
CAMERAS: Final = read_cameras(
    {
        **{name: {"format": name, **_LANE} for name in FORMATS},
        "loop": {"format": "loop", "gate": 1, "direction": "in"},
        "own": {
            "plate": "cars.plate|plate",
            "gate": "gate",
            "direction": "way.0|way",
            "directions": {"approach": "in", "315-45": "out"},
            "id": "id",
            "time": "time",
            "ask": True,
        },
    },
    "the fuzz target",
)


def _reduced(content_type: str, pieces: Iterable[bytes]) -> Text | None:
    reducer = BodyReducer(content_type)
    for piece in pieces:
        reducer.feed(piece)
    try:
        return reducer.finish()
    except UsageError:
        return None


def _run_body(data: bytes) -> None:
    (kind, choice), body = head_and_rest(data, 2)
    content_type = CONTENT_TYPES[kind % len(CONTENT_TYPES)]
    whole = _reduced(content_type, [body])
    assert _reduced(content_type, in_pieces(body, choice)) == whole, "the pieces change the result"


def _run_message(data: bytes) -> None:
    (kind, _), body = head_and_rest(data, 2)
    content_type = CONTENT_TYPES[kind % len(CONTENT_TYPES)]
    for camera in CAMERAS:
        reader = CameraReader(camera)
        for arrived_s in (NOW_S, NOW_S + 900):  # The second time, the reader knows the car.
            reducer = BodyReducer(content_type)
            reducer.feed(body)
            readings = reader.read(content_type, reducer, arrived_s)
            assert readings, "the endpoint needs a car or a reason"
            for car in readings:
                if isinstance(car, Car):
                    parse_command(car.verb, car.args | {"gate": 1}, 0)


def _seeds() -> Iterator[bytes]:
    cars = [{"plate": "A1"}, {"plate": "B2"}]
    own = {"cars": cars, "gate": 2, "way": ["approach"], "id": 7, "time": NOW_S * 1_000}
    yield b"\0\5" + json.dumps(own).encode()
    for _, _, _, (content_type, body), _ in SAMPLES:
        yield (b"\1\5" if "boundary" in content_type else b"\0\5") + body.replace(b"seam", b"B")
    xml = '<?xml version="1.0" encoding="UTF-8"?><a b="c"><plate d="e">A1</plate></a>'
    yield b"\0\0" + xml.encode()
    yield b"\0\1plate=AB+%C3%841&gate=1&way=out&time=1700000000.5&picture=a\xfe5000"
    yield b"\0\2a=1&event=" + quote_from_bytes(json.dumps(own).encode()).encode()
    yield b'\3\200\xef\xbb\xbf{"plate": "\xc41", "picture": "a\xfe9000\\"", "b": \xfe5000 1}\0'
    for kind, delimiter in ((b"\1", b"--B"), (b"\2", b"----a-a")):
        picture = b"\r\nContent-Type: image/jpeg\r\n\r\n\xff\xd8a\xfe5000\r\n"
        field = b'\r\nContent-Disposition: form-data; name="plate"\r\n\r\nABC1\r\n'
        yield delimiter.join((kind + b"\3", field, picture, b"--\r\n"))
        yield delimiter.join((kind + b"\7", picture, b"\n\n" + xml.encode() + b"\n", b"--"))


_WORDS: Final = (
    *(b"--B", b"----a-a", b"\r\n\r\n", b"; name=", b"Content-Type: image/", b"%7B", b"%20", b"&a="),
    *(b"<![CDATA[", b"]]>", b"<!DOCTYPE a>", b"&#x0;", b"&amp;", b"<a>", b"</a>", b"<a/>", b"x:"),
    *(b"UTF-16", b"idna", b"rot13", b"utf-7", b"gbk", b"unicode_escape", b"\\ud800", b"\\\\"),
    *(b" \xfe4096", b"a\xfe4096", b"\\\xfe8193", b"&\xfe256", b"\xef\xbb\xbf"),
)

BODY: Final = Target(
    lambda: nullcontext(_run_body),
    _seeds,
    tuple(f"parkingd.formats.cameras.bodies.{name}" for name in ("_emptied", "_unquoted")),
    _WORDS,
)
MESSAGE: Final = Target(
    lambda: nullcontext(_run_message),
    _seeds,
    ("parkingd.formats.cameras.messages._Tree.end", "parkingd.formats.cameras.reader._hash"),
    _WORDS,
)
