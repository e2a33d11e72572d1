"""Formats durations for people. `times` parses the durations in flags."""

from typing import Final

_UNITS_S: Final = {"d": 86_400, "h": 3_600, "m": 60}


def format_age(seconds: float) -> str:
    """An age or a remaining time for a narrow cell, in its largest whole unit: ``7s``, ``12m``,
    ``3h``, ``4d``. This form must stay, because scripts get it in the TSV of `log` and `watch`."""
    whole = max(0, int(seconds))
    for unit, unit_s in _UNITS_S.items():
        if whole >= unit_s:
            return f"{whole // unit_s}{unit}"
    return f"{whole}s"


def format_length(seconds: float) -> str:
    """The length of a stay or an uptime, which readers compare: ``45 s``, ``12 min``,
    ``3 h 05 min``, ``2 d 4 h``. The precision falls as the length grows, so that the dashboard is
    rarely redrawn for it."""
    minutes, hours, days = int(seconds // 60), int(seconds // 3_600), int(seconds // 86_400)
    if days:
        return f"{days} d {hours % 24} h"
    if hours:
        return f"{hours} h {minutes % 60:02} min"
    return f"{minutes} min" if minutes else f"{int(seconds)} s"


def format_interval(seconds: float) -> str:
    """A measured interval or clock offset, rounded to the largest unit that fits about twice:
    ``90s``, ``15m``, ``5h``. A clock that is 7,199 s off must read ``2h``, where `format_age` would
    give ``1h``."""
    for unit, unit_s in _UNITS_S.items():
        if seconds >= 1.9 * unit_s:
            return f"{round(seconds / unit_s)}{unit}"
    return f"{round(seconds)}s"
