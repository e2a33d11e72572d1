"""The appearance of the sheets in an .xls file, read by xlrd."""

import io

import xlrd

from parkingd.formats.lists.sheets.appearance import NO_RESULT, Appearance
from parkingd.formats.lists.sheets.numbers import formatted


class XlsFile:
    """A workbook whose sheets are loaded one at a time."""

    def __init__(self, content: bytes) -> None:
        self._book = xlrd.open_workbook(
            file_contents=content,
            logfile=io.StringIO(),  # The default is standard output.
            formatting_info=True,
            on_demand=True,
            ragged_rows=True,
        )

    def appearance(self, name: str) -> Appearance:
        """The appearance of this sheet."""
        book = self._book
        sheet = book.sheet_by_name(name)
        struck_fonts = {index for index, it in enumerate(book.font_list) if it.struck_out}
        found = Appearance(hidden_rows={row for row, it in sheet.rowinfo_map.items() if it.hidden})
        for (row, _), runs in sheet.rich_text_runlist_map.items():
            if any(font in struck_fonts for _, font in runs):
                found.struck_rows.add(row)
        for row in range(sheet.nrows):
            for column, value in enumerate(sheet.row_values(row)):
                if value == "":
                    continue
                kind, style = (
                    sheet.cell_type(row, column),
                    book.xf_list[sheet.cell_xf_index(row, column)],
                )
                if style.font_index in struck_fonts:
                    found.struck_rows.add(row)
                if kind == xlrd.XL_CELL_ERROR:
                    found.texts[column][row] = xlrd.error_text_from_code.get(int(value), NO_RESULT)
                elif kind == xlrd.XL_CELL_NUMBER:
                    code = book.format_map[style.format_key].format_str or ""
                    if shown := formatted(float(value), code):
                        found.texts[column][row] = shown
        book.unload_sheet(name)
        return found
