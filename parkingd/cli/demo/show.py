"""``demo``: an accelerated day at a car park on the dashboard, with daemons killed along the way.

It starts three daemons, imports a previous day, and replays a real car park's occupancy (`data/`)
with invented plates, a few hundred times faster than real time. Periodically one daemon is killed
and later restarted, until the visitor causes `faults` with the keys. The dashboard shows the
cluster, with the barriers of `lanes` below it. Everything is cleaned up, however the demo ends.

Without a terminal that can move its cursor, the demo prints what happens and ends with one frame.
"""

import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from itertools import cycle, pairwise
from typing import Final, NamedTuple

from parkingd.cli.demo.car_park_day import GATES, DayStep, Movement, read_day, steps_of
from parkingd.cli.demo.days import DATA, DAYS
from parkingd.cli.demo.faults import Faults
from parkingd.cli.demo.lanes import DemoLanes
from parkingd.cli.demo.local_cluster import LocalCluster, run_script
from parkingd.cli.demo.nodes import NAMES, PastMovement, flags_of
from parkingd.cli.demo.office import DemoOffice
from parkingd.cli.session.ctl_session import Session
from parkingd.cli.text.streams import write_error
from parkingd.cli.top.app import Footer, glyphs_of, run_live
from parkingd.cli.top.ink import Glyphs, Line
from parkingd.cli.top.local_nodes import LocalNodes
from parkingd.cli.top.ui import Ui
from parkingd.system.clock import wall_ms

SHOWN: Final = "larry"
VICTIMS: Final = tuple(name for name in NAMES if name != SHOWN)
"""The daemons that the schedule kills. Only the visitor can kill `SHOWN`."""

BEGINS_AT_S: Final = 8 * 3_600
"""The second of the day at which the replay starts. There is little traffic before it."""

BEGINS_AT_HOUR: Final = 9
"""`BEGINS_AT_S` as an hour in the local time of the recorded car parks, whose files are in UTC."""

DAY_S: Final = 86_400

DOWN_FRACTION: Final = 0.4
"""The part of the time between two kills for which a daemon is down."""

REJOIN_POLL_S: Final = 0.5

KEYS_S: Final = 0.1
"""The interval at which key presses are handled while the replay waits for the next car."""


class DueMovement(NamedTuple):
    """One movement and when it is due, in seconds since midnight."""

    at_s: float
    movement: Movement


class Dashboard:
    """Shows the dashboard and the barriers in this terminal. Without a terminal, it only paces the
    replay and prints comments."""

    def __init__(self, cluster: LocalCluster, meanwhile: Callable[[], None] = lambda: None) -> None:
        """``meanwhile`` is called repeatedly during every `wait`."""
        self._cluster = cluster
        self._meanwhile = meanwhile
        self._closed = threading.Event()
        has_cursor = os.environ.get("TERM", "dumb") not in ("", "dumb")
        self.is_shown = has_cursor and sys.stdin.isatty() and sys.stdout.isatty()

    def run(self, session: Session, play: Callable[[], None], footer: Footer) -> None:
        """Call ``play``, and show the dashboard above ``footer`` until one of the two ends."""
        if not self.is_shown:
            play()
            top = [str(self._cluster.find("parkingd-ctl")), "--name", SHOWN, "top", "--once"]
            subprocess.run(top, env=self._cluster.environment, check=True)
            return
        ui = Ui(glyphs=glyphs_of(os.environ, session.out.encoding), gives_advice=False)
        socket = self._cluster.socket(SHOWN)
        nodes = LocalNodes(socket, [socket.parent.parent])
        with ThreadPoolExecutor(1) as thread:  # The dashboard needs the main thread, for signals.
            playing = thread.submit(play)

            def lines(glyphs: Glyphs) -> Sequence[Line] | None:
                return None if playing.done() else footer.lines(glyphs)

            try:
                ended_by = run_live(session, nodes, ui, footer._replace(lines=lines))
            finally:
                self._closed.set()
        if ended_by is not None:
            signal.raise_signal(ended_by)
        playing.result()

    def wait(self, seconds: float) -> bool:
        """Wait ``seconds``. Returns False if the user quit the dashboard."""
        until_s = time.monotonic() + seconds
        while True:
            self._meanwhile()
            left_s = max(0.0, until_s - time.monotonic())
            if self._closed.wait(min(left_s, KEYS_S)):
                return False
            if left_s <= KEYS_S:
                return True

    def announce(self, text: str) -> None:
        """Print a line of commentary if there is no live dashboard."""
        if not self.is_shown:
            _say(text)


