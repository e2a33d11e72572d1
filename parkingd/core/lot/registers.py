"""The runtime settings of a lot: last-writer-wins registers, their keys and their valid ranges.

A register is stored as the event that wrote it last. That event may come from another version or
from a hostile holder of the cookie, so its value is accepted only within the ranges of this module:
`clamped` and `Thresholds.of` never raise and never return a value that is out of range.

Hysteresis. A lot becomes *almost full* (or *full*) when `Band.at` cars are inside, and stays so
until fewer than `Band.clear` are inside. Between these two numbers the result depends on the
previous state, which is stored in a register too (`HELD_KEYS`). The result is therefore a pure
function of the replicated state, and equal replicas show the same state, also after a restart, a
snapshot or a partition. When a node records a car that takes the lot across one of its limits, the
node writes this register at the same time.
"""

import re
from collections.abc import Mapping
from ipaddress import IPv4Address
from typing import Final, NamedTuple

from parkingd.core.time.ids import ReplicaId, replica_base32, replica_of_base32
from parkingd.core.time.zones import NO_ZONE, NamedZones

DEFAULT_SPACES: Final = 100
DEFAULT_GATES: Final = 4
"""The spaces and gates of a lot that is founded without other numbers. Its thresholds are then
`DEFAULT_THRESHOLDS`."""

SPACES_MAX: Final = 10_000_000
GATES_MAX: Final = 1_000
PERCENT_MAX: Final = 100
STAY_HOURS_MAX: Final = 30 * 24
"""The upper limit of `stay-hours`. The count needs the tombstones of that period, and tombstones
are kept for 30 days."""

NO_LIMIT: Final = "none"
"""The value that removes the limit of a group."""

# A key has at most 16 ASCII letters and digits. A request that set a register is remembered under
# its key, in the place where other requests have the plate.

ALMOST_FULL: Final = "almostfull"
FULL: Final = "full"
THRESHOLD_KEYS: Final = ("almostfull", "almostfullclear", "full", "fullclear")
"""The registers of the thresholds, in the order of `Thresholds`. Each is a percentage of the
spaces."""
HELD_KEYS: Final = ("almostfullheld", "fullheld")
"""The registers of the hysteresis state. Each is 1 from the moment when the lot is almost full (or
full) until it is clear again, else 0. Only nodes write these registers."""
ACTION: Final = "action"
"""A register that is written only to create a journal line: see `carpark.access.audit_lines`. With
an empty value, the write names the author of the next event. That event is a correction, which has
no field for its author."""


ADDRESS: Final = "address"
NO_ADDRESS: Final = "none"


class HostAddresses:
    """The valid values of `ADDRESS`: an IPv4 address that a host can have, or `NO_ADDRESS`."""

    def __contains__(self, value: object) -> bool:
        try:
            address = IPv4Address(value if isinstance(value, str) else "")
        except ValueError:
            return value == NO_ADDRESS
        return 0 < address.packed[0] < 224 and not address.is_loopback


class Rule(NamedTuple):
    """A setting of the whole lot whose value is one word, one number, a name or an address.

    Its verb, HTTP path, name and help in `set`, and row in `settings` are derived from this.
    """

    key: str
    """The key of its register."""
    name: str
    """The name that operators type and see."""
    about: str
    """The help text, which completes the sentence "Set ..."."""
    values: range | Mapping[str, str] | HostAddresses | NamedZones | None
    """The valid numbers, or the valid words with their meaning. None: any name."""
    default: int | str
    about_value: str = "The rule"

    def effective(self, stored: object) -> int | str:
        """The effective value for this stored value, which may be invalid or None."""
        if self.values is None:
            return stored[:DISPLAY_NAME_MAX] if isinstance(stored, str) else self.default
        if isinstance(self.values, range):
            return clamped(stored, self.values[0], self.values[-1], int(self.default))
        return stored if isinstance(stored, str) and stored in self.values else self.default

    @property
    def is_always_listed(self) -> bool:
        """Whether `settings` shows this setting even if it was never set."""
        is_optional = self.key in (ADMIT, NEAR_MATCH, STAY_HOURS, PICTURES)
        return isinstance(self.values, range | dict) and not is_optional


# The keys and words that other modules refer to.
APART_KEY: Final = "apart"
SHARE: Final = "share"
REREAD: Final = "reread"
POLICY: Final = "policy"
STRICT: Final = "strict"
FORGIVING: Final = "forgiving"
COUNT: Final = "count"
LIKELY: Final = "likely"
STRONG: Final = "strong"
STAY_HOURS: Final = "stayhours"
ADMIT: Final = "admit"
ALL: Final = "all"
KNOWN: Final = "known"
NEAR_MATCH: Final = "nearmatch"
OFF: Final = "off"
LOOK_ALIKES: Final = "look-alikes"
DAMAGED: Final = "damaged"
TITLE: Final = "title"
PICTURES: Final = "pictures"
TIME_ZONE: Final = "timezone"
HOLIDAYS: Final = "holidays"

