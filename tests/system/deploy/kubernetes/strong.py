"""k8s/strong.md after the trial on minikube: the change of mode, and a lost etcd member."""

import shutil
from pathlib import Path

from tests.support.polling import until
from tests.system.deploy.kubernetes.api import POLL_S
from tests.system.deploy.kubernetes.cluster import Cluster
from tests.system.deploy.kubernetes.load import ask
from tests.system.deploy.kubernetes.procedures import (
    LANE,
    OVERLAY,
    PODS,
    PULSE,
    READY_S,
    Procedures,
    assert_shown,
)

SAVE, START, LOSE_VOLUME = (
    ("strong.md", heading)
    for heading in ("Save a running car park", "Start", "If a member of etcd loses its volume")
)
MEMBER = "parkingd-etcd-1"


class StrongProcedures(Procedures):
    """A separate run, because a car park has one admission mode."""

    SECTIONS = frozenset({SAVE, START, LOSE_VOLUME})

    def __init__(self, cluster: Cluster, folder: Path) -> None:
        super().__init__(cluster, folder)
        self._volumes = self._minikube.provisioner.local_folder
        self.steps += (
            self._change_the_mode, self._use_the_lane, self._lose_a_member, self._lose_its_volume,
        )  # fmt: skip

    def _change_the_mode(self) -> None:
        """A failed export deletes nothing, and a second attempt spoils no file."""
        self._exec("parkingd-ctl", "list", "add", "TICKET1")
        self._manual.fail(SAVE, 0, ("devices export", "devices export --name missing"))
        self._holds(3, self._cars)
        self._manual.follow(SAVE)
        self._manual.fail(SAVE)
        self._manual.follow(START)
        self._start()
        assert_shown(self._manual.follow(START, 1), "majority")
        assert ask("parkingd-0", "status")["majority"]["heard"]
        self._manual.follow(START, 2)
        self._manual.follow(START, 2)
        (self._manual.clone / "devices.toml").write_text("")
        self._manual.fail(START, 2)
        self._holds(3, self._cars)
        assert "TICKET1" in self._exec("parkingd-ctl", "list")
        assert "relay:8081" in self._exec("parkingd-ctl", "devices", "export")

    def _use_the_lane(self) -> None:
        """The component has not displaced the lane and the office."""
        self._keeps_the_lane()
        self._manual.follow(LANE, 1)
        assert_shown(self._manual.follow(LANE, 2, ("KA PI 314", "M TX 42")), "admitted", PULSE)
        self._cars.add("MTX42")
        self._has_office()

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
        self._manual.fail(LOSE_VOLUME, 0, ("exec parkingd-etcd-2", f"exec {MEMBER}"))
        assert self._is_refused()
        self._manual.fail(LOSE_VOLUME, 0, (f"{OVERLAY}\n", "k8s/overlays/missing\n"))
        self._manual.follow(LOSE_VOLUME)
        self._is_whole()
        self._under_load(lambda: self._manual.follow(LOSE_VOLUME))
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
