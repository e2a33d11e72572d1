"""The procedures that export the cars inside, the replication log or the known plates as CSV.

Vehicles are written as ``plate,gate,time``, which ``import`` reads. The cars that only a count by
hand has found follow as unreadable cars.
"""

from collections.abc import Callable
from contextlib import suppress
from datetime import datetime, time, timedelta
from typing import Final

from parkingd.client.answers import Lot
from parkingd.client.operations.asking import Ask
from parkingd.client.records import answer_to
from parkingd.core.plates.normalization import unreadable_key
from parkingd.formats.documents.document_values import Document, ms_of, rfc3339
from parkingd.formats.documents.printable import printable
from parkingd.formats.documents.spreadsheet import LIST_COLUMNS, csv_line

VEHICLE_COLUMNS: Final = ("plate", "gate", "time")
EVENT_COLUMNS: Final = ("time", "type", "plate", "gate", "replica", "seq", "detail")


def export(ask: Ask, write: Callable[[str], None], *, is_log: bool) -> Document:
    """Write the CSV text, a page at a time."""
    write(csv_header(is_log=is_log) + "\n")

    def take(items: list[Document]) -> None:
        write("".join(csv_row(item, is_log=is_log) + "\n" for item in items))

    if is_log:
        return ask("log", {}, take)
    unlisted = unlisted_cars(ask)
    answer = ask("vehicles", {}, take)
    if unlisted:
        take(unlisted)
    return answer


def unlisted_cars(ask: Ask) -> list[Document]:
    """Invent a stay for each car that only the last count by hand has found. Each has the time of
    that count and a key that is derived from it, so a second export and import add no car."""
    lot = answer_to(Lot, ask, "lot")
    if lot.parts is None:
        return []
    counted_at = rfc3339(ms_of(lot.parts.counted_at or lot.at))
    seeds = (f"{counted_at} {it}".encode() for it in range(lot.parts.without_plate))
    return [{"plate": unreadable_key(it), "gate": 1, "since": counted_at} for it in seeds]


def export_list(
    ask: Ask, write: Callable[[str], None], group: str | None, spreadsheet: str | None = None
) -> Document:
    """Write the entries of the known plates, or of one group, as CSV that ``list import`` reads.
    ``spreadsheet``: the separator's name, for a file with local times and a byte order mark."""
    separator = ";" if spreadsheet == "semicolon" else ","
    byte_order_mark = "\ufeff" if spreadsheet else ""
    lines = [byte_order_mark + csv_line(LIST_COLUMNS, separator)]

    def cell(key: str, text: str) -> str:
        is_local = spreadsheet and text and key in ("valid_from", "until")
        return _local_limit(text, is_end=key == "until") if is_local else printable(text)

    def take(items: list[Document]) -> None:
        entries = (item | entry for item in items for entry in (item, *item["later"]))
        rows = ([cell(key, it[key] or "") for key in LIST_COLUMNS] for it in entries)
        lines.extend(csv_line(row, separator) for row in rows)
        write("".join(f"{line}\n" for line in lines))
        lines.clear()

    return ask("list", {"group": group} if group else {}, take)


def _local_limit(text: str, *, is_end: bool) -> str:
    """The start or end of a ticket, converted from UTC to local time. Midnight is written as a
    date: the first valid day for a start, and the last valid day for an end."""
    with suppress(OverflowError, ValueError):  # The end of the year 9999.
        at = datetime.fromisoformat(text).astimezone().replace(tzinfo=None)
        if at.time() != time():
            return str(at)
        day = at.date() - timedelta(days=1) if is_end else at.date()
        return str(day)
    return text


def csv_header(*, is_log: bool) -> str:
    """The header line of the exported cars, or of the exported log."""
    return csv_line(EVENT_COLUMNS if is_log else VEHICLE_COLUMNS)


def csv_row(item: Document, *, is_log: bool) -> str:
    """The line for an item of a VehicleList or an EventList."""
    row = item | {"replica": item["dot"][0]} if is_log else vehicle_row(item)
    columns = EVENT_COLUMNS if is_log else VEHICLE_COLUMNS
    return csv_line(printable(str(row.get(column, ""))) for column in columns)


def vehicle_row(stay: Document) -> Document:
    """The exported fields of a stay."""
    return {"plate": stay["plate"], "gate": stay["gate"], "time": stay["since"]}
