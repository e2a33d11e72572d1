"""Each kind of content, filled beyond one frame: nodes still join, restart and merge lots."""

import sys
from collections.abc import Callable, Iterable
from random import Random

import pytest

from parkingd.carpark.api.commands import AskToEnter, SetGroupSpaces
from parkingd.carpark.api.outcomes import Change, Decision
from parkingd.carpark.operator import group_settings
from parkingd.core.events.erased import erased_key, erasure_register
from parkingd.core.events.kinds import (
    ACCESS_ALLOWED,
    Body,
    Enter,
    Event,
    Exit,
    Join,
    Listing,
    Setting,
    Unknown,
)
from parkingd.core.lot.groups import group_register, group_value
from parkingd.core.lot.registers import gate_key, gate_name_key
from parkingd.core.time.ids import ReplicaId
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.api.outcome import Failure
from parkingd.protocol.values.limits import (
    CHUNK_FRAME_BYTES_MAX,
    FRAME_BYTES_MAX,
    INTERVALS_MAX,
    INTERVALS_TOTAL_MAX,
    ORIGINS_MAX,
    TEXT_LENGTH_MAX,
)
from parkingd.protocol.wire.codec import pack_event
from parkingd.protocol.wire.messages import (
    Delta,
    Pull,
    PullReply,
    Run,
    SnapshotHeader,
)
from tests.support.scripted import Box, Stage, decoded
from tests.support.watching import warns

FAR: ReplicaId = 2**63
"""An origin of the greatest size on the wire."""


def prose(rng: Random, length: int = TEXT_LENGTH_MAX) -> str:
    """A text of four-byte characters that does not compress well."""
    return "".join(map(chr, rng.choices(range(0x20000, 0x2A000), k=length)))


def unknown(rng: Random) -> Unknown:
    return Unknown(200, b"\x93\xcc\xc8\x01\xc5\x4e\x20" + rng.randbytes(20_000))


CONTENT: dict[str, tuple[int, Callable[[int, Random], Body]]] = {
    "gate names": (
        400,
        lambda n, rng: Setting(gate_name_key(n + 1), prose(rng, 40), None, prose(rng)),
    ),
    "gate modes": (400, lambda n, rng: Setting(gate_key(n + 2), "closed", None, prose(rng))),
    "erased plates": (4_200, lambda n, _: Setting(erasure_register(erased_key(f"K{n}")), 1, None)),
    "groups": (
        400,
        lambda n, rng: Setting(group_register(f"g{n}"), group_value(f"g{n}", 1), None, prose(rng)),
    ),
    "unknown registers": (400, lambda n, rng: Setting(f"z{n}", prose(rng), None, prose(rng))),
    "known plates": (
        400,
        lambda n, rng: Listing(f"K{n}", ACCESS_ALLOWED, (), None, prose(rng, 40), prose(rng)),
    ),
    "unknown events": (20, lambda _, rng: unknown(rng)),
    "unmatched exits and request ids": (
        2_600,
        lambda _, rng: Exit(prose(rng, 16), 1, rng.randbytes(16)),
    ),
    "stays of one plate": (80, lambda _, rng: Enter("K1", 1, rng.randbytes(16))),
}


def give(box: Box, source: Box, events: Iterable[tuple[ReplicaId, int, Body]]) -> None:
    """Let the node apply events of replicas that are not running."""
    time = box.node.state.clock.last
    runs = [
        Run(origin, seq, (pack_event(Event(origin, seq, time + number, body)),))
        for number, (origin, seq, body) in enumerate(events)
    ]
    box.receive(source.sender(None), Delta(tuple(runs)))


def fill(box: Box, source: Box, *kinds: str) -> None:
    for origin, kind in enumerate(kinds, start=FAR):
        count, make = CONTENT[kind]
        rng = Random(0)
        give(box, source, ((origin, n + 1, make(n, rng)) for n in range(count)))


def content(box: Box) -> object:
    state = box.node.state
    return state.metadata.events, set(state.records()), set(state.stays.requests)


def a_pair() -> tuple[Stage, Box, Box]:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1, spaces=1_000, log_events_max=10)
    return stage, a, b


@pytest.mark.slow
def test_a_node_joins_restarts_and_merges_with_every_kind_beyond_one_frame() -> None:
    stage, a, b = a_pair()
    stage.partition("a", "b")
    other = stage.box("other", 4, gates=1).start()
    stage.pass_ms(2_000)
    other.track("KB1")
    fill(a, b, *CONTENT)
    b.stop()
    stage.pass_ms(1_100)
    stage.heal()
    joiner = stage.box("joiner", 3).start(knows=["a"])
    stage.pass_ms(1_000)
    assert content(joiner) == content(a)
    assert a.has_sent(SnapshotHeader)[0].metadata_chunks > 2
    other.start(knows=["a"])
    stage.pass_ms(3_000)
    assert other.node.lot == a.node.lot
    assert a.shown("KB1")
    assert content(other) == content(a)
    before = content(joiner)
    joiner.start()
    assert content(joiner) == before


