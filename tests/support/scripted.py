"""A scripted cluster: the test controls every message, every commit and the clock.

By default messages are delivered at once and in order, which a test uses for its setup. With
``stage.auto_deliver = False`` they queue up in ``stage.packets`` for the test to deliver, duplicate
or drop. The message kinds in ``stage.holds`` always queue up. `Box.receive_events` delivers chosen
events, whatever was sent. With ``commits = False`` a machine's disk queues its batches until
`Box.persist`. `Box.stop` is a power cut, which peers see only as silence. After `Box.kill` the
machine stays up and refuses connections. A paused node does nothing, and its messages queue up
until `Box.wake`. Every message is encoded when it is sent and decoded when it arrives.
"""

import pickle
import random
from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from functools import lru_cache
from typing import ClassVar

from parkingd.carpark.api.commands import Command, RecordExit, Track
from parkingd.carpark.api.outcomes import Entry, Exit
from parkingd.core.time.ids import Dot, Now, ReplicaId
from parkingd.node.node import Node
from parkingd.protocol.api.effects import (
    Consult,
    DeviceOrder,
    Disconnect,
    Effects,
    Notice,
    Outgoing,
    Persist,
    Probe,
    Publish,
    Send,
    Stop,
    Subscribe,
)
from parkingd.protocol.api.facts import (
    Candidate,
    ConnectionFailed,
    DiscoveryReady,
    Fact,
    LinkFailure,
)
from parkingd.protocol.api.outcome import Outcome
from parkingd.protocol.api.settings import NodeSettings
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.values.lines import Occurrence
from parkingd.protocol.wire import codec
from parkingd.protocol.wire.messages import Delta, Message, Route, Run, Sender
from tests.sim.engine.disk import FakeDisk, Image
from tests.sim.engine.etcd import FakeEtcd
from tests.support.checkpoint import Checkpoint

CLUSTER = "scripted"
PORT, PUB_PORT = 7744, 7745
WALL_MS = 1_790_000_000_000


@dataclass(frozen=True)
class Packet:
    """A message in flight: its frame, source and target."""

    source: str
    target: str
    process: int
    """The number of the target's process; 0: whichever process is running."""
    sender: Sender
    kind: type[Message]
    """Recorded at sending, so that tests can filter messages without decoding them."""
    frame: bytes

    @property
    def message(self) -> Message:
        return decoded(self.frame)


@lru_cache(maxsize=1)
def decoded(frame: bytes) -> Message:
    """Decode a published frame once for all its subscribers."""
    return codec.decode_untrusted(frame, cluster=CLUSTER).message


