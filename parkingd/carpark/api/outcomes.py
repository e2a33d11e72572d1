"""Answers to commands: values, never exceptions. One class for each kind of JSON object.

This is the only declaration of an answer. The JSON document has these fields in this order, written
by the rules of `json_forms`, and ``python -m tools.docs`` generates the classes of
`parkingd.client.answers` from them. A new field needs a default, which the Python client uses
while the daemon has yet to be upgraded.
"""

from dataclasses import dataclass, field, replace
from typing import Annotated, Final, NamedTuple, Self

from parkingd.carpark.api.replica_outcomes import ReplicaList
from parkingd.core.json_keys import Key
from parkingd.core.lot.gates import FencingToken
from parkingd.core.lot.groups import GroupRow, LimitRow
from parkingd.core.lot.registers import DEFAULT_THRESHOLDS, Thresholds
from parkingd.core.lot.weekly_hours import Weekly
from parkingd.core.time.ids import ReplicaId
from parkingd.core.time.zones import zone_name
from parkingd.protocol.api.cluster_outcomes import CandidateList, Digest, Left, Majority, PastState
from parkingd.protocol.api.json_forms import (
    Form,
    HexDot,
    HexReplica,
    Omitted,
    Reason,
    WallMs,
    Warnings,
)
from parkingd.protocol.api.outcome import ErrorCode, Failure, Outcome, RecordedOutcome
from parkingd.protocol.values.frozen import frozen
from parkingd.protocol.wire.layout import CODE


@dataclass(slots=True, unsafe_hash=True)  # Immutable by convention: frozen is slower.
class Entry(RecordedOutcome):
    """A car was recorded as inside."""

    plate: str
    gate: int
    dot: HexDot
    time: WallMs
    warnings: tuple[str, ...] = ()


@frozen
class Decision(RecordedOutcome):
    """The decision of a gate's owner about a car, or the reason why no owner decided."""

    decision: str
    """``admitted`` or ``denied``."""
    reason: Annotated[str, CODE]
    """``ok``, or the code of the denial, such as ``full`` or ``already_inside``."""
    plate: str
    """The normalised plate. An invalid plate stays as it was typed."""
    gate: int
    epoch: int | None
    """The epoch of the claim under which the owner decided; None: no owner has decided."""
    owner: str | None
    free: int | None
    """Spaces left in the replica that decided; None without a lot."""
    fence: FencingToken | None = None
    """The fencing token, which the barrier compares with the greatest that it has seen. Only an
    admitted car has one."""
    warnings: tuple[str, ...] = ()
    hint: str = ""
    group: str = ""
    """The group that the plate belongs to by the list of known plates; empty: none."""
    request: bytes | None = None
    """The request id. A retry must use the same id."""
    barrier: Omitted[str] = None
    """``opened``: the relay has confirmed; ``failed``; ``pending``: the request's time ended first;
    ``skipped``: the reading is too old. None: the gate has no barrier, or the car is denied."""


class WeeklyHours(NamedTuple):
    """The days and hours at which a mode applies."""

    value: str
    """``open`` or ``closed`` for a gate; ``known`` or ``all`` for admission."""
    days: str
    """Such as ``mon-fri``; empty: every day."""
    hours: str
    """Such as ``06:00-19:00``; empty: all day."""
    zone: str


def weekly_hours(weekly: Weekly) -> WeeklyHours:
    """The stored hours as an answer has them."""
    terms = weekly.terms
    return WeeklyHours(weekly.value, terms.days, terms.hours, zone_name(terms.zone))


class HolidayRow(NamedTuple):
    """Consecutive holidays."""

    first: str
    """A date of the car park's time zone, such as ``2027-12-24``."""
    last: str
    """The last date, which is included."""


class GateRow(NamedTuple):
    """One gate as this node sees it."""

    gate: int
    owner: str | None
    """The live node that serves the gate; None: no node does."""
    epoch: int
    """The epoch of the greatest claim that is known; 0: the gate was never claimed."""
    state: str
    """``served``, ``moving`` (released to another node that has not accepted yet), ``unowned`` or
    ``contested``."""
    claims: tuple[str, ...]
    """The sorted names of all live nodes that serve the gate."""
    target: str | None = None
    """The node that the gate is moving to."""
    mode: str = "auto"
    """``open``: every car is let in; ``closed``: none is; ``auto``: the ordinary rules hold."""
    mode_reason: str = ""
    """Why the mode was set, in the words of the operator."""
    name: str = ""
    """The name that an operator gave the gate."""
    mode_source: str | None = None
    """Why the mode is in effect: ``default``, ``person``, ``timetable``, or ``clock`` if the node
    does not trust its clock."""
    mode_until: WallMs | None = None
    """When the mode ends by itself."""
    mode_next: str | None = None
    """The mode from then on."""
    timetable: tuple[WeeklyHours, ...] = ()


