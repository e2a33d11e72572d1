"""The words for the answer of `replicas`, which its table and the dashboard share.

The headline and the state of each row come from the same rows, so they cannot disagree.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from typing import Final

from parkingd.cli.text.event_words import ago
from parkingd.client.answers import Delivery, Replica, ReplicaList, Retained
from parkingd.protocol.api.replica_outcomes import OLD_IDS, TOMBSTONES_COUNTED_MAX, ReplicaState

FRESH_S: Final = 0.1
"""A report that is younger than this is shown as "now"."""

NAMED_MAX: Final = 2
"""A headline names up to this many nodes, and counts them if there are more."""

_PATHS: Final = {
    "push": "push",
    "gap_repair": "gap repair",
    "anti_entropy": "anti-entropy",
    "snapshot": "snapshot",
}
"""The paths of events, in the order in which a node falls back on them."""


def is_well(row: Replica) -> bool:
    """Whether the node is alive and has every known event."""
    return row.member_state == "alive" and row.state == ReplicaState.CURRENT


def headline(replicas: ReplicaList, isolated_s: Mapping[str, float]) -> str:
    """``all 3 equal``, or what keeps the replicas from being equal. ``isolated_s``: by node, the
    remaining time of a known isolation."""
    troubled = [row for row in replicas if not is_well(row)]
    if len(troubled) > NAMED_MAX:
        states = [_trouble(row) for row in troubled]
        counts = ", ".join(f"{states.count(it)} {it}" for it in dict.fromkeys(states))
        return f"of {len(replicas)} nodes, {counts}"
    if troubled:
        return ", ".join(_sentence(row, isolated_s.get(row.name)) for row in troubled)
    if len(replicas) == 1:
        return "no other node"
    checksums = {row.root for row in replicas}
    if len(checksums) == 1 and None not in checksums:
        return f"all {len(replicas)} equal"
    return f"all {len(replicas)} have every event"


def _trouble(row: Replica) -> str:
    if row.member_state != "alive":
        return "stopped" if row.member_state == "left" else "silent"
    return "different" if row.state == ReplicaState.DIFFERS else row.state


def _sentence(row: Replica, isolated_s: float | None) -> str:
    clauses = []
    if isolated_s is not None:
        clauses.append(f"is isolated ({ago(isolated_s)} left)")
    elif row.member_state != "alive":
        clauses.append(f"is {_trouble(row)}")
    elif row.state == ReplicaState.UNKNOWN:
        clauses.append("has not reported")
    if row.state == ReplicaState.BEHIND:
        clauses.append(f"lacks {row.lacks}")
    elif row.state == ReplicaState.DIFFERS:
        clauses.append("has the same events but other data")
    return f"{row.name} {' and '.join(clauses) or row.state}"


def state_of(row: Replica) -> str:
    """The state of one replica, in words. A node that does not respond is never shown as current,
    because it may have recorded events since its last report."""
    if row.state == ReplicaState.BEHIND:
        return f"lacks {row.lacks}"
    if row.state == ReplicaState.CURRENT and not is_well(row):
        return _trouble(row)
    return row.state


def age_words(age_s: float | None) -> str:
    """``now``, ``0.4s ago``, ``14s ago``, or ``-`` if the age is not known."""
    if age_s is None:
        return "-"
    if age_s < FRESH_S:
        return "now"
    return f"{age_s:.1f}s ago" if age_s < 1 else f"{ago(age_s)} ago"


def origin_title(origin: str, replicas: ReplicaList) -> str:
    """The heading of an origin's column."""
    return f"{replicas.old_ids} old" if origin == OLD_IDS else origin


def path_words(path: str) -> str:
    """The display name of a delivery path: the way in which an event arrived, such as a push."""
    return _PATHS.get(path, path)


def received(replicas: ReplicaList) -> dict[str, str]:
    """For each delivery path, its name and its number of events, such as ``gap repair 2``."""
    paths = dict.fromkeys((*_PATHS, *replicas.received))
    return {path: f"{path_words(path)} {replicas.received.get(path, 0)}" for path in paths}


def delivery_words(delivery: Delivery) -> str:
    """``larry 8-10 by anti-entropy``."""
    seqs = "-".join(map(str, dict.fromkeys((delivery.first, delivery.last))))
    return f"{delivery.origin} {seqs} by {path_words(delivery.path)}"


def kept(replicas: ReplicaList, names_max: int | None = None) -> tuple[str, str]:
    """Two texts: how many log events, and how many tombstones, the node still keeps. Each text
    names up to ``names_max`` members that must catch up before this data can be dropped."""
    return (
        _retained(replicas.log, "log event", names_max, None),
        _retained(replicas.tombstones, "tombstone", names_max, TOMBSTONES_COUNTED_MAX),
    )


def kept_briefly(replicas: ReplicaList) -> str:
    """One text: how many log events and tombstones the node still keeps, and which members must
    catch up before this data can be dropped. The member that is furthest behind comes first."""
    waits = Counter(replicas.log.waits_for) + Counter(replicas.tombstones.waits_for)
    names = ", ".join(name for name, _ in waits.most_common())
    log = _counted(replicas.log.kept, "log event")
    text = f"{log}, {_counted(replicas.tombstones.kept, 'tombstone')}"
    return f"{text}; waiting for {names}" if names else text


def _counted(count: int, noun: str) -> str:
    return f"{count} {noun}" if count == 1 else f"{count} {noun}s"


def _retained(retained: Retained, noun: str, names_max: int | None, count_max: int | None) -> str:
    text = _counted(retained.kept, noun)
    waits = sorted(retained.waits_for.items(), key=lambda wait: (-wait[1], wait[0]))
    phrases: list[str] = []
    for name, count in waits[:names_max]:
        number = f"{count}+" if count == count_max else str(count)
        verb = " waits" if count == 1 else " wait"
        phrases.append(f"{number}{'' if phrases else verb} for {name}")
    if unnamed := len(waits) - len(phrases):
        phrases.append(f"+{_counted(unnamed, 'node')}")
    return f"{text} ({', '.join(phrases)})" if phrases else text
