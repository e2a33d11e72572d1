"""The rule `share`: a node reserves a share of the free spaces for each unreachable member."""

from functools import partial
from hashlib import blake2b
from itertools import count

import pytest

from parkingd.carpark.api.commands import ForgetMember, Leave, ReadLot, SetRule, SetSpaces
from parkingd.carpark.api.outcomes import Change, Lot
from parkingd.protocol.api.facts import LinkFailure
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.wire.messages import Pull, Unreachable
from tests.support.scripted import PORT, PUB_PORT, Box, Stage
from tests.support.watching import ask_in, decision, serves, state, wait_until, warns

SPACES = 30


def sharing(stage: Stage, *names: str) -> list[Box]:
    """Start these nodes in one lot with `SPACES` spaces and the rule `share`."""
    boxes = stage.found(*names, spaces=SPACES, gates=6)
    boxes[0].ask(SetRule("apart", "share", None), Change)
    stage.pass_ms(1_000)
    return boxes


def reserved(box: Box) -> dict[str, int]:
    """The spaces that this node reserves, by member."""
    return dict(box.ask(ReadLot(), Lot).kept)


def arrive(stage: Stage, *boxes: Box, cars: int = 60) -> int:
    """Send ``cars`` requests to each of these nodes in turn; return how many were admitted."""
    admitted = 0
    for number in range(cars):
        handles = [
            (box, ask_in(box, plate, min(serves(box)), blake2b(plate.encode()).digest()[:16]))
            for box in boxes
            for plate in [f"{box.name}{stage.mono_ms}X{number}"]
        ]
        wait_until(stage, lambda: all(box.answer(handle) for box, handle in handles))  # noqa: B023
        admitted += sum(decision(box, handle).decision == "admitted" for box, handle in handles)
    return admitted


@pytest.mark.slow
@pytest.mark.parametrize("names", [("a", "b"), ("a", "b", "c"), ("a", "b", "c", "d", "e")])
def test_a_partition_overbooks_by_at_most_one_car_per_owner(
    names: tuple[str, ...],
) -> None:
    stage = Stage()
    boxes = sharing(stage, *names)
    inside = arrive(stage, *boxes, cars=2)
    stage.pass_ms(10_000)  # By then all admissions are acknowledged.
    stage.partition("a")
    stage.pass_ms(4_000)
    inside += arrive(stage, *boxes)
    assert SPACES - len(boxes) <= inside <= SPACES + len(boxes)
    stage.heal()
    wait_until(stage, lambda: not any(map(reserved, boxes)))
    assert {box.ask(ReadLot(), Lot).inside for box in boxes} == {inside}


@pytest.mark.slow
def test_free_spaces_reported_by_a_member_that_changes_sides_are_shared_too() -> None:
    stage = Stage()
    boxes = sharing(stage, "a", "b", "c")
    a, b, c = boxes
    full_lot(stage, c)
    stage.partition("a")
    stage.pass_ms(4_000)
    assert arrive(stage, a, cars=3) <= 1
    for number in range(20):
        c.exit(f"KC{number}")
    stage.pass_ms(5_000)
    stage.heal()
    stage.partition("c")
    wait_until(stage, lambda: a.ask(ReadLot(), Lot).free >= 19)
    stage.pass_ms(4_000)
    assert 20 - len(boxes) <= arrive(stage, a, b, c, cars=30) <= 20 + len(boxes)


def test_without_the_rule_each_side_fills_the_lot() -> None:
    stage = Stage()
    boxes = stage.found("a", "b", spaces=SPACES)
    stage.partition("a")
    stage.pass_ms(4_000)
    assert arrive(stage, *boxes) == 2 * SPACES
    assert reserved(boxes[0]) == {}


