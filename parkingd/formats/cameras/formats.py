"""The message formats of known camera products. `paths` explains paths and conditions.

``tests/unit/formats/cameras/samples.py`` has each kind of message, with the address of its source.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final

from parkingd.core.lot.devices import LOOP, TAG_READER


@dataclass(frozen=True, slots=True, kw_only=True)
class Format:
    """The paths and values in the messages of one product."""

    about: str = ""
    """What the product has to send, for the reference."""
    signature: str = ""
    """A path that every message has."""
    only: Mapping[str, str] = field(default_factory=dict)
    """The conditions of a message that reports a car."""
    unless: Mapping[str, str] = field(default_factory=dict)
    """Each of these conditions marks a car that is parked, or otherwise not passing."""
    heartbeat: Mapping[str, str] = field(default_factory=dict)
    """The conditions of a heartbeat."""
    event: str = ""
    """A path that no heartbeat has."""
    test: Mapping[str, str] = field(default_factory=dict)
    """The conditions of the message of the product's test button."""
    availability: str = ""
    """The last level of the MQTT topic that says whether the product runs. The other levels are the
    same as in the topic of its cars."""
    last: Mapping[str, str] = field(default_factory=dict)
    """The conditions of the message that follows when the car is out of sight."""
    may_be_only_last: bool = False
    """Whether the product by default sends only the `last` message of a car. That message then
    opens a barrier if no other came before it."""
    camera: str = ""
    """The path of the camera's name, if the product serves several cameras."""
    zones: str = ""
    """The path of the zones of the picture in which the car is."""
    plate: str = ""
    repeats_cars: bool = False
    """Whether the plates of one message may be readings of one car."""
    candidates: str = ""
    """The path of all plates that the product considers possible for one car, the best first."""
    is_tag: bool = False
    """Whether `plate` is the number of a radio tag."""
    state: str = ""
    occupied: str = ""
    """The path of a loop's state, and its value under a car."""
    no_plate: Mapping[str, str] = field(default_factory=dict)
    """The conditions of a car without a plate, whatever is at the path of the plate."""
    id: tuple[str, ...] = ()
    """The paths whose values together identify a car. They are equal in all messages of that
    car."""
    time: str = ""
    resent: str = ""
    """The path of a boolean that is true if the message was buffered."""
    confidence: str = ""
    confidence_max: float | None = None
    """The confidence of a certain reading; None if it differs between models."""
    motion: str = ""
    """The path of the direction of travel."""
    towards: tuple[str, ...] = ()
    away: tuple[str, ...] = ()
    """The values of `motion` for a car that moves towards the camera, and away from it. A format
    with neither these values nor angles sends ``in`` or ``out``, as defined in the camera."""
    has_angles: bool = False
    """Whether `motion` is in degrees."""
    answer: Mapping[str, object] = field(default_factory=dict)
    """Fields that the camera expects in the response."""
    echo: Mapping[str, str] = field(default_factory=dict)
    """Further fields of the response, each with the path from which it is copied."""

    @property
    def is_loop(self) -> bool:
        """Whether the device is an induction loop or a light beam, which reports cars without a
        plate."""
        return bool(self.occupied)


def _in(wrapper: str, path: str) -> str:
    """A path that some versions of a product wrap in one more object."""
    return "|".join(f"{wrapper}.{each}|{each}" for each in path.split("|"))


def _alert(path: str) -> str:
    """A path of ISAPI, whose JSON may keep the name of the XML root."""
    return "|".join(f"{each}|EventNotificationAlert.{each}" for each in path.split("|"))


_DAHUA_TIME: Final = _in("Picture", "SnapInfo.AccurateTime|SnapInfo.SnapTime")
_DAHUA_PLATE: Final = _in("Picture", "Plate.PlateNumber")
_MILESIGHT_PLATE: Final = "plate|license_plate"
_TAG: Final = "tag|Wiegand.UID|PN532.UID|RC522.UID|RDM6300.UID|payload"

