"""The appearance of the sheets in an .xlsx file (ECMA-376, part 1, chapter 18)."""

import posixpath
import re
from collections.abc import Iterator
from functools import cache
from typing import Final
from xml.etree.ElementTree import Element, fromstring, iterparse
from zipfile import ZipFile

from parkingd.formats.lists.sheets.appearance import NO_RESULT, Appearance
from parkingd.formats.lists.sheets.numbers import SCIENTIFIC, formatted, is_significant

_TRUE: Final = ("1", "true")
_BUILT_IN_FORMATS: Final = {"11": SCIENTIFIC, "48": SCIENTIFIC}
_STRIKE: Final = rb"strike"
_NOTABLE: Final = (_STRIKE, rb"f>", rb"t=.e[\"']", rb"hidden=.[1t]")
"""A sheet without these has no formula, error or hidden row. Searching is much faster than
parsing."""
_CHUNK_BYTES: Final = 1 << 20
_OVERLAP_BYTES: Final = 16


class XlsxFile:
    """The parts of a workbook that its sheets share."""

    def __init__(self, archive: ZipFile) -> None:
        self._archive = archive
        book = fromstring(archive.read("xl/workbook.xml"))
        links = fromstring(archive.read("xl/_rels/workbook.xml.rels"))
        paths = {it.get("Id"): posixpath.join("/xl", it.attrib["Target"])[1:] for it in links}
        parts = {posixpath.basename(it.attrib["Type"]): paths[it.get("Id")] for it in links}
        self._sheets = {
            sheet.get("name"): paths.get(value, "")
            for sheet in book.iterfind("{*}sheets/*")
            for key, value in sheet.items()
            if key.endswith("}id")
        }
        self._is_uncalculated = any(
            it.get("fullCalcOnLoad") in _TRUE for it in book.iterfind("{*}calcPr")
        )
        """A library that cannot calculate sets this, and stores 0 as the result of a formula."""
        self._formats: dict[str, str] = {}
        self._struck_styles: set[str] = set()
        self._struck_strings: set[str] = set()
        present = archive.namelist()
        if (path := parts.get("styles", "")) in present:
            self._read_styles(fromstring(archive.read(path)))
        if (path := parts.get("sharedStrings", "")) in present and self._contains(path, _STRIKE):
            strings = enumerate(self._elements(path, "si"))
            self._struck_strings = {str(index) for index, it in strings if _has_strike(it)}

    def appearance(self, name: str) -> Appearance:
        """The appearance of this sheet."""
        path, found = self._sheets[name], Appearance()
        has_styles = self._formats or self._struck_styles or self._struck_strings
        if has_styles or self._contains(path, *_NOTABLE):
            number = 0
            for row in self._elements(path, "row"):
                number = int(row.get("r", number + 1))
                self._read_row(row, number - 1, found)
        return found

    def _read_styles(self, styles: Element) -> None:
        codes = _BUILT_IN_FORMATS | {
            it.attrib["numFmtId"]: it.get("formatCode", "")
            for it in styles.iterfind("{*}numFmts/*")
        }
        fonts = enumerate(styles.iterfind("{*}fonts/*"))
        struck_fonts = {str(index) for index, it in fonts if _has_strike(it)}
        for index, style in enumerate(styles.iterfind("{*}cellXfs/*")):
            if is_significant(code := codes.get(style.get("numFmtId", ""), "")):
                self._formats[str(index)] = code
            if style.get("fontId") in struck_fonts:
                self._struck_styles.add(str(index))

    def _read_row(self, cells: Element, row: int, found: Appearance) -> None:
        if cells.get("hidden") in _TRUE:
            found.hidden_rows.add(row)
        namespace = cells.tag.removesuffix("row")
        if any(it.get("val", "1") in _TRUE for it in cells.iter(f"{namespace}strike")):
            found.struck_rows.add(row)
        value_tag, formula_tag = f"{namespace}v", f"{namespace}f"
        column = -1
        for cell in cells:
            name = cell.get("r")
            column = _column_of(name.rstrip("0123456789")) if name else column + 1
            if len(cell) == 0:
                continue
            kind, style, value = cell.get("t", "n"), cell.get("s", "0"), cell.findtext(value_tag)
            if style in self._struck_styles or (kind == "s" and value in self._struck_strings):
                found.struck_rows.add(row)
            if cell[0].tag == formula_tag and self._lacks_result(kind, value):
                found.texts[column][row] = NO_RESULT
            elif kind == "e":
                found.texts[column][row] = value or NO_RESULT
            elif (
                kind == "n"
                and value
                and style in self._formats
                and (shown := formatted(float(value), self._formats[style]))
            ):
                found.texts[column][row] = shown

    def _lacks_result(self, kind: str, value: str | None) -> bool:
        if kind == "n":
            return not value or (value == "0" and self._is_uncalculated)
        return value is None and kind != "inlineStr"

    def _contains(self, path: str, *patterns: bytes) -> bool:
        with self._archive.open(path) as part:
            text = b""
            while chunk := part.read(_CHUNK_BYTES):
                text = text[-_OVERLAP_BYTES:] + chunk
                if any(re.search(it, text) for it in patterns):
                    return True
        return False

    def _elements(self, path: str, name: str) -> Iterator[Element]:
        """The elements with this name. Each is emptied after use, to free its memory."""
        ending = f"}}{name}"
        with self._archive.open(path) as part:
            for _, element in iterparse(part):
                if element.tag.endswith(ending):
                    yield element
                    element.clear()


def _has_strike(element: Element) -> bool:
    return any(it.get("val", "1") in _TRUE for it in element.iterfind(".//{*}strike"))


@cache
def _column_of(letters: str) -> int:
    number = 0
    for letter in letters.upper():
        number = 26 * number + ord(letter) - ord("A") + 1
    return number - 1
