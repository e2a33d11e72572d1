"""Requests of the control socket, as the node takes them: a closed union.

Plates arrive as they were typed; the node normalises them. Everything else has been checked for
type and range by `parse_command`, the only way from an untrusted map to a command.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple, TypeAlias

from parkingd.core.gates import FencingToken


@dataclass(slots=True, unsafe_hash=True)  # Never changed; a frozen class is slow to fill.
class Track:
    """Record that a car entered. No gate's owner is asked."""

    plate: str
    gate: int
    request: bytes | None
    time_ms: int | None = None
    """Wall milliseconds at which it entered; None: when the client asked."""
    asked_ms: int | None = None
    """When the client asked this for the first time, in monotonic milliseconds; None: now."""


@dataclass(frozen=True, slots=True)
class RecordExit:
    """Record that a car left."""

    plate: str
    gate: int
    request: bytes | None
    time_ms: int | None = None
    """Wall milliseconds at which it left; None: when the client asked."""
    asked_ms: int | None = None
    """As for an entry."""


@dataclass(frozen=True, slots=True)
class AskToEnter:
    """Ask the owner of the gate to admit a car."""

    plate: str
    gate: int
    request: bytes | None
    seen: FencingToken | None = None
    """The greatest fence that the barrier has seen, if it has refused a smaller one."""


@dataclass(frozen=True, slots=True)
class ReadGates:
    """Read every gate and its owner."""


@dataclass(frozen=True, slots=True)
class ReadLot:
    """Read the spaces, the number of cars and the state of the lot."""


@dataclass(frozen=True, slots=True)
class ReadVehicles:
    """Read every stay."""

    longest: int | None = None
    """Only the plates of so many stays, beginning with the longest; None: all."""


@dataclass(frozen=True, slots=True)
class Where:
    """Read the stays of one plate."""

    plate: str


@dataclass(frozen=True, slots=True)
class ReadConflicts:
    """Read the plates that are inside more than once."""


@dataclass(frozen=True, slots=True)
class ReadUnmatched:
    """Read the exits that matched no car: all that are not settled, or the one with this dot."""

    dot: tuple[int, int] | None


@dataclass(frozen=True, slots=True)
class ReadMembers:
    """Read the members that this node knows."""


@dataclass(frozen=True, slots=True)
class ReadStatus:
    """Read how this node and its cluster are."""


@dataclass(frozen=True, slots=True)
class ReadDigest:
    """Ask every member for its root."""


@dataclass(frozen=True, slots=True)
class ReadCandidates:
    """Read the addresses that discovery found, and what became of each."""


@dataclass(frozen=True, slots=True)
class SetSpaces:
    """Change the number of spaces."""

    spaces: int
    request: bytes | None
    current: int | None = None
    """The value that the setting must have now; otherwise nothing is changed. None: any value."""
    reason: str = ""


@dataclass(frozen=True, slots=True)
class SetGroupSpaces:
    """Change the number of spaces that are kept for a group of known plates."""

    group: str
    spaces: int
    """0: none."""
    request: bytes | None
    current: int | None = None
    """As `SetSpaces.current`."""
    reason: str = ""


@dataclass(frozen=True, slots=True)
class SetGates:
    """Change the number of gates."""

    gates: int
    request: bytes | None
    current: int | None = None
    """As `SetSpaces.current`."""
    reason: str = ""


@dataclass(frozen=True, slots=True)
class SetThreshold:
    """Change at which percentage the lot becomes *almost full* or *full*, and below which it is not
    any more."""

    key: str
    """`registers.ALMOST_FULL` or `registers.FULL`."""
    percent: int
    clear: int | None
    """The percentage below which the word goes again. None: the distance to ``percent`` stays."""
    request: bytes | None
    current: int | None = None
    """As `SetSpaces.current`."""
    reason: str = ""


@dataclass(frozen=True, slots=True)
class SetRule:
    """Change how readings are understood."""

    key: str
    """One of `registers.RULE_KEYS`."""
    value: int | str
    request: bytes | None
    current: int | str | None = None
    """As `SetSpaces.current`."""
    reason: str = ""


@dataclass(frozen=True, slots=True)
class SetMode:
    """Hold a gate open or closed, or let the ordinary rules hold again."""

    gate: int
    mode: str
    """One of `registers.MODES`."""
    request: bytes | None
    reason: str = ""
    current: str | None = None
    """As `SetSpaces.current`."""


