"""The daemon: an event loop that feeds facts and messages to the node and executes its effects.

Each input (a frame, a request, a commit, a timer) becomes one call of the node. The effects of all
inputs of one loop iteration are taken together and executed in order: disk, network, clients, log.
Client requests, commits, etcd responses and the timer do not wait for the next iteration, because
an iteration costs as much as a small request. The daemon makes no parking decisions; it owns the
sockets, the store, discovery, startup and shutdown.

`preflight` checks the configuration, `machine_monitor` watches the machine, `execution` executes
the effects, and `ending` handles shutdown.
"""

from __future__ import annotations

import asyncio
import contextlib
import gc
import logging
import os
import time
from collections.abc import Callable, Iterator
from functools import partial
from random import SystemRandom
from typing import TYPE_CHECKING, Final

from parkingd.adapters.barriers.service import BarrierService
from parkingd.adapters.cameras.registry import CameraRegistry
from parkingd.adapters.control.calls import NodeCalls
from parkingd.adapters.control.daemon_verbs import DaemonVerbs
from parkingd.adapters.control.office_verbs import OfficeVerbs
from parkingd.adapters.control.server import ControlServer
from parkingd.adapters.devices.feed import DeviceFeed
from parkingd.adapters.discovery.search import Search
from parkingd.adapters.documents.office import Site
from parkingd.adapters.ops.scrape import DaemonView
from parkingd.adapters.request_errors import fail_request
from parkingd.adapters.secrets.access_feed import AccessFeed
from parkingd.adapters.secrets.credential_files import CredentialFiles
from parkingd.adapters.secrets.invitation import ADDRESSES_MAX, Invitation
from parkingd.adapters.secrets.keys import derive_keys, find_cookie, weak_cookie_warnings
from parkingd.adapters.storage.current_store import BATCH_DELAY_S, CurrentStore
from parkingd.adapters.storage.data_dir import DataDir
from parkingd.adapters.storage.journal import JournalReader
from parkingd.adapters.storage.past_reader import PastReader
from parkingd.adapters.system.clock import read_now
from parkingd.adapters.system.rundir import ControlLock
from parkingd.adapters.system.sdnotify import ServiceManager
from parkingd.adapters.transport.curve import KeyPair
from parkingd.adapters.transport.monitor import LinkState
from parkingd.adapters.transport.transport import Transport
from parkingd.assembly import (
    Endpoint,
    Started,
    advertised_at,
    configured_lot_keys,
    describe_start,
    is_other_admission,
    make_sources,
    node_settings,
    office_url,
    start_log_fields,
    wire_cluster_name,
)
from parkingd.config import Config
from parkingd.config.invited import own_files, shared_settings
from parkingd.core.lot.devices import Devices
from parkingd.core.lot.registers import TITLE
from parkingd.core.time.ids import Now
from parkingd.ending import Shutdown
from parkingd.errors import ConfigError, UsageError, WireError
from parkingd.execution import MANAGER_HANDLE, OWN_HANDLE, UNANSWERED_HANDLE, EffectExecutor, Show
from parkingd.machine_monitor import MachineMonitor
from parkingd.preflight import check_machine, check_stored_admission, cookie_sources
from parkingd.protocol.api.access_commands import AccessCommand
from parkingd.protocol.api.commands import ApplyDevices, Command, Leave, ReadStatus, Track
from parkingd.protocol.api.outcomes import ErrorCode, Failure
from parkingd.protocol.effects import DeviceOrder, Reply, StoredState
from parkingd.protocol.facts import ConnectionFailed, Fact, LinkFailure, LocalBarriers, OfficeOpened
from parkingd.protocol.members import MemberState
from parkingd.protocol.node import Node
from parkingd.protocol.replication.push_pace import is_batched
from parkingd.protocol.wire.codec import decode_untrusted, encode
from parkingd.protocol.wire.messages import Address, Delta, Message, Refused, Route, Sender
from parkingd.starting import run_with_retries

if TYPE_CHECKING:
    from parkingd.adapters.api.service import ApiService
    from parkingd.adapters.etcd.client import Etcd
    from parkingd.adapters.mqtt.service import MqttService
    from parkingd.adapters.ops.service import OpsService

COLLECTOR_THRESHOLDS: Final = (50_000, 20, 100)
"""The daemon makes few reference cycles, so the garbage collector can run 100 times less often."""

FOUND_WAIT_S: Final = 0.4
"""The time allowed for hellos after the first discovery round, before the daemon reports the nodes
that it has found."""

