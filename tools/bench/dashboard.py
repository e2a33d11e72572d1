"""The dashboard: the output rate of an idle `top`, and how soon it shows a change.

The setup is five nodes and `parkingd-ctl top` in an emulated terminal of 120x36. No car arrives in
the idle measurement, but each gate's last car is on the screen, so its age keeps changing.

For latency, a node is killed and restarted, and the network is partitioned and healed. The control
socket of the dashboard's node is polled alongside the screen. The target applies to the delay that
the dashboard adds: from the node's last reply without the change until a complete frame shows it.
Failure detection takes up to 2 s by design, and counts only in the total time. The members panel is
refreshed once a second, and the fault is injected just after a refresh, so the figures are worst
cases. Event lines are pushed.

A partition needs a network namespace for each node, which needs root.
"""

import fcntl
import os
import pty
import re
import select
import signal
import struct
import subprocess
import sys
import termios
import time
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import ExitStack, closing, contextmanager
from functools import partial
from typing import Any, Final, NamedTuple

from tests import ROOT
from tests.support.emulator import Emulator
from tests.system.net.network import Network, refusal
from tools.bench.cars import ask, cars
from tools.bench.figures import BenchError, Figure, Unavailable
from tools.bench.gates import GATES, until_shared
from tools.bench.processes import Lot, Node, in_sync

NAMES: Final = ("ann", "bob", "cid", "dan", "eve")
VICTIM: Final = "eve"
SIDES: Final = (("ann", "bob"), ("cid", "dan", "eve"))
"""The sides of the partition. The first node of each has a dashboard."""

WIDTH: Final = 120
HEIGHT: Final = 36

COMMAND: Final = "import sys; from parkingd.cli.ctl import main; sys.exit(main())"

QUIET_S: Final = 20.0
QUIET_QUICK_S: Final = 8.0
SETTLE_S: Final = 3.0
"""The delay after the last car and the first frame."""

POLL_S: Final = 0.01
"""The interval between two polls of a node. Screen output is read immediately."""
SHOWN_S: Final = 60.0
"""The timeout after which the run counts as failed."""

BYTES_PER_S_MUST: Final = 2_000
LAG_S_MUST: Final = 2.0

SYNCHRONIZED_UPDATE: Final = 2026
"""The terminal mode that is on while a frame is being drawn."""

NOTICED: Final = ("suspect", "dead")
"""The states of a member that has stopped responding."""
DEAD: Final = ("dead",)
ALIVE: Final = ("alive",)

_MEMBER: Final = re.compile(rf"\b(alive|suspect|dead|left) +({'|'.join(NAMES)})\b")
"""Matches a line of the members panel, but no event line."""
_EVENT_STATES: Final = {"responds again": "alive", "suspected": "suspect", "presumed dead": "dead"}
_EVENT: Final = re.compile(rf"\b({'|'.join(NAMES)}) ({'|'.join(_EVENT_STATES)})\b")

States = Mapping[str, str]
"""The state of each member."""


class Dashboard:
    """`parkingd-ctl top` of one node, in a terminal of its own."""

    def __init__(self, lot: Lot, node: Node) -> None:
        self.node = node
        self.received = 0
        """The number of bytes read so far."""
        self._event_states: dict[str, str] = {}
        """Member -> its state according to its last event, which may have scrolled away."""
        self._screen = Emulator(WIDTH, HEIGHT)
        self._leader, follower = pty.openpty()
        fcntl.ioctl(self._leader, termios.TIOCSWINSZ, struct.pack("HHHH", HEIGHT, WIDTH, 0, 0))
        self._process = subprocess.Popen(
            [sys.executable, "-c", COMMAND, "top", "--control", f"ipc://{node.control}"],
            cwd=ROOT,
            env=lot.environment() | {"TERM": "xterm-256color", "LANG": "C.UTF-8"},
            stdin=follower,
            stdout=follower,
            stderr=follower,
            start_new_session=True,
        )
        os.close(follower)

    def read(self, wait_s: float) -> None:
        """Wait up to this long for output, then read all that is available."""
        while select.select([self._leader], [], [], wait_s)[0]:
            try:
                data = os.read(self._leader, 65_536)
            except OSError as error:
                raise BenchError(f"top of {self.node.name} ended:\n{self.text}") from error
            self.received += len(data)
            self._screen.feed(data)
            wait_s = 0.0

    @property
    def text(self) -> str:
        """The content of the screen."""
        return self._screen.text

    def states(self, *, by_event: bool) -> States | None:
        """The member states in the panel or in the events; None while a frame is incomplete."""
        if SYNCHRONIZED_UPDATE in self._screen.modes:
            return None
        if not by_event:
            return {name: state for state, name in _MEMBER.findall(self.text)}
        self._event_states |= {name: _EVENT_STATES[it] for name, it in _EVENT.findall(self.text)}
        return self._event_states

    def until_shown(self, words: str) -> None:
        """Wait until these words are on the screen."""
        until_s = time.monotonic() + SHOWN_S
        while words not in self.text:
            if time.monotonic() > until_s:
                raise BenchError(f"top of {self.node.name} does not show {words!r}:\n{self.text}")
            self.read(POLL_S)

    def close(self) -> None:
        """Stop the dashboard."""
        self._process.kill()
        self._process.wait()
        os.close(self._leader)


