"""Full partitions, one-way partitions and flapping links."""

import json
import time
from concurrent.futures import ThreadPoolExecutor

from tests.support.harness import Daemon, agree
from tests.support.polling import until
from tests.system.net.lab import (
    GATES,
    TRIO,
    NetLab,
    admitted,
    epochs,
    last,
    served_once,
    shared_out,
    taken_over,
    whole,
)
from tests.system.net.meanwhile import Watch
from tests.system.strong.clients import rush

PARTITION_S = 15.0
ONE_WAY_S = 8.0
FLAPS = ((0.4, 0.4),) * 6 + ((1.5, 0.5),) * 2 + ((3.0, 1.0),) * 2
"""Seconds for which the link is down and then up. Only some outages exceed the timeout."""


def assert_all_gates_contested(daemon: Daemon) -> None:
    """Assert that the journal reports every gate as contested, once each."""

    def lines() -> list[str]:
        return daemon.ctl("log", "--type", "gate_contested").out.splitlines()

    until(lambda: len(lines()) == GATES, "the journal has them")
    assert sorted(json.loads(line)["gate"] for line in lines()) == list(range(1, GATES + 1))


def has_heard_all_since(daemon: Daemon, since_s: float) -> bool:
    """Whether the daemon has heard every other member since this monotonic time."""
    elapsed_s = time.monotonic() - since_s
    others = [it for it in daemon.read("members")["items"] if it["name"] != daemon.name]
    return all(it["last_heard_s"] < elapsed_s for it in others)


def test_both_sides_of_a_partition_serve_and_no_car_is_lost_when_it_heals(
    lab: NetLab,
) -> None:
    lab.boot_all(*TRIO, flags=("--gates", GATES))
    gary, diane, joe = lab.all()
    shared_out(lab.all(), GATES)
    gary.read("set", "spaces", 10)
    for plate in ("BEFORE1", "BEFORE2"):
        admitted(gary, plate, 1)
    agree(lab.all())
    before = epochs(gary)

    lab.cut(["gary"], ["diane", "joe"])
    for name in ("diane", "joe"):
        taken_over([gary], name, GATES)
    taken_over([diane, joe], "gary", GATES)
    for number in range(6):
        for side, daemon in (("ONE", gary), ("TWO", (diane, joe)[number % 2])):
            admitted(daemon, f"{side}{number}", 1 + number % GATES)
    gary.read("exit", "BEFORE1", 1)
    joe.read("exit", "BEFORE1", 2)
    last(PARTITION_S)
    for daemon in (diane, joe):
        assert len(daemon.plates()) == 7

    lab.network.heal()
    healed_s = time.monotonic()
    whole(lab.all())
    served_once(lab.all(), GATES)
    print(f"one checksum and one owner {time.monotonic() - healed_s:.2f} s after the healing")
    wanted = sorted(["BEFORE2", *(f"{side}{n}" for n in range(6) for side in ("ONE", "TWO"))])
    after = epochs(gary)
    assert all(after[gate] >= before[gate] for gate in after)
    for daemon in lab.all():
        assert daemon.plates() == wanted
        lot = daemon.read("lot")
        assert (lot["inside"], lot["overbooked"], lot["conflicts"]) == (13, 3, 0)
        status = daemon.read("status")
        assert (status["lot"]["overbooked"], "overbooked" in status["warning_codes"]) == (3, True)
        assert_all_gates_contested(daemon)
        full = daemon.ctl("enter", "TOOMANY1", 1)
        assert (full.status, full.document["reason"]) == (1, "full")
    shared_out(lab.all(), GATES)