class Show:
    """Replays the cars, and kills and restarts the daemons."""

    def __init__(
        self,
        nodes: DemoLanes,
        dashboard: Dashboard,
        kill_every_s: float,
        may_kill: Callable[[], bool] = lambda: True,
    ) -> None:
        self._may_kill = may_kill
        self._nodes = nodes
        self._dashboard = dashboard
        self._kill_every_s = kill_every_s
        self._victims = cycle(VICTIMS)
        self._down: str | None = None
        self._is_rejoining = False
        self._incident_s = time.monotonic() + kill_every_s / 2
        self._inside: set[str] = set()
        self.came = self.left = self.turned_away = self.kills = 0

    def open(self, movements: Sequence[Movement]) -> None:
        """Remember the cars that are inside when the replay begins."""
        self._inside = {each.plate for each in movements}

    def run(self, movements: Iterator[DueMovement], speed: float, seconds: float | None) -> None:
        """Replay the cars until the day ends, ``seconds`` have passed or the user quits."""
        began_s = time.monotonic()
        ends_s = float("inf") if seconds is None else began_s + seconds
        for at_s, movement in movements:
            due_s = began_s + (at_s - BEGINS_AT_S) / speed
            if not self._wait_until(min(due_s, ends_s)) or due_s > ends_s:
                return
            self._move(movement)

    def _wait_until(self, due_s: float) -> bool:
        """Wait, killing and restarting daemons on schedule. Returns False if the user quit."""
        while self._incident_s <= max(due_s, time.monotonic()):  # Also if the cars are late.
            if not self._dashboard.wait(self._incident_s - time.monotonic()):
                return False
            self._incident()
        return self._dashboard.wait(due_s - time.monotonic())

    def _incident(self) -> None:
        """Take the next scheduled step: kill a daemon, restart it, or check that it has rejoined.

        The time until the next kill counts from the moment when the restarted daemon has joined, so
        that even a busy machine shows all three alive.
        """
        down_s = self._kill_every_s * DOWN_FRACTION
        pause_s = 0.0
        if self._down is not None:
            self._dashboard.announce(f"{self._down} is started again")
            self._nodes.start_unsynced(self._down)
            self._down, self._is_rejoining = None, True
        elif not self._may_kill():
            pause_s = float("inf")
        elif self._is_rejoining:
            self._is_rejoining = not self._nodes.are_all_alive()
            pause_s = REJOIN_POLL_S if self._is_rejoining else self._kill_every_s - down_s
        else:
            self._down = next(self._victims)
            self._dashboard.announce(f"{self._down} is killed (-9)")
            self._nodes.kill(self._down)
            self.kills += 1
            pause_s = down_s
        self._incident_s = max(self._incident_s, time.monotonic()) + pause_s

    def idle(self, each_second: Callable[[], None]) -> None:
        """Keep all daemons running until the user quits."""
        if self._down is not None:
            self._incident()
        while self._dashboard.wait(1.0):
            each_second()

    def _move(self, movement: Movement) -> None:
        if not movement.enters:
            if movement.plate not in self._inside:
                return  # It was turned away.
            self._inside.remove(movement.plate)
            self._nodes.move(movement)
            self.left += 1
        elif self._nodes.move(movement):  # It was admitted.
            self._inside.add(movement.plate)
            self.came += 1
        else:
            self.turned_away += 1

    def summary(self) -> str:
        """The closing summary of the replay."""
        line = "\n# one checksum on all three: "
        checksum = line + self._nodes.root() if self._down is None else ""
        return (
            f"{self.came:,} cars came, {self.left:,} left, {self.turned_away:,} were turned away;"
            f" daemons killed: {self.kills}{checksum}"
        )


def opening_of(steps: Sequence[DayStep]) -> list[Movement]:
    """One entry for each car that is inside when the show begins."""
    inside: dict[str, Movement] = {}
    for step in steps:
        if second_of(step) <= BEGINS_AT_S:
            for movement in step.movements:
                if movement.enters:
                    inside[movement.plate] = movement
                else:
                    del inside[movement.plate]
    return list(inside.values())