class Shown(NamedTuple):
    """How long a change took to appear, in seconds."""

    lag_s: float
    """Since the dashboard's node knew of the change."""
    total_s: float
    """Since the change happened."""


class Expected(NamedTuple):
    """The member states that a dashboard is expected to show."""

    dashboard: Dashboard
    names: Collection[str]
    """The members, all of which must match."""
    states: Collection[str]
    """The acceptable states."""
    by_event: bool = False
    """Whether to read the event lines instead of the members panel."""

    def holds(self, states: States) -> bool:
        """Whether these states match."""
        return all(states.get(name) in self.states for name in self.names)


class Watch:
    """Polls a dashboard and its node until both show the expected states."""

    def __init__(self, expected: Expected) -> None:
        self.expected = expected
        self._client = expected.dashboard.node.connect()
        self._unknown_s = self._shown_s = 0.0
        """When the node last replied without the change, and when the screen first showed it."""
        self._is_known = False

    def poll(self) -> bool:
        """Poll once. Returns whether both have shown the change."""
        expected = self.expected
        expected.dashboard.read(POLL_S)
        states = expected.dashboard.states(by_event=expected.by_event)
        if not self._shown_s and states is not None and expected.holds(states):
            self._shown_s = time.monotonic()
        if not self._is_known:
            asked_s = time.monotonic()
            items: list[dict[str, Any]] = ask(self._client, "members")["items"]
            self._is_known = expected.holds({item["name"]: item["state"] for item in items})
            if not self._is_known:
                self._unknown_s = asked_s
        return self._is_known and self._shown_s > 0

    def shown(self, begun_s: float) -> Shown:
        """The delays for a change made at ``begun_s``, which cannot have been known earlier."""
        known_s = max(begun_s, self._unknown_s)
        return Shown(self._shown_s - known_s, self._shown_s - begun_s)


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """Measure the bytes per second that an idle `top` writes."""
    quiet_s = QUIET_QUICK_S if quick else QUIET_S
    rates: list[float] = []
    first = 0
    for run in range(runs):
        with Lot() as lot:
            nodes = lot.start_all(*NAMES)
            clients = [node.connect() for node in nodes]
            until_shared(clients, NAMES)
            for gate, car in zip(range(1, GATES + 1), cars(run), strict=False):
                ask(clients[0], "track", {"plate": car[1], "gate": gate})
            with closing(Dashboard(lot, nodes[0])) as dashboard:
                dashboard.until_shown(f"all {len(NAMES)} equal")
                first = dashboard.received
                _read_for(dashboard, SETTLE_S)
                before, begun_s = dashboard.received, time.monotonic()
                _read_for(dashboard, quiet_s)
                rates.append((dashboard.received - before) / (time.monotonic() - begun_s))
    note = f"over {quiet_s:.0f} s; the first complete screen takes {first:,} bytes"
    what = f"`top` of {len(NAMES)} quiet nodes at {WIDTH}x{HEIGHT}, bytes to the terminal"
    return [Figure("top", what, "B/s", tuple(rates), must=BYTES_PER_S_MUST, note=note)]


