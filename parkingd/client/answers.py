"""Answers as typed objects: the JSON objects of `parkingd-ctl --json`, field by field.

They are frozen dataclasses. A time is a `datetime` in UTC, and a list is a tuple.
`docs/reference/json.md` describes the fields. A field that the daemon does not send has its
default, and an unknown field is ignored.
"""

from collections.abc import Mapping
from datetime import datetime
from typing import Any

from parkingd.client.lane_answers import Answer as Answer
from parkingd.client.lane_answers import Decision as Decision
from parkingd.client.lane_answers import DecisionReason as DecisionReason
from parkingd.client.lane_answers import DecisionWord as DecisionWord
from parkingd.client.lane_answers import Dot as Dot
from parkingd.client.lane_answers import Exit as Exit
from parkingd.client.lane_answers import Fence as Fence
from parkingd.client.lane_answers import ListAnswer as ListAnswer
from parkingd.client.lane_answers import Stay as Stay
from parkingd.client.lane_answers import UnmatchedExit as UnmatchedExit
from parkingd.client.lane_answers import UnmatchedList as UnmatchedList
from parkingd.client.lane_answers import Vehicle as Vehicle
from parkingd.client.lane_answers import VehicleList as VehicleList
from parkingd.client.records import Record
from parkingd.formats.documents.document_values import ENVELOPE

# --- generated from parkingd.carpark.api.outcomes by python -m tools.docs: do not edit


class Entry(Answer):
    """A car was recorded as inside."""

    plate: str
    gate: int
    dot: Dot
    time: datetime
    warnings: tuple[str, ...] = ()


class WeeklyHours(Record):
    """The days and hours at which a mode applies."""

    value: str
    days: str
    hours: str
    zone: str


class Gate(Record):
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


class GateList(ListAnswer[Gate]):
    """All gates, by number."""

    items: tuple[Gate, ...]


class HolidayRow(Record):
    """Consecutive holidays."""

    first: str
    last: str


class Thresholds(Record):
    """When a lot becomes almost full or full, and when it ceases to be, in percent of the
    spaces."""

    almost_full: int = 90
    almost_full_clear: int = 88
    full: int = 100
    full_clear: int = 100


class GroupSpaces(Record):
    """A group with reserved spaces."""

    group: str
    spaces: int
    inside: int


class CountParts(Record):
    """The parts of the count: ``inside`` is ``recorded - probably_gone + without_plate``."""

    recorded: int = 0
    probably_gone: int = 0
    without_plate: int = 0
    reserved: int = 0
    counted_by_hand: int | None = None
    counted_at: datetime | None = None
    loop_errors_add_up: bool = False


class GroupLimit(Record):
    """A group with a limit."""

    group: str
    limit: int
    used: int
    beyond: int
    freed: int = 0


class LotCounts(Record):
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
    kept: Mapping[str, int] = {}
    groups: tuple[GroupSpaces, ...] = ()
    free_for_all: int | None = None
    gate_names: Mapping[str, str] = {}
    time_zone: str | None = None
    time_zone_rule: str | None = None
    conflicts: int
    conflict_plates: tuple[str, ...]
    warnings: tuple[str, ...] = ()
    parts: CountParts | None = None
    limits: tuple[GroupLimit, ...] = ()


class ConflictStay(Record):
    """One of the stays of a plate that is inside more than once."""

    since: datetime
    gate: int
    entered_at_node: str
    dot: Dot
    settle: str


class Conflict(Record):
    """A plate that is inside more than once."""

    plate: str
    stays: tuple[ConflictStay, ...]


class ConflictList(ListAnswer[Conflict]):
    """The plates that are inside more than once, each with its stays."""

    items: tuple[Conflict, ...]


class LaterPeriod(Record):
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


class Booking(Record):
    """What a `list_add` with ``only_group`` has asked for. Its start names the booking."""

    group: str
    valid_from: datetime
    until: datetime | None
    is_complete: bool


class ListedPlate(Record):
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


class Outlook(Record):
    """What the list of known plates means for one car."""

    state: str
    until: datetime | None
    next_state: str | None


class PlateList(ListAnswer[ListedPlate]):
    """The list of known plates."""

    items: tuple[ListedPlate, ...]
    outlook: Outlook | None = None


class Member(Record):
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
    is_observer: bool = False


class MemberList(ListAnswer[Member]):
    """The node itself first, then the other members by name."""

    items: tuple[Member, ...]


class GateCounts(Record):
    """The object ``gates`` of `Status`."""

    total: int
    owned: tuple[int, ...]
    unowned: tuple[int, ...]
    contested: tuple[int, ...]


