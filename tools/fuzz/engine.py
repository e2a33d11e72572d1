"""Runs one target under Atheris, in this process, which libFuzzer then ends."""

import sys
import time
from functools import partial
from pathlib import Path
from random import Random
from typing import Final

import atheris

from tools.fuzz.mutation import with_changed_value

INPUT_BYTES_MAX: Final = 2_048
"""See `target.expanded` for longer inputs."""
CPU_S_MAX: Final = 2
"""The CPU time of one input. Instrumented code is about ten times slower than the daemon."""
HANG_S: Final = 30
MEMORY_MIB_MAX: Final = 512


def fuzz(name: str, scratch: str, corpus_folder: str, seconds: str, seed: str) -> None:
    """Takes the arguments of a command line. A failing input is left in ``scratch``."""
    with atheris.instrument_imports(include=["parkingd", "h11"], enable_loader_override=False):
        from tools.fuzz.once_failed import ONCE_FAILED
        from tools.fuzz.targets import TARGETS

    target, corpus, words = TARGETS[name], Path(corpus_folder), Path(scratch, "words")
    corpus.mkdir(parents=True, exist_ok=True)
    seeds = list(target.seeds())
    for number, data in enumerate((*seeds, *ONCE_FAILED.get(name, ()))):
        (corpus / f"seed-{number}").write_bytes(data)
    escaped = ("".join(f"\\x{byte:02x}" for byte in word) for word in (*target.words, b"\xfe300"))
    words.write_text("".join(f'"{word}"\n' for word in escaped))
    options = {
        "seed": seed,
        "dict": words,
        "artifact_prefix": f"{scratch}/failed-",
        "max_total_time": seconds,
        "max_len": INPUT_BYTES_MAX,
        "timeout": HANG_S,
        "report_slow_units": HANG_S,
        "rss_limit_mb": MEMORY_MIB_MAX,
    }
    with target.open() as run:

        def run_in_time(data: bytes) -> None:
            began_s = time.process_time()
            run(data)
            assert time.process_time() - began_s < CPU_S_MAX, "the input takes too long"

        arguments = [sys.argv[0], str(corpus), *(f"-{key}={it}" for key, it in options.items())]
        atheris.Setup(arguments, run_in_time, custom_mutator=partial(_mutated, seeds))
        atheris.Fuzz()


def _mutated(seeds: list[bytes], data: bytes, size_max: int, seed: int) -> bytes:
    """Half of the mutations change bytes. The others change one value, in the input or in a seed:
    most inputs of the corpus are invalid already, and so never reach the later checks."""
    random = Random(seed)
    base = random.choice((None, None, data, random.choice(seeds)))
    changed = None if base is None else with_changed_value(base, random)
    return atheris.Mutate(data, size_max) if changed is None else changed[:size_max]
