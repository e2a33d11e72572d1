"""The figures of `replicas` are true: what each node lacks, how events came, and what is kept."""

from dataclasses import replace

import pytest

from parkingd.carpark.api.commands import AskToEnter, ForgetMember, ReadReplicas
from parkingd.carpark.api.outcomes import Change
from parkingd.carpark.api.replica_outcomes import TOMBSTONES_COUNTED_MAX, ReplicaList
from parkingd.carpark.operator.queries.replicas import REFRESH_MS
from parkingd.protocol.api.facts import LinkFailure
from parkingd.protocol.context.delivery_paths import RANGES_MAX
from parkingd.protocol.wire.messages import Delta, Pull, RootAnswer, Want
from tests.support.scripted import PUB_PORT, Box, Stage
from tests.unit.protocol.replication.joiner import import_many


def trio(**settings: object) -> tuple[Stage, Box, Box, Box]:
    """Three nodes in sync, of which only a mints events unprompted, and only for a lost gate."""
    stage = Stage()
    a, b, c = stage.found("a", "b", "c", gates=1, spaces=100_000, **settings)
    stage.pass_ms(6_000)
    return stage, a, b, c


def replicas(box: Box) -> ReplicaList:
    handle = box.submit(ReadReplicas())
    if box.answer(handle) is None:
        box.stage.pass_ms(REFRESH_MS)
    answer = box.answer(handle)
    assert isinstance(answer, ReplicaList)
    return answer


def states(box: Box) -> dict[str, tuple[str, dict[str, int]]]:
    return {row.name: (row.state, dict(row.missing)) for row in replicas(box).items}


def paths(box: Box, *dots: tuple[int, int]) -> list[str]:
    deliveries = replicas(box).deliveries
    return [
        " and ".join(
            it.path for it in deliveries if it.replica == id_ and it.first <= seq <= it.last
        )
        for id_, seq in dots
    ]


def assert_each_event_is_counted_once(box: Box) -> None:
    vector = box.node.state.context.vector
    remote = sum(seq for origin, seq in vector.items() if origin != box.replica)
    assert sum(count for _, count in replicas(box).received) == remote


def lose_push(stage: Stage, source: Box, target: Box, plate: str) -> tuple[int, int]:
    stage.holds = (*stage.holds, Delta)
    dot = source.track(plate)
    for packet in stage.waiting(Delta, target):
        stage.packets.remove(packet)
    stage.release(*stage.holds[:-1])
    return dot


# --- version vectors -----------------------------------------------------------------------------


def test_a_pushed_event_is_in_every_vector_at_once() -> None:
    _, a, b, c = trio()
    _, seq = b.track("KA1")
    rows = replicas(a).items
    assert [(row.name, row.state, row.lacks, row.age_s) for row in rows] == [
        (name, "current", 0, 0) for name in "abc"
    ]
    for row, box in zip(rows, (a, b, c), strict=True):
        assert dict(row.vector) == {"a": a.node.own_seq, "b": seq, "c": c.node.own_seq}
        assert row.root == box.node.state.combined_checksum()


def test_a_node_that_has_lost_a_frame_lacks_that_event_and_not_the_later_ones() -> None:
    stage, a, b, c = trio()
    _, lost = lose_push(stage, b, c, "KA1")
    b.track("KA2")
    for box in (a, b, c):
        assert states(box) == {
            "a": ("current", {}),
            "b": ("current", {}),
            "c": ("behind", {"b": 1}),
        }
    assert dict(replicas(a).items[2].vector)["b"] == lost - 1


def test_each_side_of_a_partition_shows_what_the_other_lacks_and_the_age_of_that() -> None:
    stage, a, b, c = trio()
    checksum = replicas(b).items[2].root
    stage.partition("c")
    stage.pass_ms(14_000)
    own_seq = c.node.own_seq
    b.track("KA1"), b.track("KA2"), a.track("KA3"), c.track("KA4")
    row = replicas(b).items[2]
    assert (row.member_state, row.lacks, row.age_s) == ("dead", 3, 14.0)
    assert dict(row.missing) == {"a": 1, "b": 2}
    assert row.root == checksum
    assert dict(row.vector)["c"] < own_seq + 1, "what c has recorded meanwhile is not known"
    assert states(c)["a"] == (
        "behind",
        {"c": c.node.own_seq - a.node.state.context.upto(c.replica)},
    )
    stage.heal()
    stage.pass_ms(8_000)
    assert states(b) == {name: ("current", {}) for name in "abc"}
    assert len({row.root for row in replicas(b).items}) == 1


