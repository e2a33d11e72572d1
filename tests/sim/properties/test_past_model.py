"""Random lives of several nodes' histories, with partitions, lost disks, erasures and expiry.

A *tame* life repairs everything before a line expires, a disk is lost or a plate is erased, and its
counts must equal those of an oracle. A *wild* life does not: its nodes must still have equal lines.
"""

import random
from collections import Counter
from typing import NamedTuple

import pytest
from hypothesis import given
from hypothesis import strategies as st

from parkingd.core.events.erased import erased_key
from parkingd.protocol.api.effects import Persist
from parkingd.protocol.api.event_types import QUARTER_MS
from parkingd.protocol.history.past.verdicts import JUDGED_TYPES
from parkingd.protocol.values.lines import ErasedLines, MovedLines, Occurrence
from parkingd.protocol.values.past import PastAnswer, PastQuery
from tests.support.memory_history import MemoryHistory
from tests.unit.storage.histories import DAY_MS, MONDAY_MS, all_counts, past_of, pull

pytestmark = pytest.mark.slow

KEPT_MS = 3 * DAY_MS
KINDS = {"entered": 0, "admitted": 0, "exited": 1, "unmatched_exit": 1, "denied": 2}
"""Line type -> the place of its count among entries, exits and denials."""


class Event(NamedTuple):
    at_ms: int
    type: str
    plate: str
    request: bytes = b""


class DraftingHistory(MemoryHistory):
    """Discards the counting of two queries in three, as the store does when a batch follows."""

    queries = 0

    def run(self, query: PastQuery) -> PastAnswer:
        self.connection.execute("BEGIN")
        self.must_commit, self.queries = False, self.queries + 1
        answer = super().run(query)
        if self.must_commit or self.queries % 3 == 0:
            self.connection.execute("COMMIT")
        else:
            self.connection.execute("ROLLBACK")
            self.on_draft_discarded()
        return answer


class Node:
    def __init__(self, replica: int) -> None:
        kind = DraftingHistory if replica % 2 else MemoryHistory
        self.replica, self.history = replica, kind.empty()
        self.context: Counter[int] = Counter()
        self.erased: dict[str, int] = {}
        self.seq = 0

    def note(self, event: Event, origin: int, number: int | None) -> None:
        self.seq += 1
        at_ms, kind, plate, request = event
        line = Occurrence(self.seq, at_ms, kind, plate, 1, "n", origin, number, None, request)
        self.history.apply(Persist(journal=(self.erasures.without(line),)))

    @property
    def erasures(self) -> ErasedLines:
        return ErasedLines(self.seq, tuple(self.erased.items()))


