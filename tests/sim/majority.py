"""The mode `strong` under trouble: whole nodes, an engine that answers late, twice or never.

Clients repeat what had no answer. Machines die, stand still, are cut off, or lose their disks.

An answer is right if there is one moment between the question and the answer at which the log of
the engine says so. That is checked for every request, with all its repeats as one. After every step
each node's part of the log is what the engine has.

    python -m tests.sim.majority FIRST:END      other seeds than those of the test

Some seeds have twelve busy seconds, and others ten quiet minutes with longer troubles.
"""

from __future__ import annotations

import heapq
import random
import sys
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from functools import partial
from itertools import count
from typing import Final

from parkingd.core.events.kinds import FLAG_REDATED, Enter, Exit, Removal
from parkingd.core.lot.agreed_log import AGREED, EMPTY
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.ids import ReplicaId
from parkingd.protocol.api.commands import AskToEnter, Command, ReadLot, RecordExit, Where
from parkingd.protocol.api.outcomes import Decision, Failure, Lot, Outcome, Vehicle
from parkingd.protocol.api.outcomes import Exit as ExitTold
from parkingd.protocol.effects import Consult
from parkingd.protocol.facts import ConsultFailed
from parkingd.protocol.replica.replica import head_after
from parkingd.protocol.requests.changes.late_exits import CLOCK_WAIT_MS
from parkingd.protocol.settings import STRONG, NodeSettings
from parkingd.protocol.wire.codec import unpack_event_untrusted
from tests.unit.scripted import Box, Stage

NAMES = ("a", "b", "c")
SPACES = 4
PLATES = tuple(f"KA{number}" for number in range(9))
TROUBLES: Final = ((12_000, 15), (40_000, 120), (150_000, 700), (600_000, 4_000))
"""How long a run has trouble, and how often a car comes on average, in milliseconds."""
CALM_MS = 12_000
START_MS_MAX = 40_000
WAIT_MS = 2_000
ANSWER_MS = 500
"""The adapter gives up after this time."""
COMMIT_MS, SLOW_COMMIT_MS = 12, 600
"""What a node has applied is on its disk so much later, on average, and at times at the latest."""
SKEWS_MS = (0, 0, 3_600_000, -3_600_000)
"""By how much a clock may be wrong, in every third seed."""
REPEATS_MAX = 6
UNDECIDED = ("no_owner", "not_ready", "draining")


@dataclass
class Asked:
    """One request, with all its repeats."""

    command: Command
    request: bytes
    after: int
    """How much the log had when the client first asked."""
    told: Outcome | None = None
    upto: int = 0
    """How much the log had when the client was told."""
    repeats: int = 0


