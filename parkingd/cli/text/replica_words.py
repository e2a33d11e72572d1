"""The words for the answer of `replicas`, which its table and the dashboard share.

The headline and the state of each row come from the same rows, so they cannot disagree. A
node may have received events since its last report, so what an old report lacks is an upper bound.
"""

import re
from collections import Counter
from collections.abc import Callable, Collection, Sequence
from typing import Final

from parkingd.carpark.api.replica_outcomes import OLD_IDS, TOMBSTONES_COUNTED_MAX, ReplicaState
from parkingd.cli.text.durations import format_age
from parkingd.client.answers import Delivery, Replica, ReplicaList, Retained

FRESH_S: Final = 0.1
"""A report that is younger than this is shown as "now"."""

LAST_KNOWN_S: Final = 0.5
"""A report that is older than this cannot be a response to this request, which waits 0.25 s for the
members."""

CUT_OFF: Final = "cut off"
"""The dashboard's state for a member that responds on its own socket, but not to the watched
node."""

STOPPED: Final = "stopped"
"""The word for a member that has left: it was stopped on purpose, so it is not compared."""

_URGENCY: Final = ("isolated", "dead", "suspect", CUT_OFF, "", STOPPED)
"""The values of `absence`, the most urgent first."""

NAMED_MAX: Final = 2
"""A headline names up to this many nodes, and counts them if there are more."""

NOTHING_RECEIVED: Final = "no events yet"

CORNER: Final = "EVENTS AT"
"""The heading above the names of the nodes. It forms one phrase with the headings of the
origins."""

OTHER_ORIGINS: Final = "(others)"
ALL_ORIGINS: Final = "(all)"
"""The headings of the columns that sum up several origins in a narrow table. No node can have these
names."""

_SUMS: Final = {OLD_IDS: "old ids", OTHER_ORIGINS: "others", ALL_ORIGINS: "all"}

NAME_WIDTH_MAX: Final = 20
"""A longer name loses its middle, so that a table of 80 columns has room for one origin."""

_LACKING: Final = re.compile(r"(?:(?<= lacks )|(?<= lack ))\d+")
"""Matches a number of missing events in a headline. Only the first one keeps its noun, to save
room."""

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


def headline(replicas: ReplicaList, width: int, isolated: Collection[str] = ()) -> str:
    """``all 3 equal``, or what keeps the replicas from being equal, and then the stopped nodes. A
    headline that would be longer than ``width`` leaves out the numbers of missing events.
    ``isolated``: the nodes that `isolate` is known to cut off."""
    stopped = stopped_names(replicas)
    running = [row for row in replicas if row.name not in stopped]
    troubled = [row for row in running if _predicate(row, isolated)]
    troubled.sort(key=lambda row: urgency(row, isolated))
    ending = [nodes_are(stopped, STOPPED)] if stopped else []
    if not troubled:
        return "; ".join(_agreement(running) + ending) or "no other node"
    alike = _grouped(troubled, lambda row: _predicate(row, isolated))
    text = "; ".join([_sentence(rows, isolated) for rows in alike.values()] + ending)
    text = _LACKING.sub(lambda found: _counted(int(found[0]), "event"), text, count=1)
    if len(text) <= width:
        return text
    alike = _grouped(troubled, lambda row: _trouble(row, isolated))
    brief = [nodes_are([row.name for row in rows], trouble) for trouble, rows in alike.items()]
    return "; ".join(brief + ending)


def stopped_names(replicas: ReplicaList) -> list[str]:
    """The nodes that were stopped on purpose."""
    return [row.name for row in replicas if absence(row) == STOPPED]


def _agreement(rows: Sequence[Replica]) -> list[str]:
    """The sentence that says that these healthy nodes agree; there is none for a single node."""
    if len(rows) < 2:
        return []
    checksums = {row.root for row in rows}
    is_equal = len(checksums) == 1 and None not in checksums
    return [f"all {len(rows)} {'equal' if is_equal else 'have every event'}"]