class Life:
    def __init__(self, seed: int) -> None:
        self.rng, self.is_tame = random.Random(seed), seed % 2 == 0
        self.now_ms = self.repaired_ms = MONDAY_MS
        self.logs: dict[int, list[Event]] = {}
        self.truth: list[Event] = []
        self.retry: Event | None = None
        self.nodes = [self.new_node() for _ in range(self.rng.choice((3, 4)))]

    def new_node(self) -> Node:
        replica = self.rng.getrandbits(64)
        self.logs[replica] = []
        return Node(replica)

    def apply(self, node: Node, origin: int, *, has_line: bool = True) -> None:
        event = self.logs[origin][node.context[origin]]
        node.context[origin] += 1
        if event.type == "forget":
            key = erased_key(event.plate)
            node.erased[key] = max(event.at_ms, node.erased.get(key, 0))
            node.history.apply(Persist(journal_erased=(node.erasures,)))
        elif has_line:
            if event.at_ms > self.now_ms + 60_000 and origin != node.replica:
                event = event._replace(at_ms=self.now_ms)
            node.note(event, origin, node.context[origin])

    def mint(self, node: Node, event: Event) -> None:
        self.logs[node.replica].append(event)
        self.apply(node, node.replica)

    def hear(self, node: Node, other: Node, *, has_lines: bool = True) -> None:
        for origin, upto in other.context.items():
            while node.context[origin] < upto:
                self.apply(node, origin, has_line=has_lines)

    def pull(self, node: Node, other: Node, pages_max: int = 1_000) -> None:
        if not other.context - node.context:
            oldest_ms = self.now_ms - KEPT_MS
            pull(node.history, other.history, oldest_ms, node.erasures, 3, pages_max)

    def car(self, node: Node, error_ms: int = 0, age_ms: int = 0) -> None:
        rng = self.rng
        self.now_ms += rng.randrange(1, 400_000)
        plate = f"OLD{self.now_ms}" if age_ms else f"P{rng.randrange(5)}"
        event = Event(self.now_ms - age_ms, rng.choice(list(KINDS)), plate, rng.randbytes(16))
        if self.retry and not age_ms and rng.random() < 0.25:
            event = self.retry._replace(at_ms=self.now_ms)
        self.retry = None if age_ms or event.type == "denied" else event
        self.truth.append(event)
        event = event._replace(at_ms=event.at_ms + error_ms)
        if event.type == "denied":
            node.note(event, node.replica, None)
        else:
            self.mint(node, event)

    def repair(self) -> None:
        pairs = [(one, other) for one in self.nodes for other in self.nodes if one is not other]
        for pair in pairs * 2:
            self.hear(*pair)
        for pair in pairs * 2:
            self.pull(*pair)
        self.repaired_ms = self.now_ms

    def expire(self, node: Node) -> None:
        node.history.apply(Persist(journal_before=self.now_ms - KEPT_MS))

    def wait(self) -> None:
        span_ms = self.rng.choice((QUARTER_MS, DAY_MS // 2, DAY_MS, 2 * DAY_MS))
        if self.is_tame and self.now_ms + span_ms - self.repaired_ms > 2.4 * DAY_MS:
            self.repair()
        self.now_ms, self.retry = self.now_ms + span_ms, None
        for node in self.nodes:
            if self.is_tame or self.rng.random() < 0.7:
                self.expire(node)

    def lose_something(self, act: str, node: Node, other: Node) -> None:
        if self.is_tame:
            self.repair()
        if act == "forget":
            event, self.retry = Event(self.now_ms, "forget", f"P{self.rng.randrange(5)}"), None
            self.mint(node, event)
            self.truth.append(event)
            self.now_ms += 3 * QUARTER_MS
        elif act == "lose":
            new = self.nodes[self.nodes.index(node)] = self.new_node()
            self.hear(new, other, has_lines=False)
        else:
            self.car(node, age_ms=10 * DAY_MS + self.now_ms % QUARTER_MS)
        if self.is_tame:
            self.repair()

    def step(self) -> None:
        node, other = self.rng.sample(self.nodes, 2)
        acts = {"car": 10, "hear": 5, "snapshot": 2, "pull": 5, "part": 2, "wait": 3}
        acts |= dict.fromkeys(("forget", "lose", "import", "clock", "restart"), 1)
        (act,) = self.rng.choices(list(acts), list(acts.values()))
        if act == "car":
            self.car(node)
        elif act in ("hear", "snapshot"):
            self.hear(node, other, has_lines=act == "hear")
        elif act in ("pull", "part"):
            self.pull(node, other, 1 if act == "part" else 1_000)
        elif act == "wait":
            self.wait()
        elif act == "restart":
            node.history = type(node.history)(node.history.connection)
            self.expire(node)
        elif act != "clock":
            self.lose_something(act, node, other)
        elif self.is_tame:
            error_ms, first = self.rng.choice((-2 * QUARTER_MS, 3_600_000, DAY_MS)), node.seq + 1
            self.car(node, error_ms)
            self.car(node, error_ms)
            moved = MovedLines(first, node.seq, node.replica, -error_ms)
            node.history.apply(Persist(journal_moved=(moved,)))

    def oracle(self) -> tuple[list[list[int]], list[list[int]]]:
        gates: dict[int, list[int]] = {}
        lot: dict[int, list[int]] = {}
        seen: set[bytes] = set()
        inside: dict[str, bool] = {}
        for at_ms, kind, plate, request in sorted(self.truth, key=lambda it: it.at_ms):
            if kind == "forget":
                inside.pop(plate, None)
            elif request not in seen:
                seen.add(request)
                quarter = at_ms // QUARTER_MS
                gates.setdefault(quarter, [quarter, 1, 0, 0, 0])[2 + KINDS[kind]] += 1
                if kind != "denied":
                    row = lot.setdefault(quarter, [quarter, 0, 0])
                    before, inside[plate] = inside.get(plate, kind == "exited"), not KINDS[kind]
                    row[1] += inside[plate] - before
                    row[2] = max(row[1:])
        return sorted(gates.values()), sorted(it for it in lot.values() if any(it[1:]))


def play(seed: int) -> None:
    life = Life(seed)
    for _ in range((6, 12, 30, 60)[seed // 2 % 4]):
        life.step()
        for node in life.nodes:
            lines = past_of(node.history)
            assert len({(it.replica, it.event) for it in lines}) == len(lines)
            assert all(node.erasures.without(it) is it for it in lines), "an erased plate is back"
    for node in life.nodes:
        life.expire(node)
    life.repair()
    since_ms = life.now_ms - KEPT_MS + QUARTER_MS
    pasts = [past_of(node.history, since_ms=since_ms) for node in life.nodes]
    assert all(it == pasts[0] for it in pasts)
    counts = [all_counts(node.history) for node in life.nodes]
    assert all(it.gates == counts[0].gates for it in counts)
    gates, lot = life.oracle()
    if life.is_tame:
        assert all(it.lot == counts[0].lot for it in counts)
        assert [it[:5] for it in counts[0].gates] == gates
        if life.now_ms < MONDAY_MS + KEPT_MS:  # Otherwise the oracle knows more than the nodes.
            assert counts[0].lot == lot


@pytest.mark.parametrize("seed", range(16))
def test_all_nodes_end_with_the_same_past(seed: int) -> None:
    play(seed)


@st.composite
def lines_of_two_plates(draw: st.DrawFn) -> list[Occurrence]:
    """Lines of every judged type, with repeats and equal times, in the order of arrival."""
    times, lines = st.sampled_from((0, 1, 1_000, QUARTER_MS, DAY_MS, 9 * DAY_MS)), []
    for seq in range(1, draw(st.integers(2, 7)) + 1):
        kind, (plate, other) = draw(st.sampled_from(JUDGED_TYPES)), draw(st.permutations("AB"))
        earlier_ms, at_ms = sorted((draw(times), draw(times)))
        detail = {
            "corrected": (("was", other), ("after_ms", at_ms - earlier_ms)),
            "redated": (("what", draw(st.sampled_from(("entry", "exit")))),),
            "exited": (("stay_s", draw(st.integers(0, 1))),),
        }.get(kind, ())
        request = draw(st.sampled_from((bytes([seq]) * 16, plate.encode() * 16, None)))
        fields = 1, "n", draw(st.integers(1, 2)), seq, None, request, detail
        lines.append(Occurrence(seq, MONDAY_MS + at_ms, kind, plate, *fields))
    return lines


@given(lines_of_two_plates())
def test_lines_count_the_same_one_by_one_as_all_at_once(lines: list[Occurrence]) -> None:
    stepwise, at_once = MemoryHistory.empty(), MemoryHistory.empty()
    for line in lines:
        stepwise.apply(Persist(journal=(line,)))
        counts = all_counts(stepwise)
    at_once.apply(Persist(journal=tuple(lines)))
    assert counts == all_counts(at_once)
