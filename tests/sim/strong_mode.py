"""The simulator of strong mode: real nodes, and an etcd that responds late, twice or never.

Clients retry requests that got no reply. Machines crash, pause, are partitioned or lose their
disks.

The checker tests linearizability: a reply is correct if etcd's log justifies it at some moment
between the request and the reply. A request and its retries count as one operation. After every
step, each node's log must be a prefix of etcd's. With an odd seed, most cars belong to a group
whose limit changes, and no admission may exceed it.

  python -m tests.sim.strong_mode FIRST:END      run other seeds than the test does

Seeds range from twelve busy seconds to ten quiet minutes with longer faults.
"""

import heapq
import random
import sys
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from functools import partial
from itertools import count
from typing import Final

from parkingd.carpark.api.commands import (
    AskToEnter,
    Command,
    ListPlates,
    ReadLot,
    RecordExit,
    SetLimit,
    SetRule,
    Where,
)
from parkingd.carpark.api.list_arguments import ListRow
from parkingd.carpark.api.outcomes import Decision, Lot, Vehicle
from parkingd.carpark.api.outcomes import Exit as ExitTold
from parkingd.carpark.routing.exit_queue import CLOCK_WAIT_MS
from parkingd.core.events.kinds import FLAG_REDATED, Body, Enter, Exit, Listing, Removal, Setting
from parkingd.core.lot.agreed_log import AGREED, EMPTY
from parkingd.core.lot.registers import STRONG
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.ids import ReplicaId
from parkingd.protocol.api.effects import Consult, Effects, Publish, Send
from parkingd.protocol.api.facts import ConsultFailed
from parkingd.protocol.api.outcome import Failure, Outcome
from parkingd.protocol.api.settings import NodeSettings
from parkingd.protocol.replica.agreed_head import head_after
from parkingd.protocol.wire.codec import unpack_event_untrusted
from tests.sim.engine.digest import Digest
from tests.support.scripted import Box, Stage

NAMES = ("a", "b", "c")
SPACES = 4
PLATES = tuple(f"KA{number}" for number in range(9))
COMPANY = frozenset(PLATES[:7])
FAULT_PHASES: Final = ((12_000, 15), (40_000, 120), (150_000, 700), (600_000, 4_000))
"""Pairs of the duration of the fault phase and the mean interval of requests, in milliseconds."""
RECOVERY_MS = 12_000
START_MS_MAX = 40_000
WAIT_MS = 2_000
ETCD_TIMEOUT_MS = 500
"""The timeout of the etcd adapter."""
COMMIT_MS, SLOW_COMMIT_MS = 12, 600
"""The mean commit latency of a node's disk, and the maximum of an occasional slow commit."""
SKEWS_MS = (0, 0, 3_600_000, -3_600_000)
"""The possible clock errors, used in every third seed."""
RETRIES_MAX = 6
UNDECIDED = ("no_owner", "not_ready", "draining")


@dataclass
class Operation:
    """One request, including its retries."""

    command: Command
    request: bytes
    after: int
    """The length of the log at the first attempt."""
    outcome: Outcome | None = None
    upto: int = 0
    """The length of the log when the client got the reply."""
    retries: int = 0


class Company:
    """A group with a limit, as the events of the log describe it."""

    def __init__(self) -> None:
        self._listed: set[str] = set()
        self._admits_known = False
        self._limit = len(PLATES)
        self._queue: list[str] = []
        self._returning = ""
        """A car with a place whose missed exit the last event has settled."""
        self.is_full = [False]
        """For each position of the log: whether the group has reached its limit."""

    def next_command(self, rng: random.Random) -> Command:
        """The first step of the set-up that the log lacks, or else another limit."""
        if len(self._listed) < len(PLATES):
            rows = (ListRow(1, it, group="acme" if it in COMPANY else "") for it in PLATES)
            return ListPlates(tuple(rows))
        if not self._admits_known:
            return SetRule("admit", "known", None)
        return SetLimit("acme", rng.choice((0, 1, 2, 2, 3)), None)

    def apply(self, body: Body, inside: frozenset[str]) -> None:
        """Take the next event, after which these cars are inside."""
        match body:
            case Listing(plate=plate):
                self._listed.add(plate)
            case Setting(key="admit"):
                self._admits_known = True
            case Setting(key=key, value=str(value)) if key.startswith("limit"):
                self._limit = int(value.split()[0])
            case Enter(plate=plate) if plate in COMPANY and plate != self._returning:
                assert len(inside & COMPANY) <= self._limit, f"{plate} exceeds the limit"
        removed = body.plate if isinstance(body, Removal) and body.covers else ""
        self._returning = removed if removed in self._queue[: self._limit] else ""
        self._queue = [it for it in self._queue if it in inside]
        self._queue += (inside & COMPANY).difference(self._queue)
        self.is_full.append(len(inside & COMPANY) >= self._limit)


