"""The table of `replicas`: a headline, the version vectors, and what has arrived and is kept."""

import shutil
from collections.abc import Iterator, Sequence
from typing import Final

from parkingd.carpark.api.replica_outcomes import ReplicaState
from parkingd.cli.text import replica_words as words
from parkingd.cli.text.error_text import wrapped
from parkingd.cli.text.replica_ranking import narrowed, ranked
from parkingd.client.answers import Replica, ReplicaList
from parkingd.client.records import answer_of
from parkingd.formats.documents.document_values import Document
from parkingd.formats.documents.printable import printable

DELIVERIES_SHOWN: Final = 5
"""The table has the latest ranges of events, and JSON has all."""

LABEL_WIDTH: Final = 10

WIDTH_MIN: Final = 80
"""A narrower terminal gets the table of this width."""


def replica_lines(document: Document) -> Iterator[str]:
    """The lines for the width of the terminal."""
    width = max(WIDTH_MIN, shutil.get_terminal_size().columns)
    return map(printable, _lines(answer_of(ReplicaList, document), width))


def _lines(replicas: ReplicaList, width: int) -> Iterator[str]:
    yield from wrapped(words.headline(replicas, width), width)
    yield ""
    yield from _vectors(replicas, width)
    yield ""
    received = ", ".join(words.received(replicas).values()) or words.NOTHING_RECEIVED
    latest = [
        f"{words.delivery_words(it)}, {words.age_words(it.age_s)}"
        for it in reversed(replicas.deliveries[-DELIVERIES_SHOWN:])
    ]
    yield from _labelled("received", [received], width)
    yield from _labelled("keeps", words.kept(replicas), width)
    yield from _labelled("latest", latest, width)


def _labelled(label: str, texts: Sequence[str], width: int) -> Iterator[str]:
    for text in texts:
        for line in wrapped(text, width - LABEL_WIDTH):
            yield label.ljust(LABEL_WIDTH) + line
            label = ""


def _vectors(replicas: ReplicaList, width: int) -> list[str]:
    """The table with the origins that fit, and with the checksums if there is room left."""

    def fits(rows: Sequence[Sequence[str]]) -> bool:
        return max(map(len, _aligned(rows))) <= width

    rows = _cells(narrowed(replicas, ranked(replicas), lambda it: fits(_cells(it))))
    checksums = ["CHECKSUM", *(row.root[:8] if row.root else "-" for row in replicas)]
    with_checksums = [[*row, it] for row, it in zip(rows, checksums, strict=True)]
    return _aligned(with_checksums if fits(with_checksums) else rows)


def _aligned(rows: Sequence[Sequence[str]]) -> list[str]:
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return ["  ".join(map(str.ljust, row, widths)).rstrip() for row in rows]


def _cells(replicas: ReplicaList) -> list[list[str]]:
    rows = [[words.CORNER, *map(words.origin_title, replicas.origins), "STATE", "AS OF"]]
    for row in replicas:
        vector = ["".join(words.events_of(row, origin)) for origin in replicas.origins]
        rows.append([words.short_name(row.name), *vector, _state(row), words.age_words(row.age_s)])
    return rows


def _state(row: Replica) -> str:
    """The state of a row. Scripts look for ``lacks N`` in it, also for a dead node."""
    if row.state == ReplicaState.BEHIND:
        return f"lacks {words.missing_count(row)}"
    return words.state_of(row)
