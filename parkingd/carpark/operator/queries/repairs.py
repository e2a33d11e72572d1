"""Queries for the cases that an operator must resolve: conflicts and unmatched exits.

A conflict is shown with all stays of its plate. An unmatched exit is shown with the most similar
plates that are inside. Only cars that entered before the exit are suggested.

The search scans every plate inside, one slice per turn of the event loop, and yields empty pages
meanwhile. So it never delays heartbeats, however many cars are inside.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from parkingd.carpark.api.outcomes import ConflictList, UnmatchedList, UnmatchedRow, VehicleRow
from parkingd.carpark.operator.queries.status import StatusQueries
from parkingd.core.cars.unmatched import UNREAD_COST, may_have_been, unmatched_exits
from parkingd.core.events.records import RequestEffect, dot_of, effect_dot
from parkingd.core.plates.normalization import is_unreadable
from parkingd.core.plates.similarity import index_of, search
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.hybrid import from_ms, physical_ms
from parkingd.core.time.ids import Dot
from parkingd.protocol.values.limits import REQUEST_MEMORY_MS

CONFLICTS_PAGE: Final = 500
"""Plates in one page. Each of them has two stays or more."""

UNMATCHED_PAGE: Final = 100
"""Exits in one page. Each of them has up to `ALIKE_MAX` suggestions."""

UNMATCHED_MAX: Final = 1_000
"""Maximum number of exits shown. More indicate a failing camera or a lost record, and no operator
would read them all."""

SLICE_PLATES: Final = 2_000
"""Plates searched per turn of the event loop, which takes 3 to 5 ms."""

ALIKE_MAX: Final = 5
"""Maximum number of plates suggested for one exit."""


class Repairs:
    """The conflicts and unmatched exits that one node knows of."""

    def __init__(self, state: LotState, status_queries: StatusQueries) -> None:
        self._state = state
        self._status_queries = status_queries

    def conflict_pages(self) -> Iterator[ConflictList]:
        """Every stay of every plate that is inside more than once, by plate and time."""
        plates = sorted(self._state.stays.conflicts)
        for start in range(0, max(1, len(plates)), CONFLICTS_PAGE):
            rows = self._status_queries.rows(plates[start : start + CONFLICTS_PAGE])
            yield ConflictList(tuple(sorted(filter(_is_in_conflict, rows))))

    def unmatched_pages(self, dot: Dot | None) -> Iterator[UnmatchedList]:
        """The unmatched exits that are not settled, the latest first. With ``dot``: only the exit
        of this dot."""
        state = self._state
        after = from_ms(max(0, physical_ms(state.clock.last) - REQUEST_MEMORY_MS))
        exits = unmatched_exits(state.stays, after)
        if dot is not None:
            exits = [effect for effect in exits if effect_dot(effect) == dot]
        warnings: tuple[str, ...] = ()
        if len(exits) > UNMATCHED_MAX:
            warnings = (f"only the latest {UNMATCHED_MAX} of {len(exits)} are shown",)
            del exits[UNMATCHED_MAX:]
        similar_plates: dict[str, list[tuple[int, str]]] = {it.plate: [] for it in exits}
        index = index_of(similar_plates)
        plates = state.stays.entry_plates() if exits else []
        for start in range(0, len(plates), SLICE_PLATES):
            for wanted, cost, plate in search(index, plates[start : start + SLICE_PLATES]):
                similar_plates[wanted].append((cost, plate))
            for plate in filter(is_unreadable, plates[start : start + SLICE_PLATES]):
                # An unreadable plate may match any exit.
                for candidates in similar_plates.values():
                    candidates.append((UNREAD_COST, plate))
            yield UnmatchedList(())
        for found in similar_plates.values():
            found.sort()
        for start in range(0, max(1, len(exits)), UNMATCHED_PAGE):
            page = exits[start : start + UNMATCHED_PAGE]
            rows = tuple(self._row(effect, similar_plates) for effect in page)
            yield UnmatchedList(rows, warnings)

    def _row(
        self, effect: RequestEffect, similar_plates: Mapping[str, Sequence[tuple[int, str]]]
    ) -> UnmatchedRow:
        """Build the row of one exit, with the most similar plates that entered before it and are
        still inside."""
        state = self._state
        suggested: dict[str, None] = {}
        dots: set[Dot] = set()
        for _, candidate in similar_plates[effect.plate]:
            if len(suggested) == ALIKE_MAX:
                break
            for stay in state.stays.visible(candidate):
                if may_have_been(stay, effect.time):
                    suggested[candidate] = None
                    dots.add(dot_of(stay))
        stays = self._status_queries.rows(list(suggested))
        rows = tuple(row for row in stays if _row_dot(row) in dots)
        name = state.metadata.name_of(effect.origin)
        left_ms = physical_ms(effect.time)
        return (effect.plate, left_ms, effect.gate, name, effect.origin, effect.seq, rows)


def _is_in_conflict(row: VehicleRow) -> bool:
    *_, conflict = row
    return conflict


def _row_dot(row: VehicleRow) -> Dot:
    _, _, _, _, replica, seq, _ = row
    return replica, seq
