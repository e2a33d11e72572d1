"""Eight clients of three daemons get linearizable responses during a fault."""

import signal
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from uuid import uuid4

import pytest

from tests.support.api import tokens
from tests.support.harness import Cluster, Daemon, frozen, with_clock_ahead
from tests.system.net.lab import last
from tests.system.strong.clients import by_http, persist
from tests.system.strong.etcd import EtcdCluster
from tests.system.strong.far_away import far_away
from tests.system.strong.histories import (
    ANSWER_S,
    check_history,
)
from tests.system.strong.lot import NAMES, start, start_all

Trouble = Callable[[Cluster, list[Daemon], EtcdCluster], None]


def leader_killed(cluster: Cluster, daemons: list[Daemon], etcd: EtcdCluster) -> None:
    etcd.leader().send(signal.SIGKILL)
    time.sleep(3)
    etcd.start()


def leader_frozen(cluster: Cluster, daemons: list[Daemon], etcd: EtcdCluster) -> None:
    with frozen(etcd.leader()):
        last(4)


def majority_frozen(cluster: Cluster, daemons: list[Daemon], etcd: EtcdCluster) -> None:
    leader = etcd.leader()
    with frozen(leader), frozen(next(each for each in etcd.members if each is not leader)):
        last(4)


def daemons_killed_and_frozen(cluster: Cluster, daemons: list[Daemon], etcd: EtcdCluster) -> None:
    """One daemon restarts with its disk, and another is paused beyond the clients' timeout."""
    daemons[0].end()
    daemons[1].process.send_signal(signal.SIGSTOP)
    daemons[0] = start(cluster, NAMES[0], etcd, answers=False)
    time.sleep(5)
    daemons[1].process.send_signal(signal.SIGCONT)


def disk_lost(cluster: Cluster, daemons: list[Daemon], etcd: EtcdCluster) -> None:
    """A daemon is killed, and restarted with an empty data directory."""
    daemons[0].end()
    daemons[0] = cluster.start(
        NAMES[0],
        *("--admission", "strong", *etcd.flags, "--data-dir", cluster.root / "empty"),
        answers=False,
    )


@pytest.mark.parametrize(
    "fault", [leader_killed, leader_frozen, majority_frozen, daemons_killed_and_frozen, disk_lost]
)
def test_responses_are_linearizable(cluster: Cluster, three: EtcdCluster, fault: Trouble) -> None:
    daemons = start_all(cluster, three)
    check_history(daemons, lambda: fault(cluster, daemons, three))


@pytest.mark.parametrize(("answer_s", "pause_s"), [(ANSWER_S, 3.0), (0.4, 0.9)])
def test_http_responses_are_linearizable_while_daemons_freeze(cluster, one, answer_s, pause_s):
    """Each daemon in turn is paused beyond the timeout, and then finds the abandoned requests."""
    flags = ("--admission", "strong", *one.flags, "--api", 0, "--api-tokens", tokens(cluster))
    daemons = [cluster.start(name, *flags) for name in NAMES]
    for daemon in daemons:
        daemon.wait_for("members=3", "synced")

    def freeze_each() -> None:
        for daemon in daemons * 2:
            with frozen(daemon):
                last(pause_s)
            last(1)

    check_history(daemons, freeze_each, by_http, answer_s)


def test_responses_are_linearizable_while_clocks_are_an_hour_apart(cluster, one):
    daemons = [
        start(cluster, name, one, command=with_clock_ahead(seconds))
        for name, seconds in zip(NAMES, (0, 3_600, -3_600), strict=True)
    ]
    daemons[0].until_status(lambda status: "clock_skew" in status["warning_codes"], "warning")
    check_history(daemons, lambda: None)


def test_a_node_60_ms_from_etcd_is_not_starved_by_two_busy_nodes(cluster, one):
    near = [start(cluster, name, one) for name in NAMES[:2]]
    near[0].read("set", "spaces", 1_000_000)
    is_over = threading.Event()

    def keep_busy(place):
        while not is_over.is_set():
            persist(near, place, "track", {"plate": uuid4().hex[:12], "gate": 1})

    with far_away(one.members[0], 0.06) as url, ThreadPoolExecutor() as pool:
        far = cluster.start(NAMES[2], "--admission", "strong", "--etcd", url)
        busy = [pool.submit(keep_busy, place) for place in range(4)]
        try:
            began_s = time.monotonic()
            for number in range(10):
                far.read("track", f"FAR{number}X{number}", 2)
            print(f"{(time.monotonic() - began_s) / 10:.2f} s for each car at the far node")
        finally:
            is_over.set()
        for each in busy:
            each.result()
        assert sum(plate.startswith("FAR") for plate in near[0].plates()) == 10
        assert far.plates() == near[0].plates()
