"""Translates to and from the wire forms of version 0.8.0, which runs beside this version.

THIS MODULE GOES WITH THE NEXT RELEASE, together with every line that names it. The message kind 25
is then retired.

Version 0.8.0 differs in two ways:

- It sends sentences without codes, and recognises them by their words. So `with_codes` recognises
  them too, and those sentences must not be reworded while this module exists: the sentences of
  `api.other_plates`, `device_refusals.certificate_offer` and `damage_repair.INCOMPLETE`.
- It sends every kind of report in one flat record, the fields of a camera, as the message kind 25.
  It relays reports in that form too, so a report may come back from it with a shorter text.
"""

import re
from dataclasses import replace
from typing import Final, NamedTuple

from parkingd.core.lot.devices import CameraPlace
from parkingd.protocol.values.sent_drivers import SentDrivers
from parkingd.protocol.wire import checks, messages, sentence_codes
from parkingd.protocol.wire.layout import (
    BOOLEAN,
    CODE,
    PROSE,
    SEQ,
    WALL_MS,
    Fields,
    checked,
    layout,
    within_bytes,
)
from parkingd.protocol.wire.messages import (
    PORT_MAX,
    DelegatedAnswer,
    EnterAnswer,
    Message,
    SnapshotAbort,
)
from parkingd.protocol.wire.report_arrays import (
    CAMERA_PLACE,
    CLOCK_OFFSET_MS,
    IGNORED,
    LONG_TEXT,
    QUALITY,
    report_layout,
)
from parkingd.protocol.wire.reports import (
    ApiPort,
    Arrival,
    CameraState,
    Certificate,
    Delivery,
    EmptySlot,
    EndpointState,
    Ignored,
    Machine,
    OfficeAddress,
    Quality,
    State,
    WaitingDriver,
    WarningReport,
)
from parkingd.protocol.wire.sentence_codes import SentenceCode

_LEVEL: Final = 8

# --- sentences ---------------------------------------------------------------------------------

_PLATE: Final = r"(?P<plate>\S{1,64})"
_READING: Final = r"(?P<reading>\S{1,64})"
_PERMIT: Final = r"the permit .* is in use: \S+ is inside"
_SENTENCES: Final = {
    sentence_codes.SAME_HOLDER: (
        f"counted as the same car as {_PLATE}, which has the same holder as {_READING}"
    ),
    sentence_codes.SAME_CAR: "counted as the same car as ",
    sentence_codes.JUST_READ: f"{_PLATE} was just read at this gate",
    sentence_codes.LEFT_AS: "if it left as [^,]*, `(?P<command>[^`]*)`",
    sentence_codes.COUNTED_AS: f"{_READING} counts as the listed plate {_PLATE}",
    sentence_codes.LIKE_DENIED: f"{_READING} is like the denied plate",
    sentence_codes.LIKE_LISTED: f"{_READING} is like the listed plate",
    sentence_codes.VISITOR_OF_PERMIT: f"{_PERMIT}; admitted as a visitor",
    sentence_codes.PERMIT_IN_USE: _PERMIT,
}
"""How the sentence of each code begins. The first match counts."""

_INCOMPLETE: Final = "its record is incomplete"
_CERTIFICATE: Final = re.compile(r'port ([0-9]{1,5}) has fingerprint = "([0-9a-f]{64})"$')


def with_codes(message: Message) -> Message:
    """A received message, with the codes of its sentences if it has come without them."""
    match message:
        case EnterAnswer(codes=()):
            return replace(message, codes=_codes(message.hint, *message.warnings))
        case DelegatedAnswer(codes=()):
            return message._replace(codes=_codes(message.hint, *message.warnings))
        case SnapshotAbort() if message.reason == _INCOMPLETE:
            return replace(message, is_incomplete=True)
        case _:
            return message


def _codes(*sentences: str) -> tuple[SentenceCode, ...]:
    return tuple(filter(None, (_code(it) for it in sentences if it)))


def _code(sentence: str) -> SentenceCode | None:
    for code, pattern in _SENTENCES.items():
        if found := re.match(pattern, sentence):
            return SentenceCode(sentence, code, **found.groupdict())
    return None


# --- reports -----------------------------------------------------------------------------------

