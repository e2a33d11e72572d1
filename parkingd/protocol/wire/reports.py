"""The contents of device reports: one type for each kind. `report_arrays` has their layouts, and
`carpark.device_status.exchange` brings them to all members.

A field that may contain a plate must be cleared by `without_texts`.
"""

from typing import Final, NamedTuple, assert_never

from parkingd.core.lot.devices import CameraPlace
from parkingd.protocol.values.sent_drivers import SentDrivers

HOSTS_MAX: Final = 16
"""The addresses of its machine that a node reports."""
PROBES_MAX: Final = 200
"""The results of probes that a node reports: one for each member of the largest cluster."""
WITNESSES_MAX: Final = 8
"""The witnesses of one warning, which must fit into a register."""


class Quality(NamedTuple):
    """The cars of one camera in the last day: see `device_status.quality`."""

    cars: int = 0
    unreadable: int = 0
    exits: int = 0
    unmatched: int = 0
    worse: str = ""
    """The kind of fault that has become much more frequent, if any."""
    reads_well: bool = False
    """Whether enough recent cars show that few plates are unreadable."""


class Ignored(NamedTuple):
    """The readings of one camera that were ignored for one cause."""

    cause: str
    readings: int
    last_ms: int


class CameraState(NamedTuple):
    """What one node has observed of one camera. Times are cluster time; 0 means never."""

    name: str
    is_configured: bool
    """Whether the node has a camera of this name. If not, a sender has chosen the name, which may
    be empty."""
    heard_ms: int = 0
    """The time of the last message, whether it was accepted or refused."""
    sender: str = ""
    """The address from which the last message came."""
    accepted_ms: int = 0
    heartbeat_ms: int = 0
    interval_ms: int = 0
    """The usual time between heartbeats; 0: unknown."""
    clock_offset_ms: int | None = None
    car_ms: int = 0
    plate: str = ""
    message: str = ""
    refused_ms: int = 0
    """The time of the last refusal. The next six fields describe that refusal: see
    `device_status.contacts`."""
    cause: str = ""
    detail: str = ""
    refused_sender: str = ""
    has_token: bool = False
    is_open: bool = False
    needs_action: bool = False
    ignored: tuple[Ignored, ...] = ()
    quality: Quality = Quality()
    is_offline: bool = False
    target: str = ""
    """The address at which the last accepted message arrived. The next two fields describe the same
    `DeviceContact`."""
    is_direct: bool = False
    accepted_sender: str = ""
    refusals: int = 0
    """The number of refusals in a row."""
    first_without_heartbeat_ms: int = 0
    """The time of the first accepted message since the last heartbeat, or since the start of the
    node."""
    place: CameraPlace = CameraPlace()
    """The gate and directions of the camera. Only a camera in the node's own file reports them."""


class Certificate(NamedTuple):
    """The certificate that a device shows at a port."""

    port: int
    fingerprint: str


class EndpointState(NamedTuple):
    """The result of one node's last contact with a relay, a sign or the MQTT broker. Times are
    cluster time; 0 means never."""

    name: str
    is_configured: bool = True
    """Whether the endpoint still exists. If not, this report withdraws the earlier one."""
    is_attached: bool = False
    """Whether the endpoint is a relay on the node's machine, which the lot's settings lack."""
    checked_ms: int = 0
    """The time of the contact."""
    pulsed_ms: int = 0
    """When the relay last confirmed a pulse of this node."""
    fault: str = ""
    """The code of a `BarrierFault`; empty if the contact succeeded."""
    detail: str = ""
    is_on: bool = False
    """Whether the node has found the relay switched on, and knows of no pulse that explains it."""
    certificate: Certificate | None = None
    """The certificate that ``detail`` names. Trusting it would end the fault."""


class OfficeAddress(NamedTuple):
    """Where a node serves the office."""

    url: str


class ApiPort(NamedTuple):
    """The port to which cameras post."""

    port: int
    has_tls: bool
    host: str = ""
    """The address at which it is probed."""


