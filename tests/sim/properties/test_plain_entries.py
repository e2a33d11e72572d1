"""The batch fast paths for entries give the same result as processing them one by one."""

import msgpack
import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from parkingd.carpark.api.commands import ImportRows
from parkingd.carpark.api.list_arguments import ImportRow
from parkingd.carpark.api.outcomes import ImportResult
from parkingd.core.events.erased import erased_key
from parkingd.core.events.kinds import Enter, Event, Exit
from parkingd.core.state.lot_state import stay_of
from parkingd.core.time.hybrid import from_ms
from parkingd.core.time.ids import Now
from parkingd.errors import WireError
from parkingd.protocol.api.effects import StoredState
from parkingd.protocol.api.settings import NodeSettings
from parkingd.protocol.context.journal import MORE, Journal, count_change
from parkingd.protocol.replica.durability import DiskState
from parkingd.protocol.replica.replica import Replica
from parkingd.protocol.wire import codec
from parkingd.protocol.wire.event_arrays import KIND_ENTER
from parkingd.protocol.wire.messages import Run
from parkingd.protocol.wire.plain_entries import PlainEntries
from tests.sim.properties.strategies import (
    bodies,
    gates,
    ids16,
    optional_walls,
    plates,
    raws,
    times,
)
from tests.support.scripted import Box, Stage

pytestmark = pytest.mark.slow

ORIGIN, OTHER = 5, 6

nothing = st.just(())
groups = st.sampled_from([(), ("", "staff"), ("", "Gäste"), ("", "")])
plain = st.builds(
    Enter,
    plates,
    gates,
    st.none() | ids16,
    nothing,
    raws,
    optional_walls,
    st.integers(0, 7),
    groups,
)
packed_plain = st.builds(
    lambda time, body: codec.pack_event(Event(ORIGIN, 1, time, body)), times, plain
)
packed_any = st.builds(
    lambda time, body: codec.pack_event(Event(ORIGIN, 1, time, body)),
    times,
    st.one_of(*bodies.values()),
)


def one_by_one(packed: list[bytes]) -> list[Event] | None:
    try:
        return [codec.unpack_event_untrusted(ORIGIN, 1 + n, each) for n, each in enumerate(packed)]
    except WireError:
        return None


@settings(max_examples=200, deadline=None)
@given(st.lists(packed_plain, min_size=1, max_size=12))
def test_batch_decoding_of_plain_entries_equals_single_decoding(packed: list[bytes]) -> None:
    entries = codec.unpack_entries_untrusted(ORIGIN, 1, packed)
    assert entries is not None
    assert list(entries) == one_by_one(packed)
    assert entries.stays == list(map(stay_of, entries))
    assert codec.pack_entries(entries) == packed


@pytest.mark.parametrize("flags", [0, 2, 8, True, None])
@pytest.mark.parametrize("covers", [(), (0, 1), 0])
def test_a_batch_of_uniform_entries_is_validated_too(flags, covers):
    packed = [msgpack.packb((KIND_ENTER, 1, "A1", 1, None, covers, None, None, flags))] * 4
    entries = codec.unpack_entries_untrusted(ORIGIN, 1, packed)
    if covers == () and flags in (0, 2):
        assert list(entries) == one_by_one(packed)
    else:
        assert entries is None


@pytest.mark.parametrize("later", [("",), ("ann",), ("ann", "staff"), ("", {}), ("", "staff", 1)])
def test_an_entry_with_other_appended_fields_than_a_group_is_not_plain(later):
    packed = msgpack.packb((KIND_ENTER, 1, "A1", 1, None, (), None, None, 0, *later))
    assert codec.unpack_entries_untrusted(ORIGIN, 1, [packed]) is None


@settings(max_examples=200, deadline=None)
@given(
    st.lists(packed_plain, max_size=3),
    packed_any | st.binary(max_size=60) | packed_plain.map(lambda whole: whole[:-1]),
    st.lists(packed_plain, max_size=3),
)
def test_other_and_malformed_events_fall_back_to_single_decoding(
    before: list[bytes], other: bytes, after: list[bytes]
) -> None:
    packed = [*before, other, *after]
    entries = codec.unpack_entries_untrusted(ORIGIN, 1, packed)
    assert entries is None or list(entries) == one_by_one(packed)


# --- applied ---------------------------------------------------------------------------------

few_plates = st.sampled_from(("A1", "B2", "C3", "Ä4", "D5", "E6", "F7", "G8"))
few_causes = st.none() | st.sampled_from([bytes([n]) * 16 for n in range(12)])
known = st.one_of(
    st.builds(lambda plate, cause: Enter(plate, 1, cause), few_plates, few_causes),
    st.builds(
        lambda plate, covers: Exit(plate, 1, None, tuple((ORIGIN, seq) for seq in covers)),
        few_plates,
        st.lists(st.integers(1, 30), max_size=2),
    ),
)
entered = st.builds(
    Enter,
    few_plates,
    st.integers(1, 3),
    few_causes,
    st.just(()),
    st.none() | st.just("a 1"),
    st.none(),
    st.integers(0, 3),
    groups,
)
erased = entered.map(lambda body: body._replace(plate=erased_key(body.plate)))


