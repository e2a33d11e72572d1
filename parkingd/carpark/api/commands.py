"""Every request of the control socket: its command class, and its row in the table `VERBS`.

The table is the only declaration of a verb's name, arguments, bounds, roles and preconditions. The
parser of the control socket, the HTTP API, its OpenAPI document, the node's dispatcher and the
reference are driven by it. So is the shell, through the copy that ``python -m tools.docs`` writes.

Plates arrive as they were typed; the node normalises them. Everything else has been checked for
type and range by `parse_command`, the only way from an untrusted map to a command.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
from hashlib import blake2b
from typing import Final, NamedTuple, Protocol, cast

from parkingd.carpark.api import access_commands as access
from parkingd.carpark.api import arguments as types
from parkingd.carpark.api import mode_arguments
from parkingd.carpark.api import notify_commands as notify
from parkingd.carpark.api.access_commands import AccessChange, AccessRead, Attributed
from parkingd.carpark.api.arguments import Argument, Choice, Number, nonempty_text, required
from parkingd.carpark.api.field_types import PastMonoMs, TypedGate, TypedPlate
from parkingd.carpark.api.list_arguments import (
    CONDITIONS,
    ENTRY_ARGUMENTS,
    IMPORT_ROWS,
    LIST_ROWS,
    Condition,
    ImportRow,
    ListRow,
    check_booking,
    entry_row,
)
from parkingd.core.events.terms import Terms
from parkingd.core.lot import registers
from parkingd.core.lot.access import ACCOUNT_ROLES, ATTENDANT
from parkingd.core.lot.access import LANE as LANE
from parkingd.core.lot.access import OPERATOR as OPERATOR
from parkingd.core.lot.access import READ as READ
from parkingd.core.lot.access import ROLES as ROLES
from parkingd.core.lot.gates import FencingToken
from parkingd.core.lot.recipients import URL_LENGTH_MAX
from parkingd.core.time.ids import REQUEST_ID_BYTES
from parkingd.core.time.zones import NamedZones
from parkingd.errors import UsageError
from parkingd.protocol.api.json_forms import WallMs
from parkingd.protocol.values.addresses import PORT_MAX
from parkingd.protocol.values.cursors import Cursor
from parkingd.protocol.values.frozen import frozen
from parkingd.protocol.values.limits import (
    GATES_MAX,
    INVITATION_S_MAX,
    ISOLATION_S_MAX,
    NAME_LENGTH_MAX,
    SPACES_MAX,
    TEXT_LENGTH_MAX,
    TOKEN_FILE_BYTES_MAX,
)
from parkingd.protocol.values.lines import LineFilter
from parkingd.protocol.values.past import ReadPast
from parkingd.protocol.wire.messages import NEW_CAR, Earlier, Passage

# --- the commands --------------------------------------------------------------------------------


class CameraView(NamedTuple):
    """What a camera's message says beside its plate."""

    camera: str
    is_gone: bool = False
    """The car is out of sight."""
    is_assumed: bool = False
    """The lane has two directions, and the message states none."""
    is_beside: bool = False
    """Whether the message has other cars too. A similar plate is then no second reading."""
    is_broadcast: bool = False
    """Every node gets the message, and it has no id: see `lanes.broadcasts`."""
    candidates: tuple[TypedPlate, ...] = ()
    """Other plates that the camera considers possible: see `lanes.candidates`."""


@dataclass(slots=True, unsafe_hash=True)  # Immutable by convention: frozen is slower.
class Track:
    """Record that a car entered. The gate's owner is not consulted."""

    plate: TypedPlate
    gate: TypedGate
    request: bytes | None
    time_ms: WallMs | None = None
    """Wall milliseconds at which it entered; None: the time of the request."""
    asked_ms: PastMonoMs | None = None
    """The time of the client's first attempt, in monotonic milliseconds; None: now."""
    passage: Passage | None = None
    by: str = ""
    """The name of the token or account; empty for the control socket."""
    guess: TypedPlate | None = None
    """What a camera has read with too little confidence."""
    view: CameraView | None = None
    earlier: Earlier = NEW_CAR
    """What earlier readings of this car have led to. `CameraLanes.screen` sets it."""


@frozen
class RecordExit:
    """Record that a car left."""

    plate: TypedPlate
    gate: TypedGate
    request: bytes | None
    time_ms: WallMs | None = None
    """Wall milliseconds at which it left; None: the time of the request."""
    asked_ms: PastMonoMs | None = None
    """The time of the client's first attempt, in monotonic milliseconds; None: now."""
    passage: Passage | None = None
    by: str = ""
    guess: TypedPlate | None = None
    view: CameraView | None = None
    earlier: Earlier = NEW_CAR


@frozen
class AskToEnter:
    """Ask the owner of the gate to admit a car."""

    plate: TypedPlate
    gate: TypedGate
    request: bytes | None
    seen: FencingToken | None = None
    """The greatest fencing token that the barrier has seen, if it has refused a smaller one."""
    asked_ms: PastMonoMs | None = None
    """For a delegated request: since when a hung disk has blocked it, in monotonic milliseconds."""
    passage: Passage | None = None
    guess: TypedPlate | None = None
    """What a camera has read with too little confidence. It affects the decision only if it is a
    denied plate."""
    by: str = ""
    read_ms: PastMonoMs | None = None
    """The monotonic time of the reading, from which the time limit for this car's pulse counts.
    `Node.submit` sets it."""
    view: CameraView | None = None
    earlier: Earlier = NEW_CAR
    partial: TypedPlate = ""
    """A camera's reading with one unknown character; ``plate`` then says "unreadable".
    `Node.submit` sets both."""


@frozen
class BackOut:
    """Record that a car turned back at a gate, so that it has not entered, or has not left."""

    plate: TypedPlate
    gate: TypedGate
    request: bytes | None
    time_ms: WallMs | None = None
    """Wall milliseconds at which it turned back; None: the time of the request."""
    asked_ms: PastMonoMs | None = None
    """The time of the client's first attempt, in monotonic milliseconds; None: now."""
    passage: Passage | None = None
    by: str = ""
    is_entry: bool | None = None
    """The direction of the camera. Only an entry, or only an exit, is then withdrawn; None:
    either."""


@frozen
class ReadGates:
    """Read every gate and its owner."""


