"""Fixed seeds: those of the merge gate, those that once failed, and those that catch the plants.

The history that a seed draws changes with the simulator and with the product. So a seed of the
corpus may no longer reproduce its bug, and is not a regression test: a scripted test is.
"""

from __future__ import annotations

from typing import Final, TypeAlias

Seed: TypeAlias = tuple[str, int] | tuple[str, int, str]
"""The values of ``--tier``, ``--seed`` and ``--world``."""

GATE_SEEDS: Final = {
    "exact": range(14),
    "site": range(24),
    "storm": range(10),
    "strong": range(5, 9),
}
"""Tier -> the seeds that ``.ci/run`` plays."""

ONCE_FAILED: Final[dict[Seed, str]] = {}
"""Seed -> the rare state that it reached."""

CAUGHT_BY: Final[dict[str, Seed]] = {}
"""Planted fault -> a seed that catches it."""
