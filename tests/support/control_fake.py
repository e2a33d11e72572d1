"""A real control server in its own thread, backed by a fake node."""

import asyncio
import threading
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path

from parkingd.carpark.api import document_shapes as shapes
from parkingd.carpark.api import notify_commands as notify
from parkingd.carpark.api.commands import (
    ApplyDevices,
    AskToEnter,
    CheckDevice,
    Command,
    Correct,
    CorrectToExit,
    Direct,
    DismissDriver,
    ExportDevices,
    ForgetMember,
    ForgetPlate,
    ImportRows,
    Isolate,
    Leave,
    LetIn,
    ListPlate,
    ListPlates,
    MakeBackup,
    MoveTicket,
    NameGate,
    PulseGate,
    ReadCameras,
    ReadCandidates,
    ReadConflicts,
    ReadDevices,
    ReadDigest,
    ReadGates,
    ReadList,
    ReadLog,
    ReadLot,
    ReadMembers,
    ReadReplicas,
    ReadSettings,
    ReadStatus,
    ReadUnmatched,
    ReadVehicles,
    ReadVersion,
    RecordExit,
    Remove,
    SetGates,
    SetGroupSpaces,
    SetInside,
    SetLimit,
    SetMode,
    SetSpaces,
    SetThreshold,
    Track,
    UnblockPlate,
    UnlistExpired,
    UnlistPlate,
    WaitFor,
    Where,
)
from parkingd.carpark.api.outcomes import (
    CameraList,
    CameraRow,
    Change,
    ConditionState,
    ConflictList,
    Decision,
    DeviceChange,
    DeviceChangeList,
    DeviceFile,
    DeviceList,
    DeviceRow,
    DeviceTable,
    EndpointList,
    EndpointRow,
    Entry,
    Exit,
    GateList,
    GateRow,
    ImportResult,
    Isolation,
    LogPage,
    Lot,
    MemberList,
    MemberRow,
    PlateList,
    RecipientList,
    RecipientRow,
    RefusalRow,
    RowFailure,
    SettingList,
    SettingRow,
    Status,
    UnmatchedList,
    UnmatchedRow,
    Vehicle,
    VehicleList,
    VehicleRow,
    VersionNodes,
    Wait,
)
from parkingd.carpark.api.replica_outcomes import Delivery, ReplicaList, ReplicaRow, Retained
from parkingd.control.calls import NodeCalls
from parkingd.control.server import ControlServer
from parkingd.core.lot.gates import FencingToken
from parkingd.core.lot.groups import GroupRow, LimitRow
from parkingd.core.lot.levels import OLDEST_READER
from parkingd.protocol.api.cluster_outcomes import (
    CandidateList,
    CandidateRow,
    Digest,
    DigestGroup,
    Left,
)
from parkingd.protocol.api.outcome import Failure, Outcome
from parkingd.protocol.values.addresses import Address
from parkingd.system.clock import boot_ms
from parkingd.system.rundir import ControlLock, control_socket_path
from parkingd.web.api.service import ApiService
from parkingd.web.api.tokens import Tokens
from tests.support.polling import TIMEOUT_S
from tests.support.rows import LISTED_NODE, ROW_PLATE

REPLICA = 0xAB
NOON_MS = 1_785_585_600_000
NOON = "2026-08-01T12:00:00.000Z"
OWNER_SCORE = 0xFE
GHOST_DOT = (REPLICA, 31)

Answer = Callable[[Command], Iterable[Outcome]]

_HEARD_MS = 1_790_000_000_000
CAMERAS = (
    CameraRow(
        *("north", "ok", ("gary",), _HEARD_MS, "gary", "10.0.0.21", _HEARD_MS, "KAPI314"),
        *(10.0, -0.4, None, '{"plate": "KA PI 314"}'),
    ),
    CameraRow(
        *("nord\x1b[2J", "refused", (), _HEARD_MS, "gary", "10.0.0.22", None, None, None, None),
        RefusalRow(_HEARD_MS, "gary", "10.0.0.22", "unknown_name", "no such name", "...", True),
        "POST /v1/cameras/nord\x1b[2J",
    ),
)


def vehicle_rows(count: int) -> tuple[VehicleRow, ...]:
    return tuple(
        (f"CAR{number:06d}", NOON_MS + number, number % 4 + 1, "gary", REPLICA, number + 1, False)
        for number in range(count)
    )


