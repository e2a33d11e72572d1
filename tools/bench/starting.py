"""Startup: three nodes with empty data directories, started in sequence or all at once.

The targets apply to the settled state: no gate without an owner, no gate with two owners, and only
one lot. Transient anomalies are reported but have no target.
"""

import time
from collections import Counter
from collections.abc import Callable, Sequence
from typing import Final, NamedTuple

from tools.bench.cars import ask
from tools.bench.figures import Figure
from tools.bench.gates import GATES, View, gates_of, is_even, is_served, owned_by
from tools.bench.processes import Lot, Node, in_sync

NAMES: Final = ("ann", "bob", "cid")

STAGGERED: Final = 20
AT_ONCE: Final = 15
GAPS_S: Final = (0.2, 0.5, 1.5, 5.0)
"""The gaps between two starts, used in turn: while the first node searches for a lot, while it
founds one, and afterwards.
"""

GAP_QUICK_S: Final = 0.5

SETTLE_S: Final = 25.0
"""An anomaly that remains after this time counts as permanent."""

QUIET_S: Final = 2.0
QUIET_QUICK_S: Final = 1.0
"""How long the state must stay correct and balanced before the run ends. Gates move to later nodes
some seconds after they join.
"""

POLL_S: Final = 0.02


class Start(NamedTuple):
    """The outcome of one cluster start."""

    served_s: float
    """Seconds from the last start until the state was first correct; `SETTLE_S` if never."""
    is_lost: bool
    is_doubled: bool
    has_lots: bool
    """More than one lot."""
    was_doubled: bool
    """Two nodes briefly both served a gate, or a gate was contested."""
    founded: int
    """The number of lots founded, including those that later merged."""
    deaths: int
    """The number of live members that were declared dead."""
    last: Sequence[View]


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """Start a fixed number of clusters, or two in a quick run. ``runs`` is ignored."""
    gaps = [GAP_QUICK_S] if quick else [GAPS_S[index % len(GAPS_S)] for index in range(STAGGERED)]
    staggered = [_start(gap, quick=quick) for gap in gaps]
    at_once = [_start(0.0, quick=quick) for _ in range(1 if quick else AT_ONCE)]
    return [
        *_figures("one after the other", staggered),
        *_figures("at once", at_once),
    ]


def _figures(how: str, starts: Sequence[Start]) -> list[Figure]:
    name = f"{len(starts)} starts of three nodes {how}"

    def count(wrong: Callable[[Start], bool]) -> tuple[float]:
        return (float(sum(map(wrong, starts))),)

    broken = [start.last for start in starts if start.is_lost or start.is_doubled]
    note = (
        f"two owners for a moment in {count(lambda start: start.was_doubled)[0]:.0f}, a second lot "
        f"that merged in {count(lambda start: start.founded > 1)[0]:.0f}, "
        f"{sum(start.deaths for start in starts)} false deaths"
    )
    return [
        Figure("start", f"{name}: a gate was lost", "clusters",
               count(lambda start: start.is_lost), must=0, note=str(broken) if broken else ""),
        Figure("start", f"{name}: a gate had two owners", "clusters",
               count(lambda start: start.is_doubled), must=0, note=note),
        Figure("start", f"{name}: more than one lot", "clusters",
               count(lambda start: start.has_lots), must=0),
        Figure("start", f"{name}: last start until all gates are served in all views", "s",
               tuple(start.served_s for start in starts)),
    ]  # fmt: skip


def _start(gap_s: float, *, quick: bool) -> Start:
    with Lot() as lot:
        nodes = []
        for index, name in enumerate(NAMES):
            if index:
                time.sleep(gap_s)
            nodes.append(lot.start(name))
        begun_s = time.monotonic()
        clients = [node.connect() for node in nodes]
        for client in clients:
            in_sync(client, len(nodes))
        quiet_for_s = QUIET_QUICK_S if quick else QUIET_S
        served_s: float | None = None
        quiet_s: float | None = None
        was_doubled = False
        claimed: set[tuple[int, str]] = set()
        while True:
            views, claimed_before = [gates_of(client) for client in clients], claimed
            passed_s = time.monotonic() - begun_s
            is_right = is_served(views[0], NAMES) and all(view == views[0] for view in views)
            if is_right and served_s is None:
                served_s = passed_s
            # Require two consecutive polls, because a gate may move during one.
            claimed = _claimed(nodes, views)
            was_doubled |= _has_two(claimed & claimed_before) or _is_contested(views)
            if not (is_right and (quick or is_even(views[0], NAMES))):
                quiet_s = None
            elif quiet_s is None:
                quiet_s = passed_s
            if passed_s > SETTLE_S or (quiet_s is not None and passed_s - quiet_s >= quiet_for_s):
                break
            time.sleep(POLL_S)
        lots = {ask(client, "lot")["lot"] for client in clients}
        events = [Counter(record["event"] for record in node.records()) for node in nodes]
    return Start(
        SETTLE_S if served_s is None else served_s,
        any(_is_lost(view) for view in views),
        _has_two(claimed) or _is_contested(views),
        len(lots) > 1,
        was_doubled,
        sum(each["lot_founded"] for each in events),
        sum(each["member_dead"] for each in events),
        () if is_right else views,
    )


def _claimed(nodes: Sequence[Node], views: Sequence[View]) -> set[tuple[int, str]]:
    """Gates and the nodes that show themselves as serving them."""
    return {
        (gate, node.name)
        for node, view in zip(nodes, views, strict=True)
        for gate in owned_by(view, node.name)
        if view[gate].state in ("served", "contested")
    }


def _has_two(claimed: set[tuple[int, str]]) -> bool:
    return len(claimed) > len({gate for gate, _ in claimed})


def _is_contested(views: Sequence[View]) -> bool:
    return any(
        gate.state == "contested" or len(gate.claims) > 1
        for view in views
        for gate in view.values()
    )


def _is_lost(view: View) -> bool:
    return len(view) < GATES or any(gate.owner is None for gate in view.values())
