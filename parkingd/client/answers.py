"""Answers as typed objects: the JSON objects of `parkingd-ctl --json`, field by field.

A time is a `datetime` in UTC, and a list is a tuple. `docs/reference/json.md` describes the fields.
A field that the daemon does not send has its default, and an unknown field is ignored.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field, fields, is_dataclass
from datetime import datetime
from functools import cache
from types import UnionType
from typing import (
    Any,
    Final,
    cast,
    get_args,
    get_origin,
    get_type_hints,
)

from parkingd.peers.secrets.invitation import joining_command

Dot = tuple[str, int]
"""The id of an event: a replica and a sequence number."""

Fence = tuple[int, str, str]
"""Epoch, score and owner. Of two fences of one gate, the greater is the later one."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Answer:
    """The fields that every answer has."""

    node: str
    """The node that answered."""
    at: datetime
    """The time of the answer."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ListAnswer[T](Answer):
    """An answer with a list of ``items``. It supports iteration, `len` and indexing."""

    items: tuple[T, ...]

    def __iter__(self) -> Iterator[T]:
        return iter(self.items)

    def __len__(self) -> int:
        return len(self.items)

    def __getitem__(self, place: int) -> T:
        return self.items[place]


# --- generated from parkingd.carpark.api.outcomes by python -m tools.docs: do not edit


@dataclass(frozen=True, slots=True, kw_only=True)
class Entry(Answer):
    """A car was recorded as inside."""

    plate: str
    gate: int
    dot: Dot
    time: datetime
    warnings: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Decision(Answer):
    """The decision of a gate's owner about a car, or the reason why no owner decided. It is true if
    the car was admitted."""

    decision: str
    reason: str
    plate: str
    gate: int
    epoch: int | None
    owner: str | None
    free: int | None
    fence: Fence | None = None
    warnings: tuple[str, ...] = ()
    hint: str = ""
    group: str = ""
    request: str | None = None
    barrier: str | None = None

    def __bool__(self) -> bool:
        return self.decision == "admitted"


@dataclass(frozen=True, slots=True, kw_only=True)
class WeeklyHours:
    """The days and hours at which a mode applies."""

    value: str
    days: str
    hours: str
    zone: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Gate:
    """One gate as this node sees it."""

    gate: int
    owner: str | None
    epoch: int
    state: str
    claims: tuple[str, ...]
    target: str | None = None
    mode: str = "auto"
    mode_reason: str = ""
    name: str = ""
    mode_source: str | None = None
    mode_until: datetime | None = None
    mode_next: str | None = None
    timetable: tuple[WeeklyHours, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class GateList(ListAnswer[Gate]):
    """All gates, by number."""

    items: tuple[Gate, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Exit(Answer):
    """A car was recorded as gone."""

    plate: str
    gate: int
    matched: str
    stay_s: float | None
    dot: Dot
    warnings: tuple[str, ...] = ()
    barrier: str | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class HolidayRow:
    """Consecutive holidays."""

    first: str
    last: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Thresholds:
    """When a lot becomes almost full or full, and when it ceases to be, in percent of the
    spaces."""

    almost_full: int = 90
    almost_full_clear: int = 88
    full: int = 100
    full_clear: int = 100


@dataclass(frozen=True, slots=True, kw_only=True)
class GroupSpaces:
    """A group with reserved spaces."""

    group: str
    spaces: int
    inside: int


@dataclass(frozen=True, slots=True, kw_only=True)
class CountParts:
    """The parts of the count: ``inside`` is ``recorded - probably_gone + without_plate``."""

    recorded: int = 0
    probably_gone: int = 0
    without_plate: int = 0
    reserved: int = 0
    counted_by_hand: int | None = None
    counted_at: datetime | None = None
    loop_errors_add_up: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class GroupLimit:
    """A group with a limit."""

    group: str
    limit: int
    used: int
    beyond: int
    freed: int = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class LotCounts:
    """The occupancy of the lot, and the state that signs show."""

    lot: str
    spaces: int
    inside: int
    listed: int = 0
    free: int
    overbooked: int
    state: str
    admission: str
    admit: str = "all"
    admit_source: str | None = None
    admit_until: datetime | None = None
    admit_hours: WeeklyHours | None = None
    admit_timetable: tuple[WeeklyHours, ...] = ()
    holidays: tuple[HolidayRow, ...] = ()
    is_holiday: bool = False
    closed_to_visitors: bool = False
    needs_version: str | None = None
    thresholds: Thresholds | None = None
    kept: Mapping[str, int] = field(default_factory=dict)
    groups: tuple[GroupSpaces, ...] = ()
    free_for_all: int | None = None
    gate_names: Mapping[str, str] = field(default_factory=dict)
    time_zone: str | None = None
    time_zone_rule: str | None = None
    conflicts: int
    conflict_plates: tuple[str, ...]
    warnings: tuple[str, ...] = ()
    parts: CountParts | None = None
    limits: tuple[GroupLimit, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Stay:
    """A car that is inside."""

    plate: str
    since: datetime
    gate: int
    entered_at_node: str
    dot: Dot
    conflict: bool
    text: str | None = None
    settle: str | None = None
    probably_gone: bool | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class VehicleList(ListAnswer[Stay]):
    """All cars that are inside, one item per stay."""

    items: tuple[Stay, ...]
    warnings: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Vehicle(ListAnswer[Stay]):
    """The stays of one plate. It is true if the car is inside."""

    plate: str
    inside: bool
    items: tuple[Stay, ...]
    warnings: tuple[str, ...] = ()

    def __bool__(self) -> bool:
        return self.inside


@dataclass(frozen=True, slots=True, kw_only=True)
class ConflictStay:
    """One of the stays of a plate that is inside more than once."""

    since: datetime
    gate: int
    entered_at_node: str
    dot: Dot
    settle: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Conflict:
    """A plate that is inside more than once."""

    plate: str
    stays: tuple[ConflictStay, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class ConflictList(ListAnswer[Conflict]):
    """The plates that are inside more than once, each with its stays."""

    items: tuple[Conflict, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class UnmatchedExit:
    """An exit that matched no car, and the cars inside with similar plates."""

    plate: str
    time: datetime
    gate: int
    node: str
    dot: Dot
    alike: tuple[Stay, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class UnmatchedList(ListAnswer[UnmatchedExit]):
    """Exits that matched no car and are not settled."""

    items: tuple[UnmatchedExit, ...]
    warnings: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class LaterPeriod:
    """A ticket or a block of a known plate."""

    access: str
    until: datetime | None
    group: str
    reason: str
    valid_from: datetime | None
    days: str
    hours: str
    zone: str
    permit: str
    holder: str
    block_source: str | None = None
    is_booking: bool | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Booking:
    """What a `list_add` with ``only_group`` has asked for. Its start names the booking."""

    group: str
    valid_from: datetime
    until: datetime | None
    is_complete: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class ListedPlate:
    """A known plate, with the entry that decides now, or else its next or last ticket."""

    plate: str
    access: str
    until: datetime | None
    group: str
    reason: str
    by: str
    time: datetime
    valid_from: datetime | None = None
    days: str = ""
    hours: str = ""
    zone: str = ""
    permit: str = ""
    holder: str = ""
    block_source: str | None = None
    is_booking: bool | None = None
    later: tuple[LaterPeriod, ...] = ()
    bookings: tuple[Booking, ...] | None = None
    ticket_ends: datetime | None = None
    state: str | None = None
    is_inside: bool | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Outlook:
    """What the list of known plates means for one car."""

    state: str
    until: datetime | None
    next_state: str | None


@dataclass(frozen=True, slots=True, kw_only=True)
class PlateList(ListAnswer[ListedPlate]):
    """The list of known plates."""

    items: tuple[ListedPlate, ...]
    outlook: Outlook | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Member:
    """One member as this node sees it."""

    name: str
    state: str
    replica: str
    incarnation: int
    address: str | None
    last_heard_s: float
    rtt_ms: float | None
    gates: int
    version: str
    events_behind: int | None = None
    synced_s: float | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class MemberList(ListAnswer[Member]):
    """The node itself first, then the other members by name."""

    items: tuple[Member, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class GateCounts:
    """The object ``gates`` of `Status`."""

    total: int
    owned: tuple[int, ...]
    unowned: tuple[int, ...]
    contested: tuple[int, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class VersionNodes:
    """The nodes that run one version."""

    version: str
    nodes: tuple[str, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Majority:
    """The quorum of the admission mode `strong`, as this node sees it."""

    heard: bool
    round_ms: int | None
    behind: int
    exits_waiting: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Verdict:
    """Whether an operator has to act."""

    state: str
    text: str


@dataclass(frozen=True, slots=True, kw_only=True)
class PastState:
    """Whether this node has the journal lines and the counts of the other nodes."""

    complete: bool
    text: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Status(Answer):
    """The state of this node and its cluster."""

    replica: str
    incarnation: int
    cluster: str
    uptime_s: float
    synced: bool
    ready: bool
    root: str | None
    lot: LotCounts | None
    members: Mapping[str, int]
    gates: GateCounts
    warnings: tuple[str, ...] = ()
    counters: Mapping[str, int]
    journal: Mapping[str, int]
    versions: tuple[VersionNodes, ...] = ()
    majority: Majority | None = None
    warning_codes: tuple[str, ...] = ()
    warning_remedies: tuple[str, ...] = ()
    verdict: Verdict | None = None
    past: PastState | None = None
    failover: Verdict | None = None
    address_roles: Mapping[str, str] = field(default_factory=dict)
    isolated_s: float | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Isolation(Answer):
    """Whether `isolate` cuts this node off from its peers."""

    isolated_s: float | None


@dataclass(frozen=True, slots=True, kw_only=True)
class EqualNodes:
    """Nodes whose states are equal."""

    root: str
    nodes: tuple[str, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Digest(ListAnswer[EqualNodes]):
    """The state checksums of all members, and the members that did not answer."""

    items: tuple[EqualNodes, ...]
    unreachable: tuple[str, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Replica:
    """The replica of one node, as that node has last reported it."""

    name: str
    replica: str
    member_state: str
    state: str
    lacks: int | None = None
    age_s: float | None = None
    root: str | None = None
    vector: Mapping[str, int] = field(default_factory=dict)
    missing: Mapping[str, int] = field(default_factory=dict)


@dataclass(frozen=True, slots=True, kw_only=True)
class Delivery:
    """Consecutive events of one origin that reached the answering node by the same path."""

    origin: str
    replica: str
    first: int
    last: int
    path: str
    age_s: float


@dataclass(frozen=True, slots=True, kw_only=True)
class Retained:
    """Data that is kept until the disk of every member has it."""

    kept: int
    waits_for: Mapping[str, int]


@dataclass(frozen=True, slots=True, kw_only=True)
class ReplicaList(ListAnswer[Replica]):
    """The version vectors of all nodes by name, how events arrive here, and what is kept."""

    items: tuple[Replica, ...]
    origins: tuple[str, ...]
    old_ids: int
    received: Mapping[str, int]
    deliveries: tuple[Delivery, ...]
    log: Retained
    tombstones: Retained


@dataclass(frozen=True, slots=True, kw_only=True)
class Candidate:
    """One address that discovery proposed."""

    source: str
    address: str
    name: str | None
    state: str
    detail: str


@dataclass(frozen=True, slots=True, kw_only=True)
class CandidateList(ListAnswer[Candidate]):
    """The addresses that discovery found, with the state of each."""

    items: tuple[Candidate, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class DeviceRefusal:
    """The last message of a device that a node has refused."""

    time: datetime
    node: str
    sender: str
    cause: str
    reason: str
    hint: str
    ongoing: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class IgnoredRow:
    """The readings of a camera that were ignored for one cause."""

    cause: str
    reason: str
    readings: int
    time: datetime


@dataclass(frozen=True, slots=True, kw_only=True)
class Camera:
    """One camera, or a refused sender that may be one. `forget` clears the plate and message."""

    name: str
    state: str
    nodes: tuple[str, ...]
    last_heard: datetime | None
    heard_by: str | None
    sender: str | None
    last_car: datetime | None
    plate: str | None
    heartbeat_s: float | None
    clock_offset_s: float | None
    refusal: DeviceRefusal | None
    message: str | None
    cars: int = 0
    exits: int = 0
    unreadable_share: float | None = None
    unmatched_share: float | None = None
    ignored: tuple[IgnoredRow, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraList(ListAnswer[Camera]):
    """The cameras of all nodes."""

    items: tuple[Camera, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Remark:
    """A sentence of the answer, with a code and values from which a program can translate it."""

    code: str
    text: str
    values: Mapping[str, str | int]


@dataclass(frozen=True, slots=True, kw_only=True)
class Device:
    """One device, as one node sees it."""

    device: str
    type: str
    address: str
    node: str | None
    state: str
    reason: str
    remark: Remark | None = None
    time: datetime | None


@dataclass(frozen=True, slots=True, kw_only=True)
class DeviceList(ListAnswer[Device]):
    """All devices, with one row for each node."""

    items: tuple[Device, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class DeviceChange:
    """What `devices apply` does to one table."""

    device: str
    change: str
    what: str


@dataclass(frozen=True, slots=True, kw_only=True)
class DeviceChangeList(ListAnswer[DeviceChange]):
    """The tables that differ from those of the car park."""

    items: tuple[DeviceChange, ...]
    dry_run: bool
    warnings: tuple[str, ...] = ()
    remarks: tuple[Remark, ...] = ()
    removed: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class DeviceTable:
    """One table of the file of devices."""

    name: str
    json: str
    has_password: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class DeviceFile(Answer):
    """The devices as `devices apply` reads them."""

    file: str
    tables: tuple[DeviceTable, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class EndpointRow:
    """The last contact of one node with a barrier, a sign or the MQTT broker."""

    name: str
    node: str
    state: str
    reason: str
    remark: Remark | None = None
    checked: datetime | None


@dataclass(frozen=True, slots=True, kw_only=True)
class EndpointList(ListAnswer[EndpointRow]):
    """The state of a device at every node."""

    items: tuple[EndpointRow, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class RecipientRow:
    """A recipient of notifications, and the last attempt to reach it. Its URL is never shown."""

    name: str
    service: str
    warnings: bool
    blocked: bool
    marked: str
    state: str
    node: str | None
    checked: datetime | None
    reason: str
    waiting: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class RecipientList(ListAnswer[RecipientRow]):
    """The recipients of notifications."""

    items: tuple[RecipientRow, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Setting:
    """One setting of the lot, and its last change."""

    key: str
    value: int | str
    old: int | str | None
    by: str | None
    time: datetime | None
    reason: str
    source: str | None = None
    until: datetime | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class SettingList(ListAnswer[Setting]):
    """All settings in a fixed order, the modes and names of gates at the end."""

    items: tuple[Setting, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Token(Answer):
    """A new token. No node can show it again."""

    name: str
    role: str
    token: str


@dataclass(frozen=True, slots=True, kw_only=True)
class TokenRow:
    """One token, without its secret."""

    name: str
    role: str
    source: str
    created: datetime | None
    by: str


@dataclass(frozen=True, slots=True, kw_only=True)
class TokenList(ListAnswer[TokenRow]):
    """The tokens that have not been removed, by name."""

    items: tuple[TokenRow, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class UserLink(Answer):
    """An account that has no password yet."""

    name: str
    role: str
    link: str
    until: datetime
    warnings: tuple[str, ...] = ()
    remarks: tuple[Remark, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class UserRow:
    """One account."""

    name: str
    role: str
    has_password: bool
    created: datetime | None
    by: str


@dataclass(frozen=True, slots=True, kw_only=True)
class UserList(ListAnswer[UserRow]):
    """The accounts that have not been removed, by name."""

    items: tuple[UserRow, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Revocation(Answer):
    """The removal of the tokens or the accounts of one name."""

    name: str
    removed: int
    lacking: tuple[str, ...] = ()
    warnings: tuple[str, ...] = ()
    remarks: tuple[Remark, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class SettingChange:
    """One setting: its old and its new value."""

    key: str
    old: int | str
    new: int | str


@dataclass(frozen=True, slots=True, kw_only=True)
class PlateEntry:
    """An entry in the response to a change of its plate."""

    access: str
    until: datetime | None
    group: str
    reason: str
    valid_from: datetime | None
    days: str
    hours: str
    zone: str
    permit: str
    holder: str
    block_source: str | None = None
    is_booking: bool | None = None
    plate: str
    decides: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class Change(Answer):
    """The result of a repair, a removal, a change of a setting, or forgetting a member."""

    closed: tuple[Dot, ...]
    created: tuple[Dot, ...]
    warnings: tuple[str, ...] = ()
    remarks: tuple[Remark, ...] = ()
    what: str = ""
    settings: tuple[SettingChange, ...] = ()
    entries: tuple[PlateEntry, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class FailedRow:
    """A row that was not imported, and why."""

    line: int
    reason: str
    remark: Remark | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class SkippedRows:
    """Valid rows that changed nothing, and why."""

    reason: str
    lines: tuple[int, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class ImportResult(Answer):
    """Counts of one import request."""

    accepted: int
    skipped: int
    failed: tuple[FailedRow, ...]
    failed_count: int
    warnings: tuple[str, ...] = ()
    remarks: tuple[Remark, ...] = ()
    skipped_rows: tuple[SkippedRows, ...] = ()
    entered_again: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Condition:
    """One condition of a wait, and its value at the end."""

    condition: str
    met: bool
    value: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Wait(Answer):
    """Whether all conditions were met before the deadline. It is true if all conditions were
    met."""

    met: bool
    conditions: tuple[Condition, ...]

    def __bool__(self) -> bool:
        return self.met


@dataclass(frozen=True, slots=True, kw_only=True)
class Left(Answer):
    """The node has left. ``safe_with`` is a node that has all its events on disk; None: there was
    no other node."""

    final_seq: int
    safe_with: str | None


@dataclass(frozen=True, slots=True, kw_only=True)
class Join(Answer):
    """The answer of `join`."""

    address: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Version(Answer):
    """The answer of `version`."""

    version: str
    wire: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Period:
    """The traffic of one hour, day or month."""

    begins: datetime
    entries: int
    exits: int
    denied: int
    mean_stay_s: int | None
    peak: int | None = None
    gate: int | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class ReportTotal:
    """The traffic of all periods of a report."""

    entries: int
    exits: int
    denied: int
    mean_stay_s: int | None
    peak: int | None


@dataclass(frozen=True, slots=True, kw_only=True)
class Report(ListAnswer[Period]):
    """The traffic of each hour, day or month."""

    by: str
    known_since: datetime | None
    items: tuple[Period, ...]
    total: ReportTotal


@dataclass(frozen=True, slots=True, kw_only=True)
class GroupTraffic:
    """How the cars of one group have used the car park in a period."""

    group: str | None
    entries: int
    hours: float
    peak: int
    inside: int
    inside_hours: float
    no_exit: int


@dataclass(frozen=True, slots=True, kw_only=True)
class GroupReport(ListAnswer[GroupTraffic]):
    """The entries, hours parked and peak of each group."""

    since: datetime
    until: datetime
    known_since: datetime | None
    groups_since: datetime | None
    is_copying: bool
    items: tuple[GroupTraffic, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Finding:
    """One result of a check."""

    check: str
    state: str
    code: str
    text: str
    remedy: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Checkup(ListAnswer[Finding]):
    """The answer of `doctor`."""

    state: str
    items: tuple[Finding, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class TrialReading:
    """What a camera's message says of one car, or that it reports none."""

    meaning: str
    verb: str | None
    plate: str | None
    gate: int | None
    time: datetime | None
    why: tuple[str, ...]
    hint: str


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraTrial(ListAnswer[TrialReading]):
    """What a camera's message would record."""

    camera: str
    items: tuple[TrialReading, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class GateEvent:
    """A car at a gate: it was admitted, tracked or denied, or it left. A stranded car without such
    a line has the type ``barrier_failed``."""

    time: datetime
    type: str
    plate: str | None = None
    text: str | None = None
    gate: int | None = None
    member: str | None = None
    replica: str | None = None
    dot: Dot | None = None
    reason: str | None = None
    request: str | None = None
    more: int | None = None
    by: str | None = None
    author: str | None = None
    cause: str | None = None
    permit: str | None = None
    used_by: str | None = None
    moved_to: str | None = None
    blocked: bool | None = None
    matched: str | None = None
    stay_s: int | None = None
    was: str | None = None
    after_ms: int | None = None
    what: str | None = None
    closed: int | None = None
    stays: int | None = None
    access: str | None = None
    group: str | None = None
    holder: str | None = None
    limit: int | None = None
    direction: str | None = None
    inside: int | None = None
    spaces: int | None = None
    gates: int | None = None
    admission: str | None = None
    owner: str | None = None
    epoch: int | None = None
    target: str | None = None
    claims: tuple[str, ...] | None = None
    key: str | None = None
    old: int | str | None = None
    new: int | str | None = None
    superseded_by: int | str | None = None
    until_ms: int | None = None
    hours: str | None = None
    verb: str | None = None
    name: str | None = None
    ephemeral: bool | None = None
    fenced: str | None = None
    forgotten: str | None = None
    returned: str | None = None
    code: str | None = None
    journal: str | None = None
    first: int | None = None
    count: int | None = None
    inside_since: datetime | None = None
    used_since: datetime | None = None
    barrier: str | None = None
    barrier_reason: str | None = None
    barrier_time: datetime | None = None
    listed: ListedPlate | None = None
    alike: tuple[ListedPlate, ...] | None = None
    has_passed: bool | None = None
    is_waiting: bool | None = None
    picture: str | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class PastEvent:
    """An event of the combined journal of all nodes. It has the fields of its ``type``, as in the
    journal."""

    time: datetime
    type: str
    plate: str | None = None
    text: str | None = None
    gate: int | None = None
    member: str | None = None
    replica: str | None = None
    dot: Dot | None = None
    reason: str | None = None
    request: str | None = None
    more: int | None = None
    by: str | None = None
    author: str | None = None
    cause: str | None = None
    permit: str | None = None
    used_by: str | None = None
    moved_to: str | None = None
    blocked: bool | None = None
    matched: str | None = None
    stay_s: int | None = None
    was: str | None = None
    after_ms: int | None = None
    what: str | None = None
    closed: int | None = None
    stays: int | None = None
    access: str | None = None
    group: str | None = None
    holder: str | None = None
    limit: int | None = None
    direction: str | None = None
    inside: int | None = None
    spaces: int | None = None
    gates: int | None = None
    admission: str | None = None
    owner: str | None = None
    epoch: int | None = None
    target: str | None = None
    claims: tuple[str, ...] | None = None
    key: str | None = None
    old: int | str | None = None
    new: int | str | None = None
    superseded_by: int | str | None = None
    until_ms: int | None = None
    hours: str | None = None
    verb: str | None = None
    name: str | None = None
    ephemeral: bool | None = None
    fenced: str | None = None
    forgotten: str | None = None
    returned: str | None = None
    code: str | None = None
    journal: str | None = None
    first: int | None = None
    count: int | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class OfficeGate:
    """One gate: its fields in `gates`, its devices and its latest cars."""

    gate: int
    name: str
    owner: str | None
    epoch: int
    state: str
    claims: tuple[str, ...]
    target: str | None
    mode: str
    mode_reason: str
    mode_by: str | None
    mode_since: datetime | None
    direction: str | None
    has_barrier: bool
    entries_today: int
    exits_today: int
    cars: tuple[GateEvent, ...]
    mode_source: str | None = None
    mode_until: datetime | None = None
    mode_next: str | None = None
    timetable: tuple[WeeklyHours, ...] = ()
    last_opened: datetime | None = None
    corrections: tuple[PastEvent, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class OfficeWarning:
    """One warning of `status`."""

    code: str
    text: str
    remedy: str
    values: Mapping[str, str | int]
    severity: str = "warning"
    device: str | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class OfficeMember:
    """One node."""

    name: str
    state: str
    office: str | None


@dataclass(frozen=True, slots=True, kw_only=True)
class Office(Answer):
    """Everything that the first view of the office shows."""

    title: str
    api_url: str | None
    lot: LotCounts | None
    gates: tuple[OfficeGate, ...]
    devices: tuple[Device, ...]
    warnings: tuple[OfficeWarning, ...]
    changes: tuple[PastEvent, ...]
    members: tuple[OfficeMember, ...]
    has_journal: bool
    shared_api_url: str | None = None
    shared_office_url: str | None = None
    has_pictures: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class FoundPlate:
    """One plate that a search has found."""

    plate: str
    text: str | None
    match: str
    inside_since: datetime | None
    listed: ListedPlate | None
    last: GateEvent | None
    probably_gone: bool | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class SearchResult(ListAnswer[FoundPlate]):
    """The plates that were found: the best match first, then the most recently seen."""

    items: tuple[FoundPlate, ...]
    more: bool
    has_journal: bool


# --- end of the generated classes


@dataclass(frozen=True, slots=True, kw_only=True)
class Lot(LotCounts):
    """The answer of `lot`."""

    node: str
    """The node that answered."""
    at: datetime
    """The time of the answer."""


# --- classes without an outcome -------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class PastCar:
    """A car that entered at ``time``, left at ``exit_time``, or both: for `import_cars`."""

    plate: str
    gate: int
    time: datetime | None = None
    exit_time: datetime | None = None


@dataclass(frozen=True, slots=True)
class KnownPlate:
    """An entry for `list_plates`. The fields are the arguments of `list_plate`."""

    plate: str
    group: str = ""
    until: datetime | None = None
    deny: bool = False
    reason: str = ""
    valid_from: datetime | None = None
    days: str = ""
    hours: str = ""
    zone: str = ""
    permit: str = ""
    holder: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Invitation(Answer):
    """The answer of `invite`. It contains the cluster's secret cookie."""

    invitation: str = field(repr=False)
    cluster: str
    addresses: tuple[str, ...]
    until: datetime

    def command(self, name: str) -> str:
        """The shell command that starts a new node with this name on another machine."""
        return joining_command(name, self.cluster, self.invitation)


@dataclass(frozen=True, slots=True, kw_only=True)
class Backup(Answer):
    """The answer of `backup`."""

    path: str
    bytes: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Event:
    """An event from the journal of the node."""

    seq: int
    time: datetime
    type: str
    plate: str | None = None
    gate: int | None = None
    member: str | None = None
    replica: str | None = None
    dot: Dot | None = None
    reason: str | None = None
    request: str | None = None
    more: Mapping[str, Any] = field(default_factory=dict)
    """The fields that only this type of event has, such as ``matched``."""
    text: str | None = None
    """The plate as it was given, if that has letters which ``plate`` lacks; or the message of a
    warning. It is in ``more`` too."""
    stay_s: int | None = None
    """For ``exited``: how long the car has stayed, if that is known. It is in ``more`` too."""


# --- from JSON -----------------------------------------------------------------------------------

type _Reader = Callable[[Any], Any]

_ENVELOPE: Final = ("api", "kind", "node", "at")


def answer_of[T](kind: type[T], document: Mapping[str, Any]) -> T:
    """The document as an object of this class."""
    return kind(
        **{
            name: document[name] if read is None else read(document[name])
            for name, read in _readers(cast(Any, kind))
            if name in document
        }
    )


def event_of(document: Mapping[str, Any]) -> Event:
    """An event, with the fields of its type under ``more``."""
    more = {key: value for key, value in document.items() if key not in _OF_ALL_EVENTS}
    return answer_of(Event, {**document, "more": more})


@cache
def _readers(kind: Any) -> tuple[tuple[str, _Reader | None], ...]:
    """The fields of a class, each with its converter. The converter is None if the JSON value is
    used as it is."""
    hints = get_type_hints(kind)
    return tuple((each.name, _reader(hints[each.name])) for each in fields(kind))


def _reader(hint: Any) -> _Reader | None:
    if isinstance(hint, UnionType):
        found = [read for each in get_args(hint) if (read := _reader(each)) is not None]
        return _unless_null(found[0]) if found else None
    if get_origin(hint) is tuple:
        item, *more = get_args(hint)
        return _tuple_of(_reader(item) if more == [Ellipsis] else None)
    if hint is datetime:
        return datetime.fromisoformat
    return _answer_reader(hint) if is_dataclass(hint) else None


def _unless_null(read: _Reader) -> _Reader:
    return lambda value: None if value is None else read(value)


def _tuple_of(read: _Reader | None) -> _Reader:
    return tuple if read is None else lambda values: tuple(map(read, values))


def _answer_reader(kind: Any) -> _Reader:
    return lambda document: answer_of(kind, document)


_ALSO_IN_MORE: Final = frozenset({"text", "stay_s"})
_OF_ALL_EVENTS: Final = frozenset({*_ENVELOPE, *(it.name for it in fields(Event))}) - _ALSO_IN_MORE
