"""The answers that the node does not compute itself, and the items of paged answers.

The daemon builds the answers that derive from `Outcome`. The other classes declare what clients
compute: the items of rows, and the results of procedures. Together with `outcomes` they are the
source of the OpenAPI document, the classes of the Python client and the types of the office.

An event is a `TypedDict`, because its fields depend on its type, and the journal passes on the
fields that another release has stored.
"""

from typing import Annotated, Final, TypedDict

from parkingd.carpark.api import outcomes
from parkingd.carpark.api.outcomes import LaterPeriod
from parkingd.core.json_keys import Key
from parkingd.protocol.api.json_forms import (
    Form,
    HexDot,
    Omitted,
    WallMs,
    Warnings,
    Written,
)
from parkingd.protocol.api.outcome import Outcome
from parkingd.protocol.values.frozen import frozen


@frozen
class Stay:
    """A car that is inside."""

    plate: str
    since: WallMs
    gate: int
    entered_at_node: str
    dot: HexDot
    conflict: bool
    """Whether the plate is inside more than once."""
    text: Omitted[str] = None
    """The plate as it was typed, if its letters differ from those of ``plate``."""
    settle: Omitted[str] = None
    """The command that removes this stay, if the stay may be wrong."""
    probably_gone: Omitted[bool] = None
    """True if the stay no longer counts under ``count likely``."""


@frozen
class ConflictStay:
    """One of the stays of a plate that is inside more than once."""

    since: WallMs
    gate: int
    entered_at_node: str
    dot: HexDot
    settle: str
    """The command that removes this stay."""


@frozen
class Conflict:
    """A plate that is inside more than once."""

    plate: str
    stays: tuple[ConflictStay, ...]


@frozen
class UnmatchedExit:
    """An exit that matched no car, and the cars inside with similar plates."""

    plate: str
    time: WallMs
    gate: int
    node: str
    dot: HexDot
    alike: tuple[Stay, ...]


@frozen
class Booking:
    """What a `list_add` with ``only_group`` has asked for. Its start names the booking."""

    group: str
    valid_from: WallMs
    until: WallMs | None
    is_complete: bool
    """Whether it has all of its remaining time."""


@frozen
class ListedPlate:
    """A known plate, with the entry that decides now, or else its next or last ticket."""

    plate: str
    access: str
    """``allow`` or ``deny``."""
    until: WallMs | None
    group: str
    reason: str
    by: str
    time: WallMs
    valid_from: WallMs | None = None
    days: str = ""
    """Such as ``mon-fri``; empty: every day."""
    hours: str = ""
    """Such as ``08:00-18:00``; empty: all day."""
    zone: str = ""
    """The time zone of the days and hours."""
    permit: str = ""
    """A permit of several plates, of which one may be inside."""
    holder: str = ""
    block_source: Omitted[str] = None
    """The owner of a block: ``person``, or ``file:`` with an import's group and column. A block of
    an earlier version has ``explicit``, ``word`` or none."""
    is_booking: Omitted[bool] = None
    later: tuple[LaterPeriod, ...] = ()
    """The plate's other entries, which may overlap this one."""
    bookings: Omitted[tuple[Booking, ...]] = None
    """What the plate's bookings have asked for."""
    ticket_ends: WallMs | None = None
    """When the plate's last ticket ends; null if it has no end, or there is none."""
    state: Omitted[str] = None
    """In `office` and `search`: ``valid``, ``blocked``, ``expired``, ``not_begun`` or
    ``outside_hours``."""
    is_inside: Omitted[bool] = None
    """In ``alike``: whether the car of this entry is inside."""


ITEMS: Final[dict[type, type]] = {
    outcomes.VehicleList: Stay,
    outcomes.Vehicle: Stay,
    outcomes.ConflictList: Conflict,
    outcomes.UnmatchedList: UnmatchedExit,
    outcomes.PlateList: ListedPlate,
}
"""The ``items`` that the rows of an outcome become."""


@frozen
class Join(Outcome):
    """The answer of `join`."""

    address: str


@frozen
class Version(Outcome):
    """The answer of `version`."""

    version: str
    wire: int
    """The version of the protocol between nodes."""


@frozen
class Machine(Outcome):
    """What `doctor` reads about the machine of a node."""

    data_dir: str | None
    free_bytes: int | None
    certificates: Annotated[tuple[tuple[str, WallMs], ...], Form.OBJECT]
    """Configuration key -> when its certificate expires."""
    clock_offsets_s: Annotated[tuple[tuple[str, float], ...], Form.OBJECT]
    """Live member -> how far its clock is ahead."""
    api_port: int | None
    backup_dir: str | None
    backups: tuple[WallMs, ...]
    """The times of the daily backups, in the order in which they were made."""
    devices_changed: WallMs | None = None
    """When a device or a recipient was last added or changed. An earlier backup lacks that."""


