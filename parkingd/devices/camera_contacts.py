"""Describes each message of a camera for the node, which logs it and shows it in `cameras`."""

from collections.abc import Mapping
from typing import Final

from parkingd.carpark.api.reading_warnings import WARNING_NOTHING_RECORDED
from parkingd.client.answers import Change, Decision, Entry, Exit
from parkingd.client.control.codes import CODE_DAEMON_STOPPED
from parkingd.client.errors import Error
from parkingd.client.records import answer_of
from parkingd.core.remarks import code_of
from parkingd.formats.cameras.reader import CameraReader
from parkingd.formats.cameras.readings import (
    OTHER_FORMAT,
    CameraHeartbeat,
    Car,
    PassedOver,
    Reading,
)
from parkingd.formats.documents.document_values import Document
from parkingd.protocol.api.device_refusals import CAMERA, IGNORED, Cause
from parkingd.protocol.api.facts import Content, DeviceContact
from parkingd.protocol.api.outcome import ErrorCode

_NO_REFUSALS: Final = (
    ErrorCode.TIMED_OUT,
    ErrorCode.NOT_READY,
    ErrorCode.DRAINING,
    CODE_DAEMON_STOPPED,
)
"""The errors that do not count as a refusal of the camera. The camera has stopped waiting, or the
node is restarting. A cause that lasts, such as a dead relay, has its own warning."""

type CarAnswer = Decision | Entry | Exit | Change
"""The node's answer to a reading. It is a `Change` if a car has backed out, or is left to another
node."""

_CLASSES: Final[Mapping[str, type[CarAnswer]]] = {
    "Decision": Decision,
    "Entry": Entry,
    "Exit": Exit,
}


def car_answer(document: Document) -> CarAnswer:
    """Convert the node's answer about a car to its class. Nothing is raised, because the car is
    recorded already."""
    return answer_of(_CLASSES.get(document.get("kind", ""), Change), document, is_tolerant=True)


def contact_of(
    reader: CameraReader, sender: str, reading: Reading, answer: CarAnswer | Error | None
) -> DeviceContact:
    """Describe the result of a camera's message, from one of its readings and the node's answer to
    that reading. Only a car has an answer."""
    camera, offset_s = reader.camera, reader.clock_offset_s
    offset_ms = None if offset_s is None else round(offset_s * 1_000)
    contact = DeviceContact(CAMERA, camera.name, sender, clock_offset_ms=offset_ms)
    if isinstance(answer, Error):
        if answer.code in _NO_REFUSALS:
            return contact._replace(content=Content.CAR, detail=answer.reason)
        cause = Cause.NOT_RECORDED if isinstance(reading, Car) else Cause.NOT_UNDERSTOOD
        return contact._replace(
            cause=Cause.WRONG_FORMAT if code_of(answer.reason) == OTHER_FORMAT else cause,
            detail="; ".join(filter(None, (answer.reason, answer.hint))),
        )
    if isinstance(reading, Car):
        assert answer is not None
        plate = "" if isinstance(answer, Change) else answer.plate
        contact = contact._replace(ignored=_ignored(answer))
        return contact._replace(content=Content.CAR, plate=plate, detail=reading.warning)
    if isinstance(reading, CameraHeartbeat):
        return contact._replace(content=Content.HEARTBEAT)
    is_filtered = "only" in camera.given and not camera.format.is_loop
    content = Content.FILTERED if is_filtered else Content.OTHER
    ignored = reading.cause if isinstance(reading, PassedOver) else ""
    return contact._replace(content=content, detail=reading.reason, ignored=ignored)


def _ignored(answer: CarAnswer) -> str:
    """The key of `IGNORED` for the node's answer to a reading; empty if it was not ignored."""
    codes = (*answer.warnings, answer.reason) if isinstance(answer, Decision) else answer.warnings
    if WARNING_NOTHING_RECORDED in codes:
        return "wrong_way"
    late = "late" if isinstance(answer, Decision | Exit) and answer.barrier == "skipped" else ""
    return next((it for it in IGNORED if it in codes), late)
