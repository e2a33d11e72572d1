"""The warnings that `status` shows: one table with their severity, text, remedy and end.

A warning means that an operator has to act, and ends when its cause is over. What needs no action
has the severity ``INFO``: it is a notice, which gets a journal line and is not shown by `status`.

Code recognises a warning by its `WarningKind` or its code, never by its text. A released code keeps
its meaning; a text may be reworded. `docs/reference/warnings.md` is generated from this table.
"""

from __future__ import annotations

import re
from enum import Enum, IntEnum
from typing import Final, NamedTuple, TypeAlias

Value: TypeAlias = str | int | tuple[int, ...]

Severity = IntEnum("Severity", ["INFO", "WARNING", "CRITICAL"])
"""A notice; a condition on which an operator has to act; one that refuses cars or risks data."""

_INFO, _WARNING, _CRITICAL = Severity


class WarningKind(Enum):
    """One row of the table. The code of a row is its name in lower case."""

    # fmt: off
    OVERBOOKED = (_WARNING,
        "overbooked by {cars}",
        "If fewer cars are in the car park than are recorded, `parkingd-ctl unmatched` helps to "
        "find the missed exits. If there are more spaces, correct their number with `set`.",
        "The cars inside fit the spaces.")
    COUNT_DRIFTING = (_WARNING,
        "cars that have left seem to count as inside: run `parkingd-ctl set count likely` and "
        "`parkingd-ctl set policy forgiving`",
        "With these settings, [misread and missed exits](office/count.md) do no lasting harm. If "
        "the count is right, `parkingd-ctl set count listed` confirms the exact count.",
        "An operator sets `count`, or the stays are removed.")
    LONG_STAYS = (_WARNING,
        "many cars stay longer than the {hours} hours for which they count: run `parkingd-ctl set "
        "{change}`",
        "Until `stay-hours` covers most stays, the signs may show too many free spaces.",
        "In the last week, such cars had less than a tenth of the spaces and of the exits.")
    NO_EXITS = (_WARNING,
        "the lot counts as full, and no exit was recorded, so each car counts for {hours} hours: "
        "set the length of a usual stay, such as `parkingd-ctl set stay-hours 9`",
        "If no camera watches the exit, set the length of a usual stay. Otherwise check that "
        "camera.",
        "An exit is recorded, a space is free, or an operator sets `stay-hours`.")
    PLATE_CONFLICT = (_WARNING,
        "{count} {plates_are} inside more than once: see `conflicts`",
        "Remove the wrong stay with the command that `parkingd-ctl conflicts` prints.",
        "The wrong stay is removed, or the car leaves.")
    AMBIGUOUS_ORDER = (_INFO,
        "concurrent entries and exits of one plate within 2 s, whose order is uncertain: {count}",
        "`parkingd-ctl where PLATE` shows whether a car counts as inside.")
    SPACES_RESERVED = (_WARNING,
        "{count} {spaces_are} reserved for {name}, which is unreachable: `parkingd-ctl members "
        "forget {name}` releases them",
        "Start that node, or forget it if it will not return.",
        "The member is back, or is forgotten.")
    GATES_UNOWNED = (_WARNING,
        "{gates_word} {gates} {are} unowned",
        "`parkingd-ctl members` shows which nodes are missing. Start one, or resolve the other "
        "warnings of those that run.",
        "A node serves the gate.")
    GATES_CONTESTED = (_WARNING,
        "{gates_word} {gates} {are} contested",
        "Two nodes serve the gate. Check the network between them.",
        "One node serves the gate.")
    GATE_HELD_OPEN = (_WARNING,
        "gate {gate} is held open{note}",
        "The gate admits cars into a full car park until you run `parkingd-ctl gate auto {gate}`.",
        "The gate is no longer held open.")
    GATE_CLOSED = (_WARNING,
        "gate {gate} is closed{note}",
        "The gate admits no car until you run `parkingd-ctl gate auto {gate}`.",
        "The gate is no longer closed.")
    CONFIGURATION_DIFFERS = (_WARNING,
        "{key} is {value} in the lot and {own} in this configuration{note}",
        "The car park's value applies. Change it, or remove the value from the configuration.",
        "An operator sets the value, or the node restarts with a corrected configuration.")
    CONFIGURATION_OVERRIDDEN = (_INFO,
        "{key} is {own} in this configuration, but was changed to {value} in the lot",
        "The value in the configuration applies only when a node founds a car park.")
    LOTS_MERGED = (_INFO,
        "lots_merged: this node and {name} had separate records, which are now merged: see "
        "`vehicles` and `settings`",
        "A duplicate stay or a dropped setting gets its own warning.")
    SETTING_DROPPED = (_WARNING,
        "{key} is {value}, but was {old} in the record merged from {name}: `parkingd-ctl "
        "{command}` restores that value",
        "Two records were merged. Set the value that is correct.",
        "The value is set again, or a day has passed.")
    ACCESS_MERGED = (_WARNING,
        "a merged record has brought the tokens or accounts {names}: remove those that should have "
        "no access here",
        "Two records were merged, and the tokens and accounts of both are valid. `parkingd-ctl "
        "tokens` and `users` list them. Remove those that should have no access.",
        "They are removed, a day has passed, or the node restarts.")
    ACCESS_UNCONFIRMED = (_WARNING,
        "this record comes from a backup or a copy, so it accepts only lane tokens and the token "
        "file: check `parkingd-ctl tokens` and `users`, then run `parkingd-ctl access confirm`",
        "A backup lacks later removals. If no other member is left, [remove those tokens and "
        "accounts again](office/access.md#after-a-restore), and confirm the others.",
        "The node has caught up with a member that was not restored, or an operator confirms.")
    MEMBER_MISSING = (_WARNING,
        "{name} is missing: start it, or run `parkingd-ctl members forget {name}` if it will not "
        "return",
        "Check the power and the network of that machine, and that parkingd runs there. The other "
        "nodes serve its gates.",
        "The member is back, or is forgotten.")
    ISOLATED = (_WARNING,
        "this node is isolated: it cannot reach {names}; `parkingd-ctl discover` shows the "
        "connection attempts",
        "Check the network of this machine, and that parkingd runs on the others.",
        "A member is reached, or all missing members are forgotten.")
    ISOLATION_STARTED = (_INFO,
        "`isolate` cuts this node off from its peers for {duration_s} s, or until it restarts",
        "`parkingd-ctl isolate off` ends the [isolation](operate/network.md#try-a-partition).")
    ISOLATION_ENDED = (_INFO,
        "`isolate` no longer cuts this node off from its peers",
        "The nodes exchange what they have recorded meanwhile.")
    NO_PEER_FOUND = (_WARNING,
        "no node responds at the addresses given with --peer or --srv: `parkingd-ctl discover` "
        "shows why",
        "Correct the address, the DNS name or the cookie.",
        "A node is reached.")
    INVITER_NOT_FOUND = (_WARNING,
        "the node that made the invitation does not respond, so this node has not joined its car "
        "park: `parkingd-ctl discover` shows why",
        "Check that the other node runs and can be reached. If its address has changed, run "
        "`parkingd-ctl join HOST` here with the new address.",
        "A node is reached.")
    PEER_REJECTED = (_WARNING,
        "cannot connect to {names}: the cookie or the cluster name differs. To join the nodes, "
        "run `parkingd-ctl invite` on the machine with the correct record, and start the other "
        "node with the command that it prints",
        "Give all nodes of one car park the same cookie and the same `--cluster`.",
        "The other node connects, or stops.")
    ONE_WAY_LINK = (_WARNING,
        "this node receives no heartbeats from {name}, but other nodes do",
        "Check the cable and the firewalls between the two machines.",
        "The heartbeats arrive again.")
    PORT_UNREACHABLE = (_WARNING,
        "this node hears {name}, but cannot connect to it at {addresses}",
        "Open or forward both ports, and start that node with `--advertise HOST:PORT` if the "
        "address differs. If it can only dial out, start it with `--advertise none`.",
        "The ports can be reached, or that node has `--advertise none`.")
    OWN_PORT_UNREACHABLE = (_WARNING,
        "{names} cannot connect to this node at {addresses}",
        "Open or forward both ports, and start this node with `--advertise HOST:PORT` if the "
        "address differs. If it can only dial out, start it with `--advertise none`.",
        "The ports can be reached, or this node has `--advertise none`.")
    MEMBER_FLAPPING = (_WARNING,
        "{name} failed {deaths} times within {window_s} s: it is assigned no gate until "
        "{penalty_s} s after its last failure",
        "Find the cause in the service log of that machine.",
        "The member has stayed up for the time that the text names.")
    NAME_CONFLICT = (_WARNING,
        "a second node uses the name {name} (replica {replica})",
        "The later of the two stops by itself. Give it another `--name` and an empty `--data-dir`.",
        "One of the two nodes has stopped.")
    NAME_TAKEN = (_CRITICAL,
        "another node already has the name {name}: this node serves no gates",
        "Stop the other node, or give this one another `--name` and an empty `--data-dir`.",
        "The other node has stopped.")
    CLOCK_SKEW = (_WARNING,
        "clock {name} {offset_s:+d} s",
        "Correct the clock of that machine.",
        "The clock agrees with the others.")
    SNAPSHOT_STALLED = (_WARNING,
        "the snapshot from {name} has stalled although its heartbeats arrive: the network may "
        "drop large packets. Lower the MTU on both machines: `ip link set dev INTERFACE mtu 1280`",
        "Lower the MTU on both machines.",
        "The snapshot continues, or its sender stops.")
    REPLICAS_DIFFER = (_CRITICAL,
        "this node and {name} have applied the same events, but their replicas differ: one "
        "of them is being repaired",
        "The repair is automatic. Check the disk and the memory of both machines.",
        "The replicas are equal, or the other node stops.")
    RECORDS_RECOVERED = (_INFO,
        "records that only {name} had were recorded again: {count}",
        "A disk was cloned, rolled back or damaged. `parkingd-ctl log` shows the records.")
    TOMBSTONES_RETAINED = (_WARNING,
        "exits older than a month are kept until they reach {names}; `parkingd-ctl members forget "
        "NAME` removes a lost member",
        "Start those nodes, or forget the ones that will not return.",
        "The members are back, or are forgotten.")
    STORAGE_FAILED = (_CRITICAL,
        "storage_failed: {reason}",
        "Repair the cause that the text names. The node retries the commit every second.",
        "A commit succeeds.")
    DISK_FAILING = (_CRITICAL,
        "the disk is failing: the data shown may not be on disk yet",
        "Members record its cars until a commit succeeds. Send other changes to another node.",
        "A commit succeeds.")
    MEMBER_DISK_FAILING = (_WARNING,
        "the disk of {name} is failing: it serves no gate, and other nodes record its cars",
        "`parkingd-ctl status` on that machine names the cause. Repair it, or replace the disk.",
        "A commit succeeds there, or that node stops.")
    SLOW_DISK = (_WARNING,
        "slow disk: a commit takes {commit_ms} ms, entries wait as long",
        "Replace the disk or the memory card.",
        "Commits are fast again.")
    DISK_ALMOST_FULL = (_WARNING,
        "the disk of {folder} has less than {size_mb} MB free",
        "Delete other files on that disk, or lower `--journal-days`. A node with a full disk "
        "serves no gate.",
        "More space is free.")
    BACKUP_FAILED = (_WARNING,
        "the daily backup into {folder} fails: {reason}",
        "Check that the folder is mounted, has free space, and [is writable for the "
        "daemon](operate/backup.md#daily-backups). The node retries by itself.",
        "The folder can be used, and has a backup of the last 24 hours.")
    BACKUP_OVERDUE = (_WARNING,
        "the daily backup into {folder} is overdue",
        "Check that the folder responds. A node that is not ready, or lacks a part of its record, "
        "makes no backup.",
        "The folder has a backup of the last 24 hours.")
    DATABASE_DAMAGED = (_INFO,
        "the database was damaged ({reason}) and has been rebuilt. The damaged file is {file}",
        "Missing records and repeated damage get their own warnings.")
    DAMAGE_REPEATED = (_WARNING,
        "the database was damaged more than once within a week: replace the disk. The last "
        "damaged file is {file}",
        "Replace the disk or the memory card. If the cause was another, delete the damaged files.",
        "The damaged files are deleted, or at most one of them is from the last week.")
    FILE_NOT_ERASED = (_WARNING,
        "{file} may hold a forgotten plate, and was kept because it may be the only copy of some "
        "cars: delete it when you no longer need it",
        "Compare `parkingd-ctl vehicles` with the car park, record the missing cars, and delete "
        "the file.",
        "The file is deleted.")
    FILE_ERASED = (_INFO,
        "deleted because a plate was forgotten: {file}",
        "The node's own database has all records that were readable there.")
    AWAITING_REPAIR = (_CRITICAL,
        "a part of this node's record was unreadable, so cars may be missing until it is repaired "
        "from {names}",
        "Start one of those nodes. If none will return, run `parkingd-ctl members forget NAME` for "
        "each.",
        "The record is repaired, or those members are forgotten.")
    RECORD_INCOMPLETE = (_WARNING,
        "a part of the record was unreadable, and no other node is known to have it: compare "
        "`parkingd-ctl vehicles` and `settings` with the car park, or restore a backup",
        "Record the missing cars with `track` or `import`, or [restore a "
        "backup](operate/backup.md). Then restart this node.",
        "Another node repairs the record, or this node restarts.")
    NEW_REPLICA_ID = (_INFO,
        "new replica id: {reason}",
        "This is normal after a data directory was copied, restored or replaced.")
    FEW_DESCRIPTORS = (_WARNING,
        "too few file descriptors are left, so new clients and members have to wait: close idle "
        "connections, or raise the limit (`ulimit -n`, or LimitNOFILE under systemd)",
        "Stop the programs that stay connected, or raise the limit.",
        "Enough descriptors are free.")
    PYTHON_REPLACED = (_WARNING,
        "the service needs {python} for its next start, but the system has replaced that Python",
        "On that machine, in a clone of parkingd, run `/usr/bin/python3 -m venv --clear .venv && "
        ".venv/bin/pip install . && .venv/bin/parkingd install`. The cars and the settings stay.",
        "The service runs on the system's Python.")
    RELOAD_FAILED = (_WARNING,
        "{reason}: correct the file; this node keeps the credentials that it could read",
        "Correct the file. The node reads it again by itself.",
        "The file can be used.")
    CERTIFICATE_EXPIRING = (_WARNING,
        "the certificate {path} expires on {date}: renew it",
        "Replace the file. The node reads it again by itself.",
        "The certificate is valid for 30 days or more.")
    CERTIFICATE_EXPIRED = (_CRITICAL,
        "the certificate {path} expired on {date}: renew it",
        "Replace the file. Until then, every client or server that verifies it refuses to connect.",
        "The certificate is renewed.")
    CAMERA_MISCONFIGURED = (_WARNING,
        "{reason}: {hint}",
        "A camera's table or the token file does not fit the car park. Apply a corrected "
        "`devices.toml`, or correct the node's own file and restart the node.",
        "The gate or the token exists, or the table is corrected.")
    DEVICE_UNUSABLE = (_WARNING,
        "this node cannot use a device, because {reason}: {hint}",
        "A [password](reference/devices.md#passwords) cannot be unsealed here, or a camera's table "
        "needs something that this machine lacks. Follow the hint.",
        "The table is applied again, or the node restarts with what it lacked.")
    CAMERA_REFUSED = (_WARNING,
        "{name} refuses {camera}, because {reason}: {hint}",
        "`parkingd-ctl cameras` shows the refusal. [Correct the "
        "camera](operate/troubleshooting.md#the-car-was-not-admitted), or its table.",
        "The camera is accepted, or has not been refused for an hour.")
    CAMERA_OFFLINE = (_WARNING,
        "camera {name} is offline",
        "Start Frigate, or check its computer and its connection to the broker.",
        "Frigate reports that it is online, or reports a car.")
    CAMERA_SILENT = (_WARNING,
        "camera {name} has stopped sending heartbeats",
        "Check the power and the network of the camera, and that the node in its URL runs.",
        "A node hears the camera, or the node that heard it last restarts or is forgotten.")
    CAMERA_CLOCK = (_WARNING,
        "the clock of camera {name} is {count} s {way}",
        "Set the camera's clock, preferably by NTP, or give its time zone as `zone` in its table.",
        "The camera's messages have the correct time.")
    CAMERA_UNREADABLE = (_WARNING,
        "camera {name} reads far fewer plates than before",
        "Clear its lens of snow and dirt, and check its aim and its light.",
        "Fewer than 6 of its last 50 cars are unreadable.")
    CAMERA_UNMATCHED = (_WARNING,
        "far more exits than before at camera {name} match no car inside",
        "Check the lens and the aim of this camera, and of the cameras at the entrances.",
        "Fewer than a fifth of its recent exits are unmatched.")
    CAMERA_NO_STANDBY = (_WARNING,
        "camera {name} depends on one machine, because {reason}",
        "Let it post to the [shared address](lane/shared-address.md) or to two machines, and give "
        "its table to all nodes with `parkingd-ctl devices apply FILE`.",
        "Its latest message would also have reached another machine.")
    ADDRESS_UNHELD = (_CRITICAL,
        "no machine holds the shared address {shared} ({reason})",
        "Cameras need a token: `parkingd-ctl token add camera lane`. On each machine, check the "
        "cable, and run `parkingd install`, which [sets up keepalived](lane/shared-address.md).",
        "A machine holds the address, or the setting is `none`.")
    ADDRESS_NO_STANDBY = (_WARNING,
        "no other machine can take over the shared address {shared} ({reason})",
        "On that machine, check the cable, and run `parkingd install`, which [sets up "
        "keepalived](lane/shared-address.md) for the current address.",
        "A second machine could take the address.")
    ADDRESS_CONTESTED = (_WARNING,
        "several machines hold the shared address {shared}: {nodes}",
        "Let firewalls and switches pass VRRP (IP protocol 112, to 224.0.0.18) between them, and "
        "check that only keepalived assigns the address.",
        "One machine holds the address.")
    BARRIER_FAILED = (_WARNING,
        "the barrier of gate {gate} fails at {nodes}, because {reason}",
        "The barrier opens as long as one node can switch it. `devices test N` tries "
        "it again from every node, and shows the details.",
        "The relay confirms a pulse, or the check that each node makes every 30 s.")
    DEVICE_FAILED = (_WARNING,
        "{name} fails at {nodes}, because {reason}",
        "`parkingd-ctl devices` shows the details of the sign or the MQTT broker.",
        "The node reaches the device again.")
    NOTIFICATION_FAILED = (_WARNING,
        "notifications to {name} fail: `parkingd-ctl notify` shows why",
        "Check the internet connection of the machines, and [the URL](operate/notifications.md). "
        "A warning that began and ended meanwhile is only in `parkingd-ctl log`.",
        "A retry or a test succeeds, or the recipient is replaced or removed.")
    MEMBER_OUTDATED = (_WARNING,
        "{name} runs version {version}, which is too old to be a member: upgrade it",
        "Stop that node, and upgrade it. Until then its cars are missing here, and its "
        "lanes either admit no car or decide alone, as in a partition.",
        "That node is upgraded, or has been stopped for 15 s.")
    REPLICA_IDS_LOW = (_WARNING,
        "at the present rate of starts, the record reaches its limit of {count} replica ids in "
        "{days} days",
        "Leave the machines on, or start all of them before the first car comes. Run `parkingd-ctl "
        "members forget NAME` for a machine that is gone. Give every node a data directory that "
        "outlives a restart.",
        "The ids last for more than a year at the rate of the last 90 days.")
    REPLICA_IDS_EXHAUSTED = (_CRITICAL,
        "the record has reached its limit of {count} replica ids, so no node with a new data "
        "directory can join",
        "Export the cars and import them into a new car park. Give every node a data directory "
        "that outlives a restart.",
        "The node starts with another record.")
    UNKNOWN_EVENTS = (_WARNING,
        "the record has {count} {events} from a version newer than {version}: this node stores "
        "and forwards such events, but cannot apply them; upgrade this node",
        "Upgrade this node. It loses nothing, and applies these events after the upgrade.",
        "This node is upgraded.")
    UNKNOWN_ADMISSION_MODE = (_CRITICAL,
        "the admission mode of this lot is '{mode}', which parkingd {version} does not know: this "
        "node serves no gate; upgrade this node",
        "Upgrade this node. Nodes that know the mode serve its gates until then.",
        "This node is upgraded.")
    ADMISSION_MISMATCH = (_WARNING,
        "the node at {address} uses a different --admission, so it keeps a separate record: see "
        "docs/operate/strong.md",
        "Give all nodes of one car park the same `--admission`.",
        "No such node has been in contact for a minute.")
    LOT_MISMATCH = (_WARNING,
        "{name} belongs to a different lot: all nodes need the same --etcd",
        "Give all nodes of one car park the same `--etcd` and `--cluster`.",
        "That node stops, or joins this car park.")
    AWAITING_SHARE = (_CRITICAL,
        "this node admits no car: its share of the spaces is with {names}. "
        "Start one of them, or run `parkingd-ctl members forget NAME` for each",
        "Start one of those nodes, or check the network. Forget them only if they admit no cars. "
        "`parkingd-ctl set apart admit` also ends the wait.",
        "This node reaches a member that has a share, or those members are forgotten.")
    NO_QUORUM = (_CRITICAL,
        "no quorum ({reason}): requests about cars are refused, except exits",
        "[Restore the quorum of etcd](operate/strong.md#when-something-fails).",
        "A quorum responds.")
    ENGINE_LOST = (_CRITICAL,
        "engine_lost: {reason}: {hint}",
        "[Restore the log in etcd](operate/strong.md#when-something-fails).",
        "A round with etcd succeeds.")
    ENGINE_FULL = (_CRITICAL,
        "engine_full: {reason}: {hint}",
        "[Free space in etcd](operate/strong.md#when-something-fails).",
        "A round with etcd succeeds.")
    # fmt: on

    def __init__(self, severity: Severity, template: str, remedy: str, end: str = "") -> None:
        """``remedy`` may use the placeholders of ``template``. ``end``: when the warning ends."""
        self.code, self.severity = self.name.lower(), severity
        self.template, self.remedy, self.end = template, remedy, end

    def of(self, **values: Value) -> NodeWarning:
        """A warning of this kind, with one value for each placeholder of the template."""
        return NodeWarning(self, values)


