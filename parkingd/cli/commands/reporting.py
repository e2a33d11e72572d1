"""`report`: entries, exits, denied cars, the peak and the mean stay of each hour or day.

The daemon keeps counts per quarter of an hour, for a year longer than its journal. If it has none
(version 0.1.0, or a daemon without a data directory), the report is computed from its journal.
"""

from __future__ import annotations

from datetime import datetime
from itertools import starmap
from typing import Any

from parkingd.adapters.client import Trouble
from parkingd.adapters.ctl_client.journal_pages import JournalPages, Selection
from parkingd.adapters.documents.car_events import QUARTER_MS, RECOUNTED
from parkingd.adapters.documents.document_values import rfc3339
from parkingd.adapters.documents.quarters import GateCount, LotCount, Quarters, quarters_of
from parkingd.adapters.system.clock import wall_ms
from parkingd.cli.commands.traffic import COUNTED, DAY, counted
from parkingd.cli.session.ctl_session import EXIT_DONE, EXIT_INTERRUPTED, Session, local_document
from parkingd.cli.text.times import parse_time
from parkingd.errors import UsageError
from parkingd.protocol.api.outcomes import ErrorCode


def run_report(session: Session) -> int:
    """Run the command and return the exit status. Raises UsageError."""
    args = session.args
    now_ms = wall_ms()
    since_ms = parse_time("--since", args.since or ("30d" if args.by == DAY else "today"), now_ms)
    until_ms = now_ms if args.until is None else parse_time("--until", args.until, now_ms)
    if since_ms >= until_ms:
        raise UsageError(
            "--until is not later than --since", "give an earlier --since or a later --until"
        )
    client = session.connect()
    if isinstance(client, Trouble):
        return session.fail(client)
    try:
        lot = session.call("lot", {})
        if isinstance(lot, Trouble):
            return session.fail(lot)
        found = _counts(session, since_ms)
    except KeyboardInterrupt:
        return EXIT_INTERRUPTED
    if isinstance(found, Trouble):
        return session.fail(found)
    quarters, known_ms = found
    since, until = (datetime.fromtimestamp(ms / 1_000).astimezone() for ms in (since_ms, until_ms))
    reported = {each.quarter for each in quarters.gates} | {each.quarter for each in quarters.lot}
    first_ms = min(reported) * QUARTER_MS if reported else None
    if first_ms is not None:
        known_ms = min(known_ms, first_ms)
    begins_ms = known_ms if args.since or first_ms is None else first_ms
    if since_ms < begins_ms:
        since = datetime.fromtimestamp(begins_ms / 1_000).astimezone()
        if args.since:
            text = f"this node has no data before {since.isoformat(' ', 'minutes')}"
            session.note("known_since", text, "a node that has run longer may have more")
    periods = counted(
        quarters,
        args.by,
        inside=int(lot["inside"]),
        since=since,
        until=until,
        each_gate=args.each_gate,
    )
    rows = [period.row() for period in periods]
    if args.format == "csv":
        columns = list(rows[0]) if rows else ["begins", "entries", "exits", "denied"]
        session.write([",".join(columns)])
        session.write(",".join(map(_cell, row.values())) for row in rows)
    else:
        kind = "GateReport" if args.each_gate else "Report"
        known_since = rfc3339(known_ms) if known_ms else None
        body = {"by": args.by, "known_since": known_since, "items": rows}
        session.show(local_document(kind, body, lot["node"]))
    return EXIT_DONE


def _counts(session: Session, since_ms: int) -> tuple[Quarters, int] | Trouble:
    """The quarter-hour counts from ``since_ms`` to now, and the time at which the node began
    counting (0 if unknown).
    """
    gates: list[GateCount] = []
    lot: list[LotCount] = []
    while True:
        answer = session.call("counts", {"since_ms": since_ms})
        if isinstance(answer, Trouble):
            if answer.code not in (ErrorCode.USAGE, ErrorCode.STORAGE_FAILED):
                return answer
            events = _events(session, since_ms)
            return events if isinstance(events, Trouble) else (quarters_of(events), 0)
        gates += starmap(GateCount, answer["gates"])
        lot += starmap(LotCount, answer["lot"])
        if answer["next_ms"] is None:
            return Quarters(gates, lot), answer["known_ms"] or 0
        since_ms = answer["next_ms"]


def _events(session: Session, since_ms: int) -> list[dict[str, Any]] | Trouble:
    """The journal events from ``since_ms`` to now that a report counts."""
    journal = JournalPages(session, Selection(COUNTED, since_ms=since_ms))
    journal.corrects_times = True
    last = journal.end()
    if isinstance(last, Trouble) and last.code == ErrorCode.USAGE:  # A 0.1.0 daemon.
        first = tuple(kind for kind in COUNTED if kind != RECOUNTED)
        journal = JournalPages(session, Selection(first, since_ms=since_ms))
        last = journal.end()
    if isinstance(last, Trouble):
        return last
    found: list[dict[str, Any]] = []
    for page in journal.pages(0, last):
        if isinstance(page, Trouble):
            return page
        found += [
            {key: event.get(key) for key in ("time", "type", "gate", "stay_s")}
            | {key: event[key] for key in ("closed", "more") if key in event}
            for event in page.events
        ]
    return found


def _cell(value: object) -> str:
    return "" if value is None else str(value)
