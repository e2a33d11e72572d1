"""``python -m tests.sim``: deterministic simulation testing. Runs seeds and explains failures.

    --tier exact|site|storm     how much fails, and what is checked (default: site)
    --tier strong               the simulator of the admission mode strong
    --seed N [--trace]          one seed; --trace prints its full trace
    --seeds A:B [--jobs 2]      many seeds; stops at the first failure and prints its trace
    --keep-going                play all seeds, and print one line for each failure
    --world NAME[,NAME]         every seed has these workloads and kinds of faults
    --gate                      the fixed seeds of every tier
    --corpus                    the seeds that once failed
    --plant NAME|all            plant a bug in the product, which a checker must catch; without
                                --seed or --seeds, the search begins at the recorded seed

Exit status: 0 all passed, 128 no convergence, 129 a safety violation, 127 a crash or an assertion.
With ``--plant``: 0 if the bug was caught, 1 if not. A crash does not count as caught.
"""

import argparse
import multiprocessing
import re
import sys
import time
import traceback
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import closing, nullcontext
from typing import Final, NamedTuple
from unittest.mock import patch

from parkingd.protocol.identity import replica_id_check
from tests.sim import strong_mode
from tests.sim.corpus import CAUGHT_BY, GATE_SEEDS, ONCE_FAILED
from tests.sim.engine.digest import Digest
from tests.sim.engine.trace import Trace
from tests.sim.faults import plants as faults
from tests.sim.faults.kinds import KINDS
from tests.sim.options import Options, Tier
from tests.sim.promises.excuses import Tally
from tests.sim.run import CRASHED, PASSED, Result, run
from tests.sim.tiers import draw, names_in
from tests.sim.worlds import WORLDS

STRONG: Final = "strong"
"""Used in place of a tier to select `strong_mode`."""

PLANT_SEEDS: Final = 300
"""How many seeds are tried if a change has given the recorded seed another history."""

PROGRESS_SEEDS: Final = 25


class Task(NamedTuple):
    """One seed, with its named worlds and its planted fault."""

    tier: str
    seed: int
    world: str = ""
    """The value of ``--world``."""
    plant: str | None = None

    def __str__(self) -> str:
        world = f" --world {self.world}" if self.world else ""
        return f"--tier {self.tier} --seed {self.seed}{world}"

    @property
    def options(self) -> Options:
        """What the seed draws."""
        return draw(Tier(self.tier), self.seed, self.world.split(",") if self.world else ())

    def play(self, trace: Trace | None = None, *, full_digest: bool = False) -> Result:
        """Run the simulation to its end."""
        with faults.PLANTS[self.plant]() if self.plant else nullcontext():
            if self.tier == STRONG:
                return _play_strong(self.seed, Digest() if full_digest else None)
            options = self.options
            # No run is long enough to collect the old ids of a site that is off every night.
            is_nightly = "power-cut" in options.kinds and self.seed % 2 and not self.plant
            with (
                patch.object(replica_id_check, "DEFER_FROM_IDS", 0) if is_nightly else nullcontext()
            ):
                return run(options, trace, full_digest=full_digest)


def _play_strong(seed: int, digest: Digest | None) -> Result:
    """Run the strong-mode simulator. It checks by assertions and has no statistics."""
    code, text = PASSED, "passed"
    try:
        strong_mode.play(seed, digest)
    except Exception:  # noqa: BLE001 - whatever escapes is a failure of this seed
        code, text = CRASHED, traceback.format_exc()
    return Result(seed, code, text, (), digest.parts() if digest else {}, 0, 0, 0, 0, ())


def main() -> int:
    """Parse the arguments, run the seeds and return the exit status."""
    arguments = _parse()
    if arguments.plant:
        plants = faults.PLANTS if arguments.plant == "all" else [arguments.plant]
        missed = [it for it in plants if not is_caught(_tasks_of(arguments, it), arguments.jobs)]
        return 1 if missed else 0
    if arguments.seed is not None:
        return explain(_tasks_of(arguments)[0], is_full=arguments.trace).code
    failed = play(_tasks_of(arguments), arguments.jobs, keep_going=arguments.keep_going)
    if not failed:
        return 0
    task, result = failed[0]
    if not arguments.keep_going and explain(task).digest.get("state") != result.digest.get("state"):
        print("NOT DETERMINISTIC: the replay ended differently")
    return result.code


