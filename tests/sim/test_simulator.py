"""The simulator itself: it is deterministic, its checkers can fail, and some seeds pass."""

from __future__ import annotations

import os
import subprocess
import sys
from dataclasses import replace

import pytest

from parkingd.core.events.kinds import Body, Correction, Enter, Event, Exit, Join, Removal, Seal
from parkingd.core.time.causal import CausalContext
from parkingd.core.time.ids import dot_cause
from parkingd.protocol.api.outcomes import Entry
from parkingd.protocol.effects import Effects, Publish, Reply
from parkingd.protocol.membership.address_book import AddressBook
from parkingd.protocol.wire.codec import pack_event, unpack_event_untrusted
from parkingd.protocol.wire.messages import Delta, Heartbeat
from parkingd.protocol.wire.messages import Run as WireRun
from tests.sim import __main__ as command
from tests.sim import faults
from tests.sim.cluster import Cluster
from tests.sim.history import History, Violation
from tests.sim.machine import Machine
from tests.sim.options import calmed, draw
from tests.sim.run import PASSED, Run, run
from tests.sim.trace import Trace

A, B = 0xA, 0xB
CAUSE = b"c" * 16


def history_of(*events: Event) -> History:
    history = History(unpack_event_untrusted)
    for event in events:
        history.see("test", event.origin, event.seq, pack_event(event))
    return history


def event(origin: int, seq: int, time: int, body: Body) -> Event:
    return Event(origin, seq, time, body)


def full_context(history: History) -> CausalContext:
    context = CausalContext()
    for origin, seq in history.events:
        context.add_span(origin, seq, seq)
    return context


# --- seeds ---------------------------------------------------------------------------------------


@pytest.mark.parametrize("seed", [0, 2, 3, 5, 8, 14])
def test_a_seed_keeps_every_promise(seed: int) -> None:
    result = run(seed)
    assert result.code == PASSED, (
        f"{result.text}\nreplay: python -m tests.sim --seed {seed} --trace"
    )


def test_a_seed_exercises_the_workload_and_the_checkers() -> None:
    figures = dict(run(2).figures)
    assert figures["minted"] > 100
    assert figures["acknowledged"] > 100
    assert figures["plates_checked"] > 500
    assert figures["cars_checked"] > 10
    assert figures["journal_lines"] > 100


def test_a_third_of_the_seeds_is_free_of_each_fault() -> None:
    seeds = [draw(seed) for seed in range(600)]
    for fault in (
        "loss",
        "duplication",
        "replay",
        "partition_every_ms",
        "crash_every_ms",
        "disk_full_every_ms",
        "pause_every_ms",
        "slow_every_ms",
        "skew_ms",
    ):
        free = sum(1 for options in seeds if not getattr(options, fault))
        assert 150 < free < 260, fault


def test_a_run_does_not_depend_on_the_hash_seed() -> None:
    digests = set()
    for hash_seed in ("1", "2"):
        done = subprocess.run(
            [sys.executable, "-m", "tests.sim", "--seed", "5"],
            env={**os.environ, "PYTHONHASHSEED": hash_seed},
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )
        digests.add(done.stdout.splitlines()[-1])
    assert len(digests) == 1
    assert "digest" in digests.pop()


def test_tracing_does_not_change_the_digest_and_prints_fixed_columns() -> None:
    trace = Trace()
    assert run(5, trace=trace).digest == run(5).digest
    lines = [str(line) for line in trace.lines]
    assert any(line[11:13] == "n0" and line[18:26].strip() == "start" for line in lines)
    minted = next(line for line in trace.lines if line.word == "mint" and "CAR" in line.text)
    plate = next(word for word in minted.text.split() if word.startswith("CAR"))
    about = trace.about((plate,), tail=0)
    assert 0 < len(about) < len(lines)
    assert str(minted) in about


def test_a_failure_is_explained_with_the_command_that_replays_it(
    capsys: pytest.CaptureFixture[str],
) -> None:
    with faults.PLANTS["reply-before-the-commit"]():
        result = run(1)
    command.explain(result, "reply-before-the-commit")
    printed = capsys.readouterr().out
    assert "seed=1 nodes=3" in printed
    assert "commit first: " in printed
    assert "exit status 129; replay with: python -m tests.sim --seed 1 --trace" in printed
    assert "NOT DETERMINISTIC" not in printed


