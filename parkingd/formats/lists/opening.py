"""Detects the file format of a list."""

from typing import IO, Final

from parkingd.errors import UsageError
from parkingd.formats.lists.choices import NO_CHOICES, Choices
from parkingd.formats.lists.json_objects import is_comment, is_json, objects_of
from parkingd.formats.lists.records import Records
from parkingd.formats.lists.separated import SeparatedText, named_columns
from parkingd.formats.lists.text_source import TextSource
from parkingd.formats.lists.workbook import Workbook

SAMPLE_BYTES: Final = 4_096

_WORKBOOKS: Final = (b"PK\x03\x04", b"\xd0\xcf\x11\xe0")
"""The magic bytes of .xlsx and .ods files, and of .xls files."""
_OTHER_FORMS: Final = {
    b"%PDF": "a PDF",
    b"\x1f\x8b": "a compressed file",
    b"SQLite format": "a database",
}


def open_records(
    source: IO[bytes], encoding: str | None, choices: Choices = NO_CHOICES, line_break: str = " "
) -> tuple[Records, TextSource | None]:
    """The records of this file, and its text if it is a text file. ``encoding`` is the command-line
    option. ``line_break`` stands between the lines of a cell. Raises UsageError."""
    source.seek(0)
    beginning = source.read(SAMPLE_BYTES)
    for mark, form in _OTHER_FORMS.items():
        if beginning.startswith(mark):
            raise UsageError(f"{form} is not a list of cars", "give a CSV, .xlsx or JSON file")
    if beginning.startswith(_WORKBOOKS):
        return Workbook(source, choices, line_break), None
    text = TextSource(source, named_columns, encoding)
    for _, line in text.lines():
        if line is not None and line.strip() and not is_comment(line):
            if is_json(line):
                return objects_of(text), text
            break
    return SeparatedText(text, choices, line_break), text
