"""From a camera's post until the relay has the command: idle, under load, and after a fault.

Each post has a new connection, and its time begins before that. The relay's own log gives the end.
"""

import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from itertools import combinations
from random import Random
from statistics import median, quantiles
from subprocess import DEVNULL
from threading import Event
from typing import Final

from tests.support.harness import frozen
from tests.support.http import Connection
from tests.system.net.network import Machine, Network, refusal
from tools.bench.cars import ask
from tools.bench.figures import BenchError, Figure, Unavailable, shown
from tools.bench.lane_site import PATH, TOKEN, Lane, lane, server
from tools.bench.list_forms import BASIC_FORM, write_list
from tools.bench.list_import import CARS, CARS_QUICK
from tools.bench.processes import ctl_command
from tools.bench.site import NAMES

POSTS: Final = 200
POSTS_QUICK: Final = 30
GAP_S: Final = (0.010, 0.040)
"""The range of the random gap between posts, so that they are in step with no timer."""

PAGES: Final = 20
PAGE_PATHS: Final = ("/v1/status", "/v1/gates", "/v1/day")
PAGE_EVERY_S: Final = 2.0
"""What the status page reads while the count changes, and how often."""
PAGE_ANSWER_S: Final = 120.0
"""A slow page does not fail the run: it shows in the rate of the responses."""

FAULTS: Final = ("killed", "frozen", "cut off")


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """Post in turn to a node that does not own the gate, and to the minimal server."""
    own: list[float] = []
    minimal: list[float] = []
    for run in range(runs):
        rng = Random(run)
        with lane() as it:
            program = ("-m", "tools.bench.minimal_lane", str(it.site.lot.home / "lines"), it.relay)
            with server(sys.executable, *program) as baseline:
                node = it.api(it.site.others(it.owner())[0].name)
                pairs = [
                    (_post_ms(it, node, rng), _post_ms(it, baseline, rng))
                    for _ in range(POSTS_QUICK if quick else POSTS)
                ]
        own.append(median(first for first, _ in pairs))
        minimal.append(median(second for _, second in pairs))
    ratios = tuple(first / second for first, second in zip(own, minimal, strict=True))
    return [
        Figure("lane", "camera's post -> relay, not at the owner, p50", "ms", tuple(own),
               f"minimal {shown(median(minimal))}"),
        Figure("lane", "  as a multiple of the minimal server in the same run", "x", ratios, "1",
               must=2.5, note="Python's http.server; it syncs one line and tells the relay"),
    ]  # fmt: skip


def measure_busy(runs: int, *, quick: bool) -> list[Figure]:
    """Post while an import lasts. The camera, the pages and the import use the same node."""
    p50: list[float] = []
    p99: list[float] = []
    import_s: list[float] = []
    pages_per_s: list[float] = []
    posts = 0
    for run in range(runs):
        rng = Random(run)
        with lane() as it:
            lot, node = it.site.lot, it.site.others(it.owner())[0]
            api, path = it.api(node.name), lot.home / "cars.csv"
            write_list(path, BASIC_FORM, run, CARS_QUICK if quick else CARS)
            command = [ctl_command(), "--name", node.name, "--timeout", "120", "import", str(path)]
            with (
                _open_pages(str(node.address("ops"))) as answered_s,
                subprocess.Popen(
                    command, env=lot.environment(), stdout=DEVNULL, stderr=DEVNULL
                ) as job,
            ):
                while job.poll() is None and not ask(it.site.clients[node.name], "lot")["inside"]:
                    time.sleep(GAP_S[0])
                begun_s = time.monotonic()
                took = [_post_ms(it, api, rng) for _ in range(2)]
                while job.poll() is None:
                    took.append(_post_ms(it, api, rng))
                import_s.append(time.monotonic() - begun_s)
                pages_per_s.append(sum(at_s > begun_s for at_s in answered_s) / import_s[-1])
            if job.returncode != 0:
                raise BenchError(f"the import ended with status {job.returncode}")
        posts += len(took)
        p50.append(median(took))
        p99.append(quantiles(took, n=100, method="inclusive")[98])
    what = f"camera's post -> relay, beside {PAGES} pages and an import"
    return [
        Figure("lanebusy", f"{what}, p50", "ms", tuple(p50)),
        Figure("lanebusy", f"{what}, p99", "ms", tuple(p99), must=50, note=f"{posts} posts in all"),
        Figure("lanebusy", "  that import, paced because of the barrier", "s", tuple(import_s)),
        Figure("lanebusy", "  responses to those pages meanwhile", "/s", tuple(pages_per_s)),
    ]


def measure_faults(runs: int, *, quick: bool) -> list[Figure]:
    """Strike the owner, and post at once to two nodes. A quick run has only one such pair."""
    if why := refusal():
        raise Unavailable(why)
    worst_s: dict[str, list[float]] = {fault: [] for fault in FAULTS}
    pairs = list(combinations(range(len(NAMES)), 2))[: 1 if quick else None]
    for _ in range(runs):
        for fault, values in worst_s.items():
            with closing(Network()) as network:
                machines = {name: network.add_machine() for name in (*NAMES, "relay", "camera")}
                with lane(machines) as it:
                    values.append(max(_fault_s(it, network, machines, fault, at) for at in pairs))
    note = "from the fault; the reading reaches two nodes, and the slowest pair counts"
    return [
        Figure("lanefaults", f"pulse after the owner is {fault}", "s", tuple(values), must=1,
               note=note)
        for fault, values in worst_s.items()
    ]  # fmt: skip


def _post_ms(it: Lane, address: str, rng: Random) -> float:
    time.sleep(rng.uniform(*GAP_S))
    return it.post_ms(address)


@contextmanager
def _open_pages(address: str) -> Iterator[list[float]]:
    """Poll as `PAGES` browsers do, evenly spread over their interval. Yields the growing list
    of the `time.monotonic` of each response."""
    answered_s: list[float] = []
    closed = Event()

    def poll(number: int) -> None:
        wait_s = PAGE_EVERY_S * number / PAGES
        with Connection(address, timeout_s=PAGE_ANSWER_S) as connection:
            while not closed.wait(wait_s):
                wait_s = PAGE_EVERY_S
                for path in PAGE_PATHS:
                    connection.ask(path).checked()
                    answered_s.append(time.monotonic())

    with ThreadPoolExecutor(PAGES) as threads:
        pages = threads.map(poll, range(PAGES))
        try:
            yield answered_s
        finally:
            closed.set()
        list(pages)


def _fault_s(
    it: Lane, network: Network, machines: dict[str, Machine], fault: str, pair: tuple[int, ...]
) -> float:
    """``pair``: the nodes to which the camera posts. The owner has the number 0."""
    owner = it.site.nodes[it.owner()]
    nodes = [owner, *it.site.others(owner.name)]
    words = ["curl", "-s", "--noproxy", "*", "-m", "2", "--parallel", "--parallel-immediate"]
    words += ["-H", f"Authorization: Token {TOKEN}", "--json", it.reading()]
    words += [f"http://{machines[nodes[at].name].address}:9745{PATH}" for at in pair]
    with ExitStack() as struck:
        if fault == "killed":
            owner.stop(signal.SIGKILL)
        elif fault == "frozen":
            struck.enter_context(frozen(owner))
        else:
            far = (machines[name] for name in machines if name not in (owner.name, "camera"))
            network.cut([machines[owner.name]], far)
            struck.callback(network.heal)
        begun_s = time.time()
        subprocess.run([*machines["camera"].prefix, *words], capture_output=True, check=False)
        return it.pulse_after_s(begun_s)
