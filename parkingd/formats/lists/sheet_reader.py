"""The child process that converts a spreadsheet on standard input to JSON lines.

calamine builds a dense grid of each sheet, so a file of 5 KB with one distant cell can require
gigabytes, and a failed allocation aborts the process. Resource limits bound that cost for every
file format and every cause, including zip bombs.

The arguments are the limits: bytes of memory and seconds of CPU. Each line of the output is one
row, as ``[sheet, number, cells]``. Empty rows are left out. Dates and numbers become the text that
a person would have written. After a failure, the last line of standard error has the cause.
"""

from __future__ import annotations

import io
import json
import resource
import sys
from datetime import date, datetime, time
from typing import Final

from python_calamine import CalamineError, CalamineWorkbook

CELL_LENGTH_MAX: Final = 500
"""Longer cells are truncated. No field of a list accepts this many characters."""


def _limit(kind: int, value: int) -> None:
    present, _ = resource.getrlimit(kind)
    value = value if present == resource.RLIM_INFINITY else min(value, present)
    resource.setrlimit(kind, (value, value))


def _text(cell: object) -> str:
    match cell:
        case str():
            return cell.strip()[:CELL_LENGTH_MAX]
        case datetime() if cell.time() == time():
            return cell.date().isoformat()
        case datetime():
            return cell.isoformat(" ")
        case date() | time():
            return cell.isoformat()
        case float() if cell.is_integer():
            return str(int(cell))
        case _:
            return str(cell)


def _main(memory_bytes: int, cpu_s: int) -> int:
    _limit(resource.RLIMIT_CORE, 0)
    _limit(resource.RLIMIT_DATA, memory_bytes)
    _limit(resource.RLIMIT_FSIZE, memory_bytes)
    _limit(resource.RLIMIT_CPU, cpu_s)
    try:
        workbook = CalamineWorkbook.from_filelike(io.BytesIO(sys.stdin.buffer.read()))
        for name in workbook.sheet_names:
            sheet = workbook.get_sheet_by_name(name)
            if sheet.start is not None:
                margin = [""] * sheet.start[1]
                for number, row in enumerate(sheet.iter_rows(), 1):
                    if row.count("") < len(row) and any(cells := list(map(_text, row))):
                        print(json.dumps([name, number, margin + cells]))
            del sheet  # Frees its grid before the next one is built.
    except CalamineError as error:
        print(error, file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(_main(*map(int, sys.argv[1:])))
