"""Lays out one frame from the model, the view state and the window size. Pure.

Up to 109 columns the panels are stacked, with the members beside the gates. From 110 columns there
are two columns of panels. A tall window also shows the 24-hour curve, unless that is nearly empty.
At 80x24 the curve appears only when the lot panel is maximised, and the stays replace the replicas
when they have the focus. The replicas take the whole space below the lot if they have the focus and
need it. Each panel first gets its minimum height, then its preferred height; events and stays take
the rest.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final, NamedTuple

from parkingd.cli.top import day, header, panels, replicas
from parkingd.cli.top.ink import Glyphs, Line, cut, faded, line, width_of
from parkingd.cli.top.model import Model, Moment
from parkingd.cli.top.panels import Drawing
from parkingd.cli.top.timed_modes import mode_lines
from parkingd.cli.top.ui import Extent, Panel, Ui

WIDTH_MIN: Final = 60
HEIGHT_MIN: Final = 18
"""The minimum height of the window. A shorter window cannot show a line of each panel."""

PANEL_HEIGHT_MIN: Final = 3
"""The minimum height of a panel: title, column headings and one row."""

COLUMNS: Final = (
    (Panel.MEMBERS, Panel.GATES, Panel.STAYS),
    (Panel.REPLICAS, Panel.EVENTS),
)
TWO_COLUMNS_WIDTH: Final = 110
COLUMN_GAP: Final = 2

LEFT_FRACTION: Final = 0.53
RIGHT_WIDTH_MIN: Final = 72
LEFT_WIDTH_MIN: Final = 48
"""The minimum widths of the two columns. The left column gets `LEFT_FRACTION` of the width, or less
if the right one needs the room for the version vectors of three nodes."""

MEMBERS_FIXED_WIDTH: Final = 19
"""The width of the members beside the gates, without the columns of their names and gates."""

TRIO_ROWS: Final = 3
"""A panel shows this many rows, enough for three nodes, before it gives room to its footer."""

TRIO_HEIGHT: Final = 5
"""The height of a panel with three nodes. The replicas get this height first, and then the members,
so that even the smallest window shows a partition."""

REPLICAS_HEIGHT: Final = 7
"""The height of the replicas of three nodes with their footer."""

EVENTS_HEIGHT_MIN: Final = 2
"""The minimum height of the events, which need no line for column headings."""

GATES_HEIGHT: Final = 6
"""The height of the four default gates, which stand beside the members. They get their height after
the members and the replicas."""

DAY_ROOM: Final = 24
"""The 24-hour curve is shown if at least this many lines are free below the lot."""
DAY_FRACTION: Final = 0.3
"""The fraction of the lines below the lot that the 24-hour curve takes."""
DAY_HEIGHT_MAX: Final = 19
"""The maximum height of the 24-hour curve. A taller curve adds no information."""

STAYS_ROOM: Final = 24
"""In the stacked layout, the stays get a panel of their own from this height on."""

LOT_HEIGHT: Final = 3
"""The height of the lot's panel: its title, its bar and its sparklines."""

HEIGHT_MAX: Final = 10_000
"""The height of a frame that is printed in full."""

_DRAW: Final[Mapping[Panel, Callable[[Model, Ui, int, Moment], Drawing]]] = {
    Panel.MEMBERS: panels.members,
    Panel.GATES: panels.gates,
    Panel.REPLICAS: replicas.replicas,
    Panel.EVENTS: panels.events,
    Panel.STAYS: panels.stays,
}


class Size(NamedTuple):
    """The size of a window, in characters."""

    width: int
    height: int


@dataclass(slots=True)
class ScreenFrame:
    """The lines of one frame, each exactly as wide as the window, and which part of each panel
    they show."""

    lines: list[Line]
    extents: dict[Panel, Extent] = field(default_factory=dict)


