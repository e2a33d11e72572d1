"""The changes of `list import`, for people."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from parkingd.cli.text.times import local_time
from parkingd.formats.documents.document_values import Document
from parkingd.formats.documents.spreadsheet import LIST_COLUMNS
from parkingd.formats.lists.records import ITEMS_SHOWN_MAX


def change_lines(summary: Document) -> Iterator[str]:
    """Every change that takes something away, the first of the others, and the counts."""
    changes = summary["changes"]
    shown = sum(it["takes_away"] for it in changes) + ITEMS_SHOWN_MAX
    for it in changes[:shown]:
        yield f"{it['change']} {it['plate']}: {_difference(it['before'], it['after'])}"
    if len(changes) > shown:
        yield f"... and {len(changes) - shown} more that take nothing away, which --json lists"
    counts = Counter(it["change"] for it in changes) + Counter(unchanged=summary["unchanged"])
    yield ", ".join(f"{counts[it]} {it}" for it in ("added", "changed", "removed", "unchanged"))


def _difference(before: list[Document], after: list[Document]) -> str:
    def values(periods: list[Document], field: str) -> str:
        texts = [local_time(it[field] or "none").removesuffix(":00.000") for it in periods]
        return " then ".join(texts if len(set(texts)) > 1 else texts[:1])

    if before and before == after[: len(before)]:
        return f"a later period is added: {_difference([], after[len(before) :])}"
    parts = []
    for field in LIST_COLUMNS[1:]:
        old, new = values(before, field), values(after, field)
        if old != new and old + new != "none":
            parts.append(f"{field} {' -> '.join(filter(None, (old, new)))}")
    return ", ".join(parts)
