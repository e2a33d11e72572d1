"""The driver of a real node, with a fake clock, a fake event loop and mocks of the adapters."""

from collections.abc import Callable
from dataclasses import dataclass
from types import SimpleNamespace
from unittest.mock import Mock, call

import pytest

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.commands import Command, Leave, ListPlates, ReadStatus, Track
from parkingd.carpark.api.list_arguments import ListRow
from parkingd.carpark.api.outcomes import Entry, ImportResult, Status
from parkingd.carpark.routing.import_steps import HURRY_MS, PART_ROWS
from parkingd.core.time.ids import Now
from parkingd.daemon import driver as driver_module
from parkingd.daemon.driver import NodeDriver
from parkingd.errors import ConfigError
from parkingd.node.node import Node
from parkingd.protocol.api.effects import Effects, OwnRequest
from parkingd.protocol.api.facts import ConnectionFailed, LinkFailure, LocalBarriers, StorageFailed
from parkingd.protocol.api.outcome import Outcome
from parkingd.protocol.replication.push_pace import BATCH_EVENTS_MIN
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.wire.messages import Delta, Heartbeat, Run
from parkingd.storage.current_store import BATCH_DELAY_S
from parkingd.system import pace as pace_module
from parkingd.system.pace import REST_FACTOR, REST_S_MAX, STEP_S
from tests.support.scripted import Box, Stage

HANDLE = 1_000
BATCH_DELAY_MS = round(1_000 * BATCH_DELAY_S)
REST_MS_MAX = round(1_000 * REST_S_MAX)

UNIT_MS = 3
"""How long one unit of background work takes on the fake clock."""
STEP_UNITS = round(1_000 * STEP_S) // UNIT_MS + 1
STEP_MS = STEP_UNITS * UNIT_MS
"""A step ends with the unit during which its time runs out."""


@dataclass
class Timer:
    due_ms: int
    callback: Callable[[], None]
    is_cancelled: bool = False

    def cancel(self) -> None:
        self.is_cancelled = True


class FakeLoop:
    """An event loop on the clock of a stage. It runs only when a test says so."""

    def __init__(self, stage: Stage) -> None:
        self._stage = stage
        self._timers: list[Timer] = []
        self.ready: list[Callable[[], None]] = []

    def call_soon(self, callback: Callable[[], None]) -> None:
        self.ready.append(callback)

    def call_later(self, delay_s: float, callback: Callable[[], None]) -> Timer:
        assert delay_s >= 0
        timer = Timer(self._stage.mono_ms + round(1_000 * delay_s), callback)
        self._timers.append(timer)
        return timer

    @property
    def timers(self) -> list[Timer]:
        """The pending timers, the earliest first."""
        return sorted((it for it in self._timers if not it.is_cancelled), key=lambda it: it.due_ms)

    def run_ready(self) -> None:
        """Run the callbacks of the next iteration."""
        ready, self.ready = self.ready, []
        for callback in ready:
            callback()

    def fire_timer(self) -> None:
        """Advance the clock to the earliest timer, and run it."""
        timer = self.timers[0]
        self._timers.remove(timer)
        self._stage.mono_ms = max(self._stage.mono_ms, timer.due_ms)
        timer.callback()

    def run_until(self, is_done: Callable[[], object]) -> None:
        for _ in range(100):
            if is_done():
                return
            self.fire_timer()
        pytest.fail("the condition does not hold after 100 timers")


class TimedNode:
    """A proxy of a node. Each call of `work` takes `UNIT_MS`, and all other calls take no time."""

    def __init__(self, node: Node, stage: Stage) -> None:
        self._node = node
        self._stage = stage
        self.units_ms: list[int] = []
        """When each call of `work` began."""

    def __getattr__(self, name: str) -> object:
        return getattr(self._node, name)

    def work(self, now: Now) -> None:
        self.units_ms.append(now.mono_ms)
        self._node.work(now)
        self._stage.mono_ms += UNIT_MS


