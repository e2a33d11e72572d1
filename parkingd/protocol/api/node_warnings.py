"""The warnings that `status` shows: one table with the code, severity, text and remedy of each.

Code recognises a warning by its `WarningKind` or its code, never by its text. A released code keeps
its meaning; a text may be reworded. The table in `docs/failures.md` is generated from this one.
"""

from __future__ import annotations

from enum import Enum, IntEnum
from typing import Final, NamedTuple, TypeAlias

Value: TypeAlias = str | int | tuple[int, ...]

Severity = IntEnum("Severity", ["INFO", "WARNING", "CRITICAL"])
"""Not a fault; a fault that an operator should repair; a fault that refuses cars or risks data."""

_INFO, _WARNING, _CRITICAL = Severity


class WarningKind(Enum):
    """One row of the table. The code of a row is its name in lower case."""

    # fmt: off
    OVERBOOKED = (_INFO,
        "overbooked by {cars}",
        "Nothing is broken. More cars are recorded than the lot has spaces.")
    PLATE_CONFLICT = (_WARNING,
        "{count} {plates_are} inside more than once: see `conflicts`",
        "The next exit of the plate resolves the conflict. `parkingd-ctl remove ABC123 --dot "
        "00000000000000ab:17` removes the wrong stay now.")
    AMBIGUOUS_ORDER = (_WARNING,
        "concurrent entries and exits of one plate within 2 s, whose order is uncertain: {count}",
        "`parkingd-ctl where ABC123` shows whether the car counts as inside.")
    SPACES_RESERVED = (_WARNING,
        "{count} {spaces_are} reserved for {name}, which is unreachable: `parkingd-ctl members "
        "forget {name}` releases them",
        "Start that node, or forget it if it will not return.")
    GATES_UNOWNED = (_WARNING,
        "{gates_word} {gates} {are} unowned",
        "If this lasts, `parkingd-ctl members` shows which nodes are missing.")
    GATES_CONTESTED = (_WARNING,
        "{gates_word} {gates} {are} contested",
        "Two nodes serve the gate. If this lasts, check the network between them.")
    GATES_WERE_CONTESTED = (_WARNING,
        "contested: {gates_word} {gates} had two owners during a network partition ({names}); the "
        "cars of both sides are kept",
        "Nothing. The network partition is over.")
    GATE_HELD_OPEN = (_WARNING,
        "gate {gate} is held open{note}",
        "The gate admits cars into a full lot until you run `parkingd-ctl gate auto 2`.")
    CONFIGURATION_DIFFERS = (_WARNING,
        "{key} is {value} in the lot and {own} in this configuration{note}",
        "The value in the lot applies. Change it, or remove the value from the configuration.")
    LOTS_MERGED = (_WARNING,
        "lots_merged: this node and {name} had separate records, which are now merged: see "
        "`vehicles` and `settings`",
        "Check the cars and the settings. The warning ends when this node restarts.")
    SETTING_DROPPED = (_WARNING,
        "{key} is {value}, but was {old} in the record merged from {name}: `parkingd-ctl "
        "{command}` restores that value",
        "Two records were merged. The warning ends when the value is set again, or after a day.")
    ISOLATED = (_WARNING,
        "this node is isolated: it cannot reach {names}; `parkingd-ctl discover` shows the "
        "connection attempts",
        "Check the network, and that parkingd runs on those machines. If a machine will not "
        "return, run `parkingd-ctl members forget joe`.")
    NO_PEER_FOUND = (_WARNING,
        "no node responds at the addresses given with --peer or --srv: `parkingd-ctl discover` "
        "shows why",
        "Correct the address, the DNS name or the cookie.")
    PEER_REJECTED = (_WARNING,
        "cannot connect to {names}: the cookie or the cluster name differs. To join the nodes, "
        "run `parkingd-ctl invite` on the machine with the correct record, and start the other "
        "node with the command that it prints",
        "Give all nodes of one car park the same cookie and the same `--cluster`.")
    ONE_WAY_LINK = (_WARNING,
        "this node receives no heartbeats from {name}, but other nodes do",
        "Check the cable and the firewalls between the two machines.")
    MEMBER_FLAPPING = (_WARNING,
        "{name} failed {deaths} times within {window_s} s: it is assigned no gate until "
        "{penalty_s} s after its last failure",
        "Find the cause in the log of that node.")
    NAME_CONFLICT = (_WARNING,
        "a second node uses the name {name} (replica {replica})",
        "Give one of the two another `--name`, unless the node has just lost its disk.")
    NAME_TAKEN = (_CRITICAL,
        "another node already has the name {name}: this node serves no gates",
        "Stop the other node, or give this one another `--name`.")
    CLOCK_SKEW = (_WARNING,
        "clock {name} {offset_s:+d} s",
        "Correct the clock of that machine.")
    SNAPSHOT_STALLED = (_WARNING,
        "the snapshot from {name} has stalled although its heartbeats arrive: the network may "
        "drop large packets. Lower the MTU on both machines: `ip link set dev INTERFACE mtu 1280`",
        "Lower the MTU on both machines.")
    REPLICAS_DIFFER = (_CRITICAL,
        "this node and {name} have applied the same events, but their replicas differ: the "
        "damaged replica is being repaired from the majority",
        "The repair is automatic. Check the disk and the memory of both machines.")
    REPAIR_IMPOSSIBLE = (_CRITICAL,
        "replicas that have applied the same events differ, and no majority shows which is "
        "damaged: restore one of them from a backup",
        "`parkingd-ctl digest` shows which nodes differ. [Restore](howto-backup.md) the wrong one.")
    TOMBSTONES_RETAINED = (_WARNING,
        "exits older than a month are kept until they reach {names}; `parkingd-ctl members forget "
        "NAME` removes a lost member",
        "Start that node, or run `parkingd-ctl members forget joe`.")
    STORAGE_FAILED = (_CRITICAL,
        "storage_failed: {reason}",
        "Repair the cause that the text names. The node retries the commit every second.")
    DISK_FAILING = (_CRITICAL,
        "the disk is failing: the data shown may not be on disk yet",
        "This node records nothing until a commit succeeds. Send its requests to another node.")
    SLOW_DISK = (_WARNING,
        "slow disk: a commit takes {commit_ms} ms, entries wait as long",
        "Replace the disk or the memory card.")
    NEW_REPLICA_ID = (_WARNING,
        "new replica id: {reason}",
        "Nothing, if you copied or restored the data directory. If it was damaged, check the disk.")
    FEW_DESCRIPTORS = (_WARNING,
        "too few file descriptors are left, so new clients and members have to wait: close idle "
        "connections, or raise the limit (`ulimit -n`, or LimitNOFILE under systemd)",
        "Stop the programs that stay connected, or raise the limit.")
    MEMBER_OUTDATED = (_WARNING,
        "{name} runs version {version}, which cannot read this record: upgrade it",
        "Upgrade that node. It serves no gate until then.")
    UNKNOWN_EVENTS = (_WARNING,
        "the record has {count} {events} from a version newer than {version}: this node stores "
        "and forwards such events, but cannot apply them; upgrade this node",
        "Upgrade this node. It loses nothing, and applies these events after the upgrade.")
    UNKNOWN_ADMISSION_MODE = (_CRITICAL,
        "the admission mode of this lot is '{mode}', which parkingd {version} does not know: this "
        "node serves no gate; upgrade this node",
        "Upgrade this node. Nodes that know the mode serve its gates until then.")
    ADMISSION_MISMATCH = (_WARNING,
        "the node at {address} uses a different --admission, so it keeps a separate record: see "
        "docs/howto-strong.md",
        "Give all nodes of one car park the same `--admission`.")
    LOT_MISMATCH = (_WARNING,
        "{name} belongs to a different lot: all nodes need the same --etcd",
        "Give all nodes of one car park the same `--etcd` and `--cluster`.")
    NO_QUORUM = (_CRITICAL,
        "no quorum ({reason}): requests about cars are refused, except exits",
        "[Restore the quorum of etcd](howto-strong.md#when-something-fails).")
    ENGINE_LOST = (_CRITICAL,
        "engine_lost: {reason}: {hint}",
        "[Restore the log in etcd](howto-strong.md#when-something-fails).")
    ENGINE_FULL = (_CRITICAL,
        "engine_full: {reason}: {hint}",
        "[Free space in etcd](howto-strong.md#when-something-fails).")
    # fmt: on

    def __init__(self, severity: Severity, template: str, remedy: str) -> None:
        self.code, self.severity = self.name.lower(), severity
        self.template, self.remedy = template, remedy

    def of(self, **values: Value) -> NodeWarning:
        """A warning of this kind, with one value for each placeholder of the template."""
        return NodeWarning(self, values)


SEVERITIES: Final = {kind.code: kind.severity for kind in WarningKind}

DIVERGENCE: Final = (WarningKind.REPLICAS_DIFFER, WarningKind.REPAIR_IMPOSSIBLE)
"""A node shows at most one of these."""


class NodeWarning(NamedTuple):
    """One warning of a node."""

    kind: WarningKind
    values: dict[str, Value]

    @property
    def subject(self) -> tuple[str, ...]:
        """What the warning is about: the words of its values, with each number left blank. A
        warning with the same kind and subject is the same warning, even if a number has changed."""
        words = (word for value in self.values.values() for word in str(value).split())
        return tuple("" if word.strip("(),-").isdecimal() else word for word in words)

    @property
    def text(self) -> str:
        """The sentence for people."""
        lists = {k: ", ".join(map(str, v)) for k, v in self.values.items() if isinstance(v, tuple)}
        return self.kind.template.format_map(self.values | lists)
