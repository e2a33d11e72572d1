"""The results of the benchmark, each with its target and an optional baseline."""

from collections.abc import Sequence
from dataclasses import dataclass
from statistics import median
from typing import Any, Final

HEAD: Final = ("what", "unit", "peer", "must", "median", "min - max", "runs", "met")


class BenchError(Exception):
    """A run failed, so its figure would be meaningless."""


class Unavailable(Exception):
    """This row cannot be measured on this machine. The message gives the reason."""


@dataclass(frozen=True, slots=True)
class Figure:
    """One line of the table."""

    row: str
    """The name for ``--rows``."""
    what: str
    unit: str
    values: tuple[float, ...]
    """One per run."""
    peer: str = "-"
    """The result of another program in the same run."""
    must: float | None = None
    """The target; None if the figure is only reported."""
    higher_is_better: bool = False
    note: str = ""
    """The method, or further observations."""

    @property
    def is_met(self) -> bool | None:
        """Whether the median meets the target; None without a target."""
        if self.must is None:
            return None
        middle = median(self.values)
        return middle >= self.must if self.higher_is_better else middle <= self.must

    def document(self) -> dict[str, Any]:
        """The figure as an object for ``--json``."""
        return {
            "row": self.row,
            "what": self.what,
            "unit": self.unit,
            "peer": self.peer,
            "must": self.must,
            "median": median(self.values),
            "min": min(self.values),
            "max": max(self.values),
            "values": list(self.values),
            "met": self.is_met,
            "note": self.note,
        }


def aligned(rows: Sequence[Sequence[str]]) -> list[str]:
    """The lines of a table whose first row is its head."""
    widths = [max(len(row[column]) for row in rows) for column in range(len(rows[0]))]
    lines = [
        "  ".join(cell.ljust(width) for cell, width in zip(row, widths, strict=True)).rstrip()
        for row in rows
    ]
    lines.insert(1, "  ".join("-" * width for width in widths))
    return lines


def table(figures: Sequence[Figure]) -> str:
    """The figures as aligned text, notes below."""
    lines = [
        *aligned([HEAD, *map(_cells, figures)]),
        "",
        "peer: another program, measured in the same run",
    ]
    notes = [f"  {figure.what}: {figure.note}" for figure in figures if figure.note]
    if notes:
        lines += ["", "How it was measured:", *notes]
    return "\n".join(lines)


def shown(value: float) -> str:
    """Three significant digits, no exponent."""
    return f"{value:,.0f}" if abs(value) >= 100 else f"{value:.3g}"


def _cells(figure: Figure) -> tuple[str, ...]:
    middle, low, high = median(figure.values), min(figure.values), max(figure.values)
    must = "-"
    if figure.must is not None:
        must = f"{'>=' if figure.higher_is_better else '<='} {shown(figure.must)}"
    return (
        figure.what,
        figure.unit,
        figure.peer,
        must,
        shown(middle),
        f"{shown(low)} - {shown(high)}",
        str(len(figure.values)),
        {None: "", True: "yes", False: "NO"}[figure.is_met],
    )