@frozen
class GateList(Outcome):
    """All gates, by number."""

    items: tuple[GateRow, ...]


@frozen
class Exit(RecordedOutcome):
    """A car was recorded as gone."""

    plate: str
    gate: int
    matched: str
    """``exact``, ``conflict`` or ``none``."""
    stay_s: float | None
    dot: HexDot
    warnings: tuple[str, ...] = ()
    barrier: Omitted[str] = None
    """Whether the barrier has opened, with the same values as in `Decision`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CountParts:
    """The parts of the count: ``inside`` is ``recorded - probably_gone + without_plate``."""

    recorded: int = 0
    """The stays that `vehicles` lists."""
    probably_gone: int = 0
    """The number of recorded stays that do not count."""
    without_plate: int = 0
    """The further cars that a count by hand has found."""
    reserved: int = 0
    """The free spaces that only the cars of groups may take."""
    counted_by_hand: int | None = None
    counted_at_ms: Annotated[WallMs | None, Key("counted_at")] = None
    """The number and the time of the last count by hand, if there was one."""
    loop_errors_add_up: bool = False
    """Whether a loop counts the cars, and only a count by hand ends its errors."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Lot(Outcome):
    """The occupancy of the lot, and the state that signs show."""

    lot: str
    """32 hex digits."""
    spaces: int
    inside: int
    listed: int = 0
    """The number of stays that `vehicles` lists. It differs from ``inside`` after a count by
    hand, or if cars have left without being recognised."""
    free: int
    overbooked: int
    state: str
    """``open``, ``almost_full``, ``full``, or ``closed`` if every gate is closed."""
    admission: str
    admit: str = "all"
    """``known`` if only known plates may come in now."""
    admit_source: str | None = None
    """Why that is in effect, with the values of a gate's ``mode_source``."""
    admit_until: WallMs | None = None
    """When it changes by the timetable."""
    admit_hours: WeeklyHours | None = None
    """The first row of ``admit_timetable``."""
    admit_timetable: tuple[WeeklyHours, ...] = ()
    holidays: tuple[HolidayRow, ...] = ()
    """The holidays that are not over."""
    is_holiday: bool = False
    closed_to_visitors: bool = False
    """Whether the hours or a holiday keep visitors out at every entrance now."""
    needs_version: str | None = None
    """The oldest release that can use the data of this node."""
    thresholds: Thresholds = DEFAULT_THRESHOLDS
    """The limits of *almost full* and *full*, in percent of the spaces."""
    kept: Annotated[tuple[tuple[str, int], ...], Form.OBJECT] = ()
    """The unreachable members, and the free spaces that are reserved for each."""
    groups: tuple[GroupRow, ...] = ()
    """The groups that have reserved spaces."""
    free_for_all: int | None = None
    """The free spaces that are not reserved for a group; None: no group has reserved spaces."""
    gate_names: Annotated[tuple[tuple[int, str], ...], Form.OBJECT] = ()
    """The gates that have a name, and that name."""
    time_zone: str | None = None
    """The name of the car park's time zone, if it has one."""
    time_zone_rule: str | None = None
    """Its POSIX rule, for machines without zone files."""
    conflicts: Annotated[tuple[str, ...], Key("conflicts", is_count=True), Key("conflict_plates")]
    """Plates that are inside more than once."""
    warnings: tuple[str, ...] = ()
    parts: CountParts = CountParts()
    """How ``inside`` comes about."""
    limits: tuple[LimitRow, ...] = ()
    """The groups that have a limit."""

    def with_disk_warning(self, warning: str) -> Self:
        """Add the warning to this answer's list of warnings."""
        return replace(self, warnings=tuple(dict.fromkeys((*self.warnings, warning))))


VehicleRow = tuple[str, int, int, str, ReplicaId, int, bool]
"""plate, since (wall ms), gate, entered_at_node, replica, seq, conflict."""


PlateText = tuple[int, str]
"""The index of a row, and its plate as it was typed."""

PlateTexts = Annotated[tuple[PlateText, ...], Form.ROWS, Key("texts", omit_empty=True)]
"""One for each row whose plate was typed with other letters than its key has."""

