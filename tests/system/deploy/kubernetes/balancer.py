"""A stand-in for a load balancer such as MetalLB or `minikube tunnel`.

It gives each Service of that type an address, and routes it to a machine whose kube-proxy reports a
ready pod. From there on the path is that of a real cluster.
"""

import contextlib
import subprocess
import threading
import time
from typing import Final

from tests.support.http import NO_RESPONSE, Address, fetch
from tests.system.deploy.kubernetes.api import POLL_S, Api, Object
from tests.system.deploy.kubernetes.cluster import ADDRESSES

SERVICES: Final = "/api/v1/namespaces/parking/services"

CAMERA, ATTENDANT = "192.168.10.20", "192.168.20.20"
API_SERVICE: Final = Address("192.168.10.100", 9745)
OFFICE_SERVICE: Final = Address("192.168.20.100", 9746)
ROUTES: Final = {
    "parkingd-api": (API_SERVICE.host, CAMERA),
    "parkingd-office": (OFFICE_SERVICE.host, ATTENDANT),
}
"""The name of a Service -> its address, and the address of its client. Both are outside the
cluster's networks."""


class LoadBalancer:
    """Follows the Services while ``is_running`` is set."""

    def __init__(self, api: Api) -> None:
        for _, client in ROUTES.values():
            subprocess.run(["ip", "address", "add", client, "dev", "br0"], check=True)
        self.is_running = False
        self._api = api
        self._machines: dict[str, str] = {}
        """Where each Service is routed. A move resets connections, so a healthy machine stays."""
        threading.Thread(target=self._run, daemon=True).start()

    def _run(self) -> None:
        while True:
            # After a conflict or a busy server, the next poll retries.
            with contextlib.suppress(OSError):
                for service in self._api.items(SERVICES) if self.is_running else ():
                    if service["spec"]["type"] == "LoadBalancer":
                        self._route(service)
            time.sleep(POLL_S)

    def _route(self, service: Object) -> None:
        name = service["metadata"]["name"]
        address, client = ROUTES[name]
        for machine in sorted(ADDRESSES.values(), key=lambda it: it != self._machines.get(name)):
            with contextlib.suppress(*NO_RESPONSE):
                health = Address(machine, service["spec"]["healthCheckNodePort"])
                fetch(health, "/healthz", timeout_s=2).checked()
                route = ["ip", "route", "replace", address, "via", machine, "src", client]
                subprocess.run(route, check=True)
                self._machines[name] = machine
                break
        else:
            return
        if not service["status"]["loadBalancer"]:
            service["status"]["loadBalancer"] = {"ingress": [{"ip": address}]}
            self._api.ask("PUT", f"{SERVICES}/{name}/status", service)
