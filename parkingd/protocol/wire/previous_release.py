"""Translates to and from the forms of version 0.8.0, which runs beside this version.

THIS MODULE GOES WITH THE NEXT RELEASE, together with every line that names it. The message kinds
18, 19 and 23 to 25 are then retired.

Version 0.8.0 differs in four ways:

- It forwards and delegates requests in forms that name each field. This module declares them, and
  `carpark.previous_release` translates them.
- It sends sentences without codes, and recognises them by their words. So these sentences must not
  be reworded while this module exists: those of `api.other_plates`,
  `device_refusals.certificate_offer` and `damage_repair.INCOMPLETE`.
- It sends every kind of report in one flat record, the fields of a camera, as the message kind 25.
  It relays reports in that form too, so a report may come back from it with a shorter text.
- It reads the entries of a known plate as a timeline, in which they cannot overlap. This module
  writes timelines; `core.cars.timeline` reads them, and stays.
"""

import re
from collections.abc import Mapping, Sequence, Set
from dataclasses import replace
from itertools import product
from typing import Final, NamedTuple, Self

from parkingd.core.cars.key_entries import KeyEntries, is_independent, ticket_of
from parkingd.core.cars.tickets import (
    ANY_FILE,
    BY_WORD,
    EXPLICIT,
    FILE,
    NEVER_MS,
    PERSON,
    Ticket,
    precedence,
    uncovered,
)
from parkingd.core.events.records import Listed
from parkingd.core.events.terms import Terms, group_key
from parkingd.core.lot.devices import CameraPlace
from parkingd.core.lot.gates import FencingToken
from parkingd.core.lot.groups import is_same_group
from parkingd.core.lot.levels import level_of
from parkingd.core.lot.metadata import LotMetadata
from parkingd.core.remarks import Coded
from parkingd.core.time.hybrid import physical_ms
from parkingd.core.time.ids import SEQ_MAX, Dot
from parkingd.protocol.values.addresses import PORT_MAX
from parkingd.protocol.values.frozen import frozen
from parkingd.protocol.values.limits import HOPS_MAX, RAW_LENGTH_MAX, REMAINING_MS_MAX
from parkingd.protocol.values.sent_drivers import SentDrivers
from parkingd.protocol.wire import checks, messages
from parkingd.protocol.wire import part_arrays as parts
from parkingd.protocol.wire.layout import (
    BOOLEAN,
    CODE,
    GROUP,
    INCARNATION,
    NONCE,
    PROSE,
    REQUEST,
    SEQ,
    TEXT,
    WALL_MS,
    Fields,
    Layout,
    array,
    checked,
    integer,
    layout,
    nested,
    optional,
    shortened,
    text,
    within_bytes,
)
from parkingd.protocol.wire.messages import (
    NEW_CAR,
    Earlier,
    Message,
    OldForm,
    Passage,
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
    DeliveryReport,
    EmptySlot,
    EndpointState,
    Ignored,
    MachineReport,
    OfficeAddress,
    Quality,
    State,
    WaitingDriver,
    WarningReport,
)

LEVEL: Final = 8

# --- forwarding and delegation -----------------------------------------------------------------

WARNINGS_MAX: Final = 16


@frozen
class OldEnterAsk(OldForm):
    """The form of `EnterAsk` in the previous release."""

    nonce: int
    plate: str
    gate: int
    request: bytes
    epoch: int
    owner: str
    remaining_ms: int
    seen: FencingToken | None = None
    wall_ms: int | None = None
    via: tuple[str, ...] = ()
    passage: Passage | None = None
    age_ms: int | None = None
    by: str = ""
    earlier: Earlier = NEW_CAR
    partial: str = ""


@frozen
class OldEnterAnswer(OldForm):
    """The form of `EnterAnswer` in the previous release."""

    nonce: int
    answer: str
    reason: str
    epoch: int
    owner: str
    incarnation: int
    free: int
    detail: str = ""
    hint: str = ""
    warnings: tuple[str, ...] = ()
    group: str = ""
    plate: str = ""


@frozen
class OldDelegatedRequest(OldForm):
    """The form of `DelegatedRequest` in the previous release."""

    nonce: int
    verb: str
    plate: str
    gate: int
    request: bytes
    remaining_ms: int
    wall_ms: int
    age_ms: int = 0
    time_ms: int | None = None
    seen: FencingToken | None = None
    passage: Passage | None = None
    by: str = ""
    reason: str = ""
    read_age_ms: int = 0
    partial: str = ""