@frozen
class ReadLot:
    """Read the spaces, the number of cars and the state of the lot."""


@frozen
class ReadVehicles:
    """Read every stay."""

    longest: int | None = None
    """Return only the plates of this many stays, longest first; None: all."""


@frozen
class Where:
    """Read the stays of one plate."""

    plate: str


@frozen
class ReadConflicts:
    """Read the plates that are inside more than once."""


@frozen
class ReadUnmatched:
    """Read the exits that matched no car: all that are still unresolved, or the one with this dot
    (event id)."""

    dot: tuple[int, int] | None


@frozen
class ReadMembers:
    """Read the members that this node knows."""


@frozen
class ReadStatus:
    """Read the status of this node and its cluster."""


@frozen
class ReadDigest:
    """Ask every member for its state checksum."""


@frozen
class ReadReplicas:
    """Ask every member for its version vector, and read how replication works on this node."""


@frozen
class ReadCameras:
    """Read what all nodes have heard from their cameras."""

    name: str | None = None


@frozen
class ReadCandidates:
    """Read the addresses that discovery found, and the state of each."""


@frozen
class SetSpaces(Attributed):
    """Change the number of spaces."""

    spaces: int
    request: bytes | None
    current: int | None = None
    """Compare-and-set: the setting changes only if it has this value. None: any value."""
    reason: str = ""


@frozen
class SetGroupSpaces(Attributed):
    """Change the number of spaces that are reserved for a group of known plates."""

    group: str
    spaces: int
    """The number of reserved spaces; 0 removes the reservation."""
    request: bytes | None
    current: int | None = None
    """The value that the setting must have for the change to happen; None: any value."""
    reason: str = ""


@frozen
class SetLimit(Attributed):
    """Change how many cars of a group may use their tickets at once."""

    group: str
    limit: int | None
    """None removes the limit."""
    request: bytes | None
    current: int | None = None
    """The value that the setting must have for the change to happen; None: any value."""
    reason: str = ""
    spaces: int | None = None
    """The group's reserved spaces, which change together with the limit; None keeps them."""


@frozen
class SetInside(Attributed):
    """Correct the number of cars inside by a count that names no plates."""

    inside: int
    request: bytes | None
    current: int | None = None
    """The value that the setting must have for the change to happen; None: any value."""
    reason: str = ""


@frozen
class SetGates(Attributed):
    """Change the number of gates."""

    gates: int
    request: bytes | None
    current: int | None = None
    """The value that the setting must have for the change to happen; None: any value."""
    reason: str = ""


@frozen
class SetThreshold(Attributed):
    """Change the percentages at which the state *almost full* or *full* starts and ends."""

    key: str
    """`registers.ALMOST_FULL` or `registers.FULL`."""
    percent: int
    clear: int | None
    """The percentage below which the state ends. None: keep its distance from ``percent``."""
    request: bytes | None
    current: int | None = None
    """The value that the setting must have for the change to happen; None: any value."""
    reason: str = ""


@frozen
class SetRule(Attributed):
    """Change a setting that is a row of `registers.RULES`."""

    key: str
    value: int | str
    request: bytes | None
    current: int | str | None = None
    """The value that the setting must have for the change to happen; None: any value."""
    reason: str = ""
    rows: tuple[Terms, ...] = ()
    """For ``admit``: the days and hours at which the value applies."""
    replace: bool = False
    """Whether weekdays may lose their hours."""


@frozen
class SetMode(Attributed):
    """Hold a gate open or closed, or return it to the normal rules."""

    gate: int
    mode: str
    """One of `registers.MODES`."""
    request: bytes | None
    reason: str = ""
    current: str | None = None
    """The value that the setting must have for the change to happen; None: any value."""
    for_s: int | None = None
    until_ms: int | None = None
    """The end of the mode, as a length or as a wall time. At most one of the two is given."""


@frozen
class SetTimetable(Attributed):
    """Set the weekly hours in which a gate is open, or those in which it is closed."""

    gate: int
    mode: str
    rows: tuple[Terms, ...]
    """The days, the hours and their zone; empty to remove them."""
    request: bytes | None
    reason: str = ""
    replace: bool = False
    """Whether weekdays may lose their hours."""


@frozen
class SetHolidays(Attributed):
    """Replace the list of holidays."""

    holidays: str
    """The canonical text: see `Holidays.text`."""
    request: bytes | None
    current: str | None = None
    """The value that the setting must have for the change to happen; None: any value."""
    reason: str = ""
    replace: bool = False
    """Whether coming holidays may be lost."""


@frozen
class NameGate(Attributed):
    """Set the display name of a gate."""

    gate: int
    name: str
    """Empty: remove the name."""
    request: bytes | None
    reason: str = ""


@frozen
class PulseGate(Attributed):
    """Open the barrier of a gate once."""

    gate: TypedGate
    request: bytes | None
    reason: str = ""
    waiting: TypedPlate | None = None
    denied_ms: WallMs | None = None
    """``waiting`` and ``denied_ms`` name the denial that the attendant acts on: see
    `DismissDriver`."""


@frozen
class DismissDriver(Attributed):
    """Record that the denied driver has left the gate."""

    gate: TypedGate
    request: bytes | None
    reason: str = ""
    waiting: TypedPlate | None = None
    """The plate of the denial. The command is refused if another car has come since."""
    denied_ms: WallMs | None = None
    """The time of that denial, as the journal shows it."""


@frozen
class CheckDevice:
    """Let every node query the relay of this gate's barrier, without switching it."""

    gate: int


@frozen
class ReadSettings:
    """Read every setting of the lot, with its last change."""


class DeviceTables(NamedTuple):
    """The content of a file of devices, as the texts of `core.lot.chunked_registers`."""

    tables: Mapping[str, str] | None = None
    """The tables that replace all present ones; None leaves the tables unchanged."""
    passwords: Mapping[str, str] = {}
    """The sealed passwords that are new."""
    warnings: tuple[str, ...] = ()


@frozen
class ApplyDevices(Attributed):
    """Replace the devices of the lot. The daemon turns ``file`` into ``content``, so the node never
    sees a password."""

    content: DeviceTables = field(default_factory=DeviceTables)
    file: str = field(default="", repr=False)
    dry_run: bool = False
    reason: str = ""
    remove: bool = False
    """Whether the devices that the file lacks may be removed."""