class World(Stage):
    """Three nodes, their etcd, and the injected faults."""

    def __init__(self, seed: int, digest: Digest | None = None) -> None:
        super().__init__()
        self.digest = digest
        self.rng = random.Random(seed)
        self.heap: list[tuple[int, int, Callable[[], None]]] = []
        self.numbers = count()
        self.is_healed = False
        self.cut_from_etcd: set[str] = set()
        self.asked: list[Operation] = []
        self.counts: Counter[str] = Counter()
        self.etcd.kept = self.rng.choice((1_000_000, 1_000_000, 6))
        self.faults_ms, self.pause_ms = self.rng.choice(FAULT_PHASES)
        self.lot = LotState()
        self.company = Company()
        self.moments: list[tuple[frozenset[str], int]] = [(frozenset(), SPACES)]
        """For each position of the log: the cars inside, and the spaces."""
        self.log: list[bytes] = []
        self.heads = [EMPTY]
        """For each position of the log: the head that identifies it."""

    def after(self, ms: float, act: Callable[[], None]) -> None:
        heapq.heappush(self.heap, (self.mono_ms + round(ms), next(self.numbers), act))

    def run(self, ms: int) -> None:
        """Advance virtual time from one event to the next."""
        end_ms = self.mono_ms + ms
        while self.mono_ms < end_ms:
            boxes = [box for box in self.boxes.values() if box.runs and not box.is_paused]
            due_ms = min((box.node.next_deadline() for box in boxes), default=end_ms)
            due_ms = min(due_ms, end_ms, self.heap[0][0] if self.heap else end_ms)
            self.mono_ms = max(due_ms, self.mono_ms + 1)
            for box in boxes:
                if box.runs and box.node.next_deadline() <= self.mono_ms:
                    box.tick()
            while self.heap and self.heap[0][0] <= self.mono_ms:
                heapq.heappop(self.heap)[2]()

    # --- etcd ----------------------------------------------------------------------------

    def consulted(self, box: Box, asked: Consult) -> None:
        """Send a request to etcd. It or its response may be lost, delayed or duplicated."""
        rng, process = self.rng, box.process
        give_up = partial(
            self.report_fact, box, process, ConsultFailed(asked.number, "no answer in time")
        )
        if box.name in self.cut_from_etcd:
            self.after(ETCD_TIMEOUT_MS, give_up)
            return
        fate = "well" if self.is_healed or rng.random() < 0.85 else rng.choice(REQUEST_FAULTS)
        self.counts[fate] += 1
        if fate == "full" and asked.run is not None:
            full = ConsultFailed(asked.number, "no space", is_full=True)
            self.after(rng.randrange(1, 9), partial(self.report_fact, box, process, full))
        elif fate in ("well", "twice", "full"):
            self.after(rng.expovariate(1 / 4), partial(self.arrive, box, process, asked, True))
            if fate == "twice":
                late_ms = rng.randrange(1, 3_000)
                self.after(late_ms, partial(self.arrive, box, process, asked, True))
        else:
            self.after(ETCD_TIMEOUT_MS, give_up)
            if fate != "lost":
                late_ms = 3 if fate == "unheard" else rng.randrange(ETCD_TIMEOUT_MS, 3_000)
                self.after(late_ms, partial(self.arrive, box, process, asked, False))

    def arrive(self, box: Box, process: int, asked: Consult, is_heard: bool) -> None:
        fact = self.etcd.answer(asked)
        self.read_log()
        if is_heard:
            wait_ms = self.rng.expovariate(1 / 4)
            self.after(wait_ms, partial(self.report_fact, box, process, fact))

    def report_fact(self, box: Box, process: int, fact: object) -> None:
        if box.runs and box.process == process:
            if box.is_paused:
                self.after(50, partial(self.report_fact, box, process, fact))
            else:
                box.observe(fact)  # type: ignore[arg-type]

    def read_log(self) -> None:
        """Record the state of the lot after each new event of the log."""
        for run in self.etcd.runs:
            for place, packed in enumerate(run.events, run.first):
                if place == len(self.log) + 1:
                    self.log.append(packed)
                    event = unpack_event_untrusted(AGREED, place, packed)
                    self.heads.append(head_after(self.heads[-1], event))
                    self.lot.apply(event)
                    stays = self.lot.stays
                    inside = frozenset(filter(stays.visible, stays.entry_plates()))
                    self.moments.append((inside, self.lot.metadata.spaces))
                    self.company.apply(event.body, inside)
                    assert len(inside) <= SPACES, f"overbooked at {place}: {sorted(inside)}"

    def check_log(self, box: Box) -> None:
        """Check that the node's log is a prefix of the agreed log."""
        replica = box.node._shared.replica
        position = replica.agreed_position
        assert position <= len(self.log), f"{box.name} holds events that were never agreed"
        assert replica.agreed_head in (None, self.heads[position]), box.name

    # --- clients -------------------------------------------------------------------------

    def client(self) -> None:
        """Send a random request and schedule the next one."""
        rng = self.rng
        plate, gate = rng.choice(PLATES), rng.randrange(1, 5)
        request = rng.randbytes(16)
        commands: tuple[Command, ...] = (
            *(AskToEnter(plate, gate, request),) * 5,
            *(RecordExit(plate, gate, request),) * 3,
            Where(plate),
            ReadLot(),
        )
        asked = Operation(rng.choice(commands), request, len(self.log))
        self.asked.append(asked)
        self.ask(asked, rng.choice(NAMES))
        if not self.is_healed:
            self.after(rng.expovariate(1 / self.pause_ms), self.client)

    def manage(self) -> None:
        """Send the company's next command, without a retry, and schedule another."""
        box = self.boxes[self.rng.choice(NAMES)]
        if box.runs and not box.is_paused:
            box.submit(self.company.next_command(self.rng), WAIT_MS)
        if not self.is_healed:
            self.after(self.faults_ms / 20, self.manage)

    def ask(self, asked: Operation, name: str) -> None:
        box = self.boxes[name]
        if not box.runs or box.is_paused:
            self.after(WAIT_MS, partial(self.retry, asked, name))  # No reply will come.
            return
        assert isinstance(box, ClientBox)
        box.submit_for(asked)

    def on_reply(
        self, asked: Operation, box: Box, outcome: Outcome | None, wait_ms: int = 100
    ) -> None:
        """Handle a reply to a client. An ``outcome`` of None is a timeout."""
        if asked.outcome is not None:
            return
        is_undecided = isinstance(outcome, Decision) and outcome.reason in UNDECIDED
        if outcome is None or isinstance(outcome, Failure) or is_undecided:
            code = outcome.code if isinstance(outcome, Failure) else "silent"
            self.counts[code] += 1
            self.after(wait_ms, partial(self.retry, asked, box.name))
        else:
            asked.outcome, asked.upto = outcome, len(self.log)

    def retry(self, asked: Operation, name: str) -> None:
        if asked.retries < RETRIES_MAX or self.is_healed:
            asked.retries += 1
            self.ask(asked, NAMES[(NAMES.index(name) + 1) % len(NAMES)])

    # --- faults --------------------------------------------------------------------------

    def inject_fault(self) -> None:
        """Inject a random fault and schedule its end."""
        if self.is_healed:
            return
        rng = self.rng
        box = self.boxes[rng.choice(NAMES)]
        lasts_ms = rng.randrange(200, self.faults_ms // 7)
        what = rng.choice(("kill", "freeze", "cut", "deaf", "all deaf", "nothing"))
        if what == "kill" and box.runs and not box.is_paused:
            box.kill()
            if rng.random() < 0.2 and sum(each.runs for each in self.boxes.values()) == 2:
                box.stop(keep=False)
                what = "disk lost"
            self.after(lasts_ms, partial(self.start, box, box.process))
        elif what == "freeze" and box.runs and not box.is_paused:
            box.pause()
            self.after(lasts_ms, partial(self.wake, box, box.process))
        elif what == "cut":
            self.partition(box.name)
            self.after(lasts_ms, self.heal)
        elif what in ("deaf", "all deaf"):
            names = {box.name} if what == "deaf" else set(NAMES)
            self.cut_from_etcd |= names
            self.after(lasts_ms, partial(self.cut_from_etcd.difference_update, names))
        self.counts[what] += 1
        self.after(rng.expovariate(13 / self.faults_ms), self.inject_fault)

    def start(self, box: Box, process: int) -> None:
        """Restart the machine, unless a later process has started on it."""
        if not box.runs and box.process == process:
            box.start(knows=[name for name in NAMES if name != box.name])

    def end_faults(self) -> None:
        """End all faults at once."""
        self.is_healed = True
        self.heal()
        self.cut_from_etcd.clear()
        for box in self.boxes.values():
            self.start(box, box.process)
            self.wake(box, box.process)

    def wake(self, box: Box, process: int) -> None:
        if box.runs and box.is_paused and box.process == process:
            box.wake(sockets_first=self.rng.random() < 0.5)

    # --- the verdict ---------------------------------------------------------------------

    def check_history(self) -> None:
        """Check that every reply is linearizable and that every request had at most one effect."""
        effects: dict[bytes, list[int]] = {}
        for place, packed in enumerate(self.log, 1):
            body = unpack_event_untrusted(AGREED, place, packed).body
            request = body.cause if isinstance(body, Enter) else None
            request = body.request if isinstance(body, Exit | Removal) else request
            is_redated = isinstance(body, Exit) and body.flags & FLAG_REDATED
            if request is not None and not is_redated:
                effects.setdefault(request, []).append(place)
        for asked in self.asked:
            places = effects.get(asked.request, [])
            assert len(places) <= 1, f"{asked} had {len(places)} effects"
            assert asked.outcome is None or self.is_linearizable(asked, places), asked

    def is_linearizable(self, asked: Operation, places: list[int]) -> bool:
        moments = self.moments[asked.after : asked.upto + 1]
        match asked.outcome:
            case Decision(decision="admitted", plate=plate):
                is_timely = places != [] and asked.after < places[0] <= asked.upto
                return is_timely and plate in self.moments[places[0]][0]
            case Decision(reason="full"):
                return not places and any(len(inside) >= spaces for inside, spaces in moments)
            case Decision(reason="group_full", plate=plate):
                was_full = any(self.company.is_full[asked.after : asked.upto + 1])
                return not places and plate in COMPANY and was_full
            case Decision(reason="already_inside", plate=plate):
                return not places and any(plate in inside for inside, _ in moments)
            case ExitTold(matched="later"):
                # The faults are over, so the exit is recorded by now unless its disk was lost.
                return places != [] or self.counts["disk lost"] > 0
            case ExitTold():
                return places != [] or any(asked.command.plate not in i for i, _ in moments)  # type: ignore[union-attr]
            case Vehicle(plate=plate, inside=is_inside):
                return any((plate in inside) == is_inside for inside, _ in moments)
            case Lot(inside=number):
                return any(len(inside) == number for inside, _ in moments)
        raise AssertionError(asked)


REQUEST_FAULTS = ("lost", "unheard", "late", "twice", "full")
"""The faults of a request to etcd: it is lost; its response is lost; it arrives after the timeout;
it arrives twice; etcd has no space for it.
"""


class ClientBox(Box):
    """A machine with an unreliable connection to etcd and with commit latency."""

    def __init__(self, world: World, name: str, replica: ReplicaId, settings: NodeSettings) -> None:
        super().__init__(world, name, replica, settings)
        self.world = world
        self.commits = False
        self.pending: dict[int, Operation] = {}
        """By handle: the pending requests of this process."""
        self._is_commit_planned = False

    def start(self, *, knows: Iterable[str] = (), has_peers: bool = False) -> Box:
        self.pending = {}
        return super().start(knows=knows, has_peers=has_peers)

    def submit_for(self, asked: Operation) -> None:
        """Submit a client request. The client gives up shortly after the deadline."""
        pending, handle = self.pending, self._handles + 1
        pending[handle] = asked
        self.submit(asked.command, WAIT_MS)

        def give_up() -> None:
            if pending.pop(handle, None) is not None:
                self.world.on_reply(asked, self, None, wait_ms=1)

        self.world.after(WAIT_MS + 200, give_up)

    def take(self) -> None:
        if self.runs and self.node.is_idle:
            return  # A heartbeat without new information.
        super().take()
        if not self.runs:
            return
        for handle in [handle for handle in self.pending if handle in self.replies]:
            self.world.on_reply(self.pending.pop(handle), self, self.answer(handle))
        self.world.check_log(self)
        if self.disk.queued and not self._is_commit_planned:
            self._is_commit_planned = True
            rng = self.world.rng
            is_slow = not self.world.is_healed and rng.random() < 0.02
            wait_ms = rng.randrange(SLOW_COMMIT_MS) if is_slow else rng.expovariate(1 / COMMIT_MS)
            self.world.after(wait_ms, self._commit)

    def execute(self, effects: Effects) -> None:
        if (digest := self.world.digest) is not None:
            time_ms = self.world.mono_ms
            for batch in effects.persist:
                digest.add_batch(batch)
            for outgoing in effects.outgoing:
                if isinstance(outgoing, Send | Publish):
                    digest.add_frame(time_ms, None, self.encode(outgoing.message))
            for reply in effects.replies:
                digest.add_reply(time_ms, reply)
            if effects.consult is not None:
                digest.add_consult(time_ms, effects.consult)
        super().execute(effects)

    def _commit(self) -> None:
        """Commit, or postpone the commit while the process is paused."""
        self._is_commit_planned = self.is_paused
        if self.is_paused:
            self.world.after(50, self._commit)
        else:
            self.persist()

    def answer_consults(self) -> None:
        while self.consults:
            self.world.consulted(self, self.consults.pop(0))


def build_world(seed: int, digest: Digest | None = None) -> World:
    """Create the world of this seed, with no node running yet."""
    world = World(seed, digest)
    for place, name in enumerate(NAMES, 1):
        settings = NodeSettings(
            name=name, cluster="scripted", admission=STRONG, spaces=SPACES, port=7744, pub_port=7745
        )
        world.boxes[name] = ClientBox(world, name, ReplicaId(place), settings)
        if seed % 3 == 2:
            world.boxes[name].skew_ms = world.rng.choice(SKEWS_MS)
    return world


def start_ms(seed: int) -> int:
    """The time from the start of the last node of a new cluster until all nodes are ready."""
    world = build_world(seed)
    last_ms = 0
    for name, box in world.boxes.items():
        others = [other for other in NAMES if other != name]
        begins_ms = world.rng.randrange(1_500)
        last_ms = max(last_ms, begins_ms)
        world.after(begins_ms, partial(box.start, knows=others))
    world.run(last_ms + 1)
    began_ms = world.mono_ms
    while not all(box.node.is_ready() for box in world.boxes.values()):
        assert world.mono_ms < began_ms + START_MS_MAX, "not ready"
        world.run(50)
    return world.mono_ms - began_ms


def play(seed: int, digest: Digest | None = None) -> World:
    """Run one seed: a fault phase, a recovery phase, and the final checks. The nodes' outputs are
    added to ``digest``."""
    world = build_world(seed, digest)
    for name, box in world.boxes.items():
        box.start(knows=[other for other in NAMES if other != name])
    world.after(1_000, world.client)
    world.after(4_000, world.inject_fault)
    if seed % 2:
        world.after(1_000, world.manage)
    world.run(world.faults_ms)
    world.end_faults()
    world.run(RECOVERY_MS // 2)
    if any(
        box.node._parking.request_handling.dispatcher.exit_queue.count
        for box in world.boxes.values()
    ):
        world.run(CLOCK_WAIT_MS)  # If no two clocks agree, exits are delayed this long.
    world.client()
    world.run(RECOVERY_MS // 2)
    for box in world.boxes.values():
        replica = box.node._shared.replica
        assert box.runs, box.end
        assert replica.agreed_position == len(world.log), f"{box.name} is behind"
        assert (
            frozenset(filter(box.node.state.stays.visible, box.node.state.stays.entry_plates()))
            == (world.moments[-1][0])
        ), box.name
        assert not box.node._parking.request_handling.dispatcher.exit_queue.count, box.name
        if digest is not None:
            digest.add("state", box.node.state.checksum())
    assert world.asked[-1].outcome is not None, "no reply after the faults have ended"
    world.check_history()
    return world


def seeds(text: str) -> Iterator[int]:
    first, _, end = text.partition(":")
    yield from range(int(first), int(end or int(first) + 1))


if __name__ == "__main__":
    hours = 0.0
    for number in seeds(sys.argv[1]):
        try:
            world = play(number)
        except AssertionError:
            print(f"seed {number}", flush=True)
            raise
        answered = sum(asked.outcome is not None for asked in world.asked)
        print(
            number, len(world.log), f"{answered}/{len(world.asked)}", dict(world.counts), flush=True
        )
        hours += (world.faults_ms + RECOVERY_MS) / 3_600_000
    print(f"{hours:.1f} cluster-hours")
