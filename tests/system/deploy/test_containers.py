"""Nodes in containers find each other through DNS, lose no data, and stop gracefully."""

import itertools
from collections.abc import Generator

import pytest

from tests.support.polling import TIMEOUT_S, until
from tests.system.deploy.engine import Engine
from tests.system.deploy.pods import Pod, Pods
from tests.system.net.meanwhile import Workers

pytestmark = pytest.mark.needs_containers

TRIO = ("parkingd-0", "parkingd-1", "parkingd-2")
DOCKER_STOP_S = 10.0
"""After that Docker sends SIGKILL, and the exit status is 137 instead of 0."""


class ExecEntries(Workers):
    """Continuous entries, each by a parkingd-ctl in the next container."""

    def __init__(self, engine: Engine, targets: list[Pod]) -> None:
        self.targets = targets
        self.acknowledged: list[str] = []
        self.failed = 0
        super().__init__([self._drive(engine)])

    def _drive(self, engine: Engine) -> Generator[None]:
        for number in itertools.count():
            plate = f"CAR{number:05}"
            targets = list(self.targets)
            command = ("parkingd-ctl", "--timeout", "2", "track", plate, "1")
            container = targets[number % len(targets)].container
            if engine.attempt("exec", container, *command).returncode == 0:
                self.acknowledged.append(plate)
            else:
                self.failed += 1
            yield


def all_gates_served(*pods: Pod) -> None:
    """Polls, because a gate may be moving to a node that has come back."""
    for pod in pods:
        pod.wait_for("gates=4")
    until(
        lambda: {gate["state"] for pod in pods for gate in pod.ctl("gates")["items"]} == {"served"},
        "every node shows all gates as served",
        TIMEOUT_S,
    )


def same_checksum(*pods: Pod) -> None:
    until(
        lambda: len({pod.ctl("status")["root"] for pod in pods}) == 1,
        "all have one checksum",
        TIMEOUT_S,
    )


def test_three_pods_that_start_together_find_each_other_through_dns(pods: Pods) -> None:
    """No address is configured; there are only the SRV records of the headless Service."""
    trio = pods.start_all(*TRIO)
    sources = set()
    for pod in trio:
        found = [item for item in pod.ctl("discover")["items"] if item["state"] == "connected"]
        assert {item["name"] for item in found} == set(TRIO) - {pod.name}, found
        sources |= {item["source"] for item in found}
    # A node that was found through the records lists the nodes that it knows in its hello.
    assert "srv" in sources
    assert sources <= {"srv", "hello", *(f"from {name}" for name in TRIO)}
    first, second, third = trio
    first.ctl("track", "ABC123", 1)
    for pod in (second, third):
        pod.wait_for("inside=1")
        assert pod.plates() == ["ABC123"]
    all_gates_served(*trio)
    same_checksum(*trio)


def test_a_killed_pod_loses_its_gates_to_the_others_and_returns_with_its_volume(
    pods: Pods,
) -> None:
    first, second, third = pods.start_all(*TRIO)
    replica = second.ctl("status")["replica"]
    second.ctl("track", "KAPI314", 2)
    second.kill()
    for pod in (first, third):
        pod.wait_for("members=2", "inside=1")
        all_gates_served(pod)
    first.ctl("track", "MTX42", 1)
    second.start_again()
    second.wait_for("members=3", "synced", "inside=2")
    assert second.plates() == ["KAPI314", "MTX42"]
    assert second.ctl("status")["replica"] == replica
    same_checksum(first, second, third)


def test_a_pod_that_moves_keeps_its_name_and_its_record_at_another_address(pods: Pods) -> None:
    first, second = pods.start_all(*TRIO[:2])
    second.ctl("track", "ABC123", 1)
    replica, address = second.ctl("status")["replica"], second.address
    second.stop()
    second.remove()
    # Another container has the old address now.
    third = pods.start(TRIO[2])
    assert third.address == address
    third.wait_for("members=2", "synced")
    moved = pods.start(TRIO[1])
    assert moved.address != address
    moved.wait_for("members=3", "synced", "inside=1")
    assert moved.ctl("status")["replica"] == replica
    all_gates_served(first, moved, third)


