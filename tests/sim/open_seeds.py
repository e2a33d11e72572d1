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


OPEN_SEEDS: Final[tuple[OpenSeed, ...]] = (
    OpenSeed(
        766342,
        ("batches", "devices", "crowds"),
        "545170a1",
        "P16: n0 has 2 lines for (15691907623837, -519, 3653242)",
    ),
    OpenSeed(767885, ("hand-counts",), "545170a1", "P3: n0 does not show CAR10, which is inside"),
    OpenSeed(
        767950,
        ("stragglers", "addresses", "misreadings"),
        "545170a1",
        "commit first: n2x names its own 1 in a SnapshotRequest, its disk is at 0",
    ),
    OpenSeed(
        768385,
        ("past",),
        "545170a1",
        "P16: n1 has an expired copy",
    ),
)