def test_a_frozen_member_delays_the_response_only_briefly_and_keeps_its_last_report() -> None:
    stage, a, _, c = trio()
    replicas(a)
    c.pause()
    a.track("KA1")
    handle = a.submit(ReadReplicas())
    stage.pass_ms(REFRESH_MS - 1)
    assert a.answer(handle) is None
    stage.pass_ms(1)
    row = a.answer(handle).items[2]
    assert (row.member_state, row.lacks, row.age_s) == ("alive", 1, REFRESH_MS / 1_000)


def test_an_event_during_the_wait_is_not_missing_at_a_member_that_has_answered() -> None:
    stage, a, b, c = trio()
    c.pause()
    handle = a.submit(ReadReplicas())
    a.track("KA1"), b.track("KA2")
    stage.pass_ms(REFRESH_MS)
    assert [row.lacks for row in a.answer(handle).items[:2]] == [0, 0]


def test_a_late_answer_serves_the_next_request() -> None:
    stage, a, _, _ = trio()
    stage.holds = (RootAnswer, Pull)
    a.track("KA1")
    assert states(a)["b"] == ("behind", {"a": 1})
    stage.release(Pull)
    stage.holds = (RootAnswer, Pull)
    assert states(a)["b"] == ("current", {})


def test_an_event_that_a_dead_member_only_announced_is_missing_everywhere_else() -> None:
    stage, a, _, c = trio()
    stage.holds = (Delta, Pull, Want)
    c.track("KA1")
    stage.pass_ms(400)
    c.stop()
    stage.packets.clear()
    stage.release()
    stage.pass_ms(5_000)
    assert states(a) == {"a": ("behind", {"c": 1}), "b": ("behind", {"c": 1}), "c": ("current", {})}


def test_equal_vectors_with_another_checksum_differ(monkeypatch: pytest.MonkeyPatch) -> None:
    _, a, _, c = trio()
    monkeypatch.setattr(type(c.node.state), "checksum", lambda it: bytes([it is c.node.state]) * 16)
    assert [row.state for row in replicas(a).items] == ["current", "current", "differs"]


def test_former_ids_share_one_origin() -> None:
    stage, a, _, c = trio()
    former = 0
    for number in range(3):
        former += c.node.own_seq
        c.stop()
        stage.pass_ms(4_000)
        c = stage.box(f"c{number}", 10 + number, gates=1)
        c.settings = replace(c.settings, name="c")
        c.start(knows=["a", "b"])
        stage.pass_ms(8_000)
    answer = replicas(a)
    assert (answer.origins, answer.old_ids) == (("a", "b", "c", "(old)"), 3)
    assert {dict(row.vector)["(old)"] for row in answer.items} == {former}
    assert answer.items[2].replica == c.replica


def test_a_node_without_a_lot_has_only_an_empty_row() -> None:
    box = Stage().box("a", 1).start()
    (row,) = replicas(box).items
    assert (row.state, row.vector) == ("current", (("a", 0),))


# --- paths ---------------------------------------------------------------------------------------


def test_a_lost_frame_comes_by_gap_repair_between_pushes() -> None:
    stage, _, b, c = trio()
    stage.holds = (Pull,)
    dots = b.track("KA1"), lose_push(stage, b, c, "KA2"), b.track("KA3")
    stage.pass_ms(100)
    assert paths(c, *dots) == ["push", "gap_repair", "push"]
    assert_each_event_is_counted_once(c)


@pytest.mark.parametrize("puller", ["b", "c"])
def test_both_halves_of_an_exchange_are_anti_entropy(puller: str) -> None:
    stage = Stage()
    b, c = stage.found("b", "c", gates=1)
    stage.holds = (Pull, Want)
    dot = lose_push(stage, b, c, "KA1")
    while not (pulls := [it for it in stage.waiting(Pull) if it.source == puller]):
        stage.pass_ms(50)
    stage.deliver(pulls[0])
    assert paths(c, dot) == ["anti_entropy"]
    stage.release()
    assert paths(c, dot) == ["anti_entropy"], "the late answer to the gap request adds nothing"
    assert_each_event_is_counted_once(c)


