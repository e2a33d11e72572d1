"""k8s/helm.md: the gate program runs in its own pod, while all nodes are replaced."""

import random
import string
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Final

from tests.system.deploy.kubernetes.cluster import Cluster
from tests.system.deploy.kubernetes.procedures import INSTALL, RESET, ROLLOUT, Procedures

PROGRAM: Final = ("helm.md", "A program in a pod")
PAUSE_S: Final = 0.2


class GatePodProcedures(Procedures):
    """A short run: the chart at a site, and the pod beside it."""

    SECTIONS = frozenset({INSTALL, PROGRAM})

    def __init__(self, cluster: Cluster, folder: Path) -> None:
        super().__init__(cluster, folder)
        self.steps = (self._start, self._install_at_a_site, self._start_the_pod, self._roll_out)

    def _install_at_a_site(self) -> None:
        self._manual.follow(RESET, 1)
        self._move_to_a_site()
        self._manual.follow(INSTALL)

    def _start_the_pod(self) -> None:
        self._manual.follow(PROGRAM)
        self._exec("parkingd-ctl", "set", "spaces", "5000")

    def _roll_out(self) -> None:
        """A node decides every car, so the program reports no outage, and each counts once."""
        ended = threading.Event()
        with ThreadPoolExecutor() as threads:
            driving = threads.submit(self._drive_in, ended)
            try:
                restart = "kubectl -n parking rollout restart statefulset/parkingd"
                self._manual.type(f"{restart}\n{ROLLOUT}")
            finally:
                ended.set()
            waits_s = driving.result()
        print(f"   {len(waits_s)} cars; the longest wait: {max(waits_s):.2f} s", flush=True)
        log = self._cluster.kubectl("-n", "parking", "logs", "gate").splitlines()
        assert sorted(log) == sorted(f"OPEN {plate}" for plate in self._cars)
        self._holds(3, self._cars)

    def _drive_in(self, ended: threading.Event) -> list[float]:
        """Type plates into the program, and return how long each has waited."""
        waits_s = []
        with subprocess.Popen(
            ["kubectl", "-n", "parking", "attach", "--stdin", "--quiet", "gate"],
            env=self._cluster.environ,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        ) as program:
            assert program.stdout is not None
            try:
                while not ended.wait(PAUSE_S):
                    plate = "".join(random.choices(string.ascii_uppercase, k=10))
                    began_s = time.monotonic()
                    print(plate, file=program.stdin, flush=True)
                    assert program.stdout.readline() == f"OPEN {plate}\n"
                    waits_s.append(time.monotonic() - began_s)
                    self._cars.add(plate)
            finally:
                program.terminate()
        return waits_s
