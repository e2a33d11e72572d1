"""Events: the mutations of the replicated state, the unit of logging, gossip and repair.

An event has exactly one dot (origin, seq), one hybrid time and one body. An event of a kind that
this version does not know has the body `Unknown`: it is kept and passed on as it came (see
`unknown`).

Events are named tuples: immutable, and a third of the price of frozen dataclasses, which counts
when a hundred thousand events pass in a few seconds. These objects are transient: what is kept of
an event lives in `stays` as exact tuples and in the log as packed bytes.
"""

from __future__ import annotations

from typing import Final, NamedTuple, TypeAlias

from parkingd.core.ids import Dot, HybridTime, ReplicaId

FLAG_MERGED: Final = 1
"""The stay was recorded anew after two lots met."""
FLAG_IMPORTED: Final = 2
"""The stay came from ``import``."""
FLAG_ADMITTED: Final = 4
"""The stay came from ``enter``: a node decided to admit the car."""
FLAG_REDATED: Final = 8
"""The event records an earlier entry or exit anew, at another time: see `core.redating`."""
FLAG_REREAD: Final = 16
"""The gate read the car once more. The event stands for the stay that it covers."""

LaterFields: TypeAlias = tuple[object, ...]
"""What a later version has appended to an entry, as it came: this version keeps it with the stay
and passes it on."""

MATCHED_NONE: Final = 0
MATCHED_EXACT: Final = 1
MATCHED_CONFLICT: Final = 2


class Join(NamedTuple):
    """The first event of every replica: from then on the replica counts in the roster."""

    name: str
    ephemeral: bool


class Found(NamedTuple):
    """The act that creates a lot. ``lot`` is 16 bytes: hybrid time and replica of the founder."""

    lot: bytes
    spaces: int
    gates: int
    admission: str


class Enter(NamedTuple):
    """A car came in: creates a stay and replaces the stays of its plate that its origin knew."""

    plate: str
    gate: int
    cause: bytes | None
    """The id of the request that made the stay (16 bytes); None: its own dot is its cause."""
    covers: tuple[Dot, ...] = ()
    raw: str | None = None
    """The plate as it was given, when that differs from ``plate``."""
    since: int | None = None
    """Wall milliseconds for display, when they differ from the event's own time."""
    flags: int = 0
    later: LaterFields = ()


class Exit(NamedTuple):
    """A car left: closes the records that it lists, and leaves a mark that hides every earlier stay
    of the plate."""

    plate: str
    gate: int
    request: bytes | None
    covers: tuple[Dot, ...] = ()
    """Dots of the stays and of the older marks of this plate that its origin knew."""
    causes: tuple[bytes, ...] = ()
    """Causes of the stays that it lists; every stay of such a cause is closed, whatever its
    plate."""
    matched: int = MATCHED_NONE
    since: int | None = None
    """Wall milliseconds at which the stay that this exit ended began."""
    raw: str | None = None
    flags: int = 0


class Removal(NamedTuple):
    """An operator dropped ghosts: closes exactly the dots it names, and hides no later or earlier
    stay of the plate."""

    plate: str
    request: bytes | None
    covers: tuple[Dot, ...] = ()
    causes: tuple[bytes, ...] = ()
    """Requests that made these stays. What such a request has recorded at another node is closed
    too, unless an operator has corrected it there."""
    reason: str = ""
    """Why, in the words of the person who did it."""


class Correction(NamedTuple):
    """An operator repaired a misread plate: closes the old stay and creates the right one."""

    old_plate: str
    covers: tuple[Dot, ...]
    plate: str
    gate: int
    cause: bytes
    """The cause (else the dot) of the stay that this correction replaces."""
    request: bytes | None
    since: int
    raw: str | None = None
    flags: int = 0
    made: int | None = None
    """Wall milliseconds of the correction itself, where the event has the time of the stay."""
    later: LaterFields = ()


class Claim(NamedTuple):
    """A node says that it serves a gate, releases it or accepts it."""

    gate: int
    epoch: int
    owner: str
    incarnation: int
    phase: int
    """0: owned; 1: released to ``target``."""
    target: str | None


class Setting(NamedTuple):
    """A register of the lot; the last writer by (hybrid time, replica) wins."""

    key: str
    """1-16 ASCII letters or digits, see `registers`."""
    value: int | str
    request: bytes | None
    reason: str = ""
    """Why the register was changed, in the words of the person who did it."""
    old: int | str | None = None
    """The value before the change, as the node that made it knew it; None: not recorded."""


class Capacity(NamedTuple):
    """Reserved: the origin mints (positive) or burns (negative) rights to admit cars."""

    delta: int


class Transfer(NamedTuple):
    """Reserved: all the rights to admit cars that the origin has ever given to ``to``."""

    to: ReplicaId
    total: int


class Freeze(NamedTuple):
    """Only version 0.1.0 creates it, as the first phase of forgetting a replica: members freeze the
    events that they hold of that replica."""

    replica: ReplicaId


class Seal(NamedTuple):
    """Only version 0.1.0 creates it, as the second phase of forgetting a replica: exactly these
    dots of the replica exist, and a dot that no node holds is void."""

    replica: ReplicaId
    upto: int
    intervals: tuple[tuple[int, int], ...]
    """Inclusive (first, last) runs above ``upto``, ascending."""


ACCESS_NONE: Final = 0
ACCESS_ALLOWED: Final = 1
ACCESS_DENIED: Final = 2


class Listing(NamedTuple):
    """An operator said what a plate is: replaces what the list of known plates said of it."""

    plate: str
    access: int
    """`ACCESS_NONE`: the plate is not on the list any more."""
    covers: tuple[Dot, ...] = ()
    """The entries of this plate that its origin knew."""
    until: int | None = None
    """Wall milliseconds from which on the entry counts as not there; None: it counts for good."""
    group: str = ""
    """Empty: none."""
    reason: str = ""
    """Why, in the words of the person who did it."""


class Unknown(NamedTuple):
    """An event of a later version: what it does is not known here."""

    kind: int
    packed: bytes
    """The whole event without its dot, as it came."""


Body: TypeAlias = (
    Join
    | Found
    | Enter
    | Exit
    | Removal
    | Correction
    | Claim
    | Setting
    | Capacity
    | Transfer
    | Freeze
    | Seal
    | Listing
)
"""The kinds of events that this version knows."""


KIND_NAMES: Final[dict[type[Body | Unknown], str]] = {
    Join: "join",
    Found: "found",
    Enter: "enter",
    Exit: "exit",
    Removal: "removal",
    Correction: "correction",
    Claim: "claim",
    Setting: "setting",
    Capacity: "capacity",
    Transfer: "transfer",
    Freeze: "fence",
    Seal: "seal",
    Listing: "listing",
    Unknown: "unknown",
}
"""What people and programs are shown for each kind of event."""


class Event(NamedTuple):
    """One mutation."""

    origin: ReplicaId
    seq: int
    time: HybridTime
    body: Body | Unknown
