"""Seeds that the search has found and that still fail.

``.ci/search`` reports a listed seed as known and goes on. For a new failure it prints the line to
add here. An entry is removed when its fault is fixed, and a scripted test then guards the fix. A
release needs an empty list.
"""

from __future__ import annotations

from typing import Final, NamedTuple


class OpenSeed(NamedTuple):
    """One failing run of the simulator."""

    seed: int
    worlds: tuple[str, ...]
    """The names for ``--world``; empty for the default mix; ``("strong",)`` for `strong_mode`."""
    commit: str
    """A commit on which the seed fails. On a later one the seed may draw another history."""
    failure: str


OPEN_SEEDS: Final[tuple[OpenSeed, ...]] = ()