def test_a_one_way_partition_loses_no_car_and_affects_no_other_node(trio: NetLab) -> None:
    """Gary's traffic to diane is dropped. Joe is connected to both, and relays their events."""
    gary, diane, joe = (trio.nodes[name] for name in ("gary", "diane", "joe"))
    before = shared_out(trio.all(), GATES)
    with Watch([joe], "members") as at_joe:
        trio.cut_one_way("gary", "diane")
        gary.read("track", "ONEWAY1", 1)
        diane.read("track", "ONEWAY2", 2)
        last(ONE_WAY_S)
        joe.read("track", "ONEWAY3", 3)
        agree(trio.all())
        served_once(trio.all(), GATES)
        assert any("gary" in warning for warning in diane.read("status")["warnings"])
        trio.network.heal()
        whole(trio.all())
    assert "dead" not in at_joe.items("state")
    for daemon in trio.all():
        assert {"ONEWAY1", "ONEWAY2", "ONEWAY3"} <= set(daemon.plates())
    assert served_once(trio.all(), GATES) == before


def test_a_node_that_can_receive_but_not_send_is_replaced_and_comes_back(trio: NetLab) -> None:
    """Diane's outgoing traffic is dropped, and its incoming traffic passes."""
    diane, rest = trio.nodes["diane"], trio.others("diane")
    shared_out(trio.all(), GATES)
    for daemon in rest:
        trio.cut_one_way("diane", daemon.name)
    diane.read("track", "UNHEARD1", 1)
    taken_over(rest, "diane", GATES)
    rest[0].read("track", "UNHEARD2", 2)
    trio.network.heal()
    whole(trio.all())
    served_once(trio.all(), GATES)
    for daemon in trio.all():
        assert {"UNHEARD1", "UNHEARD2"} <= set(daemon.plates())
    shared_out(trio.all(), GATES)


def test_a_flapping_link_loses_no_car_and_settles_when_it_stops(trio: NetLab) -> None:
    shared_out(trio.all(), GATES)
    plates = set()
    for number, (down_s, up_s) in enumerate(FLAPS):
        trio.cut(["joe"], ["gary", "diane"])
        last(down_s)
        for daemon in trio.all():
            plate = f"FLAP{daemon.name}{number}".upper()
            daemon.read("track", plate, 1 + number % GATES)
            plates.add(plate)
        trio.network.heal()
        last(up_s)
    whole(trio.all())
    for daemon in trio.all():
        assert plates <= set(daemon.plates())
        assert daemon.read("lot")["conflicts"] == 0
    shared_out(trio.all(), GATES)


def test_with_fair_shares_a_partition_overbooks_by_one_car_an_owner_at_most(lab):
    lab.boot_all(*TRIO, flags=("--gates", GATES, "--spaces", 100))
    gary, diane, joe = lab.all()
    # A member gets a larger share until its disk is known to have the joins of all nodes.
    until(
        lambda: not any(it.read("replicas")["log"]["waits_for"] for it in lab.all()),
        "each node knows that every disk has all events",
    )
    gary.read("set", "apart", "share")
    shared_out(lab.all(), GATES)
    agree(lab.all())
    # A node computes a member's share from the heartbeats that follow the setting.
    after_heartbeats_s = time.monotonic() + 0.5
    until(lambda: has_heard_all_since(gary, after_heartbeats_s), "gary has heard both again")
    lab.cut(["gary"], ["diane", "joe"])
    with ThreadPoolExecutor() as pool:
        sides = [
            pool.submit(rush, daemons, [f"{side}{number}" for number in range(200)], clients=8)
            for side, daemons in (("ONE", [gary]), ("TWO", [diane, joe]))
        ]
        last(PARTITION_S)
    came = [[it.plate for it in side.result() if it.answer["reason"] == "ok"] for side in sides]
    assert "kept for gary" in diane.ctl("enter", "LATE1", 1).out
    lab.network.heal()
    whole(lab.all())
    print(f"cars that came in on each side: {list(map(len, came))}")
    assert gary.plates() == sorted(came[0] + came[1])
    assert len(came[0]) >= 25, "each side uses its share"
    assert len(came[1]) >= 50
    assert len(gary.plates()) <= 103
