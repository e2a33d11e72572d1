"""Plays seeds with both users, and counts the imports that have each kind of fault."""

import sys
from argparse import ArgumentParser
from collections import Counter
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.sim.lists.trial import USERS, play


def main():
    parser = ArgumentParser(prog="python -m tests.sim.lists", description=__doc__)
    parser.add_argument("--seeds", default="0:200", metavar="FIRST:END")
    parser.add_argument("--trace", action="store_true", help="print each failed import in full")
    args = parser.parse_args()
    counts = Counter()
    with TemporaryDirectory() as folder:
        for seed in range(*map(int, args.seeds.split(":"))):
            for user in USERS:
                faults, is_damaged, has_flags, story = play(seed, user, Path(folder))
                counts[user, "needed flags"] += has_flags
                if faults:
                    print(f"seed {seed}, {user}: {faults}", flush=True)
                    if args.trace:
                        print(story, end="\n\n")
                    counts.update((user, it) for it in ("failed", *faults))
                else:
                    counts[user, "damage named" if is_damaged else "true list"] += 1
    outcomes = ("true list", "damage named", "failed", "needed flags")
    print(" " * 40, *(f"{user:>7}" for user in USERS))
    for kind in (*outcomes, *sorted({kind for _, kind in counts} - set(outcomes))):
        print(f"{kind:40}", *(f"{counts[user, kind]:7}" for user in USERS))
    return int(any(counts[user, "failed"] for user in USERS))


if __name__ == "__main__":
    sys.exit(main())
