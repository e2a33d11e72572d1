"""Runs the tasks of a node in a fixed order, and knows when the next tick is due.

A part registers a *task* once, with one of three frequencies. `schedule` lists all tasks.

    each_tick     in every tick. The heartbeat causes four ticks a second, and a task that cannot
                  wait for the next heartbeat has a deadline.
    each_second   in the first tick of every second, after the tasks above. These tasks cause no
                  tick, so an idle node wakes only for its heartbeats.
    each_turn     after the inputs of one turn of the event loop, before its effects are taken.

A task derives its deadline from the state of its part, so no timer is ever cancelled. The earliest
deadline is cached, because most inputs are heartbeats that change none. Deadlines are monotonic
milliseconds, and a deadline in the past means now.
"""

from collections.abc import Callable, Sized
from dataclasses import dataclass
from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.replication.snapshots import SnapshotReceiver

SECOND_MS: Final = 1_000

NEVER_MS: Final = 2**62

type Run = Callable[[Now], object]
type NextDeadline = Callable[[int], int | None]
"""Takes the current time and returns the next deadline of a task; None: it has no deadline."""

_NEVER_EMPTY: Final = (None,)


@dataclass(frozen=True, slots=True)
class _Task:
    run: Run
    queue: Sized
    """While this container is empty, the task does not run and has no deadline. Its part must
    never replace the container."""
    while_joining: bool
    """If False, the task does not run and has no deadline while a snapshot is being joined. The
    state is incomplete then, and no event may be created."""


class Scheduler:
    """The tasks of one node."""

    def __init__(self, snapshots: SnapshotReceiver, now: Now) -> None:
        self._snapshots = snapshots
        self._each_tick: list[_Task] = []
        self._each_second: list[_Task] = []
        self._each_turn: list[_Task] = []
        self._deadlines: list[tuple[_Task, NextDeadline]] = []
        self._polled: list[Sized] = []
        self._next_second_ms = now.mono_ms + SECOND_MS
        self._due_ms: int | None = None
        """The cached result of `next_deadline`."""
        self._has_input = True
        """Whether an input that may have effects has arrived in this turn."""

    # --- registration ----------------------------------------------------------------------

    def each_tick(
        self,
        run: Run,
        deadline: NextDeadline | None = None,
        *,
        queue: Sized = _NEVER_EMPTY,
        while_joining: bool = True,
    ) -> None:
        """Add a task to every tick."""
        self._add(self._each_tick, _Task(run, queue, while_joining), deadline)

    def each_second(self, run: Run, *, while_joining: bool = False) -> None:
        """Add a task to the first tick of every second."""
        self._add(self._each_second, _Task(run, _NEVER_EMPTY, while_joining), None)

    def each_turn(
        self,
        run: Run,
        deadline: NextDeadline | None = None,
        *,
        queue: Sized = _NEVER_EMPTY,
        polls: bool = False,
    ) -> None:
        """Add a task to the end of every turn. A routine heartbeat starts no turn, unless a task
        that ``polls`` has something in its ``queue``."""
        self._add(self._each_turn, _Task(run, queue, while_joining=True), deadline)
        if polls:
            self._polled.append(queue)

    def _add(self, tasks: list[_Task], task: _Task, deadline: NextDeadline | None) -> None:
        tasks.append(task)
        if deadline is not None:
            self._deadlines.append((task, deadline))

    # --- inputs ----------------------------------------------------------------------------

    def wake(self) -> None:
        """Note an input that may have effects, and may have changed a deadline."""
        self._due_ms, self._has_input = None, True

    def expect_effects(self) -> None:
        """Note an input that may have effects, but has changed no deadline."""
        self._has_input = True

    def invalidate_deadline(self) -> None:
        """Note that a deadline may have changed."""
        self._due_ms = None

    # --- running ---------------------------------------------------------------------------

    def tick(self, now: Now) -> None:
        """Run the tasks of a tick, and once a second also those of `each_second`."""
        self._due_ms, self._has_input = None, True
        self._run(self._each_tick, now)
        if now.mono_ms >= self._next_second_ms:
            self._next_second_ms = now.mono_ms + SECOND_MS
            self._run(self._each_second, now)

    def end_turn(self, now: Now) -> bool:
        """Run the tasks of `each_turn`. Returns False if there was no reason to run them."""
        if not (self._has_input or any(self._polled)):
            return False
        self._has_input = False
        self._run(self._each_turn, now)
        return True

    def _run(self, tasks: list[_Task], now: Now) -> None:
        for task in tasks:
            if task.queue and (task.while_joining or not self._snapshots.is_joining):
                task.run(now)

    @property
    def is_polling(self) -> bool:
        """Whether a request waits for a condition that any input may bring about."""
        return any(self._polled)

    @property
    def is_idle(self) -> bool:
        """Whether no effect is pending, and the next deadline is the same as before."""
        return not (self._due_ms is None or self._has_input or any(self._polled))

    def next_deadline(self, now_ms: int) -> int:
        """The earliest deadline of all tasks."""
        if self._due_ms is None:
            self._due_ms = self._earliest(now_ms)
        return self._due_ms

    def _earliest(self, now_ms: int) -> int:
        due_ms = NEVER_MS
        for task, deadline in self._deadlines:
            if task.queue and (task.while_joining or not self._snapshots.is_joining):
                at_ms = deadline(now_ms)
                if at_ms is not None and at_ms < due_ms:
                    due_ms = at_ms
        return due_ms
