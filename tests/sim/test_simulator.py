"""The simulator itself: it is deterministic, its checkers can fail, and some seeds pass."""

import os
import subprocess
import sys

import pytest

from parkingd.carpark.api.commands import RecordExit, Track
from parkingd.carpark.api.outcomes import Entry
from parkingd.core.events.kinds import Body, Correction, Enter, Event, Exit, Join, Removal, Seal
from parkingd.core.time.causal import CausalContext
from parkingd.core.time.ids import dot_cause
from parkingd.protocol.api.effects import Effects, Publish, Reply
from parkingd.protocol.context.address_book import AddressBook
from parkingd.protocol.wire.codec import pack_event, unpack_event_untrusted
from parkingd.protocol.wire.messages import Delta, Heartbeat
from parkingd.protocol.wire.messages import Run as WireRun
from tests.sim import __main__ as command
from tests.sim.corpus import CAUGHT_BY
from tests.sim.engine.cluster import Cluster
from tests.sim.engine.machine import Machine
from tests.sim.engine.trace import Trace
from tests.sim.faults import plants as faults
from tests.sim.options import Options, Tier
from tests.sim.run import PASSED, UNSAFE, Run, run
from tests.sim.safety.history import History, Violation
from tests.sim.tiers import draw
from tests.sim.workloads.workload import Workload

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


@pytest.mark.parametrize("tier", Tier)
def test_a_seed_passes_and_exercises_the_workload_and_the_checkers(tier: Tier) -> None:
    result = run(draw(tier, 1, ("messy", "passages", "batches")))
    assert result.code == PASSED, result.text
    figures = dict(result.figures)
    assert figures["batched"] > 0
    assert figures["minted"] > 100
    assert figures["acknowledged"] > 100
    assert figures["plates_checked"] > 200
    assert (figures["cars_checked"] > 3) == (tier is not Tier.STORM)
    assert figures["journal_lines"] > 100


def test_a_run_does_not_depend_on_the_hash_seed() -> None:
    digests = set()
    for hash_seed in ("1", "2"):
        done = subprocess.run(
            [sys.executable, "-m", "tests.sim", "--tier", "storm", "--seed", "0"],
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
    options = draw(Tier.SITE, 0)
    assert run(options, trace, full_digest=True).digest == run(options, full_digest=True).digest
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
    command.explain(command.Task("site", 2, plant="reply-before-the-commit"))
    printed = capsys.readouterr().out
    assert "tier=site seed=2" in printed
    assert "commit first: " in printed
    assert (
        "exit status 129; replay with: python -m tests.sim --tier site --seed 2 --trace" in printed
    )


# --- checkers can fail ---------------------------------------------------------------------------


@pytest.mark.parametrize(
    "name",
    [
        "reply-before-the-commit",
        "published-before-the-commit",
        "journal-published-before-the-commit",
        "truncated-reply-with-full-context",
        "no-timeout-for-a-hung-disk",
        "tombstones-lost-in-a-merge",
        "imports-stamped-with-the-current-time",
        "clone-taken-for-a-restart",
        "occupancy-summed-by-type",
        "undecided-reading-never-given-up",
    ],
)
def test_a_planted_fault_is_caught(name: str) -> None:
    """`.ci/search` plants all faults."""
    first = command.Task(*CAUGHT_BY[name], plant=name)
    assert any(first._replace(seed=first.seed + more).play().code == UNSAFE for more in range(20))


@pytest.mark.parametrize("reading", [RecordExit, Track])
def test_a_reading_without_an_effect_after_a_storm_is_a_violation(reading, monkeypatch) -> None:
    options, ask = Options(Tier.STORM, 0, cars=10, busy_ms=10_000), Workload.ask

    def dropping(workload, command, *rest):
        if not (workload.is_over and isinstance(command, reading)):
            ask(workload, command, *rest)

    assert run(options).code == PASSED
    monkeypatch.setattr(Workload, "ask", dropping)
    assert run(options).text.endswith(f"after a new {reading.__name__}")


def play_two_nodes_that_know_only_a_hub() -> None:
    """Two nodes know only the hub, and are never both up while the hub is."""
    options = Options(Tier.SITE, 0, nodes=3, discovered=((), (0,), (0,)))
    cluster = Run(options).cluster
    # The first node lacks the address of the second, so P5 lets it claim the gates meanwhile.
    cluster.checkers.owners._check_taken = lambda *_: None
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
    cluster = Run(Options(Tier.SITE, 0)).cluster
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
