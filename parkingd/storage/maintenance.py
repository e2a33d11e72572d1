"""Schedules the background work of the writer thread: scrubbing, the periodic integrity check, and
the files that were set aside.

All run in small units between commits. The store paces them: see `system.pace`.
"""

import contextlib
import logging
import sqlite3
import time
from collections.abc import Callable, Iterator
from typing import Final

from parkingd.protocol.api.facts import MachineWarnings
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind
from parkingd.storage.damage import set_aside
from parkingd.storage.disk.failures import is_damage
from parkingd.storage.state.database import Database
from parkingd.storage.state.scrub import scrub_in_steps

SCRUB_DELAY_S: Final = 1.5
"""A scrub begins when nothing was erased for this long, so that a series of erasures shares it."""
SCRUB_DELAY_S_MAX: Final = 30.0
"""The longest delay under continuous erasures, and the delay after a disk error."""

CHECK_PAUSE_S_MIN: Final = 30.0
CHECK_PAUSE_FACTOR: Final = 1_000
"""The pause after a check is this many times the CPU time that the check took."""

FILES_POLL_S: Final = 2.0
"""The interval at which a warning about a file that was set aside is checked for its end."""

_log = logging.getLogger("parkingd")


class Maintenance:
    """The background work of one store. Only the writer thread uses it."""

    def __init__(self, report: Callable[[MachineWarnings], None]) -> None:
        self._report = report
        self._warnings: tuple[NodeWarning, ...] = ()
        self._files_due_s: float | None = None
        self._may_lack_cars: bool | None = None
        """`Persist.may_lack_cars` of the last commit; None before the first."""
        self._was_repaired = False
        self._scrub: Iterator[None] | None = None
        self._scrub_due_s: float | None = None
        self._scrub_latest_s = 0.0
        self._has_new_erasure = False
        self._check: Iterator[None] | None = None
        self._check_due_s = time.monotonic() + CHECK_PAUSE_S_MIN
        self._check_cpu_s = 0.0

    @property
    def wait_s(self) -> float:
        """The time until the next step is due."""
        if self._scrub is not None:
            return 0.0
        due_s = min(filter(None, (self._check_due_s, self._scrub_due_s, self._files_due_s)))
        return max(0.0, due_s - time.monotonic())

    def on_commit(self, *, may_lack_cars: bool) -> None:
        """Schedule the work on the files that were set aside. They are inspected after the first
        commit. When ``may_lack_cars`` becomes false, the erasure of the files that were kept for a
        repair is scheduled too."""
        if may_lack_cars != self._may_lack_cars:
            self._files_due_s = time.monotonic()
        if self._may_lack_cars and not may_lack_cars:
            self._was_repaired = True
            self.request_scrub(is_new_erasure=False)
        self._may_lack_cars = may_lack_cars

    def request_scrub(self, *, is_new_erasure: bool) -> None:
        """Schedule a scrub (overwriting deleted data in the file), because a commit has erased
        plates. ``is_new_erasure``: the node has just learned that a plate is erased, so the files
        that were set aside may still contain that plate."""
        now_s = time.monotonic()
        if self._scrub_due_s is None:
            self._scrub_latest_s = now_s + SCRUB_DELAY_S_MAX
        self._scrub_due_s = min(now_s + SCRUB_DELAY_S, self._scrub_latest_s)
        self._has_new_erasure |= is_new_erasure

    def restart(self) -> None:
        """The database was replaced: abandon the work on the old one."""
        if self._scrub is not None:
            self.request_scrub(is_new_erasure=False)
        self._scrub = self._check = None
        self._files_due_s = time.monotonic()

    def step(self, database: Database) -> None:
        """Run the step that is due, if any. Raises sqlite3.Error if the database is damaged."""
        now_s = time.monotonic()
        try:
            if self._scrub is None and self._scrub_due_s is not None and self._scrub_due_s <= now_s:
                self._scrub = self._scrub_files(database)
                self._scrub_due_s = None
            if self._scrub is not None:
                if next(self._scrub, True):
                    self._scrub = None
            elif self._files_due_s is not None and self._files_due_s <= now_s:
                self._report_files(database)
            elif self._check_due_s <= now_s:
                self._step_check(database)
        except (sqlite3.Error, OSError) as error:
            if self._scrub is not None:
                self._scrub_due_s = self._scrub_latest_s = now_s + SCRUB_DELAY_S_MAX
                _log.warning("scrub_failed", extra={"values": {"reason": str(error)}})
            self._scrub = self._check = None
            self._check_due_s = now_s + CHECK_PAUSE_S_MIN
            if is_damage(error):
                raise

    def finish(self, database: Database, has_time: Callable[[], bool]) -> None:
        """Before the database is closed, run a scrub that is due or under way, while there is time.
        The next start scrubs again."""
        with contextlib.suppress(OSError):
            self._mark_files(database)
        if self._scrub is not None or self._scrub_due_s is not None:
            try:
                for _ in self._scrub_files(database):
                    if not has_time():
                        break
            except (sqlite3.Error, OSError) as error:
                _log.warning("scrub_failed", extra={"values": {"reason": str(error)}})

    def _scrub_files(self, database: Database) -> Iterator[None]:
        if self._has_new_erasure:
            set_aside.mark_for_erasure(database.path)
            self._has_new_erasure = False
        self._mark_files(database)
        deleted = []
        for path in set_aside.erase_in_steps(database):
            if path is not None:
                deleted.append(str(path))
            yield
        if deleted:
            notice = WarningKind.FILE_ERASED.of(file=", ".join(deleted))
            self._report(MachineWarnings((notice.kind,), (notice,)))
        self._report_files(database)
        yield from scrub_in_steps(database)

    def _mark_files(self, database: Database) -> None:
        if self._may_lack_cars:
            set_aside.mark_unrepaired(database.path)
        elif self._was_repaired:
            set_aside.mark_repaired(database.path)
            self._was_repaired = False

    def _report_files(self, database: Database) -> None:
        self._files_due_s = time.monotonic() + FILES_POLL_S
        self._mark_files(database)
        warnings = set_aside.warnings(database.path)
        if warnings != self._warnings:
            self._warnings = warnings
            self._report(MachineWarnings(set_aside.KINDS, warnings))
        if not warnings:
            self._files_due_s = None

    def _step_check(self, database: Database) -> None:
        if self._check is None:
            self._check = database.check_in_steps()
            self._check_cpu_s = 0.0
        began_s = time.thread_time()
        is_done = next(self._check, True)
        self._check_cpu_s += time.thread_time() - began_s
        if is_done:
            self._check = None
            pause_s = max(CHECK_PAUSE_S_MIN, CHECK_PAUSE_FACTOR * self._check_cpu_s)
            self._check_due_s = time.monotonic() + pause_s