FORMATS: Final = {
    "axis": Format(
        about="Push events of AXIS License Plate Verifier.",
        signature="carState|ALPV|identify",
        only={"carState": "new|update|updated|reliable|lost"},
        heartbeat={"ALPV|identify": "*"},
        last={"carState": "lost"},
        plate="plateUTF8|plateText|plateASCII",
        id=("carID",),
        time="capture_timestamp|datetime|system.timestamp",
        confidence="plateConfidence",
        confidence_max=1,
        motion="carMoveDirection",
    ),
    "dahua": Format(
        about="ANPR Info of ITSAPI. Its confidence may reach 255, so give `confidence_max` with "
        "`confidence_min`.",
        signature="Picture|Plate|DeviceID|Active",
        only={_in("Picture", "Plate"): "*"},
        unless={"Picture.ParkingInfo": "*"},
        heartbeat={"Active|DeviceModel|DeviceType": "*"},
        plate=_DAHUA_PLATE,
        no_plate={_in("Picture", "Plate.IsExist"): "false"},
        id=(_DAHUA_TIME, f"{_DAHUA_PLATE}|{_DAHUA_TIME}"),
        time=_DAHUA_TIME,
        confidence=_in("Picture", "Plate.Confidence"),
        motion=_in("Picture", "SnapInfo.Direction"),
        towards=("obverse", "approach"),
        away=("reverse", "leave"),
        answer={"Result": True, "Active": True, "Message": ""},  # Or else it repeats the message.
        echo={"DeviceID": f"DeviceID|{_in('Picture', 'SnapInfo.DeviceID')}"},
    ),
    "frigate": Format(
        about="The MQTT messages `events` or `tracked_object_update` of Frigate, which may also "
        "be posted as JSON. The messages of one car are [combined](#frigate) first.",
        signature="after.id|id",
        only={"plate|after.recognized_license_plate": "*"},
        unless={"after.false_positive": "true", "after.stationary": "true"},
        last={"type": "end"},
        availability="available",
        camera="camera|after.camera",
        zones="after.current_zones",
        plate="plate|after.recognized_license_plate",
        id=("id|after.id",),
        time="timestamp|after.frame_time",
        confidence="score|after.recognized_license_plate.1|after.recognized_license_plate_score",
        confidence_max=1,
    ),
    "hikvision": Format(
        about="Events of ISAPI (alarm server) as XML or JSON, with or without pictures. A post "
        "with `eventType=vehicleDetection` and `licensePlate` in its query is a car too.",
        signature=_alert("eventType"),
        only={_alert("eventType"): "ANPR"},
        heartbeat={_alert("eventType"): "heartBeat|videoloss"},
        plate=_alert("ANPR.licensePlate|ANPR.originalLicensePlate"),
        id=(_alert("UUID"),),
        time=_alert("dateTime"),
        resent=_alert("isDataRetransmission"),
        confidence=_alert("ANPR.confidenceLevel"),
        confidence_max=100,
        motion=_alert("ANPR.direction"),
        towards=("forward",),
        away=("reverse",),
    ),
    LOOP: Format(
        about="An [induction loop or a light beam](#loops), which reports a car without a plate.",
        state="state|payload",
        occupied="on|true|1",
    ),
    "milesight": Format(
        about="The LPR message of the post type HTTP. Newer cameras call the fields "
        "`license_plate` and `plate_confidence`, which are read too.",
        signature=f"{_MILESIGHT_PLATE}|device|device_name",
        only={_MILESIGHT_PLATE: "*"},
        heartbeat={"device_name": "*"},
        event="event_type|time",
        plate=_MILESIGHT_PLATE,
        id=("time|time_msec", _MILESIGHT_PLATE),
        time="time|time_msec",
        confidence="confidence|plate_confidence",
        motion="direction",
        towards=("approach",),
        away=("away",),
    ),
    "openalpr": Format(
        about="Plate groups of the Rekor Scout (OpenALPR) agent.",
        signature="data_type",
        only={"data_type": "alpr_group"},
        unless={"is_parked": "true"},
        heartbeat={"data_type": "heartbeat"},
        last={"is_preview": "false"},
        may_be_only_last=True,
        camera="camera_id",
        plate="best_plate_number|best_plate.plate|results.plate",
        candidates="candidates.plate|best_plate.candidates.plate|results.candidates.plate",
        id=("camera_id|data_type", "epoch_start|epoch_time"),
        time="epoch_end|epoch_start|epoch_time|timestamp",
        confidence="best_confidence|best_plate.confidence|results.confidence",
        confidence_max=100,
        motion="travel_direction",
        has_angles=True,
    ),
    "platerecognizer": Format(
        about="Webhooks of Plate Recognizer Stream, with `detection_mode` `plate` or `vehicle`, "
        "and of Snapshot.",
        signature="hook|data.timestamp|results|processing_time",
        only={_in("data", "results"): "*"},
        camera=_in("data", "camera_id"),
        plate=_in("data", "results.plate|results.plate.props.plate.value"),
        candidates=_in("data", "results.candidates.plate|results.plate.props.plate.value"),
        id=(_in("data", "camera_id|timestamp"), _in("data", "timestamp")),
        time=_in("data", "timestamp"),
        confidence=_in("data", "results.score|results.plate.props.plate.score"),
        confidence_max=1,
        motion=_in("data", "results.direction"),
        has_angles=True,
    ),
    TAG_READER: Format(
        about="A reader of [radio tags](#tags): the number alone, or JSON such as Tasmota's.",
        signature=f"{_TAG}|Time",
        only={_TAG: "*"},
        plate=_TAG,
        is_tag=True,
        id=("Time", _TAG),
    ),
    "unifi": Format(
        about="A webhook of the Alarm Manager of UniFi Protect. `camera` is "
        "the MAC address without colons. Similar plates in one message are one car.",
        signature="alarm",
        only={
            "alarm.triggers.key": "license_plate_unknown|license_plate_known|"
            "license_plate_of_interest",
        },
        test={"alarm.triggers.eventId": "testEventId"},
        camera="alarm.triggers.device",
        zones="alarm.triggers.zones.zone",
        plate="alarm.triggers.value",
        repeats_cars=True,
        id=("alarm.triggers.eventId", "alarm.triggers.value|alarm.triggers.key"),
        time="timestamp|alarm.triggers.timestamp",
    ),
}
"""The formats by their names in the configuration."""
