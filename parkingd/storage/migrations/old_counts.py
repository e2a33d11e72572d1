"""Preserves what the journal lines of version 0.1.0 or 0.2.0 have counted.

This version replays the lines of each plate to compute their *verdicts* (what each line counts). In
two cases a replay gives another result than the old versions did:
  - A plate is inside twice. The replicated state counts two cars, and a replay counts one.
  - The plate of a line was erased, so the line cannot be replayed.

Anchors (`values.anchors`) correct both errors, but the old versions stored none, so the difference
would shift every earlier peak. Before the first replay, such lines therefore get a final verdict
with their original change in occupancy.
"""

import json
import sqlite3
from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Final

from parkingd.protocol.context.journal import CLOSED, MORE
from parkingd.protocol.history.past.verdicts import (
    JUDGED_TYPES,
    LineVerdict,
    SharedLine,
    default_more,
    order,
)
from parkingd.storage.disk.failures import decoding
from parkingd.storage.history.shared_lines import LINE, put_verdicts

CONFLICT: Final = "conflict"
"""The type of a local line about a plate that is inside twice. It is also the value of ``matched``
in the exit of such a plate."""


def keep_counts(connection: sqlite3.Connection) -> None:
    """Store the `kept_verdicts` of this journal, within the open transaction."""
    sql = f"""SELECT {LINE} FROM journal WHERE type IN {(*JUDGED_TYPES, CONFLICT)}
        AND (plate IS NULL OR plate IN (SELECT plate FROM journal WHERE type = '{CONFLICT}'
            OR instr(detail, '"{CONFLICT}"') OR type = 'removed')) AND json_valid(detail)
        ORDER BY seq"""
    with decoding("a line of the journal"):
        lines = (SharedLine._make(json.loads(text)) for (text,) in connection.execute(sql))
        put_verdicts(connection, list(kept_verdicts(lines)))


def _counted(line: SharedLine) -> int:
    """The change in occupancy that the writer of this line has counted."""
    return line.integer(MORE, -line.integer(CLOSED, -default_more(line)))


def _stays(line: SharedLine) -> int:
    """The number of simultaneous stays of its plate that this line proves, if there are several."""
    if line.type == "exited" and line.detail.get("matched") == CONFLICT:
        return max(2, -_counted(line))
    if line.type == "removed" and line.request:
        return -_counted(line)
    return line.integer("stays") if line.type == CONFLICT else 0


def kept_verdicts(lines: Iterable[SharedLine]) -> Iterator[tuple[SharedLine, LineVerdict]]:
    """The journal lines of an old version whose change in occupancy a recount must not alter. Each
    comes with the `LineVerdict` that fixes this change.

    ``lines`` must ascend by seq. They must include all lines of each plate that was inside twice,
    also the local lines of type `CONFLICT`.
    """
    entries: dict[str, list[SharedLine]] = defaultdict(list)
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