def movements_of(steps: Sequence[DayStep]) -> Iterator[DueMovement]:
    """The movements after the start, spread evenly between the operator's readings."""
    for before, step in pairwise(steps):
        begins_s, ends_s = second_of(before), second_of(step)
        if ends_s <= BEGINS_AT_S:
            continue
        begins_s = max(begins_s, BEGINS_AT_S)
        interval_s = (ends_s - begins_s) / max(1, len(step.movements))
        for number, movement in enumerate(step.movements):
            yield DueMovement(begins_s + number * interval_s, movement)


def past_of(steps: Iterable[DayStep], today: Iterable[DayStep]) -> list[PastMovement]:
    """Yesterday's movements, and today's before the show. Yesterday's cars leave by midnight."""
    past: list[PastMovement] = []
    inside: dict[str, Movement] = {}
    for step in steps:
        for movement in step.movements:
            past.append(PastMovement(movement, BEGINS_AT_S + DAY_S - second_of(step)))
            if movement.enters:
                inside[movement.plate] = movement
            else:
                del inside[movement.plate]
    for entry in inside.values():
        leaves = entry._replace(enters=False, request=entry.request[::-1])
        past.append(PastMovement(leaves, BEGINS_AT_S))
    for step in today:
        if (ago_s := BEGINS_AT_S - second_of(step)) >= 0:
            past += (PastMovement(movement, ago_s) for movement in step.movements)
    return past


def morning_zone(now_ms: int) -> str:
    """Choose a time zone in which it is now `BEGINS_AT_HOUR`, so that the replayed day has its peak
    in daytime."""
    hours_west = (now_ms // 3_600_000 - BEGINS_AT_HOUR + 12) % 24 - 12
    return f"Etc/GMT{hours_west:+} <{-hours_west:+03}>{hours_west}"


def second_of(step: DayStep) -> float:
    """The second of the day at which the operator has reported this step."""
    at = step.reading.at
    return at.hour * 3_600 + at.minute * 60 + at.second


def run_demo(session: Session) -> int:
    """Run the command and return the exit status."""
    return run_script(lambda: _play(session))


def _say(text: str) -> None:
    print(f"# {text}", flush=True)
    if write_error(sys.stdout):
        raise BrokenPipeError  # Nobody sees the demo, so `run_script` ends it.


def _play(session: Session) -> int:
    """Start the daemons, replay the day, and return the exit status. Raises Unexpected."""
    args = session.args
    park = DAYS[args.day]
    readings = read_day(DATA / park.file, park.spaces)
    steps = list(steps_of(readings, args.seed, GATES - 1))
    yesterday = list(steps_of(readings, args.seed + 1, GATES - 1))
    _say(f"{park.title}, {args.speed:g} times as fast")
    _say("the occupancy is real; the plates and the single cars are invented")
    with LocalCluster(flags_of(park.spaces)) as cluster, ExitStack() as cleanup:
        lanes = cleanup.enter_context(closing(DemoLanes(cluster)))
        cleanup.enter_context(lanes.relay)
        _say(f"starting the nodes {', '.join(NAMES)}, and waiting until they have met")
        lanes.start(*NAMES)
        _say("importing an invented yesterday, and the cars of this morning")
        zone = {"time_zone": morning_zone(wall_ms()), "reason": "the demo begins in the morning"}
        lanes.call(SHOWN, "set_time_zone", zone)
        lanes.import_past(past_of(yesterday, steps), wall_ms())
        _say("connecting the simulated cameras and barriers")
        lanes.apply_devices()
        faults = Faults(lanes)
        dashboard = Dashboard(cluster, faults.apply)
        show = Show(lanes, dashboard, args.kill_every, lambda: not faults.is_used)
        show.open(opening_of(steps))
        _say("opening the office")
        office = cleanup.enter_context(closing(DemoOffice(cluster, lanes, dashboard.announce)))
        _say("issuing the season tickets")
        office.issue_tickets(car.plate for step in steps for car in step.movements)
        _say(f"the office: {office.proxy.link}")
        _say(office.task)

        def play() -> None:
            show.run(movements_of(steps), args.speed, args.seconds)
            if args.seconds is None and office.is_visited and dashboard.wait(0):
                dashboard.announce("the day is over; the office stays open until Ctrl-C")
                show.idle(lanes.restart_killed)
            faults.end_all()
            lanes.restart_killed(after_s=0)

        def picture(glyphs: Glyphs) -> list[Line]:
            return [faults.picture(), *lanes.picture(glyphs), *office.picture()]

        dashboard.run(session, play, Footer(picture, faults.keys))
        _say(lanes.summary())
        _say(show.summary())
    return 0
