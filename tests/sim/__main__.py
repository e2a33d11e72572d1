"""``python -m tests.sim``: deterministic simulation testing. Runs seeds and explains failures.

    --seed N [--trace]          one seed; --trace prints its full trace
    --seeds A:B [--jobs 2]      many seeds; stops at the first failure and prints its trace
    --gate                      the fixed seeds of every world
    --corpus                    the seeds that once failed
    --open                      the seeds that still fail: see `open_seeds`
    --world NAME[,NAME]         enable the faults of these worlds: see `worlds`
    --every-world               each seed in the worlds that its number selects
    --keep-going                play all seeds; only a failure that is not an open seed counts
    --plant NAME                plant a bug in the product, which a checker must catch

Exit status: 0 all passed, 128 no convergence, 129 a safety violation, 127 a crash or an assertion.
With ``--plant``: 0 if the bug was caught, 1 if not. A crash does not count as caught.
"""

from __future__ import annotations

import argparse
import json
import multiprocessing
import random
import re
import subprocess
import sys
import time
import traceback
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import closing, nullcontext
from pathlib import Path
from typing import Final, NamedTuple

from tests.sim import faults, strong_mode
from tests.sim.corpus import GATE_SEEDS, ONCE_FAILED, ONCE_FAILED_IN
from tests.sim.excuses import Tally
from tests.sim.open_seeds import OPEN_SEEDS
from tests.sim.run import CRASHED, PASSED, Result, run
from tests.sim.trace import Trace
from tests.sim.worlds import ALONE, WORLDS, draw

STRONG: Final = ("strong",)
"""Used in place of a task's worlds to select `strong_mode`, the simulator of strong mode."""


class Task(NamedTuple):
    """One seed, with its planted fault and its worlds."""

    seed: int
    plant: str | None = None
    worlds: tuple[str, ...] = ()

    def __str__(self) -> str:
        return f"seed {self.seed}" + (f" in {','.join(self.worlds)}" if self.worlds else "")

    def play(self, trace: Trace | None = None) -> Result:
        """Run the simulation to its end."""
        with faults.PLANTS[self.plant]() if self.plant else nullcontext():
            if self.worlds == STRONG:
                return _play_strong(self.seed)
            return run(self.seed, trace=trace, options=draw(self.seed, self.worlds))

    @property
    def command(self) -> str:
        """The command that replays the seed, without a planted fault."""
        if self.worlds == STRONG:
            return f"python -m tests.sim.strong_mode {self.seed}"
        worlds = f" --world {','.join(self.worlds)}" if self.worlds else ""
        return f"python -m tests.sim --seed {self.seed} --trace{worlds}"

    @property
    def is_open(self) -> bool:
        """Whether `OPEN_SEEDS` lists this seed with these worlds, in any order."""
        return any(
            (entry.seed, set(entry.worlds)) == (self.seed, set(self.worlds)) for entry in OPEN_SEEDS
        )


def _play_strong(seed: int) -> Result:
    """Run the strong-mode simulator. It checks by assertions and has no digest or statistics."""
    code, text = PASSED, "passed"
    try:
        strong_mode.play(seed)
    except Exception:  # noqa: BLE001 - whatever escapes is a failure of this seed
        code, text = CRASHED, traceback.format_exc()
    return Result(seed, code, text, (), {}, 0, 0, 0, 0, ())


