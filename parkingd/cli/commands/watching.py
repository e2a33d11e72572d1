"""`watch`: follows a daemon's events live, printing them or running a hook for each.

It starts at the next event, or resumes at the position in ``--from``. A slow reader never
blocks the daemon: its events wait in the daemon's journal.
"""

import os
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from parkingd.cli.commands.event_lines import EventLines, chosen_types
from parkingd.cli.commands.hooks import Hook
from parkingd.cli.session.ctl_session import EXIT_DONE, EXIT_INTERRUPTED, EXIT_NO, Session
from parkingd.client.operations.event_stream import MISSED, follow
from parkingd.client.operations.journal_pages import JournalPages, Selection
from parkingd.formats.documents.document_values import Document
from parkingd.protocol.values.cursors import Cursor
from parkingd.system.exit_signals import exit_on_termination

type Pages = Iterable[list[Document]]

_CAUSES: Final = {
    "snapshot": "the node has caught up by a snapshot",
    "new_database": "the node's database was restored or replaced",
    "expired": "the journal no longer has that time",
    "other_node": "the position belongs to another journal",
}
"""Why an unknown number of events may be missing, by the ``reason`` of the event ``missed``."""


def run_watch(session: Session) -> int:
    """Run the command and return the exit status."""
    args = session.args
    chosen = Selection(chosen_types(args.types), args.plate)
    hook = None
    if args.program is not None:
        hook = Hook(args.program, args.kill_after, os.environ, session.note)
    session.connect()
    journal = JournalPages(session, chosen)
    try:
        start: Cursor = args.first or journal.end().end
        pages = follow(journal, start, args.reconnect)
        if hook is not None:
            journal.watches_output = False
            return _run_hook(session, pages, start, hook)
        lines = EventLines("jsonl" if session.wants_json else session.output, session.wants_colour)
        session.write(lines.header())
        return follow_lines(session, pages, lines, args.count)
    except KeyboardInterrupt:
        return EXIT_INTERRUPTED  # Ctrl-C is the normal way to stop, so no message is printed.
    except BrokenPipeError:
        return EXIT_DONE


def follow_lines(
    session: Session, pages: Pages, lines: EventLines, count: int | None = None
) -> int:
    """Print new events as they arrive, and return the exit status. Raises BrokenPipeError once
    they are no longer read."""
    session.out.flush()
    for events in _limited(pages, count):
        if lines.form != "jsonl":
            events = list(_noting_missed(session, events))
        session.write(lines.lines(events))
        session.out.flush()
        session.require_reader()
    return EXIT_DONE


def _run_hook(session: Session, pages: Pages, start: Cursor, hook: Hook) -> int:
    position = start
    try:
        with exit_on_termination():
            for events in _limited(pages, session.args.count):
                assert session.endpoint is not None
                hook.set_endpoint(session.endpoint)
                for event in _noting_missed(session, events):
                    if not hook.run(event) and session.args.stop_on_error:
                        where = session.resume_flag(position, event["seq"])
                        session.note("stopped", f"to resume at this event: {where}")
                        return EXIT_NO
                    if "cursor" in event:
                        position = Cursor.parse(event["cursor"], "cursor")
    finally:
        if hook.failures:
            session.note("hook_failures", f"{hook.failures} of {hook.runs} runs failed")
    return EXIT_NO if hook.failures else EXIT_DONE


def _limited(pages: Pages, count: int | None) -> Iterator[list[Document]]:
    """The pages up to the event number ``count``. An event of the type `MISSED` does not count."""
    for events in pages:
        if count is not None:
            for index, event in enumerate(events):
                count -= event["type"] != MISSED
                if count == 0:
                    yield events[: index + 1]
                    return
        yield events


def _noting_missed(session: Session, events: Sequence[Document]) -> Iterator[Document]:
    """The events, except those of the type `MISSED`, which are reported on standard error."""
    for event in events:
        if event["type"] == MISSED:
            note_missed(session, event)
        else:
            yield event


def note_missed(session: Session, missed: Document) -> None:
    """Report an event of the type `MISSED` on standard error."""
    if count := missed["count"]:
        text = f"missed {count} events, {missed['first']} to {missed['seq']}"
        session.note(MISSED, text, "the journal no longer has them")
    else:
        cause = _CAUSES.get(missed["reason"], missed["reason"])
        text = f"events up to {missed['seq']} may be missing, because {cause}"
        session.note(MISSED, text, "`log --shared` lists the cars that the nodes still have")