SEVERITIES: Final = {kind.code: kind.severity for kind in WarningKind}

BACKUP_WARNINGS: Final = (WarningKind.BACKUP_FAILED, WarningKind.BACKUP_OVERDUE)

_IDENTIFIERS: Final = ("gate", "gates", "name", "names")
"""The placeholders in which a number identifies something, and is not a measurement."""

_LINK: Final = r"\[(.+?)\]\((.+?)\)"
"""A Markdown link to a page of the manual. Its path is relative to ``docs/``."""


class NodeWarning(NamedTuple):
    """One warning of a node."""

    kind: WarningKind
    values: dict[str, Value]

    @property
    def subject(self) -> tuple[str, ...]:
        """What the warning is about: the words of its values, with each measurement left blank. A
        warning with the same kind and subject is the same warning, even if a count has changed."""
        return tuple(
            "" if key not in _IDENTIFIERS and word.strip("(),-").isdecimal() else word
            for key, value in self.values.items()
            for word in str(value).split()
        )

    @property
    def shown_values(self) -> dict[str, str | int]:
        """The values as the text has them."""
        return {
            key: ", ".join(map(str, value)) if isinstance(value, tuple) else value
            for key, value in self.values.items()
        }

    @property
    def text(self) -> str:
        """The sentence for people."""
        return self.kind.template.format_map(self.shown_values)

    @property
    def remedy(self) -> str:
        """What an operator should do, as plain text."""
        return re.sub(_LINK, r"\1 (docs/\2)", self.kind.remedy).format_map(self.values)