class Box:
    """One machine: a disk, and a node process that may be running."""

    def __init__(self, stage: Stage, name: str, replica: ReplicaId, settings: NodeSettings) -> None:
        self.stage = stage
        self.name = name
        self.settings = settings
        self.address = Address(f"10.0.0.{len(stage.boxes) + 1}", PORT)
        self.disk = FakeDisk(random.Random(replica))
        self.disk.restore(Image(replica=replica), noticed=False)
        self.process = 0
        self._replica = replica
        self.commits = True
        self.skew_ms = 0
        self.runs = self.is_paused = False
        self.subscribed: set[str] = set()
        self.blocked_ports: dict[int, LinkFailure] = {}
        """The ports that others cannot dial, and how their attempts fail."""
        self.reaches_etcd = True
        self.consults: list[Consult] = []
        """Pending requests to etcd: see `answer_consults`."""
        self.on_order: Callable[[Box, DeviceOrder], None] | None = None
        """Executes the orders for barriers and signs."""
        self.replies: dict[int, list[Outcome]] = {}
        self.notices: list[Notice] = []
        self.journal: list[Occurrence] = []
        self.batches: list[Persist] = []
        self.sent: list[Message] = []
        self.minted: dict[Dot, bytes] = {}
        self.end: Stop | None = None
        self._handles = 0

    # --- process -------------------------------------------------------------------------

    def start(self, *, knows: Iterable[str] = (), has_peers: bool = False) -> Box:
        """Load the disk, create the node, and finish its first round of discovery."""
        self.stop()
        now = self.now
        stored = self.disk.load(now.wall_ms)
        self.process += 1
        self.runs, self.is_paused, self.end = True, False, None
        self.node = Node(
            self.settings,
            stored,
            now=now,
            seed=stored.replica,
        )
        self.incarnation = stored.incarnation
        self.take()
        for name in knows:
            self.observe(Candidate(self.stage.boxes[name].address, "static", name))
        self.observe(DiscoveryReady(has_peers=has_peers))
        return self

    def stop(self, *, keep: bool = True) -> None:
        """Cut the power. Uncommitted batches are lost."""
        self.runs = False
        self.subscribed.clear()
        self.disk.crash(random.Random(0), keep=keep, torn=False)

    def kill(self) -> None:
        """Kill only the process. Its connections break, and its subscribers try to reconnect."""
        self.stop()
        self.stage.connection_attempts += [
            (box, self.address) for box in self.stage.boxes.values() if self.name in box.subscribed
        ]
        self.stage.deliver_all()

    def pause(self) -> None:
        """Pause the process, as SIGSTOP does."""
        self.is_paused = True

    def wake(self, *, sockets_first: bool) -> None:
        """Resume the process, starting with either its queued messages or its overdue timer."""
        self.is_paused = False
        if sockets_first:
            self.stage.deliver_all()
        self.tick()

    @property
    def replica(self) -> ReplicaId:
        """The node's current replica id; before the first start, the configured one."""
        return self.node.replica_id if self.process else self._replica

    @replica.setter
    def replica(self, replica: ReplicaId) -> None:
        self._replica = replica

    # --- verbs ---------------------------------------------------------------------------

    @property
    def now(self) -> Now:
        stage = self.stage
        return Now(stage.mono_ms, WALL_MS + stage.mono_ms + self.skew_ms)

    def submit(self, command: Command, wait_ms: int = 5_000, arrived_ms: int | None = None) -> int:
        """Submit a request and return its handle. Its responses appear in ``replies``."""
        self._handles += 1
        now = self.now
        self.node.submit(self._handles, command, now.mono_ms + wait_ms, now, arrived_ms)
        self.take()
        return self._handles

    def abandon(self, handle: int) -> None:
        """Report that the client of this request has disconnected."""
        self.node.abandon({handle}, self.now)
        self.take()

    def ask[O: Outcome](self, command: Command, kind: type[O], wait_ms: int = 5_000) -> O:
        """Submit a request that is answered at once, and return its response."""
        outcome = self.answer(self.submit(command, wait_ms))
        assert isinstance(outcome, kind), outcome
        return outcome

    def answer(self, handle: int) -> Outcome | None:
        """The response to this request, if there is one."""
        replies = self.replies.get(handle, [])
        assert len(replies) <= 1, replies
        return replies[0] if replies else None

    def track(self, plate: str, request: bytes | None = None, gate: int = 1) -> Dot:
        """Record an entry on this node and return its dot."""
        return self.ask(Track(plate, gate, request), Entry).dot

    def exit(self, plate: str, request: bytes | None = None, gate: int = 1) -> Dot:
        """Record an exit on this node and return its dot."""
        return self.ask(RecordExit(plate, gate, request), Exit).dot

    def observe(self, fact: Fact) -> None:
        self.node.observe(fact, self.now)
        self.take()

    def tick(self) -> None:
        self.node.tick(self.now)
        self.take()

    def receive(self, sender: Sender, message: Message) -> None:
        self.node.receive(sender, message, self.now)
        self.take()

    def persist(self) -> None:
        """Commit all queued batches, or report the failure of the disk."""
        for fact in self.disk.commit_next():
            if self.runs:
                self.observe(fact)

    def receive_events(self, source: Box, *dots: Dot) -> None:
        """Deliver exactly these events, in this order, each in its own delta."""
        for origin, seq in dots:
            packed = self.stage.packed(origin, seq)
            delta = Delta((Run(origin, seq, (packed,)),))
            self.receive(source.sender(None), decoded(source.encode(delta)))

    # --- effects -------------------------------------------------------------------------

    def take(self) -> None:
        """Take the node's effects and execute them."""
        if self.runs:
            self.execute(self.node.take_effects())

    def execute(self, effects: Effects) -> None:
        """Execute these effects in order."""
        for batch in effects.persist:
            self.batches.append(batch)
            self.disk.submit(batch)
            for run in batch.runs:
                if run.origin == self.replica:
                    self.minted.update(
                        ((run.origin, run.first + place), packed)
                        for place, packed in enumerate(run.events)
                    )
        self.disk.submit_jobs(effects.past)
        for outgoing in effects.outgoing:
            self._post(outgoing)
        for reply in effects.replies:
            self.replies.setdefault(reply.handle, []).append(reply.outcome)
        self.notices.extend(effects.notices)
        if effects.consult is not None:
            self.consults.append(effects.consult)
        self.journal.extend(effects.occurrences)
        if effects.end is not None:
            self.end, self.runs = effects.end, False
        elif self.commits and (self.disk.queued or effects.past):
            self.persist()
        for order in effects.barriers + effects.notifications if self.on_order else ():
            self.on_order(self, order)
        if self.reaches_etcd:
            self.answer_consults()
        self.stage.deliver_all()

    def answer_consults(self) -> None:
        """Let etcd answer all pending requests."""
        while self.consults:
            asked = self.consults.pop(0)
            self.observe(self.stage.etcd.answer(asked))

    def answer_one_consult(self) -> None:
        """Let etcd answer the oldest pending request."""
        if self.consults:
            self.observe(self.stage.etcd.answer(self.consults.pop(0)))

    def encode(self, message: Message) -> bytes:
        return codec.encode(
            message,
            cluster=CLUSTER,
            name=self.settings.name,
            replica=self.replica,
            incarnation=self.incarnation,
        )

    def sender(self, link: Address | Route | None) -> Sender:
        return Sender(self.settings.name, self.replica, self.incarnation, link)

    @property
    def route(self) -> Route:
        return Route(f"{self.name}/{self.process}".encode(), self.address.host)

    def _dial(self, to: Address, message: Message) -> None:
        other = self.stage.at(to)
        if other is not None and PORT in other.blocked_ports:
            self.stage.connection_attempts.append((self, to))
        elif other is not None:
            self.stage.post(self, other, 0, self.sender(self.route), message)

    def _post(self, outgoing: Outgoing) -> None:
        stage = self.stage
        match outgoing:
            case Publish(message=message):
                self.sent.append(message)
                for other in stage.boxes.values():
                    if self.name in other.subscribed and PUB_PORT not in self.blocked_ports:
                        stage.post(self, other, 0, self.sender(None), message)
            case Send(to=Address() as to, message=message):
                self.sent.append(message)
                self._dial(to, message)
            case Send(to=Route() as to, message=message):
                self.sent.append(message)
                name, _, process = to.id.decode().partition("/")
                target = stage.boxes[name]
                stage.post(self, target, int(process), self.sender(self.address), message)
            case Subscribe(host=host):
                other = stage.at(Address(host, PORT))
                if other is not None:
                    self.subscribed.add(other.name)
            case Disconnect(address=address):
                other = stage.at(address)
                if other is not None:
                    self.subscribed.discard(other.name)
            case Probe(address=address):
                stage.connection_attempts.append((self, address))
            case _:
                pass

    # --- inspection ----------------------------------------------------------------------

    def shown(self, plate: str) -> set[Dot]:
        """The dots of the stays that count as inside."""
        return {(stay.origin, stay.seq) for stay in self.node.state.stays.visible(plate)}

    def has_logged(self, name: str) -> bool:
        """Whether the node has logged an event of this name."""
        return any(notice.event == name for notice in self.notices)

    def lines(self, *types: str) -> list[Occurrence]:
        """The published journal lines of these types; all lines if no type is given."""
        return [line for line in self.journal if not types or line.type in types]

    def has_sent[M](self, kind: type[M]) -> list[M]:
        """Every message of this kind sent so far, delivered or not."""
        return [message for message in self.sent if isinstance(message, kind)]