@frozen
class ReadDevices:
    """Read each device, with its state at every node."""


@frozen
class ExportDevices:
    """Read the devices as a file, without passwords."""


@frozen
class Correct(Attributed):
    """Repair a misread plate."""

    old_plate: str
    new_plate: str
    request: bytes | None


@frozen
class LetIn(Attributed):
    """Record that a car enters whatever the rules say, and open the barrier if there is one."""

    plate: TypedPlate
    gate: TypedGate
    request: bytes | None
    reason: str = ""
    waiting: TypedPlate | None = None
    denied_ms: WallMs | None = None
    """``waiting`` and ``denied_ms`` name the denial that the attendant acts on: see
    `DismissDriver`."""
    missed_exit: TypedPlate | None = None
    """The plate of another car, which has left unseen. Its stay ends with this entry."""


@frozen
class CorrectToExit(Attributed):
    """Turn a car's last entry into an exit at the same gate and time."""

    plate: str
    request: bytes | None


@frozen
class Remove(Attributed):
    """Remove a car that is recorded as inside but is not.

    - By default: all stays of the plate that this node knows.
    - With ``dot``: only the stay with this event id.
    - With ``exit``: the stays that began before this unmatched exit. That exit is then resolved.
    """

    plate: str
    dot: tuple[int, int] | None
    request: bytes | None
    exit: tuple[int, int] | None = None
    """The dot of the unmatched exit."""
    reason: str = ""


@frozen
class ListPlate(Attributed):
    """Add an entry to the list of known plates, or change those that the row names. Idempotent."""

    row: ListRow
    period_ms: int | None = None
    """Change only the entry with this start."""
    replaces_all: bool = False
    """Whether the plate's other entries of this kind are removed."""
    keeps_rest: bool = False
    """Whether the row always adds a new entry, and changes none."""
    only_group: str = ""
    """Add a booking of this group. ``period_ms`` then names a booking that it replaces."""
    request: bytes | None = None


@frozen
class MoveTicket(Attributed):
    """Give the tickets of a listed plate to another plate, and copy its blocks."""

    old_plate: str
    new_plate: str


@frozen
class ListPlates(Attributed):
    """Add or update the entries of up to `limits.IMPORT_ROWS_MAX` known plates. Idempotent."""

    rows: tuple[ListRow, ...]
    all_or_none: bool = False
    """Whether one failing row prevents all rows from being stored."""


@frozen
class UnlistPlate(Attributed):
    """Take a plate, or some of its entries, off the list of known plates."""

    plate: str
    period_ms: int | None = None
    """Remove only the entry with this start: see `ticket_changes.starting_at`."""
    only_group: str = ""
    """Cancel only this group's booking that asked for exactly that start."""
    is_exact: bool = False
    """Whether only this exact key is meant, so that entries of the same text with or without a
    region stay."""
    group: str | None = None
    """Remove only the tickets of this group."""


@frozen
class UnblockPlate(Attributed):
    """Lift the blocks of a car."""

    plate: str
    period_ms: int | None = None
    """Lift only the blocks with exactly this start."""


@frozen
class UnlistExpired(Attributed):
    """Remove up to `limits.IMPORT_ROWS_MAX` known plates whose entries have all ended."""

    group: str = ""
    until_ms: int | None = None
    """Remove only the plates that had expired by this time."""


@frozen
class ReadList:
    """Read the list of known plates."""

    group: str
    """Only plates of this group; empty: all."""
    plate: str | None = None
    """Only the plates that may be this car."""


@frozen
class ForgetPlate(Attributed):
    """Erase a plate from the history. Idempotent."""

    plate: str
    lines: int | None = None
    """How many lines of the journal have the plate, up to `LINES_MAX`. The daemon counts them,
    because the node reads no disk. None: the number is not known."""
    moved: tuple[str, ...] = ()
    """The other plates that, according to these lines, its entry was moved from or to."""


@frozen
class ForgetMember(Attributed):
    """Decommission a dead member."""

    name: str


@frozen
class WaitFor:
    """Answer when all conditions hold, or at the deadline."""

    conditions: tuple[Condition, ...]


@frozen
class ImportRows(Attributed):
    """Import up to `limits.IMPORT_ROWS_MAX` past entries and exits."""

    rows: tuple[ImportRow, ...]


@frozen
class ReadLog:
    """The events still in the log, oldest first."""


@frozen
class Leave(Attributed):
    """Hand over the gates and stop the daemon."""


class MakeBackup(NamedTuple):
    """Copy the database to this absolute path. Without one, return a part of a copy."""

    path: str | None
    copy: str | None = None
    """The id of the copy, from the response with the previous part; None makes a new copy."""
    offset: int = 0


@frozen
class Invite(Attributed):
    """Create an invitation: the settings that a new machine needs, including the cookie."""

    valid_s: int
    """The lifetime of the invitation, in seconds."""


@frozen
class JoinAddress(Attributed):
    """Add this address to the candidates of discovery."""

    host: str
    """A name or an IP address."""
    port: int


class Isolate(NamedTuple):
    """Drop all frames to and from the peers for this time; 0 ends the isolation."""

    duration_s: int


class TryCamera(NamedTuple):
    """Read a message as this camera of the node would, without recording it."""

    name: str
    message: str


class ReadOffice(NamedTuple):
    """Read everything that the first view of the office shows."""


class SearchPlates(NamedTuple):
    """Find plates by a part, among the cars inside, the known plates and the journal."""

    text: str
    limit: int


class ReadMachine(NamedTuple):
    """Read the disk, the certificates, the clock offsets and the backups of the node."""


class ReadVersion(NamedTuple):
    """Read the version of the daemon."""


class ReadJournal(NamedTuple):
    """Read the journal lines after ``after``. Long-polls up to ``wait_s`` for the first line."""

    after: int | None
    """The number of the last line that the client knows; None stands for the newest line."""
    limit: int
    wait_s: int
    filter: LineFilter
    cursor: Cursor | None = None
    """The reader's position in a form that every node understands. It replaces ``after``."""


class ReadGroupReport(NamedTuple):
    """How each group has used the car park in a period of wall milliseconds."""

    since_ms: int | None
    until_ms: int | None


class ReadCounts(NamedTuple):
    """How many cars came and went in each quarter of an hour."""

    since_ms: int
    """Wall milliseconds."""


