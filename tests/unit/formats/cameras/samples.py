"""One sample of each kind of camera message, in the shape that its source shows.

All were written anew, with invented plates, and none was captured from a device.
"""

import json
from typing import Any, Final, NamedTuple

Body = tuple[str, bytes]
"""A content type and a body."""

NOW_S: Final = 1_789_997_600.0
"""2026-09-21T13:33:20Z, the time of all samples."""
NOW_MS: Final = round(NOW_S * 1_000)
PICTURE: Final = b"\xff\xd8\xff\xe0" + b"\r\n--seam\x00{<" * 9

AXIS: Final = "https://developer.axis.com/vapix/applications/license-plate-verifier-api"
CAMMRA: Final = "https://customerhub.ff-group.ai/portal/en/kb/articles/json-fields-protocol-1-6-js"
DAHUA: Final = "https://github.com/yassine-manai/Dahua-ANPR-Simulator"
UNLICENSED: Final = "https://github.com/rroller/dahua/pull/648"
FRIGATE: Final = "https://docs.frigate.video/integrations/mqtt"
HIKVISION: Final = "https://www.scribd.com/document/672838341/ISAPI-ANPR"
MILESIGHT: Final = "https://github.com/evercam/ex_nvr (event_controller_test.exs)"
MILESIGHT_EVENTS: Final = "https://support.milesight.com/support/solutions/articles/69000880498"
REKOR: Final = "https://docs.rekor.ai/scout/application-integration/"
PREVIEWS: Final = "https://help.rekor.ai/how-do-i-set-up-real-time-group-results"
STREAM: Final = "https://guides.platerecognizer.com/docs/stream/results"
PARKPOW: Final = "https://github.com/parkpow/deep-license-plate-recognition (webhooks/)"
AXXON: Final = "https://docs.axxonsoft.com/confluence/pages/diffpages.action?pageId=172788255"
LILIN: Final = "https://github.com/LILINOpenGitHub/LILIN-LPR-Camera-SDK"
TS4441: Final = "https://github.com/spaeny10/ExtraVMS (traffic-camera-plan.md)"
UNIFI: Final = "https://github.com/JasSmiths/Intelligent-Access-Control-System"
TASMOTA: Final = "https://github.com/arendst/Tasmota (xsns_82_wiegand.ino)"
SHELLY: Final = "https://shelly-api-docs.shelly.cloud/gen2/Components/FunctionalComponents/Input"
ACAP: Final = "https://github.com/pandosme/acaps (publisher/payload.md)"


def as_json(message: object) -> Body:
    return "application/json", json.dumps(message).encode()


def multipart(*parts: tuple[str, str, bytes]) -> Body:
    """A multipart body from (name, content type, content) parts."""
    body = b"".join(
        f'--seam\r\nContent-Disposition: form-data; name="{name}"\r\n'.encode()
        + (f"Content-Type: {kind}\r\n".encode() if kind else b"")
        + b"\r\n"
        + content
        + b"\r\n"
        for name, kind, content in parts
    )
    return "multipart/form-data; boundary=seam", body + b"--seam--\r\n"


def with_picture(name: str, text: bytes) -> Body:
    return multipart(("picture", "image/jpeg", PICTURE), (name, "", text))


def axis(plate: str, state: str, way: str = "unknown", car: int = 907, at_ms: int = NOW_MS) -> Body:
    event = {"carID": str(car), "carState": state, "carMoveDirection": way, "roiID": "1"}
    event |= {"plateUTF8": plate, "plateConfidence": "0.84", "capture_timestamp": str(at_ms)}
    return with_picture("event", json.dumps(event).encode())


def dahua(plate: dict[str, object], way: str = "Obverse", time: str = "13:33:20") -> dict[str, Any]:
    snap = {"AccurateTime": f"2026-09-21 {time}.123", "Direction": way, "DeviceID": "d1"}
    return {"Picture": {"Plate": plate, "SnapInfo": snap, "NormalPic": {"Content": "AAAA"}}}


