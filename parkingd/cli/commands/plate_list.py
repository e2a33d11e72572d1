"""``list``: shows and edits the list of known plates, one plate at a time or from a file.

Importing is idempotent: a plate whose entry is unchanged is skipped. Plates that are not in the
file stay on the list.
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable
from functools import cache
from typing import Any

from parkingd.cli.commands.row_tally import Phrases, Tally, summarise
from parkingd.cli.session.ctl_session import EXIT_DONE, Session
from parkingd.cli.text.error_text import message
from parkingd.cli.text.times import local_time, parse_end, parse_start
from parkingd.client.control.client import Trouble
from parkingd.client.operations.export import export_list
from parkingd.core.events.terms import Terms, parse_days, parse_hours
from parkingd.errors import UsageError
from parkingd.formats.documents.document_values import rfc3339
from parkingd.formats.lists.import_rows import SentRow, in_batches, listed_row, texts_of
from parkingd.formats.lists.known_conflicts import denied_keys, resolve
from parkingd.formats.lists.known_list import FileRow, KnownList, PlateRow, ReadOptions
from parkingd.formats.lists.records import BadRow
from parkingd.formats.lists.source_file import open_file, size_of
from parkingd.protocol.api.list_arguments import LIFTS_DENIAL
from parkingd.system.time_zones import stored_zone


def run_list(session: Session) -> int:
    """Run the command and return the exit status."""
    given = session.args
    if given.zone:  # Dates are in that zone too.
        os.environ["TZ"] = _stored_zone(given.zone).rpartition(" ")[2]
        time.tzset()
    match given.action:
        case "add":
            access = "deny" if given.deny else "allow"
            args = {"plate": session.plate, "access": access, **_entry_fields(session)}
            return session.emit(session.call("list_add", args))
        case "remove":
            return session.emit(session.call("list_remove", {"plate": session.plate}))
        case "import":
            return _import(session)
        case "export":
            done = export_list(
                session.call, lambda text: session.out.writelines([text]), given.group
            )
            return session.fail(done) if isinstance(done, Trouble) else EXIT_DONE
        case _:
            args = {"group": given.group} if given.group else {}
            return session.emit(session.call("list", args))


def _entry_fields(session: Session) -> dict[str, Any]:
    """The fields of the list entry that were given as flags."""
    given = session.args
    entry = {"group": given.group, "reason": given.reason, "until_ms": _until_ms(session)}
    terms = _with_zone(_flag_terms(session))._asdict()
    entry["valid_from_ms"] = terms.pop("from_ms")
    entry |= {name: text or None for name, text in terms.items()}
    return {name: value for name, value in entry.items() if value is not None}


def _flag_terms(session: Session) -> Terms:
    """The terms that were given as flags."""
    given = session.args
    start, now_ms = getattr(given, "from"), time.time_ns() // 1_000_000
    return Terms(
        None if start is None else parse_start("--from", start, now_ms),
        _parsed("--days", parse_days, given.days),
        _parsed("--hours", parse_hours, given.hours),
        given.zone or "",
        given.permit or "",
    )


def _parsed(flag: str, parse: Callable[[str], str], text: str | None) -> str:
    try:
        return parse(text or "")
    except ValueError as error:
        raise UsageError(f"{flag}: {error}") from None


def _with_zone(terms: Terms) -> Terms:
    """The terms with the rule of their zone, because the daemon may have no zone files."""
    return terms._replace(zone=_stored_zone(terms.zone) if terms.is_weekly else "")


@cache
def _stored_zone(zone: str) -> str:
    return stored_zone(zone, os.environ)


def _until_ms(session: Session) -> int | None:
    text = session.args.until
    return None if text is None else parse_end("--until", text, time.time_ns() // 1_000_000)


# --- files ---------------------------------------------------------------------------------------


def _import(session: Session) -> int:
    given = session.args
    given.file = given.plate
    flags = PlateRow(
        0, "", None, _until_ms(session), given.group, given.reason, _flag_terms(session)
    )
    now_ms = time.time_ns() // 1_000_000
    options = ReadOptions(given.file, given.encoding, given.dates, given.choices, given.deny, flags)
    with open_file(given.file) as source:
        size_of(source)
        known = KnownList(source, options, now_ms)
    rows = [_with_stored_zone(row) if isinstance(row, PlateRow) else row for row in known.rows]
    present = session.call_batch("list", {})
    trouble = present if isinstance(present, Trouble) else None
    denied = [] if isinstance(present, Trouble) else denied_keys(present["items"], now_ms)
    rows, warnings = resolve(rows, denied, now_ms)
    warnings = [*known.warnings, *warnings]
    if trouble is not None and given.dry_run:
        warnings.append(f"the file was not compared with the present list: {trouble.reason}")
        trouble = None
    if not session.wants_json:
        _print_format(session, known, rows)
        session.warn(warnings)
    tally = Tally()
    if given.dry_run:
        tally.readable = sum(1 for _ in tally.good_rows(rows))
    elif trouble is None:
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


def _with_stored_zone(row: PlateRow) -> PlateRow | BadRow:
    try:
        return row._replace(terms=_with_zone(row.terms))
    except UsageError as error:
        return BadRow(row.line, str(error))


def _print_format(session: Session, known: KnownList, rows: list[FileRow]) -> None:
    """Print the detected format and the first row."""
    count = "1 row" if len(rows) == 1 else f"{len(rows)} rows"
    if denied := sum(isinstance(row, PlateRow) and bool(row.is_denied) for row in rows):
        count += f" ({denied} denied)"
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
        if first.terms.from_ms is not None:
            entry += f", from {local_time(rfc3339(first.terms.from_ms))}"
        entry += f", {first.terms.schedule}" if first.terms.is_weekly else ""
        entry += f", with the permit {first.terms.permit}" if first.terms.permit else ""
        lines.append(entry)
    print("\n  ".join(map(message, lines)), file=session.err, flush=True)


def _send_all(session: Session, rows: list[FileRow], tally: Tally) -> Trouble | None:
    """Send all rows. Returns the error that stopped the import, if any."""
    for batch in in_batches(map(_wire_row, tally.good_rows(rows)), texts_of):
        answer = session.call_batch("list_rows", {"rows": batch})
        if isinstance(answer, Trouble):
            return answer
        tally.node = answer["node"]
        # `resolve` has named those plates, with their lines.
        warnings = [it for it in answer.get("warnings", ()) if not it.startswith(LIFTS_DENIAL)]
        tally.add(answer | {"warnings": warnings})
    return None


def _wire_row(row: PlateRow) -> SentRow:
    """The row in the layout of the control protocol."""
    line, plate, is_denied, until_ms, group, reason, terms = row
    return listed_row(line, plate, bool(is_denied), until_ms, group or "", reason or "", terms)
