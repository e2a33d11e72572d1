"""Hypothesis strategies for every valid event, record, request and message."""

import string
from inspect import signature
from operator import neg

import msgpack
from hypothesis import strategies as st

from parkingd.core.events import kinds as ev
from parkingd.core.events.records import (
    NO_EXTRA,
    Listed,
    Record,
    RequestEffect,
    Stay,
    StayExtra,
    Tombstone,
    UnknownRecord,
)
from parkingd.core.events.terms import NO_TERMS, BookedPeriod, Terms
from parkingd.core.lot.devices import CameraPlace
from parkingd.core.lot.gates import SCORE_MAX, FencingToken
from parkingd.core.lot.groups import GROUP_LENGTH_MAX
from parkingd.core.lot.levels import LEVEL_MAX
from parkingd.core.time.causal import Part
from parkingd.core.time.ids import REPLICA_MAX, SEQ_MAX
from parkingd.protocol.values import past as past
from parkingd.protocol.values.anchors import EPOCHS_SUMMED
from parkingd.protocol.values.limits import (
    BEATS_EVERY_MAX,
    EPOCH_SEEN_MAX,
    GATES_MAX,
    HELLO_PEERS_MAX,
    HOPS_MAX,
    NAME_LENGTH_MAX,
    REMAINING_MS_MAX,
    SPACES_MAX,
    TEXT_LENGTH_MAX,
)
from parkingd.protocol.values.lines import Occurrence
from parkingd.protocol.values.sent_drivers import SentDrivers
from parkingd.protocol.wire import messages as msg
from parkingd.protocol.wire import previous_release as old
from parkingd.protocol.wire import reports
from parkingd.protocol.wire.checks import INCARNATION_MAX, NONCE_MAX, TIME_MAX, WALL_MS_MAX
from parkingd.protocol.wire.codec import pack_rows
from parkingd.protocol.wire.event_arrays import KIND_MAX, LAYOUTS
from parkingd.protocol.wire.previous_release import WARNINGS_MAX

NAME_LETTERS = string.ascii_letters + string.digits


def below(limit: int) -> st.SearchStrategy[int]:
    """Integers from 0 to ``limit`` inclusive, biased towards the bounds."""
    return st.one_of(st.sampled_from((0, 1, limit)), st.integers(0, limit))


def upwards(limit: int) -> st.SearchStrategy[int]:
    """Integers from 1 to ``limit`` inclusive, biased towards the bounds."""
    return st.one_of(st.sampled_from((1, limit)), st.integers(1, limit))


def up_to(count_max: int, items: st.SearchStrategy) -> st.SearchStrategy[tuple]:
    """Tuples of a few items, or of one item ``count_max`` times."""
    few = st.lists(items, max_size=min(3, count_max)).map(tuple)
    return few | items.map(lambda item: (item,) * count_max)


def every_field(cls: type, *fields: st.SearchStrategy) -> st.SearchStrategy:
    """As `st.builds`, which would guess a missing strategy or leave that field at its default."""
    missing = list(signature(cls).parameters)[len(fields) :]
    assert not missing, f"{cls.__name__} needs a strategy for {missing}"
    return st.builds(cls, *fields)


names = st.builds(
    str.__add__,
    st.sampled_from(NAME_LETTERS),
    st.text(NAME_LETTERS + "._-", max_size=62),
)
texts = st.text(max_size=60) | st.just("ü" * TEXT_LENGTH_MAX)
codes = st.text(max_size=NAME_LENGTH_MAX)
owners = names | st.just("")
levels = upwards(LEVEL_MAX)
setting_values = st.integers(-(2**63) + 1, 2**63 - 1) | texts
replicas = upwards(REPLICA_MAX)
seqs = upwards(SEQ_MAX)
numbers = below(SEQ_MAX)
times = below(TIME_MAX)
walls = below(WALL_MS_MAX)
gates = below(GATES_MAX)
incarnations = below(INCARNATION_MAX)
nonces = below(NONCE_MAX)
ids16 = st.binary(min_size=16, max_size=16)
list_checksums = st.none() | below(2**64 - 1)
state_checksums = st.binary(min_size=1, max_size=32)
ports = below(65_535)
plates = st.one_of(
    st.text(string.ascii_uppercase + string.digits, min_size=1, max_size=16),
    st.text("ÄÖÜÉŠЖ京٣A1", min_size=1, max_size=16),
)
raws = st.none() | st.text(max_size=64)
dots = st.tuples(replicas, seqs)
last_dots = st.none() | st.tuples(replicas, numbers)
free_spaces = st.integers(-SEQ_MAX, SEQ_MAX)
covers = st.lists(dots, max_size=4).map(tuple)
flags = below(255)


