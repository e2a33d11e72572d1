"""Submits requests to the node: those of the control server, and the daemon's own."""

import asyncio
from collections.abc import Callable

from parkingd.carpark.api.access_commands import AccessCommand
from parkingd.carpark.api.commands import (
    ApplyDevices,
    Command,
    Direct,
    ForgetPlate,
    Leave,
    ReadStatus,
    Track,
)
from parkingd.carpark.api.notify_commands import AddRecipient
from parkingd.config import Config
from parkingd.control.server import ControlServer
from parkingd.core.time.ids import Now
from parkingd.daemon.access_feed import AccessFeed
from parkingd.daemon.driver import NodeDriver
from parkingd.daemon.erasure_requests import ErasureRequests
from parkingd.daemon.shutdown import Shutdown
from parkingd.devices.feed import DeviceFeed
from parkingd.devices.notifications.service import NotificationService
from parkingd.errors import UsageError
from parkingd.peers.transport.counters import Counters
from parkingd.protocol.api.effects import Handle, OwnRequest
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.system.clock import read_now
from parkingd.system.request_errors import fail_request
from parkingd.system.sdnotify import ServiceManager


class Submitter:
    """Passes requests to the node. It opens the control server on construction. Raises ConfigError
    if that fails."""

    def __init__(
        self,
        config: Config,
        driver: NodeDriver,
        *,
        access: AccessFeed,
        devices: DeviceFeed,
        notifications: NotificationService,
        erasures: ErasureRequests,
        network: Counters,
        manager: ServiceManager,
        shutdown: Shutdown,
        on_direct: Callable[[int, Direct], None],
    ) -> None:
        """``on_direct`` serves the verbs that do not need the node."""
        self._driver = driver
        self._node = driver.node
        self._access = access
        self._devices = devices
        self._notifications = notifications
        self._erasures = erasures
        self._network = network
        self._manager = manager
        self._shutdown = shutdown
        self._tracks: list[tuple[int, Track, int]] = []
        """Consecutive `Track` requests from the control socket, to be submitted as one batch."""
        self.control = ControlServer(
            asyncio.get_running_loop(),
            config.control_path,
            self._on_request,
            on_direct,
            on_taken=self._on_taken,
            on_abandoned=self._on_abandoned,
            node=config.name,
        )

    def submit(self, handle: Handle, command: Command, deadline_ms: int) -> None:
        """Submit a command that the control server has not just passed on."""
        now = read_now()
        self._submit(handle, command, now.mono_ms + deadline_ms, now)
        self._driver.schedule_pump()

    def _on_request(
        self, handle: int, command: Command, until_ms: int, arrived_ms: int | None
    ) -> None:
        if type(command) is Track and arrived_ms is None:
            self._tracks.append((handle, command, until_ms))
            return
        self._submit_tracks()
        if type(command) is AddRecipient:
            self._notifications.prepare(command, lambda it: self._on_checked(handle, it, until_ms))
            return
        if type(command) is ForgetPlate:
            self._erasures.prepare(
                handle, command, until_ms, lambda it: self._on_checked(handle, it, until_ms)
            )
            return
        try:
            if type(command) is ApplyDevices:
                command = self._devices.prepare(command)
            elif isinstance(command, AccessCommand):
                command = self._access.prepare(command)
        except UsageError as error:
            self.control.reply(handle, Failure(ErrorCode.USAGE, str(error), error.hint))
            return
        self._submit(handle, command, until_ms, read_now(), arrived_ms)

    def _on_checked(self, handle: int, result: Command | Failure, until_ms: int) -> None:
        if isinstance(result, Failure):
            self.control.reply(handle, result)
        else:
            self.submit(handle, result, until_ms - read_now().mono_ms)

    def _on_abandoned(self, handles: set[int]) -> None:
        self._submit_tracks()
        self._node.abandon(handles, read_now())
        self._driver.schedule_pump()

    def _on_taken(self) -> None:
        self._submit_tracks()
        self._driver.pump()

    def _submit_tracks(self) -> None:
        if self._tracks:
            tracks, self._tracks = self._tracks, []
            head = self._node.applied_seq
            try:
                self._node.submit_tracks(tracks, read_now())
            except Exception as error:  # noqa: BLE001 - see `_fail_requests`
                self._fail_requests([handle for handle, _, _ in tracks], head, error)

    def _add_counters(self) -> None:
        """Add the socket counters to the node's counters, so that the status shows both."""
        counters = self._node.counters
        for key, count in self._network.snapshot().items():
            if not key.startswith("refused_"):  # `PeerFrames` has counted those.
                counters[key] = count
        for key, count in self.control.counters.items():
            counters[f"control_{key}"] = count

    def _submit(
        self,
        handle: Handle,
        command: Command,
        until_ms: int,
        now: Now,
        arrived_ms: int | None = None,
    ) -> None:
        """Submit a command to the node. The caller must take the effects soon."""
        if isinstance(command, ReadStatus):
            self._add_counters()
        elif isinstance(command, Leave):
            self._manager.stopping()
        head = self._node.applied_seq
        try:
            self._node.submit(handle, command, until_ms, now, arrived_ms)
        except Exception as error:  # noqa: BLE001 - see `_fail_requests`
            self._fail_requests([handle], head, error)

    def _fail_requests(self, handles: list[Handle], head: int, error: Exception) -> None:
        """Handle an exception that the node raised while it served these requests. ``head`` is its
        `applied_seq` before the requests.

        If the node had begun to apply an event, its state in memory may be half changed and must
        not be replicated. Only then does the daemon end; its next start loads the state from disk.
        """
        if self._node.applied_seq != head or OwnRequest.LEAVE in handles:
            self._shutdown.finish(error)
            return
        failure = fail_request("node", error)
        self.control.reply_all((it, failure, True) for it in handles if type(it) is int)