def test_a_node_beyond_the_log_gets_the_rest_by_snapshot() -> None:
    stage, _, b, c = trio(log_events_max=1)
    before = b.track("KA0")
    stage.partition("c")
    missed = [b.track(f"KA{number}") for number in range(1, 6)]
    stage.pass_ms(8_000)
    stage.heal()
    stage.pass_ms(8_000)
    assert paths(c, before, *missed[:4], b.track("KA9")) == ["push", *["snapshot"] * 4, "push"]
    assert_each_event_is_counted_once(c)


def test_the_copy_of_a_publication_is_a_push() -> None:
    stage = Stage()
    a = stage.box("a", 1, gates=1).start()
    a.blocked_ports = {PUB_PORT: LinkFailure.TIMEOUT}
    b = stage.box("b", 2, gates=1).start(knows=["a"])
    stage.pass_ms(20_000)
    assert paths(b, a.track("KA1")) == ["push"]


def test_an_import_is_shown_as_one_range_of_events() -> None:
    stage, a, b, _ = trio()
    import_many(a, 3_000)
    stage.pass_ms(500)
    latest = replicas(b).deliveries[-1]
    assert (latest.origin, latest.path, latest.last) == ("a", "push", a.node.own_seq)
    assert latest.last - latest.first + 1 >= 3_000
    assert_each_event_is_counted_once(b)


def test_old_ranges_are_forgotten_and_their_counts_stay() -> None:
    stage, _, b, c = trio()
    for number in range(RANGES_MAX):
        lose_push(stage, b, c, f"KA{number}")
        b.track(f"KB{number}")
        stage.pass_ms(60)
    assert len(replicas(c).deliveries) == RANGES_MAX
    assert_each_event_is_counted_once(c)


def test_the_agreed_log_is_an_origin_and_etcd_a_path() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", admission="strong", gates=1)
    a.submit(AskToEnter("KA1", 1, None))
    stage.pass_ms(500)
    answer = replicas(a)
    assert answer.origins == ("a", "b", "(agreed)")
    assert dict(answer.received)["etcd"] >= 1
    assert_each_event_is_counted_once(a)
    assert_each_event_is_counted_once(b)


# --- what is kept --------------------------------------------------------------------------------


def test_the_log_and_the_tombstones_wait_for_an_absent_member_until_it_returns() -> None:
    stage, a, b, c = trio()
    a.track("KA0"), a.exit("KA0")
    stage.pass_ms(10_000)
    c.stop()
    for _ in range(3):  # Each exit of this car replaces the tombstone of the one before.
        a.track("KA1"), stage.pass_ms(60_000), b.exit("KA1"), stage.pass_ms(60_000)
    answer = replicas(a)
    tombstones = a.node.state.stays.tombstone_count
    assert (answer.log.kept, answer.log.waits_for) == (6, (("c", 6),))
    assert (answer.tombstones.kept, answer.tombstones.waits_for) == (
        tombstones,
        (("c", tombstones - 1),),
    )
    c.start(knows=["a"])
    stage.pass_ms(15_000)
    answer = replicas(a)
    assert (answer.log.kept, answer.log.waits_for) == (0, ())
    assert (answer.tombstones.kept, answer.tombstones.waits_for) == (tombstones, ())


def test_after_a_restart_an_absent_member_is_unknown_and_holds_everything_until_forgotten() -> None:
    stage, a, _, c = trio()
    c.stop()
    a.track("KA1"), a.exit("KA1")
    a.start(knows=["b"])
    stage.pass_ms(20_000)
    answer = replicas(a)
    row = next(row for row in answer.items if row.name == "c")
    assert (row.state, row.lacks, row.age_s, row.vector) == ("unknown", None, None, ())
    assert answer.log.waits_for == (("c", answer.log.kept),)
    assert answer.tombstones.waits_for == (("c", 1),)
    a.ask(ForgetMember("c"), Change)
    stage.pass_ms(10_000)
    answer = replicas(a)
    assert [row.name for row in answer.items] == ["a", "b"]
    assert (answer.log.kept, answer.log.waits_for, answer.tombstones.waits_for) == (0, (), ())


def test_tombstones_for_a_member_are_counted_up_to_a_limit() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    b.stop()
    for number in range(TOMBSTONES_COUNTED_MAX + 5):
        a.exit(f"KA{number}")
    tombstones = replicas(a).tombstones
    assert tombstones.kept == TOMBSTONES_COUNTED_MAX + 5
    assert tombstones.waits_for == (("b", TOMBSTONES_COUNTED_MAX),)
