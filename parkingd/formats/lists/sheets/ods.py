"""The appearance of the sheets in an .ods file (OpenDocument 1.3, part 3, chapter 9).

Beside its value, each cell has the text that was shown, so no format needs to be interpreted.
"""

from itertools import product
from typing import Final
from xml.etree.ElementTree import Element, iterparse
from zipfile import ZipFile

from parkingd.formats.lists.sheets.appearance import NO_RESULT, Appearance, MergedRange
from parkingd.formats.lists.sheets.numbers import replaces_number

_OFFICE: Final = "{urn:oasis:names:tc:opendocument:xmlns:office:1.0}"
_STYLE: Final = "{urn:oasis:names:tc:opendocument:xmlns:style:1.0}"
_TABLE: Final = "{urn:oasis:names:tc:opendocument:xmlns:table:1.0}"
_TEXT: Final = "{urn:oasis:names:tc:opendocument:xmlns:text:1.0}"
_COLUMNS_REPEATED: Final = f"{_TABLE}number-columns-repeated"
_COLUMNS_SPANNED: Final = f"{_TABLE}number-columns-spanned"
_ROWS_SPANNED: Final = f"{_TABLE}number-rows-spanned"
_FORMULA: Final = f"{_TABLE}formula"
_VALUE_TYPE: Final = f"{_OFFICE}value-type"
_PARAGRAPH: Final = f"{_TEXT}p"


class OdsFile:
    """All sheets of a file, which are read in one pass."""

    def __init__(self, archive: ZipFile) -> None:
        self._sheets: dict[str, Appearance] = {}
        self._struck_styles: set[str] = set()
        self._begin_sheet()
        readers = {
            f"{_STYLE}style": self._read_style,
            f"{_TABLE}table-column": self._read_column,
            f"{_TABLE}table-row": self._read_row,
            f"{_TABLE}table": self._end_sheet,
        }
        for path in (it for it in ("styles.xml", "content.xml") if it in archive.namelist()):
            with archive.open(path) as part:
                for _, element in iterparse(part):
                    if read := readers.get(element.tag):
                        read(element)
                        element.clear()

    def appearance(self, name: str) -> Appearance:
        """The appearance of this sheet."""
        return self._sheets[name]

    def _begin_sheet(self) -> None:
        self._found = Appearance()
        self._row = 0
        self._column_styles: list[str | None] = []

    def _end_sheet(self, table: Element) -> None:
        self._sheets[table.get(f"{_TABLE}name", "")] = self._found
        self._begin_sheet()

    def _read_style(self, style: Element) -> None:
        is_struck = style.get(f"{_STYLE}parent-style-name") in self._struck_styles
        for properties in style:
            for name in ("text-line-through-type", "text-line-through-style"):
                if line := properties.get(_STYLE + name):
                    is_struck = line != "none"
        if is_struck:
            self._struck_styles.add(style.attrib[f"{_STYLE}name"])

    def _read_column(self, column: Element) -> None:
        count = int(column.get(_COLUMNS_REPEATED, 1))
        self._column_styles += [column.get(f"{_TABLE}default-cell-style-name")] * count

    def _read_row(self, cells: Element) -> None:
        found, end = self._found, 0
        rows = range(self._row, self._row + int(cells.get(f"{_TABLE}number-rows-repeated", 1)))
        self._row = rows.stop
        if cells.get(f"{_TABLE}visibility", "visible") != "visible" and any(map(len, cells)):
            found.hidden_rows.update(rows)
        for cell in cells:
            start, end = end, end + int(cell.get(_COLUMNS_REPEATED, 1))
            height, width = int(cell.get(_ROWS_SPANNED, 1)), int(cell.get(_COLUMNS_SPANNED, 1))
            if height * width > 1 and len(cell):
                found.merged += [
                    MergedRange(row, column, row + height - 1, column + width - 1)
                    for row, column in product(rows, range(start, end))
                ]
            if text := _text_of(cell):
                for row, column in product(rows, range(start, end)):
                    found.texts[column][row] = text
            if self._struck_styles and len(cell) and self._is_struck(cell, start):
                found.struck_rows.update(rows)

    def _is_struck(self, cell: Element, column: int) -> bool:
        own = cell.get(f"{_TABLE}style-name")
        styles = [own] if own else self._column_styles[column : column + 1]
        spans = (it.get(f"{_TEXT}style-name") for it in cell.iter(f"{_TEXT}span"))
        return not self._struck_styles.isdisjoint((*styles, *spans))


def _text_of(cell: Element) -> str | None:
    """The text that replaces the value of this cell, if any."""
    kind, is_formula = cell.get(_VALUE_TYPE), cell.get(_FORMULA) is not None
    if kind != "float" and not is_formula:
        return None
    if (paragraph := cell.find(_PARAGRAPH)) is None:
        return None if kind else NO_RESULT
    shown = "".join(paragraph.itertext()).strip()
    if is_formula and shown.startswith(("#", "Err:")) and shown.strip("#"):
        return shown
    if kind == "float":
        return shown if replaces_number(shown, float(cell.attrib[f"{_OFFICE}value"])) else None
    return shown if kind is None or cell.get(f"{_OFFICE}string-value") == "" else None