def test_a_pod_that_loses_its_volume_starts_empty_and_gets_everything_from_the_others(
    pods: Pods,
) -> None:
    first, second, third = pods.start_all(*TRIO)
    second.ctl("track", "ABC123", 1)
    replica = second.ctl("status")["replica"]
    first.wait_for("inside=1")
    second.kill()
    second.remove()
    pods.lose_volume(TRIO[1])
    fresh = pods.start(TRIO[1])
    fresh.wait_for("members=3", "synced", "inside=1")
    assert fresh.ctl("status")["replica"] != replica
    assert fresh.plates() == ["ABC123"]
    first.ctl("members", "forget", TRIO[1])
    same_checksum(first, fresh, third)


def test_scaling_down_to_one_loses_no_car_and_no_gate(pods: Pods) -> None:
    trio = pods.start_all(*TRIO)
    for number, pod in enumerate(trio):
        pod.ctl("track", f"CAR{number}", 1)
    for pod in reversed(trio[1:]):  # As a StatefulSet does: the highest number first.
        print(f"docker stop took {pod.stop():.2f} s")  # `stop` asserts exit status 0.
        log = pod.log()
        assert '"event": "left"' in log
        assert "safe_with" in log
    (first, *_) = trio
    first.wait_for("members=1", "inside=3")
    all_gates_served(first)
    assert first.ctl("status")["members"] == {"alive": 1, "dead": 0, "left": 2, "suspect": 0}


def test_a_rolling_restart_under_load_loses_no_acknowledged_car(pods: Pods, engine: Engine) -> None:
    """In the order of a StatefulSet: highest number first, each after the last is ready."""
    trio = pods.start_all(*TRIO, flags=("--env", "PARKINGD_SPACES=100000"))
    running = {pod.name: pod for pod in trio}
    with ExecEntries(engine, trio) as load:
        for name in reversed(TRIO):
            until(lambda: len(load.acknowledged) > 5, "cars enter")
            old = running.pop(name)
            load.targets = list(running.values())
            print(f"docker stop took {old.stop():.2f} s")
            all_gates_served(*running.values())
            old.remove()
            running[name] = pods.start(name, "--env", "PARKINGD_SPACES=100000")
            running[name].wait_for("members=3", "synced", "ready")
            load.targets = list(running.values())
            seen = len(load.acknowledged)
            until(lambda: len(load.acknowledged) > seen + 5, "cars enter")  # noqa: B023
    same_checksum(*running.values())
    all_gates_served(*running.values())
    for pod in running.values():
        assert set(load.acknowledged) <= set(pod.plates())
        assert pod.ctl("lot")["conflicts"] == 0
    print(f"{len(load.acknowledged)} cars acknowledged, {load.failed} asked in vain")


def test_a_stopped_site_starts_again_with_every_car(pods: Pods) -> None:
    trio = pods.start_all(*TRIO)
    trio[0].ctl("track", "ABC123", 1)
    trio[2].wait_for("inside=1")
    for pod in trio:
        pod.kill()
    for pod in trio:
        pod.start_again()
    for pod in trio:
        pod.wait_for("members=3", "synced", "inside=1")
    same_checksum(*trio)


def test_ten_thousand_cars_are_imported_with_nothing_writable_but_the_volume(pods: Pods) -> None:
    first, second = pods.start_all(*TRIO[:2], flags=("--env", "PARKINGD_SPACES=100000"))
    rows = "".join(f"P{number:05},1\n" for number in range(10_000))
    said = first.ctl("import", "/dev/stdin", stdin=f"plate,gate\n{rows}")
    assert (said["accepted"], said["failed_count"]) == (10_000, 0)
    second.wait_for("inside=10000")
    same_checksum(first, second)
    saved = first.ctl("backup", "/var/lib/parkingd/backup.db")
    assert saved["bytes"] > 0
