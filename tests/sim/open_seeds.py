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
        754828,
        (),
        "bfb1d483",
        "P5: n2 takes gate 12 from n1, which has served it for 12657 ms and can be heard",
    ),
    OpenSeed(754940, (), "ae1d6bf6", "P4: n0 hides one of the two TWIN2"),
    OpenSeed(
        755185,
        ("lists",),
        "ae1d6bf6",
        "P12: n0 skips the pulse for b4df60deacd9514ed4c5f1b7ae16874a",
    ),
    OpenSeed(
        755297, ("bookkeeping",), "ae1d6bf6", "P16: the old counts lack 3 entries and 3 exits"
    ),
    OpenSeed(755473, ("devices",), "ae1d6bf6", "P16: the counts have 2 denials too many"),
    OpenSeed(
        755570,
        ("clones", "broken-links", "clocks"),
        "ae1d6bf6",
        "P3: n0 does not show CAR2, which is inside",
    ),
    OpenSeed(
        755654,
        ("turned", "readings", "calm-barriers"),
        "ae1d6bf6",
        "P16: the peak of quarter 1988888 is 16, and was 15",
    ),
    OpenSeed(755749, ("cameras",), "ae1d6bf6", "P1: n0 and n1 differ 60 s after healing"),
    OpenSeed(
        755810,
        ("clones", "late-requests", "erasures"),
        "ae1d6bf6",
        "erased: n0 still has an erased plate in a record",
    ),
    OpenSeed(
        755874,
        ("turned", "clocks", "copies"),
        "ae1d6bf6",
        "P14: n4 answers a track with storage_failed",
    ),
    OpenSeed(756008, (), "ae1d6bf6", "P16: the counts have 2 denials too many"),
    OpenSeed(
        756014,
        ("listings", "batches", "addresses"),
        "ae1d6bf6",
        "P16: the counts have 1 entry too many",
    ),
    OpenSeed(756121, ("clones",), "ae1d6bf6", "P3: n0 does not show CAR12, which is inside"),
    OpenSeed(
        756222,
        ("turns", "broken-links", "passages"),
        "ae1d6bf6",
        "P16: n0 and n1 differ in lines after 120 s",
    ),
    OpenSeed(
        756335,
        ("hand-counts",),
        "ae1d6bf6",
        "dot uniqueness: n1 mints 6ab13bcd82fc068e.26 a second time with another payload",
    ),
    OpenSeed(756468, (), "ae1d6bf6", "P3: n0 shows CAR1, which has left"),
    OpenSeed(
        756543,
        ("broken-links",),
        "ae1d6bf6",
        "known plates: n1 decides permit_in_use for PKW4477, not ['full', 'ok'] for ['PKW4477']",
    ),
    OpenSeed(756668, (), "ae1d6bf6", "P3: n0 does not show CAR117, which is inside"),
    OpenSeed(
        756670, ("crowds", "lists", "hand-counts"), "ae1d6bf6", "P4: n0 hides one of the two TWIN0"
    ),
    OpenSeed(756702, ("batches", "past", "lots"), "ae1d6bf6", "P16: a new disk changes the counts"),
    OpenSeed(756704, (), "ae1d6bf6", "P5: n3 moves gate 4 to n1, which started 300 ms ago"),
    OpenSeed(756809, ("permits",), "ae1d6bf6", "P3: n0 does not show CAR99, which is inside"),
    OpenSeed(
        756846,
        ("copies", "permits", "misreadings"),
        "ae1d6bf6",
        "P16: the counts have 4 denials too many",
    ),
    OpenSeed(756915, ("clocks",), "ae1d6bf6", "P3: n0 shows CAR16, which has left"),
)
