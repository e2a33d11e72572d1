"""Pictures: found in any body, bounded, and shown only with their own car."""

import asyncio
from base64 import b64encode, encodebytes
from random import Random
from urllib.parse import quote_from_bytes

import pytest

from parkingd.control.pictures import BODY_BYTES_MAX, KEPT_MS, Picture, Pictures
from parkingd.devices.camera_contacts import car_answer
from parkingd.formats.cameras.readings import Car
from parkingd.system.clock import boot_ms
from tests.unit.formats.cameras.samples import multipart

CROP = b"\xff\xd8\xff\xe0" + bytes(300)
SCENES = [it + Random(1).randbytes(90_000) for it in (CROP[:3], CROP, b"\x89PNG\r\n\x1a\n")]


def parts(*files: bytes) -> tuple[str, bytes]:
    return multipart(("event", "", b"{}"), *(("file", "image/jpeg", it) for it in files))


class Lane:
    def __init__(self) -> None:
        self.permission: int | None = 1
        self.pictures = Pictures(lambda: self.permission)

    def send(
        self, body: tuple[str, bytes], plates: str = "A", id_: int = 0, gate: int = 1
    ) -> Picture:
        """Each letter is a plate, and only A is denied."""
        picture = Picture(boot_ms())
        cars = [Car("enter", {"request": bytes([id_])})] * len(plates)
        decisions = ({"plate": it, "decision": "denied" * (it == "A")} for it in plates)
        replies = [car_answer({"kind": "Decision", "gate": gate, **it}) for it in decisions]

        async def upload() -> None:
            asyncio.get_running_loop().set_exception_handler(lambda _, it: faults.append(it))
            self.pictures.feed(picture, body[1])
            self.pictures.keep(picture, body[0], cars, replies)
            for _ in range(300):
                await asyncio.sleep(0)

        faults: list[object] = []
        asyncio.run(upload())
        assert not faults
        return picture

    def shown(self, plate: str = "A", id_: int = 0, gate: int = 1) -> bytes | None:
        event = {"plate": plate, "gate": gate, "request": f"{id_:02x}"}
        found = self.pictures.file(self.pictures.id_for(event) or "")
        return None if found is None else found[1][:]


@pytest.mark.parametrize("scene", SCENES, ids=len)
def test_the_largest_picture_is_found_in_any_encoding(scene: bytes) -> None:
    text, lines = b64encode(scene), encodebytes(scene)
    texts = (
        b'{"crop":"%b","scene":"data:image/jpeg;base64,%b"}' % (b64encode(CROP), text),
        b'{"a":"%b"}' % lines.replace(b"/", b"\\/").replace(b"\n", b"\\r\\n"),
        b'{"a":"%b"}' % text.replace(b"+", b"\\u002B").replace(b"=", b"\\u003d"),
        b"<a>%b</a>" % lines.replace(b"\n", b"&#13;\n"),
        b"plate=A&image=" + quote_from_bytes(text, "").encode(),
    )
    for body in (parts(CROP, scene, CROP), parts(text), *(("", it) for it in texts)):
        (lane := Lane()).send(body)
        assert lane.shown() == scene


def test_only_a_whole_jpeg_or_png_is_kept() -> None:
    (lane := Lane()).send(parts(b"<svg/>", b"\x89PNG<html>"))
    assert lane.shown() is None
    lane.send(parts(CROP, CROP + bytes(BODY_BYTES_MAX)))
    assert lane.shown() == CROP


def test_no_body_raises(monkeypatch: pytest.MonkeyPatch) -> None:
    errors: list[Exception] = []
    monkeypatch.setattr("parkingd.control.steps.fail_request", lambda _, it: errors.append(it))
    words = [*b'/9j/ iVBORw0KGg %2F % \\ \\n A = " &#13;'.split(), b"\n\n\xff\xd8\xff", b"\n--"]
    for rng in map(Random, range(150)):
        Lane().send(("", b"".join(rng.choices([*words, b"A" * 16_380], k=rng.randrange(12)))))
    assert errors == []


def test_a_picture_is_shown_only_with_its_own_car() -> None:
    (lane := Lane()).send(parts(CROP))
    lane.send(parts(CROP), "BC", 1)
    assert lane.shown() == CROP
    assert {lane.shown("B"), lane.shown(id_=1), lane.shown(gate=2), lane.shown("B", 1)} == {None}


@pytest.mark.parametrize(("size", "kept"), [(0, "EFGH"), (1_000_000, "GH")])
def test_a_waiting_car_outlasts_its_rereads_and_other_cars(size: int, kept: str) -> None:
    lane, body = Lane(), parts(CROP + bytes(size))
    for id_ in range(7):
        lane.send(body, "A", id_)
    for plate in "BCDEFGH":
        lane.send(body, plate, gate=2)
    assert lane.shown()
    assert [it for it in "BCDEFGH" if lane.shown(it, gate=2)] == list(kept)


@pytest.mark.parametrize(("permission", "age_ms"), [(None, 0), (2, 0), (1, KEPT_MS)])
def test_a_picture_ends_with_its_permission_or_its_time(
    permission: int | None, age_ms: int
) -> None:
    (lane := Lane()).send(parts(CROP)).began_ms -= age_ms
    lane.permission = permission
    assert lane.shown() is None


def test_an_error_in_the_extraction_loses_only_the_picture(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("parkingd.formats.cameras.pictures.boundary_of", lambda _: 1 / 0)
    (lane := Lane()).send(parts(CROP))
    assert lane.shown() is None