class VersionNodes(Record):
    """The nodes that run one version."""

    version: str
    nodes: tuple[str, ...]


class Majority(Record):
    """The quorum of the admission mode `strong`, as this node sees it."""

    heard: bool
    round_ms: int | None
    behind: int
    exits_waiting: int


class Verdict(Record):
    """Whether an operator has to act."""

    state: str
    text: str


class PastState(Record):
    """Whether this node has the journal lines and the counts of the other nodes."""

    complete: bool
    text: str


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
    address_roles: Mapping[str, str] = {}
    isolated_s: float | None = None


class Isolation(Answer):
    """Whether `isolate` cuts this node off from its peers."""

    isolated_s: float | None


class EqualNodes(Record):
    """Nodes whose states are equal."""

    root: str
    nodes: tuple[str, ...]


class Digest(ListAnswer[EqualNodes]):
    """The state checksums of all members, and the members that did not answer."""

    items: tuple[EqualNodes, ...]
    unreachable: tuple[str, ...]


class Replica(Record):
    """The replica of one node, as that node has last reported it."""

    name: str
    replica: str
    member_state: str
    state: str
    lacks: int | None = None
    age_s: float | None = None
    root: str | None = None
    vector: Mapping[str, int] = {}
    missing: Mapping[str, int] = {}


class Delivery(Record):
    """Consecutive events of one origin that reached the answering node by the same path."""

    origin: str
    replica: str
    first: int
    last: int
    path: str
    age_s: float


class Retained(Record):
    """Data that is kept until the disk of every member has it."""

    kept: int
    waits_for: Mapping[str, int]


class ReplicaList(ListAnswer[Replica]):
    """The version vectors of all nodes by name, how events arrive here, and what is kept."""

    items: tuple[Replica, ...]
    origins: tuple[str, ...]
    old_ids: int
    received: Mapping[str, int]
    deliveries: tuple[Delivery, ...]
    log: Retained
    tombstones: Retained


class Candidate(Record):
    """One address that discovery proposed."""

    source: str
    address: str
    name: str | None
    state: str
    detail: str


class CandidateList(ListAnswer[Candidate]):
    """The addresses that discovery found, with the state of each."""

    items: tuple[Candidate, ...]


class DeviceRefusal(Record):
    """The last message of a device that a node has refused."""

    time: datetime
    node: str
    sender: str
    cause: str
    reason: str
    hint: str
    ongoing: bool


class IgnoredRow(Record):
    """The readings of a camera that were ignored for one cause."""

    cause: str
    reason: str
    readings: int
    time: datetime


class Camera(Record):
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


class CameraList(ListAnswer[Camera]):
    """The cameras of all nodes."""

    items: tuple[Camera, ...]


class Remark(Record):
    """A sentence of the answer, with a code and values from which a program can translate it."""

    code: str
    text: str
    values: Mapping[str, str | int]


class Device(Record):
    """One device, as one node sees it."""

    device: str
    type: str
    address: str
    node: str | None
    state: str
    reason: str
    remark: Remark | None = None
    time: datetime | None


class DeviceList(ListAnswer[Device]):
    """All devices, with one row for each node."""

    items: tuple[Device, ...]


class DeviceChange(Record):
    """What `devices apply` does to one table."""

    device: str
    change: str
    what: str


class DeviceChangeList(ListAnswer[DeviceChange]):
    """The tables that differ from those of the car park."""

    items: tuple[DeviceChange, ...]
    dry_run: bool
    warnings: tuple[str, ...] = ()
    remarks: tuple[Remark, ...] = ()
    removed: tuple[str, ...] = ()


class DeviceTable(Record):
    """One table of the file of devices."""

    name: str
    json: str
    has_password: bool


class DeviceFile(Answer):
    """The devices as `devices apply` reads them."""

    file: str
    tables: tuple[DeviceTable, ...] = ()


class EndpointRow(Record):
    """The last contact of one node with a barrier, a sign or the MQTT broker."""

    name: str
    node: str
    state: str
    reason: str
    remark: Remark | None = None
    checked: datetime | None


class EndpointList(ListAnswer[EndpointRow]):
    """The state of a device at every node."""

    items: tuple[EndpointRow, ...]


class RecipientRow(Record):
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


class RecipientList(ListAnswer[RecipientRow]):
    """The recipients of notifications."""

    items: tuple[RecipientRow, ...]


class Setting(Record):
    """One setting of the lot, and its last change."""

    key: str
    value: int | str
    old: int | str | None
    by: str | None
    time: datetime | None
    reason: str
    source: str | None = None
    until: datetime | None = None