@frozen
class OldDelegatedAnswer(OldForm):
    """The form of `DelegatedAnswer` in the previous release."""

    nonce: int
    answer: str
    plate: str = ""
    gate: int = 0
    warnings: tuple[str, ...] = ()
    dot: Dot | None = None
    time_ms: int | None = None
    reason: str = ""
    detail: str = ""
    hint: str = ""
    epoch: int | None = None
    owner: str | None = None
    free: int | None = None
    fence: FencingToken | None = None
    group: str = ""


def _lane_verb(value: object) -> str:
    if value in ("track", "exit", "enter", "back_out", "let_in", "pulse_gate"):
        return str(value)
    raise checks.malformed("verb")


_GATE: Final = checked(parts.gate)
_GATE_AS_TYPED: Final = integer(0, 2**31 - 1)
_OWNER: Final = checked(parts.owner)
_PASSAGE: Final = optional(checked(parts.passage))
_WARNINGS: Final = array(lambda item: checks.text(item, "warning"), WARNINGS_MAX, shortened)

ENTER_ASK: Final[Layout[Message]] = layout(
    OldEnterAsk, 8,
    nonce=NONCE, plate=text(RAW_LENGTH_MAX), gate=_GATE, request=REQUEST,
    epoch=SEQ, owner=_OWNER, remaining_ms=integer(0, REMAINING_MS_MAX),
    seen=optional(checked(parts.fencing_token)), wall_ms=optional(WALL_MS),
    via=array(checks.name, HOPS_MAX), passage=_PASSAGE, age_ms=optional(WALL_MS), by=TEXT,
    earlier=nested(layout(messages.Earlier, 0, key=TEXT, denial=CODE)),
    partial=text(RAW_LENGTH_MAX),
)  # fmt: skip
ENTER_ANSWER: Final[Layout[Message]] = layout(
    OldEnterAnswer, 10,
    nonce=NONCE, answer=CODE, reason=CODE, epoch=SEQ, owner=_OWNER, incarnation=INCARNATION,
    free=integer(-SEQ_MAX, SEQ_MAX), detail=PROSE, hint=PROSE,
    warnings=_WARNINGS, group=GROUP, plate=TEXT,
)  # fmt: skip
DELEGATED_REQUEST: Final[Layout[Message]] = layout(
    OldDelegatedRequest, 7,
    nonce=NONCE, verb=checked(_lane_verb), plate=text(RAW_LENGTH_MAX), gate=_GATE_AS_TYPED,
    request=REQUEST, remaining_ms=integer(0, REMAINING_MS_MAX), wall_ms=WALL_MS,
    age_ms=WALL_MS, time_ms=optional(WALL_MS), seen=optional(checked(parts.fencing_token)),
    passage=_PASSAGE, by=TEXT, reason=TEXT, read_age_ms=WALL_MS, partial=text(RAW_LENGTH_MAX),
)  # fmt: skip
DELEGATED_ANSWER: Final[Layout[Message]] = layout(
    OldDelegatedAnswer, 2,
    nonce=NONCE, answer=CODE, plate=TEXT, gate=_GATE_AS_TYPED, warnings=_WARNINGS,
    dot=optional(checked(parts.last_dot)), time_ms=optional(WALL_MS), reason=CODE, detail=PROSE,
    hint=PROSE, epoch=optional(SEQ), owner=optional(_OWNER),
    free=optional(integer(-SEQ_MAX, SEQ_MAX)), fence=optional(checked(parts.fencing_token)),
    group=GROUP,
)  # fmt: skip

# --- sentences ---------------------------------------------------------------------------------

_INCOMPLETE: Final = "its record is incomplete"
_CERTIFICATE: Final = re.compile(r'port ([0-9]{1,5}) has fingerprint = "([0-9a-f]{64})"$')


def with_codes(message: Message) -> Message:
    """A received message, with the codes of its sentences if it has come without them."""
    if isinstance(message, SnapshotAbort) and message.reason == _INCOMPLETE:
        return replace(message, is_incomplete=True)
    return message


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
    return DeviceReport(*report) if level <= LEVEL else report


