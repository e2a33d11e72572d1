"""k8s/restore.sh, with real daemons and volumes, and a stand-in for kubectl.

The search runs it on a real cluster.
"""

import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.harness import Cluster, Daemon, agree
from tests.system.deploy import kubectl_stand_in
from tests.system.deploy.rendering import K8S

PODS = ("parkingd-0", "parkingd-1")


class Site:
    """Two running pods. The backup of the first lacks their later car."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster, self.root = cluster, cluster.root
        (kubectl := self.root / "kubectl").write_text(
            f'#!/bin/sh\nexec {sys.executable} -I -S {kubectl_stand_in.__file__} "$@"\n'
        )
        kubectl.chmod(0o755)
        (self.root / "replicas").write_text("2")
        self.pods = self.start()
        (self.root / "volumes/data-parkingd-etcd-0").mkdir()
        self.pods[0].read("track", "SAVED1", 1)
        for pod in self.pods:
            pod.read("backup", str(self.root / f"{pod.name}.db"))
        self.pods[1].read("track", "LATER1", 1)
        agree(self.pods)

    def start(self) -> list[Daemon]:
        volumes = {name: self.root / f"volumes/data-{name}" for name in PODS}
        pods = [self._cluster.start(name, "--data-dir", it) for name, it in volumes.items()]
        agree(pods)
        return pods

    def run(self, *words: str, failing: int = 0) -> tuple[int, list[str]]:
        """The exit status of the script, and its calls of kubectl."""
        (calls := self.root / "calls").write_text("")
        environment = self._cluster.environment(FAILING=str(failing))
        environment["PATH"] = f"{self.root}:{environment['PATH']}"
        status = subprocess.call([K8S / "restore.sh", *words], cwd=self.root, env=environment)
        return status, calls.read_text().splitlines()


@pytest.fixture
def site(cluster: Cluster) -> Site:
    return Site(cluster)


def scalings(calls: list[str]) -> list[int]:
    return [int(it.rpartition("=")[2]) for it in calls if it.startswith("scale")]


def test_no_pod_is_stopped_for_a_wrong_file_a_wrong_number_or_a_dry_run(site: Site) -> None:
    whole = (site.root / "parkingd-0.db").read_bytes()
    Path(site.root, "zeroed.db").write_bytes(whole[: len(whole) // 2].ljust(len(whole), b"\0"))
    for line in ("", "missing.db", "zeroed.db", "parkingd-1.db", "--undo 1", "--undo NUMBER"):
        status, calls = site.run(*line.split())
        assert (status > 0, scalings(calls)) == (True, []), line
    status, calls = site.run("parkingd-0.db", "--dry-run")
    assert (status, scalings(calls), (site.root / "mounted").exists()) == (0, [], False)
    assert [it.plates() for it in site.pods] == [["LATER1", "SAVED1"]] * 2


def test_an_interrupted_restore_is_finished_and_undone(site: Site) -> None:
    for pod in site.pods:
        pod.stop()
    checking = len(site.run("parkingd-0.db", "--dry-run")[1]) - 1
    # The script fails with one pod left, and then between the two volumes.
    for failing, expected in ((checking + 2, [1]), (checking + 6, [0])):
        status, calls = site.run("parkingd-0.db", failing=failing)
        assert (status, scalings(calls)) == (1, expected)
    for words, expected, plates in (
        (["parkingd-0.db"], [0, 2], ["SAVED1"]),
        (["--undo", "1"], [1, 0, 2], ["LATER1", "SAVED1"]),
    ):
        status, calls = site.run(*words)
        assert (status, scalings(calls)) == (0, expected)
        pods = site.start()
        assert [it.plates() for it in pods] == [plates] * 2
        for pod in pods:
            pod.stop()
    assert not any((site.root / "volumes/data-parkingd-etcd-0").iterdir())
    assert not (site.root / "parkingd.replicas").exists()
