"""One car in each dialect at its real length: with the fields that parkingd does not read, and with
pictures of a usual size.

The names of the fields come from published messages and from programs that receive them. The values
are invented, and no message was captured from a device.
"""

import base64
import json
import random
from typing import Final

from tests.unit.formats.cameras.samples import (
    NOW_MS,
    NOW_S,
    PICTURE,
    Body,
    as_json,
    milesight,
    multipart,
    rekor,
    unifi,
)

PLATE: Final = "KAPI314"
_MISREADINGS: Final = ("KAP1314", "KAPI3I4", "KAPI31A", "KAPL314", "KAPI814", "XAPI314", "KAP314")
_SCENE: Final = PICTURE + random.Random(1).randbytes(300_000)
_CUTOUT: Final = PICTURE + random.Random(2).randbytes(6_000)


def _text(picture: bytes) -> str:
    return base64.b64encode(picture).decode()


def _axis() -> Body:
    files = [f"17/20260921133320_000113{kind}_{PLATE}_204211.jpg" for kind in ("lp", "roi")]
    event = {
        "packetCounter": "204212",
        "capture_timestamp": str(NOW_MS),
        "frame_timestamp": f"{NOW_MS}113",
        "capture_ts": f"{NOW_MS}000000",
        "datetime": "20260921 153320000",
        **dict.fromkeys(("plateText", "plateUnicode", "plateUTF8", "plateASCII"), PLATE),
        "plateCountry": "DEU",
        "plateConfidence": "0.840000",
        "carState": "new",
        "roiID": "1",
        "geotag": {"lat": 49.751204, "lon": 6.641735},
        "imageType": "frame",
        "plateImageType": "jpeg",
        "plateImageSize": "0",
        "carMoveDirection": "in",
        "timeProcessing": "0",
        "plateCoordinates": [902, 611, 150, 32],
        "plateCoordinatesRelative": [640, 240, 150, 32],
        "carID": "907",
        "GEOtarget": "Camera",
        "imagesURI": [f"/local/fflprapp/tools.cgi?action=getImage&name={it}" for it in files],
        "imageFile": f"/var/spool/storage/SD_DISK/fflprapp/images/{files[1]}",
        "vehicle_info": {
            "brand": "Skoda", "model": "Fabia", "type": "CAR", "color": "GREEN",
            "confidenceMMR": "91.250000", "confidenceColor": "88.500000",
            "coordinates": [700, 300, 560, 420],
        },
        "camera_info": {
            "SerialNumber": "ACCC8E000001", "ProdShortName": "AXIS P1445-LE-3",
            "MACAddress": "AC:CC:8E:00:00:01",
        },
        "sensorProviderID": "defaultID_1",
    }  # fmt: skip
    return multipart(("image", "image/jpeg", _SCENE), ("event", "", json.dumps(event).encode()))


def _dahua() -> Body:
    plate = {
        "BoundingBox": [902, 611, 1052, 643], "Channel": 0, "Confidence": 84, "IsExist": True,
        "PlateColor": "White", "PlateNumber": PLATE, "PlateType": "Normal", "Region": "DEU",
        "UploadNum": 1,
    }  # fmt: skip
    snap = {
        "AccurateTime": "2026-09-21 13:33:20.123", "AllowUser": False, "AllowUserEndTime": "",
        "DefenceCode": "h2Lq8Zt0Bw4Xc6Vn", "DeviceID": "5f0c1a2e-7b34-4d68-9e10-00000000000d",
        "Direction": "Obverse", "InCarPeopleNum": 0, "LanNo": 1, "OpenStrobe": False,
        "SnapTime": "2026-09-21 13:33:20",
    }  # fmt: skip
    vehicle = {"VehicleBoundingBox": [700, 300, 1260, 720], "VehicleColor": "Green"}
    pictures = {
        name: {"Content": _text(picture), "PicName": f"{PLATE}-20260921133320-{name}.jpg"}
        for name, picture in (("CutoutPic", _CUTOUT), ("NormalPic", _SCENE))
    }
    return as_json({"Picture": pictures | {"Plate": plate, "SnapInfo": snap, "Vehicle": vehicle}})


def _frigate() -> Body:
    place = {"box": [700, 300, 1260, 720], "area": 235_200, "region": [560, 90, 1400, 930]}
    before = {
        "id": "1789997598.512345-k2x9ab", "camera": "lane", "frame_time": NOW_S - 0.2,
        "snapshot": {"frame_time": NOW_S - 0.2, **place, "score": 0.8515625, "attributes": []},
        "label": "car", "sub_label": None, "top_score": 0.8515625, "false_positive": False,
        "start_time": NOW_S - 1.5, "end_time": None, "score": 0.8203125, **place,
        "ratio": 1.333333, "current_zones": ["entrance"], "entered_zones": ["entrance"],
        "thumbnail": None, "has_snapshot": True, "has_clip": True, "active": True,
        "stationary": False, "motionless_count": 0, "position_changes": 1,
        "attributes": {"license_plate": 0.78}, "current_attributes": [],
        "current_estimated_speed": 0, "average_estimated_speed": 0, "velocity_angle": 0,
        "recognized_license_plate": None,
    }  # fmt: skip
    after = before | {"frame_time": NOW_S, "recognized_license_plate": [PLATE, 0.84]}
    return as_json({"type": "update", "before": before, "after": after})


def _elements(**values: object) -> str:
    return "".join(f"<{name}>{value}</{name}>\n" for name, value in values.items())


