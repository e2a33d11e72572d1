"""`log`: the events in a daemon's journal, as a table, CSV or JSON lines, page by page.

Pages are streamed, so memory holds only one page, or the newest `--limit` events.
"""

from __future__ import annotations

from parkingd.adapters.client import Trouble
from parkingd.adapters.ctl_client.journal_pages import JournalPages, Selection
from parkingd.adapters.system.clock import wall_ms
from parkingd.cli.commands.event_lines import EventLines, chosen_types
from parkingd.cli.commands.watching import follow_lines, gap_message
from parkingd.cli.grammar.journal_arguments import RECONNECT_S
from parkingd.cli.session.ctl_session import EXIT_DONE, EXIT_INTERRUPTED, Session
from parkingd.cli.text.times import parse_time
from parkingd.errors import UsageError


def run_log(session: Session) -> int:
    """Run the command and return the exit status. Raises UsageError."""
    args = session.args
    now_ms = wall_ms()
    since_ms, until_ms = (
        None if text is None else parse_time(flag, text, now_ms)
        for flag, text in (("--since", args.since), ("--until", args.until))
    )
    if since_ms is not None and until_ms is not None and since_ms >= until_ms:
        raise UsageError(
            "--until is not later than --since", "give an earlier --since or a later --until"
        )
    chosen = Selection(chosen_types(args.types), args.plate, since_ms, until_ms)
    client = session.connect()
    if isinstance(client, Trouble):
        return session.fail(client)
    journal = JournalPages(session, chosen, RECONNECT_S)
    form = args.format or ("jsonl" if session.wants_json else session.output)
    lines = EventLines(form, session.wants_colour)
    try:
        last = journal.end()
        if isinstance(last, Trouble):
            return session.fail(last)
        journal.corrects_times = form != "jsonl"
        trouble = _list(session, journal, lines, last)
        journal.corrects_times = False
        if trouble is not None:
            return session.fail(trouble)
        return follow_lines(session, journal, last, lines) if args.follow else EXIT_DONE
    except KeyboardInterrupt:
        return EXIT_INTERRUPTED


def _list(session: Session, journal: JournalPages, lines: EventLines, last: int) -> Trouble | None:
    """Write the events up to sequence number ``last``."""
    limit: int | None = session.args.limit
    pages = journal.pages(0, last) if limit is None else journal.newest(limit, last)
    is_table = lines.form == "table"
    has_header = False
    for page in pages:
        if isinstance(page, Trouble):
            return page
        if page.missed and page.after:  # A gap before the first page is normal expiry.
            session.note("missed", *gap_message(page))
        if not has_header and (page.events or not is_table):
            has_header = True
            lines.widen_for(page.events)
            session.write(lines.header())
        session.write(lines.lines(page.events))
    if not has_header:
        session.write(lines.header() if session.args.follow else ["(none)"])
    return None
