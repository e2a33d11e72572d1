"""Processor time that serves no car: the start of a node, and keepalived's check of it."""

import shutil
import time
from contextlib import ExitStack, closing
from typing import Final

from tests.support.polling import until
from tests.support.programs import terminate
from tests.system.net.network import Network, refusal
from tests.system.net.shared_address import TOKEN, start_keepalived
from tools.bench.figures import Figure, Unavailable
from tools.bench.processes import Lot, cpu_s, processor_s
from tools.bench.versions import keepalived_configuration

STARTS: Final = {
    "without ports": (),
    "with three ports": ("--api", "0", "--office", "0", "--ops", "0"),
}
CHECKING_S: Final = 30.0
CHECKING_QUICK_S: Final = 10.0


def measure_start(runs: int, *, quick: bool) -> list[Figure]:
    """Restart a single node without cars once in each run."""
    figures = []
    for case, flags in STARTS.items():
        with Lot(*flags) as lot:
            _start_s(lot)  # The first start creates the database and fills the caches.
            values = tuple(_start_s(lot) for _ in range(runs))
        what, note = f"processor time of a start {case}", "all threads, until the node is ready"
        figures.append(Figure("startcpu", what, "s", values, note=note))
    return figures


def _start_s(lot: Lot) -> float:
    (node,) = lot.start_all("ann")
    used_s = sum(cpu_s(node.pid))
    node.stop()
    return used_s


def measure_check(runs: int, *, quick: bool) -> list[Figure]:
    """Run keepalived with the version's own configuration, beside a single idle node."""
    if why := refusal() or (None if shutil.which("keepalived") else "needs keepalived"):
        raise Unavailable(why)
    duration_s = CHECKING_QUICK_S if quick else CHECKING_S
    keepalived, node = zip(*(_shares(duration_s) for _ in range(runs)), strict=True)
    return [
        Figure("checkcpu", "keepalived with its checks over HTTP", "% of a core", keepalived),
        Figure("checkcpu", "the idle node that responds to them", "% of a core", node),
    ]


def _shares(duration_s: float) -> tuple[float, ...]:
    """The percentage of a core that keepalived takes, and that of the node."""
    with closing(Network()) as network, Lot() as lot, ExitStack() as cleanup:
        machine, tokens, files = network.add_machine(), lot.root / "tokens", lot.root / "keepalived"
        tokens.touch(mode=0o600)
        tokens.write_text(f"lane {TOKEN}\n")
        lot.flags = ("--api=0.0.0.0:9745", f"--api-tokens={tokens}")
        node = lot.start("ann", machine=machine)
        cleanup.callback(terminate, start_keepalived(machine, files, keepalived_configuration()))
        until(lambda: "MASTER STATE" in files.with_suffix(".log").read_text(), "the check passes")
        checker = int(files.with_suffix(".vrrp").read_text())

        def used_s() -> tuple[float, float]:
            return sum(cpu_s(checker)), processor_s(node.pid)

        before = used_s()
        time.sleep(duration_s)
        pairs = zip(before, used_s(), strict=True)
        return tuple(100 * (end - start) / duration_s for start, end in pairs)