def replica_with(events: list[Event]) -> Replica:
    replica = Replica(
        NodeSettings(name="x", cluster="y", port=1, pub_port=2), StoredState(1, 1, True)
    )
    for event in events:
        replica.apply_run(Run(OTHER, event.seq, (codec.pack_event(event),)))
    return replica


@settings(max_examples=200, deadline=None)
@given(
    st.lists(st.tuples(st.integers(1, 60), known), max_size=8),
    st.lists(st.tuples(st.integers(1, 60), entered), min_size=8, max_size=20),
    st.integers(0, 7),
)
def test_applying_a_run_of_entries_equals_applying_each_event(
    before: list[tuple[int, Enter | Exit]], run: list[tuple[int, Enter]], overlap: int
) -> None:
    held = [Event(OTHER, n, from_ms(time), body) for n, (time, body) in enumerate(before, 1)]
    packed = [
        codec.pack_event(Event(ORIGIN, n, from_ms(time), body))
        for n, (time, body) in enumerate(run, 1)
    ]
    at_once, one_by_one = replica_with(held), replica_with(held)
    for replica in (at_once, one_by_one):
        replica.apply_run(Run(ORIGIN, 1, tuple(packed[:overlap])))
    fresh = at_once.apply_run(Run(ORIGIN, 1, tuple(packed)))
    assert isinstance(fresh, PlainEntries)
    assert not at_once.apply_run(Run(ORIGIN, 1, tuple(packed)))
    alone = [one_by_one.apply_run(Run(ORIGIN, n, (each,))) for n, each in enumerate(packed, 1)]
    assert list(fresh) == [event for events in alone for event in events]
    assert at_once.state.stays.records() == one_by_one.state.stays.records()
    for name in ("requests", "early", "conflicts", "visible_count", "stay_count", "sums"):
        assert getattr(at_once.state.stays, name) == getattr(one_by_one.state.stays, name), name
    assert at_once.state.checksum() == one_by_one.state.checksum()
    assert at_once.state.clock.last == one_by_one.state.clock.last
    assert list(at_once.log.entries()) == list(one_by_one.log.entries())
    assert DiskState(at_once).take_batch() == DiskState(one_by_one).take_batch()


@settings(max_examples=100, deadline=None)
@given(st.lists(st.tuples(st.integers(1, 99_000), entered | erased), min_size=4, max_size=8))
def test_plain_entries_produce_the_same_journal_lines_as_their_events(run):
    replicas = replica_with([]), replica_with([])
    at_once, one_by_one = (
        Journal(it, DiskState(it), "x", 7, lambda _: 1_000, lambda: True) for it in replicas
    )
    packed = [codec.pack_event(Event(ORIGIN, 1, from_ms(time), body)) for time, body in run]
    entries, _ = (it.apply_run(Run(ORIGIN, 1, tuple(packed))) for it in replicas)
    assert isinstance(entries, PlainEntries)
    at_once.events([entries], Now(0, 1_000))
    one_by_one.events([list(entries)], Now(0, 1_000))
    assert at_once.take() == one_by_one.take()


# --- recorded --------------------------------------------------------------------------------

rows = st.lists(
    st.tuples(
        st.sampled_from([f"K{n}" for n in range(14)] + ["k 3", "unknown", "?", "Ä4"]),
        st.integers(1, 5),
        st.none() | st.integers(-9_000, 9_000),
        st.integers(0, 40),
        st.sampled_from((None, None, None, -5_000, -100)),
    ),
    min_size=1,
    max_size=30,
)


def journal_of(box: Box) -> tuple[list[tuple[object, ...]], int]:
    """The journal's lines and their total change of the number of cars inside. Which line carries a
    correction of that number depends on the batching.
    """
    lines = [
        (it.type, it.plate, it.gate, it.request, [each for each in it.detail if each[0] != MORE])
        for it in box.journal
    ]
    return lines, sum(map(count_change, box.journal))


@settings(max_examples=30, deadline=None)
@given(rows)
@example([("unknown", 3, None, 0, -5_000), ("unknown", 3, None, 1, -5_000)])
@example([("unknown", 3, -9_000, 0, -5_000), ("unknown", 3, None, 1, -5_000)])
def test_importing_a_batch_equals_importing_row_by_row(
    drawn: list[tuple[str, int, int | None, int, int | None]],
) -> None:
    boxes = []
    for size in (len(drawn), 1):
        stage = Stage()
        (box,) = stage.found("ann", spaces=10, gates=4)
        now_ms = box.now.wall_ms
        made = [
            ImportRow(
                line,
                plate,
                gate,
                None if since is None else now_ms + since,
                bytes([request]) * 16,
                None if left is None else now_ms + left,
            )
            for line, (plate, gate, since, request, left) in enumerate(drawn, 1)
        ]
        results = [
            box.ask(ImportRows(tuple(made[at : at + size])), ImportResult)
            for at in range(0, len(made), size)
        ]
        boxes.append(
            (box, sum(it.accepted for it in results), [f for it in results for f in it.failed])
        )
    (at_once, *results), (row_by_row, *others) = boxes
    assert results == others
    assert journal_of(at_once) == journal_of(row_by_row)
    assert at_once.node.state.checksum() == row_by_row.node.state.checksum()