@frozen
class Backup(Outcome):
    """The answer of `backup`."""

    path: str
    bytes: int


@frozen
class BackupPart(Outcome):
    """One part of a backup that is sent to the client."""

    copy: str
    """The argument ``copy`` of the request for the next part."""
    data: Annotated[bytes, Form.BINARY]
    size: Annotated[int, Key("bytes")]
    """The size of the whole backup."""


CountRows = Annotated[list[list[int]], Written(tuple[tuple[int, ...], ...])]


@frozen
class Counts(Outcome):
    """The traffic of each quarter of an hour of one period."""

    known_ms: int | None
    """The time from which the nodes have counted; None if they have not begun. Imports may have
    reported earlier cars."""
    next_ms: int | None
    """The start of the next page of counts; None on the last page."""
    gates: CountRows
    """The fields of each `quarters.GateCount`."""
    lot: CountRows
    """The fields of each `quarters.LotCount`."""
    expired_ms: int = 0
    """The counts of cars before this time have expired."""


@frozen
class Finding:
    """One result of a check."""

    check: str
    """``node``, ``lot``, ``members``, ``versions``, ``clocks``, ``disk``, ``certificates``,
    ``cameras``, ``barriers``, ``address``, ``backup`` or ``past``."""
    state: str
    """``ok``; ``note``: advice; ``unknown``: it cannot be checked; ``warning`` or ``critical``."""
    code: str
    """For a warning of `status`, its code. Empty if the state is ``ok``."""
    text: str
    remedy: str
    """What to do. Empty if the state is ``ok``."""


@frozen
class Checkup:
    """The answer of `doctor`."""

    state: str
    """``critical`` or ``warning`` if a finding has that state, otherwise ``ok``."""
    items: tuple[Finding, ...]


@frozen
class Invitation(Outcome):
    """The answer of `invite`. It contains the cluster's secret cookie."""

    invitation: str
    """The value for ``--join``."""
    cluster: str
    addresses: tuple[str, ...]
    until: WallMs


@frozen
class Period:
    """The traffic of one hour, day or month."""

    begins: Annotated[str, Form.LOCAL_MINUTE]
    """In local time, such as ``2026-08-01T12:00+02:00``."""
    entries: int
    exits: int
    denied: int
    mean_stay_s: int | None
    """The mean stay of the cars that left; None if no car left."""
    peak: Omitted[int] = None
    """The highest occupancy. The row of a gate has none."""
    gate: Omitted[int] = None
    """Only in a report for each gate."""


@frozen
class ReportTotal:
    """The traffic of all periods of a report."""

    entries: int
    exits: int
    denied: int
    mean_stay_s: int | None
    peak: int | None
    """The highest occupancy; None in a report for each gate."""


@frozen
class Report:
    """The traffic of each hour, day or month."""

    by: str
    """``hour`` or ``day``."""
    known_since: WallMs | None
    """The node has no data before this time."""
    items: tuple[Period, ...]
    total: ReportTotal


@frozen
class GroupTraffic:
    """How the cars of one group have used the car park in a period."""

    group: str | None
    """The group of the ticket at the time of entry; None for all other cars."""
    entries: int
    hours: float
    """The hours parked within the period."""
    peak: int
    """The most cars inside at once."""
    inside: int
    """The cars of the period that are still inside now."""
    inside_hours: float
    """Their part of ``hours``. It is dropped if their exits turn out to be missed."""
    no_exit: int
    """The entries whose exit was missed. They add no hours."""


@frozen
class GroupReport(Outcome):
    """The entries, hours parked and peak of each group."""

    since: WallMs
    until: WallMs
    known_since: WallMs | None
    """When the first counts of the car park begin, if that is after ``since``."""
    groups_since: WallMs | None
    """Cars that came before this time may lack their group, because a node recorded none."""
    is_copying: bool
    """False: a node that is still copying the journal refuses the report."""
    items: tuple[GroupTraffic, ...]


@frozen
class TrialReading:
    """What a camera's message says of one car, or that it reports none."""

    meaning: str
    """``car``, ``heartbeat``, ``passed_over`` or ``not_understood``."""
    verb: str | None
    """The request for a car: ``enter``, ``track``, ``exit`` or ``back_out``."""
    plate: str | None
    gate: int | None
    time: WallMs | None
    """When a buffered message happened; None if the message is live."""
    why: tuple[str, ...]
    hint: str


