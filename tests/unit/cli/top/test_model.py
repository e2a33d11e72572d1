"""The dashboard's model: its state after each message."""

from dataclasses import replace

import pytest

from parkingd.cli.top.model import (
    BUCKET_S,
    BUCKETS,
    EVENTS_MAX,
    EventPage,
    Lost,
    Message,
    Model,
    Polled,
    after,
)
from parkingd.cli.top.reading import read, read_event
from parkingd.client import answers
from parkingd.client.answers import GateList, Majority, MemberList, Status
from parkingd.client.records import answer_of
from parkingd.formats.documents.document_values import Document, rfc3339
from tests.support.sample_documents import SHOWN
from tests.unit.cli.top.polls import NOON_MS, moment, polled, replicated


def event_page(second: float, *events: tuple[int, str, str, int], missed: int = 0) -> EventPage:
    """Events as (second, type, plate, gate)."""
    items = tuple(
        {
            "seq": at,
            "type": kind,
            "time": rfc3339(NOON_MS + then * 1_000),
            "plate": plate,
            "gate": gate,
        }
        for at, (then, kind, plate, gate) in enumerate(events, 1)
    )
    return EventPage(moment(second), items, missed)


def folded(*messages: Message) -> Model:
    model = Model()
    for message in messages:
        model = after(model, message)
    return model


# --- one poll ------------------------------------------------------------------------------------


def test_a_poll_fills_in_the_node_and_its_state() -> None:
    model = folded(polled(1, inside=3))
    assert (model.node, model.cluster, model.version) == ("gary", "default", "1.2.3")
    assert model.lot is not None
    assert (model.lot.inside, model.lot.free) == (3, 97)
    assert model.members[0].name == "gary"
    assert model.polled == moment(1)


def test_before_the_first_poll_nothing_is_known_and_nothing_is_stale() -> None:
    model = Model()
    assert model.age_s(moment(100)) is None
    assert not model.is_stale(moment(100), 1.0)
    assert model.per_minute(moment(100)) == (0, 0)
    assert model.rate("bytes_in") is None


def test_a_node_without_a_lot_has_none() -> None:
    look = polled(1, lot=None)
    model = folded(Polled(look.at, look.status, look.members, None))
    assert model.lot is None
    assert model.gates == ()


# --- cars in and out -----------------------------------------------------------------------------


def test_the_first_poll_does_not_count_as_arrivals() -> None:
    assert folded(polled(0, 50)).per_minute(moment(0)) == (0, 0)


def test_a_daemon_restart_does_not_count_as_arrivals_or_departures() -> None:
    model = folded(polled(0, 50), polled(1, 0, incarnation=2))
    assert model.per_minute(moment(1)) == (0, 0)


def test_with_events_the_flow_is_counted_and_not_guessed() -> None:
    events = event_page(2, (1, "entered", "A", 1), (1, "exited", "B", 2), (2, "entered", "C", 1))
    model = folded(event_page(0), polled(0, 10), events, polled(3, 11))
    assert model.per_minute(moment(3)) == (2, 1)


def test_cars_of_a_minute_ago_leave_the_rate_and_stay_in_the_history() -> None:
    model = folded(event_page(2, (1, "entered", "A", 1)))
    assert model.per_minute(moment(59)) == (1, 0)
    later = moment(1 + 7 * BUCKET_S)
    assert model.per_minute(later) == (0, 0)
    assert sum(came for came, _ in model.history(later)) == 1


def test_the_history_is_bounded_and_its_last_bucket_is_the_running_one() -> None:
    events = [(second, "entered", "A", 1) for second in range(0, 2 * BUCKETS * BUCKET_S, BUCKET_S)]
    model = folded(event_page(1, *events))
    history = model.history(moment(events[-1][0]))
    assert history == [(1, 0)] * BUCKETS
    assert len(model.flows) == BUCKETS


def test_the_last_car_of_a_gate_is_remembered() -> None:
    model = folded(
        event_page(3, (1, "entered", "A", 1), (2, "entered", "B", 2), (3, "exited", "C", 1))
    )
    assert {gate: (car.plate, car.direction) for gate, car in model.last_cars.items()} == {
        1: ("C", "out"),
        2: ("B", "in"),
    }


# --- events --------------------------------------------------------------------------------------


def test_events_are_kept_in_order_and_up_to_a_bound() -> None:
    first = event_page(1, *((1, "entered", f"A{n}", 1) for n in range(EVENTS_MAX)))
    model = folded(first, event_page(2, (2, "exited", "LAST", 1), missed=4))
    assert len(model.events) == EVENTS_MAX
    assert model.events[-1].plate == "LAST"
    assert (model.events_before, model.events_missed) == (1, 4)


