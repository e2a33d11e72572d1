"""Machines that lose power, freeze for a while, or stall briefly."""

import os
import signal
import time
from contextlib import closing

import pytest

from tests.support.harness import agree, frozen
from tests.support.polling import TIMEOUT_S, until
from tests.system.net.lab import (
    GATES,
    NetLab,
    admitted,
    epochs,
    gates_of,
    last,
    served_once,
    shared_out,
    taken_over,
    whole,
)
from tests.system.net.meanwhile import Watch

FREEZE_S = 3.5
"""Longer than every timeout after which a silent member is declared dead."""
STUTTERS_S = (0.5, 0.9, 1.5)


def test_the_gates_of_a_killed_node_are_served_by_others_and_it_gets_its_share_back(
    trio: NetLab,
) -> None:
    shared_out(trio.all(), GATES)
    victim = trio.nodes["joe"]
    lost = gates_of(victim, "joe")
    assert len(lost) == GATES // len(trio.nodes)
    before = epochs(victim)
    victim.read("track", "KILLED1", lost[0])
    agree(trio.all())
    victim.end(signal.SIGKILL)

    rest = trio.others("joe")
    taken_over(rest, "joe", GATES)
    after = epochs(rest[0])
    assert {gate for gate in after if after[gate] > before[gate]} == set(lost)
    for gate in lost:
        admitted(rest[0], f"KILLED2{gate}", gate)

    trio.boot("joe")
    trio.until_together()
    shared_out(trio.all(), GATES)
    whole(trio.all())
    for daemon in trio.all():
        assert {"KILLED1", *(f"KILLED2{gate}" for gate in lost)} <= set(daemon.plates())


@pytest.mark.parametrize("sleeper_hears", [True, False])
def test_a_frozen_node_blocks_no_other_node_and_each_gate_has_one_owner_when_it_resumes(
    trio: NetLab, sleeper_hears: bool
) -> None:
    """If it is also partitioned meanwhile, it resumes with no queued messages from the others."""
    shared_out(trio.all(), GATES)
    mark = "H" if sleeper_hears else "U"
    sleeper, asker = trio.nodes["diane"], trio.nodes["gary"]
    rest = trio.others("diane")
    lost = gates_of(sleeper, "diane")
    assert lost
    before = epochs(asker)
    inside = asker.read("lot")["inside"]
    deaths = len(sleeper.events("member_dead"))
    with closing(sleeper.client()) as client:
        client.call("lot", {})  # Connect first, so that the request below is queued.
        with frozen(sleeper):
            if not sleeper_hears:
                trio.cut(["diane"], ["gary", "joe"])
            # Before the failure is detected, requests that do not need the frozen node succeed.
            assert asker.read("lot")["inside"] == inside
            for number, owner in enumerate(rest):
                admitted(asker, f"FROZEN{mark}{number}", gates_of(asker, owner.name)[0])
            taken_over(rest, "diane", GATES)
            for gate in lost:
                admitted(asker, f"LOST{mark}{gate}", gate)
            last(FREEZE_S)
            during = epochs(asker)
            for gate in lost:
                car = {
                    "plate": f"ASKED{mark}{gate}",
                    "gate": gate,
                    "request": os.urandom(16),
                }
                client.send("enter", car)
            trio.network.heal()
        woken_s = time.monotonic()
        answers = [client.receive(woken_s + TIMEOUT_S) for _ in lost]

    for answer in answers:
        decision = answer.body
        # It may have forwarded the request to the new owner. It admits no car under its old claim,
        # unless its connections return so late that it has declared all others dead.
        if decision["decision"] == "admitted" and decision["epoch"] < during[decision["gate"]]:
            assert not sleeper_hears, decision
            judged = sleeper.wait_for_events("member_dead", deaths + len(rest))[deaths:]
            assert {each["member"] for each in judged} == {other.name for other in rest}
    served_once(trio.all(), GATES)
    whole(trio.all())
    print(f"one checksum and one owner {time.monotonic() - woken_s:.2f} s after it woke")
    after = epochs(asker)
    for gate in range(1, GATES + 1):
        assert before[gate] <= during[gate] <= after[gate]
    shared_out(trio.all(), GATES)


def test_a_node_that_stalls_briefly_is_not_declared_dead_and_keeps_its_gates(
    trio: NetLab,
) -> None:
    before = shared_out(trio.all(), GATES)
    stutterer = trio.nodes["joe"]
    with Watch(trio.all(), "members") as members:
        for pause_s in STUTTERS_S:
            with frozen(stutterer):
                last(pause_s)
            stutterer.wait_for("members=3")
            last(1.0)
    assert "dead" not in members.items("state")
    assert served_once(trio.all(), GATES) == before


def test_a_node_that_was_frozen_for_long_suspects_no_member_when_it_resumes(trio: NetLab) -> None:
    sleeper = trio.nodes["gary"]
    with Watch([sleeper], "members") as members:
        with frozen(sleeper):
            last(FREEZE_S)
            taken_over(trio.others("gary"), "gary", GATES)
        seen_before = len(members.seen)
        until(lambda: len(members.seen) > seen_before + 20, "it was looked at")
    assert members.items("state") == {"alive"}
    whole(trio.all())
    served_once(trio.all(), GATES)