class Rig:
    """A driver that has taken over the node of a box. Batches reach the disk only by `commit`."""

    def __init__(self, box: Box, monkeypatch: pytest.MonkeyPatch) -> None:
        box.pause()  # The stage no longer calls the node.
        self.box, self.stage = box, box.stage
        self.loop = loop = FakeLoop(box.stage)
        self.node = TimedNode(box.node, box.stage)
        self.effects: list[Effects] = []
        self.adapters = adapters = Mock()
        """One parent of all mocks, which records the order of their calls."""
        adapters.executor.execute.side_effect = self._execute
        adapters.store.has_delayed_batches = False
        adapters.manager.tick.return_value = False
        adapters.shutdown.is_requested = adapters.shutdown.is_serving = False
        adapters.shutdown.finish.side_effect = self._finish
        adapters.loop.call_soon.side_effect = loop.call_soon
        adapters.loop.call_later.side_effect = loop.call_later
        fake_asyncio = SimpleNamespace(get_running_loop=lambda: adapters.loop)
        fake_time = SimpleNamespace(monotonic=lambda: self.now_ms / 1_000)
        monkeypatch.setattr(driver_module, "asyncio", fake_asyncio)
        monkeypatch.setattr(driver_module, "read_now", lambda: box.now)
        monkeypatch.setattr(driver_module, "use_zone", adapters.use_zone)
        monkeypatch.setattr(pace_module, "time", fake_time)
        self.driver = NodeDriver(self.node, adapters.store, adapters.manager, adapters.shutdown)

    def start(self, *, has_tally: bool = False) -> Rig:
        """Start the driver, run its first pump, and forget the calls so far."""
        it = self.adapters
        tally = it.tally if has_tally else None
        self.driver.start(it.executor, it.control, it.access, it.devices, tally)
        self.loop.run_ready()
        it.reset_mock()
        return self

    @property
    def now_ms(self) -> int:
        return self.stage.mono_ms

    def _execute(self, effects: Effects) -> None:
        self.effects.append(effects)
        for batch in effects.persist:
            self.box.disk.submit(batch)

    def _finish(self, _error: BaseException | None) -> None:
        self.adapters.shutdown.is_requested = True

    def request(self, command: Command, wait_ms: int = 60_000) -> None:
        """Submit a client's request, as the control server does."""
        self.node.submit(HANDLE, command, self.now_ms + wait_ms, self.box.now)
        self.driver.pump()

    def commit(self) -> None:
        for fact in self.box.disk.commit_next():
            self.driver.observe_now(fact)

    def replies(self, handle: int = HANDLE) -> list[Outcome]:
        return [it.outcome for each in self.effects for it in each.replies if it.handle == handle]

    def calls(self, *names: str) -> list[str]:
        """The calls with these names, in the order in which the driver has made them."""
        return [name for name, _, _ in self.adapters.mock_calls if name in names]

    def run_step(self) -> int:
        """Run the loop until it has done a step of background work. Returns when the step began."""
        units_ms, done = self.node.units_ms, len(self.node.units_ms)
        self.loop.run_until(lambda: len(units_ms) > done)
        return units_ms[done]


@pytest.fixture
def unstarted(stage: Stage, monkeypatch: pytest.MonkeyPatch) -> Rig:
    """The only node of a lot, directly after a heartbeat. It has a barrier, so it records an import
    as background work."""
    (box,) = stage.found("a")
    box.observe(LocalBarriers(frozenset({4})))
    while (wait_ms := box.node.next_deadline() - stage.mono_ms) < box.settings.heartbeat_ms:
        stage.pass_ms(max(1, wait_ms))
    return Rig(box, monkeypatch)


@pytest.fixture
def rig(unstarted: Rig) -> Rig:
    return unstarted.start()


@pytest.fixture
def member(stage: Stage, monkeypatch: pytest.MonkeyPatch) -> Rig:
    """A node whose peer is the box ``b``, which owns no gate."""
    box, _ = stage.found("a", "b", gates=1)
    return Rig(box, monkeypatch).start(has_tally=True)


def tickets(parts: int = 25) -> ListPlates:
    """An import that takes this many units of background work."""
    return ListPlates(tuple(ListRow(it, f"KA{it}") for it in range(parts * PART_ROWS)))


def receive_cars(member: Rig, *plates: str) -> None:
    """Record these cars at the peer, and pass them to the driver in one delta."""
    peer = member.stage.boxes["b"]
    dots = [peer.track(plate) for plate in plates]
    run = Run(*dots[0], tuple(member.stage.packed(*dot) for dot in dots))
    member.driver.receive(peer.sender(None), Delta((run,)))


def receive_heartbeat(member: Rig) -> Heartbeat:
    peer = member.stage.boxes["b"]
    member.stage.pass_ms(peer.node.next_deadline() - member.now_ms)
    heartbeat = peer.has_sent(Heartbeat)[-1]
    member.driver.receive(peer.sender(None), heartbeat)
    return heartbeat


