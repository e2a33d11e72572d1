"""``list``: shows and edits the list of known plates, one plate at a time or from a file.

Importing is idempotent: a plate whose entry is unchanged is skipped. Plates that are not in the
file stay on the list.
"""

from __future__ import annotations

import time
from typing import Any

from parkingd.adapters.client import Trouble
from parkingd.adapters.ctl_client.import_rows import SentRow, in_batches, texts_of
from parkingd.adapters.documents.document_values import rfc3339
from parkingd.cli.commands.row_tally import Phrases, Tally, summarise
from parkingd.cli.lists.known_list import KnownList, PlateRow
from parkingd.cli.lists.records import BadRow
from parkingd.cli.lists.source_file import open_file, size_of
from parkingd.cli.session.ctl_session import Session
from parkingd.cli.text.render import message
from parkingd.cli.text.times import local_time, parse_end


def run_list(session: Session) -> int:
    """Run the command and return the exit status."""
    given = session.args
    match given.action:
        case "add":
            access = "deny" if given.deny else "allow"
            args = {"plate": session.plate, "access": access, **_entry_fields(session)}
            return session.emit(session.call("list_add", args))
        case "remove":
            return session.emit(session.call("list_remove", {"plate": session.plate}))
        case "import":
            return _import(session)
        case _:
            args = {"group": given.group} if given.group else {}
            return session.emit(session.call("list", args))


def _entry_fields(session: Session) -> dict[str, Any]:
    """The fields of the list entry that were given as flags."""
    given = session.args
    entry = {"group": given.group, "reason": given.reason, "until_ms": _until_ms(session)}
    return {name: value for name, value in entry.items() if value is not None}


def _until_ms(session: Session) -> int | None:
    text = session.args.until
    return None if text is None else parse_end("--until", text, time.time_ns() // 1_000_000)


# --- files ---------------------------------------------------------------------------------------


def _import(session: Session) -> int:
    given = session.args
    given.file = given.plate
    until_ms = _until_ms(session)
    tally, trouble = Tally(), None
    with open_file(given.file) as source:
        size_of(source)
        known = KnownList(source, given.encoding, given.dates)
        warnings = _warnings(known)
        rows = [_with_flags(session, row, until_ms) for row in known.rows()]
        if not session.wants_json:
            _print_format(session, known, rows)
            session.warn(warnings)
        if given.dry_run:
            tally.readable = sum(1 for _ in tally.good_rows(rows))
        else:
            trouble = _send_all(session, rows, tally)
    body = tally.body()
    if session.wants_json:
        body["warnings"] = [*warnings, *body["warnings"]]
        body["understood"] = {
            "form": known.form,
            "columns": known.columns,
            "unused": list(known.unused),
        }
    phrases = Phrases("plate", "the list was not changed", "unchanged entries are skipped")
    return summarise(session, tally, body, trouble, phrases)


def _warnings(known: KnownList) -> list[str]:
    found = []
    if known.unused:
        found.append(f"unused columns: {', '.join(known.unused)}")
    if known.title is not None:
        found.append(f"not read as a plate: line {known.title.line} ({known.title.reason[:40]!r})")
    return found


def _with_flags(
    session: Session, row: PlateRow | BadRow, until_ms: int | None
) -> PlateRow | BadRow:
    """The row, with its missing fields filled in from the flags."""
    if isinstance(row, BadRow):
        return row
    given = session.args
    return row._replace(
        is_denied=given.deny if row.is_denied is None else row.is_denied,
        until_ms=until_ms if row.until_ms is None else row.until_ms,
        group=row.group or given.group,
        reason=row.reason or given.reason,
    )


def _print_format(session: Session, known: KnownList, rows: list[PlateRow | BadRow]) -> None:
    """Print the detected format and the first row."""
    count = "1 row" if known.count == 1 else f"{known.count} rows"
    lines = [f"{session.args.file}: {count}, {known.form}"]
    if known.columns:
        lines.append(", ".join(f"{what} from {name!r}" for what, name in known.columns.items()))
    first = next((row for row in rows if isinstance(row, PlateRow)), None)
    if first is not None:
        entry = f"line {first.line}: {first.plate} " + (
            "is denied" if first.is_denied else "is known"
        )
        entry += f", in group {first.group}" if first.group else ""
        if first.until_ms is not None:
            entry += f", until {local_time(rfc3339(first.until_ms))}"
        lines.append(entry)
    print("\n  ".join(map(message, lines)), file=session.err, flush=True)


def _send_all(session: Session, rows: list[PlateRow | BadRow], tally: Tally) -> Trouble | None:
    """Send all rows. Returns the error that stopped the import, if any."""
    for batch in in_batches(map(_wire_row, tally.good_rows(rows)), texts_of):
        answer = session.call_batch("list_rows", {"rows": batch})
        if isinstance(answer, Trouble):
            return answer
        tally.node = answer["node"]
        tally.add(answer)
    return None


def _wire_row(row: PlateRow) -> SentRow:
    """The row in the layout of the control protocol."""
    line, plate, is_denied, until_ms, group, reason = row
    return line, plate, bool(is_denied), until_ms, group or "", reason or ""
