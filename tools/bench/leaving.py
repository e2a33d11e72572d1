"""Leave: how long a node takes to hand its gates over, and whether any request is refused.

While it leaves, cars arrive at all gates through the remaining nodes. The replies of the leaving
node are counted separately, because it reports that it is leaving.
"""

import time
from collections import Counter
from typing import Final

from tools.bench.cars import cars
from tools.bench.figures import BenchError, Figure
from tools.bench.gates import owned_by
from tools.bench.processes import Lot
from tools.bench.site import FLAGS, NAMES, Site
from tools.bench.traffic import LatencyProbe, under_way

LEAVES: Final = 3
"""Leaves per lot: each node once."""

LEAVE_S: Final = 15.0
RAMP_S: Final = 0.2
"""How long cars arrive before and after the leave."""


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """Measure graceful leaves. A quick run has one."""
    drained: list[float] = []
    ended: list[float] = []
    longest: list[float] = []
    refused: Counter[str] = Counter()
    by_leaver: Counter[str] = Counter()
    arrivals = 0
    for run in range(runs):
        with Lot(*FLAGS) as lot:
            site = Site(lot, run)
            for name in NAMES[: 1 if quick else LEAVES]:
                view = site.shared_out(evenly=not quick)
                leaver = name if owned_by(view, name) else str(view[1].owner)
                others = [
                    LatencyProbe(node, list(view), cars(200 + 10 * run + index), seed=index)
                    for index, node in enumerate(site.others(leaver))
                ]
                own = owned_by(view, leaver)
                at_leaver = LatencyProbe(site.nodes[leaver], own, cars(300 + run), seed=run)
                with under_way(*others, at_leaver):
                    time.sleep(RAMP_S)
                    drained_s, ended_s = _leave(site, leaver)
                    time.sleep(RAMP_S)
                drained.append(drained_s * 1000)
                ended.append(ended_s * 1000)
                for each in others:
                    refused += each.refused
                    arrivals += len(each.enters_s)
                    longest.append(max(each.enters_s) * 1000)
                by_leaver += at_leaver.refused
    return [
        Figure("leave", "`leave` until its gates are served by others, in all views", "ms",
               tuple(drained), must=1_000),
        Figure("leave", "`leave` until the process has ended", "ms", tuple(ended)),
        Figure("leave", "requests refused meanwhile by the remaining nodes", "requests",
               (float(refused.total()),), must=0,
               note=f"of {arrivals} arrivals at all gates: {dict(refused) or 'all admitted'}; "
               f"the leaving node itself answered {dict(by_leaver)}"),
        Figure("leave", "longest `enter` meanwhile, at the remaining nodes", "ms",
               tuple(longest)),
    ]  # fmt: skip


def _leave(site: Site, leaver: str) -> tuple[float, float]:
    """Seconds until the others serve all gates, and until the process has ended."""
    begun_s = time.monotonic()
    id_ = site.lanes[leaver].send("leave", {}, LEAVE_S)
    drained_s = site.until_served_without(leaver, begun_s + LEAVE_S) - begun_s
    site.lanes[leaver].page(id_, begun_s + LEAVE_S)
    status = site.nodes[leaver].process.wait(LEAVE_S)
    if status != 0:
        raise BenchError(f"{leaver} left with status {status}")
    return drained_s, time.monotonic() - begun_s