def compose(
    model: Model, ui: Ui, size: Size, now: Moment, live: tuple[Model, Moment] | None = None
) -> ScreenFrame:
    """One frame. ``live``: the current model and time for the header while the panels are
    paused."""
    if size.width < WIDTH_MIN or size.height < HEIGHT_MIN:
        return _too_small(size, ui.glyphs)
    if ui.help:
        return ScreenFrame(_filled(header.help_lines(size.width, ui.glyphs), size, ui.glyphs))
    current, current_now = live or (model, now)
    if model.lost is not None or model.is_stale(now, ui.interval_s):
        model = model.without_states()
    if model.lost is not None:
        now = model.lost.at  # The panels stay as they were in the last frame.
    top = header.header(current, ui, size.width, current_now)
    if ui.paused:  # The panels must not move.
        height = len(header.header(model, ui, size.width, now))
        top = _filled(top, Size(size.width, height), ui.glyphs)
    bottom = header.footer(ui, size.width)
    room = Size(size.width, size.height - len(top) - 1)
    frame = ScreenFrame([])
    body = _body(model, ui, room, now, frame.extents)
    if current.lost is not None:
        body = [faded(each) for each in body]
    frame.lines = [*top, *_filled(body, room, ui.glyphs), bottom]
    return frame


def natural_height(model: Model, ui: Ui, width: int, now: Moment) -> int:
    """The height that shows every line."""
    ui = replace(ui, maximised=False)
    widths = (
        _two_column_widths(width) if width >= TWO_COLUMNS_WIDTH else _stacked_widths(model, width)
    )
    drawn = {panel: _DRAW[panel](model, ui, widths[panel], now) for panel in _DRAW}
    wants = {panel: max(PANEL_HEIGHT_MIN, _preferred_height(each)) for panel, each in drawn.items()}
    if width >= TWO_COLUMNS_WIDTH:
        left = wants[Panel.MEMBERS] + wants[Panel.GATES] + wants[Panel.STAYS]
        panels_height = max(left, wants[Panel.REPLICAS] + wants[Panel.EVENTS])
    else:
        beside = max(wants[Panel.MEMBERS], wants[Panel.GATES])
        panels_height = beside + wants[Panel.REPLICAS] + wants[Panel.STAYS] + wants[Panel.EVENTS]
        panels_height = max(panels_height, STAYS_ROOM)
    below = panels_height
    if day.has_curve(model):
        below = max(below, DAY_ROOM)
    while below - _day_height(model, below) < panels_height:
        below += 1
    top = header.header(model, ui, width, now)
    below += len(mode_lines(model, ui, width, now))
    return min(max(len(top) + LOT_HEIGHT + below + 1, HEIGHT_MIN), HEIGHT_MAX)


def _day_height(model: Model, below: int) -> int:
    """The height of the 24-hour curve; 0 if it does not fit or is nearly empty."""
    if below < DAY_ROOM or not day.has_curve(model):
        return 0
    height = min(round(below * DAY_FRACTION), DAY_HEIGHT_MAX)
    return height - 1 + height % 2


def _body(
    model: Model, ui: Ui, room: Size, now: Moment, extents: dict[Panel, Extent]
) -> list[Line]:
    if ui.maximised and ui.focus is not Panel.LOT:
        drawing = _DRAW[ui.focus](model, ui, room.width, now)
        return _panel(ui.focus, drawing, ui, room, extents)
    lot = [
        _title(Panel.LOT, header.lot_summary(model, ui, now), ui, room.width),
        *header.lot_lines(model, ui, room.width, now),
    ]
    spare = max(0, room.height - LOT_HEIGHT - TRIO_HEIGHT - PANEL_HEIGHT_MIN - EVENTS_HEIGHT_MIN)
    lot += mode_lines(model, ui, room.width, now)[:spare]
    below = room.height - len(lot)
    day_height = below if ui.maximised else _day_height(model, below)
    if day_height:
        drawn = day.day_lines(model, ui, room.width, day_height)
        lot += [*drawn, *[line("")] * (day_height - len(drawn))]
    if ui.maximised:
        return lot
    rest = Size(room.width, room.height - len(lot))
    arrange = _two_columns if room.width >= TWO_COLUMNS_WIDTH else _stacked
    top = [cut(each, room.width, ui.glyphs) for each in lot]
    if ui.focus is Panel.REPLICAS:
        drawing = _DRAW[ui.focus](model, ui, room.width, now)
        if _preferred_height(drawing) > rest.height - TRIO_HEIGHT - PANEL_HEIGHT_MIN:
            return [*top, *_panel(ui.focus, drawing, ui, rest, extents)]
    return [*top, *arrange(model, ui, rest, now, extents)]


