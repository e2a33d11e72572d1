"""Real daemons under a mixture of faults, drawn from one seed.

    python -m tests.system.net.mixture --seed 17

Three to five nodes, each with its own machine and disk, record cars while processes are killed and
frozen, the network is partitioned, and disks fill up, hang and are rolled back. Then every fault is
repaired, and the state of the nodes is checked against the history. The same seed draws the same
cars and faults, but timing varies, so a failure may need a few runs to recur.

The exit status is 0 when every promise was kept, and 1 when one was broken.
"""

import argparse
import random
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path
from typing import Final

from tests.support.harness import Daemon
from tests.system.net.lab import NetLab, served_once, whole
from tests.system.net.mixture.checker import Finding, Reading, check
from tests.system.net.mixture.disks import Disk
from tests.system.net.mixture.drivers import Drivers
from tests.system.net.mixture.faults import Faults
from tests.system.net.mixture.history import FAULT, History
from tests.system.net.network import refusal

NAMES: Final = ("anna", "bert", "carl", "dora", "emil")
SPACES: Final = 100_000
ANSWERS_S: Final = 20.0
"""How long a driver keeps retrying after the last fault."""


def main() -> int:
    """Run one seed, and return the exit status."""
    parser = argparse.ArgumentParser(prog="tests.system.net.mixture", description=__doc__)
    parser.add_argument("--seed", type=int, required=True)
    parser.add_argument("--seconds", type=float, default=60.0, help="how long things go wrong")
    arguments = parser.parse_args()
    why = refusal()
    if why is not None:
        print(f"tests.system.net.mixture: {why}", file=sys.stderr)
        return 2
    with tempfile.TemporaryDirectory(prefix="mixture-") as folder:
        findings, history = play(arguments.seed, arguments.seconds, Path(folder))
    print(f"{len(history.acts)} acts of cars, {len(findings)} broken promises")
    printed = set[str]()
    for finding in findings:
        about = finding.plate or FAULT
        print(f"\n{finding}")
        if about not in printed:
            printed.add(about)
            print("\n".join(map(str, history.story_of(about))))
    if findings:
        print(f"\nrepeat it with: python -m tests.system.net.mixture --seed {arguments.seed}")
    return 1 if findings else 0


def play(seed: int, lasts_s: float, folder: Path) -> tuple[list[Finding], History]:
    """One run from the first start to the verdict."""
    rng = random.Random(f"{seed}/cluster")
    names = NAMES[: rng.choice((3, 3, 4, 5))]
    gate_count = rng.choice((3, 4, 6))
    history = History()
    with ExitStack() as ends:
        disks = {name: Disk(folder / "disks" / name) for name in names}
        for disk in disks.values():
            ends.callback(disk.close)
        lab = ends.enter_context(NetLab(folder))
        for disk in disks.values():
            ends.callback(disk.resume)
        for name in names:
            lab.boot(name, *("--gates", gate_count, "--spaces", SPACES), *data_of(disks[name]))
        lab.until_together()
        faults = Faults(seed, lab, disks, history)
        print(f"seed {seed}: {len(names)} nodes, {gate_count} gates; {', '.join(faults.kinds)}")
        controls = {name: node.control for name, node in lab.nodes.items()}
        with Drivers(seed, controls, gate_count, history) as drivers:
            faults.play(lasts_s)
            history.say(FAULT, "everything works again")
            healed_s = time.monotonic()
            has_answers = drivers.stop(ANSWERS_S)
        findings = []
        if not has_answers:
            findings.append(Finding("P1", f"drivers had no answer for {ANSWERS_S} s"))
        try:
            lab.until_together()
            whole(lab.all())
            served_once(lab.all(), gate_count)
        except AssertionError as error:
            return [*findings, Finding("P1", f"they are not one cluster again: {error}")], history
        print(f"one record and one owner for each gate {time.monotonic() - healed_s:.1f} s later")
        findings += check(history, {node.name: read(node) for node in lab.all()})
    return findings, history


def data_of(disk: Disk) -> tuple[str, Path]:
    """The flag that puts the data directory on this disk."""
    return "--data-dir", disk.data


def read(node: Daemon) -> Reading:
    """The current state of this node."""
    shown = (node.read(verb)["items"] for verb in ("vehicles", "gates", "settings"))
    return Reading(*shown)


if __name__ == "__main__":
    sys.exit(main())
