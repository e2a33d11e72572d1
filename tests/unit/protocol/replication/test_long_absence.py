"""A member is away for longer than tombstones are kept: nothing grows, and no car comes back."""

from itertools import count

import pytest

from parkingd.carpark.api.commands import ForgetMember, Remove
from parkingd.carpark.api.outcomes import Change
from parkingd.protocol.api.settings import DAY_MS
from parkingd.protocol.replica.absences import META_ABSENCES, Absences
from parkingd.protocol.replica.saved_cells import SavedCells
from parkingd.protocol.replication import tombstone_collector
from parkingd.protocol.wire.messages import Delta, PullReply
from tests.support.scripted import Box, Stage

TOMBSTONES_MAX = 10
EVENTS_MAX = 8
RETRIED = b"r" * 16


class Lot:
    """Node a stays, and b is cut off."""

    def __init__(self, *others: str) -> None:
        self.stage = Stage()
        self.boxes = self.stage.found("a", "b", *others, absent_log_events_max=EVENTS_MAX)
        self.a, self.b = self.boxes[:2]
        self._numbers = count()
        self.stage.partition("b")

    def pass_days(self, days: int) -> None:
        self.stage.pass_ms(4_000)
        self.stage.mono_ms += days * DAY_MS
        self.stage.pass_ms(4_000)

    def visit(self, plate: str) -> None:
        self.a.track(plate)
        self.a.exit(plate)

    def pass_a_month(self) -> None:
        """New cars come and leave, and their tombstones expire."""
        self.pass_days(2)
        for _ in range(2 * TOMBSTONES_MAX):
            self.visit(f"V{next(self._numbers)}")
        self.pass_days(31)

    def reunite(self) -> set[str]:
        """The cars inside, on which all nodes agree without a repair."""
        self.stage.heal()
        self.stage.pass_ms(15_000)
        assert len({box.node.state.checksum() for box in self.boxes}) == 1
        assert not any(box.has_logged("replicas_differ") for box in self.boxes)
        return set(filter(self.a.shown, self.a.node.state.stays.plates()))


@pytest.fixture(autouse=True)
def small_cap(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tombstone_collector, "ABSENT_TOMBSTONES_MAX", TOMBSTONES_MAX)


def restart(box: Box) -> None:
    box.kill()
    box.start(knows=["b"])


def test_tombstones_and_log_stay_at_their_caps_also_if_the_waiting_node_restarts() -> None:
    lot = Lot()
    for _ in range(3):
        lot.pass_a_month()
        stays = lot.a.node.state.stays
        assert (
            stays.tombstone_count == sum(map(len, stays.tombstone_order.values())) == TOMBSTONES_MAX
        )
        assert lot.a.node._shared.replica.log.count == EVENTS_MAX
        restart(lot.a)


def test_no_tombstone_is_dropped_before_it_has_expired() -> None:
    lot = Lot()
    lot.pass_days(40)
    for number in range(2 * TOMBSTONES_MAX):
        lot.visit(f"V{number}")
    lot.pass_days(29)
    assert lot.a.node.state.stays.tombstone_count == 2 * TOMBSTONES_MAX


def test_a_member_that_returns_within_a_day_needs_no_snapshot() -> None:
    lot = Lot()
    for number in range(EVENTS_MAX):
        lot.visit(f"V{number}")
    lot.stage.pass_ms(10_000)
    lot.reunite()
    assert len(lot.b.lines("exited")) == EVENTS_MAX


def test_what_only_the_absent_member_recorded_survives_its_return() -> None:
    lot = Lot()
    lot.b.receive_events(lot.a, lot.a.track("LEFT1"), lot.a.track("LEFT2"))
    lot.b.exit("LEFT1")
    lot.a.exit("LEFT2")
    plates = {f"K{number}" for number in range(2 * EVENTS_MAX)}  # Its own log is cut too.
    for plate in sorted(plates):
        lot.b.track(plate)
    lot.pass_a_month()
    assert lot.reunite() == plates


@pytest.mark.parametrize("visits", [0, 3])
@pytest.mark.parametrize("end", ["unmatched exit", "exit", "removal"])
def test_a_car_whose_entry_is_with_the_absent_member_stays_out(end: str, visits: int) -> None:
    lot = Lot()
    lot.b.track("KA1", RETRIED)
    if end != "unmatched exit":
        lot.a.track("KA1", RETRIED)
    lot.pass_days(50)
    if end == "removal":
        lot.a.submit(Remove("KA1", None, None))
    else:
        lot.a.exit("KA1")
    restart(lot.a)
    for _ in range(visits):
        lot.pass_days(1)
        lot.visit("KA1")
    lot.pass_days(1)
    assert len(lot.a.node.state.stays.tombstones_of("KA1")) <= 2
    lot.pass_a_month()
    assert lot.a.node.state.stays.tombstone_count == TOMBSTONES_MAX
    assert lot.reunite() == set()
    assert not lot.a.node.state.stays.tombstone_count


def test_a_second_absent_member_pins_tombstones_until_its_entries_have_arrived() -> None:
    lot = Lot("c")
    stage, (a, b, c) = lot.stage, lot.boxes
    b.kill()
    lot.pass_days(5)
    stage.partition("c")
    entry = c.track("KA1", RETRIED)
    a.track("KA1", RETRIED)
    a.exit("KA1")
    for number in range(TOMBSTONES_MAX):
        a.exit(f"U{number}")
    lot.pass_a_month()
    stage.holds = (PullReply, Delta)
    stage.heal()
    stage.pass_ms(15_000)
    a.receive_events(c, entry)
    assert not a.shown("KA1")
    stage.release()
    lot.boxes.remove(b)
    assert lot.reunite() == set()
    assert not a.node.state.stays.tombstones_of("KA1")


def test_nodes_converge_if_a_dropped_tombstone_would_have_ended_a_stay_with_a_missed_exit() -> None:
    lot = Lot("c")
    lot.b.track("KA1")
    lot.pass_days(5)
    lot.visit("KA1")
    lot.pass_a_month()
    assert lot.reunite() == {"KA1"}


def test_forgetting_the_member_ends_its_absence() -> None:
    lot = Lot()
    lot.pass_days(2)
    absences = lot.a.node._shared.replica.absences
    assert list(absences.since_ms) == ["b"]
    lot.a.ask(ForgetMember("b"), Change)
    lot.stage.pass_ms(2_000)
    assert not absences.since_ms


@pytest.mark.parametrize("value", [b"\xff", b"7", b'[["b", null]]'])
def test_an_unreadable_value_holds_no_absence(value: bytes) -> None:
    assert Absences(SavedCells({META_ABSENCES: value})).since_ms == {}


def test_the_tombstones_of_an_exit_loop_do_not_wait_for_an_absent_member() -> None:
    lot = Lot()
    lot.pass_days(2)
    for _ in range(2 * TOMBSTONES_MAX):
        lot.a.exit("NO_PLATE")
    lot.pass_days(31)
    assert lot.a.node.state.stays.tombstone_count == TOMBSTONES_MAX
