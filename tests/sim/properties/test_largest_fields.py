"""A field has one limit, the one that its layout declares: no limit of the unpacker or of a frame
refuses a value that the layout accepts."""

from collections.abc import Iterator
from typing import Any

import pytest

from parkingd.core.events import kinds as ev
from parkingd.core.events.records import Listed
from parkingd.core.events.terms import BookedPeriod
from parkingd.protocol.identity.handover import ITEMS_MAX
from parkingd.protocol.values import limits
from parkingd.protocol.values.addresses import PORT_MAX
from parkingd.protocol.wire import (
    codec,
    event_arrays,
    message_arrays,
    previous_release,
    report_arrays,
    reports,
)
from parkingd.protocol.wire import messages as msg
from tests.sim.properties import wire_samples as samples
from tests.sim.properties.largest_values import (
    WIDEST,
    Path,
    largest,
    parts_of,
    paths_in,
    replaced,
    value_at,
)
from tests.sim.properties.wire_samples import CAUSE, CONTEXT, LOT, OTHER, WALL_MS

pytestmark = pytest.mark.slow

LAYOUTS = {
    it.cls: it
    for table in (message_arrays, event_arrays, report_arrays)
    for it in table.LAYOUTS.values()
    if it is not previous_release.REPORT  # It cuts long texts, and has tests of its own.
}

SAMPLES = (
    *samples.MESSAGES,
    *samples.LATER.values(),
    *samples.STATES,
    *samples.BODIES,
    *samples.LATER_BODIES.values(),
    msg.ApproachSeen(msg.Approach(2, "AB13", True, CAUSE, 5, 5, 5, rear_passage=LOT), 8, WALL_MS),
    msg.Pull(12, LOT, CONTEXT, CONTEXT, None),
    ev.Correction("AB12", (), "AB13", 1, CAUSE, CAUSE, WALL_MS, "ab 13"),
    ev.Listing(
        "AB12", ev.ACCESS_ALLOWED, terms=samples.TERMS._replace(booking=BookedPeriod("a", 1, 2))
    ),
    ev.Setting("admission", "local", None, old="strong"),
    ev.Seal(OTHER, 300, ()),
)

UNDECLARED = {"Enter.later", "Correction.later", "Terms.unknown"}
"""The fields that keep what a later version has appended. Only the size of an event bounds them."""

BATCHES = {
    *(msg.Delta, msg.PullReply, msg.SnapshotHeader, msg.Handover),
    *(msg.PastWant, msg.PastPage, msg.PastPush),
}
"""The messages whose sender decides how many items it puts into one."""
WITH_INTERVALS = {msg.Hello, msg.Refused, msg.Pull, msg.RootAnswer, msg.Unreachable, ev.Seal}
"""The limits of intervals depend on other fields: they lie above ``upto``, and all origins of a
context share `INTERVALS_TOTAL_MAX`."""


def sent_and_received(value: Any) -> Any:
    """The message, the body of an event or the content of a report, after its way to another
    node."""
    if isinstance(value, reports.State):
        return sent_and_received(msg.DeviceReport("gary", 1, 3, 8, 5, value)).state
    if type(value) not in message_arrays.KIND_OF:
        packed = codec.pack_event(ev.Event(1, 1, 1, value))
        return codec.unpack_event_untrusted(1, 1, packed).body
    name = "n" * limits.NAME_LENGTH_MAX
    frame = codec.encode(value, cluster=name, name=name, replica=OTHER, incarnation=WALL_MS)
    return codec.decode_untrusted(frame, cluster=name).message


def filled_paths(value: Any) -> list[Path]:
    return [it for it in paths_in(value) if value_at(value, it) not in (None, ())]


def fields_of(cls: type) -> Iterator[tuple[Any, Path]]:
    """Each path of a class, with the last sample that has a value there."""
    found = {path: it for it in SAMPLES if type(it) is cls for path in filled_paths(it)}
    return ((sample, path) for path, sample in found.items())


def all_at_largest(cls: type) -> Any:
    """A value of this class whose fields are all at their largest. The arrays grow last."""
    value = next(it for it in SAMPLES if type(it) is cls)
    for sample, path in fields_of(cls):
        if len(path) == 1:
            value = replaced(value, path, value_at(sample, path))
    for path in sorted(filled_paths(value), key=lambda it: type(value_at(value, it)) is tuple):
        value = largest(LAYOUTS[cls], value, path)
    return value


def test_the_samples_have_a_value_in_every_field() -> None:
    declared, filled = set(), set()
    for sample in SAMPLES:
        for record in (value_at(sample, it) for it in ((), *paths_in(sample))):
            for field, value in parts_of(record).items():
                if isinstance(field, str):
                    declared.add(f"{type(record).__name__}.{field}")
                    if value not in (None, ()):
                        filled.add(f"{type(record).__name__}.{field}")
    assert {type(it) for it in SAMPLES} == LAYOUTS.keys()
    assert declared - filled == UNDECLARED


def test_the_search_finds_the_declared_limits() -> None:
    hello = samples.MESSAGES[0]

    def limit(*path: str | int) -> Any:
        return value_at(largest(LAYOUTS[msg.Hello], hello, path), path)

    assert limit("version") == WIDEST * limits.TEXT_LENGTH_MAX
    assert limit("peers", 0, "port") == PORT_MAX
    assert len(limit("peers")) == limits.HELLO_PEERS_MAX
    assert len(limit("context")) == limits.REPLICAS_MAX
    assert len(limit("context", 0, 2)) == limits.INTERVALS_MAX


@pytest.mark.parametrize("cls", LAYOUTS, ids=lambda it: it.__name__)
def test_each_field_arrives_at_its_largest(cls: type) -> None:
    for sample, path in fields_of(cls):
        value = largest(LAYOUTS[cls], sample, path)
        assert sent_and_received(value) == value, path


@pytest.mark.parametrize(
    "cls", [it for it in LAYOUTS if it not in BATCHES | WITH_INTERVALS], ids=lambda it: it.__name__
)
def test_all_fields_arrive_at_their_largest_together(cls: type) -> None:
    value = all_at_largest(cls)
    assert sent_and_received(value) == value


def test_a_full_handover_of_the_largest_settings_or_listed_plates_arrives() -> None:
    listing = all_at_largest(ev.Listing)
    fields = (listing.plate, listing.access, listing.until, listing.group, listing.reason)
    listed = Listed(1, OTHER, samples.TIME, *fields, listing.terms)
    setting = ev.Event(OTHER, 1, samples.TIME, all_at_largest(ev.Setting))
    for handover in (
        msg.Handover(1, LOT, codec.pack_records([listed] * ITEMS_MAX), ()),
        msg.Handover(1, LOT, codec.pack_records([]), codec.pack_metadata([setting] * ITEMS_MAX)),
    ):
        assert sent_and_received(handover) == handover