class FakeNode:
    """Answers every command like a node with one car, ABC123, inside."""

    def __init__(self) -> None:
        self.seen: list[Command] = []
        self.rows = vehicle_rows(1)
        self.page_rows = 2_000
        self.conflicts: tuple[VehicleRow, ...] = (
            ("TWICE1", NOON_MS, 1, "gary", REPLICA, 3, True),
            ("TWICE1", NOON_MS + 5, 2, "joe", 2, 9, True),
        )
        self.unmatched: tuple[UnmatchedRow, ...] = (
            ("GHOST1", NOON_MS + 9, 2, "gary", *GHOST_DOT, vehicle_rows(2)),
            ("GHOST2", NOON_MS + 8, 2, "gary", REPLICA, 30, ()),
        )
        self.instead: Outcome | None = None
        """If set, the reply to every command."""
        self.silent = False
        self.log_is_empty = False
        self.is_busy = False
        """Whether the search for similar plates fails with ``overloaded``."""
        self.requests: dict[bytes, int] = {}

    def __call__(self, command: Command) -> Iterable[Outcome]:
        self.seen.append(command)
        if self.silent:
            return ()
        if self.instead is not None:
            return (self.instead,)
        return self._answer(command)

    def _answer(self, command: Command) -> Iterable[Outcome]:  # noqa: C901
        match command:
            case Track(plate=plate, gate=gate):
                if gate > 4:
                    return (Failure("unknown_gate", f"the lot has 4 gates, not {gate}"),)
                return (Entry(plate, gate, (REPLICA, 7), NOON_MS, ("missed_exit",)),)
            case AskToEnter(plate=plate, gate=gate, request=request):
                return (_decide(plate, gate, request),)
            case RecordExit(plate=plate, gate=gate) if plate.startswith("GHOST"):
                return (Exit(plate, gate, "none", None, GHOST_DOT, ("unmatched",)),)
            case RecordExit(plate=plate, gate=gate):
                return (Exit(plate, gate, "exact", 12.5, (REPLICA, 8)),)
            case CorrectToExit(plate=plate):
                return (Exit(plate, 1, "exact", 12.5, (REPLICA, 8)),)
            case ReadLot():
                return (_LOT,)
            case ReadVehicles():
                return self._pages()
            case ReadConflicts():
                return (ConflictList(self.conflicts),)
            case ReadUnmatched() if self.is_busy:
                return (Failure("overloaded", "too much to do"),)
            case ReadUnmatched():
                return (UnmatchedList(()), UnmatchedList(self.unmatched))
            case Where(plate=plate):
                rows = tuple(row for row in self.rows if row[ROW_PLATE] == plate)
                return (Vehicle(plate, bool(rows), rows),)
            case ReadGates():
                return (_GATES,)
            case ReadMembers():
                return (
                    MemberList(
                        (
                            MemberRow("gary", "alive", REPLICA, 1, None, 0.0, None, 2, "0.1"),
                            MemberRow("joe", "dead", 2, 1, "10.0.0.2:7744", 9.25, 0.4, 0, "0.1"),
                        )
                    ),
                )
            case ReadStatus():
                return (_STATUS,)
            case ReadDigest():
                return (Digest((DigestGroup("c0ffee", ("gary", "mary")),), ("joe",)),)
            case ReadReplicas():
                return (_REPLICAS,)
            case ReadCameras(name=name):
                return (CameraList(tuple(it for it in CAMERAS if name in (None, it.name))),)
            case ReadDevices():
                barrier = ("gates.1.barrier", "shelly", "10.0.0.21:80")
                return (DeviceList((DeviceRow(*barrier, "gary", "ok", "", NOON_MS),)),)
            case ApplyDevices(dry_run=dry_run):
                change = DeviceChange("gates.1", "changed", "barrier.relay: 0 -> 1")
                return (DeviceChangeList((change,), dry_run),)
            case ExportDevices():
                table = DeviceTable("gates.1", '{"direction":"in"}', has_password=False)
                return (DeviceFile('[gates.1]\ndirection = "in"\n', (table,)),)
            case notify.ReadRecipients() | notify.CheckRecipient():
                phone = RecipientRow("phone", "ntfy", True, False, "", "ok", "gary", NOON_MS, "")
                return (RecipientList((phone,)),)
            case notify.AddRecipient() | notify.RemoveRecipient():
                return (Change((), (), (), "the recipient phone is changed"),)
            case CheckDevice(gate=gate):
                checked = EndpointRow(f"gates.{gate}.barrier", "gary", "ok", "", NOON_MS)
                return (EndpointList((checked,)),)
            case ReadCandidates():
                row = CandidateRow("static", "10.0.0.9:7744", None, "refused", "\x1b[2Jno")
                return (CandidateList((row,)),)
            case (
                SetSpaces()
                | SetGates()
                | SetThreshold()
                | SetMode()
                | NameGate()
                | PulseGate()
                | DismissDriver()
                | MoveTicket()
                | UnlistExpired()
                | LetIn()
                | Correct()
                | Remove()
                | ListPlate()
                | UnlistPlate()
                | UnblockPlate()
                | SetGroupSpaces()
                | SetLimit()
                | SetInside()
                | ForgetPlate()
            ):
                return (Change(((REPLICA, 1),), ((REPLICA, 9),), (), "as asked"),)
            case ReadList():
                row = ("ABC123", "allow", NOON_MS + 9, "season", "flat 7", "gary", NOON_MS)
                return (
                    PlateList((row,)),
                    PlateList((("DEF456", "deny", None, "", "", *row[LISTED_NODE:]),)),
                )
            case ListPlates(rows=rows):
                return (ImportResult(len(rows), 0, ()),)
            case ReadSettings():
                spaces = SettingRow("spaces", 120, 100, "gary", NOON_MS, "fair week")
                full = SettingRow("full", 100, None, None, None, "")
                return (SettingList((spaces, full)),)
            case ForgetMember(name=name):
                if name == "nobody":
                    return (Failure("unknown_member", "no member of that name"),)
                return (Failure("member_alive", f"{name} lives", "stop it first"),)
            case WaitFor(conditions=conditions):
                met = all(each.key != "members" or each.value <= 1 for each in conditions)
                states = tuple(ConditionState(each.key, met, "1") for each in conditions)
                return (Wait(met, states),)
            case ImportRows():
                return (self._import(command),)
            case ReadLog() if self.log_is_empty:
                return (LogPage(()),)
            case ReadLog():
                row = (REPLICA, 1, NOON_MS, "join", None, None, "=1+1")
                other = (REPLICA, 2, NOON_MS, "enter", "ABC123", 1, None)
                return (LogPage((row,)), LogPage((other,)))
            case Leave():
                return (Left(9, "mary"),)

    def _pages(self) -> Iterator[Outcome]:
        for first in range(0, max(len(self.rows), 1), self.page_rows):
            yield VehicleList(self.rows[first : first + self.page_rows])

    def _import(self, command: ImportRows) -> ImportResult:
        fresh = [row for row in command.rows if row.request not in self.requests]
        failed = tuple(RowFailure(row.line, "unknown_gate") for row in fresh if row.gate > 4)
        good = [row for row in fresh if row.gate <= 4]
        self.requests.update((row.request, row.line) for row in good)
        return ImportResult(len(good), len(command.rows) - len(fresh), failed)