# --- the part that performs each command ---------------------------------------------------------

CarChange = Track | RecordExit | LetIn | Correct | CorrectToExit | Remove | ImportRows
"""The commands that change which cars are inside. Performed by `Recording.perform`."""
Reading = Track | RecordExit | BackOut
"""What a gate reports about a car. Performed by `PassageRecording.perform`."""
SetLot = (
    SetSpaces
    | SetGroupSpaces
    | SetLimit
    | SetInside
    | SetGates
    | SetThreshold
    | SetRule
    | SetMode
    | SetTimetable
    | SetHolidays
    | NameGate
    | PulseGate
    | DismissDriver
)
"""The commands that change a setting, or act on a gate. Performed by `LotSettings.perform`."""
AtGate = LetIn | PulseGate | DismissDriver
"""What an attendant can do about a waiting car."""
ListChange = ListPlate | ListPlates | MoveTicket | UnlistPlate | UnblockPlate | UnlistExpired
"""The commands that change the list of known plates. Performed by `KnownPlates.perform`."""
Write = (
    CarChange
    | BackOut
    | SetLot
    | ListChange
    | ApplyDevices
    | notify.AddRecipient
    | notify.RemoveRecipient
    | ForgetPlate
    | ForgetMember
    | AccessChange
)
"""The commands that mint events."""
Report = ExportDevices | ReadLot | Where | ReadGates | ReadVehicles | ReadLog
"""The reads that `StatusQueries.answer` answers."""
Read = Report | ReadConflicts | ReadUnmatched | ReadSettings | ReadList | ReadDigest | AccessRead
"""The commands that read the record."""
Command = (
    Write
    | Read
    | AskToEnter
    | ReadStatus
    | ReadMembers
    | ReadReplicas
    | ReadCameras
    | ReadDevices
    | CheckDevice
    | notify.ReadRecipients
    | notify.CheckRecipient
    | ReadCandidates
    | WaitFor
    | Leave
)
"""What `Node.submit` takes."""
Direct = (
    MakeBackup
    | Invite
    | Isolate
    | JoinAddress
    | ReadCounts
    | ReadGroupReport
    | ReadJournal
    | ReadMachine
    | ReadOffice
    | ReadPast
    | SearchPlates
    | TryCamera
    | ReadVersion
)
"""The commands that the daemon performs itself, because they concern its disk and software rather
than the node."""

# --- the table -----------------------------------------------------------------------------------

ACTOR: Final = "actor"
"""The argument of the control socket in which the HTTP API names the author of a change."""

LINES_MAX: Final = 1_000
"""Lines of the journal in one answer: some 300 KiB."""
LINE_SEQ: Final = Number(0, 2**62)
JOURNAL_WAIT_S_MAX: Final = 30
"""One request waits at most this long for an event. Only the end of a request shows that its client
has gone."""
CAMERA_TEXT_MAX: Final = 60_000
"""The characters of a camera's message without pictures that fit into one request."""

type Fields = dict[str, object]
"""Checked arguments, by the name of their field."""


@dataclass(frozen=True, slots=True, eq=False)
class Verb:
    """One verb of the control socket, and its path in the HTTP API."""

    name: str
    command: type[Command | Direct]
    about: str
    """Its description in the HTTP API, the reference and the help of the shell."""
    answer: str
    """The kind of the JSON object that answers it."""
    roles: tuple[str, ...]
    """The roles that may use its path. Empty: the HTTP API does not have this verb."""
    arguments: tuple[Argument, ...] = ()
    changes: bool = False
    """Whether it has an effect. Its path is then a POST, otherwise a GET."""
    needs_quorum: bool = True
    """Whether a lot of the mode ``strong`` performs it only on a state that a quorum confirms."""
    prepare: Callable[[Fields], Fields] | None = None
    """Converts the arguments to the fields of the command, where they differ. Raises UsageError for
    incompatible arguments."""
    names_node: bool = False
    """Whether an HTTP client has to name the node that it means, in case its address is wrong."""

    @property
    def takes_key(self) -> bool:
        """Whether it may be retried under a request id."""
        return _REQUEST in self.arguments

    @property
    def has_author(self) -> bool:
        """Whether the journal shows who asked."""
        return issubclass(self.command, Attributed | Reading | AskToEnter)

    def build(self, fields: Fields) -> Command | Direct:
        """The command with these checked arguments. Raises UsageError."""
        constructor = cast("_Constructor", self.command)
        return constructor(**(self.prepare(fields) if self.prepare else fields))


class _Constructor(Protocol):
    def __call__(self, **fields: object) -> Command | Direct: ...


_LANES: Final = (LANE, OPERATOR)
_READERS: Final = (READ, ATTENDANT, OPERATOR)
_STAFF: Final = (ATTENDANT, OPERATOR)
_OPERATORS: Final = (OPERATOR,)

_REQUEST: Final = Argument("request", types.REQUEST_ID)
_PLATE: Final = required("plate", types.PLATE, "The plate, in any spelling")
_GATE: Final = required("gate", types.GATE, "The number of the gate, from 1")
_READING: Final = (_PLATE._replace(type=types.PLATE_READ), _GATE, _REQUEST)
_TIME: Final = Argument(
    "time_ms", types.TIME, "The time of the event, if it is recorded late; default: now"
)
_PASSAGE: Final = (
    Argument(
        "passage",
        types.PASSAGE,
        "The camera's id of this car at this gate; a later message with the same id corrects the"
        " plate or the direction",
    ),
    Argument(
        "revision",
        types.REVISION,
        "A counter or timestamp that grows with each message of the passage; an older message"
        " changes nothing; default: the order of arrival",
    ),
)
_VIEW_FLAGS: Final = ("is_gone", "is_assumed", "is_beside", "is_broadcast")
_VIEW: Final = (
    Argument("guess", types.PLATE),
    Argument("camera", nonempty_text(NAME_LENGTH_MAX)),
    *(Argument(it, types.FLAG) for it in _VIEW_FLAGS),
    Argument("candidates", types.PLATE_CANDIDATES, default=()),
)
_REASON: Final = Argument("reason", types.REASON, "The reason, for the journal", default="")
_WAITING: Final = (
    Argument("waiting", types.NORMALISED_PLATE, "Act only if this denied car is still at the gate"),
    Argument("denied_ms", types.TIME, "The time of its denial, from `office`"),
)
_GROUP: Final = Argument("group", types.GROUP, "The group of known plates", default="")
_PERIOD: Final = Argument(
    "period_ms", types.TIME, "Only the entry with this start; a past time means the one in effect"
)
LINE_FILTERS: Final = (
    Argument("types", types.TYPES, "Only these types of events", default=()),
    Argument("plate", types.NORMALISED_PLATE, "Only lines about this plate"),
)
_LINE_PERIOD: Final = (
    Argument("since_ms", types.TIME, "Lines from this time on"),
    Argument("until_ms", types.TIME, "Lines before this time"),
)
_NAME: Final = required("name", types.ACCESS_NAME, "The name that the journal shows")
_ACCOUNT_ID: Final = required("id", nonempty_text(NAME_LENGTH_MAX))


