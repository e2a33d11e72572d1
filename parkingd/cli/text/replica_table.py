"""The table of `replicas`: a headline, the version vectors, and what has arrived and is kept."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from parkingd.cli.text import replica_words as words
from parkingd.client.answers import Replica, ReplicaList, answer_of
from parkingd.formats.documents.document_values import Document
from parkingd.formats.documents.printable import printable
from parkingd.protocol.api.replica_outcomes import ReplicaState

DELIVERIES_SHOWN: Final = 5
"""The table has the latest ranges of events, and JSON has all."""


def replica_lines(document: Document) -> Iterator[str]:
    """The lines for a terminal."""
    return map(printable, _lines(answer_of(ReplicaList, document)))


def _lines(replicas: ReplicaList) -> Iterator[str]:
    yield words.headline(replicas, 80)
    yield ""
    origins = [words.origin_title(origin) for origin in replicas.origins]
    rows = [[words.CORNER, *origins, "STATE", "AS OF", "CHECKSUM"]]
    rows += [_cells(row, replicas) for row in replicas]
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    for row in rows:
        yield "  ".join(map(str.ljust, row, widths)).rstrip()
    yield ""
    log, tombstones = words.kept(replicas)
    yield f"received  {', '.join(words.received(replicas).values()) or words.NOTHING_RECEIVED}"
    yield f"keeps     {log}"
    yield f"          {tombstones}"
    for at, delivery in enumerate(reversed(replicas.deliveries[-DELIVERIES_SHOWN:])):
        label = "" if at else "latest"
        yield f"{label:<10}{words.delivery_words(delivery)}, {words.age_words(delivery.age_s)}"


def _cells(row: Replica, replicas: ReplicaList) -> list[str]:
    vector = ["".join(words.events_of(row, origin)) for origin in replicas.origins]
    checksum = row.root[:8] if row.root else "-"
    return [row.name, *vector, _state(row), words.age_words(row.age_s), checksum]


def _state(row: Replica) -> str:
    """The state of a row. Released scripts look for ``lacks N`` in it, also for a dead node."""
    if row.state == ReplicaState.BEHIND and words.is_last_known(row):
        return f"lacks {row.lacks} at most"
    return words.state_of(row)