@st.composite
def spans_above(draw: st.DrawFn, upto: int) -> tuple[tuple[int, int], ...]:
    """Ascending spans that touch neither each other nor ``upto``."""
    spans = []
    end = upto
    for _ in range(draw(st.integers(0, 3))):
        first = end + 1 + draw(st.integers(1, 1_000))
        end = first + draw(st.integers(0, 1_000))
        if end > SEQ_MAX:
            break
        spans.append((first, end))
    return tuple(spans)


@st.composite
def parts(draw: st.DrawFn) -> Part:
    upto = draw(numbers)
    return draw(replicas), upto, draw(spans_above(upto))


contexts = st.lists(parts(), max_size=4, unique_by=lambda part: part[0]).map(
    lambda drawn: tuple(sorted(drawn, key=lambda part: part[0]))
)


@st.composite
def seals(draw: st.DrawFn) -> ev.Seal:
    upto = draw(numbers)
    return ev.Seal(draw(replicas), upto, draw(spans_above(upto)))


optional_walls = st.none() | walls
later_values: st.SearchStrategy[object] = st.recursive(
    st.none() | st.booleans() | setting_values | ids16,
    lambda values: st.lists(values, max_size=2).map(tuple),
    max_leaves=3,
)
later_fields = st.just(()) | st.lists(later_values, max_size=3).map(tuple)
"""Fields that a later version appends to an entry."""
requests = st.none() | ids16

bookings = every_field(BookedPeriod, st.text(max_size=40), below(WALL_MS_MAX), optional_walls)
terms = st.just(NO_TERMS) | every_field(
    Terms,
    optional_walls,
    *[st.text(max_size=40)] * 5,
    st.none() | bookings,
    *[st.text(max_size=8)] * 2,
    later_fields,
)
bodies: dict[type, st.SearchStrategy[ev.Body]] = {
    ev.Join: every_field(ev.Join, names, st.booleans(), st.none() | levels, st.none() | replicas),
    ev.Found: every_field(
        ev.Found, ids16, below(SPACES_MAX), upwards(GATES_MAX), st.sampled_from(("local", "escrow"))
    ),
    ev.Enter: every_field(
        ev.Enter, plates, gates, requests, covers, raws, optional_walls, flags, later_fields
    ),
    ev.Exit: every_field(
        ev.Exit,
        plates,
        gates,
        requests,
        covers,
        st.lists(ids16, max_size=3).map(tuple),
        st.integers(0, 2),
        optional_walls,
        raws,
        flags,
        texts,
        st.text(max_size=GROUP_LENGTH_MAX),
        texts,
    ),
    ev.Removal: every_field(
        ev.Removal,
        plates,
        requests,
        covers,
        st.lists(ids16, max_size=3).map(tuple),
        st.sampled_from(("", "why")),
        st.integers(0, ev.WITHDRAWN_EXIT),
        st.integers(0, 9),
        st.none() | st.integers(0, 2**40),
        texts,
    ),
    ev.Correction: every_field(
        ev.Correction,
        plates,
        covers,
        plates,
        gates,
        ids16,
        requests,
        walls,
        raws,
        flags,
        st.none() | walls,
        later_fields,
    ),
    ev.Claim: every_field(
        ev.Claim, gates, numbers, names, incarnations, st.integers(0, 1), st.none() | names
    ),
    ev.Setting: every_field(
        ev.Setting,
        st.text(NAME_LETTERS, min_size=1, max_size=16),
        setting_values,
        requests,
        texts,
        st.none() | setting_values,
        texts,
        texts,
    ),
    ev.Freeze: every_field(ev.Freeze, replicas),
    ev.Seal: seals(),
    ev.Listing: every_field(
        ev.Listing,
        plates,
        st.integers(ev.ACCESS_NONE, ev.ACCESS_DENIED),
        covers,
        optional_walls,
        st.text(max_size=GROUP_LENGTH_MAX),
        texts,
        terms,
        texts,
        requests,
    ),
}
events = every_field(ev.Event, replicas, seqs, times, st.one_of(*bodies.values()))