_TEXT_BYTES_MAX: Final = 1_024
"""Version 0.8.0 refuses a frame with a longer text."""
_DENIED, _CAME_IN = "was denied", "came in"
_MARK: Final = re.compile(r"([0-9]{1,4}):([0-9]{1,14})")


class DeviceReport(messages.DeviceReport):
    """A report in the flat form of the previous release."""

    __slots__ = ()


def report_for(level: int, report: messages.DeviceReport) -> messages.DeviceReport:
    """The report in a form that a member of this level reads."""
    return DeviceReport(*report) if level <= _LEVEL else report


def without_machine_texts(state: State) -> State:
    """Clear what version 0.8.0 clears at a `forget`, although it has no plate. The node of that
    machine then makes a new version of its report, which restores it at version 0.8.0."""
    return state._replace(problem="", probes=()) if isinstance(state, Machine) else state


class _Flat(NamedTuple):
    """The content of a report of any kind. The names are those of `CameraState`."""

    kind: str
    name: str
    is_configured: bool
    heard_ms: int = 0
    sender: str = ""
    accepted_ms: int = 0
    heartbeat_ms: int = 0
    interval_ms: int = 0
    clock_offset_ms: int | None = None
    car_ms: int = 0
    plate: str = ""
    message: str = ""
    refused_ms: int = 0
    cause: str = ""
    detail: str = ""
    refused_sender: str = ""
    has_token: bool = False
    is_open: bool = False
    needs_action: bool = False
    ignored: tuple[Ignored, ...] = ()
    quality: Quality = Quality()
    is_offline: bool = False
    target: str = ""
    is_direct: bool = False
    accepted_sender: str = ""
    refusals: int = 0
    first_without_heartbeat_ms: int = 0
    place: CameraPlace = CameraPlace()


_FLAT: Final = layout(
    _Flat, 3,
    kind=CODE, name=CODE, is_configured=BOOLEAN, heard_ms=WALL_MS, sender=PROSE,
    accepted_ms=WALL_MS, heartbeat_ms=WALL_MS, interval_ms=WALL_MS, clock_offset_ms=CLOCK_OFFSET_MS,
    car_ms=WALL_MS, plate=PROSE, message=LONG_TEXT, refused_ms=WALL_MS, cause=CODE, detail=PROSE,
    refused_sender=PROSE, has_token=BOOLEAN, is_open=BOOLEAN, needs_action=BOOLEAN, ignored=IGNORED,
    quality=QUALITY, is_offline=BOOLEAN, target=PROSE, is_direct=BOOLEAN, accepted_sender=PROSE,
    refusals=SEQ, first_without_heartbeat_ms=WALL_MS, place=CAMERA_PLACE,
)  # fmt: skip


def _write(state: State) -> Fields:
    flat = _flat(state)
    return _FLAT.pack(flat._replace(message=within_bytes(flat.message, _TEXT_BYTES_MAX)), 0)


def _read(value: object) -> State:
    return _typed(_FLAT.unpack(checks.fields(value, _FLAT.required, "report"), 0))


REPORT: Final = report_layout(DeviceReport, checked(_read, _write))


