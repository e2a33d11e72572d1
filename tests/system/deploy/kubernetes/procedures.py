"""Every procedure of k8s/README.md, in dependency order.

After each procedure every pod has to hold the same record, with every car that was let in.
"""

from __future__ import annotations

import json
import sqlite3
import threading
import time
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from typing import Any, Final

import yaml

from tests.support.polling import until
from tests.system.deploy.kubernetes import programs
from tests.system.deploy.kubernetes.api import POLL_S
from tests.system.deploy.kubernetes.cluster import NODES, Cluster
from tests.system.deploy.kubernetes.load import PodLanes, pods, wait_for_one_record
from tests.system.deploy.kubernetes.manual import Manual
from tests.system.deploy.kubernetes.volumes import VOLUMES
from tests.system.deploy.rendering import CHART

STATEFULSET: Final = "/apis/apps/v1/namespaces/parking/statefulsets/parkingd"
CLAIMS: Final = "/api/v1/namespaces/parking/persistentvolumeclaims"
PODS: Final = "/api/v1/namespaces/parking/pods"
READY_S: Final = 300.0
STRANGERS: Final = """\
kubectl -n parking create secret generic parkingd-cookie --from-literal=cookie=strangers
helm install lost k8s/chart/parkingd -n parking \\
    --set image.repository=registry.example.org/parkingd \\
    --set cookie.existingSecret=parkingd-cookie --set cluster.domain=elsewhere.test > /dev/null
kubectl -n parking wait --for=jsonpath='{.status.phase}'=Running pod/lost-parkingd-0 --timeout=120s
kubectl -n parking rollout status sts/lost-parkingd --timeout=30s || echo rollout has not ended
kubectl -n parking exec lost-parkingd-0 -- parkingd-ctl discover
address=$(kubectl -n parking get pod lost-parkingd-0 -o jsonpath='{.status.podIP}')
curl "http://$address:9744/readyz"
helm uninstall lost -n parking
kubectl -n parking delete secret parkingd-cookie
kubectl -n parking delete pvc -l app.kubernetes.io/instance=lost"""
MINIKUBE, HELM = "minikube in six commands", "With Helm"
LANE, OFFICE = "A lane", "The office"
MAJORITY: Final = "Never one car too many"
OVERLAY: Final = "k8s/overlays/minikube"
REGISTRY: Final = "registry.example.org/parkingd"


