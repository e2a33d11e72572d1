"""The version vectors as a table, with a row for each node and a column for each origin. Pure.

The table has the first of these forms that fits:

1. A cell says how many events of the origin the node has, such as ``7`` or ``7 of 9``. The headings
   are the names of the origins.
2. The same, but the nodes are numbered, and the headings are those numbers.
3. A cell has only the number of missing events. The column OWN has each node's own sequence number.
   If even that is too wide, origins are left out: first those whose events every node has.

A line below the table explains forms 2 and 3.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Final, NamedTuple

from parkingd.cli.text import replica_words as words
from parkingd.cli.top.ink import Glyphs, Line, Part, line, width_of
from parkingd.client.answers import Replica, ReplicaList
from parkingd.protocol.api.replica_outcomes import OLD_IDS, ReplicaState

NAME_WIDTH_MAX: Final = 12
"""The maximum width of a name in a table with numbered nodes. A longer name loses its beginning,
because names usually differ at their ends."""

STATE_WIDTH_MIN: Final = 8
AGE_WIDTH_MIN: Final = 8
"""The minimum widths of the state and the age, so that no column moves when a node falls behind."""


class Vectors(NamedTuple):
    """The heading, a line for each node, and an explanation if the form needs one."""

    head: Line
    rows: list[Line]
    legend: str = ""


class _Column(NamedTuple):
    title: str
    cells: Sequence[Sequence[Part]]
    width_min: int = 0
    right: bool = False

    @property
    def width(self) -> int:
        return max(self.width_min, width_of(self.title), *map(_width, self.cells))


def vectors(replicas: ReplicaList, cars: Mapping[str, int], width: int, glyphs: Glyphs) -> Vectors:
    """The table for a panel of this width. ``cars``: by node, the cars that it counts inside."""
    counts = [[str(cars.get(row.name, "?"))] for row in replicas]
    inside = [_Column("CARS", counts, right=True)] if cars else []
    state = _Column("STATE", [[_state(row)] for row in replicas], STATE_WIDTH_MIN)
    age = _Column("AS OF", [[_age(row)] for row in replicas], AGE_WIDTH_MIN)
    checksum = _Column(
        "CHECKSUM", [[(row.root[:8] if row.root else "-", "dim")] for row in replicas], 8
    )
    names = _Column(
        words.CORNER, [[_mark(row, replicas), (row.name, "strong")] for row in replicas]
    )
    numbered = _numbered_names(replicas, glyphs)
    by_name = [_seqs(it, words.origin_title(it), replicas) for it in replicas.origins]
    by_number = [_seqs(it, _short_title(it, replicas), replicas) for it in replicas.origins]
    forms = (
        ([names, *by_name, state, *inside, age, checksum], 2, ""),
        ([names, *by_name, state, *inside, age], 2, ""),
        ([names, *by_name, state, *inside, age], 1, ""),
        (
            [numbered, *by_number, state, *inside, age],
            1,
            _legend("column 1 has the events from node 1", replicas),
        ),
    )
    for columns, gap, legend in forms:
        if _total_width(columns, gap) <= width:
            return _drawn(columns, gap, legend)
    return _lacks_only(replicas, numbered, [state, *inside], width, glyphs)


def _lacks_only(
    replicas: ReplicaList, names: _Column, states: Sequence[_Column], width: int, glyphs: Glyphs
) -> Vectors:
    after = [*states, _Column("AS OF", [[_age(row)] for row in replicas])]
    lacks = {origin: _lacks(origin, replicas, glyphs) for origin in replicas.origins}
    before = [names, _own(replicas, str)]
    if _total_width([*before, *lacks.values(), *after], 1) > width:
        before = [names, _own(replicas, _abbreviated)]
    lacked = {origin for row in replicas for origin in row.missing}
    most_needed_first = sorted(replicas.origins, key=lambda origin: origin not in lacked)
    for origin in reversed(most_needed_first):
        if _total_width([*before, *lacks.values(), *after], 1) > width:
            del lacks[origin]
    legend = _legend("column 1: missing events from node 1", replicas)
    if hidden := len(replicas.origins) - len(lacks):
        legend = f"{hidden} columns do not fit; {legend}"
    return _drawn([*before, *lacks.values(), *after], 1, legend)


def _own(replicas: ReplicaList, shown: Callable[[int], str]) -> _Column:
    cells = [[shown(row.vector[row.name]) if row.name in row.vector else "?"] for row in replicas]
    return _Column("OWN", cells, right=True)


def _legend(text: str, replicas: ReplicaList) -> str:
    return f"{text}; old: {replicas.old_ids} old replica ids" if replicas.old_ids else text


def _seqs(origin: str, title: str, replicas: ReplicaList) -> _Column:
    """The column of one origin, with the sequence numbers aligned above each other."""
    counts = [words.events_of(row, origin) for row in replicas]
    seq_width = max(len(seq) for seq, _ in counts)
    cells: list[list[Part]] = []
    for row, (seq, of_all) in zip(replicas, counts, strict=True):
        style = "dim" if words.is_last_known(row) else "strong" if row.name == origin else "plain"
        cells.append([(seq.rjust(seq_width), style), (of_all, "warn")])
    return _Column(title, cells)


def _lacks(origin: str, replicas: ReplicaList, glyphs: Glyphs) -> _Column:
    def cell(row: Replica) -> Part:
        if origin in row.missing:
            return _abbreviated(row.missing[origin]), "warn"
        return glyphs.dot if origin in row.vector else "?", "dim"

    return _Column(_short_title(origin, replicas), [[cell(row)] for row in replicas], 2, right=True)


def _abbreviated(count: int) -> str:
    for unit, size in (("M", 1_000_000), ("k", 1_000)):
        if count >= size:
            return f"{count // size}{unit}"
    return str(count)


def _short_title(origin: str, replicas: ReplicaList) -> str:
    numbers = {row.name: str(number) for number, row in enumerate(replicas, 1)}
    return numbers.get(origin, "old" if origin == OLD_IDS else "etcd")


def _numbered_names(replicas: ReplicaList, glyphs: Glyphs) -> _Column:
    digits = len(str(len(replicas)))
    cells: list[list[Part]] = []
    for number, row in enumerate(replicas, 1):
        name = row.name
        if len(name) > NAME_WIDTH_MAX:
            name = glyphs.ellipsis + name[1 - NAME_WIDTH_MAX :]
        cells.append([_mark(row, replicas), (f"{number:>{digits}} ", "dim"), (name, "strong")])
    return _Column("NODE", cells)


def _mark(row: Replica, replicas: ReplicaList) -> str:
    return "* " if row.name == replicas.node else "  "


def _state(row: Replica) -> tuple[str, str]:
    style = "good" if words.is_well(row) else "warn"
    return words.state_of(row), "bad" if row.state == ReplicaState.DIFFERS else style


def _age(row: Replica) -> tuple[str, str]:
    return words.age_words(row.age_s), "warn" if words.is_last_known(row) else "dim"


def _width(cell: Sequence[Part]) -> int:
    return sum(width_of(part if isinstance(part, str) else part[0]) for part in cell)


def _total_width(columns: Sequence[_Column], gap: int) -> int:
    return sum(column.width for column in columns) + gap * (len(columns) - 1)


def _drawn(columns: Sequence[_Column], gap: int, legend: str) -> Vectors:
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
    return Vectors(line(*head[:-1]), [line(*row[:-1]) for row in rows], legend)
