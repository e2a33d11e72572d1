"""What the parts of the cluster report about themselves. Their JSON follows `json_forms`."""

from typing import Final

from parkingd.protocol.api.outcome import Outcome
from parkingd.protocol.values.frozen import frozen


@frozen
class Majority:
    """The quorum of the admission mode `strong`, as this node sees it."""

    heard: bool
    """Whether the quorum responds. If not, requests about cars are refused, except exits."""
    round_ms: int | None
    """The duration of the last round trip to the quorum; None: there was none yet."""
    behind: int
    """The number of committed events that this node lacked at that round trip."""
    exits_waiting: int
    """The exits that occurred without a quorum and are not recorded yet."""


ONLY_DISK: Final = "no other node has a disk"
"""The text of a `PastState` that is complete only because no other node keeps a journal."""


@frozen
class PastState:
    """Whether this node has the journal lines and the counts of the other nodes."""

    complete: bool
    """True: another node may lose its disk, and the past survives here."""
    text: str
    """One line for people; it says what is awaited."""


@frozen
class DigestGroup:
    """Nodes whose states are equal."""

    root: str
    nodes: tuple[str, ...]


@frozen
class Digest(Outcome):
    """The state checksums of all members, and the members that did not answer."""

    items: tuple[DigestGroup, ...]
    unreachable: tuple[str, ...]


@frozen
class CandidateRow:
    """One address that discovery proposed."""

    source: str
    address: str
    name: str | None
    state: str
    detail: str


@frozen
class CandidateList(Outcome):
    """The addresses that discovery found, with the state of each."""

    items: tuple[CandidateRow, ...]


@frozen
class Left(Outcome):
    """The node has left. ``safe_with`` is a node that has all its events on disk; None: there was
    no other node."""

    final_seq: int
    safe_with: str | None