class Stage:
    """The machines, the network between them, and the clock."""

    uses_checkpoints: ClassVar[bool] = False
    """Whether `found` may copy an earlier result, which is valid only for unpatched code."""
    _checkpoints: ClassVar[dict[bytes, Checkpoint]] = {}

    def __init__(self) -> None:
        self.mono_ms = 1_000_000
        self.etcd = FakeEtcd()
        self.boxes: dict[str, Box] = {}
        self.packets: list[Packet] = []
        self.auto_deliver = True
        self.holds: tuple[type[Message], ...] = ()
        self.partitions: set[frozenset[str]] = set()
        self.one_way_partitions: set[tuple[str, str]] = set()
        """One-way partitions, as (source, target)."""
        self.connection_attempts: list[tuple[Box, Address]] = []
        """Pending connection attempts: the dialling machine, and the address."""
        self._is_delivering = False

    def box(self, name: str, replica: ReplicaId, **settings: object) -> Box:
        """Add a machine, without starting it."""
        base = NodeSettings(name=name, cluster=CLUSTER, port=PORT, pub_port=PUB_PORT)
        box = Box(self, name, replica, replace(base, **settings))  # type: ignore[arg-type]
        self.boxes[name] = box
        return box

    def found(self, *names: str, **settings: object) -> list[Box]:
        """Start these nodes, with ascending replica ids, and wait until they are synced in one lot.

        The first node founds the lot, and the gates are assigned and stable. With ``gates=1`` the
        first node owns the only gate, and no node mints events unprompted while all are alive.
        """
        if self.boxes or type(self) is not Stage or not self.uses_checkpoints:
            return self._found(names, settings)
        key = pickle.dumps((names, settings, vars(self)))
        if key not in self._checkpoints:
            self._found(names, settings)
            self._checkpoints[key] = Checkpoint(self)
        # Even the first test gets a copy, so that no result depends on the order of the tests.
        self._checkpoints[key].restore(self)
        return list(self.boxes.values())

    def _found(self, names: tuple[str, ...], settings: dict[str, object]) -> list[Box]:
        boxes = [self.box(name, place, **settings) for place, name in enumerate(names, start=1)]
        for box in boxes:
            box.start(knows=[name for name in names if name != box.name])
        self.pass_ms(6_000)
        assert len({box.node.lot for box in boxes} - {None}) == 1
        assert all(box.node.is_synced() for box in boxes)
        return boxes

    def at(self, address: Address) -> Box | None:
        """The machine that listens at this address, or else one that did."""
        there = [box for box in self.boxes.values() if box.address == address]
        return next((box for box in there if box.runs), there[0] if there else None)

    def packed(self, origin: ReplicaId, seq: int) -> bytes:
        """An event as its origin packed it."""
        return next(
            box.minted[origin, seq] for box in self.boxes.values() if (origin, seq) in box.minted
        )

    # --- letters -------------------------------------------------------------------------

    def post(
        self, source: Box, target: Box, process: int, sender: Sender, message: Message
    ) -> None:
        if self._reaches(source, target):
            frame = source.encode(message)
            packet = Packet(source.name, target.name, process, sender, type(message), frame)
            self.packets.append(packet)

    def partition(self, *names: str) -> None:
        """Partition these nodes from the others until `heal`."""
        others = [name for name in self.boxes if name not in names]
        self.partitions |= {frozenset((one, other)) for one in names for other in others}

    def partition_one_way(self, source: Box, *targets: Box) -> None:
        """Drop all messages from the source to these targets until `heal`."""
        self.one_way_partitions |= {(source.name, target.name) for target in targets}

    def heal(self) -> None:
        self.partitions.clear()
        self.one_way_partitions.clear()

    def _reaches(self, source: Box, target: Box) -> bool:
        is_partitioned = (
            self.partitions and frozenset((source.name, target.name)) in self.partitions
        )
        return not is_partitioned and (source.name, target.name) not in self.one_way_partitions

    def deliver_all(self) -> None:
        """Deliver messages until none are left, if automatic delivery is on."""
        if self._is_delivering or not (self.packets or self.connection_attempts):
            return
        self._is_delivering = True
        while self.auto_deliver:
            packet = next(filter(self._is_deliverable, self.packets), None)
            if packet is not None:
                self.deliver(packet)
            elif self.connection_attempts:
                self._answer_connection(*self.connection_attempts.pop(0))
            else:
                break
        self._is_delivering = False

    def _is_deliverable(self, packet: Packet) -> bool:
        if self.boxes[packet.target].is_paused:
            return False
        return packet.kind not in self.holds

    def _answer_connection(self, box: Box, address: Address) -> None:
        """A machine without a process refuses the connection. An unreachable machine is silent."""
        there = self.at(address)
        if there is None or not box.runs or box.is_paused:
            return
        if PORT in there.blocked_ports:
            box.observe(ConnectionFailed(address, there.blocked_ports[PORT]))
        elif not there.runs and self._reaches(box, there) and self._reaches(there, box):
            box.observe(ConnectionFailed(address, LinkFailure.REFUSED))

    def release(self, *holds: type[Message]) -> None:
        """Deliver the held messages in order, and from now on hold only these kinds."""
        self.holds = holds
        self.deliver_all()

    def deliver(self, packet: Packet, *, keep: bool = False) -> None:
        """Deliver one message. ``keep``: leave it in the queue, so that it arrives twice."""
        if not keep:
            self.packets.remove(packet)
        target = self.boxes[packet.target]
        if target.runs and packet.process in (0, target.process):
            target.receive(packet.sender, packet.message)

    def waiting(self, kind: type[Message], target: Box | None = None) -> list[Packet]:
        """The messages of this kind that are in flight."""
        return [
            packet
            for packet in self.packets
            if packet.kind is kind and target in (None, self.boxes[packet.target])
        ]

    def pass_ms(self, ms: int) -> None:
        """Advance the clock, and tick every node at its deadlines."""
        end_ms = self.mono_ms + ms
        while self.mono_ms < end_ms:
            running = [box for box in self.boxes.values() if box.runs and not box.is_paused]
            due = min((box.node.next_deadline() for box in running), default=end_ms)
            self.mono_ms = min(end_ms, max(due, self.mono_ms + 1))
            for box in running:
                if box.runs and box.node.next_deadline() <= self.mono_ms:
                    box.tick()
