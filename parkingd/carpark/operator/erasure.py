"""Erasure (`forget`): removes a plate from the history and the known plates of every node.

The command writes one register of the lot for each key of the plate (see `core.events.erased`).
Every node that receives the register erases the plate from its tombstones, requests, log, journal
and database. An unreachable member does so when it returns. A node that holds the plate under a key
that the command did not know writes the register for that key: see `core.state.erased_spellings`.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from heapq import nsmallest
from itertools import chain, filterfalse
from operator import attrgetter
from typing import Final

from parkingd.carpark.access.audit_lines import record_action
from parkingd.carpark.api.commands import LINES_MAX, ForgetPlate
from parkingd.carpark.api.outcomes import Change
from parkingd.carpark.operator.list_warnings import naming, other_entries
from parkingd.carpark.readings.car_repairs import invalid_plate
from parkingd.core.cars.plate_list import PlateListState
from parkingd.core.cars.tickets import Ticket
from parkingd.core.events.erased import erased_key, erasure_register
from parkingd.core.events.kinds import Setting
from parkingd.core.plates.normalization import (
    legacy_key,
    may_be_same_car,
    normalise_plate,
    region_of,
    without_region,
)
from parkingd.core.remarks import Coded
from parkingd.core.state.erased_spellings import (
    ONE_REGION,
    all_regions_until,
    covered_until,
    lacks_register,
)
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.hybrid import from_ms
from parkingd.core.time.ids import Now
from parkingd.protocol.api.outcome import ErrorCode, Failure, Outcome
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.values.lines import MOVED_TO, Occurrence

WARNING_AWAY: Final = Coded("members_away", "members_away")
MOVED_KEPT: Final = Coded(
    "its entry was moved from or to these plates, which keep its note until you forget them too: ",
    "moved_plates_kept",
)

SLICE_SPELLINGS: Final = 1_000
"""The plate keys that `SpellingErasure` checks each second, in less than 10 ms."""


def with_journal(command: ForgetPlate, lines: Sequence[Occurrence] | None) -> ForgetPlate:
    """Add to the command what the journal says about its plate: the number of lines, and the plates
    that a `list move` links to it. ``lines`` is None if the journal could not be read."""
    if lines is None:
        return command
    key = normalise_plate(command.plate) or ""
    moves = [(it.plate, dict(it.detail).get(MOVED_TO)) for it in lines if it.type == "unlisted"]
    plates = {str(plate) for move in moves if all(move) for plate in move}
    moved = sorted(it for it in plates if not may_be_same_car(it, key))
    return replace(command, lines=len(lines), moved=tuple(moved))


def forget_plate(shared: NodeContext, command: ForgetPlate, now: Now) -> Outcome:
    """Erase the plate, and report what was found and what is retained. A car that is inside must
    leave first. A plate that this node lacks is erased too, because a member may have it. A
    node's name is refused, unless it is exactly a plate about which something is recorded."""
    text = command.plate
    plate = normalise_plate(text)
    state = shared.replica.state
    is_member = any(join.name == text for join in state.metadata.names.values())
    if plate is None:
        return _member_instead(text, None) if is_member else invalid_plate(text)
    stays = state.stays
    listed = [entry.plate for view in state.plate_list.views(plate) for entry in view.stored]
    others = (
        without_region(plate),
        legacy_key(text) or plate,
        *stays.spellings(without_region(plate)),
        *listed,
    )
    keys = [key for key in dict.fromkeys((plate, *others)) if may_be_same_car(key, plate)]
    found = _findings(state, keys, len(listed), command.lines)
    if is_member and not (text == plate and found):
        return _member_instead(text, plate)
    if any(map(stays.visible, keys)):
        hint = f"`parkingd-ctl exit {plate} GATE` if it has left; then retry"
        return Failure(ErrorCode.STILL_INSIDE, f"{plate} is inside and must leave first", hint)
    dots = []
    now_ms = shared.event_time_ms(now)
    of_holders = _holders_warnings(state.plate_list, listed, now_ms)
    with stays.erasing(keys):
        for key in keys:
            if key == without_region(plate) and not region_of(plate):
                value = max(state.clock.last, from_ms(now_ms))
            else:  # An earlier erasure of all regions stays in force.
                value = all_regions_until(state, erased_key(key)) or ONE_REGION
            event = shared.replica.mint(
                Setting(erasure_register(erased_key(key)), value, None), now_ms
            )
            dots.append((event.origin, event.seq))
    record_action(shared, "forget_plate", command.by, now)
    what = f"{plate} is forgotten; found: {', '.join(found) or 'nothing'}"
    what += "; a hash of it is kept, so that late events are erased too"
    what += "; exports and backups that were made on request or copied still have it"
    warnings = of_holders if found else [_nothing_found(plate, is_sure=command.lines is not None)]
    if command.moved:
        warnings.append(naming(MOVED_KEPT, ", ".join(command.moved)))
    if away := _unreachable(shared):
        what += f"; {', '.join(away)} will erase it after reconnecting"
        warnings.append(WARNING_AWAY)
    return Change((), tuple(dots), tuple(warnings), what)