def test_a_denial_names_the_silent_member_and_decommissioning_releases_its_share() -> None:
    stage = Stage()
    a, b = sharing(stage, "a", "b")
    stage.partition("b")
    stage.pass_ms(4_000)
    assert reserved(a) == {"b": 15}
    arrive(stage, a, cars=20)
    response = decision(a, ask_in(a, "LATE", min(serves(a))))
    assert (response.decision, response.reason, response.free) == ("denied", "full", 15)
    assert response.hint == "15 spaces are kept for b, which is unreachable"
    assert warns(a, WarningKind.SPACES_RESERVED, name="b")
    a.ask(ForgetMember("b"), Change)
    stage.pass_ms(1_000)
    assert reserved(a) == {}
    assert not warns(a, WarningKind.SPACES_RESERVED)
    assert arrive(stage, a, cars=20) == 15
    assert b.runs


def leave(stage: Stage, *boxes: Box) -> None:
    """Stop these nodes gracefully, at the same moment."""
    stage.auto_deliver = False
    for box in boxes:
        box.submit(Leave(), 10_000)
    stage.auto_deliver = True
    wait_until(stage, lambda: not any(box.runs for box in boxes))
    stage.pass_ms(2_000)


def restart_apart(stage: Stage, *groups: list[Box]) -> None:
    """Partition each group from all other nodes, and start its nodes."""
    for group in groups:
        stage.partition(*(box.name for box in group))
    for group in groups:
        for box in group:
            box.start()
    stage.pass_ms(8_000)


def test_a_killed_member_keeps_its_share_for_a_restart_in_a_partition() -> None:
    stage = Stage()
    a, b, c = sharing(stage, "a", "b", "c")
    a.kill()
    stage.pass_ms(3_000)
    assert arrive(stage, b, c, cars=15) in (20, 21)
    restart_apart(stage, [a])
    assert arrive(stage, a, cars=15) == 10


@pytest.mark.slow
def test_a_member_that_said_goodbye_has_no_share_until_it_reaches_a_member() -> None:
    stage = Stage()
    a, b, c = sharing(stage, "a", "b", "c")
    leave(stage, a)
    assert reserved(b) == reserved(c) == {}
    restart_apart(stage, [a])
    assert reserved(a) == {"b": 15, "c": 15}
    assert arrive(stage, a, cars=3) == 0
    stage.heal()
    wait_until(stage, lambda: not reserved(a) and not b.node._shared.goodbyes())
    restart_apart(stage, [a])
    assert arrive(stage, a, cars=15) == 10
    assert not a.lines("setting_changed")[1:]


@pytest.mark.slow
def test_a_goodbye_is_known_after_a_restart_and_to_a_member_that_joins_later() -> None:
    stage = Stage()
    a, b, c = sharing(stage, "a", "b", "c")
    leave(stage, a)
    b.start()
    c.start()
    d = stage.box("d", 4).start(knows=["b"])
    stage.pass_ms(8_000)
    assert [reserved(box) for box in (b, c, d)] == [{}, {}, {}]
    assert list(d.node._shared.goodbyes()) == ["a"]


@pytest.mark.slow
@pytest.mark.parametrize("is_simultaneous", [False, True])
def test_after_all_said_goodbye_exactly_one_node_has_the_spaces(is_simultaneous: bool) -> None:
    stage = Stage()
    boxes = sharing(stage, "a", "b", "c")
    for group in [boxes] if is_simultaneous else [[box] for box in boxes]:
        leave(stage, *group)
    restart_apart(stage, *([box] for box in boxes))
    assert sorted(arrive(stage, box, cars=35) for box in boxes) == [0, 0, SPACES]


def test_two_members_that_said_goodbye_cannot_give_each_other_a_share() -> None:
    stage = Stage()
    a, b, _ = sharing(stage, "a", "b", "c")
    leave(stage, a, b)
    restart_apart(stage, [a, b])
    assert arrive(stage, a, b, cars=3) == 0


