"""Minimal spreadsheet files."""

import io
import zipfile
from collections.abc import Sequence
from datetime import date
from typing import NamedTuple
from xml.sax.saxutils import escape, quoteattr

_NS = "http://schemas.openxmlformats.org"
_MAIN = f'xmlns="{_NS}/spreadsheetml/2006/main"'
_OFFICE = f"{_NS}/officeDocument/2006/relationships"
_TYPES = "application/vnd.openxmlformats-officedocument.spreadsheetml"


class Formatted(NamedTuple):
    """A number with a format, and the text that a spreadsheet shows for it."""

    value: float
    code: str
    shown: str = ""


class Formula(NamedTuple):
    """A formula with its stored result. A result that begins with # is an error."""

    result: str | int | None = None


Cell = str | float | date | Formatted | Formula
Range = tuple[int, int, int, int]
"""The top row, left column, bottom row and right column, from 0."""


def workbook(*sheets: list[list[Cell]], more: str = "", merged: Sequence[Range] = ()) -> io.BytesIO:
    """The smallest .xlsx with these sheets. A number with a fraction is a date and time.
    ``more`` is the XML of further rows. ``merged`` applies to the last sheet."""
    cells = (cell for rows in sheets for row in rows for cell in row)
    codes = sorted({it.code for it in cells if isinstance(it, Formatted)})
    numbers = range(1, len(sheets) + 1)
    parts = "".join(
        f'<Override PartName="/xl/worksheets/s{n}.xml" ContentType="{_TYPES}.worksheet+xml"/>'
        for n in numbers
    )
    files = {
        "[Content_Types].xml": f'<Types xmlns="{_NS}/package/2006/content-types">'
        '<Default Extension="rels" ContentType='
        '"application/vnd.openxmlformats-package.relationships+xml"/>'
        f'<Override PartName="/xl/workbook.xml" ContentType="{_TYPES}.sheet.main+xml"/>'
        f'<Override PartName="/xl/styles.xml" ContentType="{_TYPES}.styles+xml"/>{parts}</Types>',
        "_rels/.rels": f'<Relationships xmlns="{_NS}/package/2006/relationships"><Relationship'
        f' Id="r1" Type="{_OFFICE}/officeDocument" Target="xl/workbook.xml"/></Relationships>',
        "xl/workbook.xml": f'<workbook {_MAIN} xmlns:r="{_OFFICE}"><sheets>'
        + "".join(f'<sheet name="S{n}" sheetId="{n}" r:id="r{n}"/>' for n in numbers)
        + "</sheets></workbook>",
        "xl/_rels/workbook.xml.rels": f'<Relationships xmlns="{_NS}/package/2006/relationships">'
        + "".join(
            f'<Relationship Id="r{n}" Type="{_OFFICE}/worksheet" Target="worksheets/s{n}.xml"/>'
            for n in numbers
        )
        + f'<Relationship Id="r0" Type="{_OFFICE}/styles" Target="styles.xml"/></Relationships>',
        "xl/styles.xml": f"<styleSheet {_MAIN}><numFmts>"
        + "".join(
            f'<numFmt numFmtId="{n}" formatCode={quoteattr(it)}/>'
            for n, it in enumerate(codes, 164)
        )
        + "</numFmts><cellXfs>"
        + "".join(f'<xf numFmtId="{n}"/>' for n in (0, 22, *range(164, 164 + len(codes))))
        + "</cellXfs></styleSheet>",
    }
    ranges = "".join(f'<mergeCell ref="{_name(*it[:2])}:{_name(*it[2:])}"/>' for it in merged)
    for n, rows in zip(numbers, sheets, strict=True):
        lines = (f"<row>{''.join(_cell(it, codes) for it in row)}</row>" for row in rows)
        end = f"<mergeCells>{ranges}</mergeCells>" if ranges and n == len(sheets) else ""
        files[f"xl/worksheets/s{n}.xml"] = (
            f"<worksheet {_MAIN}><sheetData>{''.join(lines)}{more}</sheetData>{end}</worksheet>"
        )
    return zipped(files)


def open_document(*sheets: list[list[Cell]], merged: Sequence[Range] = ()) -> io.BytesIO:
    """The smallest .ods with these sheets. ``merged`` applies to the last sheet."""
    tables = ""
    for n, rows in enumerate(sheets, 1):
        tables += f'<table:table table:name="S{n}">'
        ranges = merged if n == len(sheets) else ()
        for y, row in enumerate(rows):
            cells = (_ods_cell(it, y, x, ranges) for x, it in enumerate(row or [""]))
            tables += f"<table:table-row>{''.join(cells)}</table:table-row>"
        tables += "</table:table>"
    spaces = " ".join(
        f'xmlns:{it}="urn:oasis:names:tc:opendocument:xmlns:{it}:1.0"'
        for it in ("office", "table", "text", "manifest")
    )
    return zipped(
        {
            "mimetype": "application/vnd.oasis.opendocument.spreadsheet",
            "META-INF/manifest.xml": f"<manifest:manifest {spaces}/>",
            "content.xml": f"<office:document-content {spaces}><office:body><office:spreadsheet>"
            f"{tables}</office:spreadsheet></office:body></office:document-content>",
        }
    )


def zipped(files: dict[str, str]) -> io.BytesIO:
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w", zipfile.ZIP_DEFLATED, compresslevel=1) as archive:
        for name, text in files.items():
            archive.writestr(name, text)
    return packed


def _name(row: int, column: int) -> str:
    letters = ""
    while column >= 0:
        letters = chr(ord("A") + column % 26) + letters
        column = column // 26 - 1
    return f"{letters}{row + 1}"


def _cell(value: Cell, codes: list[str]) -> str:
    match value:
        case str():
            return f'<c t="inlineStr"><is><t>{escape(value)}</t></is></c>'
        case date():
            return f'<c s="1"><v>{(value - date(1899, 12, 30)).days}</v></c>'
        case Formatted(number, code):
            return f'<c s="{2 + codes.index(code)}"><v>{number}</v></c>'
        case Formula(str(result)):
            return f'<c t="{"e" if result.startswith("#") else "str"}"><f>Z1</f><v>{result}</v></c>'
        case Formula(result):
            return f"<c><f>Z1</f><v>{'' if result is None else result}</v></c>"
    return f'<c s="{int(value % 1 != 0)}"><v>{value}</v></c>'


def _ods_cell(value: Cell, row: int, column: int, merged: Sequence[Range]) -> str:
    match value:
        case "":
            attributes, shown = "", ""
        case str(shown):
            attributes = 'office:value-type="string"'
        case date() as shown:
            attributes = f'office:value-type="date" office:date-value="{value}"'
        case Formula(None):
            attributes, shown = 'table:formula="of:=[.Z1]"', ""
        case Formula(shown):
            stored = "" if str(shown).startswith("#") else shown
            attributes = 'table:formula="of:=[.Z1]" office:value-type="string"'
            attributes += f' office:string-value="{stored}"'
        case Formatted(number, _, shown) | (number as shown):
            attributes = f'office:value-type="float" office:value="{number}"'
    tag = "table:table-cell"
    for top, left, bottom, right in merged:
        if (row, column) == (top, left):
            attributes += f' table:number-rows-spanned="{bottom - top + 1}"'
            attributes += f' table:number-columns-spanned="{right - left + 1}"'
        elif top <= row <= bottom and left <= column <= right:
            tag = "table:covered-table-cell"
    text = "".join(f"<text:p>{escape(it)}</text:p>" for it in str(shown).splitlines())
    return f"<{tag} {attributes}>{text}</{tag}>"
