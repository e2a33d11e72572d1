"""Counts the outcomes of imported rows, and keeps the first failures with their line numbers.

Both `import` and `list import` report their result through this module.
"""

from collections.abc import Iterable, Iterator
from typing import Any, Final, NamedTuple

from parkingd.cli.session.ctl_session import EXIT_DONE, EXIT_NO, Session, local_document, report
from parkingd.cli.text.error_text import message
from parkingd.client.answers import ImportResult, SkippedRows
from parkingd.client.control.codes import CODE_USAGE
from parkingd.client.control.retries import SAID
from parkingd.client.errors import Error
from parkingd.client.records import as_document
from parkingd.formats.lists.questions import FileQuestions
from parkingd.formats.lists.records import BadRow, SkippedRow, shortened

FAILURES_SHOWN_MAX: Final = 100
CODE_NOTHING_READ: Final = "nothing_read"


class RowTally:
    """The outcomes of the rows so far."""

    def __init__(self) -> None:
        self.accepted = 0
        self.readable = 0
        """Valid rows that were not recorded because of ``--dry-run``."""
        self.skipped = 0
        self.skipped_lines: dict[str, list[int]] = {}
        """The lines of the skipped rows, by reason."""
        self.entered_again: list[str] = []
        self.failed_count = 0
        self.failed: list[BadRow] = []
        self.warnings: dict[str, None] = {}
        self.node: str | None = None

    def fail(self, row: BadRow) -> None:
        """Count a row that cannot be recorded."""
        self.failed_count += 1
        if len(self.failed) < FAILURES_SHOWN_MAX:
            self.failed.append(row)

    def skip(self, line: int, reason: str) -> None:
        """Count a valid row that is not sent."""
        self.skipped += 1
        self.skipped_lines.setdefault(reason, []).append(line)

    def good_rows[RowT](self, rows: Iterable[RowT | BadRow | SkippedRow]) -> Iterator[RowT]:
        """Yield the rows to send, and count the others."""
        for row in rows:
            if type(row) is BadRow:
                self.fail(row)
            elif type(row) is SkippedRow:
                self.skip(*row)
            else:
                yield row  # type: ignore[misc]  # Exact types are tested faster.

    def add(self, result: ImportResult) -> None:
        """Add the daemon's response to one batch of rows."""
        self.accepted += result.accepted
        self.skipped += result.skipped
        for rows in result.skipped_rows:
            self.skipped_lines.setdefault(rows.reason, []).extend(rows.lines)
        self.entered_again += result.entered_again
        for failure in result.failed:
            self.fail(BadRow(failure.line, failure.reason))
        self.warnings.update(dict.fromkeys(result.warnings))

    def warn(self, warning: str) -> None:
        """Add a warning; duplicates are dropped."""
        self.warnings[warning] = None

    def skipped_rows(self) -> list[SkippedRows]:
        """Each reason for skipping with its lines, in the order of the file."""
        found = sorted((sorted(lines), reason) for reason, lines in self.skipped_lines.items())
        return [SkippedRows(reason=reason, lines=tuple(lines)) for lines, reason in found]

    def body(self) -> dict[str, Any]:
        """The JSON object of an import, without the envelope."""
        return {
            "accepted": self.accepted,
            "skipped": self.skipped,
            "failed": [row._asdict() for row in sorted(self.failed)],
            "failed_count": self.failed_count,
            "warnings": list(self.warnings),
        }


def _show_rows(session: Session, tally: RowTally) -> None:
    """Print the skipped and the failed rows with their line numbers."""
    if tally.entered_again:
        plates = shortened(list(dict.fromkeys(tally.entered_again)))
        print(message(f"inside since a later entry: {plates}"), file=session.err)
    skipped = tally.skipped_rows()
    for rows in skipped[:FAILURES_SHOWN_MAX]:
        where = f"{session.args.file}:{shortened(rows.lines)}"
        print(message(f"{where}: skipped: {rows.reason}"), file=session.err)
    if len(skipped) > FAILURES_SHOWN_MAX:
        print("... and more skipped rows, which --json lists", file=session.err)
    for row in sorted(tally.failed):
        print(message(f"{session.args.file}:{row.line}: {row.reason}"), file=session.err)
    if tally.failed_count > len(tally.failed):
        more = tally.failed_count - len(tally.failed)
        print(f"... and {more} more rows that failed", file=session.err)


class Phrases(NamedTuple):
    """The phrases that differ between the summaries of the two import commands."""

    row: str
    """The noun for one row."""
    nothing_done: str
    """The words that say what a dry run has left unchanged."""
    again: str
    """The words that say what happens to rows that are imported again."""


def summarise(
    session: Session,
    tally: RowTally,
    body: dict[str, Any],
    stopped_by: Error | None,
    phrases: Phrases,
    *,
    questions: FileQuestions,
    is_empty: bool = False,
) -> int:
    """Print the summary and return the exit status. ``stopped_by``: the error that stopped it.
    ``questions``: those about the rows that are not understood. ``is_empty``: the file is a valid
    list without rows, such as the export of an empty lot."""
    given = session.args
    if session.wants_json and given.dry_run:
        body |= {"readable": tally.readable}
    if session.wants_json:
        details: dict[str, object] = {
            "skipped_rows": list(map(as_document, tally.skipped_rows())),
            "entered_again": tally.entered_again,
        }
        details["questions"] = questions.documents()
        body |= {key: value for key, value in details.items() if value}
    session.show(local_document("ImportResult", body, tally.node))
    if not session.wants_json:
        _show_rows(session, tally)
        if questions.lines:
            reason = "some rows are not understood, and were left out"
            advice = Error(CODE_USAGE, reason, "\n".join(questions.text()))
            report(session.err, False, advice, is_whole=True)
    if given.dry_run:
        found = f"{tally.readable} {phrases.row}" + ("" if tally.readable == 1 else "s")
        session.note("dry_run", f"{found} can be read; {phrases.nothing_done}")
    if stopped_by is not None:
        hint = f"import the same file again: {phrases.again}"
        if stopped_by.code not in SAID:  # For these codes the daemon's hint is about one request.
            hint = f"{stopped_by.hint}; {hint}".lstrip("; ")
        return session.fail(stopped_by.reworded(hint=hint))
    if not tally.accepted + tally.skipped + tally.readable + tally.failed_count:
        reason = f"nothing was read: {given.file} contains no {phrases.row}"
        if is_empty:
            session.note(CODE_NOTHING_READ, reason)
            return EXIT_DONE
        session.fail(Error(CODE_NOTHING_READ, reason))
        return EXIT_NO
    return EXIT_NO if tally.failed_count else EXIT_DONE