_log = logging.getLogger("parkingd")


Announce = Callable[[Started], None]
AnnounceFound = Callable[[list[str]], None]


def run_daemon(
    config: Config,
    announce: Announce = lambda _: None,
    announce_found: AnnounceFound = lambda _: None,
    show: Show | None = None,
) -> int:
    """Run a daemon until it has left, and return the exit status. ``show`` receives the new journal
    lines. Raises LocalError if the daemon can never start with this configuration."""
    gc.set_threshold(*COLLECTOR_THRESHOLDS)
    return asyncio.run(
        run_with_retries(config, lambda: Daemon(config, announce, announce_found, show).run())
    )


@contextlib.contextmanager
def _without_collector() -> Iterator[None]:
    """Hide the state that is loaded within this context from the garbage collector. It has no
    cycles, and a full collection would traverse it for 0.2 s at 600,000 cars."""
    gc.disable()
    try:
        yield
        gc.freeze()
    finally:
        gc.enable()


class Daemon:
    """One daemon, from acquiring the lock on its name until releasing it."""

    def __init__(
        self,
        config: Config,
        announce: Announce,
        announce_found: AnnounceFound,
        show: Show | None = None,
    ) -> None:
        self._config = config
        self._show = show
        self._announce = announce
        self._announce_found = announce_found
        self._search = Search(self._observe)
        self._is_pump_scheduled = False
        self._tracks: list[tuple[int, Track, int]] = []
        """Consecutive `Track` requests from the control socket, to be submitted as one batch."""
        self._batch_timer: asyncio.TimerHandle | None = None
        """The timer that ends the batching of events from other nodes."""
        self._timer: asyncio.TimerHandle | None = None
        self._timer_due_ms = 0
        self._manager = ServiceManager.from_environment(os.environ)
        self._files = CredentialFiles()
        self._cameras = CameraRegistry(config.cameras, (it.gate for it in config.barriers))
        self._ops: OpsService | None = None
        self._api: ApiService | None = None
        self._office_url: Callable[[], str | None] = lambda: None
        self._etcd: Etcd | None = None
        self._mqtt: MqttService | None = None
        self._barriers: BarrierService | None = None
        self._cluster = wire_cluster_name(config.cluster, config.admission)
        self._ticked_ms = 0
        self._started_s = time.time()

    # --- start and stop ------------------------------------------------------------------

    async def run(self) -> int:
        """Start the daemon, and serve until it shuts down."""
        self._loop = asyncio.get_running_loop()
        self._shutdown = Shutdown(self._loop, self._leave, self._files.request_reload)
        try:
            await self._run()
        except Exception:
            if self._shutdown.is_serving or not self._shutdown.is_requested:
                raise
            await self._shutdown.wait()  # After a signal, a failed start is not retried.
        return 0

    async def _run(self) -> None:
        async with contextlib.AsyncExitStack() as cleanup:
            await self._serve(await self._start(cleanup))

    async def _start(self, cleanup: contextlib.AsyncExitStack) -> KeyPair:
        """Open everything. The rows that were read from the disk are freed on return."""
        config = self._config
        cleanup.callback(self._manager.close)
        cleanup.enter_context(self._shutdown.watching_threads())
        self._lock = ControlLock.acquire(config.control_path)
        cleanup.callback(self._lock.release)
        self._run_preflight()
        self._cookie = find_cookie(cookie_sources(config), config.join)
        deriving = self._loop.run_in_executor(None, derive_keys, self._cookie.text, config.cluster)
        with _without_collector():
            stored = self._open_store(cleanup)
            keys = await deriving
            self._open_transport(keys, cleanup)
            stored = self._store.load(stored, self._make_node)
        self._access.update(self._node.access)
        self._open_device_feed(keys)
        self._open_control(stored, cleanup)
        self._open_ops(cleanup)
        self._open_api(cleanup)
        self._open_office(keys, cleanup)
        self._open_etcd(cleanup)
        self._device_feed.subscribe(partial(self._update_mqtt, cleanup))
        self._executor = EffectExecutor(
            store=self._store,
            transport=self._transport,
            control=self._control,
            journal=self._journal,
            manager=self._manager,
            tally=None if self._ops is None else self._ops.tally,
            etcd=self._etcd,
            order=lambda order: self._order(order, cleanup),
            encode=self._encode,
            show=self._show,
        )
        self._observe(LocalBarriers(frozenset(relay.gate for relay in config.barriers)))
        if (url := self._office_url()) is not None:
            self._observe(OfficeOpened(url))
        self._shutdown.is_serving = True
        self._announce_start(keys)
        self._manager.ready(f"listening on TCP ports {self._port} and {self._pub_port}")
        return keys

    async def _serve(self, keys: KeyPair) -> None:
        """Run discovery and serve until shutdown; then stop the background tasks."""
        tasks = {
            self._loop.create_task(self._discover(keys), name="discover"),
            self._loop.create_task(self._machine.watch(self._node, self._tokens), name="machine"),
            self._loop.create_task(self._files.watch(self._observe), name="credentials"),
        }
        for task in tasks:
            task.add_done_callback(self._shutdown.task_ended)
        try:
            self._schedule_pump()
            await self._shutdown.wait()
            self._manager.stopping()
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.wait(tasks, timeout=1.0)
            await self._search.stop()
            if self._timer is not None:
                self._timer.cancel()

    def _run_preflight(self) -> None:
        checked = check_machine(self._config, self._files)
        self._credentials = checked.credentials
        self._tokens = None if checked.credentials is None else checked.credentials.tokens
        self._access = AccessFeed(self._tokens)
        for warning in (*(f"{fault}; {fault.hint}" for fault in checked.faults), *checked.warnings):
            extra = {"values": {"warning": warning}, "limit_key": warning}
            _log.warning("configuration_warning", extra=extra)

    def _open_store(self, cleanup: contextlib.AsyncExitStack) -> StoredState:
        config = self._config
        data_dir: DataDir | None = None
        if config.data_dir is not None:
            data_dir = DataDir.open(config.data_dir, cluster=config.cluster, name=config.name)
            cleanup.callback(data_dir.close)
        self._store = CurrentStore(self._loop, data_dir, self._on_io_result)
        stored = self._store.open()
        cleanup.callback(self._store.close)
        return stored

    def _open_transport(self, keys: KeyPair, cleanup: contextlib.AsyncExitStack) -> None:
        """Bind the sockets for other nodes."""
        config = self._config
        self._transport = Transport(
            self._loop,
            keys=keys,
            cluster=config.cluster,
            on_message=self._on_message,
            on_link=self._on_link,
            on_refused=self._count_refusal,
        )
        cleanup.callback(self._transport.close)
        self._port, self._pub_port = self._transport.bind(config.host, config.port)
        self._machine = MachineMonitor(
            config, self._port, self._lock, self._cameras, self._observe, self._store.copy_to
        )

    def _open_device_feed(self, keys: KeyPair) -> None:
        self._device_feed = DeviceFeed(
            self._cameras,
            has_api=self._config.api is not None,
            cluster_secret=keys.secret,
            data_dir=self._config.data_dir,
            observe=self._observe,
            submit=lambda command, ms: self._on_command(UNANSWERED_HANDLE, command, ms),
        )
        self._device_feed.report_cameras()

    def _open_control(self, stored: StoredState, cleanup: contextlib.AsyncExitStack) -> None:
        """Open the control socket and the journal reader that serves it."""
        self._control = ControlServer(
            self._loop,
            self._config.control_path,
            self._on_request,
            lambda handle, verb: self._direct.ask(handle, verb),
            on_taken=self._on_taken,
            on_abandoned=self._on_abandoned,
            has_barriers=lambda: self._node.has_barriers,
            node=self._config.name,
        )
        cleanup.callback(self._control.close)
        self._journal = JournalReader(
            self._loop,
            lambda: self._store.store,
            self._control,
            stored.journal,
            stored.journal_seq,
        )
        cleanup.callback(self._journal.close)

        def oldest_ms() -> int:
            return self._node.past_since_ms(read_now())

        self._past = PastReader(self._loop, self._store, oldest_ms)
        self._direct = DaemonVerbs(
            self._loop,
            self._control,
            self._journal,
            self._past,
            OfficeVerbs(
                self._loop,
                self._control,
                self._store,
                oldest_ms,
                self._node.office,
                self._site,
            ),
            self._store,
            self._invite,
            self._search,
            self._cameras.readers,
            self._observe,
            lambda: self._machine.describe(self._view(), self._api.address if self._api else None),
        )

    def _open_etcd(self, cleanup: contextlib.AsyncExitStack) -> None:
        """Create the etcd client if the admission mode is `strong`."""
        credentials = None if self._credentials is None else self._credentials.etcd
        if credentials is None:
            return
        from parkingd.adapters.etcd.client import Etcd

        self._etcd = Etcd(
            credentials, self._config.cluster, self._on_io_result, self._shutdown.task_ended
        )
        cleanup.push_async_callback(self._etcd.close)

    def _open_ops(self, cleanup: contextlib.AsyncExitStack) -> None:
        """Open the ops port if one is configured. Its packages are imported only then."""
        if self._config.ops is None:
            return
        from parkingd.adapters.ops.service import OpsService

        self._ticked_ms = read_now().mono_ms
        self._ops = OpsService(
            NodeCalls(self._control),
            self._config.ops,
            daemon=self._view,
            ended=self._shutdown.task_ended,
        )
        cleanup.push_async_callback(self._ops.stop)
        self._ops.start(self._loop)
        _log.info("ops_listening", extra={"values": {"address": str(self._ops.address)}})

    def _open_api(self, cleanup: contextlib.AsyncExitStack) -> None:
        """Open the port of the HTTP API if one is configured."""
        config, credentials = self._config, self._credentials
        if config.api is None or credentials is None or credentials.tokens is None:
            return
        tokens, tls = credentials.tokens, credentials.tls
        from parkingd.adapters.api.service import ApiService

        for warning in tokens.warnings:
            _log.warning("api_tokens", extra={"values": {"warning": warning}})
        self._api = ApiService(
            NodeCalls(self._control),
            config.api,
            tokens,
            tls,
            self._shutdown.task_ended,
            self._cameras.readers,
            self._observe,
            self._node,
        )
        cleanup.push_async_callback(self._api.stop)
        self._api.start(self._loop)
        values = {"address": str(self._api.address), "tls": tls is not None}
        _log.info("api_listening", extra={"values": values})

    def _open_office(self, keys: KeyPair, cleanup: contextlib.AsyncExitStack) -> None:
        """Open the port of the office if one is configured."""
        config, credentials = self._config, self._credentials
        if config.office is None or credentials is None or credentials.tokens is None:
            return
        from parkingd.adapters.office.service import OfficeService

        office = OfficeService(
            NodeCalls(self._control),
            config.office,
            credentials.tokens,
            credentials.tls,
            self._shutdown.task_ended,
            keys,
            title=lambda: self._site().title,
        )
        cleanup.push_async_callback(office.stop)
        office.start(self._loop)
        self._office_url = lambda: office_url(config, office.address, self._endpoint(keys))
        self._access.make_link = lambda id_: (
            f"{self._office_url()}#link={office.sessions.link(id_)}"
        )
        values = {"address": str(office.address), "url": self._office_url()}
        _log.info("office_listening", extra={"values": values})

    def _site(self) -> Site:
        title = self._node.state.metadata.rule(TITLE) or self._config.cluster
        scheme = "http" if self._config.api_cert is None else "https"
        return Site(str(title), None if self._api is None else f"{scheme}://{self._api.address}")

    def _update_mqtt(self, cleanup: contextlib.AsyncExitStack, devices: Devices) -> None:
        """Follow the table of the broker. Its packages are imported once there is one."""
        if self._mqtt is None and devices.mqtt is not None:
            from parkingd.adapters.mqtt.service import MqttService, NodeAccess

            config = self._config
            access = NodeAccess(config.cluster, NodeCalls(self._control), self._observe)
            self._mqtt = MqttService(access)
            cleanup.callback(self._mqtt.close)
        if self._mqtt is not None:
            self._mqtt.update(devices.mqtt, self._cameras.readers.values())

    def _view(self) -> DaemonView:
        return DaemonView(
            node=self._node,
            now=read_now(),
            ticked_ms=self._ticked_ms,
            is_discovered=self._search.is_ready,
            started_s=self._started_s,
            network=self._transport.counters,
            control=self._control.counters,
            certificate_expiries_s=self._files.expiries_s,
            backups=self._machine.backups,
        )

    def _make_node(self, stored: StoredState) -> StoredState:
        """Create the node from this state, and return the state."""
        config = self._config
        self._incarnation = stored.incarnation
        self._node = Node(
            node_settings(config, self._port, self._pub_port),
            stored,
            now=read_now(),
            seed=SystemRandom().getrandbits(63),
            advertised=self._machine.advertised,
            configured=configured_lot_keys(config),
        )
        check_stored_admission(config, self._node.admission)
        return stored

    def _announce_start(self, keys: KeyPair) -> None:
        own, cookie = self._endpoint(keys), self._cookie
        started = describe_start(
            self._config,
            own,
            cookie,
            size=self._node.size,
            ops=None if self._ops is None else self._ops.address,
            api=None if self._api is None else self._api.address,
            office=self._office_url(),
        )
        self._announce(started)
        _log.info("started", extra={"values": start_log_fields(self._config, own)})
        for warning in (*cookie.warnings, *weak_cookie_warnings(cookie)):
            _log.warning("cookie", extra={"values": {"warning": warning}})

    def _endpoint(self, keys: KeyPair) -> Endpoint:
        return Endpoint(
            self._machine.network.addresses,
            self._port,
            self._pub_port,
            self._node.replica_id,
            self._incarnation,
            keys,
        )

    async def _discover(self, keys: KeyPair) -> None:
        sources = make_sources(
            self._config,
            self._endpoint(keys),
            network=lambda: self._machine.network,
            is_alone=self._is_alone,
            needs_discovery=lambda: self._node.needs_discovery,
        )
        await self._search.start(sources, has_peers=self._config.has_seed_nodes)
        await asyncio.sleep(FOUND_WAIT_S)
        self._announce_found([f"{m.name} at {m.address}" for m in self._node.members])

    def _invite(self, valid_s: int) -> Invitation:
        """Create an invitation with which another machine can join."""
        return Invitation(
            self._config.cluster,
            advertised_at(self._config, self._machine.network, self._port)[:ADDRESSES_MAX],
            self._cookie.text,
            int(time.time()) + valid_s,
            shared_settings(self._config),
            own_files(self._config),
        )

    def _is_alone(self) -> bool:
        return not any(member.state is MemberState.ALIVE for member in self._node.members)

    def _leave(self) -> None:
        self._on_command(OWN_HANDLE, Leave(), 10_000)

    # --- inputs --------------------------------------------------------------------------

    def _on_message(self, link: Address | Route | None, frame: bytes) -> None:
        try:
            decoded = decode_untrusted(frame, cluster=self._cluster)
        except WireError as error:
            self._refuse(link, error)
            return
        sender = Sender(decoded.name, decoded.replica, decoded.incarnation, link)
        self._node.receive(sender, decoded.message, read_now())
        if self._ops is not None:
            self._ops.tally.count_message(decoded.message)
        if self._node.is_idle:
            return
        if not (isinstance(decoded.message, Delta) and self._node.can_defer_effects):
            self._schedule_pump()
        elif is_batched(decoded.message):
            self._flush_batch()
        elif self._batch_timer is None:
            self._batch_timer = self._loop.call_later(BATCH_DELAY_S, self._flush_batch)

    def _refuse(self, link: Address | Route | None, error: WireError) -> None:
        self._count_refusal(error.reason, link.host if isinstance(link, Route) else link)
        failure = {
            "protocol_version": LinkFailure.PROTOCOL_VERSION,
            "other_cluster": LinkFailure.OTHER_CLUSTER,
        }.get(error.reason)
        if failure is None:
            return
        if is_other_admission(self._cluster, error.detail):
            failure = LinkFailure.OTHER_ADMISSION
        if isinstance(link, Route):
            # The peer cannot decode this reply either, and so detects the same mismatch.
            self._transport.reply(link, self._encode(Refused(error.reason, error.detail)))
        elif link is not None:
            self._observe(ConnectionFailed(link, failure))

    def _on_link(self, address: Address, state: LinkState) -> None:
        if state.failure is not None:
            self._observe(ConnectionFailed(address, state.failure))

    def _count_refusal(self, reason: str, peer: str | Address | None) -> None:
        counters = self._node.counters
        key = f"refused_{reason}"
        counters[key] = counters.get(key, 0) + 1
        values = {"reason": reason} if peer is None else {"reason": reason, "from": str(peer)}
        _log.info("refused", extra={"values": values, "limit_key": key})

    def _observe(self, fact: Fact) -> None:
        self._node.observe(fact, read_now())
        self._schedule_pump()

    def _on_io_result(self, fact: Fact) -> None:
        """Handle a result from the disk or etcd at once: clients may be waiting for it."""
        self._node.observe(fact, read_now())
        self._pump()

    def _on_command(self, handle: int, command: Command, deadline_ms: int) -> None:
        now = read_now()
        self._submit(handle, command, now.mono_ms + deadline_ms, now)
        self._schedule_pump()

    def _on_request(
        self, handle: int, command: Command, until_ms: int, arrived_ms: int | None
    ) -> None:
        if type(command) is Track and arrived_ms is None:
            self._tracks.append((handle, command, until_ms))
            return
        self._submit_tracks()
        try:
            if type(command) is ApplyDevices:
                command = self._device_feed.prepare(command)
            elif isinstance(command, AccessCommand):
                command = self._access.prepare(command)
        except UsageError as error:
            self._control.reply(handle, Failure(ErrorCode.USAGE, str(error), error.hint))
            return
        self._submit(handle, command, until_ms, read_now(), arrived_ms)

    def _on_abandoned(self, handles: set[int]) -> None:
        self._submit_tracks()
        self._node.abandon(handles, read_now())
        self._schedule_pump()

    def _on_taken(self) -> None:
        self._submit_tracks()
        self._pump()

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
        for key, count in self._transport.counters.snapshot().items():
            if not key.startswith("refused_"):  # `_count_refusal` has counted those.
                counters[key] = count
        for key, count in self._control.counters.items():
            counters[f"control_{key}"] = count

    def _submit(
        self, handle: int, command: Command, until_ms: int, now: Now, arrived_ms: int | None = None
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

    def _fail_requests(self, handles: list[int], head: int, error: Exception) -> None:
        """Handle an exception that the node raised while it served these requests. ``head`` is its
        `applied_seq` before the requests.

        If the node had begun to apply an event, its state in memory may be half changed and must
        not be replicated. Only then does the daemon end; its next start loads the state from disk.
        """
        if self._node.applied_seq != head or OWN_HANDLE in handles:
            self._shutdown.finish(error)
            return
        failure = fail_request("node", error)
        self._executor.reply([Reply(handle, failure) for handle in handles])

    # --- effects -------------------------------------------------------------------------

    def _schedule_pump(self) -> None:
        if not self._is_pump_scheduled:
            self._is_pump_scheduled = True
            self._loop.call_soon(self._pump)

    def _pump(self) -> None:
        """Execute the node's pending effects in order, and set the timer."""
        self._is_pump_scheduled = False
        if self._batch_timer is not None:
            self._batch_timer.cancel()
            self._batch_timer = None
        if self._shutdown.is_requested or not self._shutdown.is_serving:
            return  # Even a failed start accepts clients until its sockets are closed.
        self._access.update(self._node.access)
        self._device_feed.poll(self._node.state.metadata)
        effects = self._node.take_effects()
        end = effects.end
        if end is None and effects.persist:
            # Done before the store is woken, so that its thread need not wait for the GIL.
            self._set_timer()
        self._executor.execute(effects)
        if self._store.has_delayed_batches and self._node.is_disk_awaited:
            self._store.flush()
        if end is not None:
            self._shutdown.finish(None if end.error is None else ConfigError(end.error, end.hint))
        elif not effects.persist:
            self._set_timer()  # Done after the replies, because clients wait for those.

    def _order(self, order: DeviceOrder, cleanup: contextlib.AsyncExitStack) -> None:
        """Pass an order to a barrier or a sign. The first one starts their adapter."""
        if self._barriers is None:
            self._barriers = BarrierService(self._config.barriers, self._on_io_result)
            cleanup.callback(self._barriers.close)
        self._barriers.submit(order, self._device_feed.devices)

    def _flush_batch(self) -> None:
        """Commit the batched events of other nodes."""
        self._pump()
        self._store.flush()

    def _encode(self, message: Message) -> bytes:
        return encode(
            message,
            cluster=self._cluster,
            name=self._config.name,
            replica=self._node.replica_id,
            incarnation=self._incarnation,
        )

    def _set_timer(self) -> None:
        due_ms = self._node.next_deadline()
        if self._timer is not None:
            if self._timer_due_ms <= due_ms:
                return  # Early is harmless. A timer reset every time would starve in a busy loop.
            self._timer.cancel()
        self._timer_due_ms = due_ms
        delay_s = max(0, due_ms - read_now().mono_ms) / 1000
        self._timer = self._loop.call_later(delay_s, self._tick)

    def _tick(self) -> None:
        self._timer = None
        now = read_now()
        self._ticked_ms = now.mono_ms
        self._store.watch()
        self._node.tick(now)
        if self._ops is not None:
            self._ops.tally.count_tick(now.mono_ms - self._timer_due_ms, self._node.members)
        if self._manager.tick(now.mono_ms):
            self._node.submit(MANAGER_HANDLE, ReadStatus(), now.mono_ms + 1_000, now)
        self._pump()
        self._control.poll()
