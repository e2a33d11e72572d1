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
    # In these two, the node gets the settings of the relay after the last moment for a pulse.
    OpenSeed(
        769422,
        ("batches", "lists", "permits"),
        "5e8dcbd3",
        "P12: n0 sends no pulse for f4d928a7866980922f257a4d63920312",
    ),
    OpenSeed(
        796381,
        ("stragglers",),
        "941bfac1",
        "P12: n2 sends no pulse for da181e96a3bc2caf3192fb520b573a67",
    ),
    # In these two, the checker judges the recovered copy of an old admission as a new decision.
    # The second seed now draws another history, but its cause remains.
    OpenSeed(
        769900,
        (),
        "5e8dcbd3",
        "known plates: n3 decides ok for PKW4477, not ['plate_denied'] for ['PKW4477']",
    ),
    OpenSeed(
        772618,
        ("lots", "passages", "clones"),
        "5e8dcbd3",
        "known plates: n0 decides ok for LRY3935, not ['unknown_plate'] for ['LRY3935']",
    ),
    # A member's reply names an event that an earlier disk of the asking machine has recorded.
    OpenSeed(
        774858,
        ("addresses", "crowds", "hand-counts"),
        "78893a67",
        "P2: n2xx lacks 0b9a.21, acknowledged by n2 at 108.267",
    ),
    # In these two, a machine stamps an event 53 s or 5 s early, and loses power before its clock is
    # corrected. That is a limit of P3, but `boot_clocks` recognises only errors above a minute.
    OpenSeed(796731, ("stragglers",), "598b8269", "P3: n0 does not show CAR65, which is inside"),
    OpenSeed(795937, ("listings",), "794d480d", "P3: n0 shows CAR7, which has left"),
    # The rival claim arrives after the release, in the same turn. The checker takes it for known.
    OpenSeed(796204, (), "794d480d", "P5: n1 moves gate 3 33 ms after it had moved"),
    # The gate is moving between two other nodes, and its release is still in transit.
    OpenSeed(801105, ("goodbyes",), "536dac84", "P5: n2 leaves gate 4 without an owner"),
    # A rollback 29 s after the healing makes n3 a flapping member, which gets its gates 1 s before
    # the deadline. Why its name also cannot be forgotten is not known.
    OpenSeed(
        798309,
        ("cameras",),
        "b20090a0",
        "P1: 60 s after healing: the gates are distributed unfairly",
    ),
)