def _grouped(rows: Sequence[Replica], key: Callable[[Replica], str]) -> dict[str, list[Replica]]:
    groups: dict[str, list[Replica]] = {}
    for row in rows:
        groups.setdefault(key(row), []).append(row)
    return groups


def more(hidden: Sequence[Replica], shown: Sequence[Replica], isolated: Collection[str]) -> str:
    """The line for the rows that do not fit: ``+4 more, equal to gary``, or ``+4 more: 1 dead, 3
    behind``."""

    def is_comparable(row: Replica) -> bool:
        return row.root is not None and not is_last_known(row) and not absence(row, isolated)

    def state(row: Replica) -> str:
        twins = [it for it in shown if it.root == row.root and is_comparable(it)]
        if twins and is_comparable(row):
            return f"equal to {short_name(twins[0].name)}"
        return _trouble(row, isolated)

    states = Counter(map(state, hidden))
    if len(states) == 1:
        return f"+{len(hidden)} more, {next(iter(states))}"
    return f"+{len(hidden)} more: {', '.join(f'{count} {it}' for it, count in states.items())}"


def urgency(row: Replica, isolated: Collection[str]) -> int:
    """A sort key that puts absent nodes first, and stopped nodes last."""
    reason = absence(row, isolated)
    return _URGENCY.index(reason) if reason in _URGENCY else 0


def absence(row: Replica, isolated: Collection[str] = ()) -> str:
    """Why the node does not take part in replication; empty if it does."""
    if row.name in isolated:
        return "isolated"
    if row.member_state == CUT_OFF:
        return "" if isolated else CUT_OFF  # The others are not at fault for an isolation.
    return {"alive": "", "left": STOPPED}.get(row.member_state, row.member_state)


def _trouble(row: Replica, isolated: Collection[str]) -> str:
    state = "different" if row.state == ReplicaState.DIFFERS else row.state
    return absence(row, isolated) or state


def _sentence(rows: Sequence[Replica], isolated: Collection[str]) -> str:
    """The sentence for nodes that have the same trouble."""
    subject = _subject([row.name for row in rows])
    return f"{subject} {_predicate(rows[0], isolated, is_plural=len(rows) > 1)}"


def _subject(names: Sequence[str]) -> str:
    return (
        " and ".join(map(short_name, names)) if len(names) <= NAMED_MAX else f"{len(names)} nodes"
    )


def nodes_are(names: Sequence[str], state: str) -> str:
    """Say that these nodes have a state: ``gary is dead``, or ``3 nodes are dead``."""
    return f"{_subject(names)} {'is' if len(names) == 1 else 'are'} {state}"


def _predicate(row: Replica, isolated: Collection[str], *, is_plural: bool = False) -> str:
    """What is wrong with this replica; empty if nothing is."""
    be, have, lack = ("are", "have", "lack") if is_plural else ("is", "has", "lacks")
    clauses = []
    if reason := absence(row, isolated):
        clauses.append(f"{be} {reason}")
    if row.state == ReplicaState.BEHIND:
        clauses.append(f"{lack} {missing_count(row)}")
    elif row.state == ReplicaState.DIFFERS:
        clauses.append(f"{have} the same events but other data")
    elif row.state != ReplicaState.CURRENT and not reason:
        clauses.append(f"{have} not reported")
    return " and ".join(clauses)


def state_of(row: Replica) -> str:
    """The state of one replica, in a word or two. A node that does not respond is never shown as
    current, and has no exact number of missing events: it may have more than it last reported."""
    if is_last_known(row) and row.state in (ReplicaState.CURRENT, ReplicaState.BEHIND):
        return absence(row) or row.state
    return f"lacks {row.lacks}" if row.state == ReplicaState.BEHIND else row.state


