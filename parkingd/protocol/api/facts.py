"""Facts: the inputs that storage, discovery, the transport and etcd report to the node."""

from collections.abc import Mapping
from dataclasses import field
from enum import Enum, auto
from typing import NamedTuple

from parkingd.core.lot.devices import CameraPlace
from parkingd.protocol.api.device_refusals import BarrierFault, Cause
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.values.frozen import frozen
from parkingd.protocol.values.past import PastAnswer
from parkingd.protocol.wire.reports import ApiPort


class Persisted(NamedTuple):
    """The batch with this token, and all before it, are on the disk."""

    token: int
    own_seq: int


@frozen
class StorageFailed:
    """A commit failed. The store keeps the batch and retries it every second."""

    reason: str


@frozen
class StorageRecovered:
    """The commit that failed has succeeded; `Persisted` follows."""


@frozen
class StorageDamaged:
    """The database is damaged. Nothing commits until a batch holds the whole state."""

    reason: str


@frozen
class StorageRebuilt:
    """A new database has replaced the damaged one, which is now at ``file``."""

    reason: str
    file: str


@frozen
class StorageSlow:
    """Commits have become slow, or have become fast again."""

    commit_ms: int
    """The duration of one commit; 0: commits are no longer slow."""


class PastDone(NamedTuple):
    """The result of the `effects.PastJob` with this number."""

    number: int
    answer: PastAnswer | None
    """The answer to the query; None if the store has failed."""


class LinkFailure(Enum):
    """Why no connection to an address was possible."""

    REFUSED = "refused"
    TIMEOUT = "timeout"
    OTHER_COOKIE = "other_cookie"
    PROTOCOL_VERSION = "protocol_version"
    OTHER_CLUSTER = "other_cluster"
    OTHER_ADMISSION = "other_admission"
    OTHER_CAR_PARK = "other_car_park"


@frozen
class ConnectionFailed:
    """A connection to this address failed. `discover` shows it, and the failure detector uses
    it."""

    address: Address
    failure: LinkFailure


@frozen
class Candidate:
    """A discovery source reports that a node may listen at this address. Untrusted."""

    address: Address
    source: str
    """``local``, ``static``, ``mdns``, ``srv``."""
    name: str | None = None
    mismatch: LinkFailure | None = None
    """The node belongs to another cluster or version. The address is listed but not dialled."""
    gone: bool = False
    """The source withdraws the address, which is no longer listed. This never removes a member."""
    detail: str = ""
    """The source's query and its response, for `discover`. Untrusted."""


@frozen
class MergePermitted:
    """An operator has run `join` with this address."""

    address: Address


@frozen
class LookUp:
    """A lookup by a discovery source returned no addresses. `discover` shows it."""

    source: str
    question: str
    """The name that was queried."""
    state: str
    """One word: ``nxdomain``, ``servfail``, ``timeout``, ``empty``, ``no_resolver``, ..."""
    detail: str
    """The server that was queried, and its response. Untrusted."""
    gone: bool = False
    """The query has since succeeded or been dropped, so the lookup is no longer listed."""


type Finding = Candidate | LookUp
"""What a discovery source reports."""


@frozen
class DiscoveryReady:
    """Sockets are bound and every source has finished its first round: the founding timer
    starts."""

    has_peers: bool
    """Whether peers were given by address or SRV record. The founding timeout is then 5 s instead
    of 1.5 s."""


@frozen
class MachineWarnings:
    """The current warnings of these kinds, about faults that the daemon sees and the node
    cannot."""

    kinds: tuple[WarningKind, ...]
    warnings: tuple[NodeWarning, ...]


class ClockSet(NamedTuple):
    """A time server has set the clock since the start: see `NodeSettings.is_clock_set`."""


class MachineNotice(NamedTuple):
    """An observation that only the daemon can make. It gets one line in the journal and in the
    log."""

    notice: NodeWarning


@frozen
class OwnAddressChanged:
    """The advertised address of this node has changed."""

    advertised: str
    """``host:port``, for display."""


@frozen
class DevicesConfigured:
    """This node serves the devices of this kind and these names."""

    kind: str
    names: tuple[str, ...]
    places: Mapping[str, CameraPlace] = field(default_factory=dict)
    """The gate and the directions of each camera in the node's own file, by name."""


class Content(Enum):
    """What an accepted message of a device contains."""

    CAR = auto()
    HEARTBEAT = auto()
    OTHER = auto()
    """Another message of the device's format."""
    FILTERED = auto()
    """A message that the device's table leaves out. It may be a heartbeat."""
    ONLINE = auto()
    OFFLINE = auto()
    """A message in which the device, or the broker on its behalf, says whether the device runs."""