def measure_kill(runs: int, *, quick: bool) -> list[Figure]:
    """Kill and restart one node in each run."""
    dead: list[Shown] = []
    logged: list[Shown] = []
    back: list[Shown] = []
    for _ in range(runs):
        with Lot() as lot:
            nodes = lot.start_all(*NAMES)
            with _dashboards(lot, nodes[:1]) as (dashboard,):
                killed = lot.nodes[VICTIM]
                shown = _trigger(
                    partial(killed.process.send_signal, signal.SIGKILL),
                    Expected(dashboard, (VICTIM,), DEAD),
                    Expected(dashboard, (VICTIM,), DEAD, by_event=True),
                )
                dead += shown[:1]
                logged += shown[1:]
                killed.stop()
                back += _trigger(partial(lot.start, VICTIM), Expected(dashboard, NAMES, ALIVE))
    return [
        *_figures("topkill", "a killed node as dead", dead, logged),
        *_figures("topkill", "a restarted node as alive", back),
    ]


def measure_cut(runs: int, *, quick: bool) -> list[Figure]:
    """Partition the cluster once in each run, and watch both sides."""
    why = refusal()
    if why is not None:
        raise Unavailable(f"a partition {why}")
    missed: list[Shown] = []
    logged: list[Shown] = []
    dead: list[Shown] = []
    healed: list[Shown] = []
    healed_logged: list[Shown] = []
    for _ in range(runs):
        with closing(Network()) as network, Lot() as lot:
            machines = {name: network.add_machine() for name in NAMES}
            nodes = {name: lot.start(name, machine=machines[name]) for name in NAMES}
            for node in nodes.values():
                in_sync(node.connect(), len(NAMES))
            pieces = [[machines[name] for name in side] for side in SIDES]
            firsts = [nodes[side[0]] for side in SIDES]
            with _dashboards(lot, firsts) as dashboards:
                far = list(zip(dashboards, reversed(SIDES), strict=True))
                shown = _trigger(
                    partial(network.cut, *pieces),
                    *(Expected(each, names, NOTICED) for each, names in far),
                    *(Expected(each, names, NOTICED, by_event=True) for each, names in far),
                    *(Expected(each, names, DEAD) for each, names in far),
                )
                missed += shown[:2]
                logged += shown[2:4]
                dead += shown[4:]
                shown = _trigger(
                    network.heal,
                    *(Expected(each, NAMES, ALIVE) for each in dashboards),
                    *(Expected(each, names, ALIVE, by_event=True) for each, names in far),
                )
                healed += shown[:2]
                healed_logged += shown[2:]
    return [
        *_figures("topcut", "the other side of a partition as suspect or dead", missed, logged),
        *_figures("topcut", "the other side of a partition as dead", dead),
        *_figures("topcut", "all as alive after a partition heals", healed, healed_logged),
    ]


def _read_for(dashboard: Dashboard, seconds: float) -> None:
    until_s = time.monotonic() + seconds
    while (left_s := until_s - time.monotonic()) > 0:
        dashboard.read(left_s)


@contextmanager
def _dashboards(lot: Lot, nodes: Sequence[Node]) -> Iterator[list[Dashboard]]:
    """Start a dashboard for each node, and wait until it shows all members."""
    with ExitStack() as open_ones:
        dashboards = [open_ones.enter_context(closing(Dashboard(lot, node))) for node in nodes]
        for each in dashboards:
            each.until_shown(f"all {len(NAMES)} equal")
            each.until_shown(f"{len(NAMES)} alive")
        yield dashboards


def _trigger(event: Callable[[], object], *expected: Expected) -> list[Shown]:
    """Trigger the event, and measure how soon the dashboards show each expected state."""
    watches = [Watch(each) for each in expected]
    begun_s = time.monotonic()
    event()
    left = watches
    while left:
        left = [watch for watch in left if not watch.poll()]
        if left and time.monotonic() - begun_s > SHOWN_S:
            dashboard, names, states, _ = left[0].expected
            raise BenchError(f"{names} are not shown as {states}:\n{dashboard.text}")
    return [watch.shown(begun_s) for watch in watches]


def _figures(
    row: str, what: str, shown: Sequence[Shown], logged: Sequence[Shown] = ()
) -> Iterator[Figure]:
    """The figures for one change. ``logged`` has the delays of the event lines."""
    name, since = f"`top` shows {what}", "since it happened"
    note = "since its node's last reply without the change"
    lags = tuple(each.lag_s for each in shown)
    yield Figure(row, f"{name}, since its node knows", "s", lags, must=LAG_S_MUST, note=note)
    yield Figure(row, f"{name}, {since}", "s", tuple(each.total_s for each in shown))
    if logged:
        yield Figure(row, f"{name}: events, {since}", "s", tuple(each.total_s for each in logged))