@pytest.mark.slow
@pytest.mark.parametrize("is_restarted", [False, True])
@pytest.mark.parametrize("is_simultaneous", [False, True])
def test_a_new_node_and_a_member_without_a_share_cannot_give_each_other_one(
    *, is_simultaneous: bool, is_restarted: bool
) -> None:
    """Seed 797743."""
    stage = Stage()
    boxes = sharing(stage, "a", "b")
    for group in [boxes] if is_simultaneous else [[box] for box in boxes]:
        leave(stage, *group)
    restart_apart(stage, *([box] for box in boxes))
    holder, waiting = sorted(boxes, key=lambda box: len(reserved(box)))
    assert arrive(stage, holder, cars=20) == 20
    holder.kill()
    stage.heal()
    new = stage.box("c", 3).start(knows=[waiting.name])
    stage.pass_ms(8_000)
    assert warns(new, WarningKind.AWAITING_SHARE, names=holder.name)
    if is_restarted:
        new.kill()
        new.start()
        stage.pass_ms(8_000)
    assert arrive(stage, waiting, new, cars=3) == 0
    holder.start()
    stage.pass_ms(10_000)
    assert arrive(stage, waiting, new, cars=8) == SPACES - 20


@pytest.mark.slow
def test_a_member_that_says_goodbye_on_one_side_and_returns_on_the_other_adds_no_spaces() -> None:
    stage = Stage()
    a, b, c = sharing(stage, "a", "b", "c")
    stage.partition("c")
    stage.pass_ms(4_000)
    leave(stage, a)
    stage.partition("b")
    stage.partitions.remove(frozenset("ac"))
    a.start()
    stage.pass_ms(10_000)
    assert 20 <= arrive(stage, a, b, c, cars=25) <= SPACES + 3


def test_the_share_of_a_goodbye_is_not_taken_by_both_ends_of_a_broken_link() -> None:
    stage = Stage()
    a, b, c = sharing(stage, "a", "b", "c")
    stage.partitions.add(frozenset("bc"))
    leave(stage, a)
    stage.pass_ms(4_000)
    assert 20 <= arrive(stage, b, c, cars=25) <= SPACES + 2


def test_a_silent_member_keeps_its_share_when_it_takes_a_new_replica_id() -> None:
    """Seed 801225. The new id reaches b only through a."""
    stage = Stage()
    a, b, c = sharing(stage, "a", "b", "c")
    c.kill()
    stage.pass_ms(3_000)
    stage.partitions.add(frozenset("bc"))
    stage.partition_one_way(a, c)
    before = c.replica
    c.start()
    wait_until(stage, lambda: before in b.node.state.metadata.released)
    stage.pass_ms(1_000)
    assert reserved(b) == {"c": 10}


def test_reservations_survive_a_restart_and_a_lone_survivor_still_admits() -> None:
    stage = Stage()
    a, b, c = sharing(stage, "a", "b", "c")
    stage.partition("a")
    stage.pass_ms(4_000)
    assert reserved(a) == {"b": 10, "c": 10}
    arrive(stage, a, cars=4)
    a.start()
    stage.pass_ms(6_000)
    assert reserved(a) == {"b": 10, "c": 10}
    assert arrive(stage, a, cars=20) == 6
    for box in (b, c):
        box.stop()
    stage.partition("b")
    b.start()
    stage.pass_ms(6_000)
    assert arrive(stage, b, cars=30) == 10


def test_a_reconnected_member_keeps_its_share_until_an_exchange_completes() -> None:
    stage = Stage()
    a, b = sharing(stage, "a", "b")
    stage.partition("b")
    stage.pass_ms(4_000)
    admitted = arrive(stage, b, cars=20)
    stage.heal()
    wait_until(stage, lambda: not reserved(a))
    assert a.ask(ReadLot(), Lot).inside == admitted


def test_the_rule_can_be_disabled_while_a_member_is_silent() -> None:
    stage = Stage()
    a, _ = sharing(stage, "a", "b")
    stage.partition("b")
    stage.pass_ms(4_000)
    a.ask(SetRule("apart", "admit", None, current="share"), Change)
    stage.pass_ms(1_000)
    assert reserved(a) == {}
    a.ask(SetSpaces(40, None), Change)
    assert arrive(stage, a, cars=45) == 40


def with_dial_out_lanes(stage: Stage) -> list[Box]:
    """An office with the rule `share`, and two lanes that have no link to each other."""
    (office,) = sharing(stage, "office")
    lanes = [stage.box(name, place, dials_out_only=True) for place, name in enumerate("ab", 2)]
    for lane in lanes:
        lane.blocked_ports = dict.fromkeys((PORT, PUB_PORT), LinkFailure.TIMEOUT)
        lane.start(knows=["office"], has_peers=True)
    stage.pass_ms(15_000)
    return [office, *lanes]


