"""Combines the version vectors from both sides of a partition. Pure.

The watched node has only an old report of a member that it cannot reach. If that member runs on
this machine, its row comes from its own answer instead. Every row then lacks the events that any
side knows of.

An answer names its origins by node. If a node has taken a new replica id during the partition, one
side still counts the former id under that name, so those events move to the origin `OLD_IDS`. That
origin is a sum: if each side has old events that the other lacks, only the difference shows.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from parkingd.carpark.api.replica_outcomes import OLD_IDS, ReplicaState
from parkingd.cli.text.replica_words import CUT_OFF
from parkingd.client.answers import Replica, ReplicaList, Status


class Side(NamedTuple):
    """What one daemon says on its own socket."""

    status: Status
    replicas: ReplicaList | None
    """None: the daemon did not list them."""


def combined(watched: ReplicaList, sides: Sequence[Side]) -> ReplicaList:
    """Replace rows in the watched node's answer with the rows that the other sides report about
    themselves."""
    others = {
        answer.node: answer
        for _, answer in sides
        if answer is not None and answer.node != watched.node and _is_comparable(answer, watched)
    }
    if not others:
        return watched
    ids = _present_ids(watched, list(others.values()))
    watched = _with_ids(watched, ids)
    others = {name: _with_ids(answer, ids) for name, answer in others.items()}
    answers = (watched, *others.values())
    origins = tuple(dict.fromkeys(origin for answer in answers for origin in answer.origins))
    known = {answer.node: _known_events(answer) for answer in answers}
    everything = Counter[str]()
    for events in known.values():
        everything |= events
    is_isolation = any(status.isolated_s is not None for status, _ in sides)
    rows = []
    for row in watched:
        own = next((it for it in others.get(row.name, ()) if it.name == row.name), None)
        if own is None:
            rows.append(_lacking(row, everything - known[watched.node], origins))
        else:
            is_only_slow = row.member_state == "alive" and not is_isolation
            own = replace(own, member_state="alive" if is_only_slow else CUT_OFF)
            rows.append(_lacking(own, everything - known[row.name], origins))
    old_ids = max(answer.old_ids for answer in answers)
    return replace(watched, items=tuple(rows), origins=origins, old_ids=old_ids)


def cars_by_node(replicas: ReplicaList, sides: Sequence[Side]) -> dict[str, int]:
    """The number of cars inside, by node. A node that has the same checksum as a side has that
    side's number."""
    cars = {status.node: status.lot.inside for status, _ in sides if status.lot is not None}
    current = [row for row in replicas if row.root and row.member_state in ("alive", CUT_OFF)]
    by_checksum = {row.root: cars[row.name] for row in current if row.name in cars}
    return {row.name: by_checksum[row.root] for row in current if row.root in by_checksum} | cars


def _is_comparable(other: ReplicaList, watched: ReplicaList) -> bool:
    """Whether the two answers can be compared. They cannot if the other side's sum of old ids may
    include a node that the watched one lists."""
    lists_all = {row.name for row in watched} <= {row.name for row in other}
    return lists_all or other.old_ids <= watched.old_ids


def _present_ids(watched: ReplicaList, others: Sequence[ReplicaList]) -> dict[str, str]:
    """The replica id of each listed node, by the latest report on any side."""
    ids = {row.name: row.replica for row in watched}
    reports = [
        (row.age_s, row.name, row.replica)
        for answer in (watched, *others)
        for row in answer
        if row.age_s is not None and row.name in ids
    ]
    return ids | {name: replica for _, name, replica in sorted(reports, reverse=True)}


def _with_ids(answer: ReplicaList, ids: Mapping[str, str]) -> ReplicaList:
    """Rewrite the answer so that the events of all replica ids other than ``ids`` count under
    `OLD_IDS`."""
    former = {row.name for row in answer if ids.get(row.name) != row.replica}
    if not former:
        return answer

    def moved(counts: Mapping[str, int]) -> Counter[str]:
        sums = Counter[str]()
        for origin, count in counts.items():
            sums[OLD_IDS if origin in former else origin] += count
        return sums

    rows = (replace(row, vector=moved(row.vector), missing=moved(row.missing)) for row in answer)
    origins = (*(it for it in answer.origins if it in ids or it not in former), OLD_IDS)
    return replace(answer, items=tuple(rows), origins=origins, old_ids=answer.old_ids + len(former))


def _known_events(answer: ReplicaList) -> Counter[str]:
    """By origin, the number of events that the answering node knows to exist."""
    events = Counter[str]()
    for row in answer:
        events |= Counter(row.vector) + Counter(row.missing)
    return events


def _lacking(row: Replica, unseen: Counter[str], origins: Sequence[str]) -> Replica:
    """Add to the row's missing events those that its side does not know of. No node lacks its own
    events."""
    if row.state == ReplicaState.UNKNOWN:
        return row
    missing = Counter(row.missing) + unseen
    vector = {origin: row.vector.get(origin, 0) for origin in origins}
    if own := missing.pop(row.name, 0):
        vector[row.name] = row.vector.get(row.name, 0) + own
        row = replace(row, root=None)
    state = ReplicaState.BEHIND if missing else row.state
    return replace(row, state=state, lacks=missing.total(), vector=vector, missing=dict(missing))