def _setting(
    name: str,
    command: type[SetLot],
    about: str,
    *arguments: Argument,
    key: str | None = None,
    roles: tuple[str, ...] = _OPERATORS,
    options: tuple[Argument, ...] = (),
    prepare: Callable[[Fields], Fields] = dict,
) -> Verb:
    """A verb that changes a setting. The last of its ``arguments`` is the value. ``key``: the
    register, if the command serves several. ``prepare`` checks or combines the ``options``."""
    value = arguments[-1].type
    old = Number(0, SPACES_MAX) if isinstance(value, Number) else value
    current = Argument("current", old, "Change the setting only if it has this value")
    arguments = (*arguments, *options, current, _REASON, _REQUEST)
    return Verb(
        name,
        command,
        about,
        "Change",
        roles,
        arguments,
        changes=True,
        prepare=prepare if key is None else lambda fields: prepare(fields) | {"key": key},
    )


def _granting(
    name: str, command: type[AccessChange], about: str, answer: str, *arguments: Argument
) -> Verb:
    """A verb that adds a token or an account."""
    return Verb(
        name, command, about, answer, _OPERATORS, arguments, changes=True, needs_quorum=False
    )


def _threshold(name: str, key: str, about: str) -> Verb:
    percent = Number(1, registers.PERCENT_MAX)
    at = required("percent", percent, "The occupancy, in percent, at which the state starts")
    clear = Argument("clear", percent, "The percentage below which the state ends")
    return _setting(name, SetThreshold, about, at, clear, key=key)


def _rule(rule: registers.Rule) -> Verb:
    name = rule.name.replace("-", "_")
    values = rule.values
    type_: types.ValueType = types.DISPLAY_NAME
    if isinstance(values, range):
        type_ = Number(values[0], values[-1])
    elif isinstance(values, registers.HostAddresses):
        type_ = types.SHARED_ADDRESS
    elif isinstance(values, NamedZones):
        type_ = types.ZONE._replace(length_min=1, example="UTC")
    elif values is not None:
        type_ = Choice(tuple(values))
    value = required(name, type_, rule.about_value, "value")
    verb = partial(_setting, f"set_{name}", SetRule, f"Set {rule.about}", value, key=rule.key)
    if rule.key != registers.ADMIT:
        return verb()
    options = (*mode_arguments.WEEKLY_ARGUMENTS, mode_arguments.REPLACE)
    return verb(options=options, prepare=mode_arguments.prepare_admission)


def _prepare_reading(fields: Fields) -> Fields:
    """Combine the arguments of a reading into its `CameraView` and its `Passage`. A passage id
    given as text is unique at its gate, and one given as bytes is unique in the lot."""
    camera = fields.pop("camera", None)
    flags = {it: bool(fields.pop(it, None)) for it in _VIEW_FLAGS}
    candidates = cast("tuple[str, ...]", fields.pop("candidates", ()))
    if camera is not None:
        fields["view"] = CameraView(str(camera), candidates=candidates, **flags)
    id_ = fields["passage"]
    revision = cast("int | None", fields.pop("revision"))
    if isinstance(id_, str):
        text = f"{fields['gate']} {id_}".encode(errors="replace")
        id_ = blake2b(text, digest_size=REQUEST_ID_BYTES, person=b"passage").digest()
    if isinstance(id_, bytes):
        return fields | {"passage": Passage(id_, revision)}
    if revision is not None:
        raise UsageError("a revision needs a passage", "give the camera's id of the car too")
    return fields


def _prepare_remove(fields: Fields) -> Fields:
    if fields["dot"] is not None and fields["exit"] is not None:
        raise UsageError("remove: dot and exit are mutually exclusive")
    return fields


def _prepare_list_add(fields: Fields) -> Fields:
    if only_group := str(fields["only_group"]):
        check_booking(fields)
        fields = fields | {"group": only_group}
    row = entry_row(1, str(fields["plate"]), fields)
    period_ms = fields["period_ms"]
    replaces_all, keeps_rest = bool(fields["replace"]), bool(fields["keep_rest"])
    if keeps_rest and replaces_all:
        raise UsageError("list_add: keep_rest and replace exclude each other")
    return {
        "row": row,
        "period_ms": period_ms,
        "replaces_all": replaces_all,
        "keeps_rest": keeps_rest,
        "only_group": only_group,
        "request": fields["request"],
    }


def _prepare_list_remove(fields: Fields) -> Fields:
    if fields["only_group"] and fields["period_ms"] is None:
        raise UsageError("list_remove: only_group needs the start of the booking")
    if fields["only_group"] and fields["group"] is not None:
        raise UsageError("list_remove: only_group and group exclude each other")
    return fields


def _prepare_journal(fields: Fields) -> Fields:
    wanted = LineFilter._make(fields.pop(name) for name in LineFilter._fields)
    since_ms, until_ms = wanted.since_ms, wanted.until_ms
    if since_ms is not None and until_ms is not None and since_ms >= until_ms:
        raise UsageError("journal: until_ms is not after since_ms")
    if fields.get("cursor") is not None and fields["after"] is not None:
        raise UsageError("journal: after and cursor are mutually exclusive")
    return fields | {"filter": wanted}


def _prepare_past(fields: Fields) -> Fields:
    is_newest_first = fields.pop("order") == "newest"
    return _prepare_journal(fields) | {"is_newest_first": is_newest_first}