@pytest.mark.slow
def test_lanes_that_only_dial_out_fill_the_lot_without_a_warning() -> None:
    stage = Stage()
    _, a, b = with_dial_out_lanes(stage)
    assert not warns(a, WarningKind.SPACES_RESERVED)
    inside = 0
    for _ in range(6):
        inside += arrive(stage, a, b, cars=10)
        stage.pass_ms(3_000)
    assert SPACES - 1 <= inside <= SPACES + 2


@pytest.mark.slow
@pytest.mark.parametrize("cars", [0, 7])
def test_the_shares_of_lanes_that_only_dial_out_add_up_without_their_office(cars: int) -> None:
    stage = Stage()
    office, a, b = with_dial_out_lanes(stage)
    inside = arrive(stage, a, b, cars=cars)
    stage.pass_ms(5_000)  # The entries count as free for 2 s, and then an exchange is needed.
    stage.partition("office")
    stage.pass_ms(4_000)
    assert warns(a, WarningKind.SPACES_RESERVED, name="b")
    assert SPACES - 3 <= inside + arrive(stage, office, a, b, cars=20) <= SPACES + 3


def test_spaces_for_a_live_member_cause_a_warning_although_another_cannot_dial_it() -> None:
    stage = Stage()
    a, b, _ = sharing(stage, "a", "b", "c")
    stage.partition("c")
    stage.pass_ms(4_000)
    stage.holds = (Pull,)  # The reservation lasts until an exchange.
    stage.heal()
    wait_until(stage, lambda: state(a, "c") == "alive")
    a.receive(b.sender(b.route), Unreachable(a.address.host, (PUB_PORT,), False, ("c",)))
    assert warns(a, WarningKind.SPACES_RESERVED, name="c")


def test_a_node_without_a_share_is_critical_until_the_last_member_is_forgotten() -> None:
    stage = Stage()
    a, b, c = sharing(stage, "a", "b", "c")
    for box in (a, b, c):
        leave(stage, box)
    restart_apart(stage, [a, b])
    assert warns(a, WarningKind.AWAITING_SHARE, names="c")
    assert not warns(a, WarningKind.SPACES_RESERVED)
    a.ask(ForgetMember("c"), Change)
    stage.pass_ms(3_000)
    assert not warns(a, WarningKind.AWAITING_SHARE)
    assert not warns(b, WarningKind.AWAITING_SHARE)
    assert arrive(stage, a, b, cars=2) == 4


@pytest.mark.slow
@pytest.mark.parametrize("is_killed", [False, True])
def test_a_restart_does_not_forget_a_member_that_has_just_returned(is_killed: bool) -> None:
    stage = Stage()
    a, b, c = sharing(stage, "a", "b", "c")
    leave(stage, a)
    leave(stage, b)
    a.start()  # Without b, it needs 2 s before it can withdraw its goodbye.
    stage.pass_ms(800)
    if is_killed:
        c.stop()
    else:
        leave(stage, c)
    restart_apart(stage, [c])
    assert SPACES - 2 <= arrive(stage, a, c, cars=35) <= SPACES + 2


def one_gate(stage: Stage) -> tuple[Box, Box]:
    """Start two nodes that share a lot with one gate. Returns its owner and the other node."""
    a, b = stage.found("a", "b", spaces=SPACES, gates=1)
    a.ask(SetRule("apart", "share", None), Change)
    stage.pass_ms(10_000)
    return (a, b) if serves(a) else (b, a)


def fill(stage: Stage, box: Box) -> int:
    """Send cars to gate 1 of this node until one is denied; return how many were admitted."""
    for number in count():
        plate = f"{box.name}{stage.mono_ms}X{number}"
        handle = ask_in(box, plate, 1, blake2b(plate.encode()).digest()[:16])
        wait_until(stage, partial(box.answer, handle))
        if decision(box, handle).decision != "admitted":
            break
    return number


def full_lot(stage: Stage, box: Box) -> None:
    """Record the cars KC0, KC1 and so on at this node, until no space is free."""
    for number in range(SPACES):
        box.track(f"KC{number}")
    stage.pass_ms(10_000)


