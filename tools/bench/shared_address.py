"""How long a camera with one address is not served, with `examples/keepalived.conf`."""

import shutil
import tempfile
from contextlib import closing
from pathlib import Path

from tests.system.net.lab import NetLab
from tests.system.net.network import refusal
from tests.system.net.shared_address import FAULTS, SharedAddress
from tools.bench.figures import Figure, Unavailable


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """Measure each fault in each run. A quick run has only a kill."""
    if why := refusal() or (None if shutil.which("keepalived") else "needs keepalived"):
        raise Unavailable(why)
    outages_s: dict[str, list[float]] = {fault: [] for fault in FAULTS[: 1 if quick else None]}
    for _ in range(runs):
        with (
            tempfile.TemporaryDirectory() as folder,
            NetLab(Path(folder)) as lab,
            closing(SharedAddress(lab)) as site,
        ):
            for fault, values in outages_s.items():
                values.append(site.outage_s(fault))
    note = "from the fault until another node admits a car there; the camera retries at once"
    return [
        Figure("address", f"shared address served again: {fault}", "s", tuple(values), must=4,
               note=note)
        for fault, values in outages_s.items()
    ]  # fmt: skip