@pytest.mark.parametrize(
    ("more", "detail"),
    [
        ({"by": "track", "empty": None, "request": "ab" * 16}, "by track"),
        ({"stay_s": 5_412}, "stay 1h"),
        ({"text": "overbooked by 3"}, "overbooked by 3"),
        ({"detail": {"owner": "joe", "epoch": 3}}, "owner joe, epoch 3"),
        ({"detail": "was ABC"}, "was ABC"),
        ({"names": ["a", "b"]}, "names a b"),
    ],
    ids=str,
)
def test_an_unknown_event_shows_its_fields(more: Document, detail: str) -> None:
    event = read_event({"seq": 7, "type": "x", "member": "joe"} | more, 5)
    assert (event.seq, event.member, event.phrase, event.at_ms) == (7, "joe", f"x: {detail}", 5)


# --- loss ----------------------------------------------------------------------------------------


def test_a_disconnection_keeps_the_data_and_its_first_timestamp() -> None:
    lost = Lost(moment(5), "gary stopped")
    model = folded(polled(1, 3), lost, Lost(moment(9), "no daemon"))
    assert model.lost == lost
    assert model.lot is not None


def test_a_poll_ends_the_disconnection() -> None:
    assert folded(polled(1), Lost(moment(2), ""), polled(3)).lost is None


@pytest.mark.parametrize(
    ("age_s", "interval_s", "stale"),
    [(2.9, 1.0, False), (3.1, 1.0, True), (12.0, 5.0, False), (13.0, 5.0, True)],
)
def test_data_is_stale_after_several_missed_polls(
    age_s: float, interval_s: float, stale: bool
) -> None:
    assert folded(polled(0)).is_stale(moment(age_s), interval_s) is stale


def test_a_lost_daemon_is_not_stale_as_well() -> None:
    assert not folded(polled(0), Lost(moment(1), "")).is_stale(moment(60), 1.0)


# --- rates ---------------------------------------------------------------------------------------


def test_rates_are_averaged_over_the_last_polls() -> None:
    model = folded(*(polled(second) for second in range(30)))
    assert model.rate("events_received") == pytest.approx(2.0)
    assert model.rate("bytes_in") == pytest.approx(500.0)
    assert len(model.samples) <= 11


def test_a_restart_resets_the_rates() -> None:
    restarted = replace(polled(0.5, incarnation=2), at=moment(52))
    model = folded(polled(50), polled(51), restarted)
    assert model.rate("bytes_in") is None


# --- reading -------------------------------------------------------------------------------------


def test_a_document_of_another_version_is_read_leniently() -> None:
    odd: Document = {"items": [{"gate": "four", "claims": 7}, "nonsense", {}], "node": "gary"}
    assert [(gate.gate, gate.claims, gate.mode) for gate in read(GateList, odd)] == [
        (0, (), "auto")
    ] * 2
    assert [member.name for member in read(MemberList, odd)] == ["", ""]
    assert read(Status, {"lot": "full"}).lot is None
    assert read_event({"time": "yesterday", "gate": "x"}, 9).at_ms == 9


@pytest.mark.parametrize("kind", ["Status", "MemberList", "GateList", "Digest", "VehicleList"])
def test_a_valid_document_is_read_as_the_python_client_reads_it(kind: str) -> None:
    (document,) = (each for each in SHOWN if each["kind"] == kind)
    assert read(getattr(answers, kind), document) == answer_of(getattr(answers, kind), document)


def test_text_that_would_move_the_cursor_is_escaped() -> None:
    (member,) = read(MemberList, {"items": [{"name": "\x1b[2Jgary\n"}]})
    assert member.name == "\\x1b[2Jgary\\n"


def test_the_largest_group_comes_first_and_ties_favour_the_connected_node() -> None:
    model = folded(replicated(moment(0), joe="a", gary="b", x="c", y="c"))
    assert [group.root for group in model.groups] == ["c", "b", "a"]
    assert model.checksum_of("joe") == "a"
    assert model.checksum_of("nobody") is None


def test_the_quorum_state_is_read_if_present() -> None:
    quorum = {"heard": True, "round_ms": 4, "behind": 2, "exits_waiting": 0}
    assert folded(polled(1, majority=quorum)).majority == Majority(**quorum)
    assert folded(polled(1)).majority is None


def test_the_end_of_a_warning_is_listed_when_it_ended_and_so_before_a_later_fault() -> None:
    page = event_page(20, (9, "entered", "A", 1), (19, "member_dead", "", 0))
    model = after(after(Model(), page), event_page(20, (20, "warning_ended", "", 0)))
    assert [(it.type, (it.at_ms - NOON_MS) // 1_000) for it in model.events] == [
        ("entered", 9),
        ("warning_ended", 10),
        ("member_dead", 19),
    ]