def test_a_rush_at_the_only_owner_leaves_a_member_without_gates_its_share() -> None:
    stage = Stage()
    owner, other = one_gate(stage)
    stage.partition(owner.name)
    inside = fill(stage, owner)
    stage.pass_ms(4_000)
    assert SPACES - 2 <= inside + fill(stage, other) <= SPACES + 2


@pytest.mark.slow
@pytest.mark.parametrize("is_other_first", [False, True])
def test_spaces_freed_behind_a_one_way_link_are_given_away_once(is_other_first: bool) -> None:
    stage = Stage()
    owner, other = one_gate(stage)
    full_lot(stage, other)
    stage.partition_one_way(owner, other)
    stage.pass_ms(4_000)
    for number in range(20):
        other.exit(f"KC{number}")
    stage.pass_ms(1_000)
    for number in range(5):
        owner.exit(f"KC{20 + number}")
    boxes = (other, owner) if is_other_first else (owner, other)
    assert {box.name: fill(stage, box) for box in boxes} == {owner.name: 5, other.name: 20}
    stage.heal()
    wait_until(stage, lambda: not any(map(reserved, boxes)))


def test_spaces_freed_by_a_member_that_hears_this_side_indirectly_are_not_reserved() -> None:
    stage = Stage()
    a, b, _ = sharing(stage, "a", "b", "c")
    full_lot(stage, b)
    stage.partition_one_way(a, b)
    stage.pass_ms(4_000)
    for number in range(20):
        b.exit(f"KC{number}")
    stage.pass_ms(1_000)
    assert reserved(a) == {}


@pytest.mark.slow
@pytest.mark.parametrize(("exits_ms", "is_rush"), [(0, False), (700, False), (400, True)])
def test_spaces_freed_before_a_one_way_link_is_noticed_are_given_away_once(
    exits_ms: int, is_rush: bool
) -> None:
    stage = Stage()
    owner, other = one_gate(stage)
    full_lot(stage, owner)
    stage.partition_one_way(other, owner)
    inside = SPACES - 20
    for number in range(20):
        owner.exit(f"KC{number}")
        if number == 3:
            inside += fill(stage, owner) if is_rush else 0
            stage.pass_ms(exits_ms)
    stage.pass_ms(4_000)
    assert SPACES - 2 <= inside + fill(stage, other) + fill(stage, owner) <= SPACES + 2


@pytest.mark.slow
@pytest.mark.parametrize("names", ["ab", "abc"])
def test_a_member_that_is_killed_before_it_commits_a_return_adds_no_spaces(names: str) -> None:
    stage = Stage()
    a, b, *others = sharing(stage, *names)
    leave(stage, a)
    b.commits = False
    a.start()
    stage.pass_ms(800)
    b.stop()
    b.commits = True
    restart_apart(stage, [b])
    assert SPACES - 2 <= arrive(stage, a, b, *others, cars=35) <= SPACES + len(names)


@pytest.mark.slow
def test_a_member_that_is_killed_before_it_commits_a_join_adds_no_spaces() -> None:
    stage = Stage()
    a, b = sharing(stage, "a", "b")
    b.commits = False
    c = stage.box("c", 3).start(knows=["a"])
    stage.pass_ms(800)
    b.stop()
    b.commits = True
    restart_apart(stage, [b])
    assert SPACES - 2 <= arrive(stage, a, c, b, cars=35) <= SPACES + 3


@pytest.mark.slow
def test_a_car_that_left_on_one_side_and_returns_on_the_other_takes_a_space() -> None:
    stage = Stage()
    a, b, c = sharing(stage, "a", "b", "c")
    returning = [f"{letter * 4}1" for letter in "DEFHKM"]
    for plate in returning:
        a.track(plate)
    stage.pass_ms(60_000)
    stage.partition("a")
    stage.pass_ms(4_000)
    for plate in returning:
        a.exit(plate)
        b.exit(f"{plate[:-1]}7")  # Resembles the plate, and matches no stay.
    stage.pass_ms(100)
    for plate, box in zip(returning, [b, c] * 3, strict=True):
        handle = ask_in(box, plate, min(serves(box)), blake2b(plate.encode()).digest()[:16])
        wait_until(stage, partial(box.answer, handle))
        assert decision(box, handle).warnings == ("misread_exit",)
    assert SPACES - 3 <= len(returning) + arrive(stage, a, b, c, cars=20) <= SPACES + 3


