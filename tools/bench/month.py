"""A month of cameras that err, on one real daemon whose clock leaps from car to car.

Each run has a process of its own, because the leaping clock replaces that of the client too.
"""

import time
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context
from pathlib import Path
from statistics import mean
from tempfile import TemporaryDirectory

from tests.sim.month.drivers import Result, device_file, drive
from tests.sim.month.traffic import CAMERAS, gates_for, passages
from tests.support.harness import Cluster
from tests.system.year.clock import WITH_TIMERS
from tests.system.year.site import Site
from tools.bench.figures import Figure

SPACES = 300
ERRORS_MAX = {"good": 8, "usual": 13, "poor": 15}


class _Daemon:
    def __init__(self, site: Site, spaces: int) -> None:
        self._site = site
        site.start("month", "--ephemeral", boot_id=WITH_TIMERS)
        site.settle()
        site.ask("month", "set_spaces", spaces=spaces)
        site.ask("month", "set_gates", gates=gates_for(spaces))
        site.ask("month", "devices_apply", file=device_file(spaces))
        self._zero = time.time()
        self.enters_ms: list[float] = []

    def advance(self, time_s: float) -> None:
        """After a pause of half a second a node waits a second, so the last leaps are shorter."""
        for wall_s in (self._zero + time_s - it for it in (1.2, 0.8, 0.4, 0)):
            if wall_s > time.time() + 0.05:
                self._site.clock.leap_to(int(wall_s * 1_000), may_be_late=True)
                self.inside()

    def read(self, plate: str, gate: int) -> str:
        begun = time.perf_counter()
        answer = self._site.ask("month", "enter" if gate % 2 else "exit", plate=plate, gate=gate)
        self.enters_ms += [1_000 * (time.perf_counter() - begun)] * (gate % 2)
        return answer.get("reason", "ok")

    def inside(self) -> int:
        return self._site.ask("month", "lot")["inside"]


def _play(seed: int, spaces: int, days: int, cameras: str) -> tuple[Result, float]:
    """The result, and the mean time of an `enter` in the second half."""
    with TemporaryDirectory(prefix="month") as root, Cluster(Path(root)) as cluster:
        daemon = _Daemon(Site(cluster, seed), spaces)
        result = drive(daemon, passages(seed, spaces, days, CAMERAS[cameras]), spaces)
        return result, mean(daemon.enters_ms[len(daemon.enters_ms) // 2 :])


def _run(seed: int, spaces: int, days: int, cameras: str) -> tuple[Result, float]:
    with ProcessPoolExecutor(1, get_context("spawn")) as pool:
        return pool.submit(_play, seed, spaces, days, cameras).result()


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """The error of the sign and the wronged drivers. Each run has another seed."""
    figures = []
    for cameras, error_max in ERRORS_MAX.items():
        results = [_run(seed, SPACES, 2 if quick else 30, cameras)[0] for seed in range(runs)]
        for what, unit, must, values in (
            ("Error in the last week", "cars", error_max, [it.mean_error(7) for it in results]),
            ("Wronged drivers", "in 1,000", 18, [it.wronged_per_1000 for it in results]),
            (
                "Denied as already_inside",
                "cars",
                5,
                [it.wronged["already_inside"] for it in results],
            ),
        ):
            figures.append(
                Figure("month", f"{what}, {cameras} cameras", unit, (*values,), must=must)
            )
    return figures


def measure_size(runs: int, *, quick: bool) -> list[Figure]:
    """The time of an `enter` with ten times the spaces and the cars."""
    pairs = [
        [_run(seed, spaces, 1 if quick else 4, "usual")[1] for spaces in (SPACES, 10 * SPACES)]
        for seed in range(runs)
    ]
    small, large = zip(*pairs, strict=True)
    return [
        Figure("monthsize", "An enter with 300 spaces", "ms", small),
        Figure("monthsize", "An enter with 3,000 spaces", "ms", large),
        Figure("monthsize", "Their ratio", "times", tuple(b / a for a, b in pairs), must=2),
    ]
