"""``python -m tests.sim.compare COMMIT``: check that the working tree behaves like a commit.

Both play the same seeds, each with its own simulator, and the parts of their digests are compared
(see `tests.sim.engine.digest`). Use it to prove that a refactoring changes no behaviour.

Exit status: 0 if the digests are equal or only the messages for people differ, 1 otherwise.
"""

import argparse
import json
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Final

from tests import ROOT
from tests.sim.__main__ import STRONG, seeds_of
from tests.sim.corpus import Seed
from tests.sim.engine.digest import MESSAGES, PARTS
from tests.sim.options import Tier

TIERS: Final = (*map(str, Tier), STRONG)

PLAY: Final = """
import json, sys
from tests.sim.__main__ import Task
tasks = (Task(*it) for it in json.loads(sys.argv[1]))
print(json.dumps([task.play(full_digest=True).digest for task in tasks]))
"""
"""The program that runs in each tree."""


def digests(tree: Path, seeds: list[Seed]) -> list[dict[str, str]]:
    """The digest of each seed, as the code in this folder plays it."""
    command = [sys.executable, "-c", PLAY, json.dumps(seeds)]
    return json.loads(subprocess.run(command, cwd=tree, stdout=subprocess.PIPE, check=True).stdout)


def report(seeds: list[Seed], before: list[dict[str, str]], after: list[dict[str, str]]) -> int:
    """Print one line for each part of the digest. Returns the exit status."""
    status = 0
    for part in PARTS:
        pairs = zip(seeds, before, after, strict=True)
        differing = [
            f"{tier} {seed}" for (tier, seed, *_), old, new in pairs if old[part] != new[part]
        ]
        verdict = f"differ in seeds {', '.join(differing)}" if differing else "equal"
        print(f"{part:<9} {verdict}")
        if differing and part != MESSAGES:
            status = 1
    return status


def main() -> int:
    """Unpack the commit, play the seeds in both trees at once, and report."""
    parser = argparse.ArgumentParser(prog="python -m tests.sim.compare", description=__doc__)
    parser.add_argument("commit")
    parser.add_argument("--seeds", type=seeds_of, default=range(12), metavar="FIRST:END")
    parser.add_argument("--world", default="", metavar="NAME[,NAME]")
    parser.add_argument("--tier", choices=TIERS, help="default: all four")
    arguments = parser.parse_args()
    tiers = [arguments.tier] if arguments.tier else TIERS
    seeds = [(tier, seed, arguments.world) for tier in tiers for seed in arguments.seeds]
    archive = subprocess.run(
        ["git", "-C", str(ROOT), "archive", arguments.commit, "parkingd", "tests"],
        capture_output=True,
        check=False,
    )
    if archive.returncode:
        parser.error(archive.stderr.decode().strip())
    with tempfile.TemporaryDirectory() as folder, ThreadPoolExecutor() as pool:
        subprocess.run(["tar", "-x", "-C", folder], input=archive.stdout, check=True)
        if not any(Path(folder, "tests/sim").rglob("tiers.py")):
            parser.error(f"the simulator of {arguments.commit} has no tiers")
        if STRONG in tiers and "digest" not in Path(folder, "tests/sim/strong_mode.py").read_text():
            parser.error(f"the tier {STRONG} of {arguments.commit} has no digest: name a --tier")
        before, after = pool.map(lambda tree: digests(tree, seeds), (Path(folder), ROOT))
    return report(seeds, before, after)


if __name__ == "__main__":
    sys.exit(main())
