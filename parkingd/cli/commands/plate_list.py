"""``list``: shows and edits the list of known plates, one plate at a time or from a file.

Importing is idempotent: a plate whose entry is unchanged is skipped.
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable
from operator import itemgetter
from typing import Any

from parkingd.cli.commands.row_tally import Phrases, Tally, summarise
from parkingd.cli.session.ctl_session import EXIT_DONE, Session, exit_status, report
from parkingd.cli.text.error_text import message
from parkingd.cli.text.list_changes import change_lines
from parkingd.cli.text.times import duration_s, local_time, parse_end, parse_start, parse_time
from parkingd.client.control.client import Trouble
from parkingd.client.operations.expired_plates import remove_expired
from parkingd.client.operations.export import export_list
from parkingd.core.events.terms import Terms, parse_days, parse_hours
from parkingd.core.remarks import Coded, code_of
from parkingd.errors import UsageError
from parkingd.formats.documents.document_values import Document, rfc3339
from parkingd.formats.documents.documents import to_fields
from parkingd.formats.lists.choices import JOINED, KNOWN_PLATES, column_flag
from parkingd.formats.lists.import_rows import ROW_BYTES, SentRow, in_batches, listed_row, texts_of
from parkingd.formats.lists.known_list import KnownList, PlateRow, ReadOptions
from parkingd.formats.lists.known_plan import ImportPlan, PlannedPlate
from parkingd.formats.lists.records import BadRow
from parkingd.formats.lists.source_file import open_file, size_of
from parkingd.protocol.api.json_forms import remarks_of
from parkingd.protocol.api.outcomes import ErrorCode
from parkingd.system.time_zones import stored_zone, use_zone


def run_list(session: Session) -> int:
    """Run the command and return the exit status."""
    given = session.args
    if given.zone:  # Dates are in that zone too.
        use_zone(stored_zone(given.zone, os.environ))
    match given.action:
        case "add":
            return session.emit(session.call("list_add", _entry_fields(session)))
        case "move":
            return session.emit(session.call("list_move", {"old": session.plate, "new": given.new}))
        case "remove" if given.expired:
            return _remove_expired(session)
        case "remove":
            args: dict[str, Any] = {"plate": session.plate}
            if (start_ms := _flag_terms(session).from_ms) is not None:
                args["period_ms"] = start_ms
            if given.only_group is not None:
                args["only_group"] = given.only_group
            return session.emit(session.call("list_remove", args))
        case "import":
            return _import(session)
        case "export":
            done = export_list(
                session.call, lambda text: session.out.writelines([text]), given.group
            )
            return session.fail(done) if isinstance(done, Trouble) else EXIT_DONE
        case _:
            return _show(session)


def _show(session: Session) -> int:
    given, now_ms = session.args, time.time_ns() // 1_000_000
    limit_ms = None if given.ending is None else parse_end("--ending", given.ending, now_ms)
    found = session.call("list", {"group": given.group} if given.group else {})
    if isinstance(found, Trouble) or (limit_ms is None and not given.expired):
        return session.emit(found)
    now = rfc3339(now_ms)
    if limit_ms is None:
        found["items"] = [it for it in found["items"] if it["until"] and it["until"] <= now]
        if_empty = "no entry has expired"
    else:
        limit = rfc3339(limit_ms)
        ending = (it for it in found["items"] if now < (it["ticket_ends"] or "") <= limit)
        found["items"] = sorted(ending, key=itemgetter("ticket_ends"))
        if_empty = "no ticket ends by then"
    if not found["items"] and session.output == "table":
        session.write([f"(none: {if_empty})"])
        return EXIT_DONE
    return session.emit(found)


def _remove_expired(session: Session) -> int:
    given, until_ms = session.args, None
    if given.until is not None:
        parse = parse_end if duration_s(given.until) is None else parse_time
        until_ms = parse("--until", given.until, time.time_ns() // 1_000_000)
    return session.emit(remove_expired(session.call_batch, given.group, until_ms))


def _entry_fields(session: Session) -> dict[str, Any]:
    """The arguments of `list_add`. A time zone is sent with its POSIX rule, because the daemon's
    machine may have no zone files."""
    given, terms = session.args, _flag_terms(session)
    entry: dict[str, Any] = {"plate": session.plate, "access": "deny" if given.deny else None}
    entry |= {"until_ms": _until_ms(session), "valid_from_ms": terms.from_ms}
    for name in ("group", "reason", "days", "hours", "permit", "holder", "only_group"):
        entry[name] = getattr(given, name)
    needs_zone = bool(given.zone) if given.merge else terms.is_weekly
    if needs_zone:
        entry["zone"] = stored_zone(terms.zone, os.environ)
    entry |= {"replace": given.replace or None, "keep_rest": given.keep_rest or None}
    if given.merge:
        bounds = {"until": given.until, "valid_from": getattr(given, "from")}
        cleared = [name for name, text in bounds.items() if text == ""]
        entry |= {"merge": True, "clear": ",".join(cleared) or None}
    return {name: value for name, value in entry.items() if value is not None}


def _flag_terms(session: Session) -> Terms:
    """The terms that were given as flags."""
    given = session.args
    start, now_ms = getattr(given, "from"), time.time_ns() // 1_000_000
    has_no_start = start is None or (given.merge and start == "")
    return Terms(
        None if has_no_start else parse_start("--from", start, now_ms),
        _parsed("--days", parse_days, given.days),
        _parsed("--hours", parse_hours, given.hours),
        given.zone or "",
        given.permit or "",
        given.holder or "",
    )


def _parsed(flag: str, parse: Callable[[str], str], text: str | None) -> str:
    try:
        return parse(text or "")
    except ValueError as error:
        raise UsageError(f"{flag}: {error}") from None


def _until_ms(session: Session) -> int | None:
    text = session.args.until
    if text is None or (session.args.merge and not text):
        return None
    return parse_end("--until", text, time.time_ns() // 1_000_000)


# --- files ---------------------------------------------------------------------------------------


def _import(session: Session) -> int:
    given = session.args
    given.file = given.plate
    flags = PlateRow(
        0, "", None, _until_ms(session), given.group, given.reason, _flag_terms(session)
    )
    now_ms = time.time_ns() // 1_000_000
    flagged = frozenset(it for it in KNOWN_PLATES.fields if vars(given).get(it) is not None)
    options = ReadOptions(
        given.file, given.encoding, given.dates, given.choices, given.deny, flags, flagged
    )
    with open_file(given.file) as source:
        size_of(source)
        try:
            known = KnownList(source, options, now_ms)
        except UsageError as error:
            refusal = Trouble(ErrorCode.USAGE, str(error), error.hint)
            report(session.err, session.wants_json, refusal, is_whole=True)
            return exit_status(refusal.code)
    present = session.call_batch("list", {})
    trouble = present if isinstance(present, Trouble) else None
    entries = [] if isinstance(present, Trouble) else present["items"]
    plan = ImportPlan(known, entries, now_ms, given.group if given.replace else None)
    warnings = plan.warnings
    summary = {} if trouble else plan.summary()
    if trouble is not None and given.dry_run:
        warnings.append(f"the file was not compared with the present list: {trouble.reason}")
        trouble = None
    if not session.wants_json:
        _print_format(session, known)
        session.warn(warnings, _column_hints(known), is_whole=True)
        for line in change_lines(summary) if summary else ():
            print(message(line), file=session.err)
    tally = Tally()
    for row in plan.left_out:
        if isinstance(row, BadRow):
            tally.fail(row)
        else:
            tally.skip(*row)
    if given.dry_run:
        tally.readable = sum(len(it.lines) for it in plan.writes)
    elif trouble is None:
        trouble = _remove_all(session, plan) or _send_all(session, plan, tally)
    body = tally.body()
    if session.wants_json:
        body |= summary
        body["warnings"] = [*warnings, *body["warnings"]]
        if remarks := remarks_of(body["warnings"]):
            body["remarks"] = list(map(to_fields, remarks))
        body["understood"] = {
            "form": known.form,
            "columns": known.columns,
            "unused": list(known.unused),
        }
    phrases = Phrases("plate", "the list was not changed", "unchanged entries are skipped")
    return summarise(session, tally, body, trouble, phrases)


def _column_hints(known: KnownList) -> list[str]:
    """The hint for the warning about unused columns: the flags that would read those columns."""
    if known.advice:
        return ["; ".join(known.advice)]
    flags = [column_flag(field, "COLUMN") for field in JOINED if field not in known.columns]
    return (
        [f"to keep a name or a note, add {' or '.join(flags)}"] if known.offered and flags else []
    )


def _print_format(session: Session, known: KnownList) -> None:
    """Print the detected format and the first row."""
    rows = known.rows
    count = "1 row" if len(rows) == 1 else f"{len(rows)} rows"
    if denied := sum(1 for row in rows if isinstance(row, PlateRow) and row.is_denied):
        count += f" ({denied} denied)"
    if known.without_car:
        count += f", {len(known.without_car)} without a car"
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


def _remove_all(session: Session, plan: ImportPlan) -> Trouble | None:
    for plate, period_ms in plan.removals:
        period = {} if period_ms is None else {"period_ms": period_ms}
        answer = session.call_batch("list_remove", {"plate": plate, **period})
        if isinstance(answer, Trouble) and answer.code != ErrorCode.NOT_LISTED:
            return answer
    return None


def _send_all(session: Session, plan: ImportPlan, tally: Tally) -> Trouble | None:
    """Send the plates in batches, with all periods of a plate in one request. Returns the error
    that stopped the import, if any."""

    def size_text(plate: tuple[PlannedPlate, list[SentRow]]) -> str:
        """A text that is as long as the encoded rows of this plate."""
        _, rows = plate
        return (" " * ROW_BYTES).join(map(texts_of, rows))

    plates = ((planned, _wire_rows(plan, planned)) for planned in plan.writes)
    periods_max = max((len(planned.after) for planned in plan.writes), default=1)
    for batch in in_batches(plates, size_text, periods_max):
        answer = session.call_batch(
            "list_rows", {"rows": [row for _, rows in batch for row in rows]}
        )
        if isinstance(answer, Trouble):
            return answer
        tally.node = answer["node"]
        for warning in _beyond_plan(answer):
            tally.warn(warning)
        failed = {it["line"]: it["reason"] for it in answer["failed"]}
        for planned, _ in batch:
            for line in planned.lines:
                if reason := failed.get(planned.lines[0]):
                    tally.fail(BadRow(line, reason))
                elif planned.before == planned.after:
                    tally.skip(line, "the entry is unchanged")
                else:
                    tally.accepted += 1
    return None


def _beyond_plan(answer: Document) -> list[str]:
    """The daemon's warnings, without those that the import plan has printed already."""
    warnings = answer.get("warnings", ())
    if "remarks" not in answer:  # Version 0.4.0 or older sends no codes.
        return [
            it for it in warnings if not it.startswith(("the request lifts", "the request takes"))
        ]
    codes = (
        "denial_lifted",
        "access_shortened",
        "also_removed",
        "details_replaced",
        "plates_expired",
        "dates_changed",
        "holder_has_others",
    )
    coded = {it["text"]: Coded(it["text"], it["code"], **it["values"]) for it in answer["remarks"]}
    found = (coded.get(it, it) for it in warnings)
    return [it for it in found if code_of(it) not in codes]


def _wire_rows(plan: ImportPlan, planned: PlannedPlate) -> list[SentRow]:
    """The rows of `list_rows` for one plate, one for each period. Several periods are sent in the
    long form of a row, so that version 0.3.0 refuses them. That version would accept rows of the
    short form, but keep only the last period."""
    line, plate = planned.lines[0], planned.plate
    periods = [it._replace(zone=it.zone and plan.stored_zone(it.zone)) for it in planned.after]
    if len(periods) > 1:
        return [(line, plate, *period.known_values) for period in periods]
    return [
        listed_row(line, plate, it.is_denied, it.until_ms, it.group, it.reason, it.terms)
        for it in periods
    ]