@frozen
class CameraTrial(Outcome):
    """What a camera's message would record."""

    camera: str
    items: tuple[TrialReading, ...]


@frozen
class Note:
    """No action was needed, and there was no error."""

    code: str
    reason: str
    hint: str


TimeText = Annotated[str, Form.TIME]
ReplicaText = Annotated[str, Form.REPLICA]
ListedItem = Annotated[dict[str, object], Written(ListedPlate)]


class _AnyEvent(TypedDict):
    time: TimeText
    type: str


class PastEvent(_AnyEvent, total=False):
    """An event of the combined journal of all nodes. It has the fields of its ``type``, as in the
    journal."""

    plate: Omitted[str]
    text: Omitted[str]
    """The plate as it was given, or the message of a warning."""
    gate: Omitted[int]
    member: Omitted[str]
    replica: Omitted[ReplicaText]
    dot: Omitted[Annotated[list[str | int], Form.DOT]]
    """``[replica, seq]``, the id of what one node has recorded. If several nodes have recorded a
    passage, each copy has its own."""
    reason: Omitted[str]
    request: Omitted[Annotated[str, Written(bytes)]]
    """The request id, which is the same on every node. With the direction, it identifies a passage
    within 24 hours; without a request id, ``dot`` does. ``forget`` removes it. See
    docs/programs/mirror.md."""
    more: Omitted[int]
    """The change in the number of cars inside, where it differs from the default of the type."""
    # Cars.
    by: Omitted[str]
    author: Omitted[str]
    """In the type ``entered``, the token or account. The other types have it in ``by``."""
    cause: Omitted[str]
    """Why a plate was denied as ``unknown_plate``."""
    permit: Omitted[str]
    used_by: Omitted[str]
    """In a denial: the plate of the car that was using the ``permit``."""
    moved_to: Omitted[str]
    """In the type ``unlisted``: the plate that has got the entry."""
    blocked: Omitted[bool]
    """True if a gate that was held open admitted a denied plate."""
    missed_exit: Omitted[bool]
    """True if the entry replaced an earlier stay."""
    read_as: Omitted[str]
    """The reading, if it counted as another plate."""
    like: Omitted[str]
    """In the type ``similar_plate``: the known plate."""
    matched: Omitted[str]
    stay_s: Omitted[int]
    was: Omitted[str]
    after_ms: Omitted[int]
    what: Omitted[str]
    closed: Omitted[int]
    stays: Omitted[int]
    access: Omitted[str]
    group: Omitted[str]
    holder: Omitted[str]
    """The holder that the car had then."""
    limit: Omitted[int]
    """In a denial: the limit that the car's ``group`` had reached."""
    direction: Omitted[str]
    """In a ``barrier_failed`` without a decision: ``in`` or ``out``."""
    # The lot, its gates and its settings.
    inside: Omitted[int]
    spaces: Omitted[int]
    gates: Omitted[int]
    admission: Omitted[str]
    owner: Omitted[str]
    epoch: Omitted[int]
    target: Omitted[str]
    claims: Omitted[tuple[str, ...]]
    key: Omitted[str]
    old: Omitted[int | str]
    new: Omitted[int | str]
    superseded_by: Omitted[int | str]
    until_ms: Omitted[int]
    """The end of a gate's mode, in milliseconds since 1970."""
    hours: Omitted[str]
    # The type ``action``.
    verb: Omitted[str]
    name: Omitted[str]
    # Replicas and warnings.
    ephemeral: Omitted[bool]
    fenced: Omitted[ReplicaText]
    forgotten: Omitted[ReplicaText]
    returned: Omitted[ReplicaText]
    code: Omitted[str]
    # The types ``missed`` and ``begun_anew`` of a stream.
    journal: Omitted[str]
    first: Omitted[int]
    count: Omitted[int]
    cursor: Omitted[str]
    """In `watch`: the position after this event, which every node understands."""


class Event(PastEvent):
    """An event of the journal. Its ``type`` determines the fields: see docs/reference/events.md."""

    seq: int
    """The position in the journal of the responding node."""


@frozen
class PreviewedPlate(LaterPeriod):
    """A row for `list_rows`. Send those of a plate in one request."""

    plate: str
    change: str
    """``add`` or ``drop``."""


@frozen
class PreviewedChange:
    """The entries of a plate before and after an import."""

    plate: str
    change: str
    """``added``, ``changed`` or ``removed``."""
    takes_away: bool
    before: tuple[LaterPeriod, ...]
    after: tuple[LaterPeriod, ...]


