"""Compares two versions in alternating runs, so that a change of the machine's speed hits both."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from statistics import median
from typing import Any, NamedTuple

from tools.bench.figures import Figure, aligned, shown
from tools.bench.versions import use


class Pair(NamedTuple):
    """One figure of both versions."""

    old: Figure
    new: Figure

    @property
    def ratio(self) -> float | None:
        """The new median divided by the old one; None if that is 0."""
        old = median(self.old.values)
        return median(self.new.values) / old if old else None

    def document(self) -> dict[str, Any]:
        """The pair as an object for ``--json``."""
        return {"old": self.old.document(), "new": self.new.document(), "ratio": self.ratio}


def compare(run: Callable[[], list[Figure]], versions: Sequence[str], runs: int) -> list[Pair]:
    """Call ``run`` with each version ``runs`` times, in the order old, new, new, old, and so on."""
    old: dict[str, Figure] = {}
    new: dict[str, Figure] = {}
    turns = list(zip(versions, (old, new), strict=True))
    for _ in range(runs):
        for version, figures in turns:
            use(version)
            for figure in run():
                earlier = figures[figure.what].values if figure.what in figures else ()
                # A peer and a note describe a single run.
                figures[figure.what] = replace(
                    figure, values=earlier + figure.values, peer="-", note=""
                )
        turns.reverse()
    return [Pair(old[what], new[what]) for what in old]


def table(pairs: Sequence[Pair], versions: Sequence[str]) -> str:
    """The medians, ranges and ratios as aligned text."""
    old, new = versions
    rows = [("what", "unit", old, new, f"{new} / {old}")]
    for pair in pairs:
        ratio = "-" if pair.ratio is None else f"{pair.ratio:.3f}"
        rows.append((pair.old.what, pair.old.unit, _cell(pair.old), _cell(pair.new), ratio))
    return "\n".join(aligned(rows))


def _cell(figure: Figure) -> str:
    values = figure.values
    return f"{shown(median(values))} ({shown(min(values))} - {shown(max(values))})"