UNKNOWN_KINDS = sorted(set(range(1, KIND_MAX + 1)) - LAYOUTS.keys())


@st.composite
def unknown_events(draw: st.DrawFn) -> ev.Event:
    """Events of kinds that only a later version knows."""
    kind, time = draw(st.sampled_from(UNKNOWN_KINDS)), draw(times)
    packed = msgpack.packb((kind, time, *draw(later_fields)))
    return ev.Event(draw(replicas), draw(seqs), time, ev.Unknown(kind, packed))


extras = st.just(NO_EXTRA) | st.builds(StayExtra, raws, optional_walls, flags, later_fields)
stays = st.builds(Stay, seqs, replicas, times, plates, gates, requests, extras)
tombstones = st.builds(
    Tombstone,
    seqs,
    replicas,
    times,
    plates,
    gates,
    requests,
    st.lists(ids16, max_size=3).map(tuple),
    st.integers(0, 2),
    optional_walls,
)
unread = st.builds(
    UnknownRecord, seqs, replicas, st.integers(1, KIND_MAX), st.binary(min_size=1, max_size=40)
)
listed = st.builds(
    Listed,
    seqs,
    replicas,
    times,
    plates,
    st.integers(ev.ACCESS_ALLOWED, ev.ACCESS_DENIED),
    optional_walls,
    st.text(max_size=GROUP_LENGTH_MAX),
    texts,
    terms,
)
records: st.SearchStrategy[Record] = stays | tombstones | unread | listed
effects: st.SearchStrategy[RequestEffect] = st.builds(
    RequestEffect,
    times,
    st.integers(0, 15),
    plates,
    replicas,
    seqs,
    gates,
    st.integers(0, 2),
    optional_walls,
)

packed = st.binary(min_size=1, max_size=40)
many_packed = st.builds(
    lambda one, count: (one,) * count, st.binary(min_size=20, max_size=60), st.integers(1, 60)
)
event_lists = st.lists(packed, min_size=1, max_size=4).map(tuple) | many_packed
runs = st.lists(every_field(msg.Run, replicas, st.integers(1, 2**40), event_lists), max_size=3).map(
    tuple
)

passages = st.none() | st.builds(msg.Passage, ids16, st.none() | st.integers(0, 2**53 - 1))
fences = st.none() | st.builds(FencingToken, below(EPOCH_SEEN_MAX), below(SCORE_MAX), names)
shares = st.none() | every_field(
    msg.Shares, st.booleans(), st.lists(st.tuples(names, numbers), max_size=3).map(tuple)
)


def shared_lines() -> st.SearchStrategy[Occurrence]:
    """Shared lines of events and denials."""
    details = up_to(3, st.tuples(codes, st.none() | st.booleans() | setting_values))
    return every_field(
        Occurrence,
        *(st.just(0), walls, st.sampled_from(("denied", "entered", "exited")) | codes),
        *(st.none() | codes, st.none() | counts, st.none() | names, replicas, seqs | seqs.map(neg)),
        *(st.none() | texts, st.none() | ids16, details),
    )


quarters = below(2**28)
digests = below(2**63 - 1)
counts = st.integers(-(2**48), 2**48)
positions = st.none() | st.tuples(walls, st.integers(-(2**63), 2**63 - 1))
totals_rows = st.tuples(quarters, names, *[counts] * 6)
past_wants = every_field(
    past.WantedQuarter,
    quarters,
    st.none() | up_to(4, st.tuples(replicas, st.booleans(), digests)),
    positions,
)
past_parts = every_field(
    past.Part,
    quarters,
    every_field(
        past.QuarterCounts,
        *(counts, counts, counts, up_to(4, st.tuples(*[counts] * 6)), st.booleans()),
        st.none() | st.tuples(walls, counts, below(1), *[counts] * EPOCHS_SUMMED),
    ),
    up_to(4, shared_lines()),
    positions,
)