@frozen
class ListAnswer:
    """A possible answer, as an argument of the next request."""

    option: str
    """``column`` or ``word`` for a line of `columns` or `words`; otherwise the argument itself:
    ``dates``, ``encoding`` or ``deny``."""
    column: str | None
    word: str | None
    meaning: str
    """The field of the column, the meaning of the word, or the value of the argument."""
    others: tuple[str, ...]
    """The columns that lose this field unless `columns` names them too."""


@frozen
class ListQuestion:
    """A question about something in a file that is not understood."""

    kind: str
    """``cars``: which column has the cars; ``column``: what a column means; ``blocks``: whether the
    file lists blocked cars; ``word``: what a cell means; ``mark``: what a title, a heading, a sheet
    or the appearance of a row means; ``dates``; or ``encoding``."""
    reason: str
    advice: str
    """The flags of ``parkingd-ctl`` that answer it."""
    answers: tuple[ListAnswer, ...]
    column: str | None
    """The column that it is about."""
    values: tuple[str, ...]
    """The word, the mark or the date, or the rarest cells of the column."""
    lines: tuple[int, ...]
    """The first rows that fail without an answer. It is empty if the question refuses the file."""
    row_count: int
    """The number of all such rows."""


@frozen
class ListColumn:
    """A column of a file."""

    column: str
    """Its name or number for the argument `columns`."""
    name: str
    """Its name in the header; empty if it has none."""
    meaning: str | None
    """The field that it is read as, or ``ignore``; None if the column is not understood."""
    example: str
    has_statuses: bool
    """Whether its cells are about access, and not free text."""


@frozen
class ListPreview:
    """What a file of known plates holds."""

    items: tuple[PreviewedPlate, ...]
    """The entries to drop and to add, in the order in which to send them."""
    left_out: tuple[outcomes.RowFailure, ...]
    """The lines that are invalid, ignored, or have no car."""
    columns: Annotated[tuple[tuple[str, str], ...], Form.OBJECT]
    """For each field that is read, the name of its column."""
    unused: tuple[str, ...]
    """The names of the other columns."""
    warnings: Warnings
    questions: tuple[ListQuestion, ...]
    """Those that refuse the file come first."""
    question: ListQuestion | None
    """The first of them, if nothing can be imported without an answer."""
    held_removals: int
    """How many unexpired tickets ``replace`` would remove, if that is too many. They are then not
    in ``items``. Give this number as ``max_removals`` to confirm."""
    last_removals: int
    """How many of the last ``items`` remove tickets that the file lacks. Omit them if a row has
    failed, because that row may be the holder's new plate."""
    plates: int
    """How many plates of the file can be imported."""
    blocked: int
    """How many of these the file blocks."""
    changes: tuple[PreviewedChange, ...]
    unchanged: int
    header: tuple[ListColumn, ...]
    """Every column, even if the file is refused."""
    without_car: int
    """How many lines of ``left_out`` are skipped because they have no car."""


@frozen
class PastList(Outcome):
    """One page of the combined journal of all nodes, by time. An event that arrives late is
    inserted among older ones, so follow ``journal`` to get every new event."""

    items: tuple[PastEvent, ...]
    next: str | None
    """The ``after`` of the next request; None: this is the last page."""
    known_since: Omitted[WallMs] = None
    """Where the journal begins, if the period of the request begins earlier."""
    is_copying: Omitted[bool] = None
    """True while the node copies the journal of another node, so that events may be missing."""


class GateEvent(PastEvent, total=False):
    """A car at a gate: it was admitted, tracked or denied, or it left. A stranded car without
    such a line has the type ``barrier_failed``."""

    inside_since: Omitted[TimeText]
    """For the denial ``already_inside``: when the recorded stay began."""
    used_since: Omitted[TimeText]
    """When the car in ``used_by`` came in, if that stay still counts."""
    barrier: Omitted[str]
    """``failed`` if the barrier has not opened, and ``skipped`` if no pulse was due."""
    barrier_reason: Omitted[str]
    barrier_time: Omitted[TimeText]
    """The ``reason`` and the ``time`` of the event ``barrier_failed`` or ``barrier_skipped``."""
    listed: Omitted[ListedItem]
    """The entry of its plate, as it is now."""
    alike: Omitted[Annotated[list[ListedItem], Written(tuple[ListedPlate, ...])]]
    """For the denial of a plate without an entry: up to four similar entries, blocks first."""
    has_passed: Omitted[bool]
    """For a denial: true if the car has come in, perhaps under a similar plate or with a tag."""
    is_waiting: Omitted[bool]
    """For a denial or a failed opening: whether the driver is still at the gate, as far as the node
    knows."""
    picture: Omitted[str]
    """The office's port of this node serves the camera's picture at ``/pictures/`` and this id."""