def _decide(plate: str, gate: int, request: bytes | None) -> Decision:
    if gate > 4:
        return Decision("denied", "unknown_gate", plate, gate, None, None, 99, request=request)
    fence = FencingToken(7, OWNER_SCORE, "gary")
    return Decision("admitted", "ok", plate, gate, 7, "gary", 98, fence, request=request)


_GATES = GateList(
    (
        GateRow(1, "gary", 7, "served", ("gary",), name="Nord 1"),
        GateRow(2, "gary", 9, "contested", ("gary", "joe")),
        GateRow(3, None, 8, "unowned", ()),
        GateRow(4, "mary", 12, "moving", ("mary",), "gary"),
    )
)
_LOT = Lot(
    lot="0" * 32,
    spaces=100,
    inside=1,
    free=99,
    overbooked=0,
    state="open",
    admission="local",
    conflicts=(),
    gate_names=((1, "Nord 1"),),
    groups=(GroupRow("season", 80, 1),),
    limits=(LimitRow("season", 90, 1, 0),),
    free_for_all=20,
    needs_version=OLDEST_READER,
)
_REPLICAS = ReplicaList(
    (
        ReplicaRow(
            "gary", 1, "alive", "current", 0, 0.0, b"\xc0\xff\xee", (("gary", 9), ("joe", 4))
        ),
        ReplicaRow(
            "joe", 2, "dead", "behind", 2, 14.2, b"\xab", (("gary", 7), ("joe", 4)), (("gary", 2),)
        ),
    ),
    ("gary", "joe"),
    0,
    (("push", 3), ("gap_repair", 1), ("anti_entropy", 0), ("snapshot", 0)),
    (Delivery("joe", 2, 1, 3, "push", 30.0), Delivery("joe", 2, 4, 4, "gap_repair", 20.0)),
    Retained(2, (("joe", 2),)),
    Retained(5, (("joe", 1),)),
)

