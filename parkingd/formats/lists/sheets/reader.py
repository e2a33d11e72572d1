"""The child process that converts a spreadsheet on standard input to JSON lines.

calamine builds a dense grid of each sheet, so a file of 5 KB with one distant cell can require
gigabytes, and a failed allocation aborts the process. Resource limits bound that cost for every
file format and every cause, including zip bombs.

The arguments are the limits: bytes of memory and seconds of CPU. Each line of the output is one
`SheetRow`, and hidden sheets come last. After a failure, the last line of standard error has the
cause.
"""

import io
import json
import resource
import sys
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path
from zipfile import ZipFile

from python_calamine import (
    CalamineError,
    CalamineWorkbook,
    MergedCellsNotSupported,
    PasswordError,
    SheetMetadata,
    SheetVisibleEnum,
)

from parkingd.formats.lists.sheets.appearance import Appearance, MergedRange
from parkingd.formats.lists.sheets.ods import OdsFile
from parkingd.formats.lists.sheets.rows import HIDDEN_SHEET, UNSEEN_FORMATS, SheetRow, shown_rows
from parkingd.formats.lists.sheets.xlsx import XlsxFile


def _limit(kind: int, value: int) -> None:
    present, _ = resource.getrlimit(kind)
    value = value if present == resource.RLIM_INFINITY else min(value, present)
    resource.setrlimit(kind, (value, value))


def _opened(content: bytes) -> Callable[[str], Appearance]:
    if not content.startswith(b"PK"):
        from parkingd.formats.lists.sheets.xls import XlsFile  # noqa: PLC0415 - slow, and rare

        return XlsFile(content).appearance
    archive = ZipFile(io.BytesIO(content))
    return (
        OdsFile(archive) if "content.xml" in archive.namelist() else XlsxFile(archive)
    ).appearance


def _appearances(content: bytes, names: list[str]) -> dict[str, Appearance]:
    """The appearance of each sheet. Empty for a file of which only calamine makes sense, such as
    an .xlsb file, or one that breaks its standard."""
    try:
        appearance_of = _opened(content)
        return {name: appearance_of(name) for name in names}
    except MemoryError, ImportError:
        raise
    except Exception:  # noqa: BLE001 - xlrd raises any kind; the user gets a warning
        return {}


def _is_hidden(about: SheetMetadata) -> bool:
    return about.visible != SheetVisibleEnum.Visible


def _rows(
    workbook: CalamineWorkbook, about: SheetMetadata, appearance: Appearance | None
) -> Iterator[SheetRow]:
    marks = [HIDDEN_SHEET] if _is_hidden(about) else []
    if appearance is None:
        appearance = Appearance()
        marks.append(UNSEEN_FORMATS)
    try:
        sheet = workbook.get_sheet_by_name(about.name, load_merged_cells=True)
    except MergedCellsNotSupported:  # The appearance of an .ods file has its merged cells.
        sheet = workbook.get_sheet_by_name(about.name, load_merged_cells=False)
    else:
        appearance.merged += [MergedRange(*start, *end) for start, end in sheet.merged_cell_ranges]
    values, margin = (sheet.iter_rows(), sheet.start[1]) if sheet.start else ((), 0)
    for row in shown_rows(about.name, values, margin, appearance):
        row.marks.extend(marks)
        yield row


def _has_password(content: bytes) -> bool:
    """Whether the file is encrypted. calamine says so only if a file name tells it the format."""
    with tempfile.TemporaryDirectory() as folder:
        for suffix in (".xlsx", ".xls", ".ods"):
            path = Path(folder, f"list{suffix}")
            path.write_bytes(content)
            try:
                CalamineWorkbook.from_path(path).close()
            except PasswordError:
                return True
            except CalamineError:
                continue
    return False


def _main(memory_bytes: int, cpu_s: int) -> int:
    _limit(resource.RLIMIT_CORE, 0)
    _limit(resource.RLIMIT_DATA, memory_bytes)
    _limit(resource.RLIMIT_FSIZE, memory_bytes)
    _limit(resource.RLIMIT_CPU, cpu_s)
    content = sys.stdin.buffer.read()
    try:
        workbook = CalamineWorkbook.from_filelike(io.BytesIO(content))
        appearances = _appearances(content, workbook.sheet_names)
        for about in sorted(workbook.sheets_metadata, key=_is_hidden):
            for row in _rows(workbook, about, appearances.pop(about.name, None)):
                sys.stdout.write(f"{json.dumps(row)}\n")
    except CalamineError as error:
        cause = "it has a password; save it without one" if _has_password(content) else error
        print(cause, file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(_main(*map(int, sys.argv[1:])))