# --- checkers can fail ---------------------------------------------------------------------------


@pytest.mark.parametrize(
    "name",
    [
        "reply-before-the-commit",
        "published-before-the-commit",
        "journal-published-before-the-commit",
        "truncated-reply-with-full-context",
    ],
)
def test_a_planted_fault_is_caught(name: str) -> None:
    """Nearly every seed catches each of these; `.ci/search` plants all faults, in more seeds."""
    with faults.PLANTS[name]():
        assert any(run(seed).code != PASSED for seed in range(10))


def play_two_nodes_that_know_only_a_hub() -> None:
    """Two nodes know only the hub, and are never both up while the hub is."""
    options = calmed(replace(draw(0), nodes=3, discovered=((), (0,), (0,))))
    cluster = Run(options).cluster
    hub, first, second = cluster.machines
    cluster.start(hub)
    cluster.start(first)
    cluster.run(20_000)
    cluster.kill(first, keep=True, torn=False, off=True)
    cluster.run(30_000)
    cluster.start(second)
    cluster.run(50_000)
    cluster.kill(hub, keep=True, torn=False, off=True)
    cluster.run(60_000)
    cluster.start(first)
    cluster.run(90_000)


def test_nodes_that_know_an_address_but_do_not_connect_are_a_violation() -> None:
    play_two_nodes_that_know_only_a_hub()
    with (
        faults.replaced(AddressBook, "away", lambda *_: ()),
        pytest.raises(Violation, match="have not connected"),
    ):
        play_two_nodes_that_know_only_a_hub()


@pytest.mark.parametrize("is_swapped", [False, True])
def test_discovery_is_awaited_only_while_no_node_knows_the_address_of_another(is_swapped) -> None:
    cluster = Run(calmed(replace(draw(0), nodes=2, discovered=((), (0,))))).cluster
    discovery, machines = cluster.checkers.owners.discovery, cluster.machines
    for machine in machines:
        cluster.start(machine)
    cluster.run(20_000)
    for machine in machines:
        cluster.kill(machine, keep=True, torn=False)
    cluster.options = replace(cluster.options, discovered=((), ()), discovery_delay_ms=20_000)
    if is_swapped:
        cluster.swap_addresses(*machines)
    with faults.PLANTS["addresses-of-members-forgotten"]():
        for machine in machines:
            cluster.start(machine)
    cluster.run(20_100)
    assert discovery.is_awaited() == is_swapped
    cluster.run(min(cluster.discovery_due_ms.values()))
    assert not discovery.is_awaited()


def test_a_dot_with_two_payloads_is_a_violation() -> None:
    history = history_of(event(A, 1, 5, Join("a", False)))
    other = pack_event(event(A, 1, 6, Join("a", False)))
    with pytest.raises(Violation, match="dot uniqueness"):
        history.see("test", A, 1, other)


def test_a_dot_lost_before_its_commit_may_be_reused() -> None:
    first = event(A, 1, 5, Enter("P", 1, None))
    history = history_of(first, event(A, 2, 6, Exit("P", 1, None, ((A, 1),), (CAUSE,))))
    history.take_back(A, 1)
    assert history.visible(full_context(history), "P") == {(A, 1)}
    history.see("test", A, 2, pack_event(event(A, 2, 9, Removal("P", None, ((A, 1),)))))
    assert history.visible(full_context(history), "P") == set()


@pytest.fixture
def node_in_a_cluster() -> tuple[Cluster, Machine]:
    cluster = Run(draw(0)).cluster
    machine = cluster.machines[0]
    cluster.start(machine)
    cluster.run(5_000)
    assert machine.node is not None
    assert machine.durable_seq > 0
    return cluster, machine


def test_a_heartbeat_that_announces_an_uncommitted_event_is_a_violation(
    node_in_a_cluster: tuple[Cluster, Machine],
) -> None:
    cluster, machine = node_in_a_cluster
    beat = Heartbeat(1, machine.durable_seq + 1, 0)
    with pytest.raises(Violation, match="commit first"):
        cluster.checkers.before_effects(machine, Effects(outgoing=(Publish(beat),)))