class SettingList(ListAnswer[Setting]):
    """All settings in a fixed order, the modes and names of gates at the end."""

    items: tuple[Setting, ...]


class Token(Answer):
    """A new token. No node can show it again."""

    name: str
    role: str
    token: str


class TokenRow(Record):
    """One token, without its secret."""

    name: str
    role: str
    source: str
    created: datetime | None
    by: str


class TokenList(ListAnswer[TokenRow]):
    """The tokens that have not been removed, by name."""

    items: tuple[TokenRow, ...]


class UserLink(Answer):
    """An account that has no password yet."""

    name: str
    role: str
    link: str
    until: datetime
    warnings: tuple[str, ...] = ()
    remarks: tuple[Remark, ...] = ()


class UserRow(Record):
    """One account."""

    name: str
    role: str
    has_password: bool
    created: datetime | None
    by: str


class UserList(ListAnswer[UserRow]):
    """The accounts that have not been removed, by name."""

    items: tuple[UserRow, ...]


class Revocation(Answer):
    """The removal of the tokens or the accounts of one name."""

    name: str
    removed: int
    lacking: tuple[str, ...] = ()
    warnings: tuple[str, ...] = ()
    remarks: tuple[Remark, ...] = ()


class SettingChange(Record):
    """One setting: its old and its new value."""

    key: str
    old: int | str
    new: int | str


class PlateEntry(LaterPeriod):
    """An entry in the response to a change of its plate."""

    plate: str
    decides: bool


class Change(Answer):
    """The result of a repair, a removal, a change of a setting, or forgetting a member."""

    closed: tuple[Dot, ...]
    created: tuple[Dot, ...]
    warnings: tuple[str, ...] = ()
    remarks: tuple[Remark, ...] = ()
    what: str = ""
    settings: tuple[SettingChange, ...] = ()
    entries: tuple[PlateEntry, ...] = ()


class FailedRow(Record):
    """A row that was not imported, and why."""

    line: int
    reason: str
    remark: Remark | None = None


class SkippedRows(Record):
    """Valid rows that changed nothing, and why."""

    reason: str
    lines: tuple[int, ...]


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


class Condition(Record):
    """One condition of a wait, and its value at the end."""

    condition: str
    met: bool
    value: str


class Wait(Answer):
    """Whether all conditions were met before the deadline. It is true if all conditions were
    met."""

    met: bool
    conditions: tuple[Condition, ...]

    def __bool__(self) -> bool:
        return self.met


class Left(Answer):
    """The node has left. ``safe_with`` is a node that has all its events on disk; None: there was
    no other node."""

    final_seq: int
    safe_with: str | None


class Join(Answer):
    """The answer of `join`."""

    address: str


class Version(Answer):
    """The answer of `version`."""

    version: str
    wire: int


class Period(Record):
    """The traffic of one hour, day or month."""

    begins: datetime
    entries: int
    exits: int
    denied: int
    mean_stay_s: int | None
    peak: int | None = None
    gate: int | None = None


class ReportTotal(Record):
    """The traffic of all periods of a report."""

    entries: int
    exits: int
    denied: int
    mean_stay_s: int | None
    peak: int | None


class Report(ListAnswer[Period]):
    """The traffic of each hour, day or month."""

    by: str
    known_since: datetime | None
    items: tuple[Period, ...]
    total: ReportTotal


class GroupTraffic(Record):
    """How the cars of one group have used the car park in a period."""

    group: str | None
    entries: int
    hours: float
    peak: int
    inside: int
    inside_hours: float
    no_exit: int


class GroupReport(ListAnswer[GroupTraffic]):
    """The entries, hours parked and peak of each group."""

    since: datetime
    until: datetime
    known_since: datetime | None
    groups_since: datetime | None
    is_copying: bool
    items: tuple[GroupTraffic, ...]


class Finding(Record):
    """One result of a check."""

    check: str
    state: str
    code: str
    text: str
    remedy: str


class Checkup(ListAnswer[Finding]):
    """The answer of `doctor`."""

    state: str
    items: tuple[Finding, ...]


class TrialReading(Record):
    """What a camera's message says of one car, or that it reports none."""

    meaning: str
    verb: str | None
    plate: str | None
    gate: int | None
    time: datetime | None
    why: tuple[str, ...]
    hint: str


class CameraTrial(ListAnswer[TrialReading]):
    """What a camera's message would record."""

    camera: str
    items: tuple[TrialReading, ...]


class PastEvent(Record):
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
    missed_exit: bool | None = None
    read_as: str | None = None
    like: str | None = None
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
    cursor: str | None = None


class GateEvent(PastEvent):
    """A car at a gate: it was admitted, tracked or denied, or it left. A stranded car without such
    a line has the type ``barrier_failed``."""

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