flags = st.booleans()
states: st.SearchStrategy[reports.State] = st.one_of(
    st.just(reports.EmptySlot()),
    every_field(reports.UnknownState, st.integers(100, 255)),
    every_field(
        reports.CameraState,
        *(names, flags, walls, texts, walls, walls, walls),
        *(st.none() | st.integers(-(2**50), 2**50), walls, texts, texts),
        *(walls, names, texts, texts, flags, flags, flags),
        up_to(3, every_field(reports.Ignored, names, numbers, walls)),
        every_field(reports.Quality, *[numbers] * 4, names, flags),
        *(flags, texts, flags, texts, numbers, walls),
        every_field(CameraPlace, numbers, *[flags] * 3, st.sampled_from(["", "tag"])),
    ),
    every_field(
        reports.EndpointState,
        *(names, flags, flags, walls, walls, codes, texts, flags),
        st.none() | every_field(reports.Certificate, ports, texts),
    ),
    every_field(reports.OfficeAddress, texts),
    every_field(
        reports.MachineReport,
        *(codes, flags, up_to(3, texts), codes, texts, texts, flags),
        st.none() | every_field(reports.ApiPort, ports, flags, texts),
        *(up_to(3, st.tuples(names, flags)), flags),
    ),
    every_field(reports.WarningReport, codes, texts, texts, codes, texts, up_to(3, names)),
    every_field(reports.Arrival, texts, flags, texts, walls, walls, texts),
    every_field(
        reports.WaitingDriver, numbers, texts, texts, codes, flags, walls, walls, flags, walls
    ),
    every_field(
        reports.DeliveryReport,
        *(codes, walls, walls, walls, texts, flags, walls, *[flags] * 4),
        every_field(SentDrivers, up_to(3, st.tuples(numbers, walls))),
    ),
)
lane_values = st.binary(max_size=200)

