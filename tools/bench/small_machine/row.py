"""The row ``smallmachine``: cars come steadily while the nodes do their own work."""

import math
import shutil
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from operator import truediv
from typing import Final, NamedTuple

from parkingd.client.errors import Error
from tests.support.polling import until
from tests.system.net.network import refusal
from tools.bench.figures import BenchError, Figure, Unavailable
from tools.bench.small_machine.lanes import PATIENCE_S, Driver
from tools.bench.small_machine.site import WORK_S, Site

ROW: Final = "smallmachine"
CARS_A_DAY: Final = 2_000
CARS_A_DAY_QUICK: Final = 200
TICKETS_IMPORTED: Final = 5_000
PROMPT_S: Final = 2.0
AFTERMATH_S: Final = 15.0
"""Each phase lasts this long after its work, so that late effects count for it."""
AFTER_START_S: Final = 45.0
STALLS_S: Final = (0.5, 2.0, 4.0)
"""Each card has these stalls: a write peak, a clean-up, and a long stall."""
STALL_GAP_S: Final = 10.0


class Phase(NamedTuple):
    """What happened during one kind of work. The times are wall seconds."""

    name: str
    began_s: float
    worked_s: float
    ended_s: float
    address_moves: int
    gate_moves: int
    failure: str


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """Time ``runs`` starts of a single node, and play all phases once."""
    if why := refusal() or (None if shutil.which("keepalived") else "needs keepalived"):
        raise Unavailable(why)
    with ExitStack() as cleanup:
        site = Site(CARS_A_DAY_QUICK if quick else CARS_A_DAY, runs, cleanup)
        own = [
            _play(site, "backups", site.back_up),
            _play(site, "import", lambda: site.renew_tickets(TICKETS_IMPORTED)),
            _play(site, "reports", site.report),
        ]
        stalls = _play(site, "stalls", lambda: _stall_cards(site))
        started_s = site.restart()
        first_s = until(lambda: _first_pulse_s(site, started_s), "the first car", WORK_S)
        start = _play(site, "the nodes catch up", lambda: time.sleep(AFTER_START_S))
        time.sleep(PATIENCE_S)
    drivers = [it for lane in site.lanes for it in lane.drivers]
    ratios = tuple(map(truediv, site.used_starts_s, site.new_starts_s))
    return [
        Figure(ROW, "from the start of one new node to the first car", "s", site.new_starts_s),
        Figure(ROW, "the same for one used node", "s", site.used_starts_s),
        Figure(ROW, "the used node's time, divided by the new node's", "times", ratios),
        *_figures("during the nodes' own work", own, drivers, must=0),
        *_figures("during the cards' stalls", [stalls], drivers, must=None),
        Figure(ROW, "from the start of both nodes to the first car", "s", (first_s - started_s,)),
        *_figures("in the minute after that car", [start], drivers, must=None),
    ]


def _play(site: Site, name: str, work: Callable[[], object]) -> Phase:
    began_s, address_moves, gate_moves = time.time(), site.address_moves(), site.gate_moves()
    failure = ""
    try:
        work()
    except (BenchError, Error) as error:
        failure = " ".join(str(error).split())
    worked_s = time.time() - began_s
    time.sleep(AFTERMATH_S)
    moves = site.address_moves() - address_moves, site.gate_moves() - gate_moves
    return Phase(name, began_s, worked_s, time.time(), *moves, failure)


def _stall_cards(site: Site) -> None:
    for seconds in STALLS_S:
        for machine in site.machines.values():
            machine.stall(seconds)
            time.sleep(STALL_GAP_S)


def _first_pulse_s(site: Site, since_s: float) -> float | None:
    pulses_s = (it.pulse_s or 0 for lane in site.lanes for it in lane.drivers)
    return min((it for it in pulses_s if it > since_s), default=None)


def _longest(waits_s: list[float]) -> str:
    if stranded := waits_s.count(math.inf):
        return f"{stranded} without any pulse"
    return f"longest wait {max(waits_s):.2f} s"


def _figures(
    when: str, phases: list[Phase], drivers: list[Driver], must: int | None
) -> Iterator[Figure]:
    waits_s: list[float] = []
    note = ""
    for phase in phases:
        own_s = [it.waited_s for it in drivers if phase.began_s <= it.came_s < phase.ended_s]
        waits_s += own_s
        note += (
            f"\n    {phase.name}, {phase.worked_s:.0f} s: {sum(it > PROMPT_S for it in own_s)} of "
            f"{len(own_s)} drivers, {_longest(own_s)}; moves: {phase.address_moves} "
            f"of the address, {phase.gate_moves} of gates{phase.failure and f'; {phase.failure}'}"
        )
    late = sum(it > PROMPT_S for it in waits_s)
    what = f"drivers without a pulse within {PROMPT_S:.0f} s {when}"
    yield Figure(ROW, what, "drivers", (late,), must=must, note=f"of {len(waits_s)}{note}")
    for subject, moves in (
        ("the address", sum(it.address_moves for it in phases)),
        ("gates", sum(it.gate_moves for it in phases)),
    ):
        yield Figure(ROW, f"moves of {subject} {when}", "moves", (moves,), must=must)
    if must is not None:
        failures = sum(bool(it.failure) for it in phases)
        yield Figure(ROW, f"commands that failed {when}", "commands", (failures,), must=must)