def missing_count(row: Replica) -> str:
    """The number of events that the node lacks: ``3``, or ``3 at most`` by an earlier report."""
    return f"{row.lacks} at most" if is_last_known(row) else str(row.lacks)


def short_name(name: str) -> str:
    """The name of a node, shortened to `NAME_WIDTH_MAX`."""
    if len(name) <= NAME_WIDTH_MAX:
        return name
    start = name[: (NAME_WIDTH_MAX - len("...")) // 2] + "..."
    return start + name[len(start) - NAME_WIDTH_MAX :]


def events_of(row: Replica, origin: str) -> tuple[str, str]:
    """A cell of the version vector in two parts: ``2`` and `` of 6``. The second part is empty if
    the node lacks no event of this origin."""
    if origin not in row.vector:
        return "?", ""
    has = row.vector[origin]
    return str(has), f" of {has + row.missing[origin]}" if origin in row.missing else ""


def age_words(age_s: float | None) -> str:
    """``now``, ``0.4s ago``, ``14s ago``, or ``-`` if the age is not known."""
    if age_s is None:
        return "-"
    if age_s < FRESH_S:
        return "now"
    return f"{age_s:.1f}s ago" if age_s < 1 else f"{format_age(age_s)} ago"


def origin_title(origin: str) -> str:
    """The heading of an origin's column."""
    return f"FROM {_SUMS.get(origin, short_name(origin))}"


def path_words(path: str) -> str:
    """The display name of a delivery path: the way in which an event arrived, such as a push."""
    return _PATHS.get(path, path)


def received(replicas: ReplicaList) -> dict[str, str]:
    """For each delivery path that was used, its number of events, such as ``2 by gap repair``."""
    counts = dict.fromkeys(_PATHS, 0) | dict(replicas.received)
    return {path: f"{count} by {path_words(path)}" for path, count in counts.items() if count}


def delivery_words(delivery: Delivery) -> str:
    """``events 8-10 from larry by anti-entropy``."""
    first, last = delivery.first, delivery.last
    events = f"event {first}" if first == last else f"events {first}-{last}"
    return f"{events} from {delivery.origin} by {path_words(delivery.path)}"


def kept(replicas: ReplicaList, names_max: int | None = None) -> tuple[str, str]:
    """Two texts: how many events the node keeps to resend them, and how many tombstones. Each text
    names up to ``names_max`` members that have not confirmed that their disk has this data."""
    events, tombstones = _kept_counts(replicas)
    return (
        events + _unconfirmed(replicas.log, names_max, None),
        tombstones + _unconfirmed(replicas.tombstones, names_max, TOMBSTONES_COUNTED_MAX),
    )


def kept_briefly(replicas: ReplicaList) -> str:
    """The two texts of `kept` as one, without the number for each member."""
    waits = Counter(replicas.log.waits_for) + Counter(replicas.tombstones.waits_for)
    text = ", ".join(_kept_counts(replicas))
    if len(waits) > 1:
        return f"{text}; {len(waits)} nodes have yet to confirm"
    return f"{text}; {next(iter(waits))} has yet to confirm" if waits else text


def _kept_counts(replicas: ReplicaList) -> tuple[str, str]:
    events = _counted(replicas.log.kept, "event")
    return f"{events} to resend", _counted(replicas.tombstones.kept, "tombstone")


def _counted(count: int, noun: str) -> str:
    return f"{count} {noun}" if count == 1 else f"{count} {noun}s"


def _unconfirmed(retained: Retained, names_max: int | None, count_max: int | None) -> str:
    waits = sorted(retained.waits_for.items(), key=lambda wait: (-wait[1], wait[0]))
    phrases = [
        f"{count}{'+' if count == count_max else ''} by {name}" for name, count in waits[:names_max]
    ]
    if unnamed := len(waits) - len(phrases):
        phrases.append(f"some by {_counted(unnamed, 'other node')}")
    return f" (not confirmed: {', '.join(phrases)})" if phrases else ""
