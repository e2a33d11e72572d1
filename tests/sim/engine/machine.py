"""One simulated lane computer."""

from collections import deque
from collections.abc import Callable
from typing import TYPE_CHECKING

from parkingd.carpark.api.commands import Track
from parkingd.core.time.ids import ReplicaId
from parkingd.node.node import Node
from parkingd.protocol.api.settings import NodeSettings
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.wire.messages import Sender
from tests.sim.engine.clock import MachineClock
from tests.sim.engine.disk import FakeDisk
from tests.sim.engine.network import ROUTER_PORT, make_route

if TYPE_CHECKING:
    from tests.sim.faults.clones import Clone


class Machine:
    """The state that outlives a process, and the state of the running process."""

    def __init__(self, index: int, settings: NodeSettings, clock: MachineClock) -> None:
        self.index = index
        self.settings = settings
        self.clock = clock
        self.address = Address(f"10.0.0.{index + 1}", ROUTER_PORT)
        self.clone: Clone | None = None
        """The driver of this machine, if it is a clone beside its original."""
        self.disk: FakeDisk
        self.disk_generation = 0
        """The disk's generation. Events acknowledged by an earlier generation may be lost."""
        self.commit_ms = 1
        self.disk_full = False
        self.disk_hangs_until_ms = 0
        self.storage_failing = False
        """Whether a storage failure has been reported to the process."""
        self.node: Node | None = None
        self.process = 0
        self.started_ms = 0
        self.replica = 0
        self.incarnation = 0
        self.durable_seq = 0
        self.renewals = 0
        """How often a running node has taken a new replica id."""
        self.earlier_replicas: list[int] = []
        """The replica ids that nodes on this disk have retired."""
        self.subscriptions: dict[str, int] = {}
        """By host: the time from which the subscription receives messages."""
        self.boots = 0
        """How often the machine was powered on."""
        self.off = False
        """Powered off: the machine does not even refuse connections."""
        self.crash_after_commit: Callable[[], None] | None = None
        """Called when the node's next own event is committed, before the commit is reported."""
        self.paused = False
        self.asleep_ms = 0
        """When the last pause began."""
        self.awake_ms = 0
        """When the process started or last resumed."""
        self.slow_ms = 0
        self.inbox: deque[Callable[[], None]] = deque()
        self.tracks: list[tuple[int, Track, int]] = []
        """Handle, request and deadline of the `track` requests that wait for their batch."""
        self.wake_ms = -1
        """When the timer fires; negative if no timer is set."""
        self.due_ms: int | None = None
        """The node's deadline when the timer was last updated."""
        self.has_effects = False
        """Whether the node has been called in this turn."""
        self.committing = False
        self.committing_since_ms = 0
        self._set_senders()

    @property
    def name(self) -> str:
        """The node's name, as shown to people and in claims."""
        return self.settings.name

    @property
    def is_up(self) -> bool:
        """Whether a process is running and not paused."""
        return self.node is not None and not self.paused

    def head_of(self, origin: ReplicaId) -> int:
        """The highest seq of this origin at the node, or on the disk if no node runs."""
        if self.node is None:
            return self.disk.head_of(origin)
        return self.node.state.context.highest(origin)

    def disk_hangs(self, time_ms: int) -> bool:
        """Whether writes block at this time, without an error."""
        return time_ms < self.disk_hangs_until_ms

    def is_degraded(self, time_ms: int) -> bool:
        """Whether the machine's CPU is slow or its disk is full, failing or hung."""
        is_full = self.storage_failing or self.disk_full
        return bool(self.slow_ms) or is_full or self.disk_hangs(time_ms)

    def _set_senders(self) -> None:
        """Set the process's sender identity for each path: a publication on SUB, a request at a
        ROUTER, and a reply on a DEALER.
        """
        name, replica, incarnation = self.name, self.replica, self.incarnation
        route = make_route(self.index, self.process, self.address.host)
        self.as_publisher = Sender(name, replica, incarnation, None)
        self.as_requester = Sender(name, replica, incarnation, route)
        self.as_responder = Sender(name, replica, incarnation, self.address)

    def renew(self, replica: int) -> None:
        """Switch to a new replica id."""
        self.renewals += 1
        self.earlier_replicas.append(self.replica)
        self.replica, self.durable_seq = replica, 0
        self._set_senders()

    def begin(self, node: Node, *, time_ms: int, replica: int, incarnation: int) -> None:
        """Start a new process with empty sockets."""
        self.node = node
        self.off = False
        self.crash_after_commit = None
        self.asleep_ms = time_ms
        self.started_ms = self.awake_ms = time_ms
        self.replica = replica
        self.incarnation = incarnation
        self.durable_seq = node.durable_seq
        self.storage_failing = False
        self._set_senders()
        self.subscriptions.clear()
        self.paused = False
        self.inbox.clear()
        self.tracks.clear()
        self.wake_ms = -1
        self.due_ms = None
        self.has_effects = False
        self.committing = False
