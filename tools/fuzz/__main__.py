"""Fuzzes each target in a process of its own, and prints its coverage or its failing input."""

import argparse
import os
import random
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from tools.fuzz.targets import TARGETS

_CHILD = "import sys, tools.fuzz.engine as engine; engine.fuzz(*sys.argv[1:])"
_PROGRESS = re.compile(r"^#(\d+)\s+(?:INITED|DONE) +cov: (\d+)", re.MULTILINE)
_FAILURE = re.compile(r"=== Uncaught|ERROR: libFuzzer|Traceback")


def _fuzz(name: str, *, corpus: Path | None, seconds: int, seed: int) -> bool:
    with TemporaryDirectory() as scratch:
        kept = Path(scratch, "corpus") if corpus is None else corpus / name
        ended = subprocess.run(
            [sys.executable, "-c", _CHILD, name, scratch, kept, str(seconds), str(seed)],
            env=os.environ | {"TMPDIR": scratch},  # libFuzzer exits without any cleanup.
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            errors="replace",
        )
        failed = [path.read_bytes() for path in Path(scratch).glob("failed-*")]
    progress = _PROGRESS.findall(ended.stdout)
    if ended.returncode == 0 and len(progress) == 2:
        (_, at_first), (inputs, at_last) = progress
        print(f"{name}: {inputs} inputs; coverage {at_first} -> {at_last} edges", flush=True)
        return True
    start = found.start() if (found := _FAILURE.search(ended.stdout)) else 0
    inputs = "".join(f"\nthe input, for tools/fuzz/once_failed.py: {data!r}" for data in failed)
    print(f"{name}: FAILED\n{ended.stdout[start:]}{inputs}", flush=True)
    return False


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tools.fuzz", description=__doc__)
    parser.add_argument("targets", nargs="*", help=f"default: {', '.join(TARGETS)}")
    parser.add_argument("--seconds", type=int, default=45, help="for each target")
    parser.add_argument("--jobs", type=int, default=1)
    parser.add_argument("--seed", type=int, default=random.randrange(1, 2**31))
    parser.add_argument("--corpus", type=Path, help="a folder that keeps the corpus between runs")
    given = parser.parse_args()
    if unknown := set(given.targets) - set(TARGETS):
        parser.error(f"unknown target {unknown.pop()!r}")
    print(f"--seed {given.seed}", flush=True)
    fuzz = partial(_fuzz, corpus=given.corpus, seconds=given.seconds, seed=given.seed)
    with ThreadPoolExecutor(given.jobs) as pool:
        return 0 if all(list(pool.map(fuzz, given.targets or TARGETS))) else 1


if __name__ == "__main__":
    sys.exit(main())
