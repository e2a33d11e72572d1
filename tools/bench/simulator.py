"""Simulator speed: simulated hours of a five-node cluster per minute of processor time.

The seeds are those of the tier site, except for the number of nodes. Runs include the checkers.
"""

import time
from typing import Final

from tools.bench.figures import BenchError, Figure, Unavailable

NODES: Final = 5
SEEDS: Final = 40
SEEDS_QUICK: Final = 8
MS_PER_HOUR: Final = 3_600_000


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """Measure one figure over all seeds, and its spread over groups of seeds."""
    try:
        from tests.sim.options import Tier
        from tests.sim.run import run
        from tests.sim.tiers import draw
    except ImportError as error:
        raise Unavailable(f"the simulator cannot be loaded: {error}") from error
    seeds = SEEDS_QUICK if quick else SEEDS
    part = max(1, seeds // 5)
    speeds = []
    failed = []
    for start in range(1, seeds + 1, part):
        virtual_ms = 0
        begun = time.process_time()
        for seed in range(start, start + part):
            result = run(draw(Tier.SITE, seed, nodes=NODES))
            virtual_ms += result.virtual_ms
            if result.code:
                failed.append(seed)
        cpu_minutes = (time.process_time() - begun) / 60
        speeds.append(virtual_ms / MS_PER_HOUR / cpu_minutes)
    if len(failed) == seeds:
        raise BenchError("every seed failed, so the figure would be meaningless")
    note = f"{seeds} seeds in parts of {part}"
    if failed:
        note += f"; seeds that failed at {NODES} nodes: {failed}"
    what = f"simulated cluster-hours per CPU-minute, {NODES} nodes"
    return [
        Figure("simulator", what, "h/min", tuple(speeds), must=10, higher_is_better=True, note=note)
    ]