@dataclass(frozen=True, slots=True)
class NameGate:
    """Give a gate the name by which people know it."""

    gate: int
    name: str
    """Empty: the gate has no name any more."""
    request: bytes | None
    reason: str = ""


@dataclass(frozen=True, slots=True)
class SetApart:
    """Change what a node does that cannot hear other members."""

    rule: str
    """One of `registers.APART_RULES`."""
    request: bytes | None
    reason: str = ""
    current: str | None = None
    """As `SetSpaces.current`."""


SetLot: TypeAlias = (
    SetSpaces | SetGroupSpaces | SetGates | SetThreshold | SetRule | SetMode | NameGate | SetApart
)
"""The commands that change a setting of the lot."""


@dataclass(frozen=True, slots=True)
class ReadSettings:
    """Read every setting of the lot, with its last change."""


@dataclass(frozen=True, slots=True)
class Correct:
    """Repair a misread plate."""

    old_plate: str
    new_plate: str
    request: bytes | None


@dataclass(frozen=True, slots=True)
class CorrectToExit:
    """A car that was recorded as coming in had left, at that gate and time."""

    plate: str
    request: bytes | None


@dataclass(frozen=True, slots=True)
class Remove:
    """Remove a car that is not there: all stays of the plate that this node knows, or the stay with
    one dot, or the stays that began before an unmatched exit. That settles the exit."""

    plate: str
    dot: tuple[int, int] | None
    request: bytes | None
    exit: tuple[int, int] | None = None
    """The dot of the unmatched exit."""
    reason: str = ""


class ListRow(NamedTuple):
    """What the list of known plates is to say of one plate. ``line`` is its number in the file, for
    reports."""

    line: int
    plate: str
    is_denied: bool = False
    until_ms: int | None = None
    """Wall milliseconds from which on it counts as not there; None: it counts for good."""
    group: str = ""
    reason: str = ""


@dataclass(frozen=True, slots=True)
class ListPlate:
    """Put one plate on the list of known plates, or change what the list says of it. To do so twice
    is harmless."""

    row: ListRow


@dataclass(frozen=True, slots=True)
class ListPlates:
    """The same for at most `limits.IMPORT_ROWS_MAX` plates."""

    rows: tuple[ListRow, ...]


@dataclass(frozen=True, slots=True)
class UnlistPlate:
    """Take a plate off the list of known plates."""

    plate: str


@dataclass(frozen=True, slots=True)
class ReadList:
    """Read the list of known plates."""

    group: str
    """Only plates of this group; empty: all."""


@dataclass(frozen=True, slots=True)
class ForgetPlate:
    """Take a plate out of the record of the past. To do so twice is harmless."""

    plate: str


@dataclass(frozen=True, slots=True)
class ForgetMember:
    """Stop waiting for a dead member."""

    name: str


@dataclass(frozen=True, slots=True)
class Condition:
    """``key`` one of members, gates, inside, synced, ready; ``at_least`` for KEY>=N."""

    key: str
    value: int
    at_least: bool


@dataclass(frozen=True, slots=True)
class WaitFor:
    """Answer when all conditions hold, or at the deadline."""

    conditions: tuple[Condition, ...]


class ImportRow(NamedTuple):
    """One entry or exit of an import. ``line`` is its number in the file, for reports."""

    line: int
    plate: str
    gate: int
    since_ms: int | None
    request: bytes
    left_ms: int | None = None
    """Wall milliseconds at which the car left; None: the row is an entry."""


@dataclass(frozen=True, slots=True)
class ImportRows:
    """At most `limits.IMPORT_ROWS_MAX` rows."""

    rows: tuple[ImportRow, ...]


@dataclass(frozen=True, slots=True)
class ReadLog:
    """The events still in the log, oldest first."""


@dataclass(frozen=True, slots=True)
class Leave:
    """Hand over and stop the daemon."""


Command: TypeAlias = (
    Track
    | RecordExit
    | AskToEnter
    | ReadGates
    | ReadLot
    | ReadVehicles
    | Where
    | ReadConflicts
    | ReadUnmatched
    | ReadMembers
    | ReadStatus
    | ReadDigest
    | ReadCandidates
    | SetSpaces
    | SetGroupSpaces
    | SetGates
    | SetThreshold
    | SetRule
    | SetMode
    | NameGate
    | SetApart
    | ReadSettings
    | ListPlate
    | ListPlates
    | UnlistPlate
    | ReadList
    | Correct
    | CorrectToExit
    | Remove
    | ForgetPlate
    | ForgetMember
    | WaitFor
    | ImportRows
    | ReadLog
    | Leave
)