_STATUS = Status(
    replica=REPLICA,
    incarnation=1,
    cluster="default",
    uptime_s=3.5,
    synced=True,
    ready=True,
    root="c0ffee",
    lot=_LOT,
    members=(("alive", 2), ("suspect", 0), ("dead", 0), ("left", 0)),
    gates_total=4,
    gates_owned=(1, 2),
    gates_unowned=(3,),
    gates_contested=(),
    warnings=("clock joe +3600 s",),
    warning_codes=("clock_skew",),
    counters=(("control_requests", 1),),
    versions=(VersionNodes("0.4.0", ("joe",)), VersionNodes("0.4.1", ("gary",))),
)


class RunningServer:
    """The server, its lock and its loop. Other threads may only read from ``server``."""

    def __init__(self, path: Path, node: FakeNode) -> None:
        self.path = path
        self.node = node
        self._loop = asyncio.new_event_loop()
        self.times: list[tuple[int, int | None]] = []
        """For each command, the time left until its deadline, and its time of arrival."""
        self.abandoned: list[int] = []
        self._api: ApiService | None = None
        self._bound = threading.Event()
        self._thread = threading.Thread(target=self._run)
        self._lock = ControlLock.acquire(path)
        self._thread.start()
        assert self._bound.wait(TIMEOUT_S)

    def _run(self) -> None:
        asyncio.set_event_loop(self._loop)
        self.server = ControlServer(
            self._loop,
            self.path,
            self._on_command,
            self._on_direct,
            node="gary",
            on_abandoned=self.abandoned.extend,
        )
        self.server.start_polling()
        self._bound.set()
        self._loop.run_forever()
        if self._api is not None:
            self._loop.run_until_complete(self._api.stop())
        self.server.close()
        self._loop.close()
        self._lock.release()

    def _on_command(
        self, handle: int, command: Command, until_ms: int, arrived_ms: int | None
    ) -> None:
        self.times.append((until_ms - boot_ms(), arrived_ms))
        outcomes = list(self.node(command))
        for outcome in outcomes[:-1]:
            self.server.reply(handle, outcome, last=False)
        if outcomes:
            self.server.reply(handle, outcomes[-1])
        if isinstance(command, Leave):
            self._loop.stop()  # Like a daemon: reply, stop, then release the lock.

    def _on_direct(self, handle: int, direct: Direct) -> None:
        match direct:
            case ReadVersion():
                self.server.reply(handle, shapes.Version("0.1", 1))
            case Isolate(duration_s=seconds):
                self.server.reply(handle, Isolation(float(seconds) if seconds else None))
            case MakeBackup(path=None):
                self.server.reply(handle, shapes.BackupPart("1", bytes(4096), 4096))
            case MakeBackup(path=path):
                self.server.reply(handle, shapes.Backup(path, 4096))

    def serve_http(self, tokens: Tokens) -> str:
        """Serve the HTTP API too, and return its address."""
        address = Address("127.0.0.1", 0)
        self._api = ApiService(NodeCalls(self.server), address, tokens, None, lambda _: None, {})
        self.on_loop(partial(self._api.start, self._loop))
        return f"http://{self._api.address}"

    def on_loop(self, act: Callable[[], None]) -> None:
        self._loop.call_soon_threadsafe(act)

    def stop(self) -> None:
        if self._thread.is_alive():
            with suppress(RuntimeError):  # The loop has just closed.
                self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join(TIMEOUT_S)
        assert not self._thread.is_alive()


@contextmanager
def running(
    runtime_dir: Path, name: str = "gary", cluster: str = "default"
) -> Iterator[RunningServer]:
    server = RunningServer(control_socket_path(runtime_dir, cluster, name), FakeNode())
    try:
        yield server
    finally:
        server.stop()
