"""k8s/operations.md after the trial on minikube, then the reset, and a site with two machines."""

import sqlite3
from contextlib import closing
from pathlib import Path
from typing import Final

from tests.support.polling import until
from tests.system.deploy.kubernetes import programs
from tests.system.deploy.kubernetes.api import POLL_S
from tests.system.deploy.kubernetes.cluster import FIRST, SECOND, Cluster
from tests.system.deploy.kubernetes.load import ask, pods
from tests.system.deploy.kubernetes.minikube import LIBRARY
from tests.system.deploy.kubernetes.procedures import (
    FIRST_CAR,
    INSTALL,
    LANE,
    OFFICE,
    OVERLAY,
    PODS,
    READY_S,
    RESET,
    ROLLOUT,
    START,
    STATEFULSET,
    Procedures,
    assert_shown,
)

CLAIMS: Final = "/api/v1/namespaces/parking/persistentvolumeclaims"
STRANGERS: Final = """\
kubectl -n parking create secret generic parkingd-cookie --from-literal=cookie=strangers
helm install lost k8s/chart/parkingd -n parking \\
    --set image.repository=parkingd --set image.tag=dev \\
    --set cookie.existingSecret=parkingd-cookie --set cluster.domain=elsewhere.test > /dev/null
kubectl -n parking wait --for=jsonpath='{.status.phase}'=Running pod/lost-parkingd-0 --timeout=120s
kubectl -n parking rollout status sts/lost-parkingd --timeout=30s || echo rollout has not ended
kubectl -n parking exec lost-parkingd-0 -- parkingd-ctl discover
address=$(kubectl -n parking get pod lost-parkingd-0 -o jsonpath='{.status.podIP}')
curl "http://$address:9744/readyz"
helm uninstall lost -n parking
kubectl -n parking delete secret parkingd-cookie
kubectl -n parking delete pvc -l app.kubernetes.io/instance=lost"""

LOOK, RESTART, UPGRADE, SCALE, BACKUP, LOSE_VOLUME, TAKE_AWAY, DRAIN, LOSE_POD = OPERATIONS = [
    ("operations.md", heading)
    for heading in (
        "Look inside", "Restart", "Upgrade", "Scale", "Back up and restore", "Lose a volume",
        "Take it all away and keep the cars", "Take a machine out of service", "Lose a pod",
    )
]  # fmt: skip
HELM_UPGRADE, HELM_SCALE, NEW_COOKIE, UNINSTALL = WITH_HELM = [
    ("helm.md", heading) for heading in ("Upgrade", "Scale", "Change the cookie", "Uninstall")
]
SAVE, SAVE_BY_FILE, RESTORE, UNDO, DELETE_OLD, EXPORT, IMPORT = range(7)
"""The blocks of BACKUP."""
INTERRUPTED: Final = (
    "k8s/restore.sh",
    "sed 's/restore --from-members/false/' k8s/restore.sh > k8s/cut.sh; bash k8s/cut.sh",
)
"""Makes a restore fail after its first volume."""


