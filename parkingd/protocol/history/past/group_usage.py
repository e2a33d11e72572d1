"""Computes each group's entries, hours and peak in a period, by replaying the shared journal.

An entry records the group of its ticket, so later changes of the ticket do not change the past. An
exit repeats that group and has the length of the stay, so the replay need not have seen the entry.
It must continue to the present, because only a later line shows whether a stay had an exit.

A stay without an exit adds hours while its car counts as inside. Otherwise it can take the exit of
a similar plate, by the rule of the count (`core.count.pairing`).

The replay leaves out what the stored totals (`group_totals`) already include. Its caller may leave
out the lines of ordinary stays, and add their times instead.
"""

from bisect import bisect_left, bisect_right, insort
from collections.abc import Generator
from dataclasses import dataclass, replace
from itertools import chain
from operator import attrgetter
from typing import Final, TypeGuard

from parkingd.core.count.pairing import Pairing
from parkingd.core.count.visits import ExitWithoutStay, Kind, Visit
from parkingd.protocol.api.event_types import ENTRIES, EXITS, QUARTER_MS
from parkingd.protocol.history.past.group_totals import Progress, Totals
from parkingd.protocol.history.past.verdicts import VERDICT, SharedLine, replay_ms, stored_verdict
from parkingd.protocol.values.lines import AHEAD, GROUP, MISSED_EXIT, WAS
from parkingd.protocol.values.past import CarInside

LEAD_MS: Final = 3 * 24 * 3_600_000
"""The replay begins this long before the period, which covers a weekend. A misread exit does not
say when its stay began, so it finds no earlier entry."""

ERASED_MATCH_MS: Final = 300_000
ERASED_CANDIDATES: Final = 16
"""The limits for finding the entry of an erased plate by time: the number of entries that are
compared, and how much earlier than the exit's stated start an entry may be. A second reading moves
that start."""

_PASSAGES: Final = ENTRIES | EXITS
_began: Final = attrgetter("began_ms")
_left: Final = attrgetter("end")


def _is_comparable(plate: str | None) -> TypeGuard[str]:
    """Whether plates similar to this one can be searched. A copied line may have any text as its
    plate."""
    return plate is not None and plate.isprintable()


def _event_ms(line: SharedLine) -> int:
    """The time of this line's event, which is later than the line if it was ahead of the clock."""
    return line.at_ms + line.duration_ms(AHEAD)


def is_ordinary_stay(entry: SharedLine, exit_: SharedLine) -> bool:
    """Whether these consecutive lines of one plate add just one stay, and affect no other."""
    return (
        ENTRIES.get(entry.type) == 1
        and exit_.type == "exited"
        and entry.detail.keys().isdisjoint((VERDICT, MISSED_EXIT))
        and exit_.detail.keys().isdisjoint((VERDICT, AHEAD))
        and entry.detail.get(GROUP) == exit_.detail.get(GROUP)
    )


@dataclass(slots=True, eq=False)
class _Stay:
    plate: str | None
    group: str
    began_ms: int
    has_entry: bool = False
    """Whether the replay has seen its entry."""
    ended_ms: int | None = None
    exit_event_ms: int = 0
    replaced_ms: int = 0
    """When a removal or the car's next entry showed that the car had left; 0 if neither has."""
    is_inside: bool = False
    is_entry_new: bool = False
    is_end_new: bool = False
    """Whether the stored totals lack the stay's entry or its end."""

    def may_have_begun(self, stated_ms: int) -> bool:
        """Whether an exit that states this start may belong to this stay. An exit gives the length
        of a stay only in whole seconds."""
        return stated_ms - self.began_ms < (ERASED_MATCH_MS if self.has_entry else 1_000)


