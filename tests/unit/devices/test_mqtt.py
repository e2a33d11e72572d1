"""The parts of the MQTT adapter that need no broker. `tests/system/mqtt` has the others."""

import json

import pytest

from parkingd.client.answers import JournalEvent
from parkingd.client.records import answer_of
from parkingd.devices.mqtt.decisions import LastDecisions
from parkingd.devices.mqtt.events import REMEMBERED_MAX, PendingEvents
from parkingd.devices.mqtt.topics import matches
from parkingd.errors import ConfigError
from parkingd.formats.cameras.tables import read_cameras


def event(seq: int, kind: str = "entered", **more: object) -> dict[str, object]:
    return {"seq": seq, "time": f"2026-01-01T00:00:{seq % 60:02}Z", "type": kind, **more}


def read(events) -> list[JournalEvent]:
    return [answer_of(JournalEvent, it) for it in events]


@pytest.mark.parametrize(
    ("topic_filter", "found"),
    [("a/b", "a/b"), ("a/+", "a/b a/"), ("a/#", "a a/b a/ a/b/c"), ("+/b/+", "a/b/c")],
)
def test_a_filter_matches_as_the_standard_says(topic_filter: str, found: str) -> None:
    topics = ("a", "a/b", "a/", "a/b/c", "ab")
    assert [it for it in topics if matches(topic_filter, it)] == found.split()


@pytest.mark.parametrize("topic", ["", "a/#/b", "a+", "a/b#", "a\0", "$share/group/a", 7])
def test_a_camera_with_an_invalid_filter_is_refused(topic: object) -> None:
    table = {"format": "frigate", "gate": 1, "direction": "in", "topic": topic}
    with pytest.raises(ConfigError, match="topic"):
        read_cameras({"north": table}, "a test")


def test_the_records_of_one_reading_at_two_nodes_are_one_message() -> None:
    pending = PendingEvents(has_plates=True)
    pending.add(read([event(1, request="r", dot=["a", 1]), event(2, request="r", dot=["b", 1])]))
    assert len(pending.take(is_publisher=True)) == 1


def test_a_successor_publishes_only_what_the_broker_has_not_had() -> None:
    first, second = PendingEvents(has_plates=False), PendingEvents(has_plates=False)
    events = [event(n, dot=["a", n]) for n in range(1, 5)]
    first.add(read(events))
    messages = first.take(is_publisher=True)
    second.on_message(json.dumps(messages[1]).encode())  # Before its own journal has it.
    second.add(read([*events, event(5, "warning"), event(6, "denied")]))
    second.on_message(json.dumps(messages[2]).encode())
    second.leave_to_publisher(before=str(events[1]["time"]))
    assert [it["type"] for it in second.take(is_publisher=False)] == ["denied"]
    assert second.take(is_publisher=True)[:-1] == messages[3:]


def test_no_text_that_may_hold_a_plate_is_published() -> None:
    pending = PendingEvents(has_plates=False)
    texts = dict.fromkeys(("plate", "text", "was", "like", "read_as", "reason", "new"), "KA1")
    pending.add(read([event(1, "corrected", gate=2, **texts), event(2, "denied", reason="full")]))
    corrected, denied = pending.take(is_publisher=True)
    assert (set(corrected), denied["reason"]) == ({"id", "type", "time", "gate"}, "full")


def car(second: int, plate: str, kind: str = "admitted", **more: object) -> dict[str, object]:
    return event(second, kind, gate=1, plate=plate) | more


FORGET = event(2, "action", verb="forget_plate")
LAST_PLATES = {
    "a late event": ([car(2, "B"), car(1, "A")], "B"),
    "a clock that was ahead": ([car(1, "A", time="2999-01-01T00:00:00Z"), car(2, "B")], "B"),
    "a correction": ([car(1, "A"), car(2, "B", "corrected", was="A")], "B"),
    "the correction of another car": ([car(1, "A"), car(2, "B", "corrected", was="C")], "A"),
    "forget": ([car(1, "A"), FORGET], None),
    "an event that forget has overtaken": ([FORGET, car(1, "A")], None),
    "a car after forget": ([FORGET, car(3, "A")], "A"),
    "a snapshot": ([car(1, "A"), event(2, "snapshot_joined")], None),
    "junk": ([[], 7, FORGET | {"time": 7}, car(1, "A"), car(2, "B", gate=10**9), {}], "A"),
}


@pytest.mark.parametrize(("events", "plate"), LAST_PLATES.values(), ids=LAST_PLATES)
def test_the_last_plate_of_a_gate_after(events: list[object], plate: str | None) -> None:
    decisions = LastDecisions()
    for each in events:
        decisions.on_message(json.dumps(each).encode())
    assert {n: it["plate"] for n, it in decisions.by_gate.items()} == {1: plate}


def test_pending_events_are_bounded() -> None:
    pending = PendingEvents(has_plates=False)
    pending.add(read(event(n) for n in range(REMEMBERED_MAX + 10)))
    assert len(pending.take(is_publisher=True)) == REMEMBERED_MAX
