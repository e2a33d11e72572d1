"""The lines of the dashboard about the modes that depend on the time, and the limits of groups."""

from collections import defaultdict
from datetime import datetime
from typing import Final

from parkingd.cli.text.error_text import wrapped
from parkingd.cli.text.modes import LONG_TIME, source_note
from parkingd.cli.top.ink import Line, fit, line
from parkingd.cli.top.model import Model, Moment
from parkingd.cli.top.ui import Ui
from parkingd.core.lot.timetables import PERSON
from parkingd.core.time.zones import DAY_MS

LINES_MAX: Final = 3
SOON_MS: Final = 6 * DAY_MS
"""Within this time, the weekday identifies a day."""


def mode_lines(model: Model, ui: Ui, width: int, now: Moment) -> list[Line]:
    """What applies, why and until when, and the use of each limit. Gates with the same words are
    named together."""

    def note(source: str | None, until: datetime | None) -> str:
        is_soon = until is not None and until.timestamp() * 1_000 - now.wall_ms < SOON_MS
        return source_note(source, until, "%a %H:%M" if is_soon else LONG_TIME)

    notes = ["holiday"] if model.lot and model.lot.is_holiday else []
    if (lot := model.lot) and (why := note(lot.admit_source, lot.admit_until)):
        notes.append(f"admits {lot.admit} {why}")
    gates: defaultdict[str, list[str]] = defaultdict(list)
    for gate in model.gates:
        if why := note(gate.mode_source, gate.mode_until):
            held = "held " if gate.mode_source == PERSON else ""
            gates[f"{held}{gate.mode} {why}"].append(str(gate.gate))
    for words, numbers in gates.items():
        notes.append(f"{'gates' if numbers[1:] else 'gate'} {', '.join(numbers)} {words}")
    for it in model.lot.limits if model.lot else ():
        beyond = f" ({it.beyond} beyond)" if it.beyond else ""
        freed = f" ({it.freed} freed)" if it.freed else ""
        notes.append(f"limit {it.group}: {it.used} of {it.limit}{beyond}{freed}")
    rows = wrapped("; ".join(notes), width)
    if len(rows) > LINES_MAX:
        rows[LINES_MAX - 1 :] = [" ".join(rows[LINES_MAX - 1 :])]
    return [line(fit(row, width, ui.glyphs)) for row in rows]
