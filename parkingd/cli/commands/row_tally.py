"""What became of the rows of a file: counted, and the first that failed with their lines.

Every command that reads a file of rows ends here.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any, Final, NamedTuple, TypeVar

from parkingd.adapters.client import Trouble
from parkingd.adapters.ctl_client.conventions import SAID
from parkingd.cli.lists.records import BadRow
from parkingd.cli.session.ctl_session import EXIT_DONE, EXIT_NO, Session, local_document
from parkingd.cli.text.render import message

FAILURES_SHOWN_MAX: Final = 100
CODE_NOTHING_READ: Final = "nothing_read"

RowT = TypeVar("RowT")


class Tally:
    """What became of the rows so far."""

    def __init__(self) -> None:
        self.accepted = 0
        self.readable = 0
        """Rows that were read and, as the command line wanted it, not recorded."""
        self.skipped = 0
        self.failed_count = 0
        self.failed: list[BadRow] = []
        self.warnings: dict[str, None] = {}
        self.node: str | None = None

    def fail(self, row: BadRow) -> None:
        """This row cannot be recorded."""
        self.failed_count += 1
        if len(self.failed) < FAILURES_SHOWN_MAX:
            self.failed.append(row)

    def good_rows(self, rows: Iterable[RowT | BadRow]) -> Iterator[RowT]:
        """The rows that can be read. Every other row has failed."""
        for row in rows:
            if isinstance(row, BadRow):
                self.fail(row)
            else:
                yield row

    def add(self, body: dict[str, Any]) -> None:
        """What a daemon has answered to some rows."""
        self.accepted += body["accepted"]
        self.skipped += body["skipped"]
        for failure in body["failed"]:
            self.fail(BadRow(failure["line"], failure["reason"]))
        self.warnings.update(dict.fromkeys(body.get("warnings", ())))

    def warn(self, warning: str) -> None:
        """A person should know this."""
        self.warnings[warning] = None

    def body(self) -> dict[str, Any]:
        """The JSON object of an import, without the envelope."""
        return {
            "accepted": self.accepted,
            "skipped": self.skipped,
            "failed": [row._asdict() for row in sorted(self.failed)],
            "failed_count": self.failed_count,
            "warnings": list(self.warnings),
        }


def _show_failures(session: Session, tally: Tally) -> None:
    """Tell a person which rows failed, with their lines."""
    if session.wants_json:
        return
    for row in sorted(tally.failed):
        print(message(f"{session.args.file}:{row.line}: {row.reason}"), file=session.err)
    if tally.failed_count > len(tally.failed):
        more = tally.failed_count - len(tally.failed)
        print(f"... and {more} more rows that failed", file=session.err)


class Words(NamedTuple):
    """How the end of an import is told."""

    row: str
    """What a row names."""
    nothing_done: str
    """What a trial has left undone."""
    again: str
    """What becomes of rows that come again."""


def end(
    session: Session, tally: Tally, body: dict[str, Any], trouble: Trouble | None, words: Words
) -> int:
    """Show what became of a file; the exit status. ``trouble``: why the rest was not sent."""
    given = session.args
    if session.wants_json and given.dry_run:
        body |= {"readable": tally.readable}
    session.show(local_document("ImportResult", body, tally.node))
    _show_failures(session, tally)
    if given.dry_run:
        found = f"{tally.readable} {words.row}" + ("" if tally.readable == 1 else "s")
        session.note("dry_run", f"{found} can be read; {words.nothing_done}")
    if trouble is not None:
        hint = f"import the same file again: {words.again}"
        if trouble.code not in SAID:  # With these the daemon advises to repeat one request.
            hint = f"{trouble.hint}; {hint}".lstrip("; ")
        return session.fail(trouble._replace(hint=hint))
    if not tally.accepted + tally.skipped + tally.readable + tally.failed_count:
        reason = f"nothing was read: {given.file} names no {words.row}"
        session.fail(Trouble(CODE_NOTHING_READ, reason))
        return EXIT_NO
    return EXIT_NO if tally.failed_count else EXIT_DONE
