"""The cells of a report for people: weekdays, lengths of stay in hours and minutes, and totals."""

from collections import Counter
from datetime import datetime
from typing import Final

from parkingd.cli.text.durations import format_length
from parkingd.formats.documents.document_values import Document
from parkingd.formats.documents.printable import printable

_FORMS: Final = {"hour": "%a %Y-%m-%d %H:%M", "day": "%a %Y-%m-%d", "month": "%Y-%m"}

GROUP_COLUMNS: Final = ("group", "entries", "hours", "peak", "inside", "inside_hours", "no_exit")


def group_rows(report: Document) -> list[list[str]]:
    """The header, and a row for each group."""
    rows = [[it.replace("_", " ").upper() for it in GROUP_COLUMNS]]
    for item in report["items"]:
        group, *numbers = (item[it] for it in GROUP_COLUMNS)
        cells = (f"{it:.2f}" if isinstance(it, float) else str(it) for it in numbers)
        rows.append([printable(group or "(no group)"), *cells])
    return rows


def report_rows(report: Document) -> list[list[str]]:
    """The header, a row for each period, and the totals."""
    items, form = report["items"], _FORMS[report["by"]]
    columns = [name for name in items[0] if name != "begins"]
    head = [
        report["by"].upper(),
        *(it.removesuffix("_s").replace("_", " ").upper() for it in columns),
    ]
    hours = Counter(begins[:16] for begins in {item["begins"] for item in items})
    rows = [(_period(it["begins"], form, hours[it["begins"][:16]] > 1), it) for it in items]
    rows.append(("total", report["total"]))
    return [head, *([label, *(_cell(it, row.get(it)) for it in columns)] for label, row in rows)]


def _period(begins: str, form: str, is_repeated: bool) -> str:
    """``Sat 2026-08-01 14:00``. The hour that the end of summer time repeats has its offset."""
    return datetime.fromisoformat(begins).strftime(f"{form} %z" if is_repeated else form)


def _cell(column: str, value: int | None) -> str:
    if value is None:
        return "-"
    if not column.endswith("_s"):
        return str(value)
    return format_length(value if value < 60 else value + 30)  # Rounds to the nearest minute.