class Operations(Procedures):
    """Most procedures run under traffic at all gates."""

    SECTIONS = frozenset({START, FIRST_CAR, LANE, OFFICE, RESET, INSTALL, *OPERATIONS, *WITH_HELM})

    def __init__(self, cluster: Cluster, folder: Path) -> None:
        super().__init__(cluster, folder)
        self.steps += (
            self._look_inside, self._restart, self._fail_to_build, self._upgrade, self._scale,
            self._back_up, self._refuse_bad_backups, self._restore, self._undo_the_restore,
            self._lose_a_volume, self._take_away,
            self._add_a_machine,
            self._stop_and_start, self._delete_the_namespace, self._reset, self._import_at_a_site,
            self._drain, self._lose_a_pod, self._strangers, self._helm_4, self._helm_3,
        )  # fmt: skip

    # --- on minikube ---------------------------------------------------------------------

    def _look_inside(self) -> None:
        assert_shown(self._manual.follow(LOOK), "connected")
        assert_shown(self._manual.follow(LOOK, 1), '"kind": "Lot"')

    def _restart(self) -> None:
        self._under_load(lambda: self._manual.follow(RESTART))

    def _fail_to_build(self) -> None:
        """The procedure stops before it changes anything."""
        dockerfile = self._manual.clone / "Dockerfile"
        intact = dockerfile.read_text()
        dockerfile.write_text(f"{intact}RUN false\n")
        assert self._manual.fail(UPGRADE).strip() == "error: failed to solve"
        dockerfile.write_text(intact)
        assert self._container()["image"] == "parkingd:dev"

    def _upgrade(self) -> None:
        self._under_load(lambda: self._manual.follow(UPGRADE))
        assert self._container()["image"] == "parkingd:dev2"

    def _scale(self) -> None:
        self._under_load(lambda: self._manual.follow(SCALE), nodes=5)
        self._manual.fail(SCALE, 1, ("60s", "1s"))
        assert len(self._claims()) == 5
        self._load.resume()
        self._manual.follow(SCALE, 0, ("count: 5", "count: 3"))
        self._load.rest()
        until(lambda: len(pods()) == 3, "two pods have left", READY_S, pause_s_max=POLL_S)
        self._manual.follow(SCALE, 1)
        self._manual.fail(SCALE, 1)
        self._holds(3, self._load.inside | self._cars)
        assert self._claims() == {f"data-parkingd-{number}" for number in range(3)}

    def _claims(self) -> set[str]:
        return {claim["metadata"]["name"] for claim in self._cluster.api.items(CLAIMS)}

    def _back_up(self) -> None:
        self._exec("parkingd-ctl", "list", "add", "TICKET1")
        clone = self._manual.clone
        for block in (SAVE, SAVE_BY_FILE) * 2:
            self._manual.follow(BACKUP, block)
            with closing(sqlite3.connect(clone / "parkingd-0.db")) as backup:
                assert backup.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
                assert backup.execute("SELECT name FROM sqlite_master").fetchall()
        assert len(list(clone.glob("parkingd-0.db.old-*"))) == 3
        self._manual.follow(BACKUP, EXPORT)
        self._manual.follow(BACKUP, EXPORT)
        saved = {name: (clone / name).read_bytes() for name in ("parkingd-0.db", "cars.csv")}
        assert b"ABC123" in saved["cars.csv"]
        for block in (SAVE, SAVE_BY_FILE, EXPORT):
            self._manual.fail(BACKUP, block, ("exec parkingd-0", "exec parkingd-9"))
        assert {name: (clone / name).read_bytes() for name in saved} == saved

    def _refuse_bad_backups(self) -> None:
        """A backup that is missing, empty, cut short or half zeroed stops no pod."""
        self._exec("parkingd-ctl", "track", "LATER1", "2")
        self._exec("parkingd-ctl", "list", "remove", "TICKET1")
        self._exec("parkingd-ctl", "list", "add", "TICKET2")
        before = self._incarnations()
        file = self._manual.clone / "parkingd-0.db"
        whole = file.read_bytes()
        file.unlink()
        self._manual.fail(BACKUP, RESTORE)
        half = whole[: len(whole) // 2]
        for wrong in (b"", half, whole[:-1], half.ljust(len(whole), b"\0")):
            file.write_bytes(wrong)
            assert_shown(self._manual.fail(BACKUP, RESTORE), "cannot restore")
        assert_shown(self._manual.fail(BACKUP, UNDO), "does not exist")
        file.write_bytes(whole)
        assert self._incarnations() == before
        self._has_later_changes()

    def _restore(self) -> None:
        """The backup brings back its cars, tickets and devices, and nothing that came later. The
        restore stops half-way, and is then typed again."""
        assert_shown(self._manual.fail(BACKUP, RESTORE, INTERRUPTED), "--undo 1")
        self._manual.follow(BACKUP, RESTORE)
        self._holds(3, self._load.inside | self._cars)
        other = "kubectl -n parking exec parkingd-2 -- parkingd-ctl"
        assert "LATER1" not in self._manual.type(f"{other} vehicles")
        assert_shown(self._manual.type(f"{other} list\n{other} devices"), "TICKET1", "relay")

    def _undo_the_restore(self) -> None:
        """The databases that the first run has set aside have survived the later runs."""
        self._manual.follow(BACKUP, UNDO)
        self._has_later_changes()
        volumes = self._minikube.provisioner.local_folder
        assert list(volumes.glob("parking/*/*.set-aside-*"))
        for _ in range(2):
            self._manual.follow(BACKUP, DELETE_OLD)
        assert list(volumes.glob("parking/*/*.set-aside-*")) == []
        self._has_later_changes()

    def _has_later_changes(self) -> None:
        self._holds(3, self._load.inside | self._cars | {"LATER1"})
        assert_shown(self._exec("parkingd-ctl", "list"), "TICKET2")

    def _incarnations(self) -> list[int]:
        return [ask(f"parkingd-{number}", "status")["incarnation"] for number in range(3)]

    def _lose_a_volume(self) -> None:
        """The block refuses without another pod or the overlay, and continues after a failure."""
        before = self._volume("data-parkingd-1")
        self._manual.fail(LOSE_VOLUME, 0, ("exec parkingd-0", "exec parkingd-9"))
        self._manual.fail(LOSE_VOLUME, 0, (OVERLAY, "k8s/overlays/missing"))
        assert self._volume("data-parkingd-1") == before
        self._load.resume()
        self._manual.fail(LOSE_VOLUME, 0, (f"{OVERLAY}\n", "k8s/overlays/missing\n"))
        self._manual.follow(LOSE_VOLUME)
        self._is_whole()
        assert self._volume("data-parkingd-1") != before
        until(self._has_replaced_all_pods, "the others have restarted", READY_S, pause_s_max=POLL_S)
        self._under_load(lambda: self._manual.follow(LOSE_VOLUME))
        self._has_later_changes()

    def _has_replaced_all_pods(self) -> bool:
        status = self._cluster.api.ask("GET", STATEFULSET)["status"]
        return bool(status.get("updatedReplicas") == status.get("availableReplicas") == 3)

    def _volume(self, claim: str) -> str:
        return str(self._cluster.api.ask("GET", f"{CLAIMS}/{claim}")["spec"]["volumeName"])

    def _take_away(self) -> None:
        self._manual.follow(TAKE_AWAY)
        self._wait_for_no_pods()
        self._manual.type(f"kubectl apply -k {OVERLAY}\n{ROLLOUT}")
        self._holds(3, self._load.inside | self._cars)
        self._keeps_the_lane()

    def _add_a_machine(self) -> None:
        """As the page says, a pod on a second machine cannot use its volume."""
        self._cluster.name_image(f"{LIBRARY}parkingd:dev2")
        self._move("parkingd-2", SECOND)
        log = "kubectl -n parking logs parkingd-2 || true"
        until(
            lambda: "Permission denied" in self._manual.type(log),
            "the pod fails",
            READY_S,
            pause_s_max=5,
        )
        self._move("parkingd-2", FIRST)
        self._cluster.kubectl("cordon", SECOND)
        self._holds(3, self._load.inside | self._cars)

    def _move(self, pod: str, machine: str) -> None:
        """Restart the pod on this machine. Both machines are then uncordoned."""
        other = SECOND if machine == FIRST else FIRST
        self._manual.type(
            f"kubectl cordon {other}\nkubectl uncordon {machine}\n"
            f"kubectl -n parking delete pod {pod}\n"
            f"kubectl -n parking wait --for=create pod/{pod} --timeout=120s\n"
            f"kubectl -n parking wait --for=condition=PodScheduled pod/{pod} --timeout=120s\n"
            f"kubectl uncordon {other}"
        )

    def _stop_and_start(self) -> None:
        """When the block has ended, every node answers at the first attempt."""
        before = self._incarnations()
        self._manual.follow(RESET)
        assert all(new > old for old, new in zip(before, self._incarnations(), strict=True))
        shown = self._manual.type("kubectl -n parking exec parkingd-2 -- parkingd-ctl vehicles")
        assert_shown(shown, *self._load.inside, *self._cars)
        self._manual.follow(LANE, 1)

    def _delete_the_namespace(self) -> None:
        """As the page says, this is no reset: the old cars return in a new car park."""
        self._manual.follow(BACKUP, EXPORT)
        self._manual.type("kubectl delete namespace parking")
        self._manual.follow(START)
        self._holds(3, self._load.inside | self._cars)

    def _reset(self) -> None:
        """The old car park is in the backup, also after a second attempt."""
        self._manual.follow(RESET, 1)
        self._manual.fail(RESET, 1)
        assert b"ABC123" in (self._manual.clone / "parkingd-0.db").read_bytes()
        assert_shown(self._manual.type("git --no-pager stash show -p"), "dev2")
        self._start()
        assert ask("parkingd-0", "vehicles")["items"] == []
        self._manual.follow(RESET, 1)

    # --- on two machines -----------------------------------------------------------------

    def _import_at_a_site(self) -> None:
        """Every volume is lost, so only the export of the cars remains."""
        self._move_to_a_site()
        self._start()
        self._manual.follow(BACKUP, IMPORT)
        self._holds(3, self._load.inside | self._cars)

    def _drain(self) -> None:
        self._pod_on_the_second_machine()
        self._under_load(lambda: self._manual.follow(DRAIN))

    def _lose_a_pod(self) -> None:
        """The machine of one pod dies and is repaired later."""
        pod = self._pod_on_the_second_machine()
        self._load.resume()
        self._cluster.power_off(SECOND)
        self._manual.follow(LOSE_POD, 0, ("parkingd-1", pod))
        self._manual.type(f"{ROLLOUT} --timeout=300s")
        self._cluster.repair(SECOND)
        self._manual.type(f"kubectl uncordon {SECOND}")
        self._is_whole()

    def _pod_on_the_second_machine(self) -> str:
        """If there is none, one is moved there."""
        self._manual.type(f"{ROLLOUT} --timeout=300s")
        for pod in self._cluster.api.items(PODS):
            if pod["spec"]["nodeName"] == SECOND:
                return str(pod["metadata"]["name"])
        self._move("parkingd-1", SECOND)
        self._manual.type(f"{ROLLOUT} --timeout=300s")
        return "parkingd-1"

    def _strangers(self) -> None:
        """If pods cannot find each other, the rollout stalls and the pods report why."""
        self._manual.follow(TAKE_AWAY)
        shown = self._manual.type(STRANGERS)
        assert_shown(shown, "rollout has not ended", "elsewhere.test", "[-]met failed")

    def _helm_4(self) -> None:
        """On the volumes that kustomize has left."""
        self._helm("helm4")
        self._change_the_cookie()
        self._restore_five_pods()
        self._uninstall()

    def _change_the_cookie(self) -> None:
        """No pod that returns claims a gate before it has met `parkingd-0`."""
        read = ("cat", "/etc/parkingd-cookie/cookie")
        old = self._exec(*read)
        self._manual.follow(NEW_COOKIE, 0, ("--set replicaCount=3", "--set replicaCount=5"))
        self._holds(5, self._load.inside | self._cars)
        assert self._exec(*read) != old
        for number in range(1, 5):
            log = self._cluster.kubectl("-n", "parking", "logs", f"parkingd-{number}")
            before, met, _ = log.partition('"event": "member_found", "member": "parkingd-0"')
            assert met, log
            assert "gate_claimed" not in before, log

    def _restore_five_pods(self) -> None:
        """The number of pods survives a restore that has stopped half-way."""
        self._manual.follow(BACKUP, SAVE)
        self._manual.fail(BACKUP, RESTORE, INTERRUPTED)
        self._manual.follow(BACKUP, RESTORE)
        self._holds(5, self._load.inside | self._cars)
        self._manual.follow(HELM_SCALE, 0, ("replicaCount=5", "replicaCount=4 --force-conflicts"))
        assert self._cluster.api.ask("GET", STATEFULSET)["spec"]["replicas"] == 4

    def _helm_3(self) -> None:
        """On the volumes that Helm 4 has left."""
        self._helm("helm3")
        self._uninstall()

    def _helm(self, version: str) -> None:
        self._manual.use(programs.FOLDER / version / "bin")
        print(f"   {self._manual.type('helm version --short').strip()}", flush=True)
        self._wait_for_no_pods()
        assert_shown(self._manual.follow(INSTALL), "hold the same record")
        self._holds(3, self._load.inside | self._cars)
        self._under_load(lambda: self._manual.follow(HELM_UPGRADE))
        assert self._container()["image"] == "parkingd:dev2"
        self._under_load(lambda: self._manual.follow(HELM_SCALE), nodes=5)

    def _uninstall(self) -> None:
        self._manual.follow(UNINSTALL)
        self._manual.type("kubectl -n parking delete secret parkingd-cookie")