def without_machine_texts(state: State) -> State:
    """Clear the texts that version 0.8.0 clears at a `forget`, although they contain no plate. The
    node of that machine then sends a new version of its report, which restores the texts at the
    members with 0.8.0."""
    return state._replace(problem="", probes=()) if isinstance(state, MachineReport) else state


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
        case MachineReport():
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
        case DeliveryReport():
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
            return MachineReport(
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
            return DeliveryReport(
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


# --- the list of known plates ------------------------------------------------------------------

UPGRADE_FIRST: Final = "upgrade_first"
_PERIODS_MAX: Final = 16
"""The maximum number of entries of a plate in version 0.8.0, whose decisions slow down with the
square of that number."""


class OldMembers(NamedTuple):
    """The members that run version 0.8.0, or are absent with it. While there is one, a node stores
    the entries of a plate as a timeline."""

    names: tuple[str, ...]

    @classmethod
    def of(cls, metadata: LotMetadata, running: Mapping[str, int], own_name: str) -> Self | None:
        """Find the members with version 0.8.0; None if there is none. ``running`` has the level
        from the hello of each running member, which is newer than the replicated state."""
        roster = metadata.names.keys() - metadata.released
        recorded = {metadata.name_of(it) for it in roster if level_of(metadata, it) <= LEVEL}
        names = recorded - {own_name, *running} | {it for it in running if running[it] <= LEVEL}
        return cls(tuple(sorted(names))) if names else None

    @property
    def booking_clipped(self) -> str:
        """The warning that other entries take a part of a booking's time."""
        return self._upgrade_first("the booking is clipped, because it overlaps another entry")

    def storable(
        self, view: KeyEntries, wanted: list[Ticket], elsewhere: Sequence[Ticket], now_ms: int
    ) -> list[Ticket]:
        """The timeline for the wanted entries of a key. A new block takes the time of tickets, and
        a booking yields to every other entry. Raises ValueError for any other overlap.
        ``elsewhere``: the entries of the other keys that may be the same car."""
        before = view.tickets(now_ms)
        wanted = [_with_old_source(it) if it not in before else it for it in wanted]
        new = [it for it in wanted if it not in before]
        if not new and any(map(is_independent, view.stored)):
            return wanted
        running = [it for it in wanted if it.end > now_ms]
        if not running:
            return sorted(wanted, key=lambda it: it.end)[-1:]
        fixed = sorted((it for it in running if not it.booked), key=lambda it: it not in new)
        fixed.sort(key=_strength)
        expired = [
            ticket
            for ticket in map(ticket_of, unchanged_entries(view, {*wanted} - {*running}, now_ms))
            if all(ticket.end <= it.start for it in fixed)
        ]
        bookings = _bookings_in_order(before, running, new)
        parts = _without_overlaps([*fixed, *expired, *bookings], now_ms)
        is_too_long = len(parts) > max(len(before), _PERIODS_MAX)
        if _has_conflict(fixed, new, elsewhere, now_ms):
            raise ValueError(self._upgrade_first("the entries of this plate would overlap"))
        if is_too_long and not all(it.is_denied for it in new):
            raise ValueError(
                self._upgrade_first(f"the plate would have over {_PERIODS_MAX} entries")
            )
        return [*expired, *parts]

    def _upgrade_first(self, start: str) -> str:
        names = ", ".join(self.names)
        text = (
            f"{start}, and {names} still has version 0.8.0: upgrade it first, or run"
            f" `parkingd-ctl members forget {self.names[0]}` if it will not return"
        )
        return Coded(text, UPGRADE_FIRST, names=names)


def unchanged_entries(view: KeyEntries, wanted: Set[Ticket], now_ms: int) -> list[Listed]:
    """The stored entries that can stay as they are in the wanted timeline.

    Two kinds of entries cannot stay. An entry that the old timeline has shortened would regain its
    original dates. An entry that a fast clock has stamped could hide a new entry.
    """
    stored = {it for it in view.stored if is_independent(it) or physical_ms(it.time) <= now_ms}
    return [it for it, ticket in view.applying if ticket in wanted and it in stored]


def stored_terms(entry: Ticket) -> Terms:
    """The terms of this entry in a timeline."""
    terms = _with_old_source(entry).terms
    if terms.block_source.startswith(FILE):
        return terms._replace(block_source=BY_WORD, timeline_owner=terms.block_source)
    return terms


class ListedTimelines:
    """The columns of one page of `list` that a client of version 0.8.0 reads. That client ends
    each entry of a row where the next one begins."""

    def __init__(self) -> None:
        self.periods: list[tuple[object, ...]] = []
        """For each row with further entries: its index, and the `Ticket.known_values` of those
        entries."""
        self.sources: list[tuple[object, ...]] = []
        """The index of a row, and the `Ticket.block_source` of each of its entries."""

    def first_entries(self, index: int, entries: list[Ticket], now_ms: int) -> list[Ticket]:
        """The entry for each row of a plate, whose first row has this index.

        A plate has one row, in which each entry has the dates on which it decides. If days and
        hours make that impossible, each entry gets a row. The blocks then come last, because an
        import of that version sees only the last row."""
        if len(entries) == 1 and not entries[0].block_source:
            return entries
        timelines = [entries[:1]]
        if len(entries) > 1 and (running := [it for it in entries if it.end > now_ms]):
            running.sort(key=_strength)
            if any(_hides_hours(it, running[n + 1 :], now_ms) for n, it in enumerate(running)):
                timelines = [[it] for it in sorted(running, key=lambda it: it.is_denied)]
            else:
                timelines = [_without_overlaps(running, now_ms)]
        for row, (first, *later) in enumerate(timelines, index):
            if later:
                self.periods.append((row, *(it.known_values for it in later)))
            if any(it.block_source for it in (first, *later)):
                self.sources.append((row, *(it.block_source for it in (first, *later))))
        return [it[0] for it in timelines]


def _with_old_source(entry: Ticket) -> Ticket:
    old = {PERSON: EXPLICIT, ANY_FILE: BY_WORD}.get(entry.block_source)
    return entry._replace(block_source=old) if old else entry


def _strength(entry: Ticket) -> tuple[object, ...]:
    """The sort key of `precedence`, except that a block that applies at all hours comes before the
    other blocks."""
    return not entry.is_denied or entry.terms.is_weekly, precedence(entry)


def _hides_hours(entry: Ticket, weaker: Sequence[Ticket], now_ms: int) -> bool:
    """Whether a weaker entry decides outside this entry's hours. A timeline cannot express that."""
    return entry.terms.is_weekly and any(entry.overlaps(it, now_ms) for it in weaker)


def _has_conflict(
    fixed: Sequence[Ticket], new: Sequence[Ticket], elsewhere: Sequence[Ticket], now_ms: int
) -> bool:
    """Whether these entries cannot be stored as a timeline. That is so if an entry would lose time
    to anything but a new block, or if version 0.8.0 would let a new ticket override a block. The
    entries are ordered by `_strength`."""
    for index, entry in enumerate(fixed):
        weaker = fixed[index + 1 :]
        if entry.is_denied and not entry.terms.is_weekly:
            weaker = [it for it in weaker if not it.is_denied and entry not in new]
        if any(entry.overlaps(it, now_ms) for it in weaker):
            return True
    blocks = [it for it in elsewhere if it.is_denied]
    return any(it.overlaps(block, now_ms) for it in new if it.is_plain_ticket for block in blocks)


def _bookings_in_order(
    before: Sequence[Ticket], running: Sequence[Ticket], new: Sequence[Ticket]
) -> list[Ticket]:
    """Sort the bookings by their priority where their times overlap.

    A new booking yields to the bookings of other groups. Within a group, the later start comes
    first. The time of a cancelled booking returns to the other bookings that asked for it.
    """
    bookings = [it for it in running if it.booked]
    gone = [it for it in before if it.booked and it not in running]
    for heir, freed in product(list(bookings), gone):
        asked = heir.booked
        assert asked is not None
        span = max(freed.start, asked.from_ms), min(freed.end, asked.until_ms or NEVER_MS)
        if span[0] < span[1] and asked != freed.booked and is_same_group(heir.group, freed.group):
            bookings.append(heir.during(span))
    new_groups = {group_key(it.group) for it in new if it.booked}
    return sorted(bookings, key=lambda it: (group_key(it.group) in new_groups, -it.asked_start))


def _without_overlaps(entries: Sequence[Ticket], now_ms: int) -> list[Ticket]:
    """Cut each entry down to its unexpired parts that no earlier entry in the list covers. The
    result is ordered by start."""
    parts: list[Ticket] = []
    earlier: list[tuple[int, int, Ticket]] = []
    for entry in entries:
        start, end = entry.start, entry.end
        obstacles = [it for since, until, it in earlier if since < end and start < until]
        parts += [entry.during(it) for it in uncovered((start, end), obstacles) if it[1] > now_ms]
        earlier.append((start, end, entry))
    return sorted(parts, key=lambda it: it.start)
