"""Compares the rows of a list of known plates with each other, and with the list of the lot.

Invariant: a denial that is in force is lifted only by a row that explicitly allows the plate, and a
warning then names the plate.
"""

from __future__ import annotations

from collections.abc import Iterable

from parkingd.core.plates.normalization import may_be_same_car, normalise_plate, without_region
from parkingd.formats.documents.document_values import Document, rfc3339
from parkingd.formats.lists.known_list import FileRow, PlateRow
from parkingd.formats.lists.records import BadRow, SkippedRow, shortened


def denied_keys(entries: Iterable[Document], now_ms: int) -> list[str]:
    """The keys that these items of the answer to `list` deny, and that have not expired."""
    now = rfc3339(now_ms)
    denials = (entry for entry in entries if entry["access"] == "deny")
    return [it["plate"] for it in denials if it["until"] is None or it["until"] > now]


def resolve(
    rows: Iterable[FileRow], denied: Iterable[str], now_ms: int
) -> tuple[list[FileRow], list[str]]:
    """The rows, with at most one valid row for each plate, and warnings. ``denied``: the keys that
    the lot denies at present."""
    resolved: list[FileRow] = []
    by_key: dict[str, list[PlateRow]] = {}
    for row in rows:
        if not isinstance(row, PlateRow):
            resolved.append(row)
        else:
            by_key.setdefault(normalise_plate(row.plate) or row.plate, []).append(row)

    def is_expired(row: PlateRow) -> bool:
        return row.until_ms is not None and row.until_ms <= now_ms

    def rank(row: PlateRow) -> tuple[bool, bool, bool, int]:
        has_begun = (row.terms.from_ms or 0) <= now_ms
        return not is_expired(row), bool(row.is_denied), has_begun, row.line

    best = {key: max(same, key=rank) for key, same in by_key.items()}
    denying = {key for key, row in best.items() if row.is_denied and rank(row)[::2] == (True, True)}
    denials: dict[str, list[str]] = {}
    for key in (*denied, *denying):
        denials.setdefault(without_region(key), []).append(key)
    lifted, expired = [], []
    for key, row in best.items():
        for other in by_key[key]:
            if other is not row and _facts(other) == _facts(row):
                resolved.append(SkippedRow(other.line, f"{key} is also in line {row.line}"))
            elif other is not row:
                why = "denies it" if row.is_denied and not other.is_denied else "is used"
                reason = f"{key} is also in line {row.line} with other facts; that line {why}"
                resolved.append(BadRow(other.line, reason))
        named = f"{key} (line {row.line})"
        same_car = (it for it in denials.get(without_region(key), ()) if may_be_same_car(it, key))
        denial = None if key in denying else next(same_car, None)
        if denial is not None and row.is_denied is None:
            reason = (
                f"{denial} stays denied: only a row that says allow, or `list remove`, ends that"
            )
            resolved.append(BadRow(row.line, reason))
            continue
        resolved.append(row)
        lifted += [named] * (denial is not None)
        expired += [named] * is_expired(row)
    warnings = [f"the file lifts the denial of {', '.join(lifted)}"] if lifted else []
    if expired:
        warnings.append(f"already expired, and without effect: {shortened(expired)}")
    return sorted(resolved, key=lambda row: row.line), warnings


def _facts(row: PlateRow) -> PlateRow:
    return row._replace(line=0, plate="", is_denied=bool(row.is_denied))