def worlds_for(seed: int) -> tuple[str, ...]:
    """The worlds of a seed under ``--every-world``.

    Of four consecutive seeds, one plays the default mix, two play the next single worlds in turn
    (the mode strong is one of them), and one plays three worlds at once.
    """
    if seed % 2:
        singles = [*((name,) for name in WORLDS), STRONG]
        return singles[seed // 2 % len(singles)]
    if seed % 4:
        combinable = [name for name in WORLDS if name not in ("rush", *ALONE)]
        return tuple(random.Random(seed).sample(combinable, 3))
    return ()


def main() -> int:
    """Parse the arguments, run the seeds and return the exit status."""
    parser = argparse.ArgumentParser(prog="python -m tests.sim")
    which = parser.add_mutually_exclusive_group()
    which.add_argument("--seed", type=int)
    which.add_argument(
        "--seeds",
        type=seeds_of,
        default=range(20),
        metavar="FIRST:END",
        help="END not included; a single number N means 0:N",
    )
    which.add_argument("--gate", action="store_true", help="the fixed seeds of every world")
    which.add_argument("--corpus", action="store_true", help="the seeds that once failed")
    which.add_argument("--open", action="store_true", help="the seeds that still fail")
    parser.add_argument("--jobs", type=int, default=1)
    parser.add_argument("--trace", action="store_true", help="print the full trace")
    parser.add_argument("--plant", choices=sorted(faults.PLANTS))
    where = parser.add_mutually_exclusive_group()
    where.add_argument(
        "--world",
        type=worlds_of,
        default=(),
        metavar="NAME[,NAME]",
        help="; ".join(f"{name}: {act.__doc__}" for name, act in WORLDS.items()),
    )
    where.add_argument(
        "--every-world", action="store_true", help="select the worlds by seed number"
    )
    parser.add_argument(
        "--keep-going", action="store_true", help="play all seeds, and tolerate the open ones"
    )
    arguments = parser.parse_args()
    played = play(tasks_of(arguments), arguments)
    failed = [(task, result) for task, result in played if result.code]
    if arguments.plant:
        caught = [result for task, result in failed if _passes_without_plant(task)]
        # A crash is not a checker's finding: it means that the planted fault itself is broken.
        is_caught = bool(caught) and all(result.code != CRASHED for result in caught)
        print(f"{arguments.plant}: {'caught' if is_caught else 'NOT CAUGHT'}", end=" ")
        print(f"after {len(played)} seeds")
        for result in caught[:1]:
            print(f"  seed {result.seed}: {_last_line(result)}")
        return 0 if is_caught else 1
    if arguments.keep_going:
        failed = [(task, result) for task, result in failed if not task.is_open]
    if not failed:
        return 0
    task, result = failed[0]
    explain(result, None, task.worlds)
    if arguments.keep_going:
        print("\nFix these failures, or add them to tests/sim/open_seeds.py:")
        print("\n".join(open_seed_line(*failure) for failure in failed))
    return result.code


def tasks_of(arguments: argparse.Namespace) -> list[Task]:
    """The tasks that the command line selects."""
    plant = arguments.plant
    if arguments.gate:
        return [Task(seed, plant, worlds) for worlds, seeds in GATE_SEEDS.items() for seed in seeds]
    if arguments.open:
        return [Task(entry.seed, plant, entry.worlds) for entry in OPEN_SEEDS]
    seeds = ONCE_FAILED if arguments.corpus else arguments.seeds
    worlds = arguments.world or faults.SHOWN_IN.get(plant, ())
    tasks = [
        Task(seed, plant, worlds_for(seed) if arguments.every_world else worlds)
        for seed in (seeds if arguments.seed is None else [arguments.seed])
    ]
    if arguments.corpus:
        tasks += [Task(seed, plant, worlds_of(names)) for seed, names in ONCE_FAILED_IN]
    return tasks


def seeds_of(text: str) -> range:
    """Parse the value of ``--seeds``. Raises ArgumentTypeError."""
    found = re.fullmatch(r"(?:([0-9]{1,18}):)?([0-9]{1,18})", text)
    seeds = range(int(found[1] or 0), int(found[2])) if found else range(0)
    if not seeds:
        raise argparse.ArgumentTypeError(f"{text!r} is not FIRST:END, such as 0:1000")
    return seeds


def worlds_of(text: str) -> tuple[str, ...]:
    """Parse the value of ``--world``. Raises ArgumentTypeError."""
    names = tuple(text.split(","))
    for name in names:
        if name not in WORLDS:
            known = ", ".join(WORLDS)
            raise argparse.ArgumentTypeError(f"unknown world {name!r}; choose from {known}")
    return names


def play(tasks: Sequence[Task], arguments: argparse.Namespace) -> list[tuple[Task, Result]]:
    """Run the tasks, up to the first failure unless ``--keep-going``. Returns their results."""
    played: list[tuple[Task, Result]] = []
    began, cpu = time.monotonic(), time.process_time()
    is_described = len(tasks) == 1 and tasks[0].worlds != STRONG
    if is_described:
        print(draw(tasks[0].seed, tasks[0].worlds).describe(), flush=True)
    with closing(_results(tasks, arguments)) as stream:
        for task, result in zip(tasks, stream, strict=True):
            played.append((task, result))
            _report(task, result)
            is_failure = result.code and (task.plant is None or _passes_without_plant(task))
            if is_failure and not arguments.keep_going:
                break
    results = [result for _, result in played]
    figures: Counter[str] = Counter()
    excuses = Tally()
    for result in results:
        figures.update(dict(result.figures))
        excuses.update(result.excuses)
    node_s = sum(result.virtual_ms * result.nodes for result in results) / 1000
    wall_s, cpu_s = time.monotonic() - began, time.process_time() - cpu
    failed = sum(1 for result in results if result.code)
    print(f"{len(results)} seeds, {failed} failed, {node_s:.0f} node-seconds")
    print(f"{wall_s:.1f} s, {cpu_s:.1f} s CPU here, {sum(r.steps for r in results)} steps", end="")
    is_measured = arguments.jobs == 1 and node_s
    print(f", {1e6 * cpu_s / node_s:.0f} us per node-second" if is_measured else "")
    print(" ".join(f"{name}={count}" for name, count in figures.items()))
    print("\n".join(excuses.lines()))
    if is_described:
        digest = " ".join(results[0].digest.values())
        print(f"digest {digest}, healed after {results[0].healed_after_ms} ms")
    return played


def _results(tasks: Sequence[Task], arguments: argparse.Namespace) -> Iterator[Result]:
    """Yield the results in task order, so that the first failure is the same in every run."""
    if arguments.jobs > 1 and len(tasks) > 1:
        # A worker that is not forked cannot import `Task` from the `__main__` of a package.
        with multiprocessing.get_context("fork").Pool(arguments.jobs) as pool:
            yield from pool.imap(Task.play, tasks)
        return
    for task in tasks:
        trace = Trace() if arguments.trace else None
        result = task.play(trace)
        if trace is not None:
            print("\n".join(str(line) for line in trace.lines))
        yield result


def _report(task: Task, result: Result) -> None:
    """Print a failing seed, or an open seed that passes, without waiting for the other seeds."""
    is_open = task.plant is None and task.is_open
    if result.code:
        known = " (known)" if is_open else ""
        print(f"{task}{known}: {result.code} {_last_line(result)}", flush=True)
        if not task.worlds and task.seed in ONCE_FAILED:
            print(f"  it once showed: {ONCE_FAILED[task.seed]}")
    elif is_open:
        print(f"{task} is listed as open, but passes: its fault is fixed, or its history changed")


def _passes_without_plant(task: Task) -> bool:
    return not task._replace(plant=None).play().code


def _last_line(result: Result) -> str:
    return result.text.splitlines()[-1]


def open_seed_line(task: Task, result: Result) -> str:
    """The entry of `OPEN_SEEDS` for this failure."""
    git = ["git", "-C", str(Path(__file__).parent), "rev-parse", "--short", "HEAD"]
    commit = subprocess.run(git, capture_output=True, text=True, check=False).stdout.strip()
    failure = json.dumps(_last_line(result), ensure_ascii=False)
    return f'    OpenSeed({task.seed}, {task.worlds}, "{commit}", {failure}),'


def explain(result: Result, plant: str | None, worlds: tuple[str, ...] = ()) -> None:
    """Replay a failed seed with a trace, and print the lines relevant to the failure."""
    task = Task(result.seed, plant, worlds)
    trace = Trace()
    again = task.play(trace)
    if worlds != STRONG:
        print(f"\nseed {result.seed} failed: {draw(result.seed, worlds).describe()}\n")
        print("\n".join(trace.about(result.subjects)))
    print(f"\n{result.text}")
    if (again.code, again.digest) != (result.code, result.digest):
        print("NOT DETERMINISTIC: the replay ended differently")
    print(f"exit status {result.code}; replay with: {task.command}")


if __name__ == "__main__":
    sys.exit(main())
