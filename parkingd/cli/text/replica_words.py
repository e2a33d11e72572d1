"""The words for the answer of `replicas`, which its table and the dashboard share.

The headline and the state of each row come from the same rows, so they cannot disagree. A
node may have received events since its last report, so what an old report lacks is an upper bound.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Sequence
from typing import Final

from parkingd.cli.text.event_words import ago
from parkingd.client.answers import Delivery, Replica, ReplicaList, Retained
from parkingd.protocol.api.replica_outcomes import OLD_IDS, TOMBSTONES_COUNTED_MAX, ReplicaState

FRESH_S: Final = 0.1
"""A report that is younger than this is shown as "now"."""

LAST_KNOWN_S: Final = 0.5
"""An older report is not a response to this request, which waits 0.25 s for the members."""

CUT_OFF: Final = "cut off"
"""The dashboard's state for a member that responds on its own socket, but not to the watched
node."""

HEADLINE_WIDTH: Final = 65
"""The room in the panel's title at 80 columns. A longer headline only counts the nodes."""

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


def is_last_known(row: Replica) -> bool:
    """Whether the node has not responded, so that the row is from an earlier report."""
    is_silent = row.member_state not in ("alive", CUT_OFF)
    return is_silent or row.age_s is None or row.age_s > LAST_KNOWN_S


def headline(replicas: ReplicaList, isolated: Collection[str] = ()) -> str:
    """``all 3 equal``, or what keeps the replicas from being equal. ``isolated``: the nodes that
    `isolate` is known to cut off."""
    groups: dict[str, list[Replica]] = {}
    for row in sorted(replicas, key=lambda row: not _absence(row, isolated)):
        if predicate := _predicate(row, isolated):
            groups.setdefault(predicate, []).append(row)
    text = "; ".join(_sentence(rows, isolated) for rows in groups.values())
    if len(groups) > 1 and len(text) > HEADLINE_WIDTH:
        states = Counter(_trouble(row, isolated) for rows in groups.values() for row in rows)
        counts = ", ".join(f"{count} {state}" for state, count in states.items())
        return f"of {len(replicas)} nodes, {counts}"
    if text:
        return text
    if len(replicas) == 1:
        return "no other node"
    checksums = {row.root for row in replicas}
    if len(checksums) == 1 and None not in checksums:
        return f"all {len(replicas)} equal"
    return f"all {len(replicas)} have every event"


def _absence(row: Replica, isolated: Collection[str] = ()) -> str:
    """Why the node does not take part in replication; empty if it does."""
    if row.name in isolated:
        return "isolated"
    if row.member_state == CUT_OFF:
        return "" if isolated else CUT_OFF  # The others are not at fault for an isolation.
    return {"alive": "", "left": "stopped"}.get(row.member_state, "silent")


def _trouble(row: Replica, isolated: Collection[str]) -> str:
    state = "different" if row.state == ReplicaState.DIFFERS else row.state
    return _absence(row, isolated) or state


def _sentence(rows: Sequence[Replica], isolated: Collection[str]) -> str:
    """The sentence for nodes that have the same trouble."""
    names = " and ".join(row.name for row in rows)
    subject = names if len(rows) <= NAMED_MAX else f"{len(rows)} nodes"
    return f"{subject} {_predicate(rows[0], isolated, is_plural=len(rows) > 1)}"


def _predicate(row: Replica, isolated: Collection[str], *, is_plural: bool = False) -> str:
    """What is wrong with this replica; empty if nothing is."""
    be, have, lack = ("are", "have", "lack") if is_plural else ("is", "has", "lacks")
    clauses = []
    if absence := _absence(row, isolated):
        clauses.append(f"{be} {absence}")
    if row.state == ReplicaState.BEHIND:
        clauses.append(f"{lack} {'at most ' if is_last_known(row) else ''}{row.lacks}")
    elif row.state == ReplicaState.DIFFERS:
        clauses.append(f"{have} the same events but other data")
    elif row.state != ReplicaState.CURRENT and not absence:
        clauses.append(f"{have} not reported")
    return " and ".join(clauses)


def state_of(row: Replica, *, is_brief: bool = False) -> str:
    """The state of one replica, in words. A node that does not respond is never shown as current,
    because it may have recorded events since its last report."""
    if row.state == ReplicaState.BEHIND and is_last_known(row):
        return f"lacks <={row.lacks}" if is_brief else f"lacks {row.lacks} at most"
    if row.state == ReplicaState.BEHIND:
        return f"lacks {row.lacks}"
    if row.state == ReplicaState.CURRENT and is_last_known(row):
        return _absence(row) or row.state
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
