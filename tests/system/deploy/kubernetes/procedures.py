"""What all runs through the pages in k8s/ share. Each begins with the trial of k8s/README.md.

A run follows its page from top to bottom, on what the earlier procedures have left. After each
procedure every pod has to hold the same record, with every car that was let in.
"""

import json
import ssl
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, ClassVar, Final

from tests.support.http import fetch
from tests.support.polling import until
from tests.system.deploy.kubernetes.api import POLL_S
from tests.system.deploy.kubernetes.balancer import OFFICE_SERVICE
from tests.system.deploy.kubernetes.cluster import SECOND, Cluster
from tests.system.deploy.kubernetes.load import PodLanes, pods, wait_for_one_record
from tests.system.deploy.kubernetes.manual import Manual, Section
from tests.system.deploy.kubernetes.minikube import LIBRARY, Minikube

STATEFULSET: Final = "/apis/apps/v1/namespaces/parking/statefulsets/parkingd"
PODS: Final = "/api/v1/namespaces/parking/pods"
READY_S: Final = 300.0
OVERLAY: Final = "k8s/overlays/minikube"
ROLLOUT: Final = "kubectl -n parking rollout status statefulset/parkingd"
PULSE: Final = "relay 0 is on for 1 s"

START, FIRST_CAR, LANE, OFFICE, RESET = (
    ("README.md", heading)
    for heading in ("Start", "The first car", "A lane", "The office", "Stop and reset")
)
INSTALL: Final = ("helm.md", "Install")


class Procedures:
    """One run through the manual."""

    SECTIONS: ClassVar[frozenset[Section]]
    """The sections whose every block this run has to follow."""

    def __init__(self, cluster: Cluster, folder: Path) -> None:
        self._cluster = cluster
        self._manual = Manual(folder, cluster.environ)
        self._minikube = Minikube(cluster, self._manual.clone, self._manual.tools)
        self._load = PodLanes()
        self._cars: set[str] = set()
        """The cars inside, beside those of the load."""
        self.steps: tuple[Callable[[], None], ...] = (self._start, self._first_car, self._lane)
        """Each step sets up the state that the next one needs."""

    def run(self) -> None:
        """Follow the manual. Raises AssertionError at the first procedure that fails."""
        for step in self.steps:
            name = step.__name__.strip("_").replace("_", " ")
            print(f"\n-- {name}", flush=True)
            began_s = time.monotonic()
            step()
            print(f"   done after {time.monotonic() - began_s:.0f} s", flush=True)
        left = [each for each in self._manual.left_out() if each[0] in self.SECTIONS]
        assert left == [], f"nobody has followed {left}"

    # --- k8s/README.md -------------------------------------------------------------------

    def _start(self) -> None:
        self._manual.follow(START)
        self._holds(3, set())

    def _first_car(self) -> None:
        shown = self._manual.follow(FIRST_CAR)
        assert_shown(shown, "ABC123", "PLATE ", "SRV _gossip._tcp.", "connected", "parkingd-2")
        self._cars.add("ABC123")

    def _lane(self) -> None:
        self._manual.follow(LANE)
        self._manual.follow(LANE, 1)
        shown = self._manual.follow(LANE, 2)
        assert_shown(shown, "admitted")
        assert shown.count(PULSE) == 1, shown
        self._cars.add("KAPI314")
        assert_shown(self._manual.follow(OFFICE), OFFICE_SERVICE.host, "#link=")
        self._has_office()

    def _move_to_a_site(self) -> None:
        """Turn the deleted minikube into two machines with a shared disk and a registry."""
        self._minikube.provisioner.use_shared_disk()
        self._minikube.balancer.is_running = True
        self._cluster.kubectl("uncordon", SECOND)
        for tag in ("dev", "dev2"):
            self._cluster.name_image(f"{LIBRARY}parkingd:{tag}")

    # --- what holds in between -----------------------------------------------------------

    def _is_whole(self, nodes: int = 3) -> None:
        """Pause the load, and assert that every pod has every car."""
        self._load.rest()
        print(f"   longest wait at a gate: {self._load.longest_s:.2f} s", flush=True)
        self._holds(nodes, self._load.inside | self._cars)

    def _holds(self, nodes: int, inside: set[str]) -> None:
        names = [f"parkingd-{number}" for number in range(nodes)]
        until(lambda: sorted(pods()) == names, f"only {names} run", READY_S, pause_s_max=POLL_S)
        wait_for_one_record(names, inside)
        print(f"   {nodes} nodes hold one record with all {len(inside)} cars", flush=True)

    def _under_load(self, work: Callable[[], object], nodes: int = 3) -> None:
        self._load.resume()
        work()
        self._is_whole(nodes)

    def _wait_for_no_pods(self) -> None:
        until(lambda: not pods(), "all pods are gone", READY_S, pause_s_max=POLL_S)

    def _has_office(self, tls: ssl.SSLContext | None = None) -> None:
        """``tls``: by default, any certificate is accepted."""
        tls = tls or ssl._create_unverified_context()
        response = fetch(OFFICE_SERVICE, "/v1/session", None, {"Parkingd-Page": "1"}, tls=tls)
        assert response.checked().body["kind"] == "Session"

    def _container(self) -> dict[str, Any]:
        """The container in the template of the StatefulSet."""
        spec = self._cluster.api.ask("GET", STATEFULSET)["spec"]["template"]["spec"]
        return dict(spec["containers"][0])

    def _keeps_the_lane(self) -> None:
        assert {"api", "office"} <= {port["name"] for port in self._container()["ports"]}

    def _exec(self, *words: str) -> str:
        return self._cluster.kubectl("-n", "parking", "exec", "parkingd-0", "--", *words).strip()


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
