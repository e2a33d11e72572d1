"""k8s/helm.md after the trial on minikube: a plate that is posted to the Service opens a barrier.

The camera, the stand-in relay and the attendant have addresses outside the cluster's networks.
"""

import json
import random
import ssl
import string
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, ClassVar, Final

from parkingd.testing import Received, StandInRelay
from tests.support.http import NO_RESPONSE, fetch, json_headers
from tests.support.polling import until
from tests.system.deploy.kubernetes.api import POLL_S
from tests.system.deploy.kubernetes.balancer import API_SERVICE, ATTENDANT, CAMERA, OFFICE_SERVICE
from tests.system.deploy.kubernetes.cluster import Cluster
from tests.system.deploy.kubernetes.load import SETTLE_S, ask, pods
from tests.system.deploy.kubernetes.procedures import (
    INSTALL,
    OVERLAY,
    PODS,
    RESET,
    ROLLOUT,
    Procedures,
    assert_shown,
)

MOVE, LANE, OFFICE = (
    ("helm.md", heading) for heading in ("Move from kustomize", "A lane", "The office")
)
CAMERA_PAUSE_S: Final = 0.2
RELAY: Final = "192.168.10.21"
CERTIFICATE: Final = (
    "openssl req -x509 -newkey rsa:2048 -nodes -keyout tls.key -out tls.crt -subj /CN=parking "
    f"-days 365 -addext subjectAltName=IP:{API_SERVICE.host},IP:{OFFICE_SERVICE.host}"
)
MEMORY: Final = ("memory.current", "memory/memory.usage_in_bytes")
MEMORY_PEAK: Final = ("memory.peak", "memory/memory.max_usage_in_bytes")
"""The files of cgroup v2 and v1."""


class _Webhook(BaseHTTPRequestHandler):
    paths: ClassVar[set[str]] = set()

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        self.paths.add(self.path)
        self.send_response(200)
        self.end_headers()