GoneRows = Annotated[tuple[tuple[int], ...], Form.ROWS, Key("gone", omit_empty=True)]
"""The index of each row whose stay no longer counts."""


@frozen
class VehicleList(Outcome):
    """All cars that are inside, one item per stay."""

    rows: Annotated[tuple[VehicleRow, ...], Form.ROWS]
    warnings: tuple[str, ...] = ()
    texts: PlateTexts = ()
    gone: GoneRows = ()


@frozen
class Vehicle(Outcome):
    """The stays of one plate."""

    plate: str
    inside: bool
    rows: Annotated[tuple[VehicleRow, ...], Form.ROWS]
    warnings: tuple[str, ...] = ()
    texts: PlateTexts = ()
    gone: GoneRows = ()

    def with_disk_warning(self, warning: str) -> Self:
        """Add the warning to this answer's list of warnings."""
        return replace(self, warnings=tuple(dict.fromkeys((*self.warnings, warning))))


@frozen
class ConflictList(Outcome):
    """The plates that are inside more than once, each with its stays."""

    rows: Annotated[tuple[VehicleRow, ...], Form.ROWS]


UnmatchedRow = tuple[str, int, int, str, ReplicaId, int, tuple[VehicleRow, ...]]
"""plate, time (wall ms), gate, node, replica, seq, and the most similar stays, best first."""


@frozen
class UnmatchedList(Outcome):
    """Exits that matched no car and are not settled."""

    rows: Annotated[tuple[UnmatchedRow, ...], Form.ROWS]
    warnings: tuple[str, ...] = ()


ListedRow = tuple[str, str, int | None, str, str, str, int]
"""plate, access (``allow`` or ``deny``), until (wall ms), group, reason, node, time (wall ms)."""

TermsRow = tuple[int, int | None, str, str, str, str]
"""The index of a row, and the first five fields of its `Terms`."""


_Column = Annotated[tuple[tuple[object, ...], ...], Form.ROWS, Key("", omit_empty=True)]
"""A column whose values only some rows have. Each item begins with the index of its row."""


class Outlook(NamedTuple):
    """What the list of known plates means for one car."""

    state: str
    """``blocked``, ``valid``, ``outside_hours``, ``not_begun``, ``expired`` or ``unlisted``."""
    until: WallMs | None
    """When the car next becomes blocked, valid or neither; null: never."""
    next_state: str | None
    """The state from then on."""


@frozen
class PlateList(Outcome):
    """The list of known plates."""

    rows: Annotated[tuple[ListedRow, ...], Form.ROWS]
    terms: Annotated[tuple[TermsRow, ...], Form.ROWS, Key("terms", omit_empty=True)] = ()
    """One for each row that has terms."""
    holders: _Column = ()
    all_entries: _Column = ()
    """All entries of a plate, unless it has only one plain ticket. Each has whether it is a
    booking, its source, and its `Ticket.known_values`."""
    booked: _Column = ()
    """The fields of each `document_shapes.Booking` of a plate."""
    periods: _Column = ()
    sources: _Column = ()
    """See `previous_release.ListedTimelines`."""
    outlook: Omitted[Outlook] = None
    """In the response for one plate."""


@frozen
class LaterPeriod:
    """A ticket or a block of a known plate."""

    access: str
    """``allow`` or ``deny``."""
    until: WallMs | None
    group: str
    reason: str
    valid_from: WallMs | None
    days: str
    hours: str
    zone: str
    permit: str
    holder: str
    block_source: Omitted[str] = field(default=None, kw_only=True)
    """As in `ListedPlate`."""
    is_booking: Omitted[bool] = field(default=None, kw_only=True)


@frozen
class PlateEntry(LaterPeriod):
    """An entry in the response to a change of its plate."""

    plate: str
    decides: bool
    """Whether this entry admits or denies the car now. At most one does."""


@frozen
class MemberRow:
    """One member as this node sees it."""

    name: str
    state: str
    """``alive``, ``suspect``, ``dead``, ``left``."""
    replica: HexReplica
    incarnation: int
    address: str | None
    """host:port; None: it is not known, or this node has not bound its sockets yet."""
    last_heard_s: float
    """The seconds since the member was last heard. It is a lower bound if this node has not reached
    the member since it started."""
    rtt_ms: float | None
    gates: int
    version: str
    events_behind: int | None = None
    """The number of this node's events that the member's disk may lack. The member reports its
    durable state every 2 s. None: it has not reported yet, or this row is the node itself."""
    synced_s: float | None = None
    """Seconds since this node last had every event of the member. None: it never had, or this row
    is the node itself."""
    is_observer: bool = False
    """The member runs with ``--observer``. False if this node has not reached it since it
    started."""


