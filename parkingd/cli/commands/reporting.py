"""`report`: the traffic of each hour, day or month, as a table, JSON or CSV."""

from __future__ import annotations

from datetime import datetime

from parkingd.cli.session.ctl_session import EXIT_DONE, EXIT_INTERRUPTED, Session
from parkingd.cli.text.times import parse_time
from parkingd.client.control.client import Trouble
from parkingd.client.operations.traffic_report import report
from parkingd.errors import UsageError
from parkingd.formats.documents.document_values import rfc3339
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
        found = report(session.call, args.by, since_ms, until_ms, each_gate=args.each_gate)
    except KeyboardInterrupt:
        return EXIT_INTERRUPTED
    if isinstance(found, Trouble):
        return session.fail(found)
    if since_ms is not None and rfc3339(since_ms) < (found["known_since"] or ""):
        known = datetime.fromisoformat(found["known_since"]).astimezone()
        text = f"this node has no data before {known.isoformat(' ', 'minutes')}"
        session.note("known_since", text, "a node that has just joined may get more")
    if args.format != "csv":
        return session.emit(found)
    rows = found["items"]
    session.write([",".join(rows[0] if rows else ["begins", "entries", "exits", "denied"])])
    session.write(",".join(map(_cell, row.values())) for row in rows)
    return EXIT_DONE


def _cell(value: object) -> str:
    return "" if value is None else str(value)
