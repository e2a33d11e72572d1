"""The camera webhook: parses each message as its camera is configured, and forwards it to the node.

Each message also yields a `DeviceContact`, from which the node logs and shows its faults.
"""

import asyncio
import time
from collections.abc import Mapping, Sequence
from dataclasses import replace
from http import HTTPStatus
from typing import Final
from urllib.parse import parse_qsl

from parkingd.client.errors import Error
from parkingd.client.records import as_document
from parkingd.control.calls import RequestArrival
from parkingd.control.pictures import Picture, Pictures, identified
from parkingd.core.lot.device_tables import gate_of_camera
from parkingd.devices.camera_contacts import CarAnswer, car_answer, contact_of
from parkingd.formats.cameras.bodies import BodyReducer
from parkingd.formats.cameras.reader import CameraReader
from parkingd.formats.cameras.readings import (
    CameraHeartbeat,
    Car,
    NotUnderstood,
    PassedOver,
    Reading,
)
from parkingd.formats.documents.document_values import Document
from parkingd.protocol.api.device_refusals import Cause
from parkingd.protocol.api.facts import DeviceContact
from parkingd.system.clock import boot_ms, wall_ms
from parkingd.web.api.answers import Answers, document, status_of
from parkingd.web.api.camera_paths import GATES_PATH
from parkingd.web.http.messages import CLOSE, Request, Response

SLOW_PARSING_S: Final = 0.002
"""A message that takes more processor time to parse is followed by a pause of the same length, so
that a flood of them leaves half of the event loop to the node."""


class Upload(BodyReducer):
    """Receives the body of a camera's POST. It keeps the text, and if pictures are on, also a copy
    of the body for the picture."""

    def __init__(self, content_type: str, pictures: Pictures) -> None:
        super().__init__(content_type)
        self._pictures = pictures
        self._picture = Picture(boot_ms()) if pictures.is_on() else None

    def feed(self, data: bytes) -> None:
        """Take the next piece."""
        super().feed(data)
        if self._picture:
            self._pictures.feed(self._picture, data)

    def end(self, readings: Sequence[Reading], replies: Sequence[object]) -> None:
        """Keep or discard the picture, now that the node has replied to the readings: see
        `Pictures.keep`."""
        if self._picture:
            self._pictures.keep(self._picture, self._content_type, readings, replies)


class CameraEndpoint:
    """Handles the messages that cameras post to one node."""

    def __init__(self, answers: Answers, readers: Mapping[str, CameraReader]) -> None:
        self._answers = answers
        self._readers = readers
        self._parsing = asyncio.Lock()

    def find(self, name: str, path: str) -> Sequence[CameraReader]:
        """The camera with this name; for the path of a gate, all cameras of that gate. Raises
        Error if there is none."""
        readers = self._readers
        if path.startswith(GATES_PATH):
            if name not in readers:
                hint = "post to /v1/gates/N/plates; `parkingd-ctl devices apply` sets the cameras"
                raise Error("unknown_path", "no gate takes plates at this path", hint)
            gate = gate_of_camera(name)
            return [readers[it] for it in sorted(readers) if gate_of_camera(it) == gate]
        if name in readers:
            return [readers[name]]
        hint = f"configured cameras: {', '.join(readers) or 'none'}"
        raise Error("unknown_path", "unknown camera", hint)

    def too_large(self, reader: CameraReader, reason: str) -> Response:
        """The refusal of a message that is too large. It has the fields that the camera expects as
        an acknowledgement, so that the camera does not send the message again."""
        error = Error("usage", reason, Cause.TOO_LARGE.hint)
        response = self._answers.refusal(error, (CLOSE,), reader.answer)
        return replace(response, status=HTTPStatus.REQUEST_ENTITY_TOO_LARGE)

    async def take(
        self, readers: Sequence[CameraReader], request: Request, body: Upload, by: str
    ) -> tuple[Response, DeviceContact]:
        """Record each car of a message for the token ``by``.

        With one car, the response is the node's reply. With several, it is the first reply, or an
        error if a car could not be recorded; a transient error takes precedence, because it makes
        the camera retry. ``cars`` then lists every reply.
        """
        content_type = request.headers.get("content-type", "")
        arrived_s = (wall_ms() - (boot_ms() - request.arrival.at_ms)) / 1_000
        message = (content_type, body, arrived_s, _address_fields(request))
        async with self._parsing:
            began_s = time.thread_time()
            reader = readers[0]
            if len(readers) > 1:
                reader = max(readers, key=lambda it: max(map(_fit, it.for_trial().read(*message))))
            readings = reader.read(*message)
            if (took_s := time.thread_time() - began_s) > SLOW_PARSING_S:
                await asyncio.sleep(took_s)
        began_ms = boot_ms()
        cars = [each for each in readings if isinstance(each, Car | NotUnderstood)]
        answers = [
            await self._outcome(each, request.arrival, boot_ms() - began_ms, by) for each in cars
        ]
        body.end(readings, answers)
        if not cars:
            why = readings[0].reason if isinstance(readings[0], PassedOver) else "it is a heartbeat"
            reason = f"the message reports no car: {why}"
            note = self._answers.note("passed_over", reason, reader.answer)
            return note, contact_of(reader, request.host, readings[0], None)
        more = {"cars": list(map(self._as_document, answers))} if len(answers) > 1 else {}
        car, chosen = max(zip(cars, answers, strict=True), key=lambda it: _severity(it[1]))
        contact = contact_of(reader, request.host, car, chosen)
        if isinstance(chosen, Error):
            final = reader.answer if status_of(chosen) < 500 else {}
            return self._answers.refusal(chosen, more={**final, **more}), contact
        return document({**as_document(chosen), **reader.answer, **more}), contact

    async def _outcome(
        self, car: Car | NotUnderstood, arrival: RequestArrival, turn_ms: int, by: str
    ) -> CarAnswer | Error:
        """The reply for one car, or its error. ``turn_ms``: how long the earlier cars of the
        message took, which does not make an `enter` late."""
        if isinstance(car, NotUnderstood):
            return Error("usage", car.reason, car.hint)
        if car.verb == "enter":
            arrival = arrival._replace(at_ms=arrival.at_ms + turn_ms)
        try:
            answers = self._answers.acting_as(by)
            return car_answer(await answers.call(car.verb, identified(car), arrival))
        except Error as error:
            return error

    def _as_document(self, answer: CarAnswer | Error) -> Document:
        return self._answers.error(answer) if isinstance(answer, Error) else as_document(answer)


def _address_fields(request: Request) -> dict[str, str]:
    """The fields in the query, where the simplest cameras put the plate."""
    return {name: value for name, value in parse_qsl(request.query) if name != "token"}


def _fit(reading: Reading) -> tuple[int, bool]:
    """A sort key for how well a camera's configuration fits a message. If a gate has several
    cameras, the one with the best fit is assumed to be the sender."""
    is_own = isinstance(reading, PassedOver) and reading.cause not in ("no_car", "other_camera")
    worst_first = (NotUnderstood, PassedOver, CameraHeartbeat, Car)
    return worst_first.index(type(reading)), is_own


def _severity(answer: CarAnswer | Error) -> int:
    return status_of(answer) if isinstance(answer, Error) else 200
