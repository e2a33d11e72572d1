"""600 cars, 100 spaces, three daemons: exactly 100 come in, whatever dies meanwhile."""

import signal
import threading
from collections import Counter
from collections.abc import Callable

import pytest

from tests.support.harness import Cluster, Daemon
from tests.support.polling import TIMEOUT_S
from tests.system.strong.clients import Result, rush
from tests.system.strong.etcd import EtcdCluster
from tests.system.strong.lot import SPACES, admitted, start, start_all

CARS = [f"KA{number:04}" for number in range(600)]


def check(results: list[Result], daemons: list[Daemon]) -> None:
    """Exactly as many cars as spaces, and every daemon shows the same ones."""
    assert len(results) == len(CARS)
    answers = Counter((each.answer["decision"], each.answer["reason"]) for each in results)
    assert answers == {("admitted", "ok"): SPACES, ("denied", "full"): len(CARS) - SPACES}
    for daemon in daemons:
        assert daemon.plates() == admitted(results)
        assert daemon.read("lot")["overbooked"] == 0


def test_exactly_as_many_cars_as_spaces_come_in(cluster: Cluster, one: EtcdCluster) -> None:
    daemons = start_all(cluster, one)
    check(rush(daemons, CARS), daemons)


def leader_killed(daemons: list[Daemon], etcd: EtcdCluster) -> None:
    etcd.leader().send(signal.SIGKILL)


def all_killed(daemons: list[Daemon], etcd: EtcdCluster) -> None:
    for member in etcd.members:
        member.send(signal.SIGKILL)
    etcd.start()


def daemon_killed(daemons: list[Daemon], etcd: EtcdCluster) -> None:
    daemons[1].end()


@pytest.mark.parametrize("fault", [leader_killed, all_killed, daemon_killed])
def test_exactly_as_many_cars_as_spaces_come_in_whatever_dies_meanwhile(
    cluster: Cluster,
    three: EtcdCluster,
    fault: Callable[[list[Daemon], EtcdCluster], None],
) -> None:
    daemons = start_all(cluster, three)

    has_struck = threading.Event()

    def before(plate: str) -> None:
        """Inject the fault with requests in flight, before the last spaces are taken."""
        if plate == CARS[40]:
            fault(daemons, three)
            has_struck.set()
        elif plate >= CARS[SPACES - 10]:
            assert has_struck.wait(TIMEOUT_S)

    results = rush(daemons, CARS, before=before)
    if fault is daemon_killed:
        daemons[1] = start(cluster, daemons[1].name, three)
    three.start()
    check(results, daemons)