def test_a_member_that_is_killed_before_it_commits_a_rush_adds_no_spaces() -> None:
    stage = Stage()
    owner, other = one_gate(stage)
    other.commits = False
    inside = fill(stage, owner)
    stage.pass_ms(600)
    inside += fill(stage, owner)
    other.stop()
    other.commits = True
    restart_apart(stage, [other])
    assert SPACES - 2 <= inside + fill(stage, other) + fill(stage, owner) <= SPACES + 2


def test_the_share_of_a_member_with_a_slow_disk_is_released_after_its_commit() -> None:
    stage = Stage()
    owner, other = one_gate(stage)
    other.commits = False
    inside = fill(stage, owner)
    assert reserved(owner) == {other.name: SPACES - inside}
    other.commits = True
    other.persist()
    wait_until(stage, lambda: not reserved(owner))
    assert inside + fill(stage, owner) == SPACES


def test_a_rush_at_two_owners_leaves_a_member_that_has_just_stopped_hearing_its_share() -> None:
    stage = Stage()
    a, b, c = sharing(stage, "a", "b", "c")
    stage.pass_ms(8_000)
    for box in (a, b):
        stage.partition_one_way(box, c)
    inside = arrive(stage, a, b, cars=7)
    stage.pass_ms(4_000)
    assert reserved(a) == reserved(b) == {"c": 10}
    assert inside + sum(fill(stage, box) for box in (a, b, c)) <= SPACES + 1


@pytest.mark.slow
def test_a_member_that_heard_both_ends_of_a_broken_link_keeps_its_whole_share() -> None:
    """Seed 774083. It has reserved nothing for either end, so it takes a third after a restart."""
    stage = Stage()
    a, b, c = sharing(stage, "a", "b", "c")
    a.ask(SetSpaces(3 * SPACES, None), Change)
    stage.pass_ms(1_000)
    stage.partitions.add(frozenset("bc"))
    stage.pass_ms(5_000)
    inside = arrive(stage, b)
    stage.pass_ms(5_000)
    assert not reserved(a)
    a.stop()
    stage.pass_ms(5_000)
    stage.heal()
    stage.partition("a")
    a.start(knows=["b", "c"])
    stage.pass_ms(8_000)
    assert inside + arrive(stage, a, b, c, cars=20) <= 3 * SPACES + 3


def enable_the_rule(box: Box) -> None:
    box.ask(SetSpaces(100, None), Change)
    box.stage.pass_ms(10_000)
    box.ask(SetRule("apart", "share", None), Change)


def add_spaces(box: Box) -> None:
    box.ask(SetRule("apart", "share", None), Change)
    box.stage.pass_ms(10_000)
    box.ask(SetSpaces(100, None), Change)


def let_all_cars_leave(box: Box) -> None:
    enable_the_rule(box)
    plates = [f"KC{number}" for number in range(90)]
    for plate in plates:
        box.track(plate)
    box.stage.pass_ms(10_000)
    for plate in plates:
        box.exit(plate)


@pytest.mark.slow
@pytest.mark.parametrize("change", [enable_the_rule, add_spaces, let_all_cars_leave])
@pytest.mark.parametrize("changed_at", "ac")
def test_a_partition_and_a_rush_right_after_a_change_leave_a_member_its_share(
    change, changed_at: str
) -> None:
    """Neither a heartbeat nor a timer lies between the change and the first cars."""
    stage = Stage()
    a, b, c = stage.found("a", "b", "c", spaces=SPACES, gates=6)
    change(stage.boxes[changed_at])
    stage.partition("c")
    inside = arrive(stage, a, b, cars=40)
    stage.pass_ms(4_000)
    assert 97 <= inside + sum(fill(stage, box) for box in (a, b, c)) <= 103