def test_sending_an_event_that_was_never_minted_is_a_violation(
    node_in_a_cluster: tuple[Cluster, Machine],
) -> None:
    cluster, machine = node_in_a_cluster
    packed = pack_event(event(B, 1, 5, Join("b", False)))
    delta = Delta((WireRun(B, 1, (packed,)),))
    with pytest.raises(Violation, match="which was never minted"):
        cluster.checkers.before_effects(machine, Effects(outgoing=(Publish(delta),)))


def test_a_context_with_a_dot_that_was_never_minted_is_a_violation(
    node_in_a_cluster: tuple[Cluster, Machine],
) -> None:
    cluster, machine = node_in_a_cluster
    assert machine.node is not None
    machine.node.state.context.add_span(B, 1, 1)
    with pytest.raises(Violation, match="which was never minted"):
        cluster.checkers.after_verb(machine, machine.node)


def test_a_reply_that_names_an_uncommitted_event_is_a_violation(
    node_in_a_cluster: tuple[Cluster, Machine],
) -> None:
    cluster, machine = node_in_a_cluster
    dot = (machine.replica, machine.durable_seq + 1)
    reply = Reply(1, Entry("P", 1, dot, 0))
    with pytest.raises(Violation, match="commit first"):
        cluster.checkers.before_effects(machine, Effects(replies=(reply,)))


# --- the reference function, sentence by sentence ------------------------------------------------


def test_an_exit_hides_every_earlier_stay_and_no_later_one() -> None:
    history = history_of(
        event(A, 1, 5, Enter("P", 1, None)),
        event(B, 1, 6, Exit("P", 1, None)),
        event(A, 2, 7, Enter("P", 1, None)),
    )
    assert history.visible(full_context(history), "P") == {(A, 2)}


def test_an_exit_hides_a_stay_with_the_same_timestamp() -> None:
    history = history_of(event(A, 1, 5, Enter("P", 1, None)), event(B, 1, 5, Exit("P", 1, None)))
    assert history.visible(full_context(history), "P") == set()


def test_concurrent_stays_are_both_shown() -> None:
    history = history_of(event(A, 1, 5, Enter("P", 1, None)), event(B, 1, 6, Enter("P", 1, None)))
    assert history.visible(full_context(history), "P") == {(A, 1), (B, 1)}


def test_only_the_greatest_stay_of_a_cause_is_shown_across_plates() -> None:
    history = history_of(
        event(A, 1, 5, Enter("P", 1, CAUSE)),
        event(B, 1, 6, Enter("Q", 1, CAUSE)),
    )
    context = full_context(history)
    assert history.visible(context, "P") == set()
    assert history.visible(context, "Q") == {(B, 1)}


def test_a_cause_that_an_exit_lists_is_closed_even_for_later_stays() -> None:
    history = history_of(
        event(A, 1, 5, Enter("P", 1, CAUSE)),
        event(A, 2, 6, Exit("P", 1, None, ((A, 1),), (CAUSE,))),
        event(B, 1, 7, Enter("P", 1, CAUSE)),
    )
    assert history.visible(full_context(history), "P") == set()


def test_a_correction_carries_the_dot_of_a_stay_without_a_request() -> None:
    history = history_of(
        event(A, 1, 5, Enter("P", 1, None)),
        event(B, 1, 6, Correction("P", ((A, 1),), "Q", 1, dot_cause((A, 1)), None, 0)),
    )
    context = full_context(history)
    assert history.visible(context, "P") == set()
    assert history.visible(context, "Q") == {(B, 1)}


def test_events_voided_by_a_seal_have_no_effect() -> None:
    history = history_of(
        event(A, 1, 5, Enter("P", 1, None)),
        event(A, 2, 6, Exit("P", 1, None)),
        event(B, 1, 7, Seal(A, 1, ())),
    )
    context = full_context(history)
    assert history.visible(context, "P") == {(A, 1)}
    assert history.is_void(context, A, 2)