class MachineReport(NamedTuple):
    """What one node reports about its machine: see `device_status.machines`."""

    address: str
    """The shared address that the report is about."""
    is_ready: bool
    hosts: tuple[str, ...]
    role: str
    problem: str
    """Why the role is `machines.UNABLE`."""
    managed_address: str
    """The address that the machine's keepalived manages; empty if keepalived does not name it."""
    has_handicap: bool
    api: ApiPort | None
    probes: tuple[tuple[str, bool], ...]
    """For each probed node: whether its port answers this node. Uncertain results are left out."""
    was_isolated: bool = False
    """Whether `isolate` cuts the node off, or did so within `machines.AFTER_ISOLATION_MS`."""


class WarningReport(NamedTuple):
    """One warning: see `notifications.warning_reports`."""

    key: str
    sentence: str
    remedy: str
    """What to do about the warning. After a `forget`, this and the sentence are empty for a
    second."""
    code: str
    all_clear: str
    witnesses: tuple[str, ...]
    """The nodes that can verify the end of the warning, each as a `witness_tag`."""


class Arrival(NamedTuple):
    """A car that has come to a gate, and whose plate is blocked or is marked for notification.
    Times are cluster time."""

    plate: str
    """The plate; empty after a `forget`."""
    is_denied: bool
    """Whether the car was denied. Otherwise it has come in."""
    gate_name: str
    arrived_ms: int
    reported_ms: int
    reading: str = ""
    """What was read, if it only resembles ``plate``."""


class WaitingDriver(NamedTuple):
    """A driver who waits at a gate. Times are cluster time."""

    gate: int
    plate: str
    """The plate; empty after a `forget`, and for a text that is no plate."""
    reading: str
    """The plate, or the partial reading of an unreadable plate."""
    reason: str
    """The ``cause`` or the ``reason`` of the journal line, or `waiting_drivers.UNREADABLE`."""
    is_stranded: bool
    line_ms: int
    """The time of the denial or the failed opening."""
    read_ms: int
    """The time of the reading that has led to it."""
    is_stranger: bool = False
    reported_ms: int = 0


class DeliveryReport(NamedTuple):
    """What one node reports about one recipient. Times are cluster time; 0: never."""

    recipient: str
    """A hash of the recipient's `secret`, which changes with its URL."""
    known_ms: int
    """When the node first knew the recipient."""
    delivered_ms: int = 0
    failed_ms: int = 0
    """The time of the last attempt, if that attempt reached nobody."""
    error: str = ""
    """Why the last attempt failed, for all addresses or for some."""
    is_permanent: bool = False
    arrivals_ms: int = 0
    """The time up to which the messages about arrivals were delivered, or were refused
    permanently."""
    is_settled: bool = False
    """The node has run long enough to have checked its machine and its devices."""
    is_impaired: bool = False
    """The node is not ready, or has a critical warning."""
    is_dropped: bool = False
    """The last attempt has failed, and its news has become obsolete since."""
    was_interrupted: bool = False
    """The node has started without a clean stop, and the recipient may have to be told: see
    `notifications.power_cut`."""
    sent_drivers: SentDrivers = SentDrivers()

    @property
    def attempted_ms(self) -> int:
        """The time of the last attempt."""
        return self.failed_ms or self.delivered_ms


class EmptySlot(NamedTuple):
    """A report without content. It withdraws the node's earlier report with the same number
    (slot)."""


class UnknownState(NamedTuple):
    """A report of a kind that only a later version knows. It withdraws the node's earlier report
    with the same number. Its content is dropped, because any field of it may contain a plate."""

    kind: int


State = (
    CameraState
    | EndpointState
    | OfficeAddress
    | MachineReport
    | WarningReport
    | Arrival
    | WaitingDriver
    | DeliveryReport
    | EmptySlot
    | UnknownState
)


def without_texts(state: State) -> State:
    """The state without the texts that may contain a plate."""
    match state:
        case CameraState():
            return state._replace(plate="", message="", detail="")
        case EndpointState():
            return state._replace(detail="", certificate=None)
        case WarningReport():
            return state._replace(sentence="", remedy="")
        case Arrival() | WaitingDriver():
            return state._replace(plate="", reading="")
        case OfficeAddress() | MachineReport() | DeliveryReport() | EmptySlot() | UnknownState():
            return state
        case _:
            assert_never(state)


def contact_ms(state: State) -> int:
    """The cluster time of the last contact with the device; 0 if there was none, or if the report
    is not about a device."""
    match state:
        case CameraState():
            return state.heard_ms
        case EndpointState():
            return state.checked_ms
        case _:
            return 0