class GroupReplay:
    """Takes the lines from `LEAD_MS` before the period on, in `verdicts.order`."""

    def __init__(
        self,
        since_ms: int,
        until_ms: int,
        inside: dict[str, CarInside],
        stored: Progress,
        totals: Totals,
    ) -> None:
        """``totals`` gets what the period adds to the stored totals."""
        self._stored = stored
        self._inside = inside
        self._since_ms = since_ms
        self._until_ms = until_ms
        self._open: dict[str | None, list[_Stay]] = {}
        """The stays without an exit, oldest first, by plate. Erased plates share the key None."""
        self._last_left: dict[int | None, _Stay] = {}
        """By gate: the stay that its last exit has ended. That exit may still be withdrawn."""
        self._unmatched: list[ExitWithoutStay] = []
        """The exits that have ended no stay of their own plate, with wall milliseconds."""
        self._have_left: set[str] = set()
        """The plates in `_inside` whose cars have had an exit since they came. That exit may still
        be withdrawn."""
        self._new_unmatched: set[ExitWithoutStay] = set()
        """The exits in `_unmatched` that the stored totals do not include yet."""
        self._totals = totals

    def add_line(self, line: SharedLine) -> None:
        """Replay the next line."""
        verdict = stored_verdict(line)
        if verdict is not None and not verdict.is_counted:
            return
        plate, at_ms, group = line.plate, replay_ms(line), str(line.detail.get(GROUP) or "")
        is_new = not self._stored.has_seen(line)
        if line.type in _PASSAGES and (is_new or at_ms >= self._stored.until_ms):
            self._add_passage(at_ms, group, _PASSAGES[line.type])
        match line.type:
            case "admitted" | "entered":
                self._put(_Stay(plate, group, at_ms, has_entry=True, is_entry_new=is_new))
            case "entry_withdrawn":
                self._withdraw(plate, at_ms, group)
            case "corrected":
                was = line.detail.get(WAS)
                if stay := self._withdraw(None if was is None else str(was), at_ms, group):
                    self._put(replace(stay, plate=plate, group=group, replaced_ms=0))
            case "exited" | "unmatched_exit":
                self._add_exit(line, group, is_new=is_new)
            case "exit_withdrawn":
                self._withdraw_exit(line)
            case "removed" if line.request:
                self._replace_latest(plate, at_ms)
            case _:
                pass

    def _add_passage(self, at_ms: int, group: str, cars: int) -> None:
        quarter = at_ms // QUARTER_MS
        if self._since_ms // QUARTER_MS <= quarter and quarter * QUARTER_MS < self._until_ms:
            self._totals.of(group).add_passages(quarter, cars)

    def _add_exit(self, line: SharedLine, group: str, *, is_new: bool) -> None:
        if earlier := self._last_left.pop(line.gate, None):
            self._count(earlier)
        verdict = stored_verdict(line)
        ends_stay = verdict.more < 0 if verdict else line.type == "exited"
        if ends_stay:
            stay_s = line.integer("stay_s", max(0, verdict.stay_s) if verdict else 0)
            began_ms = line.at_ms - stay_s * 1_000
            stay = self._last_left[line.gate] = self._end(line.plate, began_ms, group, line.at_ms)
            stay.exit_event_ms = _event_ms(line)
            stay.is_end_new = is_new or (stay.is_entry_new and line.type == "unmatched_exit")
            if line.plate in self._inside and self._inside[line.plate].since_ms <= line.at_ms:
                self._have_left.add(line.plate)
        elif line.type == "unmatched_exit" and _is_comparable(line.plate):
            self._unmatched.append(ExitWithoutStay(line.at_ms, line.plate, line.gate or 0))
            if is_new:
                self._new_unmatched.add(self._unmatched[-1])

    def _withdraw_exit(self, line: SharedLine) -> None:
        """Drop the exit that this line withdraws. Both events have the same time."""
        stay = self._last_left.get(line.gate)
        if stay and stay.exit_event_ms == _event_ms(line):
            del self._last_left[line.gate]
            stay.ended_ms = None
            self._put(stay)
            return
        withdrawn = line.at_ms, line.plate, line.gate or 0
        first = bisect_left(self._unmatched, line.at_ms, key=_left)
        self._unmatched[first:] = [it for it in self._unmatched[first:] if it != withdrawn]

    def finish(self) -> Generator[None]:
        """Add the stays that no line has ended. Yields between short steps."""
        for plate, car in self._inside.items():
            if plate in self._open or plate not in self._have_left:
                stay = self._end(plate, car.since_ms, car.group, self._until_ms)
                stay.is_inside = stay.is_end_new = True
                self._count(stay)
            yield
        yield from self._pair_similar()
        for stays in (self._last_left.values(), *self._open.values()):
            for stay in stays:
                self._count(stay)
                yield
        for group in self._totals.groups():
            yield from group.finish()

    def _pair_similar(self) -> Generator[None]:
        """End the stays without an exit at the exits of similar plates."""
        pairing, stay_of = Pairing(), dict[Visit, _Stay]()
        for number, stay in enumerate(chain.from_iterable(self._open.values())):
            if _is_comparable(stay.plate):
                visit = Visit(stay.began_ms, 0, number, stay.plate, Kind.VISITOR, stay.replaced_ms)
                stay_of[visit] = stay
                pairing.add(visit)
            yield
        for exit_ in self._unmatched:
            pairing.add(exit_)
            pairing.update()  # One update for all exits would be a long step.
            yield
        for visit, exit_ in pairing.exit_of.items():
            stay = stay_of[visit]
            stay.ended_ms = exit_.end
            stay.is_end_new = stay.is_entry_new or exit_ in self._new_unmatched

    def _replace_latest(self, plate: str | None, at_ms: int) -> None:
        if plate is not None and (stays := self._open.get(plate)):
            stays[-1].replaced_ms = stays[-1].replaced_ms or at_ms

    def _withdraw(self, plate: str | None, began_ms: int, group: str) -> _Stay | None:
        """Withdraw an entry. The stay that it had replaced continues."""
        stay = self._take(plate, began_ms, group)
        if stay and (stays := self._open.get(plate)) and stays[-1].replaced_ms == stay.began_ms:
            stays[-1].replaced_ms = 0
        return stay

    def _put(self, stay: _Stay) -> None:
        self._replace_latest(stay.plate, stay.began_ms)
        insort(self._open.setdefault(stay.plate, []), stay, key=_began)

    def _end(self, plate: str | None, began_ms: int, group: str, at_ms: int) -> _Stay:
        stay = self._take(plate, began_ms, group) or _Stay(plate, group, began_ms)
        stay.ended_ms = at_ms
        if stay.plate is None:  # An entry that arrives after its erasure has lost its group.
            stay.group = stay.group or group
        return stay

    def _take(self, plate: str | None, began_ms: int, group: str) -> _Stay | None:
        """Remove the latest open stay of this plate; if there is none, that of an erased plate
        which began at this time."""
        if plate is not None and (stays := self._open.get(plate)):
            if len(stays) == 1:
                del self._open[plate]
            return stays.pop()
        erased = self._open.get(None, [])
        end = bisect_right(erased, began_ms, key=_began)
        places = range(max(0, end - ERASED_CANDIDATES), end)
        near = [it for it in places if erased[it].may_have_begun(began_ms)]
        if not near:
            return None
        return erased.pop(
            max(near, key=lambda it: (erased[it].began_ms, erased[it].group == group))
        )

    def _count(self, stay: _Stay) -> None:
        began_ms, ended_ms, stored_ms = stay.began_ms, stay.ended_ms, self._stored.until_ms
        is_new = ended_ms is not None and stay.is_end_new
        from_ms = max(began_ms, self._since_ms, 0 if is_new else stored_ms)
        until_ms = from_ms if ended_ms is None else min(ended_ms, self._until_ms)
        begins_here = self._since_ms <= began_ms < self._until_ms
        is_entry_stored = began_ms < stored_ms and not stay.is_entry_new
        has_entered = begins_here and stay.has_entry and not is_entry_stored
        if not has_entered and from_ms >= until_ms:
            return
        totals = self._totals.of(stay.group)
        was_without_exit = begins_here and is_entry_stored and is_new
        if has_entered or was_without_exit:
            totals.add_entries(began_ms, has_entered, (ended_ms is None) - was_without_exit)
        if stay.is_inside:
            totals.add_inside(until_ms - from_ms)
        if from_ms < until_ms:
            totals.add_stay(from_ms, until_ms, is_in_peak=was_without_exit)
        else:
            totals.add_arrival(from_ms)
