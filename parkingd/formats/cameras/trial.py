"""Says what a camera's message would record, and why, without recording it."""

from typing import Any, assert_never

from parkingd.formats.cameras.bodies import BodyReducer
from parkingd.formats.cameras.reader import CameraReader
from parkingd.formats.cameras.readings import Car, Heartbeat, NotUnderstood, PassedOver, Reading
from parkingd.formats.documents.document_values import rfc3339


def trial(reader: CameraReader, message: str, now_s: float) -> dict[str, Any]:
    """The body of a `document_shapes.CameraTrial` for a message that arrives now."""
    body = BodyReducer("")
    body.feed(message.encode("utf-8", "replace"))
    fields = {"payload": message} if reader.camera.topic else {}
    readings = reader.for_trial().read("", body, now_s, fields)
    return {"camera": reader.camera.name, "items": list(map(_item, readings))}


def _item(reading: Reading) -> dict[str, Any]:
    item: dict[str, Any] = dict.fromkeys(("verb", "plate", "gate", "time")) | {"hint": ""}
    match reading:
        case Car(verb=verb, args=args, why=why):
            time_ms = args.get("time_ms")
            time = rfc3339(time_ms) if isinstance(time_ms, int) else None
            car = {"verb": verb, "plate": args["plate"], "gate": args["gate"], "time": time}
            return item | car | {"meaning": "car", "why": list(why)}
        case Heartbeat():
            return item | {"meaning": "heartbeat", "why": ["the camera reports that it is alive"]}
        case PassedOver(reason=reason):
            return item | {"meaning": "passed_over", "why": [reason]}
        case NotUnderstood(reason=reason, hint=hint):
            return item | {"meaning": "not_understood", "why": [reason], "hint": hint}
        case _:
            assert_never(reading)
