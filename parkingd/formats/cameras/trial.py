"""Says what a camera's message would record, and why, without recording it."""

from typing import assert_never, cast

from parkingd.carpark.api.document_shapes import CameraTrial, TrialReading
from parkingd.formats.cameras.bodies import BodyReducer
from parkingd.formats.cameras.reader import CameraReader
from parkingd.formats.cameras.readings import (
    CameraHeartbeat,
    Car,
    NotUnderstood,
    PassedOver,
    Reading,
)


def trial(reader: CameraReader, message: str, now_s: float) -> CameraTrial:
    """What a message that arrives now would record."""
    body = BodyReducer("")
    body.feed(message.encode("utf-8", "replace"))
    fields = {"payload": message} if reader.camera.topic else {}
    readings = reader.for_trial().read("", body, now_s, fields)
    return CameraTrial(reader.camera.name, tuple(map(_item, readings)))


def _item(reading: Reading) -> TrialReading:
    match reading:
        case Car(verb=verb, args=args, why=why):
            plate, gate = cast("str", args["plate"]), cast("int", args["gate"])
            time_ms = cast("int | None", args.get("time_ms"))
            return TrialReading("car", verb, plate, gate, time_ms, why, hint="")
        case CameraHeartbeat():
            return _without_car("heartbeat", "the camera reports that it is alive")
        case PassedOver(reason=reason):
            return _without_car("passed_over", reason)
        case NotUnderstood(reason=reason, hint=hint):
            return _without_car("not_understood", reason, hint)
        case _:
            assert_never(reading)


def _without_car(meaning: str, why: str, hint: str = "") -> TrialReading:
    return TrialReading(meaning, verb=None, plate=None, gate=None, time=None, why=(why,), hint=hint)
