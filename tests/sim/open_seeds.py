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
        775704,
        (),
        "689470c4",
        "P5: gate 1 is served by no node for 8750 ms, 8750 ms after the last fault among"
        " ['n2', 'n3']",
    ),
    # A node with a hung disk erases a plate in its log and sends those events to a member. A crash
    # then loses the erasure itself, and the member lacks an entry that was never erased.
    OpenSeed(
        775790,
        ("disks", "devices", "erasures"),
        "689470c4",
        "known plates: n1 has 1 wrong entries on its list",
    ),
)