def _parse() -> argparse.Namespace:
    choices = (WORLDS | KINDS).items()
    parser = argparse.ArgumentParser(
        prog="python -m tests.sim",
        description=__doc__,
        epilog="\n".join(f"{name}: {it.enable.__doc__.strip()}" for name, it in choices),
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("--tier", choices=[*map(str, Tier), STRONG], default="site")
    which = parser.add_mutually_exclusive_group()
    which.add_argument("--seed", type=int)
    which.add_argument("--seeds", type=seeds_of, metavar="FIRST:END", help="END not included")
    which.add_argument("--gate", action="store_true")
    which.add_argument("--corpus", action="store_true")
    parser.add_argument("--jobs", type=int, default=1)
    parser.add_argument("--trace", action="store_true")
    parser.add_argument("--keep-going", action="store_true")
    parser.add_argument("--plant", choices=["all", *sorted(faults.PLANTS)], metavar="NAME")
    parser.add_argument("--world", default="", metavar="NAME[,NAME]")
    arguments = parser.parse_args()
    known = [] if arguments.tier == STRONG else names_in(Tier(arguments.tier))
    for name in filter(None, arguments.world.split(",")):
        if name not in known:
            parser.error(f"the tier {arguments.tier} has no {name!r}; it has: {', '.join(known)}")
    return arguments


def _tasks_of(arguments: argparse.Namespace, plant: str | None = None) -> list[Task]:
    if arguments.gate:
        return [Task(tier, it, "", plant) for tier, seeds in GATE_SEEDS.items() for it in seeds]
    if arguments.corpus:
        return [Task(*it, plant=plant) for it in ONCE_FAILED]
    seeds = arguments.seeds if arguments.seed is None else [arguments.seed]
    if plant and seeds is None:
        first = Task(*CAUGHT_BY[plant], plant=plant)
        return [first._replace(seed=first.seed + more) for more in range(PLANT_SEEDS)]
    return [Task(arguments.tier, seed, arguments.world, plant) for seed in seeds or range(20)]


def seeds_of(text: str) -> range:
    """Parse the value of ``--seeds``. A single number N means 0:N. Raises ArgumentTypeError."""
    found = re.fullmatch(r"(?:([0-9]{1,18}):)?([0-9]{1,18})", text)
    seeds = range(int(found[1] or 0), int(found[2])) if found else range(0)
    if not seeds:
        raise argparse.ArgumentTypeError(f"{text!r} is not FIRST:END, such as 0:1000")
    return seeds


def is_caught(tasks: Sequence[Task], jobs: int = 1) -> bool:
    """Whether a checker fails one of these tasks, which passes without its planted fault."""
    with closing(_results(tasks, jobs)) as results:
        for task, result in zip(tasks, results, strict=True):
            if result.code and not task._replace(plant=None).play().code:
                # A crash is not a checker's finding: the planted fault itself may be broken.
                verdict = "CRASHES in" if result.code == CRASHED else "caught by"
                print(f"{task.plant}: {verdict} {task}: {_last_line(result)}", flush=True)
                return result.code != CRASHED
    print(f"{tasks[0].plant}: NOT CAUGHT by {len(tasks)} seeds", flush=True)
    return False


def play(tasks: Sequence[Task], jobs: int, *, keep_going: bool) -> list[tuple[Task, Result]]:
    """Run the tasks, up to the first failure unless ``keep_going``. Returns the failures."""
    failed: list[tuple[Task, Result]] = []
    figures, excuses, began = Counter[str](), Tally(), time.monotonic()
    with closing(_results(tasks, jobs)) as results:
        for count, (task, result) in enumerate(zip(tasks, results, strict=True), 1):
            figures.update(dict(result.figures))
            excuses.update(result.excuses)
            if result.code:
                failed.append((task, result))
                print(f"{task}: {result.code} {_last_line(result)}", flush=True)
                if not keep_going:
                    break
            if count % PROGRESS_SEEDS == 0 or count == len(tasks):
                times = f"{time.monotonic() - began:.0f} s, {time.process_time():.0f} s CPU here"
                print(f"{count} of {len(tasks)} seeds, {len(failed)} failed, {times}", flush=True)
    print(" ".join(f"{name}={count}" for name, count in figures.items()))
    print("\n".join(excuses.lines()))
    return failed


def _results(tasks: Sequence[Task], jobs: int) -> Iterator[Result]:
    """Yield the results in task order, so that the first failure is the same in every run."""
    if jobs > 1:
        # A worker that is not forked cannot import `Task` from the `__main__` of a package.
        with multiprocessing.get_context("fork").Pool(jobs) as pool:
            yield from pool.imap(Task.play, tasks)
    else:
        yield from map(Task.play, tasks)


def _last_line(result: Result) -> str:
    return result.text.splitlines()[-1]


def explain(task: Task, *, is_full: bool = False) -> Result:
    """Play one seed, and print its trace: all of it, or the lines relevant to its failure."""
    trace = Trace()
    if task.tier != STRONG:
        print(task.options.describe(), flush=True)
    result = task.play(trace, full_digest=True)
    if is_full or result.code:
        print(*trace.lines if is_full else trace.about(result.subjects), sep="\n")
    print(result.text)
    if result.code:
        print(f"exit status {result.code}; replay with: python -m tests.sim {task} --trace")
        return result
    for limit in result.excuses.limits_met():
        print(limit)
    if result.digest:
        print(f"digest {' '.join(result.digest.values())}")
    return result


if __name__ == "__main__":
    sys.exit(main())