RULES: Final = {rule.key: rule for rule in (
    Rule(APART_KEY, "apart", "how nodes admit cars during a network partition",
         {"admit": "a node admits cars while it shows a free space",
          SHARE: "it reserves a share of the free spaces for unreachable nodes"},
         default="admit"),
    # With half the default, a camera that corrects itself late makes a second entry. With double,
    # a car that turns round at once, and was not read when it left, is not seen to come back.
    Rule(REREAD, "reread-seconds", "how long a reread counts as the same car", range(3_600 + 1),
         default=10, about_value="Seconds; 0: off"),
    Rule(POLICY, "policy", "what happens when a car that is recorded as inside arrives again",
         {"soft": "it is admitted if a similar plate has left",
          STRICT: "it is denied",
          FORGIVING: "it is admitted, unless it came in at another gate in the last 5 minutes"},
         default="soft", about_value="The policy"),
    Rule(COUNT, "count", "how the cars inside are counted",
         {"listed": "all cars that are recorded as inside",
          LIKELY: "an estimate, without the cars that have probably left"},
         default="listed"),
    Rule(STAY_HOURS, "stay-hours", "how long a stay is sure to count under `count likely`",
         range(1, STAY_HOURS_MAX + 1), default=24, about_value="Hours"),
    Rule(ADDRESS, ADDRESS, "the address that the nodes share; `parkingd install` applies it",
         HostAddresses(), default=NO_ADDRESS, about_value="A free IPv4 address, or none"),
    Rule(ADMIT, "admit", "which cars may come in",
         {ALL: "visitors too", KNOWN: "only cars whose entry in the list is in effect"},
         default=ALL),
    Rule(NEAR_MATCH, "near-match", "when a misread plate matches the only similar known plate",
         {OFF: "never",
          LOOK_ALIKES: "if they differ only in characters such as O and 0",
          DAMAGED: "also if one character is wrong, missing or extra, and no known plate has the"
                   " reading's pattern of letters and digits (recommended)",
          "on": "also with any pattern, which admits more strangers"},
         default=OFF),
    Rule(PICTURES, PICTURES, "whether the office shows the pictures that cameras send",
         {OFF: "they are discarded",
          "on": "the receiving node keeps the last few in memory for some minutes"},
         default=OFF),
    Rule(TIME_ZONE, "time-zone", "the time zone of tickets, the office and reports", NamedZones(),
         default=NO_ZONE, about_value="A name such as Europe/Berlin, or none"),
    Rule(TITLE, "title", "the name of the car park in the office", None,
         default="", about_value="The name; empty: that of the cluster"),
)}  # fmt: skip

CAMERA_DEFAULTS: Final = {COUNT: LIKELY, POLICY: FORGIVING}
"""The settings that a lot writes when it gets its first camera, because cameras misread and miss
cars."""

GUARD_REASON: Final = "restated for version 0.5.0"
"""The reason of a stored write that changes no setting. Versions 0.6.0 to 0.8.0 have made such
writes so that older versions serve no gate. The journal omits them."""

AUTO: Final = "auto"
OPEN: Final = "open"
CLOSED: Final = "closed"
MODES: Final = (OPEN, CLOSED, AUTO)
"""The modes of a gate: every car is let in, no car is let in, or the normal rules apply."""

_DECOMMISSION: Final = "x"
"""The key prefix of the register that decommissions a replica. The replica id follows."""

_RECOUNT: Final = "c"
"""The key prefix of the register with a replica's count correction. The replica id follows."""

DISPLAY_NAME_MAX: Final = 40
"""The maximum length of the name of a gate or of the lot."""

_KEY: Final = re.compile(r"[A-Za-z0-9]{1,16}", re.ASCII)
_GATE_KEY: Final = re.compile(r"gate([1-9][0-9]{0,3})", re.ASCII)
_HOURS_KEY: Final = re.compile(r"(?:open|closed)([1-9][0-9]{0,3})", re.ASCII)
_PULSE_KEY: Final = re.compile(r"pulse([1-9][0-9]{0,3})", re.ASCII)
_GATE_NAME_KEY: Final = re.compile(r"name([1-9][0-9]{0,3})", re.ASCII)