@frozen
class MemberList(Outcome):
    """The node itself first, then the other members by name."""

    items: tuple[MemberRow, ...]


class VersionNodes(NamedTuple):
    """The nodes that run one version."""

    version: str
    nodes: tuple[str, ...]


@frozen
class Verdict:
    """Whether an operator has to act."""

    state: str
    """``ok``; ``waiting``: for something that normally ends by itself within seconds; ``warning``
    or ``critical``: the highest severity of the warnings."""
    text: str
    """One line for people."""


@frozen
class Status(Outcome):
    """The state of this node and its cluster."""

    replica: HexReplica
    incarnation: int
    cluster: str
    uptime_s: float
    synced: bool
    ready: bool
    root: str
    lot: Lot | None
    members: Annotated[tuple[tuple[str, int], ...], Form.OBJECT]
    """The number of members in each state, including the states with none."""
    gates_total: Annotated[int, Key("gates.total")]
    gates_owned: Annotated[tuple[int, ...], Key("gates.owned")]
    gates_unowned: Annotated[tuple[int, ...], Key("gates.unowned")]
    gates_contested: Annotated[tuple[int, ...], Key("gates.contested")]
    warnings: tuple[str, ...]
    counters: Annotated[tuple[tuple[str, int], ...], Form.OBJECT]
    journal_last: Annotated[int, Key("journal.last")] = 0
    """The number of the newest journal line on disk."""
    journal_days: Annotated[int, Key("journal.days")] = 0
    """For how many days journal lines are kept."""
    versions: tuple[VersionNodes, ...] = ()
    """The versions of this node and the members that are not gone."""
    majority: Annotated[Majority | None, Key("majority", omit_empty=True)] = None
    """The state of the quorum; None if the admission mode needs none."""
    warning_codes: tuple[str, ...] = ()
    """The code of each of ``warnings``, in the same order."""
    warning_remedies: tuple[str, ...] = ()
    """What an operator should do about each of ``warnings``, in the same order."""
    verdict: Verdict | None = None
    """Whether an operator has to act."""
    past: PastState | None = None
    """Whether this node has the shared past."""
    failover: Verdict | None = None
    """Whether each lane would survive the loss of any one machine: its state is ``yes``, ``no`` or
    ``unknown``."""
    address_roles: Annotated[tuple[tuple[str, str], ...], Form.OBJECT] = ()
    """With a shared address, each member as ``holder``, ``standby``, ``unable`` or ``unknown``."""
    isolated_s: float | None = None
    """The seconds until `isolate` ends; None if the node is not isolated. The daemon fills it in,
    because the node does not know."""


@frozen
class Isolation(Outcome):
    """Whether `isolate` cuts this node off from its peers."""

    isolated_s: float | None
    """The seconds until the isolation ends; None: the node is not isolated."""


@frozen
class RefusalRow:
    """The last message of a device that a node has refused."""

    time: WallMs
    node: str
    sender: str
    cause: str
    """A code, such as ``wrong_token``."""
    reason: str
    hint: str
    ongoing: bool
    """False: the fault is over."""


@frozen
class IgnoredRow:
    """The readings of a camera that were ignored for one cause."""

    cause: str
    """A code, such as ``parked``."""
    reason: str
    readings: int
    """The number of readings at the node that has counted most, since that node started."""
    time: WallMs
    """The time of the last of these readings."""


@frozen
class CameraRow:
    """One camera, or a refused sender that may be one. `forget` clears the plate and message."""

    name: str
    """Empty if the sender has given none."""
    state: str
    """``ok``, ``waiting`` (not heard yet), ``refused``, ``offline``, ``silent``, ``wrong_clock``,
    ``reads_badly``, ``unreachable`` (its node is), or ``unknown`` (probably not a camera)."""
    nodes: tuple[str, ...]
    """The nodes that have a table for it."""
    last_heard: WallMs | None
    heard_by: str | None
    sender: str | None
    last_car: WallMs | None
    plate: str | None
    heartbeat_s: float | None
    """The usual time between its heartbeats."""
    clock_offset_s: float | None
    """How far its clock is ahead."""
    refusal: RefusalRow | None
    message: str | None
    """The first 2 KiB of its last message, without pictures and secrets."""
    cars: int = 0
    """Its cars in the last day, denied ones too."""
    exits: int = 0
    """How many of them were leaving."""
    unreadable_share: float | None = None
    """The fraction of its cars without a readable plate, from 0 to 1."""
    unmatched_share: float | None = None
    """The fraction of its exits that ended no stay."""
    ignored: tuple[IgnoredRow, ...] = ()
    """The readings that were ignored, by cause, the latest first."""


