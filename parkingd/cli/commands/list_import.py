"""``list import``: applies a file to the list of known plates.

Importing is idempotent: a plate whose entry is unchanged is skipped.
"""

from __future__ import annotations

import time

from parkingd.cli.commands.list_reading import show_reading, understood
from parkingd.cli.commands.row_tally import Phrases, Tally, summarise
from parkingd.cli.session.ctl_session import Session, exit_status, report
from parkingd.cli.text.error_text import message
from parkingd.cli.text.list_changes import change_lines
from parkingd.client.control.client import Trouble
from parkingd.core.remarks import Coded, code_of
from parkingd.errors import UsageError
from parkingd.formats.documents.document_values import Document
from parkingd.formats.documents.documents import to_fields
from parkingd.formats.lists.choices import KNOWN_PLATES
from parkingd.formats.lists.import_rows import ROW_BYTES, SentRow, in_batches, listed_row, texts_of
from parkingd.formats.lists.known_list import KnownList, PlateRow, ReadOptions
from parkingd.formats.lists.known_plan import ImportPlan, PlannedPlate
from parkingd.formats.lists.records import BadRow
from parkingd.formats.lists.source_file import open_file, size_of
from parkingd.protocol.api.json_forms import remarks_of
from parkingd.protocol.api.outcomes import ErrorCode


def import_list(session: Session, flags: PlateRow) -> int:
    """Import the file and return the exit status. ``flags``: the values for empty cells."""
    given = session.args
    given.file = given.plate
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
        show_reading(session, known, warnings)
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
        body["understood"] = understood(known)
    phrases = Phrases("plate", "the list was not changed", "unchanged entries are skipped")
    return summarise(session, tally, body, trouble, phrases)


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
