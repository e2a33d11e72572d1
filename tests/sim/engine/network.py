"""The simulated network: every message is really encoded and decoded, and subject to faults.

There are three paths between nodes, as in the product. A request to an address arrives at a ROUTER
and carries a return route. A reply along a route reaches only the process that sent the request. A
publication reaches the subscribers of its address. A partition blocks all three at the time of
arrival, so frames in flight are dropped too. A frame reaches only the process that ran when it was
sent, however long it waits or is replayed: no socket queues for an absent peer. A published frame
is encoded and decoded once, and its receivers share the immutable message.

A running machine refuses connections if no process listens. A paused process accepts them, and a
machine without power does not respond.
"""

import struct
from itertools import permutations
from math import log
from typing import TYPE_CHECKING, Final

from parkingd.protocol.api.facts import ConnectionFailed, LinkFailure
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.wire import codec
from parkingd.protocol.wire.messages import Delta, Message, PullReply, Route, Sender
from tests.sim.promises.excuses import Excuse

if TYPE_CHECKING:
    from tests.sim.engine.cluster import Cluster
    from tests.sim.engine.machine import Machine
    from tests.sim.options import Options, Streams

ROUTER_PORT: Final = 7744
PUB_PORT: Final = 7745

RECONNECT_MS: Final = 150
"""A subscription reconnects to a restarted publisher after this delay."""

INBOX_MAX: Final = 2_000
"""The number of messages that the sockets of a paused process buffer. The rest are dropped."""

HANG_UP_MS_MAX: Final = 10
"""The maximum delay from the death of a process until its peers try to reconnect."""

RETRIES_MS: Final = 6_000
"""What lost messages may add to a deadline: three rounds of anti-entropy."""

ALWAYS_MS: Final = -1_000_000
"""The up time stamp of a link that has never been down."""

_route_id: Final = struct.Struct(">II")


