"""`list_preview`: what `list import` would read from a file, as rows for `list_rows`."""

from __future__ import annotations

import io
from base64 import b64decode

from parkingd.client.control.client import Trouble
from parkingd.client.operations.asking import Ask
from parkingd.errors import UsageError
from parkingd.formats.documents.document_values import Document, envelope, rfc3339
from parkingd.formats.lists.choices import KNOWN_PLATES, Choices, UnclearList
from parkingd.formats.lists.known_conflicts import denied_keys, resolve
from parkingd.formats.lists.known_list import KnownList, PlateRow, ReadOptions
from parkingd.system.clock import wall_ms


def list_preview(
    ask: Ask,
    file: str,
    name: str,
    group: str | None,
    dates: str | None,
    columns: str | None,
    words: str | None,
    deny: bool,
) -> Document | Trouble:
    """``file`` is in base64. Raises UsageError if the file as a whole is unreadable."""
    try:
        content = b64decode(file, validate=True)
    except ValueError:
        raise UsageError("file is not valid base64", "encode the content of the file") from None
    now_ms = wall_ms()
    choices = Choices.parse((columns or "").splitlines(), (words or "").splitlines(), KNOWN_PLATES)
    options = ReadOptions(
        name, None, dates, choices, deny, PlateRow(0, "", None, None, group, None)
    )
    if isinstance(present := ask("list", {}), Trouble):
        return present
    body: Document = {"items": [], "left_out": [], "columns": {}, "unused": [], "warnings": []}
    try:
        known = KnownList(io.BytesIO(content), options, now_ms)
    except UnclearList as unclear:
        answers = [answer._asdict() for answer in unclear.answers]
        body["question"] = {"reason": str(unclear), "answers": answers}
    else:
        rows, warnings = resolve(known.rows, denied_keys(present["items"], now_ms), now_ms)
        body = {
            "items": [_entry(row) for row in rows if isinstance(row, PlateRow)],
            "left_out": [row._asdict() for row in rows if not isinstance(row, PlateRow)],
            "columns": known.columns,
            "unused": list(known.unused),
            "warnings": [*known.warnings, *warnings],
            "question": None,
        }
    return envelope("ListPreview", present["node"], now_ms, body)


def _entry(row: PlateRow) -> Document:
    terms = row.terms._asdict()
    times = {"until": row.until_ms, "valid_from": terms.pop("from_ms")}
    return {
        "plate": row.plate,
        "access": "deny" if row.is_denied else "allow",
        "group": row.group or "",
        "reason": row.reason or "",
        **{name: None if ms is None else rfc3339(ms) for name, ms in times.items()},
        **terms,
    }