class OfficeGate(Record):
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


class OfficeWarning(Record):
    """One warning of `status`."""

    code: str
    text: str
    remedy: str
    values: Mapping[str, str | int]
    severity: str = "warning"
    device: str | None = None


class OfficeMember(Record):
    """One node."""

    name: str
    state: str
    office: str | None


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


class FoundPlate(Record):
    """One plate that a search has found."""

    plate: str
    text: str | None
    match: str
    inside_since: datetime | None
    listed: ListedPlate | None
    last: GateEvent | None
    probably_gone: bool | None = None


class SearchResult(ListAnswer[FoundPlate]):
    """The plates that were found: the best match first, then the most recently seen."""

    items: tuple[FoundPlate, ...]
    more: bool
    has_journal: bool


class Machine(Answer):
    """What `doctor` reads about the machine of a node."""

    data_dir: str | None
    free_bytes: int | None
    certificates: Mapping[str, datetime]
    clock_offsets_s: Mapping[str, float]
    api_port: int | None
    backup_dir: str | None
    backups: tuple[datetime, ...]
    devices_changed: datetime | None = None


class Backup(Answer):
    """The answer of `backup`."""

    path: str
    bytes: int


class BackupPart(Answer):
    """One part of a backup that is sent to the client."""

    copy: str
    data: bytes
    bytes: int


class Counts(Answer):
    """The traffic of each quarter of an hour of one period."""

    known_ms: int | None
    next_ms: int | None
    gates: tuple[tuple[int, ...], ...]
    lot: tuple[tuple[int, ...], ...]
    expired_ms: int = 0


class PastList(ListAnswer[PastEvent]):
    """One page of the combined journal of all nodes, by time. An event that arrives late is
    inserted among older ones, so follow ``journal`` to get every new event."""

    items: tuple[PastEvent, ...]
    next: str | None
    known_since: datetime | None = None
    is_copying: bool | None = None


class JournalEvent(PastEvent):
    """An event of the journal. Its ``type`` determines the fields: see docs/reference/events.md."""

    seq: int


class Hole(Record):
    """A place in a journal where an unknown number of events may be missing."""

    seq: int
    reason: str


class EventList(ListAnswer[JournalEvent]):
    """One page of the journal."""

    items: tuple[JournalEvent, ...]
    next: int
    last: int
    missed: int
    journal: str
    moved: tuple[tuple[int, ...], ...] | None = None
    known_since: datetime | None = None
    cursor: str | None = None
    holes: tuple[Hole, ...] | None = ()
    gaps: tuple[tuple[int, ...], ...] | None = None


class PreviewedChange(Record):
    """The entries of a plate before and after an import."""

    plate: str
    change: str
    takes_away: bool
    before: tuple[LaterPeriod, ...]
    after: tuple[LaterPeriod, ...]


# --- end of the generated classes


class Lot(LotCounts):
    """The answer of `lot`."""

    node: str
    """The node that answered."""
    at: datetime
    """The time of the answer."""


# --- classes without an outcome -------------------------------------------------------------------


class PastCar(Record, kw_only=False):
    """A car that entered at ``time``, left at ``exit_time``, or both: for `import_cars`."""

    plate: str
    gate: int
    time: datetime | None = None
    exit_time: datetime | None = None


class KnownPlate(Record, kw_only=False):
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


class Invitation(Answer):
    """The answer of `invite`. It contains the cluster's secret cookie."""

    _secrets = ("invitation",)

    invitation: str
    cluster: str
    addresses: tuple[str, ...]
    until: datetime

    def command(self, name: str) -> str:
        """The shell command that starts a new node with this name on another machine."""
        from parkingd.peers.secrets.invitation import joining_command  # noqa: PLC0415 - it is slow

        return joining_command(name, self.cluster, self.invitation)


class Event(Record):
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
    more: Mapping[str, Any] = {}
    """The fields that only this type of event has, such as ``matched``."""
    text: str | None = None
    """The plate as it was given, if that has letters which ``plate`` lacks; or the message of a
    warning. It is in ``more`` too."""
    stay_s: int | None = None
    """For ``exited``: how long the car has stayed, if that is known. It is in ``more`` too."""
    cursor: str | None = None
    """From `watch`: the position after this event. ``watch(after=cursor)`` resumes on any node."""

    @staticmethod
    def _values_in(document: Mapping[str, Any]) -> Mapping[str, Any]:
        of_all = {*ENVELOPE, *Event.__annotations__} - {"text", "stay_s"}
        return {**document, "more": {key: it for key, it in document.items() if key not in of_all}}