def test_metadata_that_fits_travels_in_the_header() -> None:
    stage, a, b = a_pair()
    fill(a, b, "stays of one plate")
    stage.pass_ms(1_100)
    stage.box("c", 3).start(knows=["a"])
    stage.pass_ms(1_000)
    headers = a.has_sent(SnapshotHeader)
    assert headers
    assert all(header.metadata and not header.metadata_chunks for header in headers)


def many_replicas(box: Box, source: Box, count: int) -> None:
    rng = Random(1)
    give(box, source, ((FAR + rng.getrandbits(62), 1, Join("pod", True)) for _ in range(count)))


@pytest.mark.slow
def test_a_pull_reply_with_long_vectors_has_fewer_events() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    assert a.node.lot is not None
    many_replicas(a, b, 2_000)
    fill(a, b, "unknown events")
    context = tuple(part for part in a.node.state.context.parts() if part[0] != FAR)
    a.receive(b.sender(b.route), Pull(1, a.node.lot, context, None, None))
    reply = a.has_sent(PullReply)[-1]
    assert reply.runs
    assert reply.more
    assert len(a.encode(reply)) <= FRAME_BYTES_MAX


@pytest.mark.slow
def test_the_last_replica_id_joins_and_the_next_is_refused_with_a_warning() -> None:
    stage, a, b = a_pair()
    b.stop()
    many_replicas(a, b, ORIGINS_MAX - 3)
    stage.pass_ms(1_100)
    last = stage.box("last", 3).start(knows=["a"])
    stage.pass_ms(500)
    last.track("KA1")
    refused = stage.box("refused", 4).start(knows=["a"])
    stage.pass_ms(1_100)
    assert a.shown("KA1")
    assert not refused.node.is_ready()
    assert warns(a, WarningKind.REPLICA_IDS_EXHAUSTED)
    assert warns(refused, WarningKind.REPLICA_IDS_EXHAUSTED)
    assert len(a.start().node.state.context.vector) == ORIGINS_MAX


@pytest.mark.slow
def test_the_gaps_of_all_origins_together_fit_a_message() -> None:
    _, a, b = a_pair()
    seqs = range(2**40, 2**40 + 2 * INTERVALS_MAX, 2)
    give(a, b, ((FAR + n, seq, Setting("z", 1, None)) for n in range(5) for seq in seqs))
    context = a.node.state.context
    assert sum(map(len, context.intervals.values())) == INTERVALS_TOTAL_MAX
    pull = Pull(1, bytes(16), tuple(context.parts()), None, None)
    assert FRAME_BYTES_MAX < len(a.encode(pull)) < CHUNK_FRAME_BYTES_MAX
    assert decoded(a.encode(pull)) == pull


def test_one_group_too_many_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(group_settings, "GROUPS_MAX", 1)
    _, a, _ = a_pair()
    a.ask(SetGroupSpaces("staff", 1, None), Change)
    assert "the limit" in a.ask(SetGroupSpaces("season", 1, None), Failure).reason
    a.ask(SetGroupSpaces("staff", 0, None), Change)
    a.ask(SetGroupSpaces("season", 1, None), Change)


def calls_of_a_busy_second(count: int) -> int:
    """The function calls for some cars and a second of ticks, with ``count`` of everything."""
    stage, a, b = a_pair()
    bodies: list[Body] = []
    for n in range(count):
        group = f"g{n % (count // 2)}"
        bodies += [
            Setting(erasure_register(erased_key(f"E{n}")), 1, None),
            Setting(group_register(group), group_value(group, 1), None),
        ]
    for n in range(count):
        bodies += [
            Listing(f"K{n}", ACCESS_ALLOWED, (), 2**47, f"g{n}"),
            Enter(f"K{n}", 1, n.to_bytes(16)),
        ]
    for box, source in ((a, b), (b, a)):
        give(box, source, ((FAR, n, body) for n, body in enumerate(bodies, start=1)))
    stage.pass_ms(3_000)
    a.ask(AskToEnter("KB0", 1, None), Decision)
    calls = 0

    def note(*_: object) -> None:
        nonlocal calls
        calls += 1

    sys.setprofile(note)
    try:
        for n in range(1, 5):
            assert a.ask(AskToEnter(f"KB{n}", 1, None), Decision).decision == "admitted"
            a.exit(f"K{n}")
            a.track(f"K{n}")
        stage.pass_ms(1_000)
    finally:
        sys.setprofile(None)
    return calls


@pytest.mark.slow
def test_the_work_for_a_car_and_a_tick_does_not_grow_with_the_record() -> None:
    assert calls_of_a_busy_second(400) < 1.1 * calls_of_a_busy_second(20)