class LaneProcedures(Procedures):
    """A separate run without other traffic, so that each pulse belongs to a posted plate."""

    SECTIONS = frozenset({MOVE, INSTALL, LANE, OFFICE})

    def __init__(self, cluster: Cluster, folder: Path) -> None:
        super().__init__(cluster, folder)
        self._pulses: list[Received] = []
        self._opened_for: set[str] = set()
        self._token = ""
        self.steps += (
            self._move_to_helm, self._real_lane, self._roll_out, self._delete_the_owner,
            self._office, self._own_certificate, self._notify, self._misspell_a_key,
            self._install_at_a_site, self._lose_its_machine,
        )  # fmt: skip

    def run(self) -> None:
        subprocess.run(["ip", "address", "add", RELAY, "dev", "br0"], check=True)
        with StandInRelay(RELAY, 80, self._pulses.append):
            super().run()

    def _move_to_helm(self) -> None:
        """The cookie stays, and a second move does not delete what Helm has installed."""
        file = self._manual.clone / OVERLAY / "cookie"
        cookie = file.read_text()
        file.write_text("")
        self._manual.fail(MOVE)
        file.write_text(cookie)
        self._holds(3, self._cars)
        self._manual.follow(MOVE)
        self._manual.follow(INSTALL)
        self._manual.fail(MOVE)
        assert self._exec("cat", "/etc/parkingd-cookie/cookie") == cookie.strip()
        self._holds(3, self._cars)

    def _real_lane(self) -> None:
        self._manual.follow(LANE)
        assert self._exec("date", "+%Z") in ("CET", "CEST")
        assert_shown(self._manual.follow(LANE, 1), "admitted")
        self._has_opened_for("MTX42")
        # A network policy can admit the camera only if its address survives the Service.
        until(lambda: CAMERA in json.dumps(ask("parkingd-0", "cameras")), "the camera is listed")
        self._token = self._exec("parkingd-ctl", "token", "add", "second-camera", "lane")

    def _roll_out(self) -> None:
        """A camera that posts each plate only once loses none while all pods are replaced."""
        self._exec("parkingd-ctl", "set", "spaces", "5000")
        plates: list[str] = []
        failures: list[Exception] = []
        ended = threading.Event()

        def post_plates() -> None:
            while not ended.wait(CAMERA_PAUSE_S):
                plates.append(plate := "".join(random.choices(string.ascii_uppercase, k=10)))
                try:
                    assert self._post(plate)["decision"] == "admitted"
                except (*NO_RESPONSE, AssertionError) as error:
                    failures.append(error)

        camera = threading.Thread(target=post_plates)
        camera.start()
        try:
            self._manual.type(f"kubectl -n parking rollout restart statefulset/parkingd\n{ROLLOUT}")
        finally:
            ended.set()
            camera.join()
        print(f"   {len(failures)} of {len(plates)} plates were not taken", flush=True)
        assert plates
        assert failures == []
        self._cars.update(plates)
        self._holds(3, self._cars)
        self._opened_for.clear()
        self._pulses.clear()

    def _delete_the_owner(self) -> None:
        owner = self._owner()
        self._manual.type(f"kubectl -n parking delete pod {owner} --wait=false")
        self._drive_in("LEAVING1")
        until(lambda: owner not in pods(), f"{owner} has stopped", SETTLE_S)
        self._drive_in("DELETED2")
        self._holds(3, self._cars)
        self._manual.type(ROLLOUT)

    def _lose_its_machine(self) -> None:
        machine = self._cluster.api.ask("GET", f"{PODS}/{self._owner()}")["spec"]["nodeName"]
        self._cluster.power_off(machine)
        self._drive_in("POWERCUT3")
        self._cluster.repair(machine)
        self._holds(3, self._cars)

    def _office(self) -> None:
        assert_shown(self._manual.follow(OFFICE), OFFICE_SERVICE.host, "#link=")
        self._has_office()
        assert len({ssl.get_server_certificate(OFFICE_SERVICE) for _ in range(20)}) == 1

    def _own_certificate(self) -> None:
        self._manual.type(CERTIFICATE)
        self._manual.follow(OFFICE, 1)
        self._has_office(self._trust())
        self._drive_in("SECURE4", self._trust())
        self._has_no_warnings()

    def _notify(self) -> None:
        """Sending takes a second process, which has to fit into the memory request too."""
        print(f"   memory of a pod: {self._memory_mib(*MEMORY)} MiB", flush=True)
        with ThreadingHTTPServer((ATTENDANT, 80), _Webhook) as webhook:
            threading.Thread(target=webhook.serve_forever, daemon=True).start()
            for name in ("first", "second"):
                self._exec("parkingd-ctl", "notify", "add", name, f"json://{ATTENDANT}/{name}")
            self._exec("parkingd-ctl", "notify", "test")
            webhook.shutdown()
        assert _Webhook.paths == {"/first", "/second"}
        peak_mib = self._memory_mib(*MEMORY_PEAK)
        print(f"   its peak with parkingd-ctl and two messages: {peak_mib} MiB", flush=True)
        (container,) = self._cluster.api.ask("GET", f"{PODS}/parkingd-0")["spec"]["containers"]
        assert peak_mib < int(container["resources"]["requests"]["memory"].removesuffix("Mi"))

    def _memory_mib(self, of_v2: str, of_v1: str) -> int:
        return int(self._exec("sh", "-c", f"cd /sys/fs/cgroup; cat {of_v2} || cat {of_v1}")) >> 20

    def _misspell_a_key(self) -> None:
        """Only the first pod of the rollout fails, and the documented repair brings it back."""
        upgrade = "helm upgrade parkingd k8s/chart/parkingd -n parking --reset-then-reuse-values"
        self._manual.type(f"{upgrade} --set config.jurnal_days=60")
        log = "kubectl -n parking logs parkingd-2 || true"
        until(
            lambda: "did you mean journal_days?" in self._manual.type(log),
            "the log names the key",
            SETTLE_S,
            pause_s_max=5,
        )
        self._drive_in("TYPO5", self._trust())
        self._manual.type("helm rollback parkingd -n parking")
        self._manual.type(f"kubectl -n parking delete pod parkingd-2\n{ROLLOUT}")
        self._holds(3, self._cars)

    def _install_at_a_site(self) -> None:
        self._manual.follow(RESET, 1)
        self._move_to_a_site()
        for emptied in (self._pulses, self._cars, self._opened_for):
            emptied.clear()
        # Both machines need a pod, because one of them loses its power.
        spread = "helm install --set 'topologySpread={kubernetes.io/hostname}'"
        self._manual.follow(INSTALL, 0, ("helm install", spread))
        self._real_lane()

    def _post(self, plate: str, tls: ssl.SSLContext | None = None) -> dict[str, Any]:
        body, headers = {"plate": plate, "id": plate}, json_headers(self._token)
        response = fetch(API_SERVICE, "/v1/gates/1/plates", body, headers, tls=tls, connect_s=1)
        return response.checked().body

    def _drive_in(self, plate: str, tls: ssl.SSLContext | None = None) -> None:
        """Post a plate, and repeat it as a camera does until a node takes it."""
        failures: list[Exception] = []

        def is_taken() -> bool:
            try:
                self._post(plate, tls)
            except NO_RESPONSE as error:
                failures.append(error)
                return False
            return True

        until(is_taken, lambda: f"{plate} is taken: {failures[-1]}", SETTLE_S, pause_s_max=POLL_S)
        print(f"   {plate} was taken at attempt {len(failures) + 1}", flush=True)
        self._has_opened_for(plate)

    def _has_opened_for(self, plate: str) -> None:
        self._cars.add(plate)
        self._opened_for.add(plate)
        until(lambda: len(self._pulses) >= len(self._opened_for), f"the barrier opens for {plate}")
        assert len(self._pulses) == len(self._opened_for), self._pulses
        print(f"   the barrier opened for {plate}, from {self._pulses[-1].sender}", flush=True)

    def _has_no_warnings(self) -> None:
        def warnings() -> set[str]:
            codes = {it for pod in pods() for it in ask(pod, "status")["warning_codes"]}
            return codes - {"slow_disk"}  # It depends on the load of this machine.

        until(lambda: not warnings(), lambda: f"{warnings()} end", SETTLE_S, pause_s_max=POLL_S)

    def _trust(self) -> ssl.SSLContext:
        return ssl.create_default_context(cafile=self._manual.clone / "tls.crt")

    def _owner(self) -> str:
        """The pod that serves gate 1."""
        self._exec("parkingd-ctl", "wait", "--for", "balanced")
        return str(ask("parkingd-0", "gates")["items"][0]["owner"])
