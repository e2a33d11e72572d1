"""Handles the verbs that the daemon serves without its node, such as `version` and `backup`."""

import asyncio
import contextlib
import os
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import assert_never

from parkingd import __version__
from parkingd.carpark.api import document_shapes as shapes
from parkingd.carpark.api.commands import (
    Direct,
    Invite,
    Isolate,
    JoinAddress,
    MakeBackup,
    ReadCounts,
    ReadGroupReport,
    ReadJournal,
    ReadMachine,
    ReadOffice,
    ReadVersion,
    SearchPlates,
    TryCamera,
)
from parkingd.control.backup_parts import BackupParts
from parkingd.control.group_report import serve_group_report
from parkingd.control.isolation import IsolationSwitch
from parkingd.control.office_verbs import OfficeVerbs
from parkingd.control.server import ControlServer
from parkingd.errors import StorageError
from parkingd.formats.cameras.reader import CameraReader
from parkingd.formats.cameras.trial import trial
from parkingd.peers.discovery.search import JOINED_MAX, Search
from parkingd.peers.secrets.invitation import InvitationContent
from parkingd.protocol.api.facts import ActionTaken, Fact
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.values.past import ReadPast
from parkingd.protocol.wire.messages import WIRE_VERSION
from parkingd.storage.current_store import CurrentStore
from parkingd.storage.history.journal import JournalReader
from parkingd.storage.past_reader import PastReader
from parkingd.system.clock import wall_ms
from parkingd.system.service import FLAGS, for_service


class DaemonVerbs:
    """Serves the verbs that do not need the node. Replies to each request exactly once, through the
    control server."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        control: ControlServer,
        journal: JournalReader,
        past: PastReader,
        office: OfficeVerbs,
        store: CurrentStore,
        invite: Callable[[int], InvitationContent],
        search: Search,
        isolation: IsolationSwitch,
        cameras: Mapping[str, CameraReader],
        observe: Callable[[Fact], None],
        machine: Callable[[], shapes.Machine],
    ) -> None:
        """``invite``: creates an invitation to this node, given its validity in seconds."""
        self._loop = loop
        self._control = control
        self._journal = journal
        self._past = past
        self._office = office
        self._store = store
        self._backup_parts = BackupParts(control, store.open_copy)
        self._invite = invite
        self._search = search
        self._isolation = isolation
        self._cameras = cameras
        self._observe = observe
        self._machine = machine

    def ask(self, handle: int, verb: Direct) -> None:  # noqa: C901 - one arm per verb
        """Handle a request. The reply is sent at once, or when the disk I/O completes."""
        match verb:
            case ReadVersion():
                self._control.reply(handle, shapes.Version(__version__, WIRE_VERSION))
            case ReadMachine():
                self._control.reply(handle, self._machine())
            case Invite(valid_s=valid_s):
                self._observe(ActionTaken("invite", verb.by))
                self._reply_invitation(handle, self._invite(valid_s))
            case JoinAddress(host=host, port=port):
                self._observe(ActionTaken("join", verb.by))
                self._join(handle, Address(host, port))
            case Isolate(duration_s=duration_s):
                self._control.reply(handle, self._isolation.set(duration_s))
            case TryCamera():
                self._try_camera(handle, verb)
            case ReadJournal():
                self._journal.serve(handle, verb)
            case ReadCounts():
                self._past.counts(handle, verb, self._control)
            case ReadPast():
                self._past.lines(handle, verb, self._control)
            case ReadGroupReport():
                serve_group_report(handle, verb, self._office.queries, self._past, self._control)
            case ReadOffice():
                self._office.overview(handle)
            case SearchPlates():
                self._office.search(handle, verb)
            case MakeBackup():
                self._back_up(handle, verb)
            case _:
                assert_never(verb)

    def _reply_invitation(self, handle: int, invitation: InvitationContent) -> None:
        addresses, until_ms = tuple(map(str, invitation.addresses)), invitation.until_s * 1_000
        answer = shapes.Invitation(str(invitation), invitation.cluster, addresses, until_ms)
        self._control.reply(handle, answer)

    def _join(self, handle: int, address: Address) -> None:
        if not self._search.add_peer(address):
            failure = Failure(
                ErrorCode.OVERLOADED,
                f"this node is already trying {JOINED_MAX} addresses",
                for_service("restart it with one --peer for each address that is needed", FLAGS),
            )
            self._control.reply(handle, failure)
            return
        self._control.reply(handle, shapes.Join(str(address)))

    def _try_camera(self, handle: int, verb: TryCamera) -> None:
        readers = self._cameras
        if verb.name not in readers:
            reason = f"this node has no camera {verb.name!r}; it has {', '.join(readers) or 'none'}"
            hint = "`parkingd-ctl cameras` shows the nodes of each camera"
            self._control.reply(handle, Failure(ErrorCode.USAGE, reason, hint))
            return
        self._control.reply(handle, trial(readers[verb.name], verb.message, wall_ms() / 1_000))

    def _back_up(self, handle: int, verb: MakeBackup) -> None:
        if (path := verb.path) is None:
            self._backup_parts.serve(handle, verb)
        else:
            self._store.store.backup(Path(path), lambda e: self._backed_up(handle, path, e))

    def _backed_up(self, handle: int, path: str, error: StorageError | None) -> None:
        """Pass the result of a backup from a thread of the store to the event loop."""
        with contextlib.suppress(RuntimeError):  # The event loop has closed.
            self._loop.call_soon_threadsafe(self._reply_backup, handle, path, error)

    def _reply_backup(self, handle: int, path: str, error: StorageError | None) -> None:
        if error is not None:
            failure = Failure(ErrorCode.STORAGE_FAILED, str(error), error.hint)
            self._control.reply(handle, failure)
            return
        try:
            size = os.path.getsize(path)
        except OSError as gone:
            reason = f"the backup {path} was written but cannot be found: {gone.strerror}"
            self._control.reply(handle, Failure(ErrorCode.STORAGE_FAILED, reason, "make another"))
            return
        self._control.reply(handle, shapes.Backup(path, size))
