"""Chooses the rows and the origins that matter most, for a table of version vectors that has no
room for all of them."""

from collections import Counter
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from typing import Final

from parkingd.cli.text import replica_words as words
from parkingd.client.answers import Replica, ReplicaList

ABSENT_FIRST_MAX: Final = 2
"""This many absent nodes precede the first present one, so that three rows show both sides of a
partition."""


def ranked(replicas: ReplicaList, isolated: Collection[str] = ()) -> list[Replica]:
    """The rows by importance: absent nodes, the answering node, nodes that are not well, the
    others, and stopped nodes. ``isolated``: the nodes that `isolate` is known to cut off."""

    def rank(row: Replica) -> tuple[object, ...]:
        return words.urgency(row, isolated), row.name != replicas.node, words.is_well(row), row.name

    rows = sorted(replicas, key=rank)
    present = next((at for at, row in enumerate(rows) if not words.absence(row, isolated)), 0)
    if present > ABSENT_FIRST_MAX:
        rows.insert(ABSENT_FIRST_MAX, rows.pop(present))
    return rows


def narrowed(
    replicas: ReplicaList, ranking: Sequence[Replica], fits: Callable[[ReplicaList], bool]
) -> ReplicaList:
    """The replicas with as many origins as fit, chosen in the order of ``ranking``. The remaining
    origins are added up as one, so that every missing event is still counted."""
    if fits(replicas):
        return replicas
    names = [row.name for row in ranking]
    widest = _with_sum(replicas, (), words.ALL_ORIGINS)
    for count in range(1, len(names) + 1):
        wider = _with_sum(replicas, names[:count], words.OTHER_ORIGINS)
        if not fits(wider):
            break
        widest = wider
    return widest


def _with_sum(replicas: ReplicaList, kept: Collection[str], rest: str) -> ReplicaList:
    """The replicas with the origins ``kept``, and with the sum of all others as ``rest``."""

    def summed(counts: Mapping[str, int]) -> Counter[str]:
        sums = Counter[str]()
        for origin, count in counts.items():
            sums[origin if origin in kept else rest] += count
        return sums

    rows = (replace(it, vector=summed(it.vector), missing=summed(it.missing)) for it in replicas)
    origins = (*(it for it in replicas.origins if it in kept), rest)
    return replace(replicas, items=tuple(rows), origins=origins)
