"""Styled lines and their encoding for a terminal. No other module of the dashboard imports rich.

Panels build a `Line` with `line`; a style is a key of `PALETTE`. `cells` splits a line into one
cell per column, which the painter compares, and `Ink` encodes cells for one terminal.

Invariants: no state is shown by colour alone; every line has exactly the requested width, in any
script.
"""

from collections.abc import Iterable, Mapping
from functools import lru_cache
from itertools import groupby
from typing import Final, NamedTuple

from rich.cells import cell_len, set_cell_size
from rich.color import Color, ColorSystem
from rich.style import Style
from rich.text import Text

from parkingd.cli.text.colours import DARK_ORANGE, has_256_colours

type Line = Text
type Part = str | tuple[str, str]
"""Text, or text with a key of `PALETTE`."""

WARNING_COLOUR: Final = Color.from_ansi(DARK_ORANGE)

PALETTE: Final[Mapping[str, Style]] = {
    "plain": Style(),
    "dim": Style(dim=True),
    "strong": Style(bold=True),
    "head": Style(dim=True, underline=True),
    "title": Style(color="cyan"),
    "focus": Style(color="cyan", bold=True, reverse=True),
    "good": Style(color="green"),
    "warn": Style(color=WARNING_COLOUR, bold=True),
    "bad": Style(color="red", bold=True),
    "warn badge": Style(color=WARNING_COLOUR, bold=True, reverse=True),
    "bad badge": Style(color="red", bold=True, reverse=True),
    "badge": Style(bold=True, reverse=True),
    "in": Style(color="green"),
    "out": Style(color="blue"),
    "repair": Style(color="magenta", bold=True),
    "curve": Style(color="cyan", dim=True),
    "over": Style(color="red", dim=True),
}
"""Except for warnings, the styles use the 16 ANSI colours, so they follow the user's theme."""


class Glyphs(NamedTuple):
    """Drawing characters."""

    rule: str
    full: str
    empty: str
    mark: str
    sparks: str
    ellipsis: str
    pointer: str
    to: str
    dot: str
    limit: str
    steps: str
    """The characters for one cell of a curve, from the lowest to a full cell."""


UNICODE: Final = Glyphs("─", "█", "░", "┊", "▁▂▃▄▅▆▇█", "…", "▶", "→", "·", "▔", "▁▂▃▄▅▆▇█")
ASCII: Final = Glyphs("-", "#", ".", "|", "_.:-=+*#", "~", ">", ">", "-", "-", ".:#")


class Cell(NamedTuple):
    """One column of a line. The second column of a wide character has an empty text."""

    text: str
    style: Style


BLANK: Final = Cell(" ", PALETTE["plain"])

type Row = tuple[Cell, ...]


def line(*parts: Part) -> Line:
    """A line of these parts. Their text is shown as it is: no markup."""
    made = Text(no_wrap=True, end="")
    for part in parts:
        if isinstance(part, str):
            made.append(part)
        else:
            made.append(part[0], PALETTE[part[1]])
    return made


def width_of(text: str) -> int:
    """The width in columns."""
    return cell_len(text)


def fit(text: str, width: int, glyphs: Glyphs, right: bool = False) -> str:
    """The text padded or truncated with an ellipsis to exactly ``width`` columns."""
    excess = cell_len(text) - width
    if excess > 0:
        return set_cell_size(text, width - 1) + glyphs.ellipsis if width > 0 else ""
    return " " * -excess + text if right else text + " " * -excess


def sided(left: Line, right: Line, width: int, glyphs: Glyphs) -> Line:
    """One text at each end of the line; the left text is cut if there is no room for both."""
    room = width - right.cell_len - 1
    if room < 1:
        return cut(left, width, glyphs)
    joined = cut(left, room, glyphs)
    joined.append(" ")
    return joined.append_text(right)


def cut(made: Line, width: int, glyphs: Glyphs) -> Line:
    """A copy, padded or truncated to exactly ``width`` columns."""
    copy = made.copy()
    if copy.cell_len > width:
        copy.truncate(max(0, width - 1))
        if width > 0:
            copy.append(glyphs.ellipsis)
    copy.append(" " * (width - copy.cell_len))
    return copy


def faded(made: Line) -> Line:
    """A dimmed copy of the line."""
    copy = made.copy()
    copy.stylize(PALETTE["dim"])
    return copy


def cells(made: Line, width: int, ascii_only: bool = False) -> Row:
    """The text in each of ``width`` columns."""
    row: list[Cell] = []
    styles = _styles(made)
    for letter, style in zip(made.plain, styles, strict=True):
        columns = 1 if letter.isascii() else cell_len(letter)
        if ascii_only and not letter.isascii():
            row += [Cell("?", style)] * columns  # As wide as the letter that it stands for.
        elif columns == 0 and row:  # A combining mark belongs to the letter before it.
            row[-1] = Cell(row[-1].text + letter, row[-1].style)
        elif columns == 2:
            row += (Cell(letter, style), Cell("", style))
        elif columns == 1:
            row.append(Cell(letter, style))
    if len(row) > width and row[width].text == "":
        row[width - 1] = BLANK  # Half a wide character cannot be shown.
    del row[width:]
    row += [BLANK] * (width - len(row))
    return tuple(row)


def _styles(made: Line) -> list[Style]:
    styles = [PALETTE["plain"]] * len(made.plain)
    for start, end, style in made.spans:
        if isinstance(style, Style):
            for place in range(start, min(end, len(styles))):
                styles[place] = _combined(styles[place], style)
    return styles


@lru_cache(maxsize=256)
def _combined(under: Style, over: Style) -> Style:
    return under + over


class Ink:
    """Writes styled cells to one kind of terminal."""

    def __init__(self, colour: bool, encoding: str = "utf-8") -> None:
        """Without ``colour``, only bold, dim and reverse attributes are written."""
        self._colour = colour
        self._encoding = encoding
        self._has_256_colours = has_256_colours()

    def text_of(self, row: Iterable[Cell]) -> str:
        """The cells with their escape sequences, to be written at the cursor."""
        runs = groupby(row, key=lambda cell: cell.style)
        return "".join(self._run(style, "".join(cell.text for cell in run)) for style, run in runs)

    def bytes_of(self, row: Iterable[Cell]) -> bytes:
        """`text_of` in the encoding of the terminal."""
        return self.text_of(row).encode(self._encoding, "replace")

    def _run(self, style: Style, text: str) -> str:
        if not self._colour:
            style = style.without_color
        elif style.color == WARNING_COLOUR and not self._has_256_colours:
            style += Style(color="magenta")
        return style.render(text, color_system=ColorSystem.EIGHT_BIT)


def plain_text(row: Row) -> str:
    """The row without styles and trailing blanks."""
    return "".join(cell.text for cell in row).rstrip()


class Attributes(NamedTuple):
    """The attributes of a style, for output other than a terminal."""

    colour: str | None
    bold: bool
    dim: bool
    underline: bool
    reverse: bool


def attributes_of(style: Style) -> Attributes:
    """The attributes of the style, with the name of its colour."""
    colour = style.color.name if style.color is not None else None
    return Attributes(
        colour, bool(style.bold), bool(style.dim), bool(style.underline), bool(style.reverse)
    )