@frozen
class CameraList(Outcome):
    """The cameras of all nodes."""

    items: tuple[CameraRow, ...]


@frozen
class DeviceRow:
    """One device, as one node sees it."""

    device: str
    """Its place in the file, such as ``gates.1.plates``, ``gates.1.barrier`` or ``mqtt``."""
    type: str
    """The ``kind`` or the ``format`` of its table."""
    address: str
    """Its host and port; for a camera, the path to which it posts, or its topic."""
    node: str | None
    """None if no node has reported on it."""
    state: str
    """For a camera, as in `cameras`. Otherwise ``ok``, ``on``, ``failed`` or ``unknown``."""
    reason: Reason
    time: WallMs | None
    """When the node last heard or checked it."""


@frozen
class DeviceList(Outcome):
    """All devices, with one row for each node."""

    items: tuple[DeviceRow, ...]


class DeviceChange(NamedTuple):
    """What `devices apply` does to one table."""

    device: str
    """The name of the table, such as ``gates.1``."""
    change: str
    """``added``, ``changed`` or ``removed``."""
    what: str
    """The keys that differ, in words."""


@frozen
class DeviceChangeList(Outcome):
    """The tables that differ from those of the car park."""

    items: tuple[DeviceChange, ...]
    dry_run: bool
    """True: nothing was changed."""
    warnings: Warnings = ()
    removed: tuple[str, ...] = ()
    """The devices that the file lacks, also those of a gate that stays."""

    @property
    def is_recorded(self) -> bool:
        """Whether the change was made, and was not only a dry run."""
        return not self.dry_run


class DeviceTable(NamedTuple):
    """One table of the file of devices."""

    name: str
    """Such as ``gates.1``."""
    json: str
    """Its keys in their order, without the password, as the text of a JSON object."""
    has_password: bool


@frozen
class DeviceFile(Outcome):
    """The devices as `devices apply` reads them."""

    file: str
    """TOML, without passwords."""
    tables: tuple[DeviceTable, ...] = ()
    """The same content, for a client without a TOML parser."""


@frozen
class EndpointRow:
    """The last contact of one node with a barrier, a sign or the MQTT broker."""

    name: str
    """The place of its table in the file of devices, such as ``gates.1.barrier``."""
    node: str
    state: str
    """``ok``, ``failed``, ``on`` for a relay that is on without a pulse, or ``unknown`` if the
    node's report does not arrive."""
    reason: Reason
    checked: WallMs | None


@frozen
class EndpointList(Outcome):
    """The state of a device at every node."""

    items: tuple[EndpointRow, ...]


@frozen
class RecipientRow:
    """A recipient of notifications, and the last attempt to reach it. Its URL is never shown."""

    name: str
    service: str
    """Such as ``E-Mail``, or ``heartbeat``."""
    warnings: bool
    blocked: bool
    marked: str
    state: str
    """``ok``, ``failed``, or ``unknown`` if no running node has tried it."""
    node: str | None
    checked: WallMs | None
    reason: str
    waiting: bool = False
    """Whether it is told of drivers who wait at a gate."""


@frozen
class RecipientList(Outcome):
    """The recipients of notifications."""

    items: tuple[RecipientRow, ...]


@frozen
class SettingChange:
    """One setting: its old and its new value."""

    key: str
    """The key that `settings` shows."""
    old: int | str
    new: int | str


@frozen
class SettingRow:
    """One setting of the lot, and its last change."""

    key: str
    """``spaces``, ``gates``, ``admission``, ``almost-full``, ``almost-full-clear``, ``full``,
    ``full-clear``, ``gate-N`` for the mode of a gate, ``gate-name-N`` for its name, or
    ``spaces-GROUP`` for the spaces of a group."""
    value: int | str
    old: int | str | None
    """The value before the last change; None: it is not known, or there was none."""
    by: str | None
    """The node where the setting was changed, or that founded the lot; None: it has its default."""
    time: WallMs | None
    reason: str
    source: Omitted[str] = None
    """For a mode that depends on the time: why ``value`` is in effect, as in ``mode_source``."""
    until: Omitted[WallMs] = None
    """When that value ends."""


