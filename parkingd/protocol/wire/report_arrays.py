"""The table of report layouts. The content of a report is the array [kind, *fields].

A kind number is never reused, and a new field is appended with a default.
"""

from typing import Final

from parkingd.core.lot.devices import CameraPlace
from parkingd.protocol.values.limits import DEVICE_MESSAGE_BYTES_MAX, DEVICE_REPORTS_MAX
from parkingd.protocol.values.sent_drivers import MARKS_MAX, SentDrivers
from parkingd.protocol.wire import checks, reports
from parkingd.protocol.wire.layout import (
    BOOLEAN,
    CODE,
    INCARNATION,
    NAME,
    NONCE,
    PROSE,
    SEQ,
    TEXT,
    WALL_MS,
    Fields,
    FieldType,
    Layout,
    array,
    checked,
    integer,
    layout,
    nested,
    optional,
    pairs,
    table,
    text,
)
from parkingd.protocol.wire.messages import DeviceReport, Message
from parkingd.protocol.wire.part_arrays import PORT

IGNORED_CAUSES_MAX: Final = 32
KIND_MAX: Final = 255

LONG_TEXT: Final = text(DEVICE_MESSAGE_BYTES_MAX)
SLOT: Final = integer(0, DEVICE_REPORTS_MAX - 1)
CLOCK_OFFSET_MS: Final = optional(integer(-checks.TIME_MAX, checks.TIME_MAX))
IGNORED: Final = table((CODE, SEQ, WALL_MS), reports.Ignored._make, IGNORED_CAUSES_MAX)
QUALITY: Final = nested(layout(
    reports.Quality, 0,
    cars=SEQ, unreadable=SEQ, exits=SEQ, unmatched=SEQ, worse=CODE, reads_well=BOOLEAN,
))  # fmt: skip
CAMERA_PLACE: Final = nested(layout(
    CameraPlace, 4, gate=SEQ, admits=BOOLEAN, lets_out=BOOLEAN, uses_broker=BOOLEAN, reader=CODE
))  # fmt: skip

LAYOUTS: Final[dict[int, Layout[reports.State]]] = {
    0: layout(reports.EmptySlot, 0),
    1: layout(
        reports.CameraState, 2,
        name=CODE, is_configured=BOOLEAN, heard_ms=WALL_MS, sender=PROSE, accepted_ms=WALL_MS,
        heartbeat_ms=WALL_MS, interval_ms=WALL_MS, clock_offset_ms=CLOCK_OFFSET_MS, car_ms=WALL_MS,
        plate=PROSE, message=LONG_TEXT, refused_ms=WALL_MS, cause=CODE, detail=PROSE,
        refused_sender=PROSE, has_token=BOOLEAN, is_open=BOOLEAN, needs_action=BOOLEAN,
        ignored=IGNORED, quality=QUALITY, is_offline=BOOLEAN, target=PROSE, is_direct=BOOLEAN,
        accepted_sender=PROSE, refusals=SEQ, first_without_heartbeat_ms=WALL_MS, place=CAMERA_PLACE,
    ),
    2: layout(
        reports.EndpointState, 1,
        name=CODE, is_configured=BOOLEAN, is_attached=BOOLEAN, checked_ms=WALL_MS,
        pulsed_ms=WALL_MS, fault=CODE, detail=PROSE, is_on=BOOLEAN,
        certificate=optional(nested(layout(reports.Certificate, 2, port=PORT, fingerprint=TEXT))),
    ),
    3: layout(reports.OfficeAddress, 1, url=PROSE),
    4: layout(
        reports.MachineReport, 9,
        address=CODE, is_ready=BOOLEAN,
        hosts=array(lambda it: checks.text(it, "host"), reports.HOSTS_MAX), role=CODE,
        problem=PROSE, managed_address=PROSE, has_handicap=BOOLEAN,
        api=optional(nested(layout(reports.ApiPort, 2, port=PORT, has_tls=BOOLEAN, host=TEXT))),
        probes=pairs(NAME, BOOLEAN, reports.PROBES_MAX), was_isolated=BOOLEAN,
    ),
    5: layout(
        reports.WarningReport, 6,
        key=CODE, sentence=LONG_TEXT, remedy=LONG_TEXT, code=CODE, all_clear=PROSE,
        witnesses=array(lambda it: checks.text(it, "witness"), reports.WITNESSES_MAX),
    ),
    6: layout(
        reports.Arrival, 5,
        plate=PROSE, is_denied=BOOLEAN, gate_name=PROSE, arrived_ms=WALL_MS, reported_ms=WALL_MS,
        reading=PROSE,
    ),
    7: layout(
        reports.WaitingDriver, 7,
        gate=SEQ, plate=PROSE, reading=PROSE, reason=CODE, is_stranded=BOOLEAN, line_ms=WALL_MS,
        read_ms=WALL_MS, is_stranger=BOOLEAN, reported_ms=WALL_MS,
    ),
    8: layout(
        reports.DeliveryReport, 2,
        recipient=CODE, known_ms=WALL_MS, delivered_ms=WALL_MS, failed_ms=WALL_MS, error=PROSE,
        is_permanent=BOOLEAN, arrivals_ms=WALL_MS, is_settled=BOOLEAN, is_impaired=BOOLEAN,
        is_dropped=BOOLEAN, was_interrupted=BOOLEAN,
        sent_drivers=nested(layout(SentDrivers, 1, marks=pairs(SEQ, WALL_MS, MARKS_MAX))),
    ),
}  # fmt: skip

_KIND_OF: Final = {it.cls: kind for kind, it in LAYOUTS.items()}


def _state_fields(state: reports.State) -> Fields:
    if isinstance(state, reports.UnknownState):
        return (state.kind,)
    kind = _KIND_OF[type(state)]
    return (kind, *LAYOUTS[kind].pack(state, 0))


def _state_of(value: object) -> reports.State:
    fields = checks.fields(value, 1, "report")
    kind = checks.integer(fields[0], 0, KIND_MAX, "report kind")
    if (known := LAYOUTS.get(kind)) is None:
        return reports.UnknownState(kind)
    return known.unpack(checks.fields(fields[1:], known.required, "report"), 0)


STATE: Final = checked(_state_of, _state_fields)


def report_layout(cls: type[DeviceReport], state: FieldType) -> Layout[Message]:
    """The layout of the message that carries a report, with this form of its content."""
    return layout(
        cls, 6,
        node=NAME, replica=checked(checks.replica_id), incarnation=INCARNATION, slot=SLOT,
        version=SEQ, state=state, quiet_ms=WALL_MS, erasures=NONCE,
    )  # fmt: skip
