"""Frames of the dashboard as plain text."""

from parkingd.cli.top.demo import NOW
from parkingd.cli.top.ink import ASCII, cells, plain_text
from parkingd.cli.top.layout import Size, compose
from parkingd.cli.top.model import Model
from parkingd.cli.top.ui import Ui

SMALL = Size(80, 24)


def drawn(model: Model, size: Size = SMALL, ui: Ui | None = None) -> list[str]:
    ui = ui or Ui()
    frame = compose(model, ui, size, NOW)
    return [plain_text(cells(each, size.width, ui.glyphs is ASCII)) for each in frame.lines]


def text(model: Model, size: Size = SMALL, ui: Ui | None = None) -> str:
    return "\n".join(drawn(model, size, ui))


def words(model: Model, size: Size = SMALL, ui: Ui | None = None) -> list[str]:
    return [" ".join(each.split()) for each in drawn(model, size, ui)]
