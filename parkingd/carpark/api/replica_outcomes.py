"""The answer of `replicas`. The rules of `outcomes` apply."""

from enum import StrEnum
from typing import Annotated, Final

from parkingd.protocol.api.json_forms import Form, HexReplica
from parkingd.protocol.api.outcome import Outcome
from parkingd.protocol.values.frozen import frozen

OLD_IDS: Final = "(old)"
"""The origin that stands for all replica ids that no listed node uses. It is not a valid name."""

TOMBSTONES_COUNTED_MAX: Final = 1_000
"""The tombstones that wait for a member are counted up to this number, which takes about 1 ms."""

Counts = Annotated[tuple[tuple[str, int], ...], Form.OBJECT]


class ReplicaState(StrEnum):
    """How a replica compares with the others, by its last report."""

    CURRENT = "current"
    BEHIND = "behind"
    DIFFERS = "differs"
    UNKNOWN = "unknown"


@frozen
class ReplicaRow:
    """The replica of one node, as that node has last reported it."""

    name: str
    replica: HexReplica
    member_state: str
    """``alive``, ``suspect``, ``dead``, ``left``."""
    state: str
    """``current``: it has every known event; ``behind``: it lacks some; ``differs``: it has the
    same events as the answering node, but another checksum; ``unknown``: it has not reported."""
    lacks: int | None = None
    """The sum of ``missing``; None: it has not reported."""
    age_s: float | None = None
    """The age of the report; None: there is none, or a third node has relayed it."""
    root: bytes | None = None
    """The state checksum that belongs to ``vector``; None: it is not known."""
    vector: Counts = ()
    """The version vector: by origin, the sequence number up to which the node has all events."""
    missing: Counts = ()
    """By origin, the number of events that another node has and this one lacks."""


@frozen
class Delivery:
    """Consecutive events of one origin that reached the answering node by the same path."""

    origin: str
    replica: HexReplica
    first: int
    last: int
    path: str
    """A key of ``received``."""
    age_s: float
    """The time since the last of them arrived."""


@frozen
class Retained:
    """Data that is kept until the disk of every member has it."""

    kept: int
    waits_for: Counts
    """By member, how many its disk is not known to have. Tombstones are counted up to 1,000."""


@frozen
class ReplicaList(Outcome):
    """The version vectors of all nodes by name, how events arrive here, and what is kept."""

    items: tuple[ReplicaRow, ...]
    origins: tuple[str, ...]
    """The keys of each vector: the nodes, ``(agreed)`` for the log in etcd, and ``(old)`` for the
    sum of all replica ids that no listed node uses."""
    old_ids: int
    """The number of replica ids in ``(old)``."""
    received: Counts
    """The events that have arrived since this node started, by path: ``push``, ``gap_repair``,
    ``anti_entropy``, ``snapshot``, and in the mode ``strong`` also ``etcd``."""
    deliveries: tuple[Delivery, ...]
    """The path of each of those events, as up to 200 ranges, the latest last."""
    log: Retained
    """The events in the replication log."""
    tombstones: Retained
    """The tombstones. Each is also kept for 30 days."""
