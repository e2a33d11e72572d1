"""The traffic of each quarter of an hour, counted from the events of a journal.

Hours and days consist of whole quarters in every time zone, even when daylight saving time changes.
A daemon keeps the same counts for longer than its journal (`storage.history.counts_table`). This
module computes them for an ephemeral daemon, which keeps none.

Invariant: no plate is stored.
"""

from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from parkingd.formats.documents.car_events import count_change
from parkingd.formats.documents.time_corrections import wall_ms_of
from parkingd.protocol.api.event_types import DENIED, ENTRIES, EXITS, QUARTER_MS


class GateCount(NamedTuple):
    """The traffic of one gate in one quarter of an hour. Quarters are numbered since 1970."""

    quarter: int
    gate: int
    """The number of the gate; 0 for an exit at a gate that does not exist."""
    entries: int
    exits: int
    denied: int
    stays: int
    """The number of exits with a known length of stay."""
    stays_s: int
    """The total length of these stays."""


class LotCount(NamedTuple):
    """The change in occupancy during one quarter of an hour."""

    quarter: int
    more: int
    """The net change."""
    rise: int
    """The highest occupancy in the quarter, relative to its start."""


class Quarters(NamedTuple):
    """The counts of a period. One gate may have several counts for the same quarter of an hour."""

    gates: list[GateCount]
    lot: list[LotCount]


def quarters_of(events: Iterable[Mapping[str, Any]]) -> Quarters:
    """Count these events, which may come in any order."""
    gates: list[GateCount] = []
    lot: dict[int, LotCount] = {}
    for at_ms, event in sorted(((wall_ms_of(it), it) for it in events), key=lambda it: it[0]):
        quarter, kind, stay_s = at_ms // QUARTER_MS, event["type"], event.get("stay_s")
        exits = EXITS.get(kind, 0)
        counts = ENTRIES.get(kind, 0), exits, kind == DENIED, 0 if stay_s is None else exits
        if any(counts):
            gates.append(GateCount(quarter, event.get("gate") or 0, *counts, exits * (stay_s or 0)))
        _, more, rise = lot.get(quarter) or (quarter, 0, 0)
        more += count_change(event)
        lot[quarter] = LotCount(quarter, more, max(rise, more))
    return Quarters(gates, list(lot.values()))