# --- start and end -------------------------------------------------------------------------------


def test_the_effects_of_an_early_request_wait_for_the_start(unstarted: Rig) -> None:
    unstarted.request(ReadStatus())
    assert (unstarted.effects, unstarted.loop.timers) == ([], [])
    unstarted.start()
    assert [type(it) for it in unstarted.replies()] == [Status]


def test_the_time_zone_of_the_lot_applies_before_the_first_pump(unstarted: Rig) -> None:
    unstarted.request(parse_command("set_time_zone", {"time_zone": "UTC UTC0"}))
    it = unstarted.adapters
    unstarted.driver.start(it.executor, it.control, it.access, it.devices, None)
    it.use_zone.assert_called_once_with("UTC UTC0")


def test_no_effect_is_executed_once_shutdown_is_requested(rig: Rig) -> None:
    rig.adapters.shutdown.is_requested = True
    rig.request(ReadStatus())
    rig.adapters.executor.execute.assert_not_called()


def test_stop_cancels_the_timer(rig: Rig) -> None:
    rig.driver.stop()
    assert rig.loop.timers == []


def test_a_driver_can_be_stopped_before_its_start(unstarted: Rig) -> None:
    unstarted.driver.stop()
    assert unstarted.adapters.mock_calls == []


def test_a_node_that_has_left_ends_the_daemon_after_its_last_effects(rig: Rig) -> None:
    finish = rig.adapters.shutdown.finish
    rig.request(Leave())
    rig.loop.run_until(lambda: rig.commit() or finish.called)
    finish.assert_called_once_with(None)
    assert rig.effects[-1].end is not None
    assert rig.calls("executor.execute", "shutdown.finish")[-1] == "shutdown.finish"
    assert len(rig.replies()) == 1