class DeviceContact(NamedTuple):
    """A device has sent a message, or has tried to. No field contains a secret."""

    kind: str
    name: str
    """The name of the device as the sender gave it, which is untrusted; empty if it is not
    known."""
    sender: str
    """The IP address."""
    content: Content | None = None
    cause: Cause | None = None
    """Why the message was refused, if it was. A refused message has no content."""
    detail: str = ""
    """Why the message was refused or passed over, or what is odd about its car. It is logged, so
    it has no plate."""
    has_token: bool = True
    """Whether the sender has presented a valid token."""
    message: str = ""
    """The start of the message, at most `limits.DEVICE_MESSAGE_BYTES_MAX` bytes."""
    plate: str = ""
    clock_offset_ms: int | None = None
    """How far the device's clock is ahead."""
    ignored: str = ""
    """Why the message was ignored, as a key of `device_refusals.IGNORED`; empty if it was not."""
    target: str = ""
    """The address of this machine at which the message arrived; empty for MQTT."""
    is_direct: bool = False
    """Whether the camera's URL has the address ``target``, and not a host name or the address of a
    proxy."""


class KeepalivedAsked(NamedTuple):
    """A program on this machine has asked whether the node should hold the shared address."""

    address: str
    """The address that it manages; empty if it does not say."""
    problem: str
    """Why the node should not hold the address; empty if it should."""


class PortsProbed(NamedTuple):
    """Which of the other machines' ports for cameras have answered a probe: see
    `Machines.probe_targets`."""

    answers: Mapping[str, bool]


class MachineChecked(NamedTuple):
    """The addresses of this machine, and its relation to the shared address."""

    hosts: tuple[str, ...]
    is_ready: bool
    holds_address: bool
    has_link: bool
    api: ApiPort | None = None
    lacks_token: bool = False
    """The API has no token with which a camera could post."""


@frozen
class LocalBarriers:
    """The gates whose relay is attached to this machine. At this node, such a relay replaces the
    gate's barrier in the replicated settings."""

    gates: frozenset[int]


class BarrierAnswered(NamedTuple):
    """The result of the `effects.Pulse` or `effects.CheckBarrier` with this number."""

    number: int
    fault: BarrierFault | None = None
    """Why the order failed; None if the device has confirmed it."""
    detail: str = ""
    """What went wrong, for an operator. It contains no secret."""
    is_on: bool | None = None
    """The output that a check has read; None if the device does not report it."""


class OfficeOpened(NamedTuple):
    """This node serves the office at this URL."""

    url: str


class EndpointChecked(NamedTuple):
    """The result of the latest contact with the MQTT broker or a sign."""

    name: str
    """The place of the device in the file of devices, such as ``mqtt``."""
    fault: BarrierFault | None = None
    detail: str = ""
    """What went wrong, for an operator. It contains no secret."""


class LogRun(NamedTuple):
    """Events that are proposed to the agreed log, or committed to it, in one transaction."""

    after: str
    """The head of the agreed log before them: see `core.lot.agreed_log`."""
    head: str
    """The head of the log after them."""
    first: int
    """The position of the first event."""
    events: tuple[bytes, ...]
    """Packed."""

    @property
    def last(self) -> int:
        """The position of the last event."""
        return self.first + len(self.events) - 1


class Consulted(NamedTuple):
    """etcd has responded, with a quorum, to the request with this number: see `effects.Consult`."""

    number: int
    is_agreed: bool
    """The comparison succeeded. If the request had a run, the run is now appended."""
    end: str = ""
    """The actual head and lot if the comparison failed. Empty: no log exists."""
    runs: tuple[LogRun, ...] = ()
    """After a failed comparison: the runs after the requested position, oldest first. The list may
    be incomplete."""
    wish: str = ""
    """After an append: the latest turn request of a node whose runs were rejected. See
    `Consult`."""


class ConsultFailed(NamedTuple):
    """The request to etcd failed or timed out. Its events may still be committed."""

    number: int
    reason: str
    is_full: bool = False
    """etcd has no space left. It may have appended the run, but will not do so later."""


class ActionTaken(NamedTuple):
    """The daemon has performed this verb without the node."""

    verb: str
    by: str


class Notified(NamedTuple):
    """The result of the `effects.Notify` with this number."""

    number: int
    error: str = ""
    is_permanent: bool = False
    """The service has refused the message, and would refuse a retry."""
    is_partial: bool = False
    """The URL has several addresses, and the error concerns only some of them."""

    @property
    def is_delivered(self) -> bool:
        """Whether the message has reached at least one of the recipient's addresses."""
        return self.is_partial or not self.error


ClusterFact = (
    Persisted
    | StorageFailed
    | StorageRecovered
    | StorageSlow
    | StorageDamaged
    | StorageRebuilt
    | ClockSet
    | ConnectionFailed
    | Candidate
    | MergePermitted
    | LookUp
    | DiscoveryReady
    | OwnAddressChanged
    | Consulted
    | ConsultFailed
)
"""The facts that the cluster handles."""

type ParkingFact = (
    PastDone
    | MachineWarnings
    | MachineNotice
    | DevicesConfigured
    | DeviceContact
    | KeepalivedAsked
    | MachineChecked
    | PortsProbed
    | LocalBarriers
    | BarrierAnswered
    | OfficeOpened
    | EndpointChecked
    | Notified
    | ActionTaken
)
"""The facts that the car park handles."""

type Fact = ClusterFact | ParkingFact