@frozen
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
    """The account or token that has set the mode, or else the node."""
    mode_since: WallMs | None
    direction: str | None
    """``in``, ``out`` or ``both``; None: the gate has no devices."""
    has_barrier: bool
    entries_today: int
    exits_today: int
    cars: tuple[GateEvent, ...]
    """The latest four, from all nodes, newest first."""
    mode_source: str | None = None
    mode_until: WallMs | None = None
    mode_next: str | None = None
    timetable: tuple[outcomes.WeeklyHours, ...] = ()
    last_opened: WallMs | None = None
    """When the relay has last confirmed a pulse, as far as this node has heard since its start."""
    corrections: tuple[PastEvent, ...] = ()
    """The events ``corrected`` of this gate since the oldest of ``cars``, newest first."""


@frozen
class OfficeWarning:
    """One warning of `status`."""

    code: str
    text: str
    remedy: str
    values: Annotated[tuple[tuple[str, str | int], ...], Form.OBJECT]
    """The values in the text, for a translation."""
    severity: str = "warning"
    """``warning`` or ``critical``."""
    device: str | None = None
    """The device that has the fault, by its name in `devices`."""


@frozen
class OfficeMember:
    """One node."""

    name: str
    state: str
    office: str | None
    """The URL of its office; None: it has none, or this node has not heard it."""


@frozen
class Office(Outcome):
    """Everything that the first view of the office shows."""

    title: str
    """The setting `title`, or else the name of the cluster."""
    api_url: str | None
    """The scheme and the listening address of `--api`, to which cameras post; None: it is off."""
    lot: outcomes.Lot | None
    gates: tuple[OfficeGate, ...]
    devices: tuple[outcomes.DeviceRow, ...]
    warnings: tuple[OfficeWarning, ...]
    changes: tuple[PastEvent, ...]
    """The latest eight changes by people and tokens of the last 24 hours, newest first."""
    members: tuple[OfficeMember, ...]
    has_journal: bool
    """False: the node has no working disk, so cars, counts and changes are missing."""
    shared_api_url: str | None = None
    """The URL of `--api` at the shared address; None: there is none, or the port is not on it."""
    shared_office_url: str | None = None
    """The URL of `--office` at the shared address; None: there is none, or the port is not on
    it."""
    has_pictures: bool = False
    """Whether this node keeps the pictures of cameras."""


@frozen
class FoundPlate:
    """One plate that a search has found."""

    plate: str
    text: str | None
    """The plate as it was typed, if that is known and differs from ``plate``."""
    match: str
    """``exact``, ``permit``, ``holder``, ``part``, ``note`` or ``similar``."""
    inside_since: WallMs | None
    listed: ListedItem | None
    last: GateEvent | None
    probably_gone: Omitted[bool] = None
    """True if the stay no longer counts under ``count likely``."""


@frozen
class SearchResult(Outcome):
    """The plates that were found: the best match first, then the most recently seen."""

    items: tuple[FoundPlate, ...]
    more: bool
    """Whether further plates match."""
    has_journal: bool
    """False: the node has no working disk, so cars that have left were not searched."""


@frozen
class Hole:
    """A place in a journal where an unknown number of events may be missing."""

    seq: int
    """The events are missing up to this number."""
    reason: str
    """``snapshot``, ``new_database``, ``expired`` or ``other_node``."""


@frozen
class EventList(Outcome):
    """One page of the journal."""

    items: tuple[Event, ...]
    next: int
    """The ``after`` of the next request."""
    last: int
    """The ``seq`` of the newest event."""
    missed: int
    """How many events after ``after`` are no longer kept."""
    journal: str
    """The id of this journal."""
    moved: Omitted[tuple[tuple[int, ...], ...]]
    """``[seq, milliseconds]`` for each item that happened that much later than its ``time``."""
    known_since: Omitted[WallMs] = None
    """With ``after`` 0: where the journal begins, if the period of the request begins earlier."""
    cursor: Omitted[str] = None
    """The position after this page, which every node understands."""
    holes: Omitted[tuple[Hole, ...]] = ()
    """The places up to ``next`` where the reader may have missed events, whatever the filter."""
    gaps: Omitted[tuple[tuple[int, ...], ...]] = None
    """Without ``after``: ``[after, last]`` for each range of numbers that the journal skips."""