def _hikvision() -> Body:
    uuid = "5f0c1a2e-7b34-4d68-9e10-00000000000a"
    pictures = {
        "licensePlatePicture": _CUTOUT,
        "vehiclePicture": _SCENE,
        "detectionPicture": _SCENE,
    }
    listed = "".join(
        _elements(pictureInfo=_elements(
            fileName=f"{kind}.jpg", type=kind, dataType=0, picRecogMode=0,
            absTime="20260921153320000", pId=f"{uuid}-{number}",
        ))
        for number, kind in enumerate(pictures)
    )  # fmt: skip
    car = _elements(
        country=3, licensePlate=PLATE, line=1, direction="forward", confidenceLevel=84,
        plateType="unknown", plateColor="unknown", licenseBright=112, dangmark="no",
        twoWheelVehicle="no", threeWheelVehicle="no", plateCharBelieve="97,96,91,70,95,88,93",
        vehicleType="vehicle", detectDir=8, detectType=0, alarmDataType=0,
        vehicleInfo=_elements(
            index=907, colorDepth=2, color="green", length=0, vehicleLogoRecog=0,
            vehileSubLogoRecog=0, vehileModel=0,
        ),
        pictureInfoList=listed, originalLicensePlate=PLATE, CRIndex=3, vehicleListName="otherList",
    )  # fmt: skip
    fields = _elements(
        ipAddress="10.0.0.31", macAddress="02:00:00:00:00:01", channelID=1,
        dateTime="2026-09-21T15:33:20+02:00", activePostCount=1, eventType="ANPR",
        eventState="active", eventDescription="ANPR", channelName="North", ANPR=car, UUID=uuid,
        picNum=len(pictures), monitoringSiteID="", isDataRetransmission="false",
    )  # fmt: skip
    alert = f'<?xml version="1.0" encoding="UTF-8"?>\n{_elements(EventNotificationAlert=fields)}'
    parts = [(f"{kind}.jpg", "image/jpeg", picture) for kind, picture in pictures.items()]
    return multipart(("anpr.xml", "text/xml", alert.encode()), *parts)


def _milesight() -> Body:
    corners = ("x1", "y1", "x2", "y2")
    return as_json(milesight(PLATE) | {
        "country_region": "DEU", "plate_type": "Visitor", "plate_color": "White",
        "vehicle_type": "Car", "vehicle_color": "Green", "vehicle_brand": "Skoda", "speed": "-",
        "alarm_type": "-", "detection_region": "1", "detection_region_name": "ROI_1",
        "resolution_width": "1920", "resolution_height": "1080",
        **{f"coordinate_{it}": "611" for it in corners},
        **{f"vehicle_tracking_box_{it}": "720" for it in corners},
        "evidence_snapshot0": _text(_SCENE),
    })  # fmt: skip


def _openalpr() -> Body:
    candidates = [
        {"plate": plate, "confidence": 84.0 - 1.53125 * rank, "matches_template": 0}
        for rank, plate in enumerate((PLATE, *_MISREADINGS))
    ]
    best = candidates[0] | {
        "plate_index": 0, "region": "de", "region_confidence": 71, "requested_topn": 10,
        "processing_time_ms": 41.203125, "candidates": candidates,
        "coordinates": [{"x": x, "y": y} for x in (902, 1052) for y in (611, 643)],
    }  # fmt: skip
    frames = [f"car-park-cam7-{NOW_MS - 250 * it}" for it in range(8)]
    site = {"company_id": "5f0c1a2e-7b34-4d68-9e10-00000000000c", "site_id": "car-park"}
    return as_json(rekor(PLATE, version=1, **site, uuids=frames, best_plate=best))


def _platerecognizer() -> Body:
    box = {"xmin": 902, "ymin": 611, "xmax": 1052, "ymax": 643}
    result = {
        "box": box, "plate": PLATE, "region": {"code": "de", "score": 0.912}, "score": 0.84,
        "candidates": [{"score": 0.84, "plate": it} for it in (PLATE, *_MISREADINGS)],
        "dscore": 0.881, "vehicle": {"score": 0.793, "type": "Sedan", "box": box},
        "model_make": [{"make": "Skoda", "model": "Fabia", "score": 0.627}],
        "color": [{"color": it, "score": 0.301} for it in ("green", "black", "blue")],
        "orientation": [{"orientation": it, "score": 0.301} for it in ("Front", "Rear", "Unknown")],
        "direction": 225,
    }  # fmt: skip
    data = {"camera_id": "camera-1", "filename": "camera-1_screenshots/13-33-20.120000.jpg"}
    data |= {"timestamp": "2026-09-21 13:33:20.120000+00:00", "results": [result]}
    text = json.dumps({"hook": {"id": 2}, "data": data}).encode()
    return multipart(("upload", "image/jpeg", _SCENE), ("json", "", text))


def _unifi() -> Body:
    event = "68d0f3a2001c4b03e4000a17"
    message = unifi(PLATE, event=event)
    kinds = ("known", "unknown", "of_interest")
    message["alarm"] |= {
        "name": "Plates at the entrance",
        "sources": [{"device": "942A6F000001", "type": "include"}],
        "conditions": [
            {"condition": {"type": "is", "source": f"license_plate_{it}"}} for it in kinds
        ],
        "thumbnail": f"data:image/jpeg;base64,{_text(_SCENE[:40_000])}",
        "eventPath": f"/protect/events/event/{event}",
        "eventLocalLink": f"https://10.0.0.2/protect/events/event/{event}",
    }
    return as_json(message)


FULL_SAMPLES: Final = {
    "axis": _axis(),
    "dahua": _dahua(),
    "frigate": _frigate(),
    "hikvision": _hikvision(),
    "milesight": _milesight(),
    "openalpr": _openalpr(),
    "platerecognizer": _platerecognizer(),
    "unifi": _unifi(),
}
"""The samples by format. Loops and readers of tags send only the few bytes of `samples`."""
