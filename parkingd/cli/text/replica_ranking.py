"""Which replicas matter most, for a table that has no room for all of them."""

from __future__ import annotations

from collections.abc import Collection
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