class Network:
    """Injects delay, loss, duplication, replay and partitions. ``cuts[i]`` is the bit set of
    machines that cannot hear machine i, combining the current partition and the broken links.
    """

    def __init__(self, cluster: Cluster, options: Options, streams: Streams) -> None:
        self._cluster = cluster
        self._rng = streams.stream("network")
        self._random = self._rng.random
        self._base_ms = options.delay_ms
        self._rate = 1 / options.delay_mean_ms if options.delay_mean_ms else 0.0
        self._loss = self._duplication = self._replay = self._reorder = 0.0
        self._replay_ms_max = options.replay_ms_max
        self._lost_ms = ALWAYS_MS
        self._uneven_ms: int | None = ALWAYS_MS
        """When the links last became a clean partition again; None while they are not."""
        machines = range(options.nodes)
        self._latest = [[[0, 0] for _ in machines] for _ in machines]
        """By source and target: the arrival time of the last direct frame and of the last
        publication, to preserve their order as TCP does.
        """
        self.cuts = [0] * options.nodes
        self._partition = [0] * options.nodes
        self._broken = [0] * options.nodes
        self._healed_ms = [[ALWAYS_MS] * options.nodes for _ in range(options.nodes)]
        """When each link that is up came up."""
        self._linked: dict[frozenset[int], int | None] = {}
        """Caches `linked_since_ms` until a link goes up or down."""
        self.without_events = 0
        """The bit set of machines that receive no frames with events."""
        self.stalled_until_ms = 0
        """Until then every new frame waits, as it does behind a retransmission."""
        self.sent = 0
        self.lost = 0

    def disturb(self, options: Options) -> None:
        """Lose, repeat and reorder frames until `heal`."""
        self._loss, self._duplication = options.loss, options.duplication
        self._replay, self._reorder = options.replay, options.reorder

    def loss_excuse(self) -> Excuse | None:
        """The excuse for a delay, if a frame has recently been lost."""
        return Excuse.LOSS if self._cluster.time_ms - self._lost_ms < RETRIES_MS else None

    def was_uneven(self, within_ms: int) -> bool:
        """Whether a link has recently worked in one direction only, or two nodes were connected
        only through others."""
        return self._uneven_ms is None or self._cluster.time_ms - self._uneven_ms < within_ms

    def heal(self) -> None:
        """No faults from here on."""
        self._loss = self._duplication = self._replay = 0.0
        self._rate = self._rate and max(self._rate, 0.1)
        self._reorder = 0.0
        self._broken = [0] * len(self.cuts)
        self.part([0] * len(self.cuts))
        self.without_events = 0

    # --- links ------------------------------------------------------------------------------

    def part(self, groups: list[int]) -> None:
        """Set the partition: ``groups[i]`` is a bit set of machines that cannot hear machine i."""
        self._partition = groups
        self._update_links()

    def break_link(self, source: int, target: int) -> None:
        """Drop all frames from source to target, independently of any partition."""
        self._broken[source] |= 1 << target
        self._update_links()

    def heal_link(self, source: int, target: int) -> None:
        """Undo `break_link`."""
        self._broken[source] &= ~(1 << target)
        self._update_links()

    def _update_links(self) -> None:
        self._linked.clear()
        for source, before in enumerate(self.cuts):
            cut = self._partition[source] | self._broken[source]
            for target in range(len(self.cuts)):
                if before >> target & 1 and not cut >> target & 1:
                    self._healed_ms[source][target] = self._cluster.time_ms
            self.cuts[source] = cut
        links = permutations(range(len(self.cuts)), 2)
        if any(self.cuts[a] != self.cuts[b] and not self.is_cut(a, b) for a, b in links):
            self._uneven_ms = None
        elif self._uneven_ms is None:
            self._uneven_ms = self._cluster.time_ms

    def is_cut(self, source: int, target: int) -> bool:
        """Whether frames from source to target are dropped."""
        return bool(self.cuts[source] >> target & 1)

    def up_ms(self, source: int, target: int) -> int:
        """How long the link from source to target has been up; 0 while it is down."""
        if self.is_cut(source, target):
            return 0
        return self._cluster.time_ms - self._healed_ms[source][target]

    def linked_since_ms(self, machines: frozenset[int]) -> int | None:
        """When the last link among these machines came up; None while one is down."""
        if machines not in self._linked:
            self._linked[machines] = self._last_link_ms(machines)
        return self._linked[machines]

    def _last_link_ms(self, machines: frozenset[int]) -> int | None:
        last_ms = ALWAYS_MS
        for source in machines:
            for target in machines - {source}:
                if self.is_cut(source, target):
                    return None
                last_ms = max(last_ms, self._healed_ms[source][target])
        return last_ms

    # --- sending ----------------------------------------------------------------------------

    def publish(self, source: Machine, message: Message) -> None:
        """Send a message to every subscriber of this node."""
        cluster = self._cluster
        time_ms, host = cluster.time_ms, source.address.host
        decoded: Message | None = None
        for target in cluster.machines:
            ready_ms = target.subscriptions.get(host)
            if ready_ms is None or ready_ms > time_ms:
                continue
            if ready_ms < source.started_ms and time_ms < source.started_ms + RECONNECT_MS:
                continue  # The subscription outlived the old process and is still reconnecting.
            if decoded is None:
                decoded = self._over_the_wire(source, None, message)
            self._transmit(source, target, target.process, source.as_publisher, decoded)

    def send(self, source: Machine, to: Address | Route, message: Message) -> None:
        """Send a request to an address, or a reply along a route."""
        cluster = self._cluster
        if isinstance(to, Address):
            target = cluster.at_host(to.host)
            if target is None or to.port != ROUTER_PORT:
                return
            process, sender = target.process, source.as_requester
        else:
            index, process = route_of(to)
            target, sender = cluster.machines[index], source.as_responder
            if to.host != target.address.host and cluster.clones:
                there = cluster.at_host(to.host)
                target = there if there is not None and there.clone is not None else target
        decoded = self._over_the_wire(source, target.index, message)
        self._transmit(source, target, process, sender, decoded)

    def _over_the_wire(self, source: Machine, target: int | None, message: Message) -> Message:
        cluster = self._cluster.name
        frame = codec.encode(
            message,
            cluster=cluster,
            name=source.name,
            replica=source.replica,
            incarnation=source.incarnation,
        )
        self._cluster.digest.add_frame(self._cluster.time_ms, target, frame)
        return codec.decode_untrusted(frame, cluster=cluster).message

    def _transmit(
        self, source: Machine, target: Machine, process: int, sender: Sender, message: Message
    ) -> None:
        rng = self._random
        self.sent += 1
        if self._loss and rng() < self._loss:
            self._lost_ms = self._cluster.time_ms
            self.lost += 1
            return
        cluster, arrive = self._cluster, self._arrive
        at_ms = max(cluster.time_ms, self.stalled_until_ms) + self._delay_ms()
        if not self._reorder or rng() >= self._reorder:
            latest = self._latest[source.index][target.index]
            kind = sender.link is None
            if latest[kind] > at_ms:
                at_ms = latest[kind]
            else:
                latest[kind] = at_ms
        cluster.at(at_ms, arrive, source, target, process, sender, message)
        if self._duplication and rng() < self._duplication:
            again_ms = at_ms + int(rng() * 50)
            cluster.at(again_ms, arrive, source, target, process, sender, message)
        if self._replay and rng() < self._replay:
            late_ms = int(rng() * self._replay_ms_max)
            cluster.at(at_ms + late_ms, arrive, source, target, process, sender, message)

    def _delay_ms(self) -> int:
        """The base delay plus an exponentially distributed delay."""
        if not self._rate:
            return self._base_ms
        return self._base_ms + int(-log(1.0 - self._random()) / self._rate)

    # --- arriving -----------------------------------------------------------------------------

    def _arrive(
        self, source: Machine, target: Machine, process: int, sender: Sender, message: Message
    ) -> None:
        if self.cuts[source.index] >> target.index & 1:
            if isinstance(sender.link, Route) and self._rng.random() < 0.02:
                self._fail(source, target, LinkFailure.TIMEOUT, 1_000)
            return
        if self.without_events and self.without_events >> target.index & 1 and _has_events(message):
            self.lost += 1
            return
        if target.node is None:
            if isinstance(sender.link, Route) and self._rng.random() < 0.5:
                self._refuse(source, target, 2)
            return
        if process != target.process:
            return
        clone = source.clone or target.clone
        if clone is not None:
            clone.pass_on(source, target, sender, message)
        else:
            self._cluster.deliver(target, sender, message)

    # --- connections ------------------------------------------------------------------------

    def _fail(self, source: Machine, target: Machine, failure: LinkFailure, after_ms: int) -> None:
        """Report that ``source`` could not connect to ``target``."""
        fact = ConnectionFailed(target.address, failure)
        cluster = source.clone or self._cluster
        cluster.at(cluster.time_ms + after_ms, cluster.observe, source, source.process, fact)

    def _refuse(self, source: Machine, target: Machine, after_ms: int) -> None:
        """Refuse a connection, if the target has power and its refusal can reach the source."""
        if target.off or self.is_cut(target.index, source.index):
            return
        self._fail(source, target, LinkFailure.REFUSED, after_ms)

    def probe(self, source: Machine, address: Address) -> None:
        """Simulate one TCP connect. Only a refusal is reported."""
        target = self._cluster.at_host(address.host)
        if target is None or (self._loss and self._rng.random() < self._loss):
            return
        there_ms = self._delay_ms()
        cluster = self._cluster
        process = source.process
        cluster.at(cluster.time_ms + there_ms, self._connect, source, process, address, there_ms)

    def _connect(self, source: Machine, process: int, address: Address, back_ms: int) -> None:
        target = self._cluster.at_host(address.host)
        if target is None or target.node is not None or source.process != process:
            return
        if not self.is_cut(source.index, target.index):
            self._refuse(source, target, back_ms)

    def hang_up(self, target: Machine) -> None:
        """A process has died: most connected machines try to reconnect once and are refused.

        A machine behind a broken link does not notice that the connection has closed.
        """
        host = target.address.host
        for source in self._cluster.machines:
            if source is target or source.node is None or host not in source.subscriptions:
                continue
            if not self.is_cut(target.index, source.index) and self._rng.random() < 0.8:
                after_ms = self._rng.randrange(1, HANG_UP_MS_MAX)
                self._cluster.at(
                    self._cluster.time_ms + after_ms,
                    self._connect,
                    source,
                    source.process,
                    target.address,
                    self._base_ms,
                )


def _has_events(message: Message) -> bool:
    return isinstance(message, Delta | PullReply) and bool(message.runs)


def make_route(index: int, process: int, host: str) -> Route:
    """The return route to one process."""
    return Route(_route_id.pack(index, process), host)


def route_of(route: Route) -> tuple[int, int]:
    """(machine, process) that a route leads back to."""
    index, process = _route_id.unpack(route.id)
    return index, process
