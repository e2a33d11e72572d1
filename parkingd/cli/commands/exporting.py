"""``export``: the vehicles or the event log, page by page, as CSV or JSON lines.

An event is dropped from the event log once every member has saved it, so in a healthy cluster the
log is empty after a few seconds. The command then points to ``log``, which keeps events longer.
Pages are streamed, so a million rows take no more memory than one page.
"""

import json
import time
from collections.abc import Iterator
from typing import Final

from parkingd.cli.session.ctl_session import EXIT_DONE, Session
from parkingd.client.control.client import daemon_s, items_of
from parkingd.client.operations.export import csv_header, csv_row, unlisted_cars, vehicle_row
from parkingd.formats.control.control_wire import ReplyPage
from parkingd.formats.documents.document_values import API, rfc3339

_EMPTY_LOG: Final = (
    "empty_log",
    "the event log is empty: every member has saved all events",
    "`parkingd-ctl log --format csv` lists past events",
)


def run_export(session: Session) -> int:
    """Run the command and return the exit status."""
    chosen = session.args.format or ("jsonl" if session.output in ("json", "jsonl") else "csv")
    is_log, is_csv = session.args.log, chosen == "csv"
    header = [csv_header(is_log=is_log)] if is_csv else []
    unlisted = [] if is_log else unlisted_cars(session.call_batch)
    client = session.connect()
    id_ = client.send("log" if session.args.log else "vehicles", {}, daemon_s(session.timeout_s))
    count = 0
    while True:
        page = client.page(id_, time.monotonic() + session.timeout_s)
        session.write(header)
        header = []
        session.write(
            (csv_row(item, is_log=is_log) for item in items_of(page))
            if is_csv
            else _json_lines(page)
        )
        if not session.is_read():
            return EXIT_DONE
        count += len(page.body.get("rows", ()))
        if page.last:
            session.write(
                csv_row(it, is_log=False) if is_csv else json.dumps(vehicle_row(it), sort_keys=True)
                for it in unlisted
            )
            if session.args.log and not count:
                session.note(*_EMPTY_LOG)
            session.warn(page.body.get("warnings", ()))
            return EXIT_DONE


def _json_lines(page: ReplyPage) -> Iterator[str]:
    """Format each item as a JSON line. An event has the envelope, as in ``watch``; a car has
    none."""
    shared = {"api": API, "kind": "Event", "node": page.node, "at": rfc3339(page.at_ms)}
    for item in items_of(page):
        row = shared | item if page.kind == "EventList" else vehicle_row(item)
        yield json.dumps(row, sort_keys=True)
