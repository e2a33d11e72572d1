"""`watch`: follows a daemon's events live, printing them or running a hook for each.

It starts at the next event, or resumes at the sequence number in ``--from``. A slow reader never
blocks the daemon: its events wait in the daemon's journal.
"""

import os
from collections.abc import Callable, Sequence

from parkingd.cli.commands.event_lines import EventLines, chosen_types
from parkingd.cli.commands.hooks import Hook
from parkingd.cli.session.ctl_session import EXIT_DONE, EXIT_INTERRUPTED, EXIT_NO, Session
from parkingd.client.operations.journal_pages import JournalPages, Page, Selection, missed_event
from parkingd.formats.documents.document_values import Document
from parkingd.system.exit_signals import exit_on_termination


def run_watch(session: Session) -> int:
    """Run the command and return the exit status."""
    args = session.args
    chosen = Selection(chosen_types(args.types), args.plate)
    hook = None
    if args.program is not None:
        hook = Hook(args.program, args.kill_after, os.environ, session.note)
    session.connect()
    journal = JournalPages(session, chosen, args.reconnect)
    try:
        after = journal.end() if args.first is None else max(0, args.first - 1)
        if hook is not None:
            return _run_hook(session, journal, after, hook)
        lines = EventLines("jsonl" if session.wants_json else session.output, session.wants_colour)
        session.write(lines.header())
        return follow_lines(session, journal, after, lines, args.count)
    except KeyboardInterrupt:
        return EXIT_INTERRUPTED  # Ctrl-C is the normal way to stop, so no message is printed.
    except BrokenPipeError:
        return EXIT_DONE


def follow_lines(
    session: Session, journal: JournalPages, after: int, lines: EventLines, count: int | None = None
) -> int:
    """Print new events as they arrive, and return the exit status. Raises BrokenPipeError once
    they are no longer read."""

    def write_events(events: Sequence[Document]) -> bool:
        session.write(lines.lines(events))
        session.out.flush()
        session.require_reader()
        return True

    session.out.flush()
    return _follow(session, journal, after, count, write_events, lines.form == "jsonl")


def _run_hook(session: Session, journal: JournalPages, after: int, hook: Hook) -> int:
    stops: bool = session.args.stop_on_error

    def run(events: Sequence[Document]) -> bool:
        for event in events:
            if not hook.run(event) and stops:
                session.note("stopped", f"to resume at this event: --from {event['seq']}")
                return False
        return True

    assert session.endpoint is not None
    hook.set_endpoint(session.endpoint)
    journal.watches_output = False
    try:
        with exit_on_termination():
            status = _follow(session, journal, after, session.args.count, run, emit_gaps=False)
    finally:
        if hook.failures:
            session.note("hook_failures", f"{hook.failures} of {hook.runs} runs failed")
    return EXIT_NO if hook.failures and status == EXIT_DONE else status


def _follow(
    session: Session,
    journal: JournalPages,
    after: int,
    count: int | None,
    consume: Callable[[Sequence[Document]], bool],
    emit_gaps: bool,
) -> int:
    """Pass new events to ``consume`` until it returns False or ``count`` events have come.

    ``emit_gaps``: missed events are passed on as one synthetic event. Otherwise they are reported
    on standard error.
    """
    for page in journal.follow(after):
        if page.missed and emit_gaps:
            consume([missed_event(page)])
        elif page.missed:
            session.note("missed", *gap_message(page))
        events = page.events if count is None else page.events[:count]
        if not consume(events):
            return EXIT_NO
        if count is not None:
            count -= len(events)
            if count == 0:
                return EXIT_DONE
    raise AssertionError("following a journal ends only with an error")


def gap_message(page: Page) -> tuple[str, str]:
    """The message and the hint for a gap in the journal."""
    first, last = page.after + 1, page.after + page.missed
    return f"missed {page.missed} events, {first} to {last}", "the journal no longer has them"
