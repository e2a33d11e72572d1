"""Checks the final state of the nodes against the history, using only docs/internals/promises.md.

After all faults are repaired and the nodes have had time to converge:

  P1  all nodes show the same cars, gates and settings
  P2  what a node has acknowledged is on record, unless the only disk that had it was rolled back
  P3  a car that left is outside, and a car that came back is inside
  P4  no car is inside twice, since here each plate belongs to one car; but a car that was on record
      when it turned round may be, until it leaves
  P5  each gate has one owner, and all nodes name the same one
  P9  a retried request is never mistaken for another one
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple

from tests.system.net.mixture.history import Act, History, Rollback

Document = dict[str, Any]

WRITTEN_S: Final = 1.0
"""A response is logged slightly after the node has sent it."""


class Finding(NamedTuple):
    """A promise that was broken."""

    promise: str
    text: str
    plate: str | None = None

    def __str__(self) -> str:
        return f"{self.promise}: {self.text}"


class Reading(NamedTuple):
    """The state that one node reports."""

    vehicles: list[Document]
    gates: list[Document]
    settings: list[Document]


def check(history: History, readings: Mapping[str, Reading]) -> Iterator[Finding]:
    """Every promise that was broken. ``readings``: by the name of the node."""
    set_back = history.set_back
    for refusal in history.refusals:
        yield Finding("P9", refusal.text, refusal.about)
    yield from _compare(readings)
    last: dict[str, Act] = {}
    unsettled = set[str]()
    """Cars whose previous move may have left an entry that no exit ended."""
    for act in history.acts:
        before = last.get(act.plate)
        unsettled.discard(act.plate)
        if before is not None and not is_certain(before, set_back):
            unsettled.add(act.plate)
        last[act.plate] = act
    for name, reading in readings.items():
        shown = Counter(str(item["plate"]) for item in reading.vehicles)
        yield from _check_gates(name, reading.gates)
        for plate, act in sorted(last.items()):
            if is_certain(act, set_back):
                yield from _check_car(name, act, shown[plate])
                if shown[plate] > 1 and act.is_inside and plate not in unsettled:
                    yield Finding("P4", f"{name} shows {plate} {shown[plate]} times", plate)
        for plate in sorted(shown.keys() - last.keys()):
            yield Finding("P3", f"{name} shows {plate}, which has never come", plate)


def is_certain(act: Act, set_back: Sequence[Rollback]) -> bool:
    """Whether the act must be on record: nodes acknowledged it, and none of their disks was rolled
    back to a time before it."""
    return bool(act.acknowledgers) and not any(
        disk.node in act.acknowledgers
        and disk.since_s - WRITTEN_S <= act.at_s <= disk.until_s + WRITTEN_S
        for disk in set_back
    )


def _check_car(name: str, act: Act, count: int) -> Iterator[Finding]:
    if act.is_inside and not count:
        yield Finding("P2", f"{name} does not show {act.plate}, which is inside", act.plate)
    elif not act.is_inside and count:
        yield Finding("P3", f"{name} shows {act.plate}, which has left", act.plate)


def _check_gates(name: str, gates: Sequence[Document]) -> Iterator[Finding]:
    for item in gates:
        if item["state"] != "served" or len(item["claims"]) != 1:
            yield Finding("P5", f"{name} shows gate {item['gate']} as {item['state']}: {item}")


def _compare(readings: Mapping[str, Reading]) -> Iterator[Finding]:
    (first, reading), *others = readings.items()
    for name, other in others:
        for field, ours, theirs in zip(Reading._fields, reading, other, strict=True):
            missing = [item for item in ours if item not in theirs]
            more = [item for item in theirs if item not in ours]
            if missing or more:
                yield Finding("P1", f"{field}: {first} has {missing}, {name} has {more}")