def _member_instead(name: str, plate: str | None) -> Failure:
    hint = f"`parkingd-ctl members forget {name}` removes that node"
    if plate not in (None, name):
        hint += f"; to erase a plate, write it as {plate}"
    return Failure(ErrorCode.USAGE, f"{name} is the name of a node, so nothing was erased", hint)


def _holders_warnings(plates: PlateListState, erased: list[str], now_ms: int) -> list[str]:
    """Warn of the other valid entries that the holders of these plates have."""

    def others_of(holder: str) -> Iterator[tuple[str, list[Ticket]]]:
        return ((key, it) for key, it in plates.of_holder(holder, now_ms) if key not in erased)

    entries = (plates.tickets(key, now_ms) for key in dict.fromkeys(erased))
    warnings = (it for before in entries for it in other_entries(before, (), others_of, now_ms))
    return list(dict.fromkeys(warnings))


def _findings(state: LotState, keys: list[str], periods: int, lines: int | None) -> list[str]:
    """Describe in words what this node has stored about the plate with these keys."""
    found = []
    if periods:
        found.append("its entry in the list of known plates")
    if lines:
        count = f"{lines:,} or more" if lines >= LINES_MAX else lines
        found.append("1 line of the journal" if lines == 1 else f"{count} lines of the journal")
    elif any(
        tombstone.plate == key for key in keys for tombstone in state.stays.tombstones_of(key)
    ):
        found.append("its exit")
    return found


def _nothing_found(plate: str, *, is_sure: bool) -> str:
    if not is_sure:
        text = f"the journal could not be searched, and nothing else was found about {plate}"
        return Coded(text, "journal_unsearched")
    advice = "check the spelling, or find the plate of a holder with `parkingd-ctl search NAME`"
    return Coded(f"nothing was found about {plate}: {advice}", "nothing_found", plate=plate)


class SpellingErasure:
    """Extends the erasure of a plate to its other spellings that this node holds, by writing one
    register for each."""

    def __init__(self, shared: NodeContext, may_mint: Callable[[Now], bool]) -> None:
        self._shared = shared
        self._may_mint = may_mint
        self._searched: object = None
        """The `erasure_stamp` of the last search."""

    def tick(self, now: Now) -> None:
        """Record an erasure for each further spelling of an erased plate. The spellings come from a
        search of the state after each new erasure, and from the scan of the event log."""
        replica = self._shared.replica
        state, spellings = replica.state, replica.log_erasure.spellings
        is_due = bool(state.stays.erased) and self._searched is not state.stays.erasure_stamp
        if not (is_due or spellings) or not self._may_mint(now):
            return
        if is_due and not spellings:  # Erasures that arrive during a search share the next one.
            spellings.update(_other_spellings(state))
            is_due = False
        for plate in nsmallest(SLICE_SPELLINGS, spellings):
            spellings.remove(plate)
            if lacks_register(state, plate):
                body = Setting(erasure_register(erased_key(plate)), ONE_REGION, None)
                replica.mint_at(body, covered_until(state, plate))
        if not is_due:  # These registers need no search of their own.
            self._searched = state.stays.erasure_stamp


def _other_spellings(state: LotState) -> Iterator[str]:
    """The keys of the state that may differ from their bare key. A key may occur twice."""
    stays = state.stays
    of_stays = chain.from_iterable(map(stays.spellings, stays.bare_keys()))
    records = chain(state.plate_list.entries.values(), stays.requests.values())
    return filterfalse(str.isascii, chain(of_stays, map(attrgetter("plate"), records)))


def _unreachable(shared: NodeContext) -> list[str]:
    """The names of the members in the roster that are unreachable."""
    state = shared.replica.state
    alive = {shared.replica_id, *(member.replica for member in shared.members.alive())}
    roster = state.roster.members(state.context.vector, state.metadata.released)
    return sorted({state.metadata.name_of(replica) for replica in roster if replica not in alive})