def frigate_event(kind: str, plate: object, **more: object) -> dict[str, Any]:
    car = {"id": "1789999998.5-k2x", "camera": "lane", "label": "car", "frame_time": NOW_S}
    after = car | {"score": 0.7, "recognized_license_plate": plate} | more
    return {"type": kind, "before": car, "after": after}


FRIGATE_PLATE: Final = {
    "type": "lpr",
    "id": "1789999998.5-k2x",
    "name": None,
    "plate": "KAPI314",
    "score": 0.84,
    "camera": "lane",
    "timestamp": NOW_S,
}


def hikvision(
    plate: str, way: str = "forward", uuid: str = "u7", time: str = "15:33:20", again: str = "false"
) -> Body:
    alert = f"""<?xml version="1.0" encoding="UTF-8"?>
<EventNotificationAlert version="2.0" xmlns="http://www.hikvision.com/ver20/XMLSchema">
<dateTime>2026-09-21T{time}+02:00</dateTime><eventType>ANPR</eventType>
<ANPR><licensePlate>{plate}</licensePlate><direction>{way}</direction>
<confidenceLevel>84</confidenceLevel></ANPR>
<UUID>{uuid}</UUID><isDataRetransmission>{again}</isDataRetransmission>
</EventNotificationAlert>"""
    return with_picture("anpr.xml", alert.encode())


def _alert(kind: str) -> Body:
    fields = f"<dateTime>2026-09-21T15:33:20+02:00</dateTime><eventType>{kind}</eventType>"
    return "text/xml", f"<EventNotificationAlert>{fields}</EventNotificationAlert>".encode()


def milesight(plate: str, way: str = "Approach", confidence: str = "0.84") -> dict[str, Any]:
    message = {"device": "Network Camera", "time": "2026-09-21 13:33:20.123", "type": "Visitor"}
    return message | {"plate": plate, "direction": way, "confidence": confidence}


def unifi(*plates: str, event: str = "68d0", key: str = "license_plate_unknown") -> dict[str, Any]:
    trigger = {"key": key, "device": "942A6F000001", "eventId": event, "zones": {"zone": [1, 2]}}
    triggers = [trigger | {"value": it, "timestamp": NOW_MS - 700} for it in plates]
    thumbnail = "data:image/jpeg;base64," + "/9j/" * 1_100
    return {"alarm": {"triggers": triggers, "thumbnail": thumbnail}, "timestamp": NOW_MS}


def rekor(plate: str, **more: object) -> dict[str, Any]:
    group = {"data_type": "alpr_group", "camera_id": 7, "best_uuid": f"agent-7-{plate}"}
    group |= {"epoch_start": NOW_MS - 2_000, "epoch_end": NOW_MS, "travel_direction": 184.2}
    return group | {"best_plate_number": plate, "best_confidence": 84.0, "is_preview": False} | more


def stream(*results: object, camera: str | None = "camera-1") -> Body:
    data = {"camera_id": camera, "timestamp": "2026-09-21 13:33:20.12+00:00", "results": results}
    return with_picture("json", json.dumps({"hook": {"id": 2}, "data": data}).encode())


def vehicle_mode(plate: str | None) -> dict[str, Any]:
    read = plate and {"score": 0.5, "props": {"plate": [{"value": plate, "score": 0.84}]}}
    return {"plate": read, "vehicle": {"type": "Van", "score": 0.7}, "direction": 90}


class Sample(NamedTuple):
    """A message. Each car has the confidence 84%, if it has one."""

    format: str
    """The name of a format, or the lines of a table without one."""
    kind: str
    source: str
    body: Body
    meaning: str
    """A verb and a plate, or the type of the reading."""


_READ: Final = {"IsExist": True, "PlateNumber": "KAPI314", "Confidence": 84}
_CAR, _NO_PLATE = "track KAPI314", "track NOPLATE"
_GENETEC: Final = {"ReferenceReadId": "18", "Plate": "KAPI314", "Confidence": "0.84"}