messages: dict[type, st.SearchStrategy[msg.Message]] = {
    msg.Hello: every_field(
        msg.Hello,
        st.booleans(),
        requests,
        ports,
        ports,
        walls,
        contexts,
        st.booleans(),
        texts,
        st.booleans(),
        st.lists(every_field(msg.Address, texts, ports), max_size=4).map(tuple),
        levels,
        st.lists(
            every_field(msg.Whereabouts, names, replicas, incarnations, texts, ports),
            max_size=3,
        ).map(tuple),
        last_dots,
        texts,
        st.booleans(),
        incarnations,
        walls,
        st.booleans(),
        st.booleans(),
        requests,
        requests,
        st.booleans(),
    ),
    msg.Unreachable: every_field(
        msg.Unreachable,
        texts,
        up_to(2, ports),
        st.booleans(),
        up_to(HELLO_PEERS_MAX, names),
        st.none() | replicas,
        contexts,
    ),
    msg.Refused: every_field(
        msg.Refused, names, texts, contexts, st.none() | st.booleans(), st.booleans()
    ),
    msg.Handover: every_field(
        msg.Handover,
        nonces,
        ids16,
        st.binary(max_size=40),
        st.lists(st.binary(min_size=1, max_size=20), max_size=3).map(tuple),
        walls,
        times,
        walls,
    ),
    msg.HandoverAck: every_field(msg.HandoverAck, nonces),
    msg.DeviceReport: every_field(
        msg.DeviceReport,
        *(names, replicas, incarnations, st.integers(0, 1_023), numbers),
        states,
        *(walls, nonces),
    ),
    msg.DeviceAck: every_field(msg.DeviceAck, names, st.integers(0, 1_023), incarnations, numbers),
    msg.Opening: every_field(
        msg.Opening, upwards(GATES_MAX), ids16, walls, walls, *[st.booleans()] * 3, up_to(4, ids16)
    ),
    msg.Opened: every_field(
        msg.Opened, upwards(GATES_MAX), up_to(4, ids16), walls, walls, st.booleans(), st.booleans()
    ),
    msg.ApproachSeen: every_field(
        msg.ApproachSeen,
        every_field(
            msg.Approach,
            *(upwards(GATES_MAX), texts, st.booleans(), ids16, walls, walls, walls),
            *(st.none() | ids16, st.none() | ids16, st.booleans(), texts, names, st.booleans()),
            *(optional_walls, numbers, walls, walls),
        ),
        *(walls, walls, names, st.booleans(), st.booleans(), names),
    ),
    msg.Undecided: every_field(
        msg.Undecided, upwards(GATES_MAX), ids16, walls, walls, texts, st.booleans()
    ),
    msg.BarrierQuery: every_field(msg.BarrierQuery, upwards(GATES_MAX)),
    msg.PastAsk: every_field(msg.PastAsk, nonces, nonces, numbers),
    msg.PastChanges: every_field(
        msg.PastChanges,
        *(nonces, nonces, numbers, up_to(past.SUMMARIES_MAX, st.tuples(quarters, digests))),
        *(st.booleans(), st.booleans()),
    ),
    msg.PastWant: every_field(msg.PastWant, nonces, up_to(past.PAGE_PARTS_MAX, past_wants)),
    msg.PastPage: every_field(msg.PastPage, nonces, up_to(4, past_parts), contexts),
    msg.PastPush: every_field(msg.PastPush, nonces, up_to(4, shared_lines())),
    msg.PastAck: every_field(msg.PastAck, nonces),
    msg.PastTotalsAsk: every_field(
        msg.PastTotalsAsk,
        nonces,
        every_field(past.ReadTotals, quarters, walls, st.none() | st.tuples(quarters, names)),
    ),
    msg.PastTotals: every_field(
        msg.PastTotals,
        nonces,
        every_field(past.TotalsPage, up_to(past.PAGE_TOTALS_MAX, totals_rows), walls, digests),
        contexts,
    ),
    msg.Heartbeat: every_field(
        msg.Heartbeat,
        numbers,
        numbers,
        walls,
        numbers,
        st.booleans(),
        st.lists(
            every_field(msg.Suspicion, names, incarnations, numbers, st.booleans()), max_size=3
        ).map(tuple),
        st.none() | st.lists(st.tuples(upwards(GATES_MAX), numbers), max_size=4).map(tuple),
        st.lists(st.tuples(upwards(GATES_MAX), names), max_size=3).map(tuple),
        st.booleans(),
        st.integers(1, BEATS_EVERY_MAX),
        up_to(3, names),
        numbers,
        st.booleans(),
        st.lists(every_field(msg.Sighting, names, incarnations, numbers, numbers), max_size=3).map(
            tuple
        ),
        st.booleans(),
        st.just(0) | st.integers(-(2**38), 2**38),
        up_to(3, names),
    ),
    msg.EnterAsk: every_field(
        msg.EnterAsk,
        nonces,
        lane_values,
        numbers,
        owners,
        below(REMAINING_MS_MAX),
        optional_walls,
        up_to(HOPS_MAX, names),
    ),
    msg.EnterAnswer: every_field(msg.EnterAnswer, nonces, lane_values, owners),
    msg.DelegatedRequest: every_field(
        msg.DelegatedRequest, nonces, lane_values, below(REMAINING_MS_MAX), walls
    ),
    msg.DelegatedAnswer: every_field(msg.DelegatedAnswer, nonces, lane_values),
    old.OldEnterAsk: every_field(
        old.OldEnterAsk,
        nonces,
        st.text(max_size=64),
        upwards(GATES_MAX),
        ids16,
        numbers,
        owners,
        below(REMAINING_MS_MAX),
        fences,
        optional_walls,
        up_to(HOPS_MAX, names),
        passages,
        optional_walls,
        st.text(max_size=40),
        every_field(msg.Earlier, texts, names),
        st.text(max_size=64),
    ),
    old.OldDelegatedRequest: every_field(
        old.OldDelegatedRequest,
        nonces,
        st.sampled_from(("track", "exit", "enter", "back_out", "let_in", "pulse_gate")),
        st.text(max_size=64),
        below(2**31 - 1),
        ids16,
        below(REMAINING_MS_MAX),
        walls,
        walls,
        optional_walls,
        fences,
        passages,
        st.text(max_size=40),
        st.text(max_size=40),
        walls,
        st.text(max_size=64),
    ),
    old.OldDelegatedAnswer: every_field(
        old.OldDelegatedAnswer,
        nonces,
        codes,
        texts,
        below(2**31 - 1),
        up_to(WARNINGS_MAX, texts),
        last_dots,
        optional_walls,
        codes,
        texts,
        texts,
        st.none() | numbers,
        st.none() | owners,
        st.none() | free_spaces,
        fences,
        st.text(max_size=GROUP_LENGTH_MAX),
    ),
    old.OldEnterAnswer: every_field(
        old.OldEnterAnswer,
        nonces,
        codes,
        codes,
        numbers,
        owners,
        incarnations,
        free_spaces,
        texts,
        texts,
        st.lists(texts, max_size=3).map(tuple),
        st.text(max_size=GROUP_LENGTH_MAX),
        texts,
    ),
    msg.Goodbye: every_field(msg.Goodbye, numbers),
    msg.Delta: every_field(msg.Delta, runs),
    msg.Pull: every_field(
        msg.Pull, nonces, ids16, contexts, st.none() | contexts, st.none() | state_checksums, shares
    ),
    msg.PullReply: every_field(
        msg.PullReply,
        nonces,
        ids16,
        runs,
        st.booleans(),
        st.booleans(),
        contexts,
        st.none() | contexts,
        st.none() | state_checksums,
        shares,
        list_checksums,
    ),
    msg.Want: every_field(
        msg.Want,
        st.lists(
            st.builds(
                lambda origin, pair: (origin, *sorted(pair)), replicas, st.tuples(seqs, seqs)
            ),
            max_size=4,
        ).map(tuple),
    ),
    msg.SnapshotRequest: every_field(msg.SnapshotRequest, nonces, ids16, numbers),
    msg.SnapshotHeader: every_field(
        msg.SnapshotHeader,
        nonces,
        ids16,
        contexts,
        covers,
        times,
        event_lists,
        below(2**40),
        below(2**20),
    ),
    msg.SnapshotChunk: every_field(
        msg.SnapshotChunk,
        nonces,
        below(2**20),
        st.binary(max_size=80)
        | st.builds(bytes.__mul__, st.binary(min_size=1, max_size=60), st.integers(1, 3_000)),
    ),
    msg.SnapshotAck: every_field(msg.SnapshotAck, nonces, below(2**20)),
    msg.SnapshotTrailer: every_field(
        msg.SnapshotTrailer, nonces, below(2**20), below(2**40), state_checksums
    ),
    msg.SnapshotAbort: every_field(msg.SnapshotAbort, nonces, texts, flags),
    msg.RootQuery: every_field(msg.RootQuery, nonces),
    msg.RootAnswer: every_field(msg.RootAnswer, nonces, state_checksums, contexts, list_checksums),
}
any_message = st.one_of(*messages.values())


@st.composite
def mutated(draw: st.DrawFn, original: bytes) -> bytes:
    """The original, truncated, or with a few bytes changed, inserted or dropped."""
    damaged = bytearray(original)
    for _ in range(draw(st.integers(1, 3))):
        place = draw(st.integers(0, len(damaged)))
        match draw(st.sampled_from(("change", "insert", "drop", "cut"))):
            case "change":
                damaged[place : place + 1] = draw(st.binary(min_size=1, max_size=1))
            case "insert":
                damaged[place:place] = draw(st.binary(min_size=1, max_size=4))
            case "drop":
                del damaged[place : place + draw(st.integers(1, 4))]
            case "cut":
                del damaged[place:]
    return bytes(damaged)


def pack_record(record):
    """Pack one record as it is stored on disk."""
    (packed,) = pack_rows([record])
    return packed
