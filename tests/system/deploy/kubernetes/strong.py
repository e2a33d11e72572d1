"""The procedures of k8s/README.md for the admission mode `strong`, with a lost etcd member."""

from __future__ import annotations

import shutil
from pathlib import Path

from tests.support.polling import until
from tests.system.deploy.kubernetes.api import POLL_S
from tests.system.deploy.kubernetes.cluster import Cluster
from tests.system.deploy.kubernetes.load import ask
from tests.system.deploy.kubernetes.procedures import (
    MAJORITY,
    MINIKUBE,
    OVERLAY,
    PODS,
    READY_S,
    Procedures,
    assert_shown,
)

APPLY = (f"kubectl apply -k {OVERLAY}", "kubectl -n parking rollout status statefulset/parkingd")
MEMBER = "parkingd-etcd-1"


class StrongProcedures(Procedures):
    """A separate run, because a car park has one admission mode."""

    def __init__(self, cluster: Cluster, folder: Path) -> None:
        super().__init__(cluster, folder)
        self._volumes = folder / "volumes"
        self.steps = (self._first_start, self._lose_a_member, self._lose_its_volume)

    def _is_ours(self, section: str) -> bool:
        return section == MAJORITY

    def _first_start(self) -> None:
        """Run the six commands except the last two, which are run with the component."""
        self._manual.follow(MINIKUBE, 0, *((command, "true") for command in APPLY))
        shown = self._manual.follow(MAJORITY)
        assert_shown(shown, "majority")
        self._holds(3, set())
        assert ask("parkingd-0", "status")["majority"]["heard"]

    def _lose_a_member(self) -> None:
        self._under_load(lambda: self._manual.type(f"kubectl -n parking delete pod {MEMBER}"))

    def _lose_its_volume(self) -> None:
        """The member is rejected, and rejoins by the documented procedure. The other members keep
        running, and so keep the quorum."""
        self._load.resume()
        shutil.rmtree(self._volumes / "parking" / f"data-{MEMBER}" / "member")
        self._manual.type(f"kubectl -n parking delete pod {MEMBER}")
        until(self._is_refused, f"{MEMBER} is refused", READY_S, pause_s_max=POLL_S)
        others = self._other_members()
        self._manual.follow(MAJORITY, 1)
        self._is_whole()
        assert self._other_members() == others

    def _other_members(self) -> set[str]:
        """The uids of the pods of the other two members."""
        found = (pod["metadata"] for pod in self._cluster.api.items(PODS))
        uids = {it["uid"] for it in found if "etcd" in it["name"] and it["name"] != MEMBER}
        assert len(uids) == 2
        return uids

    def _is_refused(self) -> bool:
        """Whether the member has exited since it restarted empty."""
        return any(
            container["restartCount"]
            for pod in self._cluster.api.items(PODS)
            if pod["metadata"]["name"] == MEMBER
            for container in pod["status"].get("containerStatuses", ())
        )