class Band(NamedTuple):
    """The hysteresis band of a state: where it starts and ends, in cars inside."""

    at: int
    clear: int
    """The state ends when fewer cars than this are inside. It is at most ``at``."""

    def limit(self, held: bool) -> int:
        """The lowest number of cars at which the state holds. ``held``: whether it held before."""
        return self.clear if held else self.at

    def holds(self, inside: int, held: bool) -> bool:
        """Whether the state holds; ``held``: whether it held before."""
        return inside >= self.limit(held)


class Thresholds(NamedTuple):
    """When a lot becomes almost full or full, and when it ceases to be, in percent of the
    spaces."""

    almost_full: int = 90
    almost_full_clear: int = 88
    full: int = 100
    full_clear: int = 100

    @classmethod
    def of(cls, settings: Mapping[str, object]) -> Thresholds:
        """The thresholds in these registers, within their range. A clear value above its threshold
        counts as equal to the threshold."""
        almost, almost_clear, full, full_clear = (
            clamped(settings.get(key), 0, PERCENT_MAX, default)
            for key, default in zip(THRESHOLD_KEYS, DEFAULT_THRESHOLDS, strict=True)
        )
        return cls(almost, min(almost, almost_clear), full, min(full, full_clear))

    def bands(self, spaces: int) -> tuple[Band, Band]:
        """(almost full, full) for a lot of this size. Fractions of a car are rounded up."""
        return (
            Band(_cars(spaces, self.almost_full), _cars(spaces, self.almost_full_clear)),
            Band(_cars(spaces, self.full), _cars(spaces, self.full_clear)),
        )

    def validation_error(self) -> str:
        """An error message if a clear value exceeds its threshold; empty if both pairs are
        valid."""
        for name, at, clear in (
            ("almost-full", self.almost_full, self.almost_full_clear),
            ("full", self.full, self.full_clear),
        ):
            if clear > at:
                return f"{name} cannot be clear at {clear} % when it begins at {at} %"
        return ""


DEFAULT_THRESHOLDS: Final = Thresholds()


def _cars(spaces: int, percent: int) -> int:
    return -(-spaces * percent // 100)


def clamped(value: object, low: int, high: int, default: int) -> int:
    """The value clamped to its range; ``default`` if it is not an integer."""
    if not isinstance(value, int) or isinstance(value, bool):
        return default
    return min(max(value, low), high)


def is_key(text: str) -> bool:
    """Whether a register may have this key."""
    return _KEY.fullmatch(text) is not None


def decommission_key(replica: ReplicaId) -> str:
    """The register that decommissions this replica: 1, or 0 after the replica has returned.

    The id is written in base 32, as 16 hexadecimal digits would leave no room for the first letter.
    """
    return _DECOMMISSION + replica_base32(replica)


def decommissioned_id(key: str) -> ReplicaId | None:
    """The replica that this register is about; None for every other register."""
    return replica_of_base32(key[1:]) if key[:1] == _DECOMMISSION else None


def is_recount_key(key: str) -> bool:
    """Whether this register holds a correction of the count by version 0.2.0 or 0.3.0."""
    return key[:1] == _RECOUNT and replica_of_base32(key[1:]) is not None


def gate_key(gate: int) -> str:
    """The register of the mode of this gate."""
    return f"gate{gate}"


def gate_of(key: str) -> int | None:
    """The gate whose mode this register is; None for every other register."""
    return _gate_in(_GATE_KEY.fullmatch(key))


def hours_key(mode: str, gate: int) -> str:
    """The register of the weekly hours in which this gate is `OPEN`, or `CLOSED`."""
    return f"{mode}{gate}"


def hours_gate_of(key: str) -> int | None:
    """The gate whose weekly hours this register holds; None for every other register."""
    return _gate_in(_HOURS_KEY.fullmatch(key))


def gate_name_key(gate: int) -> str:
    """The register of this gate's name."""
    return f"name{gate}"


def named_gate_of(key: str) -> int | None:
    """The gate whose name this register is; None for every other register."""
    return _gate_in(_GATE_NAME_KEY.fullmatch(key))


def pulse_key(gate: int) -> str:
    """The register that `gate pulse` writes, so that the pulse has a journal line and a request id.
    Its value is the time at which the driver began to wait, as text, or 1 if nobody waits."""
    return f"pulse{gate}"


def dismissal_key(gate: int) -> str:
    """The key of the register that says which denied car was last dismissed at this gate. Its value
    is the time of that denial, as text."""
    return f"dismissed{gate}"


def pulsed_gate_of(key: str) -> int | None:
    """The gate whose pulses this register records; None for every other register."""
    return _gate_in(_PULSE_KEY.fullmatch(key))


def _gate_in(found: re.Match[str] | None) -> int | None:
    gate = int(found[1]) if found is not None else 0
    return gate if 1 <= gate <= GATES_MAX else None
