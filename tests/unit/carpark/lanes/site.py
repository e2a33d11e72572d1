"""Scripted nodes with cameras and barriers. Gate 1 leads in, 2 out, 3 both ways; 4 has none."""

from itertools import count
from typing import Any

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.commands import ApplyDevices, DeviceTables, ReadCameras, SetRule
from parkingd.carpark.api.outcomes import CameraList, CameraRow, Change
from parkingd.core.lot.device_tables import text_of
from parkingd.devices.camera_contacts import car_answer, contact_of
from parkingd.formats.cameras.readings import Car
from parkingd.formats.cameras.registry import CameraRegistry
from parkingd.formats.documents.documents import to_document
from parkingd.protocol.api.device_refusals import CAMERA
from parkingd.protocol.api.facts import DevicesConfigured
from parkingd.protocol.api.outcome import Failure
from tests.support.scripted import Box, Stage
from tests.unit.carpark.lanes.relay import Relay
from tests.unit.formats.cameras.samples import unifi

IN, OUT, STREET, YARD = "gate-1", "gate-2", "gate-3", "gate-3-2"


def message(format_: str, plate: str, id_: int, at_ms: int, **more: Any) -> dict[str, Any]:
    """The least message of a format. ``more``: ``score``, ``way``, ``is_last``, ``is_parked``, and
    ``others`` for further candidates."""
    score, way, is_last = more.get("score", 0.9), more.get("way"), more.get("is_last", False)
    tracked = {"id": id_, "frame_time": at_ms / 1000, "stationary": more.get("is_parked", False)}
    read = {"licensePlate": plate, "confidenceLevel": score * 100, "direction": way}
    candidates = [{"plate": it} for it in (plate, *more.get("others", "").split())]
    messages: dict[str, dict[str, Any]] = {
        "axis": {"carState": "lost" if is_last else "update", "carID": id_, "plateUTF8": plate,
                 "capture_timestamp": at_ms, "plateConfidence": score, "carMoveDirection": way},
        "dahua": {"Plate": {"PlateNumber": plate, "Confidence": score * 100},
                  "SnapInfo": {"AccurateTime": at_ms}},
        "frigate": {"type": "end" if is_last else "update",
                    "after": tracked | {"recognized_license_plate": [plate, score]}},
        "hikvision": {"eventType": "ANPR", "UUID": id_, "dateTime": at_ms, "ANPR": read},
        "milesight": {"plate": plate, "time": at_ms, "confidence": score},
        "openalpr": {"data_type": "alpr_group", "epoch_start": id_, "epoch_end": at_ms,
                     "best_plate_number": plate, "best_confidence": score * 100,
                     "is_preview": not is_last, "candidates": candidates},
        "platerecognizer": {"timestamp": at_ms, "results": [
                            {"plate": plate, "score": score, "candidates": candidates}]},
        "tag": {"tag": plate},
        "loop": {},
        "unifi": unifi(*plate.split(), event=str(id_)) | {"timestamp": at_ms},
    }  # fmt: skip
    return messages[format_]


class Site:
    """``posts``: a camera posts to ``all`` running nodes, or to each ``in turn``."""

    def __init__(
        self,
        format_: str = "hikvision",
        names: str = "a",
        posts: str = "all",
        both: tuple[dict[str, object], ...] = ({"direction": "in"}, {"direction": "out"}),
        **settings: object,
    ) -> None:
        self.stage = Stage()
        self.boxes = self.stage.found(*names, **settings)
        self.relay, self._posts = Relay(self.stage), posts
        self._ids = count(1)
        least = {} if format_ == "loop" else {"confidence_min": 70}
        plates, tables = {"format": format_, **least}, {}
        for gate, way in enumerate(("in", "out", "both"), 1):
            barrier = {"kind": "shelly", "host": "relay", "relay": gate, "input": "open-only"}
            cameras = (
                [it if "format" in it else plates | it for it in both] if way == "both" else plates
            )
            table = {"direction": way, "plates": cameras, "barrier": barrier}
            tables[f"gates.{gate}"] = text_of(table)
        self.box.submit(ApplyDevices(DeviceTables(tables), remove=True))
        self.stage.pass_ms(3_000)
        self.cameras = {box.name: CameraRegistry() for box in self.boxes}
        for box in self.boxes:
            self.cameras[box.name].update(box.node.state.metadata.devices)
            box.observe(DevicesConfigured(CAMERA, tuple(self.cameras[box.name].readers)))

    @property
    def box(self) -> Box:
        return next(it for it in self.boxes if it.runs)

    @property
    def pulses(self) -> int:
        return len(self.relay.commands)

    @property
    def inside(self) -> list[str]:
        stays = self.box.node.state.stays
        return sorted(it for it in set(stays.entry_plates()) for _ in stays.visible(it))

    @property
    def story(self) -> list[str]:
        """The types of the lines about cars."""
        types = ("admitted", "entered", "exited", "unmatched_exit", "exit_withdrawn")
        return [it.type for it in self.box.lines(*types, "entry_withdrawn")]

    def set(self, key: str, value: int | str) -> None:
        self.box.ask(SetRule(key, value, None), Change)

    def camera(self, name: str) -> CameraRow:
        self.stage.pass_ms(2_500)
        return self.box.ask(ReadCameras(name), CameraList).items[0]

    def read(self, camera: str, plate: str, after_s: float = 0, id_: int = 0, **more: Any) -> Any:
        """Post a message after a pause. Returns one node's response, or why there is none."""
        pause_ms = round(after_s * 1000)
        leap_ms = pause_ms - 2_000 if len(self.boxes) == 1 and after_s > 10 else 0
        self.stage.mono_ms += leap_ms
        self.stage.pass_ms(pause_ms - leap_ms)
        number, boxes = next(self._ids), [it for it in self.boxes if it.runs]
        at_ms, asked = self.box.now.wall_ms, []
        format_ = str(self.cameras[boxes[0].name].readers[camera].camera.given["format"])
        sent = message(format_, plate, id_ or 1_000 + number, at_ms, **more)
        self.stage.auto_deliver = number % 2 == 0  # Copies come at once, or one after the other.
        for box in boxes if self._posts == "all" else [boxes[number % len(boxes)]]:
            reader = self.cameras[box.name].readers[camera]
            for it in reader.read_parsed([sent], at_ms / 1000):
                handle = box.submit(parse_command(it.verb, it.args)) if isinstance(it, Car) else 0
                asked.append((box, reader, it, handle))
        self.stage.auto_deliver = True
        self.stage.deliver_all()
        for box, reader, it, handle in reversed(asked):
            while handle and box.answer(handle) is None:
                self.stage.pass_ms(10)
            answer = box.answer(handle) or it
            assert not isinstance(answer, Failure), answer
            kind, body = to_document(answer)
            box.observe(contact_of(reader, "10.9.0.1", it, car_answer({"kind": kind, **body})))
        return answer
