"""Plays nightly imports on the previous release and on the tree, and groups the differences."""

import shlex
import sys
from argparse import ArgumentParser
from collections import Counter, defaultdict
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory
from textwrap import indent

from tests import ROOT
from tests.sim.nightly.judge import faults, findings, true_nights
from tests.sim.nightly.nights import Keeper
from tests.sim.nightly.versions import OTHER_DATES, Version
from tests.system.upgrade.release import PREVIOUS, unpack

TREE = "tree"


def main():
    parser = ArgumentParser(prog="python -m tests.sim.nightly", description=__doc__)
    parser.add_argument("--seeds", default="0:200", metavar="FIRST:END")
    parser.add_argument("--tree", type=Path, default=ROOT, help="another source directory")
    parser.add_argument("--trace", action="store_true", help="also print the earlier nights")
    args = parser.parse_args()
    seeds = range(*map(int, args.seeds.split(":")))
    right, cases = Counter(), defaultdict(list)
    for seed, keepers, outcomes in _played(seeds, args.tree.resolve()):
        keeper = keepers[TREE]
        for name, it in outcomes.items():
            right[name] += true_nights(keepers[name], it) == len(keeper.nights)
        for found in findings(keeper, outcomes[PREVIOUS], outcomes[TREE]):
            shown = range(0 if args.trace else found.night, found.night + 1)
            story = "\n".join(line for it in shown for line in _story(keepers, outcomes, it))
            cases[found.is_failure, found.cause].append((seed, story))
    _report(cases)
    print(f"of {len(seeds)} sequences, read rightly:", *(f"{k}: {n}" for k, n in right.items()))
    if not right[PREVIOUS]:
        print("FAILED: the release read no sequence rightly, so too little was compared")
        return 1
    return int(any(is_failure for is_failure, _ in cases))


def _played(seeds, tree):
    """Yields each seed, and its keepers and outcomes by version."""
    with TemporaryDirectory() as name, ExitStack() as stack:
        folder, versions = Path(name), {}
        unpack(PREVIOUS, source := folder / PREVIOUS)
        versions[PREVIOUS] = stack.enter_context(Version(source, folder / "release-home"))
        versions[TREE] = stack.enter_context(Version(tree, folder / "home"))
        for seed in seeds:
            keeper = Keeper(seed)
            keepers = {PREVIOUS: keeper.without_blocks_by_hand(), TREE: keeper}
            for it, version in versions.items():
                version.send(keeper.layout, keepers[it].nights)
            yield seed, keepers, {it: version.receive() for it, version in versions.items()}


def _story(keepers, outcomes, number):
    layout, night = keepers[TREE].layout, keepers[TREE].nights[number]
    yield f"night {number + 1}, {night.day}"
    for words in (*night.by_hand, layout.command):
        yield f"$ parkingd-ctl {shlex.join(words)}"
    yield indent(layout.text(night.rows).rstrip("\n"), "  | ")
    for name, nights in outcomes.items():
        outcome, truth = nights[number], keepers[name].nights[number]
        wrong = dict.fromkeys(f"{it}: {kind}" for kind, it in faults(layout, truth, outcome) if it)
        yield "; ".join((f"{name}: status {outcome.status}", *wrong))
        yield indent(outcome.messages.rstrip(), "    ")
    statuses = (status for status, _ in outcomes[TREE][number].on_other_dates)
    yield f"{TREE}'s status by days from then: {dict(zip(OTHER_DATES, statuses, strict=True))}"


def _report(cases):
    """Print the shortest example of each cause, and then all causes with their seeds."""
    summary = []
    for (is_failure, cause), examples in sorted(cases.items()):
        heading = f"{'FAILED' if is_failure else 'noted'}: {cause}"
        seed, story = min(examples, key=lambda it: len(it[1]))
        print(f"{heading}\n  seed {seed}, {indent(story, '  ').lstrip()}\n")
        seeds = " ".join(str(seed) for seed, _ in examples[:8])
        summary.append(f"{len(examples):5} {heading}\n      seeds {seeds}")
    print(*summary, sep="\n")


if __name__ == "__main__":
    sys.exit(main())