class Procedures:
    """One run through the manual."""

    def __init__(self, cluster: Cluster, folder: Path) -> None:
        self._cluster = cluster
        self._manual = Manual(folder, cluster.environ)
        self._load = PodLanes()
        threading.Thread(target=self._name_images, daemon=True).start()
        self.steps = (
            self._six_commands, self._restart, self._look_inside, self._upgrade, self._scale,
            self._back_up, self._drain, self._lose_a_pod, self._lose_a_volume, self._take_away,
            self._lose_everything, self._strangers, self._helm_4, self._helm_3,
        )  # fmt: skip
        """Each step sets up the state that the next one needs."""

    def _name_images(self) -> None:
        """Tag the images that the minikube stand-in has requested."""
        while True:
            if self._manual.names.exists():
                self._cluster.name_image(
                    f"docker.io/library/{self._manual.names.read_text().strip()}"
                )
                self._manual.names.unlink()
            time.sleep(0.1)

    def run(self) -> None:
        """Follow the manual. Raises AssertionError at the first procedure that fails."""
        for step in self.steps:
            name = step.__name__.strip("_").replace("_", " ")
            print(f"\n-- {name}", flush=True)
            began_s = time.monotonic()
            step()
            print(f"   done after {time.monotonic() - began_s:.0f} s", flush=True)
        left = [each for each in self._manual.left_out() if self._is_ours(each[0])]
        assert left == [], f"nobody has followed {left}"

    def _is_ours(self, section: str) -> bool:
        """Whether this run follows that section."""
        return section not in ("The image", MAJORITY, LANE, OFFICE)

    # --- what holds in between -----------------------------------------------------------

    def _is_whole(self, nodes: int = 3) -> None:
        """Pause the load, and assert that every pod has every car."""
        self._load.rest()
        print(f"   longest wait at a gate: {self._load.longest_s:.2f} s", flush=True)
        self._holds(nodes, self._load.inside)

    def _holds(self, nodes: int, inside: set[str]) -> None:
        names = [f"parkingd-{number}" for number in range(nodes)]
        until(lambda: sorted(pods()) == names, f"only {names} run", READY_S, pause_s_max=POLL_S)
        wait_for_one_record(names, inside)
        print(f"   {nodes} nodes hold one record with all {len(inside)} cars", flush=True)

    def _under_load(self, work: Callable[[], object], nodes: int = 3) -> None:
        self._load.resume()
        work()
        self._is_whole(nodes)

    # --- kustomize -----------------------------------------------------------------------

    def _six_commands(self) -> None:
        self._manual.follow(MINIKUBE)
        self._holds(3, set())
        shown = self._manual.follow(MINIKUBE, 1)
        assert_shown(shown, "ABC123", "parkingd-2")

    def _restart(self) -> None:
        self._under_load(lambda: self._manual.follow(MINIKUBE, 2))

    def _look_inside(self) -> None:
        assert_shown(self._manual.follow("Look inside"), "connected")
        assert_shown(self._manual.follow("Look inside", 1), '"kind": "Lot"')

    def _upgrade(self) -> None:
        self._under_load(lambda: self._manual.follow("Upgrade"))
        assert self._image() == "parkingd:0.5.0"

    def _image(self) -> str:
        spec = self._cluster.api.ask("GET", STATEFULSET)["spec"]["template"]["spec"]
        return str(spec["containers"][0]["image"])

    def _scale(self) -> None:
        self._under_load(lambda: self._manual.follow("Scale"), nodes=5)
        self._load.resume()
        self._manual.follow("Scale", 0, ("count: 5", "count: 3"))
        self._load.rest()
        until(lambda: len(pods()) == 3, "two pods have left", READY_S, pause_s_max=POLL_S)
        self._manual.follow("Scale", 2)
        self._holds(3, self._load.inside)
        assert self._claims() == {f"data-parkingd-{number}" for number in range(3)}

    def _claims(self) -> set[str]:
        return {claim["metadata"]["name"] for claim in self._cluster.api.items(CLAIMS)}

    def _back_up(self) -> None:
        for block in (0, 1):
            self._manual.follow("Back up and restore", block)
            with closing(sqlite3.connect(self._manual.clone / "parkingd-0.db")) as backup:
                assert backup.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
                assert backup.execute("SELECT name FROM sqlite_master").fetchall()
        self._manual.follow("Back up and restore", 2)
        assert "ABC123" in (self._manual.clone / "cars.csv").read_text()

    def _drain(self) -> None:
        self._under_load(lambda: self._manual.follow("Take a machine out of service"))

    def _lose_a_pod(self) -> None:
        """The machine of one pod dies and is repaired later."""
        pod, machine = self._somebody_on(NODES[1])
        self._load.resume()
        self._cluster.power_off(machine)
        self._manual.follow("Lose a pod", 0, ("parkingd-1", pod))
        self._manual.type("kubectl -n parking rollout status statefulset/parkingd --timeout=300s")
        self._cluster.repair(machine)
        self._manual.type(f"kubectl uncordon {machine}")
        self._is_whole()

    def _somebody_on(self, machine: str) -> tuple[str, str]:
        """A pod on this machine; if there is none, one is moved there."""
        for pod in self._cluster.api.items(PODS):
            if pod["spec"]["nodeName"] == machine:
                return pod["metadata"]["name"], machine
        other = next(node for node in NODES if node != machine)
        self._manual.type(
            f"kubectl cordon {other}\nkubectl -n parking delete pod parkingd-1\n"
            "kubectl -n parking rollout status statefulset/parkingd --timeout=300s\n"
            f"kubectl uncordon {other}"
        )
        return "parkingd-1", machine

    def _lose_a_volume(self) -> None:
        before = self._volume("data-parkingd-1")
        self._under_load(lambda: self._manual.follow("Lose a volume"))
        assert self._volume("data-parkingd-1") != before

    def _volume(self, claim: str) -> str:
        return str(self._cluster.api.ask("GET", f"{CLAIMS}/{claim}")["spec"]["volumeName"])

    def _take_away(self) -> None:
        self._manual.follow("Take it all away and keep the cars")
        until(lambda: not pods(), "all pods are gone", READY_S, pause_s_max=POLL_S)
        self._manual.type(f"kubectl apply -k {OVERLAY}")
        self._holds(3, self._load.inside | {"ABC123"})

    def _lose_everything(self) -> None:
        """Deleting the namespace deletes every volume, so only an export of the cars remains."""
        self._manual.follow("Back up and restore", 2)
        self._manual.type("kubectl delete namespace parking")
        self._wait_for_no_volumes()
        self._manual.follow(MINIKUBE)
        self._holds(3, set())
        self._manual.follow("Back up and restore", 3)
        self._holds(3, self._load.inside | {"ABC123"})

    def _wait_for_no_volumes(self) -> None:
        until(
            lambda: not self._cluster.api.items(VOLUMES),
            "all volumes are gone",
            READY_S,
            pause_s_max=POLL_S,
        )

    # --- Helm ----------------------------------------------------------------------------

    def _helm_4(self) -> None:
        """On the volumes that kustomize has left."""
        self._helm("helm4")

    def _helm_3(self) -> None:
        """On the volumes that Helm 4 has left."""
        self._helm("helm3")

    def _helm(self, version: str) -> None:
        self._manual.use(programs.FOLDER / version / "bin")
        print(f"   {self._manual.type('helm version --short').strip()}", flush=True)
        until(lambda: not pods(), "all pods are gone", READY_S, pause_s_max=POLL_S)
        assert_shown(self._manual.follow(HELM), "hold the same record")
        self._holds(3, self._load.inside | {"ABC123"})
        self._under_load(lambda: self._manual.follow("Scale", 1), nodes=5)
        self._under_load(lambda: self._manual.follow("Upgrade", 1), nodes=5)
        assert self._image() == f"{REGISTRY}:0.5.0"
        self._manual.follow("Take it all away and keep the cars", 1)
        self._manual.type("kubectl -n parking delete secret parkingd-cookie")

    def _strangers(self) -> None:
        """If pods cannot find each other, the rollout stalls and the pods report why."""
        self._manual.follow("Take it all away and keep the cars")
        default = yaml.safe_load((CHART / "Chart.yaml").read_text())["appVersion"]
        for tag in (default, "0.5.0"):
            self._cluster.name_image(f"{REGISTRY}:{tag}")
        shown = self._manual.type(STRANGERS)
        assert_shown(shown, "rollout has not ended", "elsewhere.test", "[-]met failed")


def assert_shown(shown: str, *words: str) -> None:
    """Assert that the terminal output contains each of these words."""
    assert [word for word in words if word not in shown] == [], shown


def every_object(cluster: Cluster, sources: dict[str, Callable[[], list[dict[str, Any]]]]) -> None:
    """Validate the objects of kustomize and Helm with a dry run on the API server."""
    for name, render in sources.items():
        objects = [each for each in render() if each["apiVersion"] != "monitoring.coreos.com/v1"]
        for each in objects:
            each["metadata"].setdefault("namespace", "parking")
        listed = {"apiVersion": "v1", "kind": "List", "items": objects}
        file = Path(cluster.folder, f"{name}.json")
        file.write_text(json.dumps(listed))
        cluster.kubectl("apply", "--dry-run=server", "--validate=strict", "-f", str(file))
        print(f"   {name}: {len(objects)} objects are accepted", flush=True)
