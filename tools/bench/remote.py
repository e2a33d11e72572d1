"""The remote client over HTTPS: the loss of its node, the cost of a command, and many cars."""

import resource
import subprocess
import tempfile
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from itertools import count
from pathlib import Path
from typing import Final

import parkingd
from tests.support.harness import Cluster, agree
from tests.support.remote import RemoteSite
from tools.bench.figures import BenchError, Figure
from tools.bench.processes import Lot, ctl_command
from tools.bench.site import NAMES

ROW: Final = "remote"

FAULTS: Final = {"kill": 1_000, "freeze": 3_000, "stop": 1_000}
"""Each fault, and the target for the slowest call in milliseconds."""

RAMP_S: Final = 0.5
FAULT_S: Final = 4.0
"""How long cars arrive before and after the fault."""

PAUSE_S: Final = 0.02
COMMANDS: Final = 10
CARS: Final = 100_000


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """Measure the remote client. A quick run has a tenth of the cars."""
    with (
        tempfile.TemporaryDirectory(prefix="pkb", dir=Lot.directory) as folder,
        Cluster(Path(folder)) as cluster,
    ):
        site = RemoteSite(cluster, *NAMES)
        figures = _commands(site)
        for fault in FAULTS:
            figures += _through(site, fault, runs)
        return figures + _many_cars(site, CARS // 10 if quick else CARS)


def _through(site: RemoteSite, fault: str, runs: int) -> list[Figure]:
    """One client sends `track`, and one `enter` at every gate, while their node is lost."""
    slowest: dict[str, list[float]] = {"track": [], "enter": []}
    written: list[str] = []
    for run in range(runs):
        site.nodes[NAMES[0]].wait_for("balanced")
        with ThreadPoolExecutor() as threads:
            until_s = time.monotonic() + RAMP_S + FAULT_S
            writers = {
                verb: threads.submit(_write, site, verb, f"{fault[:2]}{run}{verb[0]}", until_s)
                for verb in slowest
            }
            time.sleep(RAMP_S)
            with site.lost(NAMES[0], fault):
                for verb, writer in writers.items():
                    took_ms = writer.result()
                    slowest[verb].append(max(took_ms.values()))
                    written += took_ms
    agree(list(site.nodes.values()))
    inside = Counter(site.nodes[NAMES[0]].plates())
    if wrong := [it for it in written if inside[it] != 1]:
        raise BenchError(f"after a {fault}, these cars do not count once: {wrong}")
    note = f"{len(written)} writes raised no exception, and each counts once"
    return [
        Figure(ROW, f"slowest `{verb}` through a {fault} of the client's node", "ms",
               tuple(values), must=FAULTS[fault], note=note)
        for verb, values in slowest.items()
    ]  # fmt: skip


def _write(site: RemoteSite, verb: str, prefix: str, until_s: float) -> dict[str, float]:
    """The milliseconds of each plate's call."""
    took_ms: dict[str, float] = {}
    with site.connect("lane", timeout=5) as park:
        for number in count():
            plate, began_s = f"{prefix}{number}".upper(), time.monotonic()
            try:
                getattr(park, verb)(plate, 1 + number % 4)
            except parkingd.Error as error:
                raise BenchError(f"{verb}: {error}") from error
            took_ms[plate] = (time.monotonic() - began_s) * 1_000
            if time.monotonic() >= until_s:
                break
            time.sleep(PAUSE_S)
    return took_ms


def _commands(site: RemoteSite) -> list[Figure]:
    environ = site.cluster.environment(**site.environment("lane"))
    controls = {"local": f"ipc://{site.nodes[NAMES[0]].control}", "remote": ",".join(site.urls())}
    used_ms: dict[str, list[float]] = {kind: [] for kind in controls}
    for number in range(COMMANDS + 1):
        for kind, control in controls.items():
            before_s = _children_s()
            words = ["track", f"{kind}{number}", "1", "--control", control]
            subprocess.run([ctl_command(), *words], env=environ, capture_output=True, check=True)
            used_ms[kind].append((_children_s() - before_s) * 1_000)
    return [
        Figure(ROW, f"processor time of a {kind} `parkingd-ctl track`", "ms", tuple(values[1:]))
        for kind, values in used_ms.items()
    ]


def _children_s() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def _many_cars(site: RemoteSite, cars: int) -> list[Figure]:
    file = site.cluster.root / "cars.csv"
    file.write_text("plate,gate\n" + "".join(f"MANY{it:06},1\n" for it in range(cars)))
    environ = site.cluster.environment(**site.environment(), PARKINGD_TIMEOUT="60")
    figures = []
    for words in (["import", str(file)], ["vehicles"]):
        began_s = time.monotonic()
        shown = subprocess.check_output(
            [ctl_command(), *words], env=environ, stderr=subprocess.STDOUT
        )
        what = f"remote `parkingd-ctl {words[0]}`, {cars:,} cars"
        figures.append(Figure(ROW, what, "s", (time.monotonic() - began_s,)))
    if (listed := shown.count(b"MANY")) != cars:
        raise BenchError(f"{listed} of {cars} imported cars are inside")
    return figures
