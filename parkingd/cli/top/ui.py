"""The view state of the dashboard, and the effect of each key on it. Pure.

`press` returns the next state for a key. No key changes the car park: the dashboard is read-only.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from enum import Enum
from typing import Final, NamedTuple

from parkingd.cli.top.ink import UNICODE, Glyphs

INTERVALS_S: Final = (0.2, 0.5, 1.0, 2.0, 5.0, 10.0, 30.0, 60.0)
"""The poll intervals for + and -. A poll costs the daemon about 2 ms."""

FILTER_LENGTH_MAX: Final = 40


class Panel(Enum):
    """The panels in their order on the screen, with the digit that chooses each."""

    LOT = 1
    MEMBERS = 2
    GATES = 3
    STAYS = 6
    REPLICAS = 4
    EVENTS = 5


SORTS: Final[Mapping[Panel, tuple[str, ...]]] = {
    Panel.MEMBERS: ("trouble", "name", "heard", "rtt", "gates"),
    Panel.GATES: ("number", "trouble", "owner", "epoch", "last car"),
}
"""The sort orders of each sortable panel. The first is the default."""


class Extent(NamedTuple):
    """The scroll range of a panel. ``first`` is the number of rows that were discarded."""

    first: int = 0
    rows: int = 0
    visible: int = 0


@dataclass(frozen=True, slots=True)
class Ui:
    """The view state. The maps hold only values that differ from the default."""

    focus: Panel = Panel.EVENTS
    maximised: bool = False
    """The focused panel fills the window."""
    help: bool = False
    paused: bool = False
    masked: bool = False
    interval_s: float = 1.0
    typing: str | None = None
    """The filter that is being typed."""
    filters: Mapping[Panel, str] = field(default_factory=dict)
    sorts: Mapping[Panel, int] = field(default_factory=dict)
    tops: Mapping[Panel, int] = field(default_factory=dict)
    """The first visible row of each scrolled panel. Without an entry, the events panel follows the
    newest event."""
    glyphs: Glyphs = UNICODE
    gives_advice: bool = True
    """False in the demo, whose faults are deliberate and end by themselves."""
    ended: bool = False

    def filter_of(self, panel: Panel) -> str:
        """The filter of this panel, including text that is still being typed."""
        if self.typing is not None and panel is self.focus:
            return self.typing
        return self.filters.get(panel, "")

    def sort_of(self, panel: Panel) -> str:
        """The name of the panel's sort order; empty if the panel is not sortable."""
        orders = SORTS.get(panel)
        return orders[self.sorts.get(panel, 0) % len(orders)] if orders else ""

    @property
    def follows(self) -> bool:
        """Whether the events panel follows the newest event."""
        return Panel.EVENTS not in self.tops


def press(ui: Ui, key: str, extent: Extent) -> Ui:
    """The view state after this key. ``extent`` belongs to the focused panel."""
    if ui.typing is not None:
        return _type(ui, ui.typing, key)
    if ui.help:
        return replace(ui, help=False, ended=key == "q")
    if key.isdecimal() and key.isascii():
        return _focus_panel(ui, int(key))
    act = _KEYS.get(key)
    return act(ui) if act is not None else _scroll(ui, key, extent)


def _focus_panel(ui: Ui, digit: int) -> Ui:
    """Focus the panel with this digit, or toggle maximising if it has the focus already."""
    try:
        panel = Panel(digit)
    except ValueError:
        return ui
    maximised = not ui.maximised if panel is ui.focus else ui.maximised
    return replace(ui, focus=panel, maximised=maximised)


def _back(ui: Ui) -> Ui:
    """Undo the first that applies: filter, maximised panel, scrolling."""
    if ui.filters.get(ui.focus):
        return _with_filter(ui, "")
    if ui.maximised:
        return replace(ui, maximised=False)
    return replace(ui, tops=_without(ui.tops, ui.focus))


def _sort(ui: Ui) -> Ui:
    if ui.focus not in SORTS:
        return ui
    chosen = (ui.sorts.get(ui.focus, 0) + 1) % len(SORTS[ui.focus])
    return replace(ui, sorts={**ui.sorts, ui.focus: chosen}, tops=_without(ui.tops, ui.focus))


def _type(ui: Ui, text: str, key: str) -> Ui:
    match key:
        case "enter":
            return replace(_with_filter(ui, text), typing=None)
        case "escape":
            return replace(ui, typing=None)
        case "backspace":
            return replace(ui, typing=text[:-1])
        case "clear":
            return replace(ui, typing="")
        case _ if len(key) == 1 and len(text) < FILTER_LENGTH_MAX:
            return replace(ui, typing=text + key)
        case _:
            return ui


def _with_filter(ui: Ui, text: str) -> Ui:
    filters = {**_without(ui.filters, ui.focus), **({ui.focus: text} if text else {})}
    return replace(ui, filters=filters, tops=_without(ui.tops, ui.focus))


def _scroll(ui: Ui, key: str, extent: Extent) -> Ui:
    page = max(1, extent.visible - 1)
    steps = {
        "j": 1,
        "down": 1,
        "k": -1,
        "up": -1,
        "page down": page,
        "page up": -page,
        "g": -extent.rows,
        "home": -extent.rows,
        "G": extent.rows,
        "end": extent.rows,
    }
    step = steps.get(key)
    if step is None:
        return ui
    last = extent.first + max(0, extent.rows - extent.visible)
    is_events = ui.focus is Panel.EVENTS
    top = ui.tops.get(ui.focus, last if is_events else extent.first)
    top = min(max(top + step, extent.first), last)
    if is_events and top == last:
        return replace(ui, tops=_without(ui.tops, ui.focus))
    return replace(ui, tops={**ui.tops, ui.focus: top})


def _move_focus(ui: Ui, step: int) -> Ui:
    """Move the focus forward or backward."""
    panels = list(Panel)
    return replace(ui, focus=panels[(panels.index(ui.focus) + step) % len(panels)])


def _poll_slower(ui: Ui) -> Ui:
    steps = [step for step in INTERVALS_S if step > ui.interval_s]
    return replace(ui, interval_s=min(steps, default=ui.interval_s))


def _poll_faster(ui: Ui) -> Ui:
    steps = [step for step in INTERVALS_S if step < ui.interval_s]
    return replace(ui, interval_s=max(steps, default=ui.interval_s))


def _without[ValueT](choices: Mapping[Panel, ValueT], panel: Panel) -> dict[Panel, ValueT]:
    return {key: value for key, value in choices.items() if key is not panel}


_KEYS: Final[Mapping[str, Callable[[Ui], Ui]]] = {
    "q": lambda ui: replace(ui, ended=True),
    "?": lambda ui: replace(ui, help=True),
    "tab": lambda ui: _move_focus(ui, 1),
    "backtab": lambda ui: _move_focus(ui, -1),
    "enter": lambda ui: replace(ui, maximised=not ui.maximised),
    "escape": _back,
    " ": lambda ui: replace(ui, paused=not ui.paused),
    "m": lambda ui: replace(ui, masked=not ui.masked),
    "/": lambda ui: replace(ui, typing=""),
    "s": _sort,
    "+": _poll_slower,
    "=": _poll_slower,
    "-": _poll_faster,
    "_": _poll_faster,
}
"""The action of each key. Every other key scrolls, or does nothing."""
