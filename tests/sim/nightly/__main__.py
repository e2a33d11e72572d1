"""Plays nightly imports on the tree and on the previous release, and groups the findings."""

import shlex
import sys
from argparse import ArgumentParser
from collections import Counter, defaultdict
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory
from textwrap import indent

from tests import ROOT
from tests.sim.nightly.judge import Plays, faults, findings, true_nights
from tests.sim.nightly.nights import Keeper
from tests.sim.nightly.owner import amend
from tests.sim.nightly.versions import OTHER_DATES, Version
from tests.system.upgrade.release import PREVIOUS, unpack


def main():
    parser = ArgumentParser(prog="python -m tests.sim.nightly", description=__doc__)
    parser.add_argument("--seeds", default="0:200", metavar="FIRST:END")
    parser.add_argument("--tree", type=Path, default=ROOT, help="another source directory")
    parser.add_argument("--trace", action="store_true", help="also print the earlier nights")
    args = parser.parse_args()
    seeds = range(*map(int, args.seeds.split(":")))
    counts, cases = Counter(), defaultdict(list)
    for seed, keeper, amendment, plays in _played(seeds, args.tree.resolve()):
        counts["needed flags"] += bool(amendment.flags)
        for name, truth, outcomes in _with_truths(keeper, plays):
            counts[f"all true: {name}"] += true_nights(truth, outcomes) == len(outcomes)
        for found in findings(keeper, amendment, plays):
            shown = range(0 if args.trace else found.night, found.night + 1)
            story = "\n".join(it for n in shown for it in _story(keeper, amendment, plays, n))
            cases[found.is_failure, found.cause].append((seed, story))
    _report(cases)
    print(f"of {len(seeds)} jobs:", *(f"{n:5} {it}" for it, n in counts.items()), sep="\n")
    if not counts["all true: release"] and len(seeds) > 10:
        print("FAILED: the release read no job rightly, so too little was compared")
        return 1
    return int(any(is_failure for is_failure, _ in cases))


def _played(seeds, source):
    """Yields each seed with its keeper, the owner's amendment, and the outcomes."""
    with TemporaryDirectory() as name, ExitStack() as stack:
        folder = Path(name)
        unpack(PREVIOUS, folder / PREVIOUS)
        release = stack.enter_context(Version(folder / PREVIOUS, folder / "release-home"))
        tree = stack.enter_context(Version(source, folder / "home"))
        for seed in seeds:
            keeper, outcomes = Keeper(seed), []
            amendment = amend(keeper, tree)
            for version, truth in ((tree, keeper), (release, keeper.without_blocks_by_hand())):
                original = version.play(truth)
                amended = version.play(truth, amendment.flags) if amendment.flags else original
                outcomes += original, amended
            yield seed, keeper, amendment, Plays(*outcomes)


def _with_truths(keeper, plays):
    for name, outcomes in plays._asdict().items():
        truth = keeper.without_blocks_by_hand() if name.endswith("release") else keeper
        yield name.replace("_", " "), truth, outcomes


def _story(keeper, amendment, plays, number):
    layout, night = keeper.layout, keeper.nights[number]
    yield f"night {number + 1}, {night.day}"
    for words in (*night.by_hand, layout.command):
        yield f"$ parkingd-ctl {shlex.join(words)}"
    yield f"the owner adds: {shlex.join(map(str, amendment.flags))}"
    yield indent(layout.text(night.rows).rstrip("\n"), "  | ")
    for name, truth, outcomes in _with_truths(keeper, plays):
        outcome = outcomes[number]
        found = faults(layout, truth.nights[number], outcome)
        wrong = dict.fromkeys(f"{it}: {kind}" for kind, it in found if it)
        others = dict(zip(OTHER_DATES, (it for it, _ in outcome.on_other_dates), strict=True))
        yield "; ".join((f"{name}: status {outcome.status}, by days from then {others}", *wrong))
        yield indent(outcome.messages.rstrip(), "    ")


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