def test_a_node_that_may_not_run_ends_the_daemon_with_its_error_and_hint(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    rig = Rig(stage.box("a", 1).start(has_peers=True), monkeypatch).start()
    rig.driver.observe_now(ConnectionFailed(Address("10.0.0.9", 7744), LinkFailure.OTHER_ADMISSION))
    (error,) = rig.adapters.shutdown.finish.call_args.args
    end = rig.effects[-1].end
    assert isinstance(error, ConfigError)
    assert (str(error), error.hint) == (end.error, end.hint)


def test_an_exception_of_the_node_reaches_the_loop_and_no_effect_is_executed(rig: Rig) -> None:
    rig.node.tick = Mock(side_effect=AssertionError("a broken invariant"))
    with pytest.raises(AssertionError, match="a broken invariant"):
        rig.loop.fire_timer()
    rig.adapters.executor.execute.assert_not_called()


# --- the timer -----------------------------------------------------------------------------------


def test_the_node_is_ticked_at_each_of_its_deadlines(rig: Rig) -> None:
    for _ in range(5):
        due_ms = rig.node.next_deadline()
        assert [it.due_ms for it in rig.loop.timers] == [due_ms]
        rig.loop.fire_timer()
        assert rig.driver.ticked_ms == due_ms < rig.node.next_deadline()


def test_an_input_leaves_a_timer_that_is_early_enough(rig: Rig) -> None:
    rig.request(ReadStatus())
    rig.adapters.loop.call_later.assert_not_called()


def test_an_earlier_deadline_replaces_the_timer(rig: Rig) -> None:
    assert rig.loop.timers[0].due_ms > rig.now_ms
    rig.request(tickets())
    assert [it.due_ms for it in rig.loop.timers] == [rig.now_ms]


def test_a_deadline_in_the_past_is_due_at_once(unstarted: Rig) -> None:
    unstarted.stage.mono_ms = unstarted.node.next_deadline() + 100
    assert [it.due_ms for it in unstarted.start().loop.timers] == [unstarted.now_ms]


def test_a_tick_checks_the_disk_before_its_effects_and_the_clients_after_them(rig: Rig) -> None:
    rig.loop.fire_timer()
    order = ["store.watch", "executor.execute", "control.poll"]
    assert rig.calls(*order) == order


@pytest.mark.parametrize("is_due", [False, True])
def test_the_service_manager_gets_a_status_only_when_it_asks(rig: Rig, is_due: bool) -> None:
    rig.adapters.manager.tick.return_value = is_due
    rig.loop.fire_timer()
    rig.adapters.manager.tick.assert_called_once_with(rig.now_ms)
    assert [type(it) for it in rig.replies(OwnRequest.STATUS)] == ([Status] if is_due else [])


def test_the_metrics_count_how_late_a_tick_is(unstarted: Rig) -> None:
    rig = unstarted.start(has_tally=True)
    rig.stage.mono_ms = rig.loop.timers[0].due_ms + 70
    rig.loop.fire_timer()
    rig.adapters.tally.count_tick.assert_called_once_with(70, rig.node.members)


# --- the order of effects ------------------------------------------------------------------------


def test_the_facts_of_one_iteration_share_one_pump_in_the_next(rig: Rig) -> None:
    for _ in range(2):
        rig.adapters.reset_mock()
        rig.driver.observe(LocalBarriers(frozenset({3})))
        rig.driver.observe(LocalBarriers(frozenset({4})))
        assert rig.calls("executor.execute") == []
        rig.loop.run_ready()
        assert rig.calls("executor.execute") == ["executor.execute"]


def test_a_failed_commit_fails_the_request_that_waits_for_it(rig: Rig) -> None:
    rig.request(Track("CAR1", 1, None))
    rig.driver.observe(StorageFailed("the disk is full"))
    rig.loop.run_ready()
    assert [it.code for it in rig.replies()] == ["storage_failed"]


def test_a_commit_releases_its_reply_without_another_iteration(rig: Rig) -> None:
    rig.request(Track("CAR1", 1, None))
    assert rig.replies() == []
    rig.commit()
    assert [type(it) for it in rig.replies()] == [Entry]


def test_the_adapters_get_the_current_settings_before_the_effects(rig: Rig) -> None:
    rig.request(parse_command("set_time_zone", {"time_zone": "UTC UTC0"}))
    assert rig.adapters.mock_calls[:4] == [
        call.access.update(rig.node.access),
        call.use_zone("UTC UTC0"),
        call.devices.poll(rig.node.state.metadata),
        call.executor.execute(rig.effects[-1]),
    ]


def test_without_a_batch_the_timer_is_set_after_the_effects(rig: Rig) -> None:
    rig.loop.fire_timer()
    assert not rig.effects[-1].persist
    order = ["executor.execute", "loop.call_later"]
    assert rig.calls(*order) == order


def test_with_a_batch_the_timer_is_set_before_the_store_is_woken(rig: Rig) -> None:
    rig.node.submit(HANDLE, Track("CAR1", 1, None), rig.now_ms + 5_000, rig.box.now)
    rig.loop.fire_timer()
    assert rig.effects[-1].persist
    order = ["loop.call_later", "executor.execute"]
    assert rig.calls(*order) == order


@pytest.mark.parametrize(
    ("has_delayed_batches", "command", "is_flushed"),
    [
        (True, Track("CAR1", 1, None), True),
        (True, ReadStatus(), False),
        (False, Track("CAR1", 1, None), False),
    ],
)
def test_delayed_batches_are_flushed_only_if_a_reply_waits_for_the_disk(
    rig: Rig, has_delayed_batches: bool, command: Command, is_flushed: bool
) -> None:
    rig.adapters.store.has_delayed_batches = has_delayed_batches
    rig.request(command)
    assert rig.adapters.store.flush.called == is_flushed


# --- messages and deferred effects ---------------------------------------------------------------


def test_a_routine_heartbeat_is_counted_and_causes_no_pump(member: Rig) -> None:
    heartbeat = receive_heartbeat(member)
    assert member.adapters.mock_calls == [call.tally.count_message(heartbeat)]


def test_a_message_that_is_not_a_delta_is_never_deferred(member: Rig) -> None:
    receive_cars(member, "CAR1")
    receive_heartbeat(member)
    assert member.node.can_defer_effects
    member.loop.run_ready()
    assert member.effects[-1].persist


def test_deltas_within_the_batch_delay_are_committed_together(member: Rig) -> None:
    due_ms = member.now_ms + BATCH_DELAY_MS
    receive_cars(member, "CAR1")
    member.stage.mono_ms += BATCH_DELAY_MS - 1
    receive_cars(member, "CAR2")
    assert member.calls("loop.call_soon", "loop.call_later") == ["loop.call_later"]
    member.loop.fire_timer()
    assert member.now_ms == due_ms
    order = ["executor.execute", "store.flush"]
    assert member.calls(*order) == order
    (batch,) = member.effects[-1].persist
    assert sum(len(run.events) for run in batch.runs) == 2


def test_a_delta_that_its_origin_has_batched_is_committed_at_once(member: Rig) -> None:
    receive_cars(member, *(f"CAR{it}" for it in range(BATCH_EVENTS_MIN)))
    assert member.effects[-1].persist
    order = ["executor.execute", "store.flush"]
    assert member.calls(*order) == order


def test_a_delta_is_not_deferred_while_a_client_waits_for_it(member: Rig) -> None:
    member.request(parse_command("wait", {"conditions": [["inside", 1, True]]}))
    receive_cars(member, "CAR1")
    member.loop.run_ready()
    assert member.effects[-1].persist


def test_a_request_takes_the_deferred_effects_along_and_the_next_delta_waits_anew(
    member: Rig,
) -> None:
    receive_cars(member, "CAR1")
    member.request(ReadStatus())
    assert member.effects[-1].persist
    member.stage.mono_ms += 5
    receive_cars(member, "CAR2")
    assert member.loop.timers[0].due_ms == member.now_ms + BATCH_DELAY_MS


# --- background work -----------------------------------------------------------------------------


def test_a_step_ends_when_its_time_is_over(rig: Rig) -> None:
    rig.request(tickets())
    rig.run_step()
    assert len(rig.node.units_ms) == STEP_UNITS
    assert rig.node.background.is_pending(rig.box.now)


def test_a_step_ends_when_the_work_is_done(rig: Rig) -> None:
    rig.request(tickets(parts=3))
    rig.run_step()
    rig.commit()
    assert len(rig.node.units_ms) < STEP_UNITS
    assert rig.replies() == [ImportResult(3 * PART_ROWS, 0, ())]


@pytest.mark.parametrize("commit_ms", [0, 15])
def test_the_rest_is_proportional_to_the_step_with_its_commit(rig: Rig, commit_ms: int) -> None:
    rig.request(tickets())
    began_ms = rig.run_step()
    for _ in range(2):
        rig.stage.mono_ms += commit_ms
        rig.commit()
        next_ms = rig.run_step()
        assert next_ms - began_ms == (1 + REST_FACTOR) * (STEP_MS + commit_ms)
        began_ms = next_ms


def test_a_tick_during_a_rest_begins_no_step(rig: Rig) -> None:
    rig.stage.mono_ms = rig.loop.timers[0].due_ms - 2 * STEP_MS
    rig.request(tickets())
    began_ms = rig.run_step()
    rig.commit()
    rig.loop.fire_timer()
    assert rig.driver.ticked_ms == began_ms + 2 * STEP_MS
    assert rig.run_step() == began_ms + (1 + REST_FACTOR) * STEP_MS


def test_a_car_is_recorded_during_a_rest_and_does_not_prolong_it(rig: Rig) -> None:
    rig.request(tickets())
    began_ms = rig.run_step()
    rig.commit()
    rig.stage.mono_ms += STEP_MS
    rig.request(Track("CAR1", 1, None))
    rig.commit()
    assert [type(it) for it in rig.replies()] == [Entry]
    assert rig.run_step() == began_ms + (1 + REST_FACTOR) * STEP_MS


def test_a_step_that_is_never_committed_is_followed_by_the_longest_rest(rig: Rig) -> None:
    rig.request(tickets())
    began_ms = rig.run_step()
    assert rig.run_step() == began_ms + STEP_MS + REST_MS_MAX


def test_a_tick_without_work_earns_no_rest(rig: Rig) -> None:
    rig.node.submit(HANDLE, Track("CAR1", 1, None), rig.now_ms + 5_000, rig.box.now)
    rig.loop.fire_timer()
    rig.stage.mono_ms += 50
    rig.commit()
    rig.request(tickets())
    requested_ms = rig.now_ms
    assert rig.run_step() == requested_ms


def test_awaited_work_does_not_rest_but_returns_to_the_loop_after_each_step(rig: Rig) -> None:
    rig.request(tickets(), wait_ms=HURRY_MS - 1)
    began_ms = rig.now_ms
    for steps in (1, 2, 3):
        rig.loop.fire_timer()
        rig.commit()
        assert rig.now_ms == began_ms + steps * STEP_MS
        assert len(rig.node.units_ms) == steps * STEP_UNITS


def test_work_that_becomes_awaited_ends_its_rest_at_the_next_tick(rig: Rig) -> None:
    heartbeat_ms = rig.loop.timers[0].due_ms
    rig.request(tickets(), wait_ms=HURRY_MS + 2 * STEP_MS)
    rig.run_step()
    assert rig.run_step() == heartbeat_ms