def _stacked(
    model: Model, ui: Ui, room: Size, now: Moment, extents: dict[Panel, Extent]
) -> list[Line]:
    widths = _stacked_widths(model, room.width)
    below = [Panel.REPLICAS, Panel.STAYS, Panel.EVENTS]
    if room.height < STAYS_ROOM:
        below.remove(Panel.REPLICAS if ui.focus is Panel.STAYS else Panel.STAYS)
    beside = (Panel.MEMBERS, Panel.GATES)
    drawn = {panel: _DRAW[panel](model, ui, widths[panel], now) for panel in (*beside, *below)}
    asked = {Panel.MEMBERS: max(_preferred_height(drawn[panel]) for panel in beside)}
    asked |= {panel: _preferred_height(drawn[panel]) for panel in below}
    heights = dict(zip(asked, _heights(room.height, asked, ui), strict=True))
    heights[Panel.GATES] = heights[Panel.MEMBERS]

    def lines_of(panel: Panel) -> list[Line]:
        return _panel(panel, drawn[panel], ui, Size(widths[panel], heights[panel]), extents)

    lines = _beside(*map(lines_of, beside))
    for panel in below:
        lines += lines_of(panel)
    return lines


def _stacked_widths(model: Model, width: int) -> dict[Panel, int]:
    name_width = max((width_of(member.name) for member in model.members), default=0)
    wanted = MEMBERS_FIXED_WIDTH + name_width + panels.gates_width(model)
    left = min(max(wanted, width * 2 // 5), width // 2)
    beside = {Panel.MEMBERS: left, Panel.GATES: width - COLUMN_GAP - left}
    return dict.fromkeys(_DRAW, width) | beside


def _two_columns(
    model: Model, ui: Ui, room: Size, now: Moment, extents: dict[Panel, Extent]
) -> list[Line]:
    widths = _two_column_widths(room.width)
    columns: list[list[Line]] = []
    for chosen in COLUMNS:
        width = widths[chosen[0]]
        drawn = [_DRAW[panel](model, ui, width, now) for panel in chosen]
        asked = dict(zip(chosen, map(_preferred_height, drawn), strict=True))
        heights = _heights(room.height, asked, ui)
        columns.append(
            [
                made
                for panel, drawing, height in zip(chosen, drawn, heights, strict=True)
                for made in _panel(panel, drawing, ui, Size(width, height), extents)
            ]
        )
    return _beside(*columns)


def _two_column_widths(width: int) -> dict[Panel, int]:
    both = width - COLUMN_GAP
    left = max(LEFT_WIDTH_MIN, min(round(both * LEFT_FRACTION), both - RIGHT_WIDTH_MIN))
    return dict.fromkeys(COLUMNS[0], left) | dict.fromkeys(COLUMNS[1], both - left)


def _heights(room: int, asked: Mapping[Panel, int], ui: Ui) -> list[int]:
    """Compute the heights of stacked panels from their preferred heights."""
    least = dict.fromkeys(asked, PANEL_HEIGHT_MIN)
    if Panel.EVENTS in least:
        least[Panel.EVENTS] = EVENTS_HEIGHT_MIN
    replicas_height = room if ui.focus is Panel.REPLICAS else REPLICAS_HEIGHT
    for panel, height in (
        (Panel.REPLICAS, TRIO_HEIGHT),
        (Panel.MEMBERS, TRIO_HEIGHT),
        (Panel.EVENTS, PANEL_HEIGHT_MIN),
        (Panel.REPLICAS, replicas_height),
        (Panel.MEMBERS, GATES_HEIGHT),
    ):
        if panel in asked:
            spare = room - sum(least.values())
            least[panel] += max(0, min(spare, min(height, asked[panel]) - least[panel]))
    return distribute(room, list(least.values()), list(asked.values()))


def distribute(room: int, least: Sequence[int], asked: Sequence[int]) -> list[int]:
    """Divide ``room`` among the panels: first the minimum heights, then the preferred ones. The
    last panel takes the rest.

    If space is short, the panel with the fewest lines grows first.
    """
    given = list(least)
    left = room - sum(given)
    while left > 0:
        wanting = [at for at in range(len(given)) if given[at] < asked[at]]
        if not wanting:
            given[-1] += left
            break
        smallest = min(wanting, key=lambda at: given[at])
        given[smallest] += 1
        left -= 1
    return given


def _preferred_height(drawing: Drawing) -> int:
    return _heading_height(drawing) + max(1, drawing.rows.total) + len(drawing.foot)


def _heading_height(drawing: Drawing) -> int:
    return 1 if drawing.head is None else 2


def _panel(
    panel: Panel, drawing: Drawing, ui: Ui, size: Size, extents: dict[Panel, Extent]
) -> list[Line]:
    """The title, the column headings if any, and the rows that fit."""
    total = drawing.rows.total
    room = max(0, size.height - _heading_height(drawing))
    visible = _visible_rows(drawing, room)
    extents[panel] = Extent(drawing.first, total, visible)
    last = max(0, total - visible)
    top = min(max(ui.tops.get(panel, drawing.first + drawing.start) - drawing.first, 0), last)
    shown = drawing.rows.lines(top, top + visible)
    more = [drawing.more(top, top + visible)] if drawing.more and visible < min(total, room) else []
    needs_range = not ui.follows if panel is Panel.EVENTS else top > 0 or not more
    notes = [f"{top + 1}-{top + len(shown)} of {total}"] if total > visible and needs_range else []
    notes += [f"seen by {drawing.seen_by}"] if drawing.seen_by else []
    title = _title(panel, drawing.summary, ui, size.width)
    for count in range(1, len(notes) + 1):  # A note that does not fit is left out, and not cut.
        summary = ", ".join(filter(None, (drawing.summary, *notes[:count])))
        longer = _title(panel, summary, ui, size.width)
        title = title if longer.plain.endswith(ui.glyphs.ellipsis) else longer
    head = [drawing.head] if drawing.head is not None else []
    return _filled([title, *head, *shown, *more, *drawing.foot, *drawing.extra], size, ui.glyphs)


def _visible_rows(drawing: Drawing, room: int) -> int:
    """The number of rows that are shown in ``room`` lines. The line that mentions further rows
    replaces a row, so it is not used if only one row is left over."""
    total, least = drawing.rows.total, min(room, TRIO_ROWS)
    visible = max(room - len(drawing.foot), least)
    if drawing.more is None or total <= visible:
        return visible
    visible = max(visible - 1, least)
    return total if total == visible + 1 <= room else visible


def _title(panel: Panel, summary: str, ui: Ui, width: int) -> Line:
    """A rule with the digit and the name of the panel. The focused panel has a mark and a
    reversed title."""
    glyphs = ui.glyphs
    name = f"{panel.value} {panel.name.capitalize()}"
    focused = panel is ui.focus
    start = line(
        (f"{glyphs.pointer} {name} " if focused else f"{glyphs.rule} {name} ", _style(focused))
    )
    if wanted := ui.filter_of(panel):
        start.append_text(line((f" /{wanted}", "warn")))
    if summary:
        start.append_text(line(f" {summary} "))
    used = start.cell_len
    start.append_text(line((glyphs.rule * max(0, width - used), "dim")))
    return cut(start, width, glyphs)


def _style(focused: bool) -> str:
    return "focus" if focused else "title"


def _beside(left: Sequence[Line], right: Sequence[Line]) -> list[Line]:
    gap = " " * COLUMN_GAP
    return [
        each.copy().append(gap).append_text(other) for each, other in zip(left, right, strict=True)
    ]


def _filled(lines: Sequence[Line], size: Size, glyphs: Glyphs) -> list[Line]:
    """The lines, padded or truncated to exactly this size."""
    full = [cut(each, size.width, glyphs) for each in lines[: size.height]]
    return full + [line(" " * size.width)] * (size.height - len(full))


def _too_small(size: Size, glyphs: Glyphs) -> ScreenFrame:
    text = f"{size.width}x{size.height} is too small: {WIDTH_MIN}x{HEIGHT_MIN} at least"
    words, rows = text.split(" "), [""]
    for word in words:
        together = f"{rows[-1]} {word}".strip()
        if width_of(together) > size.width and rows[-1]:
            rows.append(word)
        else:
            rows[-1] = together
    return ScreenFrame(_filled([line(row) for row in rows], size, glyphs))
