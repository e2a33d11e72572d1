"""The scheduler's rules, with tasks that only note that they ran."""

from types import SimpleNamespace

import pytest

from parkingd.core.time.ids import Now
from parkingd.node.scheduler import Scheduler


def at(mono_ms):
    return Now(mono_ms, 0)


@pytest.fixture
def snapshots():
    return SimpleNamespace(is_joining=False)


@pytest.fixture
def scheduler(snapshots):
    return Scheduler(snapshots, at(0))


class Runs(list):
    def task(self, name):
        return lambda _: self.append(name)


def test_a_tick_runs_its_tasks_in_order_and_then_those_of_the_second(scheduler):
    runs = Runs()
    scheduler.each_second(runs.task("second"))
    scheduler.each_tick(runs.task("a"))
    scheduler.each_tick(runs.task("b"))
    scheduler.each_turn(runs.task("turn"))
    for mono_ms in (999, 1_000, 1_999, 2_000):
        scheduler.tick(at(mono_ms))
    assert runs == ["a", "b", "a", "b", "second"] * 2


def test_a_task_with_an_empty_queue_neither_runs_nor_has_a_deadline(scheduler):
    runs, queue = Runs(), []
    scheduler.each_tick(lambda _: None, lambda _: 250)
    scheduler.each_tick(runs.task("queued"), lambda _: 20, queue=queue)
    scheduler.tick(at(0))
    assert (runs, scheduler.next_deadline(0)) == ([], 250)
    queue.append("car")
    scheduler.tick(at(0))
    assert (runs, scheduler.next_deadline(0)) == (["queued"], 20)


def test_a_snapshot_suspends_the_tasks_that_need_the_whole_state(scheduler, snapshots):
    runs = Runs()
    scheduler.each_tick(runs.task("gates"), lambda _: 1_010, while_joining=False)
    scheduler.each_tick(runs.task("heartbeat"), lambda _: 1_250)
    scheduler.each_second(runs.task("clock"), while_joining=True)
    scheduler.each_second(runs.task("expiry"))
    assert scheduler.next_deadline(0) == 1_010
    snapshots.is_joining = True
    scheduler.tick(at(1_000))
    assert (runs, scheduler.next_deadline(1_000)) == (["heartbeat", "clock"], 1_250)


def test_the_deadline_is_cached_until_an_input_may_have_changed_it(scheduler):
    deadlines = [300, 200, None, 100]
    scheduler.each_turn(lambda _: None, lambda _: deadlines.pop())
    scheduler.each_tick(lambda _: None, lambda _: 250)
    assert scheduler.next_deadline(0) == 100
    scheduler.expect_effects()
    assert scheduler.next_deadline(0) == 100
    scheduler.invalidate_deadline()
    assert scheduler.next_deadline(0) == 250
    scheduler.wake()
    assert scheduler.next_deadline(0) == 200


def test_a_turn_without_input_runs_only_while_a_request_polls(scheduler):
    runs, cars, waits = Runs(), ["car"], []
    scheduler.each_turn(runs.task("cars"), queue=cars)
    scheduler.each_turn(runs.task("waits"), queue=waits, polls=True)
    assert [scheduler.end_turn(at(0)) for _ in range(2)] == [True, False]
    assert not scheduler.is_idle
    scheduler.next_deadline(0)
    assert scheduler.is_idle
    scheduler.expect_effects()
    assert (scheduler.is_idle, scheduler.end_turn(at(0))) == (False, True)
    waits.append("wait")
    assert (scheduler.is_idle, scheduler.end_turn(at(0))) == (False, True)
    assert runs == ["cars", "cars", "cars", "waits"]
