"""The changes of `list import`, for people."""

from collections import Counter
from collections.abc import Iterator

from parkingd.cli.text.times import local_time
from parkingd.formats.documents.document_values import Document
from parkingd.formats.documents.spreadsheet import LIST_COLUMNS
from parkingd.formats.lists.records import ITEMS_SHOWN_MAX


def change_lines(summary: Document) -> Iterator[str]:
    """The lines that describe an import: every change that takes something away from a plate,
    the first few other changes, and the totals."""
    changes = summary["changes"]
    shown = sum(1 for it in changes if it["takes_away"]) + ITEMS_SHOWN_MAX
    for it in changes[:shown]:
        yield f"{it['change']} {it['plate']}: {_difference(it['before'], it['after'])}"
    if len(changes) > shown:
        yield f"... and {len(changes) - shown} more that take nothing away, which --json lists"
    counts = Counter(it["change"] for it in changes) + Counter(unchanged=summary["unchanged"])
    yield ", ".join(f"{counts[it]} {it}" for it in ("added", "changed", "removed", "unchanged"))


def _difference(before: list[Document], after: list[Document]) -> str:
    def values(periods: list[Document], field: str) -> str:
        texts = [local_time(it[field] or "none").removesuffix(":00.000") for it in periods]
        is_constant = len(set(texts)) == 1
        return texts[0] if is_constant else " then ".join(texts)

    if before and before == after[: len(before)]:
        return f"a later period is added: {_difference([], after[len(before) :])}"
    parts = []
    for field in LIST_COLUMNS[1:]:
        old, new = values(before, field), values(after, field)
        is_unset = {old, new} == {"", "none"}  # An added or removed plate lacks this field.
        if old != new and not is_unset:
            parts.append(f"{field} {' -> '.join(filter(None, (old, new)))}")
    return ", ".join(parts) or "the block is now explicit, so no flag's word lifts it"