class World(Stage):
    """Three nodes, their engine, and everything that goes wrong."""

    def __init__(self, seed: int) -> None:
        super().__init__()
        self.dice = random.Random(seed)
        self.heap: list[tuple[int, int, Callable[[], None]]] = []
        self.numbers = count()
        self.is_calm = False
        self.deaf_to_engine: set[str] = set()
        self.asked: list[Asked] = []
        self.counts: Counter[str] = Counter()
        self.engine.kept = self.dice.choice((1_000_000, 1_000_000, 6))
        self.trouble_ms, self.pause_ms = self.dice.choice(TROUBLES)
        self.lot = LotState()
        self.moments: list[tuple[frozenset[str], int]] = [(frozenset(), SPACES)]
        """For each position of the log: the cars inside, and the spaces."""
        self.log: list[bytes] = []
        self.heads = [EMPTY]
        """For each position of the log: what names it."""

    def after(self, ms: float, act: Callable[[], None]) -> None:
        heapq.heappush(self.heap, (self.mono_ms + round(ms), next(self.numbers), act))

    def run(self, ms: int) -> None:
        """Time goes from one moment at which something happens to the next."""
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

    # --- the engine ----------------------------------------------------------------------

    def consulted(self, box: Box, asked: Consult) -> None:
        """A question leaves this node: it may be lost, late or doubled, and so may the answer."""
        dice, process = self.dice, box.process
        give_up = partial(self.tell, box, process, ConsultFailed(asked.number, "no answer in time"))
        if box.name in self.deaf_to_engine:
            self.after(ANSWER_MS, give_up)
            return
        fate = "well" if self.is_calm or dice.random() < 0.85 else dice.choice(FATES)
        self.counts[fate] += 1
        if fate == "full" and asked.run is not None:
            full = ConsultFailed(asked.number, "no space", is_full=True)
            self.after(dice.randrange(1, 9), partial(self.tell, box, process, full))
        elif fate in ("well", "twice", "full"):
            self.after(dice.expovariate(1 / 4), partial(self.arrive, box, process, asked, True))
            if fate == "twice":
                late_ms = dice.randrange(1, 3_000)
                self.after(late_ms, partial(self.arrive, box, process, asked, True))
        else:
            self.after(ANSWER_MS, give_up)
            if fate != "lost":
                late_ms = 3 if fate == "unheard" else dice.randrange(ANSWER_MS, 3_000)
                self.after(late_ms, partial(self.arrive, box, process, asked, False))

    def arrive(self, box: Box, process: int, asked: Consult, is_heard: bool) -> None:
        fact = self.engine.answer(asked)
        self.read_log()
        if is_heard:
            wait_ms = self.dice.expovariate(1 / 4)
            self.after(wait_ms, partial(self.tell, box, process, fact))

    def tell(self, box: Box, process: int, fact: object) -> None:
        if box.runs and box.process == process:
            if box.is_paused:
                self.after(50, partial(self.tell, box, process, fact))
            else:
                box.observe(fact)  # type: ignore[arg-type]

    def read_log(self) -> None:
        """What the log says after each of its events."""
        for run in self.engine.runs:
            for place, packed in enumerate(run.events, run.first):
                if place == len(self.log) + 1:
                    self.log.append(packed)
                    event = unpack_event_untrusted(AGREED, place, packed)
                    self.heads.append(head_after(self.heads[-1], event))
                    self.lot.apply(event)
                    stays = self.lot.stays
                    inside = frozenset(filter(stays.visible, stays.entry_plates()))
                    self.moments.append((inside, self.lot.metadata.spaces))
                    assert len(inside) <= SPACES, f"overbooked at {place}: {sorted(inside)}"

    def check_log(self, box: Box) -> None:
        """This node holds nothing that was not agreed, nor in another order."""
        replica = box.node._shared.replica
        position = replica.agreed_position
        assert position <= len(self.log), f"{box.name} holds what was never agreed"
        assert replica.agreed_head in (None, self.heads[position]), box.name

    # --- clients -------------------------------------------------------------------------

    def client(self) -> None:
        """Ask for something, and plan the next question."""
        dice = self.dice
        plate, gate = dice.choice(PLATES), dice.randrange(1, 5)
        request = dice.randbytes(16)
        commands: tuple[Command, ...] = (
            *(AskToEnter(plate, gate, request),) * 5,
            *(RecordExit(plate, gate, request),) * 3,
            Where(plate),
            ReadLot(),
        )
        asked = Asked(dice.choice(commands), request, len(self.log))
        self.asked.append(asked)
        self.ask(asked, dice.choice(NAMES))
        if not self.is_calm:
            self.after(dice.expovariate(1 / self.pause_ms), self.client)

    def ask(self, asked: Asked, name: str) -> None:
        box = self.boxes[name]
        if not box.runs or box.is_paused:
            self.after(WAIT_MS, partial(self.repeat, asked, name))  # Nobody answers.
            return
        assert isinstance(box, AskingBox)
        box.submit_for(asked)

    def told(self, asked: Asked, box: Box, outcome: Outcome | None, wait_ms: int = 100) -> None:
        """A client was answered; None: it has waited for long enough."""
        if asked.told is not None:
            return
        is_undecided = isinstance(outcome, Decision) and outcome.reason in UNDECIDED
        if outcome is None or isinstance(outcome, Failure) or is_undecided:
            code = outcome.code if isinstance(outcome, Failure) else "silent"
            self.counts[code] += 1
            self.after(wait_ms, partial(self.repeat, asked, box.name))
        else:
            asked.told, asked.upto = outcome, len(self.log)

    def repeat(self, asked: Asked, name: str) -> None:
        if asked.repeats < REPEATS_MAX or self.is_calm:
            asked.repeats += 1
            self.ask(asked, NAMES[(NAMES.index(name) + 1) % len(NAMES)])

    # --- trouble -------------------------------------------------------------------------

    def trouble(self) -> None:
        """Something goes wrong, and is put right a little later."""
        if self.is_calm:
            return
        dice = self.dice
        box = self.boxes[dice.choice(NAMES)]
        lasts_ms = dice.randrange(200, self.trouble_ms // 7)
        what = dice.choice(("kill", "freeze", "cut", "deaf", "all deaf", "nothing"))
        if what == "kill" and box.runs and not box.is_paused:
            box.kill()
            if dice.random() < 0.2 and sum(each.runs for each in self.boxes.values()) == 2:
                box.stop(keep=False)
                what = "disk lost"
            self.after(lasts_ms, partial(self.start, box, box.process))
        elif what == "freeze" and box.runs and not box.is_paused:
            box.pause()
            self.after(lasts_ms, partial(self.wake, box, box.process))
        elif what == "cut":
            self.cut(box.name)
            self.after(lasts_ms, self.heal)
        elif what in ("deaf", "all deaf"):
            names = {box.name} if what == "deaf" else set(NAMES)
            self.deaf_to_engine |= names
            self.after(lasts_ms, partial(self.deaf_to_engine.difference_update, names))
        self.counts[what] += 1
        self.after(dice.expovariate(13 / self.trouble_ms), self.trouble)

    def start(self, box: Box, process: int) -> None:
        """Start this machine again, after that process."""
        if not box.runs and box.process == process:
            box.start(knows=[name for name in NAMES if name != box.name])

    def calm(self) -> None:
        """Everything is put right at once."""
        self.is_calm = True
        self.heal()
        self.deaf_to_engine.clear()
        for box in self.boxes.values():
            self.start(box, box.process)
            self.wake(box, box.process)

    def wake(self, box: Box, process: int) -> None:
        if box.runs and box.is_paused and box.process == process:
            box.wake(sockets_first=self.dice.random() < 0.5)

    # --- the verdict ---------------------------------------------------------------------

    def judge(self) -> None:
        """Every answer was true at some moment, and every request has had one effect at most."""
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
            assert asked.told is None or self.is_right(asked, places), asked

    def is_right(self, asked: Asked, places: list[int]) -> bool:
        moments = self.moments[asked.after : asked.upto + 1]
        match asked.told:
            case Decision(decision="admitted", plate=plate):
                is_timely = places != [] and asked.after < places[0] <= asked.upto
                return is_timely and plate in self.moments[places[0]][0]
            case Decision(reason="full"):
                return not places and any(len(inside) >= spaces for inside, spaces in moments)
            case Decision(reason="already_inside", plate=plate):
                return not places and any(plate in inside for inside, _ in moments)
            case ExitTold(matched="later"):
                # The trouble is over, so it is recorded by now, unless its disk was lost.
                return places != [] or self.counts["disk lost"] > 0
            case ExitTold():
                return places != [] or any(asked.command.plate not in i for i, _ in moments)  # type: ignore[union-attr]
            case Vehicle(plate=plate, inside=is_inside):
                return any((plate in inside) == is_inside for inside, _ in moments)
            case Lot(inside=number):
                return any(len(inside) == number for inside, _ in moments)
        raise AssertionError(asked)


FATES = ("lost", "unheard", "late", "twice", "full")
"""What becomes of a question: it never arrives; its answer is lost; it arrives when nobody waits
any more; it arrives twice; the engine has no space for it."""


class AskingBox(Box):
    """A machine whose questions go through the trouble of its world, and whose disk takes time."""

    def __init__(self, world: World, name: str, replica: ReplicaId, settings: NodeSettings) -> None:
        super().__init__(world, name, replica, settings)
        self.world = world
        self.commits = False
        self.asking: dict[int, Asked] = {}
        """By handle: the requests of this process without an answer."""
        self._is_commit_planned = False

    def start(self, *, knows: Iterable[str] = (), has_peers: bool = False) -> Box:
        self.asking = {}
        return super().start(knows=knows, has_peers=has_peers)

    def submit_for(self, asked: Asked) -> None:
        """A client asks, and gives up a little after the deadline."""
        asking, handle = self.asking, self._handles + 1
        asking[handle] = asked
        self.submit(asked.command, WAIT_MS)

        def give_up() -> None:
            if asking.pop(handle, None) is not None:
                self.world.told(asked, self, None, wait_ms=1)

        self.world.after(WAIT_MS + 200, give_up)

    def take(self) -> None:
        if self.runs and self.node.is_idle:
            return  # A heartbeat has said nothing new.
        super().take()
        if not self.runs:
            return
        for handle in [handle for handle in self.asking if handle in self.replies]:
            self.world.told(self.asking.pop(handle), self, self.answer(handle))
        self.world.check_log(self)
        if self.disk.queued and not self._is_commit_planned:
            self._is_commit_planned = True
            dice = self.world.dice
            is_slow = not self.world.is_calm and dice.random() < 0.02
            wait_ms = dice.randrange(SLOW_COMMIT_MS) if is_slow else dice.expovariate(1 / COMMIT_MS)
            self.world.after(wait_ms, self._commit)

    def _commit(self) -> None:
        """A process that stands still commits nothing."""
        self._is_commit_planned = self.is_paused
        if self.is_paused:
            self.world.after(50, self._commit)
        else:
            self.persist()

    def ask_engine(self) -> None:
        while self.consults:
            self.world.consulted(self, self.consults.pop(0))


def built(seed: int) -> World:
    """Machines on which nothing runs yet."""
    world = World(seed)
    for place, name in enumerate(NAMES, 1):
        settings = NodeSettings(
            name=name, cluster="scripted", admission=STRONG, spaces=SPACES, port=7744, pub_port=7745
        )
        world.boxes[name] = AskingBox(world, name, ReplicaId(place), settings)
        if seed % 3 == 2:
            world.boxes[name].skew_ms = world.dice.choice(SKEWS_MS)
    return world


def start_ms(seed: int) -> int:
    """How long it takes until all of a new car park are ready, after the last one has started."""
    world = built(seed)
    last_ms = 0
    for name, box in world.boxes.items():
        others = [other for other in NAMES if other != name]
        begins_ms = world.dice.randrange(1_500)
        last_ms = max(last_ms, begins_ms)
        world.after(begins_ms, partial(box.start, knows=others))
    world.run(last_ms + 1)
    began_ms = world.mono_ms
    while not all(box.node.is_ready() for box in world.boxes.values()):
        assert world.mono_ms < began_ms + START_MS_MAX, "not ready"
        world.run(50)
    return world.mono_ms - began_ms


def play(seed: int) -> World:
    """One run: trouble, then calm, then the verdict."""
    world = built(seed)
    for name, box in world.boxes.items():
        box.start(knows=[other for other in NAMES if other != name])
    world.after(1_000, world.client)
    world.after(4_000, world.trouble)
    world.run(world.trouble_ms)
    world.calm()
    world.run(CALM_MS // 2)
    if any(box.node._intake.late_exits.count for box in world.boxes.values()):
        world.run(CLOCK_WAIT_MS)  # If no two clocks agree, exits wait for this long.
    world.client()
    world.run(CALM_MS // 2)
    for box in world.boxes.values():
        replica = box.node._shared.replica
        assert box.runs, box.end
        assert replica.agreed_position == len(world.log), f"{box.name} is behind"
        assert (
            frozenset(filter(box.node.state.stays.visible, box.node.state.stays.entry_plates()))
            == (world.moments[-1][0])
        ), box.name
        assert not box.node._intake.late_exits.count, box.name
    assert world.asked[-1].told is not None, "nobody answers after the trouble"
    world.judge()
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
        told = sum(asked.told is not None for asked in world.asked)
        print(number, len(world.log), f"{told}/{len(world.asked)}", dict(world.counts), flush=True)
        hours += (world.trouble_ms + CALM_MS) / 3_600_000
    print(f"{hours:.1f} cluster-hours")