SAMPLES: Final = (
    Sample("axis", "new", AXIS, axis("KAPI314", "new"), _CAR),
    Sample("axis", "update", AXIS, axis("KAPI314", "update", "in"), _CAR),
    Sample("axis", "lost", AXIS, axis("KAPI314", "lost", "in"), _CAR),
    Sample("axis", "heartbeat", AXIS, as_json({
        "system": {"timestamp": "2026-09-21T13:33:20.000Z"}, "ALPV": {"numFrames": "9"}}),
        "Heartbeat"),
    Sample("axis", "protocol 1.6", CAMMRA, as_json({
        "carID": 9, "carState": "updated", "carMoveDirection": "unk", "plateUTF8": "KAPI314",
        "plateConfidence": 0.84, "datetime": "20260921 153320123+0200"}), _CAR),
    Sample("dahua", "car", DAHUA, as_json(dahua(_READ)), _CAR),
    Sample("dahua", "not wrapped", DAHUA, as_json(dahua(_READ, "Unknown")["Picture"]), _CAR),
    Sample("dahua", "unlicensed", UNLICENSED, as_json(dahua({"PlateNumber": "Unlicensed"})),
           _NO_PLATE),
    Sample("dahua", "no plate", DAHUA, as_json(dahua({"IsExist": False})), _NO_PLATE),
    Sample("dahua", "parking space", DAHUA, as_json({
        "Picture": {"Plate": _READ, "ParkingInfo": {"ParkingStallsNo": "A7"}}}), "PassedOver"),
    Sample("dahua", "heartbeat", DAHUA, as_json({"Active": "keepAlive", "DeviceID": "d1"}),
           "Heartbeat"),
    Sample("dahua", "device", DAHUA, as_json({"DeviceModel": "ITC", "DeviceID": "d1"}),
           "Heartbeat"),
    Sample("frigate", "lpr", FRIGATE, as_json(FRIGATE_PLATE), _CAR),
    Sample("frigate", "face", FRIGATE, as_json({"type": "face", "id": "1-a", "score": 0.9}),
           "PassedOver"),
    Sample("frigate", "event", FRIGATE, as_json(frigate_event("update", ["KAPI314", 0.84])), _CAR),
    Sample("frigate", "event with a separate score", FRIGATE, as_json(
        frigate_event("end", "KAPI314", recognized_license_plate_score=0.84)), _CAR),
    Sample("frigate", "not read yet", FRIGATE, as_json(frigate_event("new", None)), "PassedOver"),
    Sample("hikvision", "car", HIKVISION, hikvision("KAPI314"), _CAR),
    Sample("hikvision", "no plate", HIKVISION, hikvision("noPlate", "unknown"), _NO_PLATE),
    Sample("hikvision", "resent", HIKVISION, hikvision("KAPI314", again="true"), _CAR),
    Sample("hikvision", "wrapped JSON", HIKVISION, as_json({"EventNotificationAlert": {
        "eventType": "ANPR", "dateTime": "2026-09-21T13:33:20Z", "UUID": "u8",
        "ANPR": {"licensePlate": "KAPI314", "confidenceLevel": 84}}}), _CAR),
    Sample("hikvision", "heartbeat", HIKVISION, _alert("heartBeat"), "Heartbeat"),
    Sample("hikvision", "motion", HIKVISION, _alert("VMD"), "PassedOver"),
    Sample("milesight", "car", MILESIGHT, as_json(milesight("KAPI314")), _CAR),
    Sample("milesight", "away", MILESIGHT, as_json(milesight("KAPI314", "Away")), _CAR),
    Sample("milesight", "no plate", MILESIGHT, as_json(milesight("-", "-", "-")), _NO_PLATE),
    Sample("milesight", "counting", MILESIGHT_EVENTS, as_json({"device": "Network Camera"}),
           "PassedOver"),
    Sample("openalpr", "group", f"{REKOR}json-group-results", as_json(rekor("KAPI314")), _CAR),
    Sample("milesight", "newer", TS4441, as_json({
        "event_type": "Regular", "device_name": "North", "time": "2026-09-21 13:33:20.123",
        "license_plate": "KAPI314", "plate_confidence": "0.84", "direction": "-"}), _CAR),
    Sample("milesight", "status", TS4441, as_json({"device_name": "North"}), "Heartbeat"),
    Sample("milesight", "newer event", TS4441,
           as_json({"event_type": "Counting", "device_name": "North"}), "PassedOver"),
    Sample("unifi", "plate", UNIFI, as_json(unifi("KAPI314")), _CAR),
    Sample("unifi", "vehicle", UNIFI, as_json(unifi("vehicle", key="vehicle")), "PassedOver"),
    Sample("unifi", "test", UNIFI, as_json(unifi("KAPI314", event="testEventId")), "PassedOver"),
    Sample("tag", "Wiegand", TASMOTA, as_json({
        "Time": "2026-09-21T13:33:20", "Wiegand": {"UID": 4711, "Size": 26}}), "track RFID4711"),
    Sample("loop", "free", SHELLY, as_json({"id": 0, "state": False}), "PassedOver"),
    Sample("openalpr", "preview", PREVIEWS, as_json(rekor("KAPI314", is_preview=True)), _CAR),
    Sample("openalpr", "parked", f"{REKOR}json-group-results",
           as_json(rekor("KAPI314", is_parked=True)), "PassedOver"),
    Sample("openalpr", "frame", PREVIEWS, as_json({
        "data_type": "alpr_results", "epoch_time": NOW_MS, "results": [{"plate": "KAPI314"}]}),
        "PassedOver"),
    Sample("openalpr", "heartbeat", f"{REKOR}json-heartbeat",
           as_json({"data_type": "heartbeat", "timestamp": NOW_MS}), "Heartbeat"),
    Sample("platerecognizer", "plate mode", STREAM,
           stream({"plate": "KAPI314", "score": 0.84, "direction": 225}), _CAR),
    Sample("platerecognizer", "vehicle mode", PARKPOW, stream(vehicle_mode("KAPI314")), _CAR),
    Sample("platerecognizer", "no plate", PARKPOW, stream(vehicle_mode(None)), _NO_PLATE),
    Sample("platerecognizer", "Snapshot", PARKPOW,
           stream({"plate": "KAPI314", "score": 0.84}, camera=None), _CAR),
    Sample("platerecognizer", "no car", PARKPOW, stream(), "PassedOver"),
    Sample('plate = "Plate"\nid = "ReferenceReadId"\nconfidence = "Confidence"',
           "AXIS for Genetec", AXIS, as_json(_GENETEC), _CAR),
    Sample("axis", "for Genetec", AXIS, as_json(_GENETEC), "NotUnderstood"),
    Sample('plate = "@plate"\nconfidence = "@confidence"', "Axxon", AXXON,
           ("", b'<CAR_PLATE direction="in" plate="KAPI314" confidence="84">AAAA</CAR_PLATE>'),
           _CAR),
    Sample('plate = "@plate"', "Axxon without a plate", AXXON,
           ("", b'<CAR_PLATE direction="none" plate="Not defined"/>'), _NO_PLATE),
    Sample('plate = "INFORMATION.LPR"\ntime = "INFORMATION.TS"\nid = "INFORMATION.CAR_ID"\n'
           'confidence = "INFORMATION.THRESHOLD"', "LILIN", LILIN, as_json({"INFORMATION": [
               {"TS": f"{NOW_MS}288", "CAR_ID": "44", "LPR": "KAPI314", "THRESHOLD": "0.84"}]}),
           _CAR),
    Sample('plate = "plate"\ntime = "timestamp"', "AXIS publisher", ACAP,
           as_json({"plate": "KAPI314", "image": None, "timestamp": NOW_MS}), _CAR),
)  # fmt: skip