def _flat(state: State) -> _Flat:
    match state:
        case CameraState():
            return _Flat("camera", **state._asdict())
        case EndpointState():
            return _Flat(
                "attached" if state.is_attached else "endpoint", state.name, state.is_configured,
                heard_ms=state.checked_ms, accepted_ms=state.pulsed_ms, cause=state.fault,
                detail=state.detail, is_open=state.is_on,
            )  # fmt: skip
        case OfficeAddress():
            return _Flat("office", "", True, sender=state.url)
        case Machine():
            api = state.api or ApiPort(0, False)
            return _Flat(
                "machine", state.address, state.is_ready,
                sender=" ".join(state.hosts), cause=state.role, detail=state.problem,
                target=state.managed_address, needs_action=state.has_handicap,
                interval_ms=api.port, is_direct=api.has_tls, is_offline=state.was_isolated,
                message=" ".join(f"{node}={int(answers)}" for node, answers in state.probes),
            )  # fmt: skip
        case WarningReport():
            return _Flat(
                "warning", state.key, False,
                message=f"{state.sentence}\n{state.remedy}" if state.sentence else "",
                cause=state.code, target=state.all_clear, sender=" ".join(state.witnesses),
            )  # fmt: skip
        case Arrival():
            return _Flat(
                "arrival", _DENIED if state.is_denied else _CAME_IN, False,
                heard_ms=state.reported_ms, sender=state.gate_name, car_ms=state.arrived_ms,
                plate=state.plate, detail=state.reading,
            )  # fmt: skip
        case WaitingDriver():
            return _Flat(
                "waiting", "", False,
                refusals=state.gate, plate=state.plate, detail=state.reading, cause=state.reason,
                needs_action=state.is_stranded, refused_ms=state.line_ms,
                accepted_ms=state.read_ms, is_offline=state.is_stranger, heard_ms=state.reported_ms,
            )  # fmt: skip
        case Delivery():
            return _Flat(
                "delivery", state.recipient, False,
                heard_ms=state.known_ms, accepted_ms=state.delivered_ms, refused_ms=state.failed_ms,
                sender=state.error, is_offline=state.is_permanent, car_ms=state.arrivals_ms,
                is_open=state.is_settled, needs_action=state.is_impaired,
                has_token=state.is_dropped, is_direct=state.was_interrupted,
                target=" ".join(f"{gate}:{ms}" for gate, ms in state.sent_drivers.marks),
                refusals=1,  # "This node sends messages about waiting drivers."
            )  # fmt: skip
        case _:
            return _Flat("", "", False)


def _typed(flat: _Flat) -> State:
    match flat.kind:
        case "camera":
            return CameraState(*flat[1:])
        case "endpoint" | "attached":
            offer = _CERTIFICATE.search(flat.detail)
            return EndpointState(
                flat.name, flat.is_configured,
                is_attached=flat.kind == "attached", checked_ms=flat.heard_ms,
                pulsed_ms=flat.accepted_ms, fault=flat.cause, detail=flat.detail,
                is_on=flat.is_open,
                certificate=Certificate(int(offer[1]), offer[2]) if offer else None,
            )  # fmt: skip
        case "office":
            return OfficeAddress(flat.sender)
        case "machine":
            has_api = 0 < flat.interval_ms <= PORT_MAX
            probes = (it.partition("=") for it in flat.message.split())
            return Machine(
                flat.name, flat.is_configured,
                hosts=tuple(flat.sender.split()), role=flat.cause, problem=flat.detail,
                managed_address=flat.target, has_handicap=flat.needs_action,
                api=ApiPort(flat.interval_ms, flat.is_direct) if has_api else None,
                probes=tuple((node, result == "1") for node, _, result in probes if result),
                was_isolated=flat.is_offline,
            )  # fmt: skip
        case "warning":
            sentence, _, remedy = flat.message.partition("\n")
            witnesses = tuple(flat.sender.split())
            return WarningReport(flat.name, sentence, remedy, flat.cause, flat.target, witnesses)
        case "arrival":
            return Arrival(
                flat.plate, is_denied=flat.name == _DENIED, gate_name=flat.sender,
                arrived_ms=flat.car_ms, reported_ms=flat.heard_ms, reading=flat.detail,
            )  # fmt: skip
        case "waiting":
            return WaitingDriver(
                gate=flat.refusals, plate=flat.plate, reading=flat.detail, reason=flat.cause,
                is_stranded=flat.needs_action, line_ms=flat.refused_ms, read_ms=flat.accepted_ms,
                is_stranger=flat.is_offline, reported_ms=flat.heard_ms,
            )  # fmt: skip
        case "delivery":
            marks = tuple((int(gate), int(ms)) for gate, ms in _MARK.findall(flat.target))
            return Delivery(
                flat.name, known_ms=flat.heard_ms, delivered_ms=flat.accepted_ms,
                failed_ms=flat.refused_ms, error=flat.sender, is_permanent=flat.is_offline,
                arrivals_ms=flat.car_ms, is_settled=flat.is_open, is_impaired=flat.needs_action,
                is_dropped=flat.has_token, was_interrupted=flat.is_direct,
                sent_drivers=SentDrivers(marks),
            )  # fmt: skip
        case "":
            return EmptySlot()
        case _:
            raise checks.malformed("report kind")