@frozen
class SettingList(Outcome):
    """All settings in a fixed order, the modes and names of gates at the end."""

    items: tuple[SettingRow, ...]


@frozen
class Change(RecordedOutcome):
    """The result of a repair, a removal, a change of a setting, or forgetting a member."""

    closed: tuple[HexDot, ...]
    created: tuple[HexDot, ...]
    warnings: Warnings = ()
    what: str = ""
    """One sentence for people: what changed, from what to what."""
    settings: tuple[SettingChange, ...] = ()
    """The settings that were changed."""
    entries: tuple[PlateEntry, ...] = ()
    """After a change of a known plate: all entries that the car has now."""


@frozen
class Token(RecordedOutcome):
    """A new token. No node can show it again."""

    name: str
    role: str
    token: str


class TokenRow(NamedTuple):
    """One token, without its secret."""

    name: str
    role: str
    source: str
    """``replicated``, or ``file`` if only the token file of this node has it."""
    created: WallMs | None
    by: str
    """The name of its author."""


@frozen
class TokenList(Outcome):
    """The tokens that have not been removed, by name."""

    items: tuple[TokenRow, ...]


@frozen
class UserLink(RecordedOutcome):
    """An account that has no password yet."""

    name: str
    role: str
    link: str
    """The link that sets the password. It works once. Empty if this node has no office."""
    until: WallMs
    warnings: Warnings = ()


class UserRow(NamedTuple):
    """One account."""

    name: str
    role: str
    has_password: bool
    created: WallMs | None
    by: str
    """The name of its author."""


@frozen
class UserList(Outcome):
    """The accounts that have not been removed, by name."""

    items: tuple[UserRow, ...]


@frozen
class Revocation(RecordedOutcome):
    """The removal of the tokens or the accounts of one name."""

    name: str
    removed: int
    """How many had this name."""
    lacking: tuple[str, ...] = ()
    """The members that have not stored the removal within 2 s, or whose version ignores it."""
    warnings: Warnings = ()


@frozen
class RowFailure:
    """A row that was not imported, and why."""

    line: int
    reason: Reason


@frozen
class SkippedRows:
    """Valid rows that changed nothing, and why."""

    reason: str
    lines: tuple[int, ...]


@frozen
class ImportResult(RecordedOutcome):
    """Counts of one import request."""

    accepted: int
    skipped: int
    failed: Annotated[tuple[RowFailure, ...], Key("failed"), Key("failed_count", is_count=True)]
    warnings: Warnings = ()
    skipped_rows: Annotated[tuple[SkippedRows, ...], Key("", omit_empty=True)] = ()
    entered_again: Annotated[tuple[str, ...], Key("", omit_empty=True)] = ()
    """The cars that were inside, and whose later entry began a new stay."""


@frozen
class ConditionState:
    """One condition of a wait, and its value at the end."""

    condition: str
    met: bool
    value: str


@frozen
class Wait(Outcome):
    """Whether all conditions were met before the deadline."""

    met: bool
    conditions: tuple[ConditionState, ...]


LogRow = tuple[ReplicaId, int, int, str, str | None, int | None, str | None]
"""replica, seq, time (wall ms), type, plate, gate, detail."""


@frozen
class LogPage(Outcome):
    """One page of the event log."""

    rows: Annotated[tuple[LogRow, ...], Form.ROWS]


OUTCOMES: Final[tuple[type[Outcome], ...]] = (
    Entry,
    Decision,
    GateList,
    Exit,
    Lot,
    VehicleList,
    Vehicle,
    ConflictList,
    UnmatchedList,
    PlateList,
    MemberList,
    Status,
    Isolation,
    Digest,
    ReplicaList,
    CandidateList,
    CameraList,
    DeviceList,
    DeviceChangeList,
    DeviceFile,
    EndpointList,
    RecipientList,
    SettingList,
    Token,
    TokenList,
    UserLink,
    UserList,
    Revocation,
    Change,
    ImportResult,
    Wait,
    LogPage,
    Left,
    Failure,
)
"""Every outcome, in the order of the generated classes."""


def no_recipient(name: str) -> Failure:
    """The response to a request for a recipient that does not exist."""
    hint = "`parkingd-ctl notify` lists them"
    return Failure(ErrorCode.USAGE, f"there is no recipient {name}", hint)


def no_barrier(gate: int) -> Failure:
    """The response to a request for a barrier that does not exist."""
    hint = "give it one with `parkingd-ctl devices apply`"
    return Failure(ErrorCode.USAGE, f"gate {gate} has no barrier", hint)