VERBS: Final = {verb.name: verb for verb in (
    # Cars.
    Verb("enter", AskToEnter, "Request entry for a car", "Decision", _LANES,
         (*_READING,
          Argument("seen", types.FENCE, "The greatest fence that the barrier has seen; give it when"
                   " the barrier has rejected the fence of the last decision"),
          *_PASSAGE, *_VIEW),
         changes=True, prepare=_prepare_reading),
    Verb("track", Track, "Record that a car entered, with no admission check", "Entry",
         _LANES, (*_READING, _TIME, *_PASSAGE, *_VIEW), changes=True, prepare=_prepare_reading),
    Verb("exit", RecordExit, "Record that a car left, even an unknown one", "Exit", _LANES,
         (*_READING, _TIME, *_PASSAGE, *_VIEW), changes=True, prepare=_prepare_reading),
    Verb("back_out", BackOut, "Withdraw the entry or exit of a car that turned back", "Change",
         _LANES, (*_READING, _TIME, *_PASSAGE, Argument("is_entry", types.FLAG)),
         changes=True, prepare=_prepare_reading),
    Verb("let_in", LetIn, "Record a car despite the rules, and open the barrier", "Change",
         _STAFF,
         (*_READING, _REASON, *_WAITING,
          Argument("missed_exit", types.PLATE,
                   "Another car that has left unseen; its stay ends too, or nothing is done")),
         changes=True),
    Verb("import_rows", ImportRows, "Import past entries and exits; duplicate rows are skipped",
         "ImportResult", _OPERATORS, (required("rows", IMPORT_ROWS, "The cars"),), changes=True),
    Verb("correct", Correct, "Correct the plate of a car that is inside", "Change", _STAFF,
         (required("old", types.PLATE, "The plate that was read", "old_plate"),
          required("new", types.PLATE, "The correct plate; refused if it is already inside",
                   "new_plate"), _REQUEST),
         changes=True),
    Verb("correct_to_exit", CorrectToExit, "Turn the last entry of a car into an exit", "Exit",
         _STAFF, (_PLATE, _REQUEST), changes=True),
    Verb("remove", Remove, "Remove a car that is no longer inside", "Change", _STAFF,
         (_PLATE,
          Argument("dot", types.DOT, "Only this stay from `conflicts`; default: every stay of the"
                   " plate that this node knows"),
          Argument("exit", types.DOT,
                   "The car's exit from `unmatched`; this also settles that exit"),
          _REASON, _REQUEST),
         changes=True, prepare=_prepare_remove),
    Verb("forget_plate", ForgetPlate, "Erase a plate on every node and in its backups", "Change",
         _OPERATORS, (_PLATE,), changes=True),
    Verb("vehicles", ReadVehicles, "List the cars inside, and those probably gone", "VehicleList",
         _READERS, (Argument("longest", Number(1, 1_000)),)),
    Verb("where", Where, "Show whether a car is inside", "Vehicle", _READERS, (_PLATE,)),
    Verb("search", SearchPlates, "Find cars by plate, holder, note or permit",
         "SearchResult", _READERS,
         (required("text", types.SEARCH_TEXT, "Part of a plate, a holder or a note; or a permit"),
          Argument("limit", Number(1, 100), "The maximum number of plates", default=8)),
         needs_quorum=False),
    Verb("conflicts", ReadConflicts, "List plates that are inside more than once", "ConflictList",
         _READERS),
    Verb("unmatched", ReadUnmatched, "List exits that matched no car, and similar plates",
         "UnmatchedList", _READERS, (Argument("dot", types.DOT, "Only the exit with this dot"),)),

    # The lot and its settings.
    Verb("lot", ReadLot, "Show how many spaces are taken and free", "Lot", ROLES),
    Verb("gates", ReadGates, "List the gates and which node serves each", "GateList", ROLES,
         needs_quorum=False),
    Verb("office", ReadOffice, "Show the occupancy, latest cars, devices and warnings",
         "Office", _READERS, needs_quorum=False),
    Verb("settings", ReadSettings, "Show what was set, by whom, when and why", "SettingList",
         _READERS),
    _setting("set_spaces", SetSpaces, "Set the number of spaces",
             required("spaces", Number(1, SPACES_MAX), "Spaces of the car park")),
    _setting("set_group_spaces", SetGroupSpaces,
             "Set how many spaces are reserved for a group of known plates",
             required("group", types.NAMED_GROUP, _GROUP.about),
             required("spaces", Number(0, SPACES_MAX), "Spaces of the group; 0: none")),
    _setting("set_limit", SetLimit, "Set how many cars of a group may use their tickets at once",
             required("group", types.NAMED_GROUP, _GROUP.about),
             Argument("limit", Number(0, SPACES_MAX), "Cars at once; absent: no limit"),
             options=(Argument("spaces", Number(0, SPACES_MAX), "Also set the group's spaces"),)),
    _setting("set_inside", SetInside, "Correct the number of cars inside after a count by hand",
             required("inside", Number(0, SPACES_MAX), "The cars that were counted"),
             roles=_STAFF),
    _setting("set_gates", SetGates, "Set the number of gates",
             required("gates", Number(1, GATES_MAX), "Gates of the car park")),
    _threshold("set_almost_full", registers.ALMOST_FULL, "Set when the car park is almost full"),
    _threshold("set_full", registers.FULL, "Set when the car park is shown as full"),
    *map(_rule, registers.RULES.values()),
    _setting("set_mode", SetMode, "Hold a gate open or closed, or return it to auto",
             _GATE, required("mode", Choice(registers.MODES), "The mode"), roles=_STAFF,
             options=mode_arguments.END_ARGUMENTS, prepare=mode_arguments.prepare_hold),
    Verb("set_timetable", SetTimetable, "Set the weekly hours in which a gate is open or closed",
         "Change", _OPERATORS,
         (_GATE, required("mode", Choice((registers.OPEN, registers.CLOSED)), "The mode"),
          *mode_arguments.WEEKLY_ARGUMENTS, mode_arguments.REPLACE, _REASON, _REQUEST),
         changes=True, prepare=mode_arguments.prepare_timetable),
    _setting("set_holidays", SetHolidays, "Set the dates on which no hours admit visitors",
             mode_arguments.HOLIDAYS, options=(mode_arguments.REPLACE,)),
    Verb("pulse_gate", PulseGate, "Open the barrier of a gate once", "Change", _STAFF,
         (_GATE, _REASON, _REQUEST, *_WAITING), changes=True, needs_quorum=False),
    Verb("dismiss", DismissDriver, "Record that the denied driver has left the gate", "Change",
         _STAFF, (_GATE, _REASON, _REQUEST, *_WAITING), changes=True, needs_quorum=False),
    Verb("name_gate", NameGate, "Set the display name of a gate", "Change", _OPERATORS,
         (_GATE, required("name", types.GATE_NAME, "The name; empty: none"), _REASON, _REQUEST),
         changes=True),

    # Devices.
    Verb("devices", ReadDevices, "Each device, with its state at every node", "DeviceList",
         _READERS, needs_quorum=False),
    Verb("devices_apply", ApplyDevices, "Replace all devices by those of a file",
         "DeviceChangeList", _OPERATORS,
         (required("file", types.DEVICE_FILE, "The TOML text"),
          Argument("dry_run", types.FLAG, "Only say what the file would change", default=False),
          Argument("remove", types.FLAG, "Remove the devices that the file lacks", default=False),
          _REASON),
         changes=True),
    Verb("devices_export", ExportDevices, "The devices as a file, without passwords", "DeviceFile",
         _OPERATORS),

    # Notifications.
    Verb("recipients", notify.ReadRecipients, "The recipients of notifications", "RecipientList",
         _READERS, needs_quorum=False),
    Verb("notify_add", notify.AddRecipient, "Add or replace a recipient of notifications", "Change",
         _OPERATORS,
         (_NAME, required("url", nonempty_text(URL_LENGTH_MAX), "An Apprise URL"),
          Argument("waiting", types.FLAG, "Also report a driver who has waited 15 s at a gate, with"
                   " a link to the office"),
          Argument("blocked", types.FLAG, "Also report blocked plates, and similar ones"),
          Argument("marked", types.DISPLAY_NAME,
                   "Also report a known plate with this word in its group or note"),
          Argument("only_plates", types.FLAG, "Send this recipient no warnings"),
          Argument("heartbeat", types.FLAG, "Send no messages, but call this HTTP URL every 2"
                   " minutes while the car park works")),
         changes=True, needs_quorum=False, prepare=notify.prepare_add),
    Verb("notify_test", notify.CheckRecipient, "Send a test message from this node",
         "RecipientList", _OPERATORS, (_NAME,), changes=True, needs_quorum=False),
    Verb("notify_remove", notify.RemoveRecipient, "Remove a recipient of notifications", "Change",
         _OPERATORS, (_NAME,), changes=True, needs_quorum=False),

    # The list of known plates.
    Verb("list", ReadList, "The list of known plates", "PlateList", _READERS,
         (_GROUP, Argument("plate", types.PLATE, "Only this car, with its `outlook`"))),
    Verb("list_add", ListPlate, "Add a ticket or a block to a plate, or change one", "Change",
         _STAFF,
         (_PLATE, *ENTRY_ARGUMENTS, _PERIOD,
          Argument("replace", types.FLAG, "Clear absent fields; drop the other tickets or blocks"),
          Argument("keep_rest", types.FLAG, "Always add an entry"),
          Argument("only_group", types.NAMED_GROUP, "Book for this group", default=""), _REQUEST),
         changes=True, prepare=_prepare_list_add),
    Verb("list_rows", ListPlates, "Put many plates on the list of known plates", "ImportResult",
         _STAFF,
         (required("rows", LIST_ROWS, "The entries"),
          Argument("all_or_none", types.FLAG, "Store no row if one fails", default=False)),
         changes=True),
    Verb("list_move", MoveTicket, "Give the tickets of a known plate to another plate", "Change",
         _STAFF, (required("old", types.PLATE, "The listed plate", "old_plate"),
                  required("new", types.PLATE, "The plate that takes its place", "new_plate")),
         changes=True),
    Verb("list_remove", UnlistPlate, "Take a plate off the list of known plates", "Change",
         _STAFF,
         (_PLATE, _PERIOD,
          Argument("only_group", types.NAMED_GROUP,
                   "Cancel only this group's booking with exactly that start", default=""),
          Argument("exact", types.FLAG, "Keep the entries of this text with or without a region",
                   default=False, field="is_exact"),
          Argument("group", types.GROUP, "Only the tickets of this group")),
         changes=True, prepare=_prepare_list_remove),
    Verb("list_unblock", UnblockPlate, "Lift the blocks of a plate", "Change", _STAFF,
         (_PLATE, Argument("period_ms", types.TIME, "Only the block with exactly this start")),
         changes=True),
    Verb("list_remove_expired", UnlistExpired,
         "Remove a batch of expired known plates; repeat until `created` is empty", "Change",
         _STAFF, (_GROUP._replace(type=types.NAMED_GROUP),
                  Argument("until_ms", types.TIME, "Only those that had expired by then")),
         changes=True),

    # Tokens and accounts.
    Verb("tokens", access.ReadTokens, "List the tokens of the car park and of this node's file",
         "TokenList", _OPERATORS, needs_quorum=False),
    _granting("token_add", access.AddToken, "Create a token; only this response shows it", "Token",
              _NAME, required("role", Choice(ROLES), "What the token may do"), _REQUEST),
    _granting("token_adopt", access.AdoptTokens, "Replicate the tokens of a token file", "Change",
              required("file", nonempty_text(TOKEN_FILE_BYTES_MAX), "The text of the file")),
    Verb("token_remove", access.RemoveToken, "Remove every token of this name for good",
         "Revocation", _OPERATORS, (_NAME,), changes=True, needs_quorum=False),
    Verb("users", access.ReadUsers, "List the accounts of the office", "UserList", _OPERATORS,
         needs_quorum=False),
    _granting("user_add", access.AddUser, "Create an account, and the link that sets its password",
              "UserLink", _NAME, required("role", Choice(ACCOUNT_ROLES), "What it may do")),
    _granting("user_link", access.LinkUser, "Reset the password and the sessions of an account",
              "UserLink", _NAME,
              Argument("role", Choice(ACCOUNT_ROLES), "Default: the present role")),
    Verb("user_remove", access.RemoveUser, "Remove every account of this name for good",
         "Revocation", _OPERATORS, (_NAME,), changes=True, needs_quorum=False),
    Verb("set_password", access.SetPassword, "Store the hash of an account's password",
         "Change", (), (_ACCOUNT_ID, required("hash", nonempty_text(TEXT_LENGTH_MAX)),
                        Argument("replaces", nonempty_text(TEXT_LENGTH_MAX), default="")),
         changes=True, needs_quorum=False),
    Verb("sign_out", access.SignOut, "End one session of an account, or all", "Change", (),
         (_ACCOUNT_ID, Argument("session", nonempty_text(32), default=""),
          Argument("until_ms", types.TIME)),
         changes=True, needs_quorum=False),
    Verb("access_confirm", access.ConfirmAccess,
         "Accept the tokens and accounts of a restored backup", "Change", _OPERATORS,
         changes=True, needs_quorum=False),

    # History.
    Verb("journal", ReadJournal, "Read the journal, or wait for new lines by long polling",
         "EventList", _READERS,
         (Argument("after", LINE_SEQ, "The lines after this one: `next` of the previous response"),
          Argument("cursor", types.JOURNAL_CURSOR,
                   "In place of `after`: `cursor` of the previous response, from any node"),
          Argument("limit", Number(1, LINES_MAX), "The maximum number of lines", default=LINES_MAX),
          Argument("wait", Number(0, JOURNAL_WAIT_S_MAX), "Seconds to wait for a line",
                   default=0, field="wait_s"),
          *_LINE_PERIOD, *LINE_FILTERS),
         needs_quorum=False, prepare=_prepare_journal),
    Verb("past", ReadPast,
         "The events and denials of all nodes, by time; late ones appear behind a cursor",
         "PastList", _READERS,
         (*LINE_FILTERS, Argument("gate", types.GATE, "Only lines of this gate"), *_LINE_PERIOD,
          Argument("order", Choice(("newest", "oldest")), "Which come first", default="newest"),
          Argument("limit", Number(1, LINES_MAX), "The maximum number of lines", default=100),
          Argument("after", types.PAST_CURSOR, "`next` of the previous response, from any node"),
          Argument("manual", types.FLAG, "Only what people did at gates: pulses, changes of mode,"
                   " and cars that they let in", default=False),
          Argument("only_copies", types.FLAG, default=False)),
         needs_quorum=False, prepare=_prepare_past),
    Verb("group_report", ReadGroupReport, "The entries, hours parked and peak of each group",
         "GroupReport", _READERS,
         (Argument("since_ms", types.TIME, "The start; default: the first day of the month"),
          Argument("until_ms", types.TIME, "The end; default: now")),
         needs_quorum=False),
    Verb("counts", ReadCounts, "Entries and exits in each quarter of an hour", "Counts", (),
         (required("since_ms", types.TIME),), needs_quorum=False),
    Verb("log", ReadLog, "The events that are still in the replication log", "EventList", ()),

    # The node and its cluster.
    Verb("status", ReadStatus, "Show the health of this node and the car park", "Status", ROLES,
         needs_quorum=False),
    Verb("version", ReadVersion, "The daemon's version", "Version", ROLES, needs_quorum=False),
    Verb("machine", ReadMachine, "The disk, certificates and backups, for `doctor`", "Machine", (),
         needs_quorum=False),
    Verb("members", ReadMembers, "List the nodes of the car park", "MemberList", _READERS,
         needs_quorum=False),
    Verb("cameras", ReadCameras, "The cameras of all nodes, and what each has sent", "CameraList",
         _READERS, (Argument("name", nonempty_text(NAME_LENGTH_MAX), "Only this camera"),),
         needs_quorum=False),
    Verb("device_check", CheckDevice, "Read a barrier from every node, without switching it",
         "EndpointList", _OPERATORS, (_GATE,), changes=True, needs_quorum=False),
    Verb("try_camera", TryCamera, "What a camera's message would record; it records nothing",
         "CameraTrial", _LANES,
         (required("name", nonempty_text(NAME_LENGTH_MAX), "A camera of this node"),
          required("message", nonempty_text(CAMERA_TEXT_MAX), "JSON, XML or a form, as text")),
         changes=True, needs_quorum=False),
    Verb("discover", ReadCandidates, "List the peer addresses tried, with the results",
         "CandidateList", _READERS, needs_quorum=False),
    Verb("digest", ReadDigest, "Compare the state checksums of all nodes", "Digest", _READERS,
         needs_quorum=False),
    Verb("replicas", ReadReplicas, "Show the version vectors, and what each node lacks",
         "ReplicaList", _READERS, needs_quorum=False),
    Verb("wait", WaitFor, "Wait for conditions", "Wait", _READERS,
         (required("conditions", CONDITIONS, "Such as members=3, inside>=1, past or ready"),),
         needs_quorum=False),
    Verb("invite", Invite, "Create an invitation for a new node; it contains the cookie",
         "Invitation", _OPERATORS,
         (required("valid_s", Number(1, INVITATION_S_MAX),
                   "The lifetime of the invitation in seconds"),),
         changes=True, needs_quorum=False),
    Verb("join", JoinAddress, "Connect this node to another one, and merge their car parks",
         "Join", _OPERATORS,
         (required("host", nonempty_text(253), "A name or an IP address"),
          required("port", Number(1, PORT_MAX), "The port of that node, usually 7744")),
         changes=True, needs_quorum=False),
    Verb("isolate", Isolate, "Cut this node off from its peers, to try a partition",
         "Isolation", (),
         (required("duration_s", Number(0, ISOLATION_S_MAX), "Seconds from now; 0 ends it"),),
         changes=True, needs_quorum=False),
    Verb("forget_member", ForgetMember, "Decommission a node that will not return", "Change",
         _OPERATORS, (required("name", nonempty_text(NAME_LENGTH_MAX), "The name of the node"),),
         changes=True, needs_quorum=False),
    Verb("leave", Leave, "Hand over the gates and stop the daemon", "Left", _OPERATORS,
         changes=True, needs_quorum=False, names_node=True),
    Verb("backup", MakeBackup, "Copy this node's database while it runs", "Backup", (),
         (Argument("path", types.ABSOLUTE_PATH), Argument("copy", nonempty_text(NAME_LENGTH_MAX)),
          Argument("offset", Number(0, 2**53), default=0)), changes=True, needs_quorum=False),
)}  # fmt: skip

VERB_OF_COMMAND: Final = {verb.command: verb for verb in VERBS.values()}
"""A verb for each command class. Verbs that share a command class have the same preconditions."""
