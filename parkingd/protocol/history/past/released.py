"""The verdicts that a journal of version 0.1.0 or 0.2.0 needs before its first replay.

The record counts a plate that is inside twice as two cars, and a replay counts one. A replay also
cannot judge a line whose plate was erased. Anchors correct both, but these versions stored none, so
the difference would shift every earlier peak. Such lines therefore keep their change in occupancy.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Final

from parkingd.protocol.context.journal import CLOSED, MORE
from parkingd.protocol.history.past.verdicts import Line, LineVerdict, default_more, order

CONFLICT: Final = "conflict"
"""The type of a local line about a plate that is inside twice. It is also the value of ``matched``
in the exit of such a plate."""


def _counted(line: Line) -> int:
    """The change in occupancy that the writer of this line has counted."""
    return line.integer(MORE, -line.integer(CLOSED, -default_more(line)))


def _stays(line: Line) -> int:
    """The number of simultaneous stays of its plate that this line proves, if there are several."""
    if line.type == "exited" and line.detail.get("matched") == CONFLICT:
        return max(2, -_counted(line))
    if line.type == "removed" and line.request:
        return -_counted(line)
    return line.integer("stays") if line.type == CONFLICT else 0


def kept_verdicts(lines: Iterable[Line]) -> Iterator[tuple[Line, LineVerdict]]:
    """The lines that must keep their change in occupancy, each with its final verdict.

    ``lines`` must ascend by seq. They must include all lines of each plate that was inside twice,
    also the local lines of type `CONFLICT`.
    """
    entries: dict[str, list[Line]] = defaultdict(list)
    doubled: set[str] = set()
    for line in lines:
        plate = line.plate
        stays = _stays(line)
        if plate is None:
            if line.type != CONFLICT and _counted(line) != default_more(line):
                yield line, LineVerdict(1, _counted(line))
            continue
        if stays > 1:
            simultaneous = sorted(entries[plate][-stays:], key=order)
            for later_entry in simultaneous[1:]:
                yield later_entry, LineVerdict(1, 1)
        if line.type == CONFLICT:
            doubled.add(plate)
            continue
        if stays > 1 or plate in doubled:  # This line ends or changes the double stay.
            yield line, LineVerdict(1, -stays if stays > 1 else _counted(line))
            doubled.discard(plate)
        if default_more(line) > 0:
            entries[plate].append(line)
