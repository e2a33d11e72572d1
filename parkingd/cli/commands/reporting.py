"""`report`: the traffic of each hour, day, month or group, as a table, JSON or CSV."""

from datetime import datetime

from parkingd.cli.session.ctl_session import EXIT_DONE, EXIT_INTERRUPTED, Session
from parkingd.cli.text.report_table import GROUP_COLUMNS
from parkingd.cli.text.times import local_time, parse_time
from parkingd.client.answers import GroupReport
from parkingd.client.operations.traffic_report import report
from parkingd.client.records import answer_to, as_document
from parkingd.errors import UsageError
from parkingd.formats.documents.document_values import ms_of
from parkingd.formats.documents.spreadsheet import csv_line
from parkingd.system.clock import wall_ms


def run_report(session: Session) -> int:
    """Run the command and return the exit status. Raises UsageError."""
    args = session.args
    now_ms = wall_ms()
    since_ms, until_ms = (
        None if text is None else parse_time(flag, text, now_ms)
        for flag, text in (("--since", args.since), ("--until", args.until))
    )
    if since_ms is not None and since_ms >= (now_ms if until_ms is None else until_ms):
        raise UsageError(
            "--until is not later than --since", "give an earlier --since or a later --until"
        )
    try:
        if args.by == "group":
            return _report_groups(session, since_ms, until_ms)
        found = report(session.call, args.by, since_ms, until_ms, each_gate=args.each_gate)
    except KeyboardInterrupt:
        return EXIT_INTERRUPTED
    if since_ms is not None and found.known_since and since_ms < ms_of(found.known_since):
        _note_beginning(session, found.known_since)
    if args.format != "csv":
        return session.emit(as_document(found))
    rows = list(map(as_document, found))
    session.write([",".join(rows[0] if rows else ["begins", "entries", "exits", "denied"])])
    session.write(",".join(map(_cell, row.values())) for row in rows)
    return EXIT_DONE


def _report_groups(session: Session, since_ms: int | None, until_ms: int | None) -> int:
    if session.args.each_gate:
        raise UsageError("--each-gate does not apply to --by group", "omit one of them")
    period = {"since_ms": since_ms, "until_ms": until_ms}
    args = {key: it for key, it in period.items() if it is not None}
    found = answer_to(GroupReport, session.call, "group_report", args)
    if known := found.known_since:
        _note_beginning(session, known)
    if upgraded := found.groups_since:
        text = f"cars that came before {local_time(upgraded)} may lack their group"
        session.note("groups_since", text, "a node did not record groups before its upgrade")
    if session.args.format != "csv":
        return session.emit(as_document(found))
    session.write([csv_line(GROUP_COLUMNS)])
    session.write(csv_line(_cell(getattr(row, it)) for it in GROUP_COLUMNS) for row in found.items)
    return EXIT_DONE


def _note_beginning(session: Session, known_since: datetime) -> None:
    known = known_since.astimezone()
    text = f"this node has no data before {known.isoformat(' ', 'minutes')}"
    session.note("known_since", text, "a node that has just joined may get more")


def _cell(value: object) -> str:
    return "" if value is None else str(value)
