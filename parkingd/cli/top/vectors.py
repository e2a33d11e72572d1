"""The version vectors as a table, with a row for each node and a column for each origin. Pure.

A cell says how many events of the origin the node has, such as ``7`` or ``7 of 9``. A narrow table
first loses the checksums and its wide gaps. Then the origins that do not fit are added up in one
column.
"""

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from parkingd.carpark.api.replica_outcomes import ReplicaState
from parkingd.cli.text import replica_words as words
from parkingd.cli.text.replica_ranking import narrowed
from parkingd.cli.top.ink import Line, Part, line, width_of
from parkingd.client.answers import Replica, ReplicaList

STATE_WIDTH_MIN: Final = 8
AGE_WIDTH_MIN: Final = 8
"""The minimum widths of the state and the age, so that no column moves when a node falls behind."""


class Vectors(NamedTuple):
    """The heading, and a line for each node."""

    head: Line
    rows: list[Line]


class _Column(NamedTuple):
    title: str
    cells: Sequence[Sequence[Part]]
    width_min: int = 0
    right: bool = False

    @property
    def width(self) -> int:
        return max(self.width_min, width_of(self.title), *map(_width, self.cells))


def vectors(replicas: ReplicaList, cars: Mapping[str, int], width: int) -> Vectors:
    """The table for a panel of this width. ``replicas``: the most important first. ``cars``: by
    node, the cars that it counts inside."""
    counts = [[str(cars.get(row.name, "?"))] for row in replicas]
    inside = [_Column("CARS", counts, right=True)] if cars else []
    state = _Column("STATE", [[_state(row)] for row in replicas], STATE_WIDTH_MIN)
    age = _Column("AS OF", [[_age(row)] for row in replicas], AGE_WIDTH_MIN)
    checksum = _Column(
        "CHECKSUM", [[(row.root[:8] if row.root else "-", "dim")] for row in replicas], 8
    )
    names: list[list[Part]] = [
        [_mark(row, replicas), (words.short_name(row.name), "strong")] for row in replicas
    ]

    def columns(shown: ReplicaList) -> list[_Column]:
        origins = [_seqs(origin, shown) for origin in shown.origins]
        return [_Column(words.CORNER, names), *origins, state, *inside, age]

    whole = columns(replicas)
    for chosen, gap in (([*whole, checksum], 2), (whole, 2), (whole, 1)):
        if _total_width(chosen, gap) <= width:
            return _drawn(chosen, gap)
    fewer = narrowed(replicas, replicas.items, lambda it: _total_width(columns(it), 2) <= width)
    return _drawn(columns(fewer), 2)


def _seqs(origin: str, replicas: ReplicaList) -> _Column:
    """The column of one origin, with the sequence numbers aligned above each other."""
    counts = [words.events_of(row, origin) for row in replicas]
    seq_width = max(len(seq) for seq, _ in counts)
    cells: list[list[Part]] = []
    for row, (seq, of_all) in zip(replicas, counts, strict=True):
        style = "dim" if words.is_last_known(row) else "strong" if row.name == origin else "plain"
        cells.append([(seq.rjust(seq_width), style), (of_all, _style_of_lag(row))])
    return _Column(words.origin_title(origin), cells)


def _mark(row: Replica, replicas: ReplicaList) -> str:
    return "* " if row.name == replicas.node else "  "


def _state(row: Replica) -> tuple[str, str]:
    style = "good" if words.is_well(row) else _style_of_lag(row)
    return words.state_of(row), "bad" if row.state == ReplicaState.DIFFERS else style


def _age(row: Replica) -> tuple[str, str]:
    return words.age_words(row.age_s), _style_of_lag(row) if words.is_last_known(row) else "dim"


def _style_of_lag(row: Replica) -> str:
    """The style for a node that lacks events. A stopped node is expected to fall behind."""
    return "dim" if words.absence(row) == words.STOPPED else "warn"


def _width(cell: Sequence[Part]) -> int:
    return sum(width_of(part if isinstance(part, str) else part[0]) for part in cell)


def _total_width(columns: Sequence[_Column], gap: int) -> int:
    return sum(column.width for column in columns) + gap * (len(columns) - 1)


def _drawn(columns: Sequence[_Column], gap: int) -> Vectors:
    head: list[Part] = []
    rows: list[list[Part]] = [[] for _ in columns[0].cells]
    for column in columns:
        width = column.width
        title = column.title.rjust(width) if column.right else column.title.ljust(width)
        head += [(title, "head"), " " * gap]
        for row, cell in zip(rows, column.cells, strict=True):
            padding = " " * (width - _width(cell))
            row += [padding, *cell] if column.right else [*cell, padding]
            row.append(" " * gap)
    return Vectors(line(*head[:-1]), [line(*row[:-1]) for row in rows])
