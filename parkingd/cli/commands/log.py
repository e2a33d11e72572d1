"""`log`: past events as a table, CSV or JSON lines.

The events come from:

- by default, the node's own journal;
- with ``--shared``, the combined journal of all nodes;
- for one plate, the node's own journal plus the events that only other nodes have recorded.

Pages are streamed, so memory holds only one page, the newest `--limit` events, or the events of one
plate. A note on standard error says if the journal does not cover the selected period.
"""

from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from operator import itemgetter
from typing import Any

from parkingd.cli.commands.event_lines import EventLines, chosen_types
from parkingd.cli.commands.watching import follow_lines, note_missed
from parkingd.cli.grammar.journal_arguments import RECONNECT_S
from parkingd.cli.session.ctl_session import EXIT_DONE, EXIT_INTERRUPTED, Session
from parkingd.cli.text.times import local_time, parse_time
from parkingd.client.control.codes import CODE_STORAGE_FAILED
from parkingd.client.errors import Error
from parkingd.client.operations.asking import Ask
from parkingd.client.operations.event_stream import follow, with_missed
from parkingd.client.operations.journal_pages import JournalPage, JournalPages, Selection
from parkingd.client.operations.past_pages import newest_past, past_pages
from parkingd.errors import UsageError
from parkingd.formats.documents.document_values import Document
from parkingd.system.clock import wall_ms

type _Pages = Iterable[list[Document]]


class _Coverage:
    """Learns from the responses whether the result is partial."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._known_since: str | None = None
        self._hint = ""
        self._is_copying = False

    def take_own(self, page: JournalPage) -> None:
        """Note what a page of the node's own journal covers."""
        if page.known_since:
            self._known_since = page.known_since
            self._hint = "if this node has joined later, `log --shared` has earlier events"

    def ask_shared(
        self,
        verb: str,
        args: dict[str, Any],
        take_items: Callable[[list[Document]], None] | None = None,
    ) -> Document:
        """Read a page of the combined journal, which reaches back at least as far as the node's own
        journal."""
        page = self._session.call_batch(verb, args, take_items)
        self._known_since, self._hint = page.get("known_since"), ""
        self._is_copying |= page.get("is_copying", False)
        return page

    def note(self) -> None:
        """Say what the result may lack."""
        if self._known_since:
            since = self._known_since if self._session.wants_json else local_time(self._known_since)
            text = f"the journal begins at {since}, after the start of the selected period"
            self._session.note("known_since", text, self._hint)
        if self._is_copying:
            text = "events may be missing, because this node is still copying the journal"
            self._session.note("copying", text, "`wait --for past` waits for the copy")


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
    session.connect()
    form = args.format or ("jsonl" if session.wants_json else session.output)
    lines = EventLines(form, session.wants_colour, has_seq=not args.shared)
    try:
        if args.shared:
            coverage = _Coverage(session)
            return _write(session, lines, _shared_pages(session, chosen, coverage), coverage)
        return _list_journal(session, lines, chosen)
    except KeyboardInterrupt:
        return EXIT_INTERRUPTED
    except BrokenPipeError:
        return EXIT_DONE


def _list_journal(session: Session, lines: EventLines, chosen: Selection) -> int:
    args = session.args
    journal = JournalPages(session, chosen)
    end = journal.end()
    journal.corrects_times = lines.form != "jsonl"
    coverage = _Coverage(session)
    pages: _Pages = _own_pages(session, journal, end, coverage)
    is_story = chosen.plate is not None and not (args.local or args.follow)
    if is_story:
        pages = [_with_copies(session, chosen, pages, coverage, is_table=lines.form == "table")]
    if (status := _write(session, lines, pages, coverage)) != EXIT_DONE:
        return status
    if args.follow:
        journal.corrects_times = False
        return follow_lines(session, follow(journal, end.end, RECONNECT_S), lines)
    if not (is_story or args.local) and lines.form == "table" and session.out.isatty():
        with suppress(Error):
            if _copies(session.call_batch, chosen, 1):
                text = "other nodes have recorded events that this journal lacks"
                session.note("shared", text, "`log --shared` lists the events of all nodes")
    return EXIT_DONE


def _own_pages(
    session: Session, journal: JournalPages, end: JournalPage, coverage: _Coverage
) -> Iterator[list[Document]]:
    """The events up to ``end``."""
    limit: int | None = session.args.limit
    for page in journal.pages(0, end) if limit is None else journal.newest(limit, end):
        if page.missed and page.start.seq:  # A gap before the first page is normal expiry.
            note_missed(session, with_missed(page._replace(holes=()))[0])
        coverage.take_own(page)
        yield page.events


def _shared_pages(session: Session, chosen: Selection, coverage: _Coverage) -> _Pages:
    limit = session.args.limit
    only = {"gate": session.args.gate, "manual": session.args.manual or None}
    if limit is None:
        return past_pages(coverage.ask_shared, chosen, None, order="oldest", **only)
    return [newest_past(coverage.ask_shared, chosen, limit, **only)]


def _copies(ask: Ask, chosen: Selection, limit: int | None) -> list[Document]:
    """The events that this node has only as copies from the journals of other nodes. Empty for an
    ephemeral node."""
    try:
        return newest_past(ask, chosen, limit, only_copies=True)
    except Error as error:
        if error.code != CODE_STORAGE_FAILED:
            raise
        return []


def _with_copies(
    session: Session, chosen: Selection, pages: _Pages, coverage: _Coverage, *, is_table: bool
) -> list[Document]:
    """Merge this node's journal with the events that only other nodes have recorded (``seq`` 0).
    A table is ordered by time. Programs rely on a ``seq`` that never falls, so they get the events
    of other nodes first."""
    own = [event for page in pages for event in page]
    limit: int | None = session.args.limit
    copies = _copies(coverage.ask_shared, chosen, limit)
    requests = {(it["type"], it["request"]) for it in own if "request" in it}
    copies = [
        it | {"kind": "Event", "seq": 0}
        for it in copies
        if (it["type"], it.get("request")) not in requests
    ]
    if not copies:
        return own
    newest = sorted(copies + own, key=itemgetter("time"))[-(limit or 0) :]
    return newest if is_table else sorted(newest, key=itemgetter("seq"))


def _write(session: Session, lines: EventLines, pages: _Pages, coverage: _Coverage) -> int:
    """Write the events, and return the exit status. Raises BrokenPipeError without a reader."""
    has_header = False
    for events in pages:
        if not has_header and (events or lines.form != "table"):
            has_header = True
            lines.widen_for(events)
            session.write(lines.header())
        session.write(lines.lines(events))
        session.require_reader()
    if not has_header:
        session.write(lines.header() if session.args.follow else ["(none)"])
    coverage.note()
    return EXIT_DONE
