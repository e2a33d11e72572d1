"""Shows how ``list import`` has read its file."""

from parkingd.cli.session.ctl_session import Session
from parkingd.cli.text.error_text import message
from parkingd.cli.text.times import local_time
from parkingd.formats.documents.document_values import Document, rfc3339
from parkingd.formats.lists.known_list import KnownList
from parkingd.formats.lists.known_rows import NO_CAR
from parkingd.formats.lists.known_terms import PlateRow


def understood(known: KnownList) -> Document:
    """How the file was read, for the JSON output."""
    return {"form": known.form, "columns": known.columns, "unused": known.unused}


def show_reading(session: Session, known: KnownList) -> None:
    """Print the detected format, the columns and the first row to standard error."""
    rows = known.rows
    count = "1 row" if len(rows) == 1 else f"{len(rows)} rows"
    if denied := sum(1 for row in rows if isinstance(row, PlateRow) and row.is_denied):
        count += f" ({denied} denied)"
    if without_car := sum(1 for row in rows if row[1] == NO_CAR):
        count += f", {without_car} without a car"
    lines = [f"{session.args.file}: {count}, {known.form}"]
    if named := [f"{field} from {names!r}" for field, names in known.columns.items()]:
        lines.append(", ".join(named))
    if known.unused:
        lines.append(f"not used: {', '.join(known.unused)}")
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
