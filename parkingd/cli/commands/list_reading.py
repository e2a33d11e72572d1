"""Shows how ``list import`` has read its file."""

from parkingd.cli.session.ctl_session import Session
from parkingd.cli.text.column_table import table_lines
from parkingd.cli.text.error_text import message
from parkingd.cli.text.times import local_time
from parkingd.core.remarks import code_of
from parkingd.errors import UsageError
from parkingd.formats.documents.document_values import Document, rfc3339
from parkingd.formats.lists.choices import RefusedList
from parkingd.formats.lists.column_remarks import COLUMN_CODES
from parkingd.formats.lists.known_list import KnownList, PlateRow


def show_reading(session: Session, known: KnownList, warnings: list[str]) -> None:
    """Print to standard error how the file was read, and the warnings of the import."""
    _print_format(session, known)
    for line in table_lines(known.table):
        print(f"  {line}", file=session.err)
    session.warn((it for it in warnings if code_of(it) not in COLUMN_CODES), is_whole=True)


def refusal_hint(error: UsageError) -> str:
    """The hint of a refusal, and the table: with the answers, the next run imports the file."""
    if isinstance(error, RefusedList) and error.table:
        return "\n".join((error.hint, *table_lines(error.table)))
    return error.hint


def understood(known: KnownList) -> Document:
    """How the file was read, for the JSON output."""
    return {"form": known.form, "columns": known.columns, "unused": list(known.unused)}


def _print_format(session: Session, known: KnownList) -> None:
    """Print the detected format and the first row."""
    rows = known.rows
    count = "1 row" if len(rows) == 1 else f"{len(rows)} rows"
    if denied := sum(1 for row in rows if isinstance(row, PlateRow) and row.is_denied):
        count += f" ({denied} denied)"
    if known.without_car:
        count += f", {len(known.without_car)} without a car"
    lines = [f"{session.args.file}: {count}, {known.form}"]
    first = next((row for row in rows if isinstance(row, PlateRow)), None)
    if first is not None:
        entry = first.ticket
        text = f"line {first.line}: {first.plate} is {'denied' if entry.is_denied else 'known'}"
        text += f", in group {entry.group}" if entry.group else ""
        if entry.until_ms is not None:
            text += f", until {local_time(rfc3339(entry.until_ms))}"
        if entry.from_ms is not None:
            text += f", from {local_time(rfc3339(entry.from_ms))}"
        if entry.terms.is_weekly:  # The zone is empty if the row names none.
            text += f", {entry.terms.schedule}".removesuffix(" ()")
        text += f", with the permit {entry.permit}" if entry.permit else ""
        lines.append(text)
    print("\n  ".join(map(message, lines)), file=session.err, flush=True)
