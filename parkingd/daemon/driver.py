"""Drives the node on the event loop: passes it messages, facts and the time, and takes its effects.

The effects of all inputs of one loop iteration are taken together. Client requests, commits, etcd
responses and the timer do not wait for the next iteration, because an iteration costs as much as a
small request.
"""

import asyncio

from parkingd.carpark.api.commands import ReadStatus
from parkingd.control.server import ControlServer
from parkingd.daemon.access_feed import AccessFeed
from parkingd.daemon.execution import EffectExecutor
from parkingd.daemon.shutdown import Shutdown
from parkingd.devices.feed import DeviceFeed
from parkingd.errors import ConfigError
from parkingd.node.node import Node
from parkingd.protocol.api.effects import OwnRequest
from parkingd.protocol.api.facts import Fact
from parkingd.protocol.replication.push_pace import is_batched
from parkingd.protocol.wire.messages import Delta, Message, Sender
from parkingd.storage.current_store import BATCH_DELAY_S, CurrentStore
from parkingd.system.clock import read_now
from parkingd.system.pace import REST_S_MAX, Pace
from parkingd.system.sdnotify import ServiceManager
from parkingd.system.time_zones import use_zone
from parkingd.web.ops.tally import ActivityTally


class NodeDriver:
    """Runs one node on the event loop. It accepts inputs at once, and executes effects from `start`
    until shutdown."""

    def __init__(
        self, node: Node, store: CurrentStore, manager: ServiceManager, shutdown: Shutdown
    ) -> None:
        self.node = node
        self.ticked_ms = read_now().mono_ms
        """When the timer last fired."""
        self._loop = asyncio.get_running_loop()
        self._store = store
        self._manager = manager
        self._shutdown = shutdown
        self._tally: ActivityTally | None = None
        self._is_pump_scheduled = False
        self._batch_timer: asyncio.TimerHandle | None = None
        """The timer that ends the batching of events from other nodes."""
        self._timer: asyncio.TimerHandle | None = None
        self._timer_due_ms = 0
        self._pace = Pace()
        self._rest_until_ms = 0
        self._step_seq: int | None = None
        """The seq of the last event that the current step of background work has minted, until the
        step ends."""

    def start(
        self,
        executor: EffectExecutor,
        control: ControlServer,
        access: AccessFeed,
        devices: DeviceFeed,
        tally: ActivityTally | None,
    ) -> None:
        """Start serving. The arguments are the adapters that need an existing node."""
        self._executor = executor
        self._control = control
        self._access = access
        self._devices = devices
        self._tally = tally
        use_zone(self.node.state.metadata.time_zone)
        self._shutdown.is_serving = True
        self.schedule_pump()

    def stop(self) -> None:
        """Stop the timer."""
        if self._timer is not None:
            self._timer.cancel()

    def receive(self, sender: Sender, message: Message) -> None:
        """Pass on a message of another node."""
        self.node.receive(sender, message, read_now())
        if self._tally is not None:
            self._tally.count_message(message)
        if self.node.is_idle:
            return
        if not (isinstance(message, Delta) and self.node.can_defer_effects):
            self.schedule_pump()
        elif is_batched(message):
            self._flush_batch()
        elif self._batch_timer is None:
            self._batch_timer = self._loop.call_later(BATCH_DELAY_S, self._flush_batch)

    def observe(self, fact: Fact) -> None:
        """Pass on a fact."""
        self.node.observe(fact, read_now())
        self.schedule_pump()

    def observe_now(self, fact: Fact) -> None:
        """Handle a result from the disk, etcd or a relay at once: clients may be waiting for it."""
        self.node.observe(fact, read_now())
        self.pump()

    def schedule_pump(self) -> None:
        """Have `pump` called in the next iteration of the loop."""
        if not self._is_pump_scheduled:
            self._is_pump_scheduled = True
            self._loop.call_soon(self.pump)

    def pump(self) -> None:
        """Execute the node's pending effects in order, and set the timer."""
        self._is_pump_scheduled = False
        if self._batch_timer is not None:
            self._batch_timer.cancel()
            self._batch_timer = None
        if self._shutdown.is_requested or not self._shutdown.is_serving:
            return  # Even a failed start accepts clients until its sockets are closed.
        self._end_step_if_durable()
        self._access.update(self.node.access)
        use_zone(self.node.state.metadata.time_zone)
        self._devices.poll(self.node.state.metadata)
        effects = self.node.take_effects()
        end = effects.end
        if end is None and effects.persist:
            # Done before the store is woken, so that its thread need not wait for the GIL.
            self._set_timer()
        self._executor.execute(effects)
        if self._tally is not None and effects.occurrences:
            self._tally.count_lines(self.node.own_lines(effects.occurrences))
        if self._store.has_delayed_batches and self.node.is_disk_awaited:
            self._store.flush()
        if end is not None:
            self._shutdown.finish(None if end.error is None else ConfigError(end.error, end.hint))
        elif not effects.persist:
            self._set_timer()  # Done after the replies, because clients wait for those.

    def _flush_batch(self) -> None:
        """Commit the batched events of other nodes."""
        self.pump()
        self._store.flush()

    def _set_timer(self) -> None:
        due_ms = self.node.next_deadline(self._rest_until_ms)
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
        self.ticked_ms = now.mono_ms
        self._store.watch()
        self.node.tick(now)
        if self._tally is not None:
            self._tally.count_tick(now.mono_ms - self._timer_due_ms, self.node.members)
        if self._manager.tick(now.mono_ms):
            self.node.submit(OwnRequest.STATUS, ReadStatus(), now.mono_ms + 1_000, now)
        background = self.node.background
        if background.is_pending(now) and (
            now.mono_ms >= self._rest_until_ms or background.is_urgent(now)
        ):
            self._begin_step()
        self.pump()
        self._control.poll()

    def _begin_step(self) -> None:
        """Let the node do one step of background work: see `system.pace`. The step ends when its
        events are on the disk. So the pause after it also covers what the step costs the other
        nodes."""
        self._pace.begin_step()
        while self._pace.has_time and self.node.background.is_pending(now := read_now()):
            self.node.work(now)
        self._step_seq = self.node.own_seq
        self._rest_for(REST_S_MAX)

    def _end_step_if_durable(self) -> None:
        if self._step_seq is not None and self.node.durable_seq >= self._step_seq:
            self._step_seq = None
            self._pace.end_step()
            self._rest_for(self._pace.wait_s)

    def _rest_for(self, rest_s: float) -> None:
        self._rest_until_ms = read_now().mono_ms + round(1000 * rest_s)
